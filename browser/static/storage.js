// This module reads and writes the browser's localStorage, which may be blocked or full.

/** @typedef {"localStorage" | "sessionStorage"} Area */

/** The site's folder is part of each key, because several sites can share one origin, as on GitHub Pages. */
export const SITE_PATH = new URL("..", import.meta.url).pathname;

/**
 * Runs an action on localStorage.
 * @template T
 * @param {() => T} action
 * @returns {T | undefined} undefined if storage is blocked or full
 */
function tryStorage(action) {
  try {
    return action();
  } catch (error) {
    if (error instanceof DOMException || error instanceof TypeError) return undefined; // TypeError: localStorage is null
    throw error;
  }
}

export const storedKeys = () => tryStorage(() => Object.keys(localStorage)) ?? [];

/**
 * Returns the stored value, or null if there is none or the browser blocks storage.
 * @param {string} key
 * @param {Area} [area]
 */
export const readItem = (key, area = "localStorage") => tryStorage(() => window[area].getItem(key)) ?? null;

/**
 * Stores a value, or removes it if the value is null.
 * @param {string} key
 * @param {string | null} value
 * @param {Area} [area]
 * @returns {boolean} false if storage is blocked or full
 */
export function writeItem(key, value, area = "localStorage") {
  return tryStorage(() => {
    if (value === null) window[area].removeItem(key);
    else window[area].setItem(key, value);
    return true;
  }) ?? false;
}

/**
 * Calls the listener whenever another tab may have changed the storage.
 * @param {() => void} listener
 */
export function onStorageChange(listener) {
  addEventListener("storage", listener);
  // A page that was frozen in the background, or kept in the back/forward cache, has missed the storage events.
  addEventListener("pageshow", listener);
  document.addEventListener("visibilitychange", listener);
}
