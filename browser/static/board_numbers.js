// This module removes from a frame the vectors and counters that do not matter to a level or a scene.

/** @typedef {import("./board.js").Frame} Frame */

const ALL_VECTORS = ["vector", "read vector", "write vector", "message vector"];
const NUMBERS = [...ALL_VECTORS, "counter"];

/**
 * Returns a frame that has only some kinds of numbers. What a client or a write waits for is always shown.
 * @param {Frame} frame
 * @param {string[] | null} [numbers] any of "vector" (a replica's), "read vector", "write vector", "message vector" and
 *   "counter". A process's name in front, as in "3 vector", limits a kind to that process. The default is all vectors.
 * @returns {Frame}
 */
export function withNumbers(frame, numbers) {
  const wanted = numbers ?? ALL_VECTORS;
  const isShown = (/** @type {string} */ name, /** @type {string} */ kind) =>
    !NUMBERS.includes(kind) || wanted.includes(kind) || wanted.includes(`${name} ${kind}`);
  const filtered = (/** @type {import("./board.js").Message} */ message) =>
    isShown(message.from, "message vector") ? message : { ...message, text: message.bare };
  return {
    ...frame,
    cards: frame.cards.map((card) => ({ ...card, notes: card.notes.filter(({ kind }) => isShown(card.name, kind)) })),
    waiting: frame.waiting.map(filtered),
    delivered: frame.delivered.map(filtered),
  };
}
