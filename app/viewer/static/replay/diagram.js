// This module draws the space-time diagram: a lane for each participant, and an arrow for each message.
//
// Steps are evenly spaced by their order, not by the clock.

/** @import { Message, Operation, Part, State } from "./types.js" */
/** @import { Ruler } from "../shared/ruler.js" */
/** @import { Track } from "./track.js" */
import { clamp, svg } from "../shared/dom.js";
import { faultSign } from "./cluster.js";
import { REST, isUnreachable } from "./track.js";
import * as d3 from "./vendor/d3.js";

const ARROW_HEAD = 7;
// The lanes of a failed test spread over this many font sizes, which fit beside its tree.
const FAILURE_HEIGHT = 30;

/**
 * @typedef {object} Frame The size of a diagram and the steps that it shows.
 * @property {number} width
 * @property {number} gutter The width of the column of names.
 * @property {Ruler} ruler Measures texts in the diagram's font.
 * @property {[number, number]} window The first and last position on the shared axis.
 * @property {boolean} dim Whether to dim everything except the operations that prove a violation.
 * @property {boolean} verdict Whether to number those operations.
 */

export class Diagram {
  /**
   * @param {Track} track
   * @param {Part} part
   * @param {Frame} frame
   */
  constructor(track, part, frame) {
    this.track = track;
    this.part = part;
    this.frame = frame;
    this.scale = d3.scaleLinear(frame.window, [frame.gutter, frame.width]);
    this.dim = frame.dim && track.scene.witness.length > 0;
    this.barHeight = frame.ruler.size * 1.55;
    /** @type {number[]} The vertical centre of each lane. */
    this.centres = [];
    const usual = track.scene.lanes.length > 7 ? 2.1 : 2.5;
    const spacing = track.scene.failure ? clamp(FAILURE_HEIGHT / track.scene.lanes.length, usual, 4) : usual;
    let y = frame.ruler.size * 0.3;
    track.scene.lanes.forEach((lane, index, lanes) => {
      const isBelowClients = index > 0 && lanes[index - 1].kind === "client" && lane.kind !== "client";
      const startsGroup = isBelowClients || track.scene.links.some((link) => link[0] === index - 1 && link[1] === index);
      y += frame.ruler.size * (startsGroup ? 1.55 * spacing : index ? spacing : 1.5);
      this.centres.push(y);
    });
    this.height = Math.round(y + frame.ruler.size * 1.3);
    this.future = svg("rect", "future", { y: 0, height: this.height, width: 0 });
    this.cursor = svg("path", "cursor", { d: `M0 0V${this.height}M-4 1H4L0 6Z`, visibility: "hidden" });
    this.element = this.build();
  }

  /** @param {number} position A position in the scene. */
  x(position) {
    return this.scale(this.track.toShared(position));
  }

  /**
   * Return the visible part of a range of positions in pixels, or null if none of it is visible.
   * @param {number} from
   * @param {number} to
   */
  visible(from, to) {
    const [left, right] = [Math.max(this.x(from), this.frame.gutter), Math.min(this.x(to), this.frame.width)];
    return right >= left ? { x: left, width: right - left } : null;
  }

  build() {
    const { width, gutter, ruler } = this.frame;
    const { scene } = this.track;
    const [bars, labels] = [svg("g"), svg("g", "labels")];
    scene.lanes.forEach((lane, index) => {
      const y = this.centres[index];
      if (lane.kind === "client") bars.append(svg("line", "lifeline", { x1: gutter, x2: width, y1: y, y2: y }));
      withoutRepeats(this.part.states[index]).forEach((state, number, states) => {
        const box = this.visible(state.from, states[number + 1]?.from ?? scene.length);
        if (box?.width && (lane.kind !== "client" || state.fault)) this.drawState(state, box, y, bars, labels);
      });
    });
    const arrows = this.part.messages.flatMap((message) => this.arrow(message) ?? []);
    const operations = this.part.operations.flatMap((operation) => this.operation(operation) ?? []);
    const names = scene.lanes.map((lane, index) => {
      const name = ruler.fitName(lane.name, gutter - 8, false);
      return svg("text", "lane-name", { x: gutter - 8, y: this.centres[index] }, name);
    });
    return svg(
      "svg",
      "diagram",
      { width, height: this.height, "font-size": ruler.size, role: "img", "aria-label": `Space-time diagram: ${scene.title}` },
      bars, svg("g", "", {}, ...arrows), labels, ...operations, ...this.veils(), this.future, this.cursor,
      svg("rect", "gutter", { width: gutter, height: this.height }), ...names,
    );
  }

