// This module shows recorded runs in the replay viewer. The page must include replay_assets.html in its head.

import { download } from "./diagnosis.js";
import { element } from "./dom.js";

/**
 * @typedef {object} Replay the viewer's controller (docs/guides/replay.md)
 * @property {() => void} play
 * @property {() => void} pause
 * @property {(step: number | string) => void} seek
 * @property {() => void} destroy
 * @property {number} step
 * @property {number} steps
 * @property {boolean} playing
 */

/**
 * Fills an element with the replay viewer.
 * @param {HTMLElement} container
 * @param {unknown} data
 * @param {Record<string, unknown>} options
 * @returns {Replay}
 */
export function mountReplay(container, data, options) {
  return Reflect.get(globalThis, "mountReplay")(container, data, options);
}

/**
 * Downloads a run that the build has recorded. On failure, the container shows the cause and a button to try again.
 * @param {string} name the recording's file name
 * @param {HTMLElement} container
 * @returns {Promise<unknown>} the data for `mountReplay`
 */
export async function loadRecording(name, container) {
  for (;;) {
    container.replaceChildren(element("p", { class: "placeholder" }, "Loading the recorded run …"));
    try {
      const load = () => download(new URL(`recordings/${name}`, import.meta.url), (response) => response.json());
      // An error with a cause is a failure of the network, which a change of network often explains.
      return await load().catch((error) => (error.cause ? load() : Promise.reject(error)));
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const retry = element("button", { type: "button" }, "Try again");
      container.replaceChildren(element("p", { class: "callout warn", role: "alert" }, error.message), retry);
      await new Promise((clicked) => retry.addEventListener("click", clicked));
    }
  }
}
