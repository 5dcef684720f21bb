// This script runs the chapter on consistency models. The build has checked its examples, so it needs no Python.

import { replaceIfChanged, showPart } from "./course.js";
import { download } from "./diagnosis.js";
import { byId, element } from "./dom.js";
import { historyDiagram } from "./history_diagram.js";
import { MODELS, modelResults } from "./model_results.js";
import { showNotice } from "./notices.js";
import { readAnswer, readProgress, saveAnswer, saveProgress } from "./progress.js";
import { onStorageChange } from "./storage.js";

/**
 * @typedef {object} Example An entry of browser/course/models.toml, as browser/build/model_examples.py completes it.
 * @property {string} id
 * @property {string} title
 * @property {string} group
 * @property {string} ask
 * @property {string} introduction
 * @property {string} history in the textbook's notation
 * @property {{id: string, title: string, address: string}} [level] the level whose winning history this is
 * @property {Record<string, Example["report"]>} [wins] the report on each of that level's winning histories
 * @property {string} lesson
 * @property {string[]} models the models that the student is asked about
 * @property {import("./history_diagram.js").DrawnHistory & {findings: Record<string, import("./model_results.js").Finding>}} report
 */

const form = /** @type {HTMLFormElement} */ (byId("guess"));
/** @type {Example[]} */
let examples = [];
/** @type {{example: Example, guess: string | undefined}} The example on the page, and the answer that it shows. */
let onPage;

/**
 * Returns the models that the student selected, or null if the example is unanswered.
 * @param {Example} example
 * @returns {string[] | null}
 */
function guessFor(example) {
  return readAnswer(`models/${example.id}`)?.split(",") ?? null;
}

/**
 * Returns the models about which the student's answer is right.
 * @param {Example} example
 * @returns {string[]}
 */
function rightModels(example) {
  const guess = guessFor(example);
  return example.models.filter((model) => guess?.includes(model) === (example.report.findings[model].verdict === "held"));
}

/** @param {Example} example */
function isRight(example) {
  return rightModels(example).length === example.models.length;
}

/**
 * @param {Example} example
 * @param {string[]} guess
 */
function answer(example, guess) {
  saveAnswer(`models/${example.id}`, guess.join(","));
  // The chapter stays done when a later release adds an example to it.
  const done = readProgress("models", "predict").done || examples.every(guessFor);
  saveProgress("models", "predict", { done, score: examples.filter(isRight).length, total: examples.length });
  showAnew(example, null);
}

/**
 * The browser's history keeps an unfinished attempt over a reload, and over a visit to another page.
 * @param {Example} example
 * @param {{ticked: string[], isRetry: boolean} | null} attempt a retry hides the stored answer until it replaces that answer
 */
function showAnew(example, attempt) {
  history.replaceState(attempt, "");
  show(example);
  byId(attempt ? "example-title" : "score").focus({ preventScroll: true });
  byId("example").scrollIntoView();
}

/** @param {Example} current */
function showLinks(current) {
  replaceIfChanged(byId("examples"), ...examples.map((example, index) => {
    const [style, mark, state] = !guessFor(example) ? ["", "", ""] : isRight(example) ? ["right", "✓", ", right"] : ["wrong", "✗", ", wrong"];
    const link = element("a", { href: `#${example.id}`, class: style, "aria-label": `Example ${index + 1}${state}` }, `${index + 1}${mark}`);
    if (example === current) link.setAttribute("aria-current", "step");
    return link;
  }));
}

/**
 * Creates the checker's answer to the student's guess.
 * @param {Example} example
 * @param {(witness: number[]) => void} onWitness
 * @returns {HTMLElement[]}
 */
function feedback(example, onWitness) {
  const right = rightModels(example);
  const title = isRight(example) ? "✓ Right." : `✗ Not quite: ${right.length} of your ${example.models.length} choices ${right.length === 1 ? "is" : "are"} right.`;
  const findings = Object.fromEntries(example.models.map((model) => [model, example.report.findings[model]]));
  /** @type {(model: string) => [string, string]} */
  const badge = (model) => {
    const verdict = findings[model].verdict === "held" ? "satisfied" : "violated";
    return right.includes(model) ? ["good", `✓ Right: it is ${verdict}`] : ["bad", `✗ Not right: it is ${verdict}`];
  };
  const again = element("button", { type: "button", id: "again" }, "Try again");
  again.onclick = () => showAnew(example, { ticked: [], isRetry: true });
  return [
    element(
      "div", { id: "score", class: `callout ${isRight(example) ? "good" : "bad"}`, tabindex: "-1" },
      element("p", { class: "feedback-title" }, title), element("p", {}, example.lesson),
    ),
    modelResults(findings, { onWitness, badge }),
    element(
      "div", { class: "example-controls" },
      element("a", { id: "edit", class: "button quiet", href: `judge.html#${new URLSearchParams({ history: example.history })}` }, "Edit this history"),
      again,
    ),
  ];
}

