// This module shows a multiple-choice question. The student learns at once whether the answer was right, and why.

import { element } from "./dom.js";
import { readAnswer, saveAnswer } from "./progress.js";

/**
 * A question as in questions.toml.
 * @typedef {object} Question
 * @property {string} ask
 * @property {string[][]} answers `[text]` for the right answer, and `[text, reason]` for each wrong one
 * @property {string} why the explanation of the right answer
 */

/** @param {number} index */
const letter = (index) => String.fromCharCode(65 + index);

/** @param {Question} question */
const rightIndex = (question) => question.answers.findIndex((answer) => answer.length === 1);

/**
 * Returns the index of the stored answer, or -1. The answer's text is stored, so reordering the answers does no damage.
 * @param {Question} question
 * @param {string} id
 * @param {string[]} earlierAnswers
 */
function storedIndex(question, id, earlierAnswers) {
  const stored = readAnswer(id);
  return question.answers.findIndex(([text], index) => text === stored || earlierAnswers[index] === stored);
}

/**
 * Tells whether the student's stored answer is right.
 * @param {Question} question
 * @param {string} id
 * @param {string[]} [earlierAnswers] as for `showQuestion`
 * @returns {boolean | null} null if the question is unanswered
 */
export function isAnsweredRight(question, id, earlierAnswers = []) {
  const index = storedIndex(question, id, earlierAnswers);
  return index < 0 ? null : index === rightIndex(question);
}

/**
 * @param {Question} question
 * @param {number} chosen
 * @returns {HTMLElement}
 */
function explanation(question, chosen) {
  const right = rightIndex(question);
  const title = chosen === right ? "✓ Right" : `✗ Not right. The right answer is: ${question.answers[right][0].replace(/\.$/, "")}.`;
  const box = element(
    "div",
    { class: `callout ${chosen === right ? "good" : "bad"}` },
    element("p", { class: "feedback-title" }, title),
    element("p", {}, question.why),
  );
  if (chosen !== right) {
    box.append(element("p", {}, element("b", {}, `You chose: ${question.answers[chosen][0].replace(/\.$/, "")}. `), question.answers[chosen][1]));
  }
  return box;
}

/**
 * Fills a container with a question. While the focus is in the question, an answer's letter also chooses the answer,
 * if the page shows the letters.
 * @param {HTMLElement} container
 * @param {Question} question
 * @param {object} [options]
 * @param {string} [options.id] stores the answer under this id, and shows a stored answer again
 * @param {string[]} [options.earlierAnswers] for each answer, another wording in which it may have been stored
 * @param {(result: {chosen: number, isRight: boolean, isRestored: boolean}) => void} [options.onAnswer] also called for a stored answer
 */
export function showQuestion(container, question, { id, earlierAnswers = [], onAnswer } = {}) {
  const feedback = element("div", { class: "feedback", role: "status" });
  const marks = question.answers.map((_, index) => element("span", { class: "answer-mark" }, letter(index)));
  const buttons = question.answers.map(([text], index) =>
    element("button", { type: "button", class: "answer" }, marks[index], " ", element("span", {}, text)));
  const group = element(
    "div",
    { class: "question", role: "group", "aria-label": question.ask },
    element("p", { class: "question-text" }, question.ask),
    element("div", { class: "answers" }, ...buttons),
    feedback,
  );

  /**
   * @param {number} chosen
   * @param {boolean} isRestored
   */
  function answer(chosen, isRestored) {
    if (feedback.hasChildNodes()) return;
    const right = rightIndex(question);
    for (const button of buttons) button.setAttribute("aria-disabled", "true"); // "disabled" would drop the focus
    buttons[right].classList.add("right");
    buttons[chosen].classList.add("chosen");
    if (chosen !== right) buttons[chosen].classList.add("wrong");
    feedback.append(explanation(question, chosen));
    if (!isRestored) {
      if (id) saveAnswer(id, question.answers[chosen][0]);
      feedback.scrollIntoView({ block: "nearest" });
    }
    onAnswer?.({ chosen, isRight: chosen === right, isRestored });
  }

  /**
   * Records an answer. An answer that another tab has stored meanwhile is final, and is shown instead.
   * @param {number} index
   */
  function choose(index) {
    if (!showStored()) answer(index, false);
  }

  function showStored() {
    const stored = id ? storedIndex(question, id, earlierAnswers) : -1;
    if (stored >= 0) answer(stored, true);
    return stored >= 0;
  }

  buttons.forEach((button, index) => button.addEventListener("click", () => choose(index)));
  group.addEventListener("keydown", (event) => {
    const index = buttons.findIndex((_, candidate) => letter(candidate) === event.key.toUpperCase());
    const isLetterShown = index >= 0 && marks[index].offsetParent !== null;
    if (isLetterShown && !event.ctrlKey && !event.metaKey && !event.altKey) choose(index);
  });
  container.replaceChildren(group);
  showStored();
}
