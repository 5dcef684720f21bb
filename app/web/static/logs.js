// A pane for each pod's log. No log is read until they are shown.

import { badge, click, clock, found, h, place, say } from "./dom.js";

const MOST_LINES = 150;
const MOST_HELD = 300;

export class Logs {
  constructor(onShow) {
    this.panes = new Map(); // pod -> {list, last}
    this.held = []; // what has come while paused
    this.paused = false;
    const show = found("show-logs");
    click(show, () => {
      const shown = show.getAttribute("aria-expanded") !== "true";
      show.setAttribute("aria-expanded", shown);
      say(show, shown ? "Hide logs" : "Show logs");
      found("panes").hidden = found("pause").hidden = !shown;
      onShow(shown);
    });
    click("pause", () => this.pause(!this.paused));
  }

  pause(paused) {
    this.paused = paused;
    found("pause").setAttribute("aria-pressed", paused);
    say("pause", paused ? "Resume" : "Pause");
    if (!paused) for (const [list, lines] of this.held.splice(0)) write(list, lines);
    this.tellHeld();
  }

  take({ pod, lines }) {
    const pane = this.pane(pod);
    const fresh = lines.filter(({ n }) => n > pane.last); // the others were here before a connection was lost
    if (!fresh.length) return;
    pane.last = fresh.at(-1).n;
    if (!this.paused) return write(pane.list, fresh);
    this.held.push([pane.list, fresh]);
    this.held.splice(0, this.held.length - MOST_HELD);
    this.tellHeld();
  }

  tellHeld() {
    const lines = this.held.flatMap(([, lines]) => lines).length;
    say("held", this.paused ? `Paused: ${lines} new line${lines === 1 ? "" : "s"} waiting` : "");
  }

  pane(pod) {
    let pane = this.panes.get(pod);
    if (!pane) {
      const list = h("div", { tabindex: "0", role: "log", "aria-live": "off", "aria-label": `log of ${pod}` });
      pane = { list, last: 0, element: h("section", "pane", h("h3", { translate: "no" }, badge(pod), h("span", {}, pod)), list) };
      this.panes.set(pod, pane);
      place("panes", this.panes, pod);
      for (const old of [...this.panes.keys()].slice(0, -10)) {
        this.panes.get(old).element.remove();
        this.panes.delete(old);
      }
    }
    return pane;
  }
}

function write(list, lines) {
  const atEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 40;
  for (const { at, level, line } of lines) {
    const mark = { WARNING: "warning", ERROR: "error", CRITICAL: "error" }[level];
    list.append(h("p", { class: mark }, h("time", {}, clock(at * 1000)), " ", mark && h("strong", {}, `${mark} `), line));
  }
  while (list.childElementCount > MOST_LINES) list.firstElementChild.remove();
  if (atEnd) list.scrollTop = list.scrollHeight;
}
