// This script runs the checker on a typed or chosen history.

import { confirmAction } from "./confirmation.js";
import { showPart } from "./course.js";
import { byId, element, enableControls, showTextChanged, watchTab } from "./dom.js";
import { Draft } from "./drafts.js";
import { historyDiagram } from "./history_diagram.js";
import { modelResults, sentence } from "./model_results.js";
import { showNotice } from "./notices.js";
import { saveProgress } from "./progress.js";
import { Run } from "./run.js";
import { SITE_PATH, onStorageChange, readItem, writeItem } from "./storage.js";

const form = document.getElementById("options");
const { file, history } = form.elements;
const EXIT_USAGE = 2;
const MAX_DRAFT_LENGTH = 100_000; // a longer history comes from a file, and would fill the storage that the assignments need
const NOT_KEPT = "This browser has not stored your latest changes. Copy your history before you leave or reload this page.";
let result; // see browser/runtime/check_history.py
let checkedText;
let checkedOptions;
let fileText;

class CheckerRun extends Run {
  hear(news) {
    if (news.result) result = JSON.parse(news.result);
    if (news.failed !== undefined) byId("full-output").open = true;
    super.hear(news);
  }
}

const run = new CheckerRun({ onResult: showResult });
showPart("models", "write");

// The address of an example from the chapter has its history in the fragment, which is not sent to the server.
const linked = new URLSearchParams(location.hash.slice(1)).get("history");
const draft = new Draft(`judge.html#${linked ?? ""}`, linked || history.defaultValue);
// A longer history is kept in the tab's own storage, which survives a reload.
const LONG_KEY = `long-history:${SITE_PATH}:${linked ?? ""}`;
let isLongUnsaved = false;
history.value = readItem(LONG_KEY, "sessionStorage") ?? draft.text;
// The options change the verdict on the same text, so they are drafts too.
const options = new Map(["initial-value", "nil-reads"].map((name) => [form.elements[name], new Draft(`judge.html?${name}#${linked ?? ""}`, "")]));
showOptions();
byId("first-task").hidden = Boolean(linked);

function showOptions() {
  for (const [field, { text }] of options) {
    if (field.value === text) continue;
    field.value = text;
    field.closest("details").open = true;
  }
}

function chosenOptions() {
  return [...options.keys()].filter(({ value }) => value).map(({ name, value }) => `--${name}=${value}`);
}

const isLong = () => history.value.length > MAX_DRAFT_LENGTH;

function markOldResult() {
  showTextChanged(history.value !== checkedText || chosenOptions().join() !== checkedOptions);
}

function historyChanged() {
  writeItem(LONG_KEY, null, "sessionStorage");
  isLongUnsaved = isLong() && !writeItem(LONG_KEY, history.value, "sessionStorage");
  if (!isLong() && !draft.save(history.value)) history.value = draft.text;
  showNotice("storage", draft.unsaved || isLongUnsaved ? NOT_KEPT : "");
  markOldResult();
}

function replaceHistory(text, question) {
  const replace = () => {
    if (text === draft.template) for (const option of options.values()) option.save("");
    showOptions();
    history.value = text;
    fileText = history.value;
    historyChanged();
  };
  if ([draft.template, fileText, text, ""].includes(history.value)) replace();
  else confirmAction(`${question} This replaces the history that you have typed.`, "Replace my history", replace);
}

function start(order) {
  result = undefined;
  checkedText = history.value;
  checkedOptions = chosenOptions().join();
  markOldResult();
  byId("summary").textContent = "";
  byId("results").replaceChildren();
  byId("full-output").hidden = false;
  byId("full-output").open = false;
  run.play(order);
}

