// This module shows the run of one step of Watch or Predict: a scene on the board, or a demo's acts in the replay viewer.
// A run begins paused. If the step has a question, the run waits there for the answer, and goes on from that moment.

import { byId, element } from "./dom.js";
import { loadRecording, mountReplay } from "./replays.js";
import { ScenePlayer } from "./scene.js";

/**
 * What a run needs from its page.
 * @typedef {object} Page
 * @property {boolean} isAnswered whether the step's question had an answer when the step was opened
 * @property {((container: HTMLElement, onAnswer: (answer: {isRight: boolean, isRestored: boolean}) => void) => void) | null} ask
 *   shows the step's question, if it has one
 * @property {() => void} onEnd called when the run's last step is shown
 * @property {{text: string, address: string}} following where the reader goes after this step
 */

/**
 * Shows a scene. The arrow keys do what its buttons do. An answer is marked as right or not at once, and is explained
 * at the scene's end.
 * @param {HTMLElement} container
 * @param {import("./scene.js").Scene} scene
 * @param {Page} page
 * @returns {() => void} removes the scene
 */
export function showScene(container, scene, { isAnswered, ask, onEnd, following }) {
  const isWaiting = () => player.step === scene.pause && !isAnswered;

  // The browser's history keeps the step over a reload, and over a visit to another page.
  const last = (isAnswered ? null : scene.pause) ?? scene.steps.length - 1;
  const start = Math.min(history.state?.step ?? (isAnswered ? (scene.pause ?? 0) : 0), last);

  function update() {
    if (history.state?.step !== player.step) history.replaceState({ step: player.step }, "");
    const isAtPause = player.step === scene.pause;
    player.question.hidden = !isAtPause && !player.isAtEnd;
    container.classList.toggle("asking", Boolean(ask) && isAtPause);
    player.question.classList.toggle("at-end", player.isAtEnd);
    if (player.isAtEnd) player.question.classList.remove("untold");
    player.next.ariaDisabled = String(isWaiting());
    if (isAtPause) delete player.next.dataset.repeats; // a double tap must not skip what the question was about
    if (player.isAtEnd) player.next.textContent = following.text;
    else player.next.textContent = isAtPause ? "See what happens" : "Next";
    if (player.isAtEnd) onEnd();
  }

  function goForward() {
    if (isWaiting() || player.isAtEnd) return;
    const leavesQuestion = player.step === scene.pause;
    player.go(player.step + 1);
    if (isWaiting()) {
      const group = /** @type {HTMLElement} */ (player.question.firstElementChild);
      group.tabIndex = -1;
      group.focus({ preventScroll: true });
    } else if (leavesQuestion) {
      player.next.focus({ preventScroll: true });
    }
    if (ask) bringIntoSight();
    else uncoverSentence();
  }

  /** On a low screen, the bar of buttons at the window's edge would cover the sentence, or the picture beside it. */
  function uncoverSentence() {
    const [sentence, picture] = [player.sentences[player.step], player.picture].map((part) => part.getBoundingClientRect());
    const edge = innerHeight - player.controls.offsetHeight;
    const covered = Math.max(sentence.bottom - edge, Math.min(picture.top, picture.bottom - edge));
    if (covered > 0) scrollBy(0, covered);
  }

  /** Scrolls the page's header away if the scene needs its space. On a very low screen, the words matter most. */
  function bringIntoSight() {
    container.style.scrollMarginBottom = `${player.controls.offsetHeight}px`;
    container.scrollIntoView({ block: container.offsetHeight + player.controls.offsetHeight > innerHeight ? "end" : "nearest" });
  }

  /** @param {KeyboardEvent} event */
  function onKey({ key, altKey, ctrlKey, metaKey, shiftKey }) {
    if (altKey || ctrlKey || metaKey || shiftKey) return;
    if (key === "ArrowRight") goForward();
    if (key === "ArrowLeft") {
      if (player.question.contains(document.activeElement)) player.back.focus({ preventScroll: true });
      player.back.click();
    }
  }

  const player = new ScenePlayer(container, scene, {
    onStep: update,
    onResize: () => (ask && player.step > 0 ? bringIntoSight() : uncoverSentence()),
    onNext: () => (player.isAtEnd ? location.assign(following.address) : goForward()),
  });
  player.controls.classList.add("bottom-bar");
  player.question.classList.toggle("untold", !isAnswered);
  ask?.(player.question, ({ isRight, isRestored }) => {
    isAnswered = true;
    update();
    if (isRestored) return;
    player.announcement.textContent = isRight ? "Right." : "Not right.";
    bringIntoSight();
  });
  player.go(start);
  addEventListener("keydown", onKey);
  return () => {
    removeEventListener("keydown", onKey);
    container.replaceChildren();
  };
}

/** @typedef {{scenes: {id: string, partner: string | null, alignment: number[][] | null}[]}} Recording */

/**
 * Returns the step of the pause when its scene is shown beside the other protocol's. The two share their step numbers.
 * @param {Recording} recording
 * @param {{scene: number, step: number}} pause
 */
function sharedStep({ scenes }, pause) {
  const scene = scenes[pause.scene];
  const partner = scenes.find(({ id }) => id === scene.partner);
  const alignment = partner && (scene.alignment ?? partner.alignment);
  return alignment ? alignment.findIndex((pair) => pair[scene.alignment ? 0 : 1] >= pause.step) : pause.step;
}

/**
 * Shows a replay. Until the question is answered, it has no controls, which would give the answer away.
 * @param {HTMLElement} container
 * @param {{id: string, recording: string, pause: {scene: number, step: number} | null}} step
 * @param {Page} page
 * @returns {() => void} removes the replay
 */
export function showReplay(container, { id, recording, pause }, { ask, onEnd }) {
  /** @type {import("./replays.js").Replay | undefined} */
  let replay;
  /** @type {Recording | undefined} */
  let data;
  let [isWaiting, isRemoved, hasDiagram] = [Boolean(ask), false, false];
  const stage = element("div");
  const toggle = element("button", { type: "button", class: "toggle", hidden: "" }, "Diagram of all messages");

  function onStep() {
    if (isWaiting) container.ariaLabel = `The run is paused. ${stage.querySelector("[role=status]")?.textContent}`;
    else if (replay && replay.step === replay.steps - 1) onEnd();
  }

  /** @param {number} [start] by default, the pause */
  function draw(start) {
    byId(id).classList.toggle("unanswered", isWaiting);
    if (!data || isRemoved) return;
    start ??= pause ? (isWaiting ? pause.step : sharedStep(data, pause)) : 0;
    replay?.destroy();
    stage.inert = toggle.hidden = isWaiting;
    toggle.ariaExpanded = String(hasDiagram);
    container.role = isWaiting ? "img" : null;
    container.ariaLabel = null;
    const options = { scene: pause?.scene ?? 0, start, compact: !hasDiagram, compare: !isWaiting, menu: false, verdict: !isWaiting, onStep };
    replay = mountReplay(stage, data, options);
    onStep();
  }

  toggle.addEventListener("click", () => {
    hasDiagram = !hasDiagram;
    draw(replay?.step);
  });
  container.role = container.ariaLabel = null;
  container.replaceChildren(stage, toggle);
  draw();
  ask?.(byId(`${id}-question`), () => {
    isWaiting = false;
    draw();
  });
  loadRecording(recording, stage).then((loaded) => {
    data = /** @type {Recording} */ (loaded);
    draw();
  });
  return () => {
    isRemoved = true;
    replay?.destroy();
  };
}
