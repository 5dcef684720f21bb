// This module draws the board's wires and partitions.

import { peers } from "./board_layout.js";
import { isIsolated } from "./board_parts.js";

/**
 * @typedef {import("./board.js").Frame} Frame
 * @typedef {{x: number, y: number}} Point
 * @typedef {{left: number, top: number, width: number, height: number}} Box relative to the stage
 * @typedef {[kind: string, shape: string]} Path an SVG path's class and its data
 *
 * @typedef {object} Layout where everything is on the stage
 * @property {Map<string, {box: Box, node: HTMLElement}>} cards by name
 * @property {Map<string, {box: Box, node: HTMLElement}>} messages by "sender receiver"
 * @property {(from: string, to: string) => Box | null} cell where a message between two processes waits
 * @property {number} height the stage's
 */

const SVG = "http://www.w3.org/2000/svg";
const CORNER = 8; // the radius of a wire's bend, in pixels
// Where the inner and the outer wire between two replicas end: from a replica's centre towards the other, in its widths.
const NEIGHBOUR_PORTS = [.19, .06];
const DISTANT_PORTS = [-.25, -.38];

/** @param {Box} box */
export const centre = ({ left, top, width, height }) => ({ x: left + width / 2, y: top + height / 2 });

/**
 * Returns the point on a card's upper or lower edge at which a wire towards `target` ends.
 * @param {Box} card
 * @param {Point} target
 * @returns {Point}
 */
function port({ left, top, width, height }, target) {
  const inset = Math.min(width / 2, 24);
  return { x: Math.min(Math.max(target.x, left + inset), left + width - inset), y: target.y < top ? top : top + height };
}

/**
 * Returns the way of a message: where it leaves its sender, where it waits, and where it reaches its receiver.
 * @param {Layout} layout
 * @param {string} from
 * @param {string} to
 * @returns {Point[]} nothing if the board lacks one of the two
 */
export function way({ cards, messages, cell }, from, to) {
  const [sender, receiver] = [cards.get(from)?.box, cards.get(to)?.box];
  if (!sender || !receiver) return [];
  const place = messages.get(`${from} ${to}`)?.box ?? cell(from, to);
  const [start, end] = [centre(sender), centre(receiver)];
  const y = sender.top === receiver.top ? start.y + sender.height : (start.y + end.y) / 2;
  const middle = place ? centre(place) : { x: (start.x + end.x) / 2, y };
  return [port(sender, middle), middle, port(receiver, middle)];
}

/** @type {(tip: Point, pointsDown: boolean) => Path} */
const arrowhead = ({ x, y }, pointsDown) => ["head", `M${x} ${y}l-5.5 ${pointsDown ? -8 : 8}h11z`];

/** @type {(at: Point) => Path} */
const cross = ({ x, y }) => ["cross", `M${x - 5} ${y - 5}l10 10m0 -10l-10 10`];

/** @param {Point[]} points */
const curve = ([start, { x, y }, end]) =>
  `M${start.x} ${start.y}C${start.x} ${y} ${start.x} ${y} ${x} ${y}C${end.x} ${y} ${end.x} ${y} ${end.x} ${end.y}`;

/**
 * Yields a faint wire for each link between two rows, an arrow for each message, and a line across each link that is cut.
 * @param {Frame} frame
 * @param {Layout} layout
 * @returns {Generator<Path>}
 */
function* betweenRows({ links = [], waiting, cards }, layout) {
  const rows = new Map(cards.map(({ name, row }) => [name, row]));
  const isInUse = (/** @type {string[]} */ ends) => waiting.some(({ from, to }) => ends.includes(from) && ends.includes(to));
  const cutOff = cards.filter(isIsolated).map(({ name }) => name);
  const unreachable = [...cutOff, ...cards.filter(({ down }) => down).map(({ name }) => name)];
  for (const ends of links.filter((pair) => !isInUse(pair) && rows.get(pair[0]) !== rows.get(pair[1]))) {
    const points = way(layout, ends[0], ends[1]);
    if (points.length) yield [ends.some((name) => unreachable.includes(name)) ? "broken" : "idle", curve(points)];
  }
  for (const { from, to } of waiting) {
    const points = way(layout, from, to);
    if (!points.length) continue;
    const [start, middle, end] = points;
    if (to === "zk" && unreachable.includes(from)) { // the message reaches only the sender's own server
      yield ["active", curve([start, middle, middle])];
      yield ["broken", curve([middle, middle, end])];
    } else {
      yield ["active", curve(points)];
      yield arrowhead(end, end.y > middle.y);
    }
  }
  for (const name of cutOff) {
    const [, middle, end] = way(layout, name, "zk");
    const cell = layout.cell(name, "zk");
    if (!end || !cell) continue;
    const y = isInUse([name, "zk"]) ? end.y + 6 * Math.sign(middle.y - end.y) : middle.y;
    yield ["partition", `M${cell.left} ${y}h${cell.width}`];
    yield cross({ x: end.x, y });
  }
}

/**
 * Yields an arrow in the shape of a U for each message between two replicas. A wire that meets a partition ends there.
 * @param {Frame} frame
 * @param {Layout} layout
 * @returns {Generator<Path>}
 */
function* betweenPeers(frame, { cards, messages, height }) {
  const names = peers(frame);
  const boxes = names.flatMap((name) => cards.get(name)?.box ?? []);
  if (boxes.length < names.length) return; // the board is hidden
  const cutOff = names.indexOf(frame.partition ?? "");
  const wall = (/** @type {number} */ side) => (centre(boxes[cutOff]).x + centre(boxes[cutOff + side]).x) / 2;
  for (const side of [-1, 1]) {
    if (cutOff >= 0 && boxes[cutOff + side]) yield ["partition", `M${wall(side)} 0V${height}`];
  }
  for (const [link, { box }] of messages) {
    const [from, to] = link.split(" ").map((name) => names.indexOf(name));
    if (from < 0 || to < 0) continue;
    const side = Math.sign(to - from);
    const isInner = box.top < (messages.get(`${names[to]} ${names[from]}`)?.box.top ?? 0);
    const offset = side * boxes[from].width * (Math.abs(to - from) > 1 ? DISTANT_PORTS : NEIGHBOUR_PORTS)[isInner ? 0 : 1];
    const { y } = centre(box);
    const start = centre(boxes[from]);
    const departure = `M${start.x + offset} ${start.y}V${y - CORNER}q0 ${CORNER} ${side * CORNER} ${CORNER}`;
    if (from === cutOff || to === cutOff) {
      const x = wall(from === cutOff ? side : -side);
      yield ["active", `${departure}H${x}`];
      yield cross({ x, y });
    } else {
      const end = { x: centre(boxes[to]).x - offset, y: boxes[to].top + boxes[to].height };
      yield ["active", `${departure}H${end.x - side * CORNER}q${side * CORNER} 0 ${side * CORNER} ${-CORNER}V${end.y + 4}`];
      yield arrowhead(end, false);
    }
  }
}

/**
 * Creates the picture of the wires, which lies behind the cards and the messages.
 * @param {Frame} frame
 * @param {Layout} layout
 */
export function wires(frame, layout) {
  const picture = document.createElementNS(SVG, "svg");
  picture.setAttribute("class", "wires");
  picture.setAttribute("aria-hidden", "true");
  for (const [kind, shape] of (peers(frame).length ? betweenPeers : betweenRows)(frame, layout)) {
    const path = picture.appendChild(document.createElementNS(SVG, "path"));
    path.setAttribute("class", kind);
    path.setAttribute("d", shape);
  }
  return picture;
}
