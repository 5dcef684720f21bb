// This module lists the violations that the lab's checker has reported, with their times on the lab's clock.

import { byId, element } from "./dom.js";

/**
 * @typedef {object} Violation
 * @property {string} key names the round and the version, as in "violated 3 notes"
 * @property {string} protocol "full" or "notes"
 * @property {number} at_s when its last operation ended, on the lab's clock
 */

/** @type {Violation[]} */
let violations = [];
const menu = /** @type {HTMLSelectElement} */ (byId("violation"));

/** @param {Violation} violation */
export const versionOf = ({ protocol }) => (protocol === "notes" ? "naive version" : "correct version");

/** @param {Violation[]} known */
function show(known) {
  violations = known;
  menu.replaceChildren(...known.map((one) => element("option", { value: one.key }, `${one.at_s.toFixed(1)} s, ${versionOf(one)}`)));
  menu.selectedIndex = known.length - 1;
  byId("violations").hidden = byId("has-violation").hidden = !known.length;
}

/**
 * Adds a violation. The web UI reports the recent violations again whenever it connects.
 * @param {{key: string, at_s: number}} report
 */
export function addViolation({ key, at_s }) {
  if (violations.some((one) => one.key === key)) return;
  show([...violations, { key, at_s, protocol: key.split(" ").at(-1) ?? "" }]);
}

/**
 * Removes the violations that a rewind has discarded.
 * @param {number} until_s
 */
export function discardViolationsAfter(until_s) {
  show(violations.filter(({ at_s }) => at_s <= until_s));
}

export const chosenViolation = () => violations[menu.selectedIndex];