/**
 * Shows the link that leads on. Until the example is answered, "Check my answer" is the main button.
 * @param {Example} example
 * @param {boolean} isAnswered
 */
function showWayOn(example, isAnswered) {
  const following = examples[examples.indexOf(example) + 1];
  byId("next-example").setAttribute("href", `#${(following ?? example).id}`);
  byId("next-example").classList.toggle("unused", !following);
  byId("own-history").classList.toggle("unused", Boolean(following));
  for (const id of ["next-example", "own-history"]) byId(id).classList.toggle("primary", isAnswered);
}

/**
 * Gives a level's example the history with which the student has won that level. It has the shortest win otherwise.
 * @param {Example} example
 * @returns {Example & {isOwn?: boolean}}
 */
function withOwnHistory(example) {
  const history = example.level && readAnswer(`won/${example.level.id}`);
  if (!history || !example.wins || !Object.hasOwn(example.wins, history)) return example;
  return { ...example, history, report: example.wins[history], isOwn: true };
}

/** @param {Example & {isOwn?: boolean}} example */
function showOrigin({ level, isOwn }) {
  byId("origin").hidden = !level;
  if (!level) return;
  const link = element("a", { href: level.address }, level.title);
  byId("origin").replaceChildren(...(isOwn
    ? ["You produced this history in “", link, "”."]
    : ["This is the shortest win of “", link, "”."]));
}

/** @param {Example} example */
function show(example) {
  const diagram = historyDiagram(example.report);
  const isAnswered = guessFor(example) !== null && !history.state?.isRetry;
  onPage = { example, guess: guessFor(example)?.join() };
  history.replaceState(history.state, "", `#${example.id}`); // Back must return to this example, even after it has been answered
  showLinks(example);
  showOrigin(example);
  byId("example-group").textContent = `${example.group} · Example ${examples.indexOf(example) + 1} of ${examples.length}`;
  byId("example-title").textContent = example.title;
  byId("ask").textContent = example.ask;
  byId("introduction").textContent = example.introduction;
  byId("diagram").replaceChildren(diagram.element);
  byId("choices").replaceChildren(...example.models.map((model) => element(
    "label", { class: "choice" },
    element("input", { type: "checkbox", name: "model", value: model, ...(history.state?.ticked.includes(model) && { checked: "" }) }),
    element("span", {}, element("b", {}, MODELS[model].title), " ", element("small", {}, MODELS[model].rule)),
  )));
  byId("feedback").replaceChildren(...(isAnswered ? feedback(example, diagram.mark) : []));
  byId("feedback").hidden = !isAnswered;
  showWayOn(example, isAnswered);
  byId("example").hidden = false;
  form.hidden = isAnswered;
  form.onsubmit = (event) => {
    event.preventDefault();
    // An answer that another tab has stored meanwhile stays.
    answer(example, (history.state?.isRetry ? null : guessFor(example)) ?? new FormData(form).getAll("model").map(String));
  };
}

/** Shows the example that the address names, or else the first unanswered one. */
function showAddressed() {
  show(examples.find(({ id }) => `#${id}` === location.hash) ?? examples.find((example) => !guessFor(example)) ?? examples[0]);
}

showPart("models", "predict");
form.addEventListener("change", () => history.replaceState({ ...history.state, ticked: new FormData(form).getAll("model") }, ""));
byId("definitions").append(...Object.values(MODELS).flatMap(({ title, rule }) => [element("dt", {}, title), element("dd", {}, rule)]));
download(new URL("models.json", import.meta.url), (response) => response.json()).then((downloaded) => {
  const all = /** @type {Example[]} */ (downloaded).map(withOwnHistory);
  examples = [...all.filter(({ isOwn }) => isOwn), ...all.filter(({ isOwn }) => !isOwn)];
  showAddressed();
  onStorageChange(() => (guessFor(onPage.example)?.join() === onPage.guess ? showLinks : show)(onPage.example));
  addEventListener("hashchange", () => {
    showAddressed();
    byId("example-title").focus({ preventScroll: true });
    byId("example").scrollIntoView();
  });
}, (error) => showNotice("startup", error.message));
