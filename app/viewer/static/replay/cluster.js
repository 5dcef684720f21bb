// This module draws the cluster at one moment: a card for each lane, and the messages that are on their way.

/** @import { Lane, Message, Part, Scene, State } from "./types.js" */
import { clamp, html, prefixed, svg } from "../shared/dom.js";
import { REST, isUnreachable, stateAt } from "./track.js";
import * as d3 from "./vendor/d3.js";

// The fraction of a link, from an unreachable lane, at which the link is drawn as broken and messages stop.
const BARRIER = 0.2;
// With more messages than this, only those of the current step keep their labels.
const MOST_LABELS = 5;
// With more links than this, the links are drawn faintly.
const MOST_LINKS = 15;
/** @type {Record<string, string>} */
const FAULT_SIGNS = { crashed: "✕", gone: "✕", slow: "…" };

/** @typedef {{x: number, y: number}} Point */

export class Cluster {
  /**
   * @param {Scene} scene
   * @param {(exchange: number, position: number) => void} onChoose Called when the reader clicks a message.
   */
  constructor(scene, onChoose) {
    this.scene = scene;
    this.onChoose = onChoose;
    this.cards = scene.lanes.map((lane) => html("div", `card ${lane.kind}`));
    this.wires = svg("svg", scene.links.length > MOST_LINKS ? "wires faint" : "wires", { "aria-hidden": "true" });
    this.air = html("div", "air");
    this.air.ariaHidden = "true"; // the sentence and the Details button give the same information
    const rows = this.rows();
    this.element = html("div", rows.length > 2 ? "cluster tall" : "cluster", this.wires, ...rows, this.air);
    /** @type {(State | undefined)[]} */
    this.shown = [];
    /** @type {Map<Message, HTMLElement>} */
    this.pills = new Map();
    /** @type {{x: number, reach: number, top: number, bottom: number}[] | null} */
    this.boxes = null;
    this.brokenLinks = "";
  }

  rows() {
    const numbers = [...new Set(this.scene.lanes.map((lane) => lane.row))].sort((a, b) => a - b);
    return numbers.map((number) => {
      const lanes = this.scene.lanes.filter((lane) => lane.row === number);
      const lines = Math.max(...lanes.map((lane) => lane.lines));
      const row = html("div", `row ${lanes.length > 3 ? "crowded" : ""} ${lines > 1 ? "wordy" : ""}`);
      row.append(...this.cards.filter((_, index) => this.scene.lanes[index].row === number));
      row.style.setProperty("--lines", String(lines));
      return row;
    });
  }

  /** Forget the positions of the cards, after the width has changed. */
  resize() {
    this.boxes = null;
  }

  /**
   * @param {Part} part
   * @param {number} position
   */
  draw(part, position) {
    const states = part.states.map((lane) => stateAt(lane, position));
    const active = part.steps[Math.floor(position) - part.first]?.lanes ?? [];
    states.forEach((state, index) => {
      if (state !== this.shown[index]) fillCard(this.cards[index], this.scene.lanes[index], state);
      this.cards[index].classList.toggle(prefixed("active"), active.includes(index));
    });
    this.shown = states;
    const breaks = this.scene.links.map(([first, second]) => [isBrokenAt(states, first, second), isBrokenAt(states, second, first)]);
    if (!this.boxes || breaks.join() !== this.brokenLinks) this.drawWires(breaks);
    this.drawMessages(part, position, states);
  }

  /** @param {boolean[][]} breaks For each link, whether it is broken at its first and at its second end. */
  drawWires(breaks) {
    this.boxes ??= this.cards.map((card) => ({
      x: card.offsetLeft + card.offsetWidth / 2,
      reach: Math.max(card.offsetWidth / 2 - 16, 0),
      top: card.offsetTop,
      bottom: card.offsetTop + card.offsetHeight,
    }));
    this.brokenLinks = breaks.join();
    this.wires.replaceChildren();
    for (const [index, [first, second]] of this.scene.links.entries()) {
      const [from, to] = this.ends(first, second);
      if (from.y === to.y) continue;
      const classes = breaks[index].includes(true) ? "wire broken" : "wire";
      this.wires.append(svg("line", classes, { x1: from.x, y1: from.y, x2: to.x, y2: to.y }));
      for (const [end, fraction] of [BARRIER, 1 - BARRIER].entries()) {
        if (!breaks[index][end]) continue;
        const { x, y } = between(from, to, fraction);
        this.wires.append(svg("path", "barrier", { d: `M${x - 5} ${y - 5}l10 10m0 -10l-10 10` }));
      }
    }
  }

  /**
   * Return the points at which the link between two lanes leaves their cards.
   * @param {number} source
   * @param {number} target
   * @returns {[Point, Point]}
   */
  ends(source, target) {
    const [from, to] = [source, target].map((lane) => this.boxes?.[lane] ?? { x: 0, reach: 0, top: 0, bottom: 0 });
    // The links spread out along the wider card, so that the messages on them do not cover each other.
    const [x1, x2] = [[from, to], [to, from]].map(([own, other]) =>
      own.reach > other.reach * 1.2 ? own.x + clamp((other.x - own.x) * 0.75, -own.reach, own.reach) : own.x,
    );
    if (from.bottom < to.top) return [{ x: x1, y: from.bottom }, { x: x2, y: to.top }];
    if (to.bottom < from.top) return [{ x: x1, y: from.top }, { x: x2, y: to.bottom }];
    return [{ x: from.x, y: from.top }, { x: to.x, y: from.top }];
  }

