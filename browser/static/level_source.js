// This module plays a level from the graph of its positions, which browser/build/level_graphs.py has packed.

import { download } from "./diagnosis.js";
import { showNotice } from "./notices.js";

/**
 * @typedef {[tap: number, target: number, events: number]} Edge
 * @typedef {[status: number, distance: number, cards: number[], waiting: number[], rest: number, edges: Edge[]]} Packed
 *
 * @typedef {object} Graph
 * @property {string[]} opening the scenario's lines before the first tap
 * @property {any[]} parts
 * @property {Packed[]} positions
 */

/**
 * Downloads levels.json or a level's graph. A failure is also shown as a notice.
 * @param {string} file
 */
export function loadLevelFile(file) {
  return download(new URL(file, import.meta.url), (response) => response.json()).catch((error) => {
    showNotice("startup", error.message);
    throw error;
  });
}

/** A move is not one of the level's. */
export class NotOffered extends Error {}

export class LevelSource {
  hints = true;
  #graph;

  /** @param {Graph} graph */
  constructor(graph) {
    this.#graph = graph;
    /** The fewest moves that win, or -1 if there is no win. */
    this.shortestWin = graph.positions[0][1];
  }

  /**
   * Follows the moves from the start, as far as the level offers them.
   * @param {string[]} moves
   * @returns {Edge[]}
   */
  #follow(moves) {
    const { parts, positions } = this.#graph;
    /** @type {Edge[]} */
    const path = [];
    for (const move of moves) {
      const edge = positions[path.at(-1)?.[1] ?? 0][5].find(([tap]) => parts[tap] === move);
      if (!edge) break;
      path.push(edge);
    }
    return path;
  }

  /**
   * Returns the moves up to the first one that the level does not offer.
   * @param {string[]} moves
   */
  possible(moves) {
    return moves.slice(0, this.#follow(moves).length);
  }

  /**
   * @param {string[]} moves
   * @returns {Promise<import("./game.js").Position & {text?: string}>} a win has its history as `text`
   */
  async position(moves) {
    const { parts, positions } = this.#graph;
    const path = this.#follow(moves);
    if (path.length < moves.length) throw new NotOffered(`move ${path.length + 1} is not possible in this level`);
    const last = path.at(-1);
    const [status, distance, cards, waiting, rest, edges] = positions[last?.[1] ?? 0];
    const { delivered = [], said = [] } = last ? parts[last[2]] : {};
    const { text, ...others } = parts[rest];
    const best = distance > 0 ? edges.filter(([, target]) => positions[target][1] === distance - 1) : [];
    // Delivering first keeps fewer messages on the board.
    const next = best.find(([tap]) => waiting.some((one) => parts[one].move === parts[tap])) ?? best[0];
    return {
      frame: { ...others, cards: cards.map((one) => parts[one]), waiting: waiting.map((one) => parts[one]), delivered, said },
      status: parts[status],
      hint: next ? parts[next[0]] : null,
      hopeless: distance < 0,
      text,
    };
  }

  /**
   * Returns a game as the text of a scenario file.
   * @param {string[]} moves
   */
  async scenario(moves) {
    const { opening, parts } = this.#graph;
    const { frame, status } = await this.position(moves);
    const played = this.#follow(moves).flatMap(([, , events]) => parts[events].played);
    const awaitsMessages = status !== "playing" && frame.verdict.outcome !== "violated" && frame.waiting.length > 0;
    const ending = awaitsMessages ? ["# The game has ended. The delayed messages arrive, so that the replicas can be compared.", "run"] : [];
    return [...opening, ...played, ...ending, ""].join("\n");
  }
}
