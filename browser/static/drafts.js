// This module keeps a student's draft of an assignment or a history in the browser's localStorage.
//
// It has no user interface. A page shows `draft.text`, calls `draft.save` after each edit, and calls `draft.refresh`
// when `onStorageChange` (storage.js) fires. Three rules hold:
//
// 1. Only `save` writes. Opening a draft stores nothing, so an untouched assignment follows the site's current text.
// 2. A tab does not overwrite stored text that it has not seen.
// 3. If storage is blocked or full, the text stays in memory and `draft.unsaved` is true.

import { SITE_PATH, readItem, writeItem } from "./storage.js";

// Release 12.0 stored an assignment as soon as it was opened. These are the fingerprints of its assignments, which
// tell such an untouched copy from a student's work.
const RELEASE_12_TEMPLATES = new Set([
  "2259-55b4737e", // eventual
  "2388-c9718fad", // pair
  "1841-a21b6426", // quorum
  "2193-8e218a5e", // register
  "2688-11c4b904", // tasks
  "945-7c8ff5fe", // commit
]);

/**
 * Returns the length and the 32-bit FNV-1a hash of a text. (`crypto.subtle` is missing over plain HTTP.)
 * @param {string} text
 * @returns {string}
 */
function fingerprint(text) {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193);
  return `${text.length}-${(hash >>> 0).toString(16)}`;
}

/**
 * Tells whether this browser lets the page store anything.
 * @returns {boolean}
 */
export function canStoreDrafts() {
  const key = `storage-test:${SITE_PATH}`;
  return writeItem(key, "test") && writeItem(key, null);
}

let hasAskedToPersist = false;

/** Asks the browser not to delete this site's storage when it needs space. The browser may refuse. */
function askToPersist() {
  if (hasAskedToPersist) return; // Firefox asks the student
  hasAskedToPersist = true;
  navigator.storage?.persist?.().catch(() => {}); // missing over plain HTTP
}

/** One student's text for one assignment. */
export class Draft {
  #key;
  #release12Key;
  /** @type {string | null} The stored text as this tab last read or wrote it. */
  #lastSeen;

  /**
   * @param {string} name the assignment's name
   * @param {string} template the assignment as the site hands it out
   */
  constructor(name, template) {
    this.#key = `draft:${SITE_PATH}:${name}`;
    this.#release12Key = `homework ${name}`;
    this.#lastSeen = this.#read();
    this.template = template;
    /** The text to show: the student's own, or else the template. */
    this.text = this.#lastSeen ?? template;
    /** Whether `text` has edits that exist only in this tab's memory. */
    this.unsaved = false;
  }

  /**
   * Returns the student's stored text, or null if the student has typed nothing. An empty value means "nothing typed"
   * and hides a draft of release 12.0. That draft is never removed, because another site may share its key.
   * @returns {string | null}
   */
  #read() {
    const stored = readItem(this.#key);
    if (stored !== null) return stored || null;
    const earlier = readItem(this.#release12Key);
    return earlier && !RELEASE_12_TEMPLATES.has(fingerprint(earlier)) ? earlier : null;
  }

  /**
   * Takes over the text that another tab has stored, unless that would discard unsaved edits.
   * @returns {boolean} whether `text` has changed
   */
  refresh() {
    const stored = this.#read();
    if (this.unsaved || stored === this.#lastSeen) return false;
    this.#lastSeen = stored;
    // If somebody has cleared the browser's storage, this tab holds the only copy.
    if (stored === null && readItem(this.#key) === null) {
      this.unsaved = true;
      return false;
    }
    this.text = stored ?? this.template;
    return true;
  }

  /**
   * Records an edit. If another tab has stored newer text in the meantime, that text wins and replaces `text`.
   * @param {string} text the whole text after the edit
   * @returns {boolean} false if the edit was dropped in favour of another tab's text
   */
  save(text) {
    if (this.refresh()) return false;
    this.text = text;
    const value = text === this.template ? "" : text;
    const stored = this.#read() === this.#lastSeen && writeItem(this.#key, value);
    if (stored) this.#lastSeen = value || null;
    if (stored && value) askToPersist();
    this.unsaved = !stored && text !== (this.#lastSeen ?? this.template);
    return true;
  }
}
