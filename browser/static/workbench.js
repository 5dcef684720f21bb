// This module runs code for the Break and Write pages, and shows the outcome and the replay (templates/workbench.html).

import { TOO_LONG, afterVisibleSeconds } from "./attack_worker.js";
import { byId, element } from "./dom.js";
import { Run } from "./run.js";

const MAX_FRAME_HEIGHT = 3000;

/**
 * How a run has ended.
 * @typedef {object} Ending
 * @property {boolean} isComplete false if Python raised an exception, or a download failed
 * @property {string} outcome "held", "violated", "in doubt", or "" if the run has no verdict
 * @property {string} sentence the checker's explanation, or else the last line of the output
 *
 * @typedef {object} Listeners
 * @property {string} label the heading of the replay, which says whose code has run
 * @property {(ending: Ending) => void} onEnd
 * @property {(result: import("./grading.js").Result) => void} [onGrading] called after each grading step
 * @property {(number: number, total: number) => void} [onRun] called before each simulated run of the grader
 * @property {() => void} [onStop] called when the student stops the run
 */

/**
 * Shows a message above the replay and scrolls to it. Without a title, it removes the message.
 * @param {string} [style] "good", "bad", "warn" or ""
 * @param {string} [title]
 * @param {string} [text]
 */
export function showOutcome(style = "", title = "", text = "") {
  const box = byId("outcome");
  box.hidden = !title;
  box.className = `callout ${style}`;
  box.replaceChildren(element("p", { class: "feedback-title" }, title), element("p", {}, text));
  if (title) box.scrollIntoView({ block: byId("timeline").hidden ? "nearest" : "start" });
}

/**
 * Gives the scenes of a timeline page another heading. A tour calls the code in the project's files "Correct version",
 * which is wrong once a student has changed those files.
 * @param {string} html
 * @param {string} label
 * @returns {string} the new page, or the same page if it has no replay
 */
function relabel(html, label) {
  const page = new DOMParser().parseFromString(html, "text/html"); // runs nothing and loads nothing
  const block = page.getElementById("history");
  if (!block) return html;
  try {
    const data = JSON.parse(block.textContent ?? "");
    for (const scene of data.replay.scenes) scene.label = label;
    block.textContent = JSON.stringify(data).replaceAll("Correct version", label).replaceAll("<", "\\u003c");
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return html;
    throw error;
  }
  page.title = "The run";
  return page.documentElement.outerHTML;
}

/** A run whose output is folded away, because the page shows its result in a more readable form. */
export class WorkbenchRun extends Run {
  /** @type {Listeners | undefined} */
  #listeners;
  #silenceS;
  #watchdog = 0;

  /** @param {number} [silenceS] ends a run that reports no progress for so many seconds */
  constructor(silenceS = Infinity) {
    super();
    this.#silenceS = silenceS;
    byId("stop").addEventListener("click", () => {
      showOutcome();
      this.#listeners?.onStop?.();
    });
    // The frame reports the height of its content, so that it needs no scroll bar of its own.
    addEventListener("message", ({ source, data }) => {
      const frame = /** @type {HTMLIFrameElement} */ (byId("timeline"));
      if (source !== frame.contentWindow || !(data?.height > 0)) return;
      frame.style.height = `${Math.min(data.height + 2, MAX_FRAME_HEIGHT)}px`;
    });
  }

  /**
   * Stops the current run, and starts another one.
   * @param {{act: string, given: unknown[]}} order see `carry_out` in browser/runtime/run_command.py
   * @param {Listeners} listeners
   */
  start(order, listeners) {
    this.#listeners = listeners;
    byId("output").hidden = false;
    this.play(order);
    if (!byId("outcome").hidden) byId("outcome").scrollIntoView({ block: "nearest" });
  }

  /** Stops the current run, and removes its results from the page. */
  clear() {
    if (this.turn) this.end("");
    byId("verdict").textContent = "";
    byId("output").hidden = byId("timeline").hidden = true;
    showOutcome();
  }

  /** @param {string} page */
  draw(page) {
    super.draw(relabel(page, this.#listeners?.label ?? ""));
  }

  /** @param {string} why */
  end(why) {
    clearInterval(this.#watchdog);
    this.#watchdog = 0;
    super.end(why);
  }

  /** @param {any} news a message from the web worker */
  hear(news) {
    if (news.text === undefined || !this.#watchdog) { // an endless loop may print
      clearInterval(this.#watchdog);
      this.#watchdog = afterVisibleSeconds(this.#silenceS, () => this.hear({ failed: `\n${TOO_LONG}` }));
    }
    if (news.grading) this.#listeners?.onGrading?.(JSON.parse(news.grading));
    if (news.runs) this.#listeners?.onRun?.(news.run, news.runs);
    super.hear(news);
    if (news.status === undefined && news.failed === undefined) return;
    const line = byId("verdict").textContent ?? "";
    const [, outcome = "", sentence = line] = /^VERDICT (held|violated|in doubt): (.*?)(?:; simulated)?$/.exec(line) ?? [];
    this.#listeners?.onEnd({ isComplete: news.failed === undefined, outcome, sentence });
  }
}
