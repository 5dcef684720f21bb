// This script runs the first screen: the first level, the Start button, and the student's progress in each chapter.

import { confirmAction } from "./confirmation.js";
import { chapters, partLinks, partProgress, replaceIfChanged } from "./course.js";
import "./demos.js";
import { byId } from "./dom.js";
import { playFirstLevel } from "./first_level.js";
import { hasFinishedStep, hasProgress, onProgressChange, resetProgress } from "./progress.js";

const canRunPython = "Suspending" in WebAssembly;
const recordedRun = document.getElementById("opening"); // chapters.toml can choose one in place of the level

function showProgress() {
  const course = chapters.filter(({ number }) => number);
  const parts = course.flatMap((chapter) => chapter.parts.map((part) => ({ chapter, part, ...partProgress(chapter, part.id) })));
  const doneCount = parts.filter(({ done }) => done).length;
  const isBegun = (/** @type {typeof parts[0]} */ { chapter, part, done, total }) => done || total || hasFinishedStep(chapter.id, part.id);
  const hasStarted = parts.some(isBegun);
  for (const chapter of chapters) replaceIfChanged(byId(`parts-${chapter.id}`), partLinks(chapter));
  byId("progress").hidden = !hasStarted;
  byId("reset").hidden = !hasProgress();
  byId("progress-text").textContent = `${doneCount} of ${parts.length} parts done`;
  Object.assign(byId("progress-bar"), { max: parts.length, value: doneCount });

  // A student who has skipped ahead continues there.
  const latest = parts.findLastIndex(isBegun);
  const needsPython = (/** @type {string} */ address) => /^(break|homework|judge)\./.test(address);
  const isOpen = (/** @type {typeof parts[0]} */ { done, part }) => !done && (canRunPython || !needsPython(part.address));
  const next = hasStarted ? (parts.slice(latest).find(isOpen) ?? parts.find(isOpen)) : undefined;
  const fromBeginning = hasStarted ? "Review the course" : "Start the course";
  byId("start").textContent = next ? `Continue: ${next.chapter.title}, ${next.part.title}` : fromBeginning;
  // For a new visitor, the level's marked message is the only bright button.
  byId("start").classList.toggle("primary", hasProgress() || Boolean(recordedRun));
  byId("start").setAttribute("href", (next ?? parts[0]).part.address);
}

if (!byId("home").hidden) { // demos.js hides it if the address names a demo
  showProgress();
  onProgressChange(showProgress);
  byId("no-python").hidden = canRunPython;
  byId("reset").addEventListener("click", () => {
    confirmAction("Reset your progress and your answers? The code that you have written is kept.", "Reset", resetProgress);
  });
  if (recordedRun) import("./opening.js").then(({ playOpening }) => playOpening(recordedRun));
  else playFirstLevel(byId("first-level"));
}
