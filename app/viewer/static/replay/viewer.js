// This module assembles the replay viewer, and offers `mountReplay` to the page that embeds it.

/** @import { Exchange, Options, Place, Replay, Scene } from "./types.js" */
import { ICONS, button, html, prefixed } from "../shared/dom.js";
import { handleKey, KEYS_HELP } from "../shared/keyboard_shortcuts.js";
import { Ruler } from "../shared/ruler.js";
import { TimeWindow, ZOOM_FACTOR } from "../shared/time_window.js";
import { Controls } from "./controls.js";
import { describeExchange } from "./details.js";
import { gutterWidth } from "./diagram.js";
import { failureBox } from "./failure.js";
import { Panel } from "./panel.js";
import { Player, prefersReducedMotion } from "./player.js";
import { LEGEND, saveSvg, svgFile } from "./svg_file.js";
import { Track } from "./track.js";

// Neighbouring parts of a scene overlap by half of this (MARGIN in replay/scene_packing.py), so one part fills a diagram.
const MOST_STEPS = 240;
const FEWEST_STEPS = 6;
// A scene is shown whole if each step gets this many pixels. Otherwise a step gets the second number.
const LEAST_STEP_PIXELS = 7;
const USUAL_STEP_PIXELS = 24;
// Steps that only move a message are read quickly. All other steps get time for each character.
const QUICK_STEPS = new Set(["send", "reply", "store"]);

class Viewer {
  /**
   * @param {HTMLElement} root
   * @param {Replay} replay
   * @param {Options} options
   */
  constructor(root, replay, options) {
    this.root = root;
    this.replay = replay;
    this.options = options;
    this.showsDiagram = options.diagram ?? !options.compact;
    this.showsVerdict = options.verdict ?? true;
    this.compares = options.compare ?? !options.compact;
    this.dim = false;
    this.scene = replay.scenes[0];
    /** @type {Panel[]} */
    this.panels = [];
    this.window = new TimeWindow(FEWEST_STEPS, MOST_STEPS, () => this.draw());
    this.player = new Player({
      onMove: () => this.moved(),
      readingMs: () => this.readingMs(),
      onEnd: () => options.onEnd?.(),
    });
    Object.assign(this.player, { speed: options.speed ?? this.player.speed, loop: options.loop ?? this.player.loop });
    this.reportedStep = -1;
    this.plotWidth = 0;
    this.ruler = new Ruler("sans-serif", 12);
    this.isWindowChosen = false;
    this.controls = new Controls(this.player);
    this.menu = html("select", "menu");
    this.compareButton = button("Compare both versions", () => {
      this.compares = !this.compares;
      this.show(this.scene.id);
    });
    this.dimButton = button("Highlight the violation", () => {
      if (!this.dim) return this.openAtWitness();
      this.dim = false;
      this.draw();
    });
    this.detailsButton = button("Details", () => this.toggleDetails());
    this.details = html("div", "details");
    this.details.hidden = true;
    this.announcement = html("p", "offscreen");
    this.announcement.role = "status";
    this.body = html("div", "panels");
    this.listeners = new AbortController();
    this.observer = new ResizeObserver(() => this.resize());
    this.build();
  }

  build() {
    const { root, replay, options } = this;
    root.classList.add("replay");
    root.classList.toggle(prefixed("compact"), Boolean(options.compact));
    root.classList.toggle(prefixed("predicting"), !this.showsVerdict);
    root.tabIndex = -1;
    this.menu.ariaLabel = "Act";
    this.menu.hidden = !(options.menu ?? (!options.compact && replay.scenes.length > 1));
    this.menu.append(...replay.scenes.map((scene) => new Option(this.menuText(scene), scene.id)));
    this.menu.addEventListener("change", () => this.show(this.menu.value));
    const tools = html("div", "tools", this.detailsButton);
    if (this.showsDiagram) {
      tools.append(
        button("Zoom out", () => this.zoom(1 / ZOOM_FACTOR), ICONS.zoomOut),
        button("Zoom in", () => this.zoom(ZOOM_FACTOR), ICONS.zoomIn),
        button("Save as SVG", () => saveSvg(`${replay.title} act ${this.scene.act}`, this.svg())),
      );
    }
    const legend = this.scene.failure ? "" : `${LEGEND} `; // a test has it above the diagram
    const help = [...replay.notes, ...(this.showsDiagram ? [`${legend}Select a message to see its requests and code.`] : [])];
    const keys = html("p", "keys", `${KEYS_HELP} Space plays, and D shows the details.`);
    const footer = html("div", "footer", tools, ...help.map((text) => html("p", "", text)), keys);
    const toolbar = html("div", "toolbar", this.menu, this.compareButton, this.dimButton);
    if (this.scene.failure) tools.append(this.dimButton); // nothing comes before the failure
    const dock = html("div", "dock", this.details, this.controls.element);
    root.replaceChildren(...(options.compact ? [this.body, dock] : [toolbar, this.body, dock, footer]), this.announcement);
    root.addEventListener("keydown", (event) => this.pressed(event), { signal: this.listeners.signal });
    this.observer.observe(root);
  }

