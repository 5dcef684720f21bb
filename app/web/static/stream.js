// One connection to the master. It reconnects by itself, with the number of the last event that it has had:
// the same master goes on from there, another one sends a snapshot of everything.

import { page } from "./dom.js";

const KINDS = ["snapshot", "resumed", "job", "tasks", "pods", "object", "trail", "harms", "bench", "lesson", "ballot", "strip", "log", "beat", "cluster"];
const SILENCE_MS = 25_000; // the master gives a sign of life every ten seconds
const HIDDEN_MS = 10_000; // a hidden page gives its connection back
const LONGEST_PAUSE_MS = 1_500;

export class Stream {
  /** `on[kind](data)` for every event; `on.lost(why)` when the connection has ended; `on.isNeeded()` keeps it while hidden. */
  constructor(on) {
    this.on = on;
    this.logs = false;
    this.last = "";
    this.tries = 0;
    this.heard = Date.now();
    setInterval(() => {
      if (this.source && Date.now() - this.heard > SILENCE_MS) this.fail("the master has stopped responding");
    }, 5_000);
    document.addEventListener("visibilitychange", () => this.seen());
  }

  open() {
    clearTimeout(this.again);
    this.source?.close();
    this.heard = Date.now();
    const look = location.search === "?look" ? "&look" : "";
    const source = new EventSource(`events?page=${page}${look}${this.logs ? "&logs" : ""}${this.last ? `&after=${encodeURIComponent(this.last)}` : ""}`);
    this.source = source;
    for (const kind of KINDS) {
      source.addEventListener(kind, (event) => {
        this.heard = Date.now();
        this.tries = 0;
        if (event.lastEventId) this.last = event.lastEventId;
        this.on[kind]?.(JSON.parse(event.data));
        dispatchEvent(new Event("news"));
      });
    }
    source.addEventListener("error", () => {
      if (source !== this.source) return;
      const refused = source.readyState === EventSource.CLOSED;
      this.fail("");
      if (refused) this.ask();
    });
  }

  fail(why) {
    this.source?.close();
    this.source = null;
    this.on.lost(why);
    const pause = Math.min(150 * 2 ** this.tries++, LONGEST_PAUSE_MS);
    clearTimeout(this.again);
    this.again = setTimeout(() => this.open(), pause);
  }

  /** Something answered, and not with events: it says why. */
  async ask() {
    try {
      const answer = await fetch("events", { signal: AbortSignal.timeout(3_000) });
      if (answer.ok) await answer.body.cancel();
      else if (this.tries) this.on.lost((await answer.json()).error);
    } catch {
      // No reply: the next attempt shows.
    }
  }

  show(logs) {
    this.logs = logs;
    this.open();
  }

  seen() {
    clearTimeout(this.hiding);
    if (document.hidden) {
      this.hiding = setTimeout(() => {
        if (this.on.isNeeded()) return;
        clearTimeout(this.again);
        this.source?.close();
        this.source = null;
      }, HIDDEN_MS);
    } else if (!this.source) this.open();
  }
}
