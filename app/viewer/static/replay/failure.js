// This module shows why a test has failed.

import { html } from "../shared/dom.js";

/**
 * Return the box with which the replay of a test begins. The first sentence stands out, because it names the guarantee.
 * @param {string[]} lines The message, and then its place in the code and any details.
 */
export function failureBox([message, ...details]) {
  const [, first, rest] = /^(.+?\.)( .+)$/.exec(message) ?? ["", message, ""];
  const text = html("p", "", html("b", "", "✗ The test failed: "), html("strong", "", first), rest);
  const box = html("div", "box failure", text, ...details.map((line) => html("code", "", line)));
  return Object.assign(box, { tabIndex: 0, role: "region", ariaLabel: "Failure" });
}