function showResult({ status, text }) {
  const { verdict, isEmpty, refusal, remarks, whyNoFindings, findings, diagram: report } = result ?? {};
  if (isEmpty) return summarize("warn", "The history has no operations. Type a line such as “P1: W(x)a”, or open a file.");
  if (!verdict) {
    if (status === EXIT_USAGE) summarize("bad", `The history was not checked. ${sentence(refusal || text.trim())}`);
    else byId("full-output").open = true;
    return;
  }
  for (const note of remarks) byId("results").append(element("p", { class: "callout warn" }, sentence(note)));
  if (report) {
    const diagram = historyDiagram(report);
    byId("results").append(diagram.element, modelResults(report.findings, { onWitness: diagram.mark, defines: true }));
  } else {
    const [style, title] = {
      held: ["good", "✓ Linearizable"], violated: ["bad", "✗ Not linearizable"], "in doubt": ["warn", "? Inconclusive"],
    }[verdict.outcome];
    const reason = sentence(verdict.sentence); // it may begin with a name in lower case
    summarize(style, `${title}${/^\p{Lu}/u.test(reason) ? "." : ":"} ${reason} ${whyNoFindings && sentence(whyNoFindings)}`);
    byId("results").append(modelResults(findings, { defines: true }));
  }
  const isTaskDone = linked || report?.findings.sequential?.verdict === "violated";
  if (isTaskDone) saveProgress("models", "write", { done: true });
  byId("run").scrollIntoView({ block: "nearest" });
}

function summarize(style, text) {
  byId("summary").className = `callout ${style}`;
  byId("summary").textContent = text;
  byId("summary").scrollIntoView({ block: "nearest" });
}

// FileReader reads UTF-8 and UTF-16, which Windows PowerShell writes. It turns any other byte into U+FFFD.
function readText(chosen) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result);
    reader.onerror = () => reject(reader.error);
    reader.readAsText(chosen);
  });
}

// Columns mean time, so Tab types spaces up to the next multiple of four.
const tabTypes = watchTab(history);
history.onkeydown = (event) => {
  if (event.key !== "Tab" || event.shiftKey || event.ctrlKey || event.altKey || event.isComposing || !tabTypes()) return;
  event.preventDefault();
  history.selectionEnd = history.selectionStart; // selected text moves, and is not replaced
  const column = history.value.slice(0, history.selectionStart).split("\n").at(-1).length;
  document.execCommand("insertText", false, " ".repeat(4 - (column % 4))); // unlike setRangeText, it can be undone
};
file.onchange = async () => {
  const [chosen] = file.files;
  if (!chosen) return;
  file.value = ""; // so that the same file can be chosen again
  if (chosen.size > 512 * 2 ** 20) {
    showNotice("file", `${chosen.name} is larger than the limit of 512 MiB. Record a shorter run.`);
    return;
  }
  try {
    const text = await readText(chosen);
    const unknown = text.search(/[\0\ufffd]/);
    if (unknown >= 0) {
      const line = text.slice(0, unknown).split(/\r\n?|\n/).length;
      showNotice("file", `Line ${line} of ${chosen.name} is not UTF-8 or UTF-16 text. Save the file as UTF-8, and choose it again.`);
      return;
    }
    replaceHistory(text, `Open ${chosen.name}?`);
    showNotice("file", "");
  } catch {
    showNotice("file", `${chosen.name} cannot be read. Choose it again.`);
  }
};
byId("start-over").onclick = () => replaceHistory(draft.template, "Return to the example?");
history.oninput = historyChanged;
form.oninput = ({ target }) => {
  options.get(target)?.save(target.value);
  markOldResult();
};
onStorageChange(() => {
  if (draft.refresh() && !isLong()) history.value = draft.text;
  for (const option of options.values()) option.refresh();
  showOptions();
  markOldResult();
});
addEventListener("beforeunload", (event) => (draft.unsaved || isLongUnsaved) && event.preventDefault());
form.onsubmit = (event) => {
  event.preventDefault();
  start({ files: { "/history": history.value }, act: "browser.runtime.check_history:check_for_page", given: ["/history", chosenOptions()] });
};
enableControls(form);
