// This module shows one scene: its heading, the cluster, the sentence of the current step, and the diagram.

/** @import { Frame } from "./diagram.js" */
/** @import { Step } from "./types.js" */
/** @import { Track } from "./track.js" */
import { html, outcomeText, prefixed } from "../shared/dom.js";
import { Cluster } from "./cluster.js";
import { Diagram } from "./diagram.js";
import { LEGEND } from "./svg_file.js";
import { ZnodeTree } from "./znode_tree.js";

export class Panel {
  /**
   * @param {Track} track
   * @param {boolean} showsVerdict
   * @param {(panel: Panel, exchange: number, position: number) => void} onChoose Called for a click on a message.
   */
  constructor(track, showsVerdict, onChoose) {
    const { scene } = track;
    this.track = track;
    this.name = scene.label;
    this.cluster = scene.tree
      ? new ZnodeTree(track, scene.tree, showsVerdict)
      : new Cluster(scene, (exchange, position) => onChoose(this, exchange, position));
    this.sentence = html("p", "sentence");
    this.clock = html("span", "clock");
    const heading = html("p", "heading", html("strong", "", scene.failure ? "ZooKeeper at this step" : this.name));
    if (scene.verdict && showsVerdict && !scene.failure) {
      const { outcome } = scene.verdict;
      heading.append(html("span", `outcome ${outcome.replace(" ", "-")}`, outcomeText(outcome)));
    }
    heading.append(this.clock);
    this.stage = html("div", "stage", heading, this.cluster.element, this.sentence);
    if (scene.tree) heading.after(this.sentence); // it stays in its place while the tree grows
    this.plot = html("div", "plot");
    this.chart = html("div", "chart", html("p", "heading", html("strong", "", this.name)), this.plot);
    if (scene.failure) this.chart.prepend(html("p", "hint", LEGEND));
    if (showsVerdict && scene.verdict?.outcome === "violated") this.chart.append(this.proof(scene.verdict.sentence));
    /** @type {Diagram | null} */
    this.diagram = null;
    this.drawnFrame = "";
    /** @type {Step | null} */
    this.step = null;
  }

  /** @param {string} sentence */
  proof(sentence) {
    const operations = this.track.scene.witness.map((operation, index) =>
      html("li", "", html("b", "", String(index + 1)), operation.text),
    );
    const checker = html("p", "", `The checker reports: ${sentence}`);
    const { focus, length, failure } = this.track.scene;
    // The last step and the failure's box have the checker's sentence too.
    return html("div", "proof", html("ol", "", ...operations), ...(failure || focus === length - 1 ? [] : [checker]));
  }

  /**
   * Draw the cluster and the sentence. Return false if their part of the scene is not unpacked yet.
   * @param {number} shared The position on the shared axis.
   */
  drawMoment(shared) {
    const position = this.track.toScene(shared);
    const part = this.track.partAt(position);
    if (!part || (this.cluster instanceof ZnodeTree && !this.cluster.tree)) return false;
    this.cluster.draw(part, position);
    const step = part.steps[Math.floor(position) - part.first];
    if (step !== this.step) {
      this.step = step;
      this.sentence.textContent = step.text;
      this.sentence.className = prefixed(`sentence step-${step.kind}`);
      this.clock.textContent = `${step.seconds.toFixed(3)} s`;
    }
    return true;
  }

  /**
   * Draw the diagram if its frame has changed, and move its cursor. Return false if its part is not unpacked yet.
   * @param {Frame} frame
   * @param {number} shared
   */
  drawDiagram(frame, shared) {
    if (JSON.stringify(frame) !== this.drawnFrame) {
      const part = this.track.partAt(this.track.toScene((frame.window[0] + frame.window[1]) / 2));
      if (!part) return false;
      this.drawnFrame = JSON.stringify(frame);
      this.diagram = new Diagram(this.track, part, frame);
      this.plot.replaceChildren(this.diagram.element);
    }
    this.diagram?.moveCursor(shared);
    return true;
  }
}
