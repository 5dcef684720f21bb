// This module decides where the board's processes and messages stand.

import { actionElement, cardElement, isIsolated, messageElement, replyElement } from "./board_parts.js";
import { element } from "./dom.js";

/**
 * @typedef {import("./board.js").Frame} Frame
 *
 * @typedef {object} Arrangement
 * @property {HTMLElement[]} rows the stage's children, from the top
 * @property {(from: string, to: string) => HTMLElement | undefined} cellOf where a message between two rows waits
 */

/**
 * Returns the replicas' names from left to right, if all links are between replicas. Otherwise the list is empty.
 * @param {Frame} frame
 */
export function peers({ cards, links = [] }) {
  const names = cards.filter(({ row }) => row === 1).map(({ name }) => name);
  return links.length && links.flat().every((name) => names.includes(name)) ? names : [];
}

/**
 * @param {Frame} frame
 * @param {boolean} hasButtons
 * @returns {Arrangement}
 */
export function arrange(frame, hasButtons) {
  const shown = hasButtons ? frame : { ...frame, actions: [] };
  return (peers(frame).length ? aroundPeers : inThreeRows)(shown, hasButtons);
}

/**
 * @param {Frame} frame
 * @param {import("./board.js").Card[]} cards
 */
function rowElement({ actions }, cards) {
  const nodes = cards.map((card) => cardElement(card, actions.filter(({ at }) => at === card.name), cards.length === 1));
  return element("div", { class: "nodes", "data-count": `${cards.length}` }, ...nodes);
}

/**
 * Puts each process in its row, and each message in a lane between two rows.
 * @param {Frame} frame
 * @param {boolean} hasButtons
 * @returns {Arrangement}
 */
function inThreeRows(frame, hasButtons) {
  const rows = [0, 1, 2].map((row) => frame.cards.filter((card) => card.row === row));
  const rowOf = new Map(frame.cards.map(({ name, row }) => [name, row]));
  // A lane has one cell for each card of the longer of its two rows.
  const lanes = [rows[0], rows[2]].map((outer) => new Map(
    (outer.length > rows[1].length ? outer : rows[1]).map(({ name }) => [name, element("div", { class: "cell" })]),
  ));
  const laneOf = (/** @type {string} */ from, /** @type {string} */ to) =>
    lanes[(rowOf.get(to) === 1 ? rowOf.get(from) : rowOf.get(to)) === 0 ? 0 : 1];
  /** @type {Arrangement["cellOf"]} */
  const cellOf = (from, to) => {
    const lane = laneOf(from, to);
    return lane.get(to) ?? lane.get(from) ?? [...lane.values()][0];
  };
  for (const message of frame.waiting) {
    const isCutOff = frame.cards.some((card) => card.name === message.from && isIsolated(card));
    cellOf(message.from, message.to)?.append(messageElement(message, hasButtons, isCutOff));
  }
  for (const { name, replies = {} } of frame.cards) {
    for (const [peer, text] of Object.entries(replies)) cellOf(peer, name)?.append(replyElement(name, peer, text));
  }
  // A lane with links keeps its height while it is empty, so that the cards do not jump.
  const used = new Set([...frame.links ?? [], ...frame.waiting.map(({ from, to }) => [from, to])].map(([from, to]) => laneOf(from, to)));
  const [upper, lower] = lanes.map((lane) =>
    element("div", { class: used.has(lane) ? "lane" : "lane unused", "data-count": `${lane.size}` }, ...lane.values()));
  const [top, middle, bottom] = rows.map((cards) => rowElement(frame, cards));
  return { rows: [top, upper, middle, lower, bottom], cellOf };
}

/**
 * Puts each client on top of its replica, and the replicas' messages below them. The button of an operation is above the
 * replica at which it happens.
 * @param {Frame} frame
 * @param {boolean} hasButtons
 * @returns {Arrangement}
 */
function aroundPeers(frame, hasButtons) {
  const names = peers(frame);
  const stands = names.map(() => element("div", { class: "stand" }));
  const standOf = (/** @type {string | undefined} */ name) => stands.find((_, place) => names[place] === name);
  const target = (/** @type {string} */ move) => standOf(/ at (\w+)$/.exec(move)?.[1]);
  for (const [index, client] of frame.cards.filter(({ row }) => row !== 1).entries()) {
    const actions = frame.actions.filter(({ at }) => at === client.name);
    const stand = standOf(client.at) ?? target(actions[0]?.move ?? "") ?? stands[index % stands.length];
    const node = cardElement(client, [], false);
    node.classList.add("standing");
    stand.append(node);
    for (const action of actions) {
      const button = actionElement(client, action);
      button.prepend(`${client.name}: `);
      (target(action.move) ?? stand).append(element("span", { class: "node-actions" }, button));
    }
  }
  // This board does not draw ZooKeeper, so its rare messages wait above their replica.
  const waiting = frame.waiting.filter(({ from, to }) => standOf(from) && standOf(to));
  for (const message of frame.waiting.filter((one) => !waiting.includes(one))) {
    (standOf(message.to) ?? standOf(message.from))?.prepend(messageElement(message, hasButtons));
  }
  const lane = peerLane({ ...frame, waiting }, hasButtons);
  const replicas = rowElement(frame, frame.cards.filter(({ row }) => row === 1));
  return { rows: [element("div", { class: "stands" }, ...stands), replicas, lane], cellOf: () => undefined };
}

/**
 * Creates the lane below the replicas. A message waits halfway, and below all messages with a shorter way, so that the
 * wires lie inside each other. A message that a partition stops waits on its sender's side.
 * @param {Frame} frame
 * @param {boolean} hasButtons
 */
function peerLane(frame, hasButtons) {
  const names = peers(frame);
  const lane = element("div", { class: "peer-lane" });
  lane.style.gridTemplateColumns = `repeat(${2 * names.length}, minmax(0, 1fr))`;
  const placed = frame.waiting.map((message) => {
    const ends = [names.indexOf(message.from), names.indexOf(message.to)];
    return { message, sender: ends[0], left: Math.min(...ends), span: Math.abs(ends[0] - ends[1]) };
  });
  const rowsInUse = names.map(() => 0); // to the right of each replica
  for (const { message, sender, left, span } of placed.sort((one, other) => one.span - other.span)) {
    const staysAtSender = message.from === frame.partition || (message.to === frame.partition && span === 1);
    const first = staysAtSender ? Math.max(0, Math.min(left, sender - 1)) : left;
    const end = staysAtSender ? Math.max(left + span, sender + 1) : left + span;
    const freeRow = Math.max(...rowsInUse.slice(first, end)) + 1;
    const row = hasButtons ? Math.max(freeRow, span) : freeRow; // a button stays in its row when the one above it goes
    rowsInUse.fill(row, first, end);
    const column = staysAtSender ? 2 * sender + 1 : 2 * left + span + 1;
    lane.appendChild(messageElement(message, hasButtons)).style.gridArea = `${row} / ${column} / auto / span 2`;
  }
  return lane;
}