  /** @param {Scene} scene */
  menuText(scene) {
    const sign = this.showsVerdict && scene.verdict?.outcome === "violated" ? " ✗" : "";
    return `${scene.act ? `Act ${scene.act}: ` : ""}${scene.title}${sign}`;
  }

  /**
   * Show a scene, together with its partner if both versions are being compared.
   * @param {string | number | undefined} wanted The scene's id or index. The default is the first violation,
   *   or else the first scene after the opening.
   * @param {Place} [start]
   */
  show(wanted, start) {
    const { scenes } = this.replay;
    const byId = (/** @type {unknown} */ id) => scenes.find((scene) => scene.id === id);
    const usual = scenes.find((scene) => scene.verdict?.outcome === "violated") ?? scenes.find((scene) => !scene.isOpening) ?? scenes[0];
    const scene = wanted === undefined ? usual : typeof wanted === "number" ? scenes[wanted] : byId(wanted);
    if (!scene) throw new RangeError(`The replay has no scene ${wanted}.`);
    const partner = byId(scene.partner);
    const shown = !partner || !this.compares ? [scene] : scene.alignment ? [scene, partner] : [partner, scene];
    this.scene = scene;
    this.panels = shown.map((each, index) => {
      const steps = shown.length > 1 ? (shown[0].alignment?.map((pair) => pair[index]) ?? null) : null;
      return this.panel(new Track(each, steps, () => this.draw()));
    });
    this.body.className = prefixed(`panels ${shown.length > 1 ? "two" : "single"} ${this.showsDiagram ? "charted" : ""}`);
    this.body.replaceChildren(...this.panels.map((panel) => panel.stage));
    if (scene.failure && this.showsVerdict) this.body.prepend(failureBox(scene.failure));
    if (this.showsDiagram) this.body.append(...this.panels.map((panel) => panel.chart));
    this.menu.value = scene.id;
    this.compareButton.hidden = !partner;
    this.compareButton.ariaPressed = String(this.compares);
    this.player.playing = false;
    this.player.length = this.panels[0].track.length;
    this.window.extent = [0, this.player.length];
    this.player.stopAt = this.options.stopAt === undefined ? null : this.stepOf(this.options.stopAt);
    const witness = this.witnessRange();
    this.dimButton.hidden = !witness || !this.showsDiagram;
    const faults = this.panels.flatMap(({ track }) => track.scene.faults.map((step) => track.toShared(step)));
    this.controls.mark(faults, witness ? [witness[1]] : []);
    const place = start ?? (this.options.autoplay || this.options.compact ? "start" : "witness");
    this.dim = place === "witness" && witness !== null;
    this.reportedStep = -1;
    this.isWindowChosen = false;
    this.plotWidth = 0;
    this.player.seek(this.stepOf(place));
    this.resize();
  }

  /** @param {Track} track */
  panel(track) {
    const panel = new Panel(track, this.showsVerdict, (...choice) => this.choose(...choice));
    this.window.attach(panel.plot, () => [this.frame().gutter, this.plotWidth]);
    panel.plot.addEventListener("click", (event) => {
      const arrow = event.target instanceof Element ? event.target.closest("[data-exchange]") : null;
      const x = event.clientX - panel.plot.getBoundingClientRect().left;
      if (arrow instanceof SVGElement) this.choose(panel, Number(arrow.dataset.exchange), Number(arrow.dataset.sent), true);
      else if (panel.diagram && x > this.frame().gutter) this.player.seek(Math.floor(panel.diagram.scale.invert(x)));
    });
    return panel;
  }

