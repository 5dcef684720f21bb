// This module finds out why a part of the site does not work, and puts the cause and the remedy into a sentence.
// It has no user interface: notices.js shows the sentences.

const JAVASCRIPT_TYPE = /^(text|application)\/(x-)?(java|ecma)script\b/i;
const WELL_KNOWN_EXTENSION = /\.(html|js|css|txt)$/;
const STATIC_IMPORT = /^import .*"(\.\/[^"]+)";$/gm;

export const OPENED_AS_FILE = `This page was opened as a file, and browsers do not run its scripts from a file. \
Run "python3 -m http.server -b 127.0.0.1" in the site's folder, then open http://localhost:8000/.`;

export const STORAGE_BLOCKED_IN_LAB = `The lab needs a service worker, and this browser does not allow one here. \
Allow site data (cookies) for this site, or open the page in a normal tab of its own.`;

const SITE_UPDATED = "The site has changed since this page was opened. Reload the page.";
const QUIET_MS = 1000; // one task often leads to the next, so a short gap does not count as the end

let foregroundTasks = 0;
let lastActivity = 0;
/** @type {string | undefined} What the first check has found. An imported version.js could be an outdated cached copy. */
let pageVersion;

/** A file of the site could not be downloaded. The message names the cause and the remedy. */
export class DownloadError extends Error {}

/**
 * @param {URL | string} url
 * @returns {string}
 */
function fileName(url) {
  return new URL(url).pathname.split("/").at(-1) ?? "";
}

/**
 * Describes a request that got no response.
 * @param {URL | string} url
 * @returns {string}
 */
function describeNoResponse(url) {
  const cause = navigator.onLine ? "the server cannot be reached" : "this device is offline";
  return `${fileName(url)} could not be downloaded, because ${cause}. Check the connection and try again.`;
}

/**
 * Downloads a file of the site and reads it.
 * @template T
 * @param {URL | string} url
 * @param {(response: Response) => Promise<T>} read turns the successful response into the result
 * @returns {Promise<T>}
 * @throws {DownloadError} if there is no response, the status is an error, the content cannot be read, or the site has
 *   changed since the page was opened
 */
export function download(url, read) {
  return inForeground(fetchAndRead(url, read));
}

/**
 * Checks that the site still has the version that it had at the first check, so that a page that stays open does not
 * combine files of two versions. Without a response nothing is known, and the check passes.
 * @returns {Promise<void>}
 * @throws {DownloadError} if the site has another version
 */
export async function checkVersion() {
  const url = new URL("version.js", import.meta.url);
  const script = await fetch(url, { cache: "no-cache" }).then((response) => (response.ok ? response.text() : null)).catch(() => null);
  const version = script?.match(/\b[0-9a-f]{16}\b/)?.[0];
  pageVersion ??= version;
  if (script !== null && version !== pageVersion) throw new DownloadError(SITE_UPDATED);
}

/**
 * Marks work that the reader is waiting for. Background work does not begin before it has ended.
 * @template T
 * @param {Promise<T>} work
 * @returns {Promise<T>}
 */
export async function inForeground(work) {
  foregroundTasks += 1;
  try {
    return await work;
  } finally {
    foregroundTasks -= 1;
    lastActivity = performance.now();
  }
}

/**
 * Waits until the page has no work in the foreground.
 * @returns {Promise<void>}
 */
export async function foregroundFinished() {
  do await new Promise((resume) => setTimeout(resume, QUIET_MS));
  while (foregroundTasks > 0 || performance.now() - lastActivity < QUIET_MS);
}

/**
 * @template T
 * @param {URL | string} url
 * @param {(response: Response) => Promise<T>} read
 * @returns {Promise<T>}
 */
async function fetchAndRead(url, read) {
  const response = await fetch(url).catch((cause) => {
    throw new DownloadError(describeNoResponse(url), { cause });
  });
  const isOwnFile = new URL(url, location.href).origin === location.origin;
  // The check begins after the response, so it notices every change before it. Its error explains any other one.
  const [check, content] = await Promise.allSettled([isOwnFile && checkVersion(), readResponse(url, response, read)]);
  if (check.status === "rejected") throw check.reason;
  if (content.status === "rejected") throw content.reason;
  return content.value;
}

/**
 * Names the likely causes of the status 404.
 * @param {URL | string} url
 * @returns {string}
 */
function describeMissingFile(url) {
  const name = fileName(url);
  const incomplete = "Reload the page. If that does not help, the site was not copied to the server completely";
  if (WELL_KNOWN_EXTENSION.test(name) || !name.includes(".")) return `${incomplete}.`;
  return `${incomplete}, or the server refuses the extension .${name.split(".").at(-1)} because it has no MIME type for it.`;
}

/**
 * @template T
 * @param {URL | string} url
 * @param {Response} response
 * @param {(response: Response) => Promise<T>} read
 * @returns {Promise<T>}
 */
async function readResponse(url, response, read) {
  if (!response.ok) {
    const remedy = response.status === 404 ? describeMissingFile(url) : "Try again in a moment.";
    throw new DownloadError(`${fileName(url)} could not be downloaded: the server answered ${response.status}. ${remedy}`);
  }
  return read(response).catch((cause) => {
    if (cause instanceof WebAssembly.CompileError) {
      throw new Error(`This browser cannot compile Python. Use a newer browser. (${cause.message})`, { cause });
    }
    const damaged = `${fileName(url)} arrived incomplete or damaged. Check the connection and try again.`;
    throw new DownloadError(navigator.onLine ? damaged : describeNoResponse(url), { cause });
  });
}

/**
 * Finds out why a module did not load. Browsers report no reason, so this downloads the module and its imports again.
 * @param {URL | string} url the module's address
 * @returns {Promise<string | null>} the cause and the remedy, or null if the server delivers every file correctly
 */
export async function diagnoseScript(url) {
  if (location.protocol === "file:") return OPENED_AS_FILE;
  const scripts = new Set([String(url)]);
  try {
    for (const script of scripts) {
      const { type, source } = await download(script, async (response) => ({
        type: response.headers.get("content-type") ?? "a file without a type",
        source: await response.text(),
      }));
      if (!JAVASCRIPT_TYPE.test(type)) {
        return `The server sends ${fileName(script)} as ${type}, so the browser refuses to run it. \
The server must send .js files as text/javascript: see "Build and serve the site" in docs/teaching/course-site.md.`;
      }
      for (const [, path] of source.matchAll(STATIC_IMPORT)) scripts.add(new URL(path, script).href);
    }
  } catch (error) {
    if (error instanceof DownloadError) return error.message;
    throw error;
  }
  return null;
}

/**
 * Finds out whether the laboratory, which needs a service worker and a lock, can run at this address.
 * @returns {string | null} the cause and the remedy, or null if it can run
 */
export function diagnoseLaboratory() {
  if (!isSecureContext) {
    return `The lab needs HTTPS or localhost, because browsers allow service workers only there. \
Open this site with https://, or on the machine that serves it. The other pages work over plain HTTP.`;
  }
  return "serviceWorker" in navigator && "locks" in navigator ? null : STORAGE_BLOCKED_IN_LAB;
}
