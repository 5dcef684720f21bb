// This module lets a student play on the board: a goal, taps, Undo, Reset and Hint. It knows no protocol.
// A page that uses it also needs board.css and game.css.

import { Board } from "./board.js";
import { withNumbers } from "./board_numbers.js";
import { coloured } from "./board_parts.js";
import { element } from "./dom.js";
import { narration, results, sentence } from "./game_sentences.js";

const RULE = "You are the network, and may delay any message.";

/**
 * @typedef {object} Position
 * @property {import("./board.js").Frame} frame
 * @property {"playing" | "won" | "lost"} status "lost" means that the game is over without a win
 * @property {string | null} [hint] the next move of a win
 * @property {boolean} [hopeless] whether no win is left, which only Hint tells
 * @property {string[]} [played] the lines of a scenario file for the last move
 *
 * @typedef {object} Source where the positions come from
 * @property {(moves: string[]) => Promise<Position>} position rejects if a move is impossible
 * @property {boolean} [hints] whether its positions have hints
 *
 * @typedef {object} Setting
 * @property {string} goal
 * @property {Source} source
 * @property {string[]} [moves] the moves that have been made already
 * @property {string} [advice] the idea that Hint gives first; after that, it marks moves
 * @property {boolean} [guided] whether the first message to deliver is marked
 * @property {string[]} [numbers] the vectors that the board shows; by default, all
 * @property {string} [opening] what the status line says before the first move
 * @property {Record<string, string>} [tells] what it says about a move, in place of the move's messages
 * @property {string} [wayOut] what it suggests when the goal is out of reach
 * @property {string} [defended] what it says at the end of a run in which the protocol was expected to win
 * @property {string} [remark] what it says about the position after `moves`, in place of the last move's events
 */

export class Game {
  /** @type {string[]} The moves that lead to the position on the board. */
  moves = [];
  /** @type {Position | null} */
  position = null;
  /** Resolves when the last move's messages have arrived. */
  settled = Promise.resolve();
  /** The row of Undo, Reset and Hint, to which a page may add buttons. */
  controls = element("div", { class: "game-controls" });

  #goal = element("p", { class: "game-goal", tabindex: "-1" });
  #status = element("p", { class: "game-status", role: "status", tabindex: "-1" });
  #panel = element("div", { class: "game-panel" }, this.#status, this.controls);
  #undo = this.#control("Undo", () => this.undo());
  #reset = this.#control("Reset", () => this.#enqueue(() => []));
  #hint = this.#control("Hint", () => this.#showHint());
  #faults = element("select", { "aria-label": "Fault" });
  #faultRow = element("div", { class: "game-faults", hidden: "" }, this.#faults);
  #board;
  #root;
  #onChange;
  /** @type {Setting | null} */
  #setting = null;
  #hasAdvised = false;
  #queue = Promise.resolve();