  /** Return the first step of a violation and the step that shows it best, or null. */
  witnessRange() {
    const track = this.panels.map((panel) => panel.track).find((each) => each.scene.witness.length);
    if (!track || !this.showsVerdict) return null;
    const first = Math.min(...track.scene.witness.map((operation) => operation.from));
    return [track.toShared(first), track.toShared(track.scene.focus)];
  }

  /** Return the step that shows a failure best, or null. A test can fail without operations that prove it. */
  failureStep() {
    const { track } = this.panels[0];
    const { view, verdict, focus } = track.scene;
    const hasFailed = this.showsVerdict && view === "general" && verdict && verdict.outcome !== "held";
    return this.witnessRange()?.[1] ?? (hasFailed ? track.toShared(focus) : null);
  }

  /** @param {Place} place */
  stepOf(place) {
    const { track } = this.panels[0];
    if (typeof place === "number") return place;
    if (place === "last-operation") return track.toShared(track.scene.lastOperation);
    return { start: 0, end: track.length - 1, witness: this.failureStep() ?? 0 }[place];
  }

  openAtWitness() {
    if (this.failureStep() === null) return;
    this.dim = this.witnessRange() !== null;
    this.player.playing = false;
    this.chooseWindow(this.stepOf("witness"));
    this.player.seek(this.stepOf("witness"));
  }

  chooseWindow(position = this.player.position) {
    const pixels = this.plotWidth - this.frame().gutter;
    const witness = this.dim ? this.witnessRange() : null;
    const isMostlyWitness = !witness || witness[1] - witness[0] > this.player.length / 2;
    const isTooLong = this.scene.failure && witness && witness[1] - witness[0] > MOST_STEPS;
    if (isMostlyWitness && pixels / this.player.length >= LEAST_STEP_PIXELS) this.window.set(0, this.player.length);
    else if (witness && !isTooLong) this.window.set(Math.min(witness[0] - 2, witness[1] - pixels / 40), Math.min(witness[1] + 3, this.player.length));
    else if (this.scene.failure) this.window.set(this.scene.focus - pixels / LEAST_STEP_PIXELS, this.scene.focus + FEWEST_STEPS);
    else this.window.set(0, Math.max(pixels / USUAL_STEP_PIXELS, 18));
    if (!witness) this.window.follow(position);
    this.isWindowChosen = true;
  }

  resize() {
    this.plotWidth = this.panels[0]?.plot.clientWidth ?? 0;
    const { fontFamily, fontSize } = getComputedStyle(this.root);
    const size = Math.round(parseFloat(fontSize) * (this.plotWidth < 500 ? 0.7 : 0.8)) || 12;
    if (fontFamily !== this.ruler.family || size !== this.ruler.size) this.ruler = new Ruler(fontFamily, size);
    for (const panel of this.panels) panel.cluster.resize();
    if (this.plotWidth && !this.isWindowChosen) this.chooseWindow();
    this.draw();
  }

  frame() {
    const tracks = this.panels.map((panel) => panel.track);
    const { plotWidth: width, ruler, dim } = this;
    const gutter = gutterWidth(tracks, ruler, width);
    return { width, gutter, ruler, dim, window: this.window.range, verdict: this.showsVerdict };
  }

  moved() {
    if (this.player.playing) this.dim = false;
    this.window.follow(this.player.position);
    this.draw();
  }

  draw() {
    const { position, playing } = this.player;
    const drawn = this.panels.map((panel) => panel.drawMoment(position));
    if (this.plotWidth) drawn.push(...this.panels.map((panel) => panel.drawDiagram(this.frame(), position)));
    this.controls.update();
    this.dimButton.ariaPressed = String(this.dim);
    const step = Math.floor(position);
    if (drawn.includes(false) || step === this.reportedStep) return;
    this.reportedStep = step;
    this.root.dataset.step = String(step);
    const sentences = this.panels.map((panel) => (this.panels.length > 1 ? `${panel.name}: ` : "") + panel.step?.text);
    // A screen reader could not keep up with playing, so only the reader's own steps are announced.
    if (!playing) this.announcement.textContent = sentences.join(" ");
    if (!this.details.hidden) this.showDetails(this.exchangesOfStep());
    this.options.onStep?.(step, this.scene);
  }

