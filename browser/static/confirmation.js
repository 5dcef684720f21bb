// This module asks the reader to confirm an action. It replaces `confirm`, which a sandboxed frame silently refuses.

import { element } from "./dom.js";

const NEAR_PX = 10;
let pressedAt = NaN;
addEventListener("pointerdown", ({ clientY }) => (pressedAt = clientY));

/**
 * Shows a question in a modal dialog, and runs the action if the reader confirms it. Escape cancels.
 * @param {string} question
 * @param {string} label the text of the button that confirms
 * @param {() => void} action
 */
export function confirmAction(question, label, action) {
  const cancel = element("button", { type: "button", autofocus: "" }, "Cancel");
  const accept = element("button", { type: "button", class: "primary" }, label);
  const dialog = element("dialog", { class: "card", "aria-label": question }, element("p", {}, question), element("p", { class: "row" }, cancel, accept));
  dialog.addEventListener("close", () => dialog.remove());
  cancel.addEventListener("click", () => dialog.close());
  accept.addEventListener("click", () => {
    dialog.close();
    action();
  });
  document.body.append(dialog);
  dialog.showModal();
  // Another click on the same spot must not confirm.
  const { top, bottom } = accept.getBoundingClientRect();
  if (top - NEAR_PX < pressedAt && pressedAt < bottom + NEAR_PX) dialog.style.marginTop = "0";
}
