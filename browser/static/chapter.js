// This script runs a chapter's Watch and Predict pages. A page is a sequence of steps, each with its own address.

import { showReplay, showScene } from "./chapter_runs.js";
import { confirmAction } from "./confirmation.js";
import { chapters, nextAfter, replaceIfChanged, showPart } from "./course.js";
import { byId, element } from "./dom.js";
import { readAnswer, readProgress, saveAnswer, saveProgress } from "./progress.js";
import { isAnsweredRight, showQuestion } from "./question.js";
import { onStorageChange } from "./storage.js";

/**
 * A step as browser/build/steps.py lists it. It has a scene or a recording.
 * @typedef {object} Step
 * @property {string} id the id of the step's section, and the fragment of its address
 * @property {string} title
 * @property {import("./question.js").Question | null} question
 * @property {string[]} earlier_answers the wording in which each answer may have been stored
 * @property {import("./scene.js").Scene | null} scene
 * @property {string} recording
 * @property {{scene: number, step: number} | null} pause the moment of the recording that the question is about
 *
 * @typedef {object} MovedStep a step of an earlier release
 * @property {string} id
 * @property {string} title
 * @property {string} address the page that teaches its subject
 * @property {string} [right_answer]
 */

/** @type {{chapter: string, part: string, steps: Step[], moved: MovedStep[]}} */
const { chapter, part, steps, moved } = JSON.parse(byId("steps-data").textContent ?? "");
const isQuiz = part === "predict";
const sectionIds = [...document.querySelectorAll("main > section")].map(({ id }) => id);

/** Removes the run that is shown. */
let removeRun = () => {};
/** @type {{id: string, answer: string | null}} The step on the page, and the answer that it shows. */
let onPage;

/** @param {{id: string}} step */
const answerId = (step) => `${chapter}/${step.id}`;

/** @param {Step} step */
const isWatched = (step) => readProgress(chapter, `${part}/${step.id}`).done;

/**
 * @param {Step} step
 * @returns {boolean | null} null if the step has no answered question
 */
const isRight = (step) => step.question && isAnsweredRight(step.question, answerId(step), step.earlier_answers);

/** Returns the result of each question, and of each moved question that the student has answered. */
function results() {
  const answered = moved.filter((step) => readAnswer(answerId(step)) !== null);
  return [
    ...steps.map((step) => ({ title: step.title, address: `#${step.id}`, result: isRight(step) })),
    ...answered.map((step) => ({
      title: `${step.title} (an earlier question)`,
      address: step.address,
      result: readAnswer(answerId(step)) === step.right_answer,
    })),
  ];
}

/** @param {boolean | null} result */
function marksOf(result) {
  if (result === null) return { style: "", mark: "–", word: "not answered" };
  return result ? { style: "good", mark: "✓", word: "right" } : { style: "bad", mark: "✗", word: "wrong" };
}

/** Marks the watched scenes or the answered questions in the list of steps, and fills in the result. */
function showResults() {
  steps.forEach((step, index) => {
    const { style, mark, word } = marksOf(isQuiz ? isRight(step) : isWatched(step) || null);
    const link = byId(`${step.id}-link`);
    link.className = style;
    link.textContent = style ? mark : String(index + 1);
    link.ariaLabel = isQuiz ? `Question ${index + 1}, ${word}` : `Scene ${index + 1}${style ? ", watched" : ""}`;
  });
  if (!isQuiz) return;
  const all = results();
  replaceIfChanged(byId("result-list"), ...all.map(({ title, address, result }) => {
    const { style, mark, word } = marksOf(result);
    return element("li", {}, element("a", { href: address }, title, element("span", { class: `badge ${style}` }, `${mark} ${word}`)));
  }));
  byId("result-title").textContent = `${all.filter(({ result }) => result).length} of ${all.length} right`;
}

// A part stays done when a later release adds a step to it.
function saveScore() {
  const all = results().map(({ result }) => result);
  const done = readProgress(chapter, part).done || !all.includes(null);
  saveProgress(chapter, part, { done, score: all.filter(Boolean).length, total: all.length });
}

/** @param {Step} step */
function saveWatched(step) {
  saveProgress(chapter, `${part}/${step.id}`, { done: true });
  if (steps.every(isWatched)) saveProgress(chapter, part, { done: true });
  showResults();
}

/**
 * Returns the link that follows a step.
 * @param {Step} step
 */
function linkAfter(step) {
  const following = steps[steps.indexOf(step) + 1];
  if (following) return { text: isQuiz ? "Next question" : "Next scene", address: `#${following.id}` };
  if (isQuiz) return { text: "See your result", address: "#result" };
  return nextAfter(chapters.filter(({ id }) => id === chapter)[0], part);
}

/** @param {Step} step */
function showRun(step) {
  const { question, scene } = step;
  /** @type {import("./chapter_runs.js").Page} */
  const page = {
    isAnswered: isRight(step) !== null,
    following: linkAfter(step),
    onEnd: () => isQuiz || saveWatched(step),
    ask: question && ((container, onAnswer) => showQuestion(container, question, {
      id: answerId(step),
      earlierAnswers: step.earlier_answers,
      onAnswer(answer) {
        onPage.answer = readAnswer(answerId(step));
        if (!answer.isRestored) saveScore();
        showResults();
        onAnswer(answer);
      },
    })),
  };
  const container = byId(`${step.id}-run`);
  return scene ? showScene(container, scene, page) : showReplay(container, step, page);
}

/** Shows the step that the address names. Without one, the page continues at its first unfinished step. */
function showStep() {
  const replacement = moved.find(({ id }) => `#${id}` === location.hash);
  if (replacement) return void location.replace(replacement.address);
  const fallback = isQuiz ? (steps.find((step) => isRight(step) === null)?.id ?? "result") : (steps.find((step) => !isWatched(step)) ?? steps[0]).id;
  const shown = sectionIds.find((id) => `#${id}` === location.hash) ?? fallback;
  history.replaceState(history.state, "", `#${shown}`);
  removeRun();
  onPage = { id: shown, answer: readAnswer(answerId({ id: shown })) };
  for (const id of sectionIds) {
    byId(id).hidden = id !== shown;
    byId(`${id}-link`).ariaCurrent = id === shown ? "step" : null;
  }
  const step = steps.find(({ id }) => id === shown);
  document.body.classList.toggle("has-next-step", shown !== sectionIds.at(-1) || Boolean(step?.scene));
  showResults();
  removeRun = step ? showRun(step) : () => {};
  return byId(shown);
}

showPart(chapter, part);
showStep();
addEventListener("hashchange", () => {
  showStep()?.querySelector("h2")?.focus({ preventScroll: true });
  scrollTo(0, 0);
});
onStorageChange(() => (readAnswer(answerId(onPage)) === onPage.answer ? showResults() : showStep()));

function answerAgain() {
  for (const step of [...steps, ...moved]) saveAnswer(answerId(step), null);
  saveProgress(chapter, part, { done: false });
  location.hash = steps[0].id;
}

document.getElementById("answer-again")?.addEventListener("click", () => {
  confirmAction("Answer the questions again? This erases your answers in this chapter.", "Erase my answers", answerAgain);
});