  readingMs() {
    const times = this.panels.map(({ step }) =>
      !step || QUICK_STEPS.has(step.kind) ? 250 + 9 * (step?.text.length ?? 0) : 500 + 32 * step.text.length,
    );
    return Math.max(...times);
  }

  /** @param {number} factor */
  zoom(factor) {
    this.window.zoomBy(factor, this.player.position);
  }

  /**
   * Show the details of a message that the reader has clicked.
   * @param {Panel} panel
   * @param {number} exchange
   * @param {number} position The position in the scene at which the message was sent.
   * @param {boolean} goThere Whether to move to that position.
   */
  choose(panel, exchange, position, goThere = false) {
    const near = [position, panel.track.toScene(this.player.position)].map((place) => panel.track.partAt(place));
    const chosen = near.flatMap((part) => part?.exchanges[exchange] ?? []).slice(0, 1);
    this.player.pause();
    if (goThere) this.player.seek(Math.floor(panel.track.toShared(position)));
    this.showDetails(chosen);
  }

  exchangesOfStep() {
    return this.panels.flatMap(({ track, step }) => {
      const part = track.partAt(track.toScene(this.player.position));
      return (step?.exchanges ?? []).flatMap((id) => part?.exchanges[id] ?? []);
    });
  }

  toggleDetails() {
    if (this.details.hidden) return this.showDetails(this.exchangesOfStep());
    if (this.details.contains(document.activeElement)) this.root.focus({ preventScroll: true });
    this.details.hidden = true;
    this.detailsButton.ariaExpanded = "false";
  }

  /** @param {Exchange[]} exchanges */
  showDetails(exchanges) {
    const described = exchanges.map((exchange) => describeExchange(exchange, this.replay.sources));
    const list = html("div", "exchanges", ...(described.length ? described : ["This step has no message."]));
    Object.assign(list, { tabIndex: 0, role: "region", ariaLabel: "Requests and code" });
    const close = button("Close the details", () => this.toggleDetails(), ICONS.close);
    if (this.details.contains(document.activeElement)) this.root.focus({ preventScroll: true });
    this.details.replaceChildren(list, close);
    this.details.hidden = false;
    this.detailsButton.ariaExpanded = "true";
  }

  /** @param {KeyboardEvent} event */
  pressed(event) {
    const { player } = this;
    handleKey(event, {
      play: () => this.controls.toggle(),
      previous: () => player.stepBy(-1),
      next: () => player.stepBy(1),
      first: () => player.seek(0),
      last: () => player.seek(player.length),
      zoomIn: () => this.zoom(ZOOM_FACTOR),
      zoomOut: () => this.zoom(1 / ZOOM_FACTOR),
      showAll: () => this.zoom(0),
      showViolation: () => this.openAtWitness(),
      details: () => this.toggleDetails(),
      dismiss: () => this.details.hidden || this.toggleDetails(),
    });
  }

  svg() {
    const panels = this.panels.map(({ track, name }) => {
      const outcome = this.showsVerdict && track.scene.verdict ? `: ${track.scene.verdict.outcome}` : "";
      return { track, heading: name + outcome };
    });
    return svgFile(this.root, panels, { window: this.window.range, dim: this.dim, verdict: this.showsVerdict });
  }

  destroy() {
    this.player.cancel();
    this.player.playing = false;
    this.observer.disconnect();
    this.listeners.abort();
    this.root.replaceChildren();
    this.root.classList.remove("replay", prefixed("compact"), prefixed("predicting"));
  }
}

/**
 * Show a replay in an element, and return an object that controls it. docs/guides/replay.md lists the options.
 * @param {HTMLElement} element
 * @param {Replay} replay The result of `replay_data` in Python.
 * @param {Options} options
 */
export function mountReplay(element, replay, options = {}) {
  const viewer = new Viewer(element, replay, options);
  const { player } = viewer;
  viewer.show(options.scene, options.start);
  if (options.autoplay && !prefersReducedMotion()) player.play();
  return {
    play: () => player.play(),
    pause: () => player.pause(),
    seek: (/** @type {Place} */ place) => player.seek(viewer.stepOf(place)),
    show: (/** @type {string | number} */ scene) => viewer.show(scene),
    svg: () => viewer.svg(),
    destroy: () => viewer.destroy(),
    get step() {
      return player.step;
    },
    get steps() {
      return player.length;
    },
    get playing() {
      return player.playing;
    },
  };
}
