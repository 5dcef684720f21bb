// What happened, on one strip of time: each event at its own time, in its pod's lane, as the master has it.

import { badge, byLetter, clock, found, h, lookOf, put, say } from "./dom.js";

const SHOWN_MS = 120_000;
const SIGNS = { upload: "▲", done: "■", failed: "✕", violated: "!", ack: "✓", config: "●" };

export class Strip {
  constructor() {
    this.marks = new Map(); // key -> {element, event}
    this.lanes = new Map(); // pod -> its lane; "" is everybody's
    this.late = 0; // this clock, less the master's
    this.lost = 0; // when the master fell silent, by its own clock
    this.chosen = null;
    const strip = found("strip-lanes");
    const legend = found("strip-said").textContent;
    strip.addEventListener("pointerleave", ({ pointerType }) => pointerType === "mouse" && say("strip-said", legend));
    // A finger is larger than a mark, so a tap chooses the nearest one.
    strip.addEventListener("click", ({ clientX: x, clientY: y }) => {
      const distance = ({ element }) => {
        const { left, right, top, bottom } = element.getBoundingClientRect();
        return Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom));
      };
      this.tell([...this.marks.values()].reverse().sort((a, b) => distance(a) - distance(b))[0]);
    });
    strip.addEventListener("pointerover", ({ target }) => this.tell([...this.marks.values()].find((mark) => mark.element.contains(target))));
    strip.addEventListener("keydown", (event) => {
      const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (!step) return;
      event.preventDefault();
      const all = [...this.marks.values()].sort((a, b) => a.event.at - b.event.at);
      const at = all.indexOf(this.chosen);
      this.tell(all.at(at < 0 ? -1 : Math.min(Math.max(at + step, 0), all.length - 1)));
    });
    setInterval(() => this.paint(), 1_000);
  }

  get now() {
    return Date.now() - this.late;
  }

  /** All that the master knows; `same`: it is the one that was there before. */
  reset({ now, strip }, same) {
    this.late = Date.now() - now;
    if (same) this.lost = 0;
    for (const { element } of this.marks.values()) element.remove();
    this.marks.clear();
    strip.forEach((event) => this.take(event));
  }

  take(event) {
    const { key, kind, pod, words } = event;
    // Who was killed has told nobody: it led until it fell silent.
    if (kind === "leader" && event.at < this.lost && event.to > this.lost) event.to = this.lost;
    const sign = SIGNS[kind];
    const element = h("i", { class: `${sign ? "mark" : "span"} ${kind}${kind === "leader" ? ` c${lookOf(pod).colour}` : ""}`, "data-look": kind === "leader" && pod, title: words }, sign ?? `\u200b${kind === "leader" ? "★" : kind}`); // all, or none
    this.marks.get(key)?.element.remove();
    this.marks.set(key, { element, event });
    this.lane(pod ?? "").append(element);
    if (kind === "violated") dispatchEvent(new CustomEvent("violation", { detail: event })); // for browser/static/clock.js
    this.paint();
  }

  /** A lane for each pod, from the start. */
  show(pods) {
    for (const { pod } of pods) this.lane(pod);
    for (const [pod, lane] of this.lanes) {
      if (!pod || lane.childElementCount || pods.some((one) => one.pod === pod)) continue;
      lane.parentNode.remove();
      this.lanes.delete(pod);
    }
    const order = this.podsInOrder().map((pod) => this.lanes.get(pod).parentNode); // a pod's number can change
    if (order.some((lane, at) => lane !== found("strip-lanes").children[at])) put("strip-lanes", ...order);
  }

  podsInOrder() {
    return [...this.lanes.keys()].sort((a, b) => !a - !b || byLetter(a, b));
  }

  lane(pod) {
    if (!this.lanes.has(pod)) {
      this.lanes.set(pod, h("div", {}));
      const all = this.podsInOrder();
      found("strip-lanes").insertBefore(h("div", "lane", pod ? badge(pod) : h("b"), this.lanes.get(pod)), this.lanes.get(all[all.indexOf(pod) + 1])?.parentNode ?? null);
    }
    return this.lanes.get(pod);
  }

  paint() {
    const { now } = this;
    const at = (time) => Math.max(0, 100 - (100 * (now - time)) / SHOWN_MS);
    for (const [key, { element, event }] of this.marks) {
      if (event.to !== null && now - event.to > SHOWN_MS) {
        element.remove();
        this.marks.delete(key);
      }
      element.style.left = `${at(event.at)}%`;
      if (element.classList.contains("span")) element.style.width = `${at(event.to ?? now) - at(event.at)}%`;
    }
  }

  tell(mark) {
    if (!mark) return;
    this.chosen?.element.classList.remove("chosen");
    this.chosen = mark;
    mark.element.classList.add("chosen");
    say("strip-said", `${clock(mark.event.at)}  ${mark.event.words}`);
  }
}
