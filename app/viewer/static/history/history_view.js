// This module assembles the history view in the elements of timeline.html: its verdict, its controls and its keys.

/** @import { Chapter, Operation } from "./types.js" */
import { ICONS, button, byId, clamp, html, outcomeText, untranslated } from "../shared/dom.js";
import { KEYS_HELP, handleKey } from "../shared/keyboard_shortcuts.js";
import { ZOOM_FACTOR } from "../shared/time_window.js";
import { Chart } from "./chart.js";
import { describeOperation, describeSize, operationTable, operationTitle, showParagraphs } from "./descriptions.js";
import { ALL_KEYS, buildScene } from "./scene.js";

const MOST_LISTED = 12;
const OWN_KEYS_HELP =
  "With Shift, ← and → follow the order in which the operations took effect. ↑ and ↓ change the lane, and Esc clears the selection.";

class HistoryView {
  /** @param {Chapter[]} chapters */
  constructor(chapters) {
    this.chapters = chapters;
    this.scene = buildScene(chapters[0], firstKey(chapters[0]));
    this.chart = new Chart(this.scene, (operation) => this.select(operation));
    this.keyMenu = /** @type {HTMLSelectElement} */ (byId("key"));
    this.table = /** @type {HTMLDetailsElement} */ (byId("list"));
    this.violationButton = button("Go to the violation", () => this.showViolation());
    this.chapterButtons = chapters.map((chapter) =>
      button(`${chapter.name}: ${chapter.verdict.outcome}`, () => this.showChapter(chapter)),
    );
    if (chapters.length > 1) byId("chapters").append(...this.chapterButtons);
    byId("why").before(
      button("Previous operation", () => this.step(-1), ICONS.previous),
      button("Next operation", () => this.step(1), ICONS.next),
      button("Zoom out", () => this.zoom(1 / ZOOM_FACTOR), ICONS.zoomOut),
      button("Zoom in", () => this.zoom(ZOOM_FACTOR), ICONS.zoomIn),
      button("Show all", () => this.zoom(0)),
      this.violationButton,
    );
    byId("help").textContent = `${KEYS_HELP} ${OWN_KEYS_HELP}`;
    byId("operations").addEventListener("keydown", (event) => this.pressed(event));
    this.keyMenu.addEventListener("change", () => this.showKey(this.scene.chapter, Number(this.keyMenu.value)));
    this.table.addEventListener("toggle", () => {
      byId("table").replaceChildren(...(this.table.open ? [operationTable(this.scene)] : []));
    });
  }

  /** @param {Chapter} chapter */
  showChapter(chapter) {
    const { keys, verdict } = chapter;
    this.keyMenu.replaceChildren(...(keys.length > 1 ? [new Option("all keys", String(ALL_KEYS))] : []));
    keys.forEach((key, index) => this.keyMenu.append(untranslated(new Option(key.name, String(index)))));
    this.keyMenu.disabled = keys.length < 2;
    this.keyMenu.value = String(firstKey(chapter));
    this.chapterButtons.forEach((each, index) => (each.ariaPressed = String(this.chapters[index] === chapter)));
    byId("verdict").dataset.outcome = verdict.outcome;
    byId("outcome").textContent = outcomeText(verdict.outcome);
    byId("guarantee").textContent = chapter.guarantee;
    byId("sentence").textContent = verdict.sentence;
    this.showKey(chapter, firstKey(chapter));
  }

  /**
   * @param {Chapter} chapter
   * @param {number} key
   */
  showKey(chapter, key) {
    this.scene = buildScene(chapter, key);
    const { caption, witness } = this.scene;
    const items = witness.slice(0, MOST_LISTED).map((operation) => {
      const link = button(` ${operationTitle(operation)}`, () => this.select(operation));
      link.prepend(html("b", "", String(operation.proof)));
      return html("li", "", link);
    });
    byId("witness").replaceChildren(...items);
    byId("why").textContent = caption;
    this.violationButton.hidden = !witness.length;
    this.table.open = false;
    this.chart.show(this.scene);
    this.select(null);
  }

