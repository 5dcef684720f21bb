// This service worker keeps an offline copy of the site, with Workbox. The build bundles it as tab/sw.js, and writes a
// sw.js into the site's top folder that defines the manifest and imports the bundle (browser/build/offline.py).
//
// 1. While the server answers, every request gets the server's response, including redirects and errors.
// 2. Otherwise it gets the stored file. Each version of the site has its own worker, which the browser activates only
//    after that version is stored completely. Until then, the previous worker and its files stay.

/// <reference path="workbox.d.ts" />

import { clientsClaim, copyResponse } from "workbox-core";
import { PrecacheController } from "workbox-precaching";
import { registerRoute } from "workbox-routing";
import { CacheFirst, NetworkFirst } from "workbox-strategies";

/**
 * @typedef {{version: string, files: Record<string, string>}} Manifest maps each path to its SHA-256 hash
 * @typedef {Event & {waitUntil(work: Promise<unknown>): void}} WorkerEvent
 * @typedef {{request: Request, response: Response, url: URL, event: WorkerEvent}} Call what Workbox passes to a callback
 */

const worker = /** @type {{MANIFEST: Manifest, skipWaiting(): void}} */ (/** @type {unknown} */ (self));
const { version, files } = worker.MANIFEST;
const SITE = new URL(".", location.href);
const CACHE_NAME = `course-site:${SITE.pathname}`; // several sites can share one origin
const RELEASE_13_CACHE_NAME = `site:${SITE.pathname}`;
const STORED_ON_USE = /^code\/|\.(map|inv)$/; // the source listings are large, and few readers open them
const REPLAY_FRAME = /\/tab\/timeline(\.html)?$/;
const NETWORK_TIMEOUT_S = 10; // a network that does not answer for this long counts as offline

/** @param {string} path */
const addressOf = (path) => new URL(path.split("/").map(encodeURIComponent).join("/"), SITE).href;

/**
 * Returns the manifest's path for an address, if it has one. Hosts also serve "page.html" as "page".
 * @param {string} address
 * @returns {string | undefined}
 */
function listedPath(address) {
  const { origin, pathname } = new URL(address);
  if (origin !== SITE.origin || !pathname.startsWith(SITE.pathname)) return undefined;
  try {
    const path = decodeURIComponent(pathname.slice(SITE.pathname.length)).replace(/(^|\/)$/, "$1index.html");
    return [path, `${path}.html`].find((candidate) => Object.hasOwn(files, candidate));
  } catch (error) {
    if (error instanceof URIError) return undefined;
    throw error;
  }
}

/**
 * Returns the files that are stored in advance.
 * @param {boolean} withPython false leaves out Python and the docs, which follow the chapters in the manifest
 */
function requiredPaths(withPython) {
  const paths = Object.keys(files).filter((path) => !STORED_ON_USE.test(path));
  const pythonStart = paths.findIndex((path) => path.endsWith(".pack"));
  return withPython || pythonStart < 0 ? paths : paths.slice(0, pythonStart);
}

/**
 * Tells whether a download is this version's file. Some hosts minify files or add to them, so another hash is accepted
 * unless it is that of an earlier version, or the server does not have this version (it may show a login page).
 * @param {string} path
 * @param {Response} response
 */
async function isOfThisVersion(path, response) {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", await response.arrayBuffer()));
  const hash = Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
  if (hash === files[path]) return true;
  const storedKeys = await (await caches.open(CACHE_NAME)).keys(addressOf(path), { ignoreSearch: true, ignoreVary: true });
  if (storedKeys.some(({ url }) => url.endsWith(hash))) return false; // a key ends with the file's hash
  const published = await fetch(addressOf("tab/version.js"), { cache: "no-cache" });
  return (await published.text()).includes(version);
}

/**
 * Adds a value to a header of a successful response.
 * @param {Response} response
 * @param {string} name
 * @param {string} value
 */
function withHeader(response, name, value) {
  if (!response.ok || response.redirected) return response; // a copy would lose the address
  const headers = new Headers(response.headers);
  headers.append(name, value);
  return new Response(response.body, { headers });
}

const siteFiles = {
  // The HTTP cache may hold files of several versions, so the server must confirm each file.
  requestWillFetch: (/** @type {Call} */ { request }) => new Request(request, { cache: "no-cache" }),
  cacheKeyWillBeUsed: (/** @type {Call} */ { request }) => cacheKey(listedPath(request.url)) ?? request,
  async cacheWillUpdate(/** @type {Call} */ { request, response }) {
    const path = listedPath(request.url);
    if (path && response.ok && !(await isStored(path)) && (await isOfThisVersion(path, response.clone()))) {
      return response.redirected ? copyResponse(response) : response; // browsers refuse a redirected response for a page
    }
    response.body?.cancel().catch(() => {}); // or else the browser would keep this unread copy in memory
    return null;
  },
  // A tab reuses scripts and style sheets from its memory without asking this worker, unless this header forbids it.
  handlerWillRespond: (/** @type {Call} */ { request, response }) =>
    ["script", "style"].includes(request.destination) ? withHeader(response, "cache-control", "no-cache") : response,
};