  /**
   * @param {HTMLElement} root
   * @param {{onChange?: (moves: string[], position: Position) => void, history?: boolean}} [options]
   */
  constructor(root, { onChange, history = true } = {}) {
    const picture = element("div");
    this.#root = root;
    this.#onChange = onChange;
    this.#board = new Board(picture, { onMove: (move) => this.#tap(move), history });
    const cause = this.#faultRow.appendChild(element("button", { type: "button" }, "Cause this fault"));
    cause.onclick = () => this.#tap(this.#faults.value);
    this.#undo.dataset.repeats = "";
    root.classList.add("game");
    root.append(this.#goal, picture, this.#panel, this.#faultRow);
  }

  /**
   * Begins a game, in place of the previous one.
   * @param {Setting} setting
   * @param {{animate?: boolean}} [options] whether the messages of the last move are shown moving
   * @returns {Promise<void>} rejects, and changes nothing, if the source rejects the moves
   */
  start(setting, { animate = false } = {}) {
    const started = this.#queue.then(async () => {
      const moves = [...setting.moves ?? []];
      const previous = animate && moves.length ? await setting.source.position(moves.slice(0, -1)) : null;
      const position = await setting.source.position(moves);
      this.#setting = setting;
      this.#goal.replaceChildren(element("strong", {}, "Goal "), ...coloured(setting.goal));
      this.#hint.hidden = !setting.source.hints;
      this.#setAdvised(false);
      if (previous) this.#board.show(withNumbers(previous.frame, setting.numbers));
      this.#show(moves, position, animate, setting.remark);
      this.#root.style.minHeight = "";
    });
    this.#queue = started.catch(() => {}); // the caller gets the error
    return started;
  }

  /** @param {string} move */
  play(move) {
    return this.#enqueue(() => [...this.moves, move]);
  }

  undo() {
    return this.#enqueue(() => this.moves.slice(0, -1));
  }

  /**
   * Replaces the text of the status line, which a screen reader reads out.
   * @param {string} text
   * @param {"" | "good" | "warn"} [tone]
   */
  say(text, tone = "") {
    this.#status.className = `game-status ${tone}`;
    this.#status.replaceChildren(...coloured(text));
  }

  /** Moves the keyboard focus to the goal. */
  focus() {
    this.#goal.focus({ preventScroll: true });
  }

  /**
   * @param {string} label
   * @param {() => void} action
   */
  #control(label, action) {
    const button = this.controls.appendChild(element("button", { type: "button" }, label));
    // A disabled button would lose the focus.
    button.onclick = () => button.ariaDisabled === "true" || action();
    return button;
  }

  /**
   * Plays the move of a button, unless an earlier tap has removed that button while the source was working.
   * @param {string} move
   */
  #tap(move) {
    return this.#enqueue(() => {
      const { waiting = [], actions = [] } = this.position?.frame ?? {};
      return [...waiting, ...actions].some((one) => one.move === move) ? [...this.moves, move] : null;
    });
  }

  /** @param {() => string[] | null} chooseMoves is called when all earlier requests have been answered */
  #enqueue(chooseMoves) {
    this.#queue = this.#queue.then(async () => {
      const moves = chooseMoves();
      if (moves && this.#setting) this.#show(moves, await this.#setting.source.position(moves), moves.length > this.moves.length);
    }).catch((error) => this.say(sentence(error?.message || "the move has failed"), "warn"));
    return this.#queue;
  }

  /**
   * @param {string[]} moves
   * @param {Position} position
   * @param {boolean} animate
   * @param {string} [remark]
   */
  #show(moves, position, animate, remark) {
    const hadFocus = this.#root.contains(document.activeElement);
    const { status, hint } = position;
    const frame = withNumbers(position.frame, this.#setting?.numbers);
    [this.moves, this.position] = [moves, position];
    this.#root.style.minHeight = `${this.#root.offsetHeight}px`; // a smaller board must not pull Undo away
    this.#root.dataset.status = status;
    this.#undo.ariaDisabled = this.#reset.ariaDisabled = `${moves.length === 0}`;
    this.#hint.ariaDisabled = `${status === "won"}`;
    const faults = frame.actions.filter(({ at }) => at === null);
    this.#faults.replaceChildren(...faults.map(({ label, move }) => new Option(label, move)));
    this.#faultRow.hidden = faults.length === 0;
    if (remark) this.say(remark);
    else this.#describe({ frame, status });
    // The board comes last, because the texts around it can change its size.
    this.settled = this.#board.show(frame, { animate, locked: status !== "playing" });
    const isFirstDelivery = moves.length === 0 && frame.waiting.some(({ move }) => move === hint);
    if (hint && isFirstDelivery && this.#setting?.guided) this.#board.mark(hint);
    const active = document.activeElement;
    if (hadFocus && (!this.#root.contains(active) || active?.closest("[hidden]"))) {
      (status === "won" ? this.#status : this.#undo).focus({ preventScroll: true });
    }
    this.#onChange?.(moves, position);
  }

  /** @param {Position} position */
  #describe({ frame, status }) {
    const { tells = {}, wayOut = "Undo or Reset.", defended, opening = RULE } = this.#setting ?? {};
    const move = this.moves.at(-1) ?? "";
    const told = Object.hasOwn(tells, move) ? tells[move] : "";
    const events = move && narration(move, frame, told);
    const outcome = told ? events : results(frame);
    const tip = frame.waiting.length ? "Tap a message to deliver it." : "Tap a button to begin.";
    if (frame.failed) this.say(sentence(frame.said.at(-1) ?? frame.verdict.sentence), "warn");
    else if (status === "won") this.say(`You have reached the goal. ${frame.verdict.outcome === "violated" ? sentence(frame.verdict.sentence) : events}`, "good");
    else if (status === "lost" && defended) this.say(`${outcome} ${defended}`.trim(), "good");
    else if (status === "lost") this.say(`${outcome} The run has ended without a win. ${wayOut}`.trim(), "warn");
    else this.say(events || `${opening} ${tip}`);
  }

  /** @param {boolean} hasAdvised */
  #setAdvised(hasAdvised) {
    this.#hasAdvised = hasAdvised;
    this.#hint.textContent = hasAdvised ? "Hint: next move" : "Hint";
  }

  #showHint() {
    const { hint, hopeless } = this.position ?? {};
    const { advice, wayOut = "Undo or Reset." } = this.#setting ?? {};
    const button = hint && this.#board.button(hint);
    if (advice && !this.#hasAdvised) {
      this.#setAdvised(true);
      this.say(hopeless && this.moves.length ? `${advice} No win is left from here.` : advice);
    } else if (!hint) {
      this.say(`No win is left from here. ${wayOut}`, "warn");
    } else if (button) {
      this.say("The next move is marked.");
      this.#board.mark(hint);
      button.focus({ preventScroll: true });
      button.style.scrollMarginBlock = `8px ${this.#panel.offsetHeight + 24}px`; // the panel sticks to the window's edge
      button.scrollIntoView({ block: "nearest" });
    } else {
      this.say(`The next move is the fault “${hint}”.`);
    }
  }
}