  /**
   * Mark an operation in the chart, and describe it below the chart and to a screen reader.
   * @param {Operation | null | undefined} operation
   */
  select(operation) {
    const hint = "Press → to step through the operations, or select one to read about it.";
    this.chart.select(operation ?? null);
    byId("said").classList.toggle("idle", !operation);
    showParagraphs(byId("said"), operation ? describeOperation(operation, this.scene) : [describeSize(this.scene), hint]);
  }

  /**
   * Select the next or the previous operation.
   * @param {1 | -1} direction
   * @param {boolean} byEffect Whether to follow the order of the linearization points.
   */
  step(direction, byEffect = false) {
    const order = byEffect ? this.scene.byEffect : this.scene.operations;
    const place = order.findIndex((operation) => operation === this.chart.selected);
    if (order.length) this.select(place < 0 ? order.at(direction > 0 ? 0 : -1) : order[clamp(place + direction, 0, order.length - 1)]);
  }

  /**
   * Select the operation of a neighbouring lane that begins closest to the selected operation.
   * @param {1 | -1} direction
   */
  changeLane(direction) {
    const { selected } = this.chart;
    if (!selected) return this.step(1);
    const lanes = this.scene.lanes.filter((lane) => lane.operations.length);
    const lane = lanes[lanes.indexOf(selected.home) + direction];
    const distance = (/** @type {Operation} */ operation) => Math.abs(operation.from - selected.from);
    if (lane) this.select(lane.operations.reduce((best, other) => (distance(other) < distance(best) ? other : best)));
  }

  /** @param {number} factor */
  zoom(factor) {
    const { window, selected } = this.chart;
    window.zoomBy(factor, selected?.from ?? window.range[0] + window.span / 2);
  }

  /** Zoom to the operations that prove the violation, and select the last of them. */
  showViolation() {
    const { witness } = this.scene;
    if (!witness.length) return;
    const from = Math.min(...witness.map((operation) => operation.from));
    const to = Math.max(...witness.map((operation) => operation.to ?? operation.from));
    const margin = Math.max((to - from) * 0.2, 1);
    this.chart.window.set(from - margin, to + margin);
    this.select(witness.at(-1));
  }

  /** @param {KeyboardEvent} event */
  pressed(event) {
    // Outside the chart, these keys scroll the page, which may have a long table.
    const inChart = {
      up: () => this.changeLane(-1),
      down: () => this.changeLane(1),
      first: () => this.select(this.scene.operations[0]),
      last: () => this.select(this.scene.operations.at(-1)),
    };
    handleKey(event, {
      ...(event.target === this.chart.element ? inChart : {}),
      previous: ({ shiftKey }) => this.step(-1, shiftKey),
      next: ({ shiftKey }) => this.step(1, shiftKey),
      zoomIn: () => this.zoom(ZOOM_FACTOR),
      zoomOut: () => this.zoom(1 / ZOOM_FACTOR),
      showAll: () => this.zoom(0),
      showViolation: () => this.showViolation(),
      dismiss: () => this.select(null),
    });
  }
}

/**
 * Return the key with which a chapter opens: its only key, the only key of its violation, or else all keys.
 * @param {Chapter} chapter
 */
function firstKey({ keys, witness, operations }) {
  const violated = new Set(witness.map((index) => operations[index].key));
  if (violated.size === 1) return [...violated][0];
  return keys.length === 1 ? 0 : ALL_KEYS;
}

/**
 * Show the first of a page's chapters.
 * @param {Chapter[]} chapters
 */
export function mountHistory(chapters) {
  const view = new HistoryView(chapters);
  view.showChapter(chapters[0]);
  view.chart.element.focus({ preventScroll: true });
}