/** @param {string[]} paths */
function precacheOf(paths) {
  const precache = new PrecacheController({ cacheName: CACHE_NAME, plugins: [siteFiles] });
  precache.addToCacheList(paths.map((path) => ({ url: addressOf(path), revision: files[path] })));
  return precache;
}

const allFiles = precacheOf(Object.keys(files));
const cacheKey = (/** @type {string | undefined} */ path) => path && allFiles.getCacheKeyForURL(addressOf(path));
const isStored = async (/** @type {string} */ path) =>
  Boolean(await caches.match(cacheKey(path), { cacheName: CACHE_NAME, ignoreVary: true }));

// Once a page has needed the offline copy, it takes its other files from there too, and does not wait for the server.
// A browser stops an idle worker, which then forgets this. The page's next request finds it out again.
let visit = { isOffline: false };
const offlineDetection = {
  handlerWillStart(/** @type {{state: {visit: typeof visit}}} */ { state }) {
    state.visit = visit; // a request of the previous page may still time out
  },
  cachedResponseWillBeUsed(/** @type {{cachedResponse?: Response, state: {visit: typeof visit}}} */ { cachedResponse, state }) {
    if (cachedResponse) state.visit.isOffline = true;
    return cachedResponse;
  },
};

const replayFrames = {
  // A frame with the attribute "sandbox" bypasses service workers, so run.js relies on this header instead.
  handlerWillRespond(/** @type {Call} */ { request, response }) {
    if (!REPLAY_FRAME.test(new URL(request.url).pathname)) return response;
    return withHeader(response, "content-security-policy", "sandbox allow-scripts allow-downloads");
  },
};

/**
 * Returns a page that says why another page cannot be shown, in place of the browser's own error page.
 * @param {string | undefined} path
 */
function notStored(path) {
  const cause = STORED_ON_USE.test(path ?? "")
    ? "A code listing needs a connection when you open it for the first time."
    : "This browser has not stored this page yet.";
  const page = `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>No connection</title><link rel="stylesheet" href="${addressOf("tab/page.css")}">
<main><h1>No connection</h1><p>${cause} Connect to the network, and then reload this page.</p>
<p><a class="button" href="${SITE.href}">Back to the course</a></p></main></html>`;
  return new Response(page, { status: 503, headers: { "content-type": "text/html; charset=utf-8" } });
}

const plugins = [siteFiles, replayFrames];
const options = { cacheName: CACHE_NAME, matchOptions: { ignoreVary: true }, plugins };
const networkFirst = new NetworkFirst({ ...options, plugins: [...plugins, offlineDetection], networkTimeoutSeconds: NETWORK_TIMEOUT_S });
const cacheFirst = new CacheFirst(options);
const respond = (/** @type {Call} */ call) => (visit.isOffline ? cacheFirst : networkFirst).handle(call);

// The replay's frame may also be that of another site below this one, whose own worker is not installed yet.
registerRoute(
  (/** @type {Call} */ { request, url }) => request.mode === "navigate" && (listedPath(url.href) || REPLAY_FRAME.test(url.pathname)),
  (/** @type {Call} */ call) => {
    if (!REPLAY_FRAME.test(call.url.pathname)) visit = { isOffline: false };
    return respond(call).catch(() => notStored(listedPath(call.url.href)));
  },
);
registerRoute((/** @type {Call} */ { url }) => listedPath(url.href), respond);

addEventListener("install", (event) => {
  worker.skipWaiting();
  precacheOf(requiredPaths(Object(navigator).connection?.saveData !== true)).install(event);
});

addEventListener("activate", (event) => {
  allFiles.activate(event); // removes the files of other versions
  /** @type {WorkerEvent} */ (event).waitUntil(caches.delete(RELEASE_13_CACHE_NAME));
});
clientsClaim();

/**
 * Stores the files that are missing although this worker is installed. The browser may have been saving data then, or
 * another application on this origin may have deleted all caches.
 * @param {boolean} withPython
 * @param {Event} event
 * @returns {Promise<boolean>} whether the offline copy is complete
 */
async function completeCopy(withPython, event) {
  const keys = new Set((await (await caches.open(CACHE_NAME)).keys()).map(({ url }) => url));
  for (const path of requiredPaths(withPython).filter((candidate) => !keys.has(cacheKey(candidate)))) {
    await Promise.all(cacheFirst.handleAll({ request: addressOf(path), event }));
    if (!(await isStored(path))) return false;
  }
  return true;
}

addEventListener("message", (event) => {
  const isComplete = completeCopy(event.data.withPython, event).catch(() => false); // no connection, or storage is full
  /** @type {WorkerEvent} */ (/** @type {Event} */ (event)).waitUntil(isComplete.then((reply) => event.ports[0].postMessage(reply)));
});
