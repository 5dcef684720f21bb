// This module keeps a student's progress through the course in the browser's localStorage.
//
// Each part and each answer has a key of its own, so two tabs cannot overwrite each other's progress. If storage is
// blocked or full, the progress stays in memory until the page is closed, and a notice says so.

import { showNotice } from "./notices.js";
import { SITE_PATH, onStorageChange, readItem, storedKeys, writeItem } from "./storage.js";

/**
 * @typedef {object} PartProgress
 * @property {boolean} done whether the student has finished the part
 * @property {number} [score] the number of right answers, or the points
 * @property {number} [total] the highest possible score
 */

const PREFIX = `progress:${SITE_PATH}:`;
const CHANGED = "progresschange";
const NOT_KEPT = "This browser's storage is blocked or full, so your answers and your progress are lost when you leave this page.";

/** @type {Map<string, string | null>} The values that could not be stored. */
const unsaved = new Map();

/**
 * @param {string} key
 * @returns {string | null}
 */
function read(key) {
  return (unsaved.has(key) ? unsaved.get(key) : readItem(PREFIX + key)) ?? null;
}

/**
 * @param {string} key
 * @param {string | null} value null removes the key
 */
function write(key, value) {
  if (writeItem(PREFIX + key, value)) unsaved.delete(key);
  else unsaved.set(key, value);
  showNotice("progress", unsaved.size ? NOT_KEPT : "");
  dispatchEvent(new Event(CHANGED));
}

/**
 * Returns the progress in one part. A damaged record counts as no progress.
 * @param {string} chapterId
 * @param {string} partId
 * @returns {PartProgress}
 */
export function readProgress(chapterId, partId) {
  try {
    const { done, score, total } = JSON.parse(read(`part/${chapterId}/${partId}`) ?? "{}") ?? {};
    return Number.isFinite(score) && Number.isFinite(total) ? { done: done === true, score, total } : { done: done === true };
  } catch (error) {
    if (error instanceof SyntaxError) return { done: false };
    throw error;
  }
}

/**
 * Replaces the progress in one part.
 * @param {string} chapterId
 * @param {string} partId
 * @param {PartProgress} progress
 */
export function saveProgress(chapterId, partId, progress) {
  write(`part/${chapterId}/${partId}`, JSON.stringify(progress));
}

/**
 * Returns what the student answered to a question, or null if the question is unanswered.
 * @param {string} questionId for example "quorum/versions"
 * @returns {string | null}
 */
export function readAnswer(questionId) {
  return read(`answer/${questionId}`);
}

/**
 * Stores the student's answer to a question.
 * @param {string} questionId
 * @param {string | null} answer null makes the question unanswered again
 */
export function saveAnswer(questionId, answer) {
  write(`answer/${questionId}`, answer);
}

function usedKeys() {
  const ownKeys = storedKeys().filter((key) => key.startsWith(PREFIX)).map((key) => key.slice(PREFIX.length));
  return [...ownKeys, ...unsaved.keys()].filter((key) => read(key) !== null);
}

/**
 * Tells whether the student has finished a step of a part, such as a scene of Watch.
 * @param {string} chapterId
 * @param {string} partId
 */
export function hasFinishedStep(chapterId, partId) {
  return usedKeys().some((key) => key.startsWith(`part/${chapterId}/${partId}/`));
}

/** Tells whether there is anything that `resetProgress` would remove. */
export function hasProgress() {
  return usedKeys().length > 0;
}

/** Removes all progress and all answers. Drafts of assignments are not affected. */
export function resetProgress() {
  for (const key of usedKeys()) write(key, null);
}

/**
 * Calls the listener whenever this tab or another tab may have changed the progress.
 * @param {() => void} listener
 */
export function onProgressChange(listener) {
  addEventListener(CHANGED, listener);
  onStorageChange(listener);
}