  /**
   * @param {State} state
   * @param {{x: number, width: number}} box
   * @param {number} y
   * @param {SVGElement} bars
   * @param {SVGElement} labels
   */
  drawState(state, box, y, bars, labels) {
    const classes = `colour-${state.colour ?? "none"} ${isUnreachable(state) ? "unreachable" : ""}`;
    const size = { x: box.x, y: y - this.barHeight / 2, width: Math.max(box.width - 1, 0.5), height: this.barHeight };
    const value = (state.value ?? "").replaceAll("\n", ", ") + (state.doubt ? ` or ${state.doubt}?` : "");
    const sign = faultSign(state);
    const full = [state.short && `${state.short}:`, value, state.brief].filter(Boolean).join(" ");
    const texts = isUnreachable(state)
      ? [`${sign} ${state.fault}${full && ` · ${full}`}`, `${sign} ${state.fault}`, sign]
      : [...(state.fault ? [`${full} (${state.fault})`, `${sign} ${full}`] : []), full, state.short && box.width > 4 * this.barHeight ? full : (state.short ?? value)];
    bars.append(svg("rect", `bar ${classes}`, { ...size, rx: 3 }, svg("title", "", {}, texts[0])));
    const text = this.frame.ruler.fit(texts, box.width - 8, !isUnreachable(state));
    if (text) labels.append(svg("text", `bar-label ${classes}`, { x: box.x + 4, y }, text));
  }

  /**
   * Return whether a lane is a bar at a position. A client's lane is only a line between its operations.
   * @param {number} lane
   * @param {number} position
   */
  hasBar(lane, position) {
    if (this.track.scene.lanes[lane].kind !== "client") return true;
    return this.part.operations.some((each) => each.lane === lane && each.from <= position && position <= each.to);
  }

  /** @param {Message} message */
  arrow(message) {
    if (!this.visible(message.sent, message.ended)) return null;
    const [source, target] = [this.centres[message.source], this.centres[message.target]];
    const edge = (Math.sign(target - source) * this.barHeight) / 2;
    const [x1, x2] = [this.x(message.sent), this.x(message.ended)];
    const y1 = source + (this.hasBar(message.source, message.sent) ? edge : 0);
    const y2 = target - edge * (message.fate ? 1.6 : Number(this.hasBar(message.target, message.ended)));
    const line = `M${round(x1)} ${round(y1)}L${round(x2)} ${round(y2)}`;
    const angle = Math.atan2(y2 - y1, x2 - x1);
    const size = message.kind === "write" ? ARROW_HEAD : ARROW_HEAD - 2;
    const corner = (/** @type {number} */ turn) =>
      `L${round(x2 - size * Math.cos(angle + turn))} ${round(y2 - size * Math.sin(angle + turn))}`;
    const end = message.fate
      ? svg("text", "fate", { x: x2, y: y2 }, { lost: "✕", unknown: "?", travelling: "" }[message.fate])
      : svg("path", "head", { d: `M${round(x2)} ${round(y2)}${corner(0.45)}${corner(-0.45)}Z` });
    const dimmed = this.dim && !message.involved ? "dimmed" : "";
    const classes = `arrow ${message.kind} colour-${message.colour ?? "none"} ${message.fate ?? ""} ${dimmed}`;
    return svg(
      "g",
      classes,
      { "data-exchange": message.exchange, "data-sent": message.sent },
      svg("path", "target", { d: line }),
      svg("path", "shaft", { d: line }),
      end,
      ...(this.hasLabel(message) ? [svg("text", "arrow-label", { x: x1 + 9, y: y1 + edge * 0.95 }, message.label)] : []),
    );
  }

