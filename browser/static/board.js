// This module draws a position of a game: the processes, the messages between them, and the history.
// lab/scenarios/frames.py makes the frames. A page that uses the board also needs board.css.

import { arrange } from "./board_layout.js";
import { movements } from "./board_motion.js";
import { historyElement } from "./board_parts.js";
import { wires } from "./board_wires.js";
import { element } from "./dom.js";

/**
 * @typedef {object} Card
 * @property {string} name the process's name in moves
 * @property {string} title
 * @property {number} row 0, 1 or 2, from the top
 * @property {"client" | "replica" | "service"} role
 * @property {string[]} holds
 * @property {{text: string, kind: string}[]} notes a kind is "isolation", "fault", "waits", a kind of number, or ""
 * @property {string[]} marks "W" for the write quorum, "R" for the read quorum, or any other label
 * @property {Record<string, string>} replies what it has heard while it waits for more, by sender
 * @property {string} activity its running operation, or ""
 * @property {string} move the move of that operation
 * @property {string} doing the line about that operation, or else about its last one, or ""
 * @property {boolean} down
 * @property {string} [at] the replica at which a client stands
 *
 * @typedef {object} Message
 * @property {string} from
 * @property {string} to
 * @property {string} text
 * @property {string} bare the text without a vector
 * @property {string[]} [behind] the later messages in the same direction
 * @property {string} [move] the move that delivers it
 *
 * @typedef {object} Operation
 * @property {string} process
 * @property {string} text in the textbook's notation
 * @property {string} meaning that text in words
 * @property {string} op "read" or "write"
 * @property {number} start its first column
 * @property {number} end the column after its last one
 * @property {"ok" | "running" | "refused" | "in doubt"} state
 * @property {boolean} conflict whether the checker names it as a proof of a violation
 *
 * @typedef {object} Action a move that is not a delivery
 * @property {string} move
 * @property {string} label
 * @property {string | null} at the card that has its button; the board does not show the others
 *
 * @typedef {object} Frame
 * @property {Card[]} cards
 * @property {string[][]} links the pairs of processes that have a connection
 * @property {Message[]} waiting the oldest message in each direction
 * @property {Message[]} delivered by the last move, in order
 * @property {string[]} said the sentences about the last move, such as the result of an operation
 * @property {string[]} initially such as "x = green"
 * @property {Operation[]} history
 * @property {{outcome: "held" | "violated" | "in doubt", sentence: string}} verdict
 * @property {boolean} failed whether the protocol's code has failed
 * @property {Action[]} actions
 * @property {string} [partition] the replica that cannot exchange messages with the other replicas
 */

export class Board {
  #stage = element("div", { class: "stage" });
  #overlay = element("div", { class: "overlay", "aria-hidden": "true" });
  #root;
  #onMove;
  #hasHistory;
  /** @type {Frame | null} */
  #frame = null;
  /** @type {(from: string, to: string) => HTMLElement | undefined} */
  #cellOf = () => undefined;
  /** @type {import("./board_wires.js").Layout | null} The latest one. Measuring again would force a layout. */
  #measured = null;
  /** @type {Animation[]} */
  #animations = [];

  /**
   * @param {HTMLElement} root the board fills its width
   * @param {object} [options]
   * @param {(move: string) => void} [options.onMove] without it, the board is only a picture
   * @param {boolean} [options.history] false hides the history
   */
  constructor(root, { onMove, history = true } = {}) {
    this.#root = root;
    this.#onMove = onMove;
    this.#hasHistory = history;
    root.classList.add("board");
    root.replaceChildren(this.#stage);
    this.#stage.addEventListener("click", ({ target }) => {
      const move = /** @type {Element} */ (target).closest("button")?.dataset.move;
      if (move) onMove?.(move);
    });
    new ResizeObserver(() => this.#drawWires(this.#layout())).observe(this.#stage);
  }

