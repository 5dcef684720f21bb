// A phase's tasks as cells: the colour and letter of the pod that has done a task, or holds it now.

import { badge, byLetter, h, lookOf } from "./dom.js";

const MOST_CELLS = 400; // with more tasks, a cell stands for several
const FEW = 64; // up to this many have room for a letter

/** "0-3,7" -> 0, 1, 2, 3, 7 */
function* each(ranges) {
  for (const part of ranges.split(",")) {
    const [begin, end = begin] = part.split("-").map(Number);
    for (let index = begin; index <= end; index++) yield index;
  }
}

export class Phase {
  constructor(name, total) {
    this.name = name;
    this.total = total;
    this.group = Math.max(1, Math.ceil(total / MOST_CELLS));
    this.did = new Array(total).fill(null);
    this.held = new Map();
    this.dirty = new Set();
    this.cells = Array.from({ length: Math.ceil(total / this.group) }, () => h("i"));
    const size = total <= FEW ? "few" : total <= 200 ? "many" : "most";
    this.grid = h("div", { class: `cells ${size}`, role: "img" }, ...this.cells);
    this.count = h("span", "count quiet");
    this.legend = h("p", "quiet");
    this.element = h("div", "phase", h("h4", {}, name), this.count, this.legend, this.grid);
    this.cells.forEach((_, index) => this.dirty.add(index));
  }

  get done() {
    return this.did.reduce((sum, pod) => sum + (pod ? 1 : 0), 0);
  }

  take({ did, held }) {
    const touch = (index) => this.dirty.add(Math.floor(index / this.group));
    for (const [pod, ranges] of Object.entries(did)) {
      for (const index of each(ranges)) {
        if (index < this.total) this.did[index] = pod;
        touch(index);
      }
    }
    for (const index of this.held.keys()) touch(index);
    this.held = new Map();
    for (const [pod, ranges] of Object.entries(held)) {
      for (const index of each(ranges)) {
        this.held.set(index, pod);
        touch(index);
      }
    }
  }

  /** `alive(pod)`: the tasks of a dead one are about to move; `over`: its job is done, so all of them are. */
  paint(alive, over) {
    if (over && !this.over) this.cells.forEach((_, index) => this.dirty.add(index));
    this.over = over;
    for (const index of this.held.keys()) this.dirty.add(Math.floor(index / this.group));
    for (const number of this.dirty) if (number < this.cells.length) this.paintCell(number, alive);
    this.dirty.clear();
    const done = over ? this.total : this.done;
    this.count.textContent = `${done} of ${this.total}`;
    const shares = this.shares();
    const told = [...shares].sort(([a], [b]) => byLetter(a, b)).map(([pod, { did, held }]) =>
      h("span", { class: "share", "data-pod": pod, title: `tasks done by ${pod}` }, badge(pod), ` ${did}${held && !alive(pod) ? ` (unreachable: other pods will take over ${held} more)` : ""}`));
    const each = this.group > 1 ? ` (${this.group} tasks per cell)` : "";
    this.legend.replaceChildren(...told, each);
    const spoken = [...shares].map(([pod, { did }]) => `${pod} ${did}`);
    this.grid.setAttribute("aria-label", `${this.name}: ${done} of ${this.total} tasks done. ${spoken.join("; ")}`);
  }

  shares() {
    const shares = new Map();
    const of = (pod) => shares.get(pod) ?? shares.set(pod, { did: 0, held: 0 }).get(pod);
    for (const pod of this.did) if (pod) of(pod).did++;
    for (const [index, pod] of this.held) if (!this.did[index]) of(pod).held++;
    return shares;
  }

  paintCell(number, alive) {
    const begin = number * this.group;
    const end = Math.min(begin + this.group, this.total);
    const counts = new Map();
    let done = 0;
    let holder = null;
    for (let index = begin; index < end; index++) {
      const pod = this.did[index];
      if (pod) {
        done++;
        counts.set(pod, (counts.get(pod) ?? 0) + 1);
      } else if (!this.over) holder ??= this.held.get(index) ?? null;
    }
    const most = [...counts].sort((a, b) => b[1] - a[1])[0]?.[0] ?? null;
    const pod = holder ?? most;
    const tasks = this.group === 1 ? `task ${begin}` : `tasks ${begin} to ${end - 1}`;
    if (this.over) done = end - begin; // who did it, a former master knew
    const state = holder ? `claimed by ${holder}${alive(holder) ? "" : ", which is unreachable"}` : done === end - begin ? `done${most ? ` by ${most}` : ""}` : done ? `${done} done, mostly by ${most}` : "not done yet";
    const cell = this.cells[number];
    cell.title = `${tasks}: ${state}`;
    if (pod) cell.dataset.look = pod;
    else delete cell.dataset.look;
    cell.textContent = pod && this.cells.length <= FEW ? lookOf(pod).letter : "";
    cell.className = !pod ? (this.over ? "known" : "") : holder ? `c${lookOf(pod).colour} ${alive(pod) ? "held" : "held lost"}` : `c${lookOf(pod).colour}${done < end - begin ? " part" : ""}`;
  }
}