  /**
   * Return whether an arrow is labelled. Only primary-backup has so few arrows that labels stay readable.
   * @param {Message} message
   */
  hasLabel(message) {
    const { scene } = this.track;
    const isAnswer = message.kind === "reply" && scene.lanes[message.target].kind === "client";
    const hasRoom = this.scale(1) - this.scale(0) >= 1.7 * this.frame.ruler.size;
    const isFromServer = message.kind === "write" && scene.lanes[message.source].kind === "server";
    return scene.view === "primary-backup" && hasRoom && (isAnswer || isFromServer);
  }

  /** @param {Operation} operation */
  operation(operation) {
    const box = this.visible(operation.from, operation.to);
    if (!box) return null;
    const y = this.centres[operation.lane];
    const height = this.barHeight * 1.1;
    const dimmed = this.dim && !operation.involved ? "dimmed" : "";
    // Without the verdict, the reader is predicting the result, so the bar must not give it away.
    const label = (this.frame.verdict && operation.result) || operation.label;
    const colour = this.frame.verdict ? operation.colour : undefined;
    const outcome = this.frame.verdict ? (operation.outcome ?? "") : "";
    const group = svg("g", `operation colour-${colour ?? "none"} ${outcome} ${dimmed}`);
    if (operation.to > operation.from) {
      const brief = label.replace(/^write /, "W ").replace(/^read/, "R");
      const text = this.frame.ruler.fit([label, brief, brief.replace(/ (refused|in doubt)$/, "")], box.width - 6, true);
      group.append(
        svg("rect", "", { ...box, y: y - height / 2, height, rx: 5 }, svg("title", "", {}, label)),
        svg("text", "", { x: box.x + box.width / 2, y }, text),
      );
    }
    if (operation.witness && this.frame.verdict) {
      const radius = this.frame.ruler.size * 0.68;
      const centre = { x: clamp(box.x, this.frame.gutter + radius, this.frame.width - radius), y: y - height / 2 - 2 };
      group.append(
        svg("circle", "number", { cx: centre.x, cy: centre.y, r: radius }),
        svg("text", "number", centre, String(operation.witness)),
      );
    }
    return group;
  }

  /** Return the rectangles that dim the steps before and after the operations that prove a violation. */
  veils() {
    if (!this.dim) return [];
    const { witness, length, focus } = this.track.scene;
    const first = Math.min(...witness.map((operation) => operation.from));
    const last = Math.max(focus, ...witness.map((operation) => operation.to));
    return [this.visible(0, first - 0.7), this.visible(last + 1, length)].flatMap((box) =>
      box ? svg("rect", "veil", { ...box, y: 0, height: this.height }) : [],
    );
  }

  /** @param {number} shared The current position on the shared axis. */
  moveCursor(shared) {
    const x = this.scale(shared);
    const left = clamp(x, this.frame.gutter, this.frame.width);
    const isAtEnd = shared >= this.track.length - 1 + REST;
    this.cursor.setAttribute("visibility", "visible");
    this.cursor.setAttribute("transform", `translate(${round(x)})`);
    this.future.setAttribute("x", String(round(left)));
    this.future.setAttribute("width", String(isAtEnd ? 0 : round(this.frame.width - left)));
  }
}

/**
 * Return the width that the names of the lanes need.
 * @param {Track[]} tracks
 * @param {Ruler} ruler
 * @param {number} width The width of the whole diagram.
 */
export function gutterWidth(tracks, ruler, width) {
  const names = tracks.flatMap((track) => track.scene.lanes.map((lane) => ruler.width(lane.name, false)));
  const share = tracks[0]?.scene.tree ? 0.36 : 0.27; // paths are longer than the names of participants
  return Math.ceil(Math.min(Math.max(...names, 0) + 9, width * share));
}

/**
 * Leave out the states that the diagram would draw like the state before them.
 * @param {State[]} states
 */
function withoutRepeats(states) {
  const fields = /** @type {const} */ (["value", "brief", "short", "colour", "fault", "doubt"]);
  return states.filter((state, index) => !index || fields.some((name) => state[name] !== states[index - 1][name]));
}

/** @param {number} pixels */
function round(pixels) {
  return Math.round(pixels * 10) / 10;
}
