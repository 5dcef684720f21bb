// This module gives a double click the effect of one click, in the web UI and on the course site.
//
// The first click often replaces its target, so the second would act on something that the user has not seen.

// A second click counts on a form field, and on a control that steps through something, if it got the first click too.
const REPEATING = "[data-repeats], input, select, textarea";
// Safari on a phone does not count taps, so two taps are a double tap if they are this close.
const DOUBLE_TAP_MS = 300;
const DOUBLE_TAP_PX = 30;

/** @param {EventTarget | null} target */
function repeatingControl(target) {
  return target instanceof Element ? (target.closest(REPEATING) ?? target.closest("label")?.control ?? null) : null;
}

/**
 * @param {PointerEvent} first
 * @param {PointerEvent} second
 */
function isDoubleTap(first, second) {
  const distance = Math.hypot(second.clientX - first.clientX, second.clientY - first.clientY);
  return second.pointerType === "touch" && second.timeStamp - first.timeStamp < DOUBLE_TAP_MS && distance < DOUBLE_TAP_PX;
}

/** Stops the second click of a double click or double tap, before any other listener gets it. */
export function ignoreSecondClicks() {
  /** @type {{event: PointerEvent, control: Element | null} | undefined} */
  let lastPress;
  let [isSecondTap, isRepeated] = [false, false];
  addEventListener("pointerdown", (event) => {
    const control = repeatingControl(event.target);
    isSecondTap = lastPress !== undefined && isDoubleTap(lastPress.event, event);
    isRepeated = control !== null && control === lastPress?.control;
    lastPress = { event, control };
  }, { capture: true });
  addEventListener("click", (event) => {
    const isSecond = event.detail > 1 || (event.detail === 1 && isSecondTap); // a key's click has the detail 0
    if (!isSecond || isRepeated) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  }, { capture: true });
}