  /**
   * @param {Part} part
   * @param {number} position
   * @param {State[]} states
   */
  drawMessages(part, position, states) {
    const travelling = new Set(part.messages.filter((message) => isInSight(message, position)));
    for (const [message, pill] of this.pills) {
      if (travelling.has(message)) continue;
      pill.remove();
      this.pills.delete(message);
    }
    const current = part.steps[Math.floor(position) - part.first]?.exchanges ?? [];
    for (const message of travelling) {
      const pill = this.pills.get(message) ?? this.addPill(message);
      const [from, to] = this.ends(message.source, message.target);
      const { x, y } = between(from, to, progress(message, position, isBrokenAt(states, message.source, message.target)));
      pill.style.transform = `translate(${x}px, ${y}px) translate(-50%, -50%)`;
      pill.classList.toggle(prefixed("dot"), travelling.size > MOST_LABELS && !current.includes(message.exchange));
      pill.dataset.fate = position >= message.ended ? message.fate : "";
      pill.dataset.direction = to.y > from.y ? "↓" : to.y < from.y ? "↑" : to.x > from.x ? "→" : "←";
    }
  }

  /** @param {Message} message */
  addPill(message) {
    const pill = html("span", `pill ${message.kind} colour-${message.colour ?? "none"}`, message.label);
    pill.addEventListener("click", () => this.onChoose(message.exchange, message.sent));
    this.air.append(pill);
    this.pills.set(message, pill);
    return pill;
  }
}

/**
 * Return whether the link between two lanes is broken at the end of `lane`.
 * @param {State[]} states
 * @param {number} lane
 * @param {number} other
 */
function isBrokenAt(states, lane, other) {
  return isUnreachable(states[lane]) || (states[other].cutFrom?.includes(lane) ?? false);
}

/**
 * A message that does not arrive stays in sight during the step that reports it.
 * @param {Message} message
 * @param {number} position
 */
function isInSight(message, position) {
  return message.sent <= position && position < message.ended + (message.fate ? 1 : 0);
}

/**
 * Return how far a message has come, from 0 to 1. It waits in front of a broken link.
 * @param {Message} message
 * @param {number} position
 * @param {boolean} isBrokenAtSource
 */
function progress(message, position, isBrokenAtSource) {
  const { sent, ended } = message;
  const limit = isBrokenAtSource ? BARRIER : 1 - BARRIER - 0.14;
  const firstRest = Math.ceil(sent - REST + 0.01) + REST;
  const lastRest = Math.floor(ended - REST - 0.01) + REST;
  const positions = [sent];
  const fractions = [0];
  // Messages on neighbouring links rest at different heights, because their labels may be wider than a card.
  const resting = (message.source + message.target) % 2 ? [0.28, 0.36] : [0.62, 0.66];
  for (const [index, rest] of [firstRest, lastRest].entries()) {
    if (rest <= positions[positions.length - 1] || rest >= ended) continue;
    positions.push(rest);
    fractions.push(Math.min(resting[index], limit));
  }
  return d3.scaleLinear([...positions, ended], [...fractions, message.fate ? limit : 1]).clamp(true)(position);
}

/**
 * @param {Point} from
 * @param {Point} to
 * @param {number} fraction
 */
function between(from, to, fraction) {
  return { x: from.x + (to.x - from.x) * fraction, y: from.y + (to.y - from.y) * fraction };
}

/**
 * Return the sign that stands for the fault of a lane.
 * @param {State} state
 */
export function faultSign(state) {
  return FAULT_SIGNS[state.fault ?? ""] ?? (isUnreachable(state) ? "⊘" : "!");
}

/**
 * Return one line of a value. If a line such as "size=1024" is too long, its name is shortened and not its number.
 * @param {string} text
 */
function valueLine(text) {
  const [, name, setting] = /^(.+)(=.{1,8})$/.exec(text) ?? ["", text, ""];
  return html("span", "line", html("span", "", name), setting);
}

/**
 * Return the parts of a reply such as "blue #3". If it is too long, its words are shortened and not its number.
 * @param {string} text
 */
function numbered(text) {
  const found = /^(.+)( #\d+)$/.exec(text);
  return found ? [html("span", "words", found[1]), html("span", "count", found[2])] : [text];
}

/**
 * Return the parts of a text that ends with a name. If it is too long, its end stays, because pod names differ there.
 * @param {string} text
 */
function keepingEnd(text) {
  const found = /^(.+)(-\w{1,8}(?: disk)?| \d+)$/.exec(text);
  return found ? [html("span", "words", found[1]), html("span", "ending", found[2])] : [html("span", "words", text)];
}

/**
 * @param {HTMLElement} card
 * @param {Lane} lane
 * @param {State} state
 */
function fillCard(card, lane, state) {
  const trouble = isUnreachable(state) ? "unreachable" : "";
  card.className = prefixed(`card ${lane.kind} colour-${state.colour ?? "none"} ${trouble}`);
  card.title = [lane.name, state.host, state.value, state.detail].filter(Boolean).join("\n");
  const replies = (state.replies ?? []).map(([text, colour]) => html("span", `chip colour-${colour}`, ...numbered(text)));
  card.replaceChildren(
    html("span", "name", ...keepingEnd(lane.name)),
    ...(state.host ? [html("span", "host", ...keepingEnd(state.host))] : []),
    html("span", "value", ...(state.value ?? "").split("\n").map(valueLine)),
    html("span", "detail", ...(replies.length ? replies : keepingEnd(state.detail ?? ""))),
  );
  if (state.fault) card.append(html("span", state.fault.includes(",") ? "badge long" : "badge", `${faultSign(state)} ${state.fault}`));
  else if (state.doubt) card.append(html("span", "badge doubt", `or ${state.doubt}?`));
}
