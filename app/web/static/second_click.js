// This module gives a double click the effect of one click, in the web UI and on the course site.
//
// The first click often replaces its target, so the second would act on something that the user has not seen.

// A second click counts on a form field, and on a control that steps through something, if it got the first click too.
const REPEATING = "[data-repeats], input, select, textarea";
// On a control that must not act twice, the browser alone decides what a double click is, by the system's time limit.
const ONCE = "[data-once]";
// A click is the second of a double click if it is this close to the last click that counted.
const DOUBLE_MS = 300;
const DOUBLE_PX = 30;
// For this long, a click does not count on a control that has taken the place of the clicked one.
const REPLACED_MS = 500;

/** @typedef {{event: PointerEvent, control: Element | null, identity: unknown}} Press */

/**
 * Returns what a click on a node operates. A control that the page draws anew keeps its id or its `data-control`.
 * @param {EventTarget | null} target
 */
function identityOf(target) {
  if (!(target instanceof Element)) return null;
  const control = target.closest("button, a, label, summary") ?? target;
  return control.getAttribute("data-control") ?? (control.id || control);
}

/** @param {EventTarget | null} target */
function repeatingControl(target) {
  return target instanceof Element ? (target.closest(REPEATING) ?? target.closest("label")?.control ?? null) : null;
}

/**
 * @param {Press | undefined} first the last press that counted on this page
 * @param {Press} second
 * @param {number} count the browser's count of clicks on one spot, which has the system's longer time limit
 */
function isDouble(first, { event, control, identity }, count) {
  if (!first) return count > 1 && event.timeStamp < DOUBLE_MS; // the first click has opened this page, at the time 0
  if (count > 1 && event.target instanceof Element && event.target.closest(ONCE)) return true;
  if (first.event === event || (control && control === first.control)) return false;
  const distance = Math.hypot(event.clientX - first.event.clientX, event.clientY - first.event.clientY);
  const isSameSpot = distance < DOUBLE_PX && (count > 1 || event.pointerType === "touch"); // Safari does not count taps
  const isReplaced = identity !== first.identity && identity === identityOf(document.elementFromPoint(first.event.clientX, first.event.clientY));
  return isSameSpot && event.timeStamp - first.event.timeStamp < (isReplaced ? REPLACED_MS : DOUBLE_MS);
}

/** Stops the second click of a double click or double tap, before any other listener gets it. */
export function ignoreSecondClicks() {
  /** @type {Press | undefined} */
  let latest;
  /** @type {Press | undefined} */
  let counted;
  let beganOnButton = false;
  addEventListener("pointerdown", (event) => {
    latest = { event, control: repeatingControl(event.target), identity: identityOf(event.target) };
  }, { capture: true });
  addEventListener("mousedown", (event) => {
    const isOnButton = event.target instanceof Element && event.target.closest("button") !== null;
    if (event.detail < 2) beganOnButton = isOnButton;
    else if (beganOnButton && !isOnButton && !latest?.control) event.preventDefault(); // it would select the text in the button's place
  });
  addEventListener("click", (event) => {
    if (!latest || !event.detail) return; // a key's click has the detail 0
    if (isDouble(counted, latest, event.detail)) {
      event.preventDefault();
      event.stopImmediatePropagation();
    } else counted = latest;
  }, { capture: true });
}