  /**
   * Shows a frame. Its buttons work at once, also while messages are still moving.
   * @param {Frame} frame
   * @param {object} [options]
   * @param {boolean} [options.animate] whether the frame's delivered messages move
   * @param {boolean} [options.locked] whether the board has no buttons in this frame
   * @returns {Promise<void>} resolves when the movement has ended, or the next frame has interrupted it
   */
  async show(frame, { animate = false, locked = false } = {}) {
    for (const animation of this.#animations) animation.cancel();
    const isMoving = animate && this.#frame && !matchMedia("(prefers-reduced-motion: reduce)").matches;
    const before = isMoving ? this.#measured : null;
    const focused = this.#stage.contains(document.activeElement) ? /** @type {HTMLElement} */ (document.activeElement) : null;
    this.#frame = frame;
    this.#draw(frame, Boolean(this.#onMove) && !locked);
    if (focused) this.#refocus(focused.dataset);
    const after = this.#layout();
    this.#drawWires(after);
    const animations = before ? movements(this.#overlay, frame, before, after, Boolean(this.#onMove)) : [];
    this.#animations = animations;
    await Promise.allSettled(animations.map(({ finished }) => finished));
    if (this.#animations === animations) this.#overlay.replaceChildren();
  }

  /**
   * Returns the button that plays a move, if the board has one.
   * @param {string} move
   */
  button(move) {
    return this.#buttons().find(({ dataset }) => dataset.move === move);
  }

  /**
   * Marks the button of a move with a ring and the word "Tap", until the next frame is shown.
   * @param {string} move
   */
  mark(move) {
    for (const button of this.#buttons()) button.classList.toggle("hinted", button.dataset.move === move);
  }

  #buttons() {
    return [...this.#stage.querySelectorAll("button")];
  }

  /**
   * Gives the focus to the button that has taken the place of the focused one, or else to the first button.
   * @param {DOMStringMap} old
   */
  #refocus({ move = "", place = "" }) {
    const buttons = this.#buttons();
    const sharing = (/** @type {string[]} */ names) =>
      buttons.find(({ dataset }) => dataset.place?.split(" ").some((name) => names.includes(name)));
    const next = this.button(move) ?? buttons.find(({ dataset }) => dataset.place === place) ?? sharing(place.split(" ")) ?? buttons[0];
    next?.focus({ preventScroll: true });
  }

  /**
   * @param {Frame} frame
   * @param {boolean} hasButtons
   */
  #draw(frame, hasButtons) {
    const { rows, cellOf } = arrange(frame, hasButtons);
    this.#cellOf = cellOf;
    this.#overlay.replaceChildren();
    this.#stage.classList.toggle("crowded", frame.cards.filter(({ row }) => row === 1).length > 3);
    this.#stage.replaceChildren(...rows, this.#overlay);
    this.#root.querySelector(".history")?.remove();
    if (this.#hasHistory) {
      const history = this.#root.appendChild(historyElement(frame));
      if (history.scrollWidth > history.clientWidth) {
        history.tabIndex = 0; // the arrow keys scroll it
        history.scrollLeft = history.scrollWidth;
      }
    }
  }

  /** @param {import("./board_wires.js").Layout} layout */
  #drawWires(layout) {
    this.#measured = layout;
    this.#stage.querySelector(".wires")?.remove();
    if (this.#frame) this.#stage.prepend(wires(this.#frame, layout));
  }

  /** @returns {import("./board_wires.js").Layout} */
  #layout() {
    // Offsets ignore a running animation. The stage is the offset parent of all that is measured.
    const boxOf = (/** @type {HTMLElement} */ node) =>
      ({ left: node.offsetLeft, top: node.offsetTop, width: node.offsetWidth, height: node.offsetHeight });
    const measured = (/** @type {string} */ key) => new Map(
      [.../** @type {NodeListOf<HTMLElement>} */ (this.#stage.querySelectorAll(`[data-${key}]`))]
        .filter((node) => node.offsetParent) // a page may hide the board
        .map((node) => [node.dataset[key] ?? "", { box: boxOf(node), node }]),
    );
    const cell = (/** @type {string} */ from, /** @type {string} */ to) => {
      const found = this.#cellOf(from, to);
      return found?.parentElement?.className === "lane" ? boxOf(found) : null;
    };
    return { cards: measured("name"), messages: measured("link"), cell, height: this.#stage.offsetHeight };
  }
}
