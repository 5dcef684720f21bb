// This module says in sentences what a move has done. It needs only the move and the frame after it.

import { isIsolated, spoken } from "./board_parts.js";

/** @typedef {import("./board.js").Frame} Frame */

/** What each fault does, for the moves of lab/scenarios/shared_moves.py. @type {[RegExp, string][]} */
const FAULTS = [
  [/^crash (\w+)$/, "$1 crashes"],
  [/^restart (\w+)$/, "$1 starts again"],
  [/^time ?out (\w+)$/, "$1's timers run out"],
  [/^expire (\w+)$/, "$1's ZooKeeper session expires"],
  [/^isolate (\w+)$/, "$1's ZooKeeper server is cut off from the other servers"],
  [/^rejoin (\w+)$/, "$1's ZooKeeper server reaches the other servers again"],
  [/^drop (\w+) (\w+)$/, "the connection between $1 and $2 breaks, and its messages are lost"],
  [/^drop (\w+)(?: [\w ]+)?$/, "connections of $1 break, and their messages are lost"],
];

/** @param {string} text */
export function sentence(text) {
  return `${text[0].toUpperCase()}${text.slice(1)}${/[.?!]”?$/.test(text) ? "" : "."}`;
}

/**
 * Returns the events that are no deliveries, such as the result of an operation.
 * @param {Frame} frame
 */
export function results({ said }) {
  return said.map(sentence).join(" ");
}

/**
 * Returns what a move has done. It is never empty.
 * @param {string} move one move, or several with "; " between them
 * @param {Frame} frame
 * @param {string} [told] the level's own words for this move
 */
export function narration(move, frame, told = "") {
  const { cards, delivered, waiting } = frame;
  const ended = results(frame);
  const last = delivered.at(-1);
  if (last?.to === "zk" && !ended && cards.some((card) => card.name === last.from && isIsolated(card))) {
    return `${last.from} reaches only its own ZooKeeper server. That server cannot reach a majority of the servers, so no answer comes.`;
  }
  if (told) return `${ended} ${told}`.trim();
  const begun = move.split("; ").flatMap((one) => {
    const fault = FAULTS.find(([pattern]) => pattern.test(one));
    if (fault) return sentence(one.replace(...fault).replace(/\b(zk|\d+)\b/g, spoken));
    const card = cards.find((candidate) => candidate.move === one);
    if (!card) return [];
    const count = waiting.filter(({ from }) => from === card.name).length;
    const sent = ["It has to wait.", "Its message waits for you.", "Its messages wait for you."][Math.min(count, 2)];
    return `${card.name} ${card.activity}. ${sent}`;
  });
  // A long move is summed up by its results.
  const arrived = ended || !last ? [] : delivered.length > 2 ? [`${delivered.length} messages have arrived.`]
    : delivered.map(({ from, to, text }) => sentence(`${spoken(from)} to ${spoken(to)}: “${text}”`));
  return [...begun, ...arrived, ended].join(" ").trim() || `“${move}” delivers no message.`;
}

/**
 * Returns a move as its button shows it.
 * @param {string} move
 * @param {Frame} frame the position before the move
 */
export function moveName(move, { waiting, actions, cards }) {
  const message = waiting.find((one) => one.move === move);
  if (message) return `${message.from} → ${message.to}: ${message.text}`.replace(/\bzk\b/, "ZooKeeper");
  const action = actions.find((one) => one.move === move);
  const card = cards.find(({ name }) => name === action?.at);
  return action && card ? `${card.name}: ${action.label}` : move;
}
