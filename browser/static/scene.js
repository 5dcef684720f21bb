// This module shows a scene: a picture, one sentence about it, and the buttons that go one step forward or back.

import { Board } from "./board.js";
import { withNumbers } from "./board_numbers.js";
import { coloured } from "./board_parts.js";
import { element } from "./dom.js";

/**
 * A scene as browser/build/scene_recording.py records it.
 * @typedef {object} Scene
 * @property {{sentence: string, frame: import("./board.js").Frame, numbers: string[] | null}[]} steps
 * @property {number | null} pause the index of the step at which a question is asked
 */

const NOTATION = /\b[WR]\(\w+\)/;
const FADE_MS = 200;

/**
 * Creates a sentence's paragraph. Words between two pairs of asterisks are bold.
 * @param {string} sentence
 */
function paragraph(sentence) {
  return element("p", {}, ...sentence.split("**").flatMap((text, index) => (index % 2 ? [element("b", {}, text)] : coloured(text))));
}

/** Shows one step of a scene at a time. Nothing moves unless `go` is called, or the reader presses a button. */
export class ScenePlayer {
  /** The index of the step that is shown. */
  step = 0;

  /**
   * @param {HTMLElement} container its `data-step` is the index of the step that is shown
   * @param {Scene} scene
   * @param {object} hooks
   * @param {() => void} hooks.onStep called after each change of the step, and may change the buttons
   * @param {() => void} hooks.onNext called when the reader presses `next`
   * @param {() => void} [hooks.onResize] called when the picture has its size
   */
  constructor(container, scene, { onStep, onNext, onResize }) {
    this.container = container;
    this.scene = scene;
    this.onStep = onStep;
    const picture = element("div", { class: "scene-picture" });
    // All sentences lie on top of each other, so the buttons below them stay in their place.
    this.sentences = scene.steps.map(({ sentence }) => paragraph(sentence));
    /** The screen reader's copy of the sentence. */
    this.announcement = element("p", { class: "visually-hidden", role: "status" });
    /** The place for a question, between the sentence and the buttons. */
    this.question = element("div", { class: "scene-question" });
    this.back = element("button", { type: "button", class: "scene-back", "data-repeats": "" }, "Back");
    this.next = element("button", { type: "button", class: "scene-next primary", "data-control": "next" }, "Next");
    this.counter = element("span", { class: "scene-counter muted" });
    this.controls = element("div", { class: "scene-controls" }, this.back, this.counter, this.next);
    const sentences = element("div", { class: "scene-sentences", "aria-hidden": "true" }, ...this.sentences);
    container.classList.add("scene");
    container.replaceChildren(picture, element("div", { class: "scene-words" }, sentences, this.announcement, this.question, this.controls));
    this.picture = picture;
    this.board = new Board(picture);
    let width = 0;
    new ResizeObserver(() => {
      if (picture.clientWidth === width) return;
      width = picture.clientWidth;
      requestAnimationFrame(() => {
        this.#fitTallestFrame();
        onResize?.();
      });
    }).observe(picture);
    this.back.addEventListener("click", () => this.step > 0 && this.go(this.step - 1));
    this.next.addEventListener("click", onNext);
  }

  /**
   * Draws a step's frame. The history is visible only beside a sentence that uses its notation.
   * @param {number} step
   * @param {boolean} [animate]
   */
  #draw(step, animate = false) {
    const { sentence, frame, numbers } = this.scene.steps[step];
    this.picture.classList.toggle("with-history", NOTATION.test(sentence));
    return this.board.show(withNumbers(frame, numbers), { animate });
  }

  /** A sentence describes the picture at the end of its step, so it appears when the movement has ended. */
  #revealSentence() {
    const sentence = this.sentences[this.step];
    const ends = this.picture.getAnimations({ subtree: true }).map(({ effect }) => Number(effect?.getComputedTiming().endTime));
    for (const animation of sentence.getAnimations()) animation.cancel();
    if (ends.length) sentence.animate({ opacity: [0, 1] }, { delay: Math.max(...ends) - FADE_MS, duration: FADE_MS, fill: "backwards" });
  }

  /** Gives the clients' row and the picture their greatest heights, so that the replicas and the buttons stay in their place. */
  #fitTallestFrame() {
    const { picture } = this;
    const fit = (/** @type {string} */ property, /** @type {() => Element | null} */ find) => {
      if (!find()) return;
      picture.style.setProperty(property, "0px");
      const heights = this.scene.steps.map((_, step) => {
        this.#draw(step);
        return Math.ceil(find()?.getBoundingClientRect().height ?? 0);
      });
      picture.style.setProperty(property, `${Math.max(...heights)}px`);
    };
    fit("--tallest-stands", () => picture.querySelector(".stands"));
    fit("--tallest-frame", () => picture);
    this.#draw(this.step);
  }

  get isAtEnd() {
    return this.step === this.scene.steps.length - 1;
  }

  /**
   * Shows a step. Its messages move only if it follows the step that was shown.
   * @param {number} step
   * @returns {Promise<unknown>} settles when the movement has ended
   */
  async go(step) {
    const animate = step === this.step + 1;
    this.step = step;
    this.container.dataset.step = String(step);
    this.sentences.forEach((sentence, index) => sentence.classList.toggle("current", index === step));
    this.announcement.textContent = this.sentences[step].textContent;
    this.counter.textContent = `${step + 1} of ${this.sentences.length}`;
    this.back.ariaDisabled = String(step === 0); // "disabled" would drop the focus
    this.next.toggleAttribute("data-repeats", !this.isAtEnd); // at the end, it leaves the scene
    this.onStep(); // before the board is measured, because a question changes its height
    const movement = this.#draw(step, animate);
    this.#revealSentence();
    return movement;
  }
}
