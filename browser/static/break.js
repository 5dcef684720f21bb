// The exercises in the editor: an exercise's change as a diff, a prediction, and a run of the code in the editor.

import { confirmAction } from "./confirmation.js";
import { chapters, showPart } from "./course.js";
import { download } from "./diagnosis.js";
import { showDiff } from "./diff.js";
import { byId, element, enableControls, showTextChanged } from "./dom.js";
import { Editor } from "./editor.js";
import { fillFromAddress, showNotice } from "./notices.js";
import { readAnswer, saveProgress } from "./progress.js";
import { showQuestion } from "./question.js";
import { switches } from "./run.js";
import { onStorageChange } from "./storage.js";
import { WorkbenchRun, showOutcome } from "./workbench.js";

const form = document.getElementById("options");
const { files, exercises } = await download(new URL("exercises.json", import.meta.url), (response) => response.json())
  .catch((error) => {
    showNotice("startup", error.message);
    throw error;
  });
const editor = new Editor(document.getElementById("editor"), describeCode);
const choice = byId("choice");
const run = new WorkbenchRun();
let shown;
let codeOfRun;
let shownPrediction;

choice.append(
  ...exercises.map(({ name, title }) => new Option(title, name)),
  ...Object.keys(files).map((path) => new Option(`Your own change to ${path.split("/").at(-1)}`, path)),
);

function describeCode() {
  const { exercise, path, original } = shown;
  const state = editor.text === original ? "original" : editor.text === exercise?.text ? "with the change" : "with your edits";
  byId("file").replaceChildren(element("span", { translate: "no" }, path), ` (${state})`);
  byId("back").textContent = exercise && editor.text === original ? "Apply the change again" : "Restore the original code";
  showTextChanged(editor.text !== codeOfRun);
}

const predictionId = () => `${shown.chapter?.id}/break/${shown.exercise?.name}`;

function showPrediction() {
  const onAnswer = () => (shownPrediction = readAnswer(predictionId()));
  onAnswer();
  if (shown.exercise?.question) showQuestion(byId("prediction-question"), shown.exercise.question, { id: predictionId(), onAnswer });
}

function show() {
  const exercise = exercises.find(({ name }) => name === choice.value);
  const path = exercise?.path ?? choice.value;
  const chapter = chapters.find((candidate) => candidate.exercises.includes(choice.value));
  shown = { exercise, chapter, path, original: files[path].text, world: (exercise ?? files[path]).world };
  byId("title").textContent = document.title = `Exercise: ${choice.selectedOptions[0].text}`;
  byId("change").hidden = !exercise;
  byId("own-change").hidden = Boolean(exercise);
  byId("prediction").hidden = !exercise?.question;
  byId("explanation").hidden = true;
  if (exercise) {
    // The build has rendered and escaped both texts.
    byId("task-text").innerHTML = exercise.introduction;
    byId("explanation-text").innerHTML = exercise.explanation;
    showDiff(byId("diff"), exercise.diff);
  }
  showPrediction();
  editor.solutions = files[path].solutions ?? [];
  editor.set(exercise?.text ?? shown.original, shown.original);
  describeCode();
  run.clear();
  // The exercises are the Break part only of a chapter that has no levels.
  showPart(chapter?.levels.length ? undefined : chapter?.id, "break");
}

// Runs the code in the editor, in the exercise's scenario or else with random faults.
function start(scenario) {
  const { exercise, chapter, path, original, world } = shown;
  const code = (codeOfRun = editor.text);
  describeCode();
  const order = scenario
    ? { act: "browser.runtime.workbench:run_scenario", given: [path, code, scenario.script, scenario.seed] }
    : { act: "browser.runtime.workbench:search", given: [path, code, world, exercise?.first_seed ?? 1, Number(form.elements.seeds.value)] };
  byId("explanation").hidden = true;
  if (scenario) showOutcome();
  else showOutcome("", "Searching for a small run that breaks the guarantee …", "This can take a few minutes.");
  run.start(order, {
    label: code === original ? "Original code" : code === exercise?.text ? "With the change" : "With your edits",
    onRun: (number, total) => (byId("outcome").lastChild.textContent = `Seed ${number} of ${total}. You can stop the search at any time.`),
    onEnd({ outcome, sentence }) {
      if (outcome === "violated") {
        showOutcome("bad", "✗ The checker found a violation", sentence);
        byId("explanation").hidden = !(exercise?.explanation && code === exercise.text && (scenario || !exercise.scenario));
        if (chapter && !chapter.levels.length) saveProgress(chapter.id, "break", { done: true });
      } else if (outcome === "held" && code === exercise?.text) {
        showOutcome("warn", "These runs did not trigger the bug", "The change breaks the guarantee only in rare runs. Choose more seeds under “More options”.");
      } else if (outcome === "held") {
        showOutcome("good", `✓ The checker found no violation with ${code === original ? "the original" : "this"} code`, sentence);
      } else {
        showOutcome("warn", "The run ended without a result", sentence);
      }
    },
  });
}

function openExercise(name) {
  choice.value = name;
  const address = new URL(location.href);
  address.searchParams.set("exercise", choice.value);
  history.replaceState(null, "", address);
  show();
}

const hasOwnEdits = () => editor.text !== shown.original && editor.text !== shown.exercise?.text;
choice.onchange = () => {
  const name = choice.value;
  if (!hasOwnEdits()) return openExercise(name);
  choice.value = shown.exercise?.name ?? shown.path;
  confirmAction("Open another exercise? This discards your edits.", "Discard my edits", () => openExercise(name));
};
addEventListener("beforeunload", (event) => hasOwnEdits() && event.preventDefault());
fillFromAddress(choice);
show();
onStorageChange(() => readAnswer(predictionId()) === shownPrediction || showPrediction());

function switchCode() {
  const before = editor.text;
  editor.edit(before === shown.original ? shown.exercise?.text ?? before : shown.original);
  editor.showDifference(before);
}

byId("back").onclick = () => {
  if (hasOwnEdits()) confirmAction("Restore the original code? This discards your edits.", "Discard my edits", switchCode);
  else switchCode();
};
enableControls(form);
byId("run").disabled = byId("search").disabled = !switches;
byId("search").onclick = () => form.reportValidity() && start(null);
form.onsubmit = (event) => {
  event.preventDefault();
  if (switches) start(shown.exercise?.scenario);
};
