// The demos' page. Its address says what is played: ?demo=hard&seed=7 plays at once.

import { enableControls, showTextChanged } from "./dom.js";
import { fillFromAddress } from "./notices.js";
import { LACKING, Run, switches } from "./run.js";

const EXIT_USAGE = 2;
const form = document.getElementById("options");
const asked = new URLSearchParams(location.search);

const home = document.getElementById("home");
// On index.html this script acts only if the address sets one of the form's fields.
const isShown = !home || [...asked.keys()].some((name) => form.elements.namedItem(name));
let resumeAt = Number(/^#act-(\d+)$/.exec(location.hash)?.[1] ?? 0);

enableControls(form);
if (asked.has("demo")) form.elements.step.checked = false;
let linkIsValid = true;
for (const name of asked.keys()) {
  const field = form.elements.namedItem(name);
  if (field?.type === "checkbox") field.checked = !/^(off|no|false|0)$/i.test(asked.get(name));
  else if (field && !fillFromAddress(field)) linkIsValid = false;
}

function fit() {
  for (const label of form.querySelectorAll("[data-for]")) {
    label.hidden = label.dataset.for !== form.elements.demo.value;
    label.querySelector("input").disabled = label.hidden;
  }
}

// Keeps the current act in the address. After a reload, the run continues without waiting until it reaches that act.
function onWait(act) {
  if (act < resumeAt) return true;
  history.replaceState(null, "", `#act-${act}`);
  return false;
}

// The tour names the options of its command line, for which this page has fields.
function withFieldNames(message) {
  const labelOf = (name) => form.elements.namedItem(name)?.closest("label").textContent.replace(/\s*\(seconds\)|\s+$/g, "").trim();
  return message.replace(/^[^:]*: (argument )?| \(--help .*/g, "").replace("pass --weak", "tick --weak")
    .replace(/\b[nwr]\b/g, (size) => size.toUpperCase())
    .replace(/--([\w-]+)/g, (option, name) => (form.elements.namedItem(name) instanceof HTMLInputElement ? `“${labelOf(name)}”` : option));
}

function versionOfVerdict() {
  const ran = new URLSearchParams(location.search);
  const size = (name) => Number(ran.get(name) ?? form.elements[name].dataset.default);
  if (ran.get("protocol") === "notes") return "Naive version";
  return size("r") + size("w") > size("n") ? "Correct version" : "Version with R + W ≤ N";
}

function onVerdict() {
  const lastVersion = versionOfVerdict();
  for (const [id, version] of [["notes", "Naive version"], ["verdict", lastVersion]]) {
    const line = document.getElementById(id);
    const outcome = /^(?:NAIVE|VERDICT) (held|violated, as expected|violated)?/.exec(line.textContent);
    const [style, label] = {
      held: ["good", `✓ ${version}: no violation found`],
      "violated, as expected": ["good", `✓ ${version}: the checker found the expected violation`],
      violated: ["bad", `✗ ${version}: the checker found a violation`],
    }[outcome?.[1]] ?? ["warn", outcome ? `? ${version}: inconclusive` : "The run did not finish"];
    line.className = line.textContent ? `callout ${style}` : "";
    line.dataset.label = label;
  }
}

if (isShown && home) {
  home.hidden = true;
  document.getElementById("live").hidden = false;
  for (const link of document.querySelectorAll(".site-header nav a")) link.ariaCurrent = link.pathname.endsWith("/demos.html") || null;
}
if (isShown && switches) {
  let replayOrder;
  // Recording slows a run down. So the verdict comes first, and the same seed then runs again for the replay.
  const onResult = ({ status, text }) => {
    if (/^VERDICT /m.test(text)) return run.replay(replayOrder);
    if (status !== EXIT_USAGE || text.trim().includes("\n")) return;
    document.getElementById("verdict").textContent = withFieldNames(text.trim());
    document.getElementById("text").replaceChildren();
    form.querySelector("details").open = true;
  };
  const run = new Run({ onVerdict, onResult, onWait });
  const settings = () => [...new FormData(form)].filter(([name]) => name !== "step").join();
  let settingsOfRun;
  form.oninput = () => {
    fit();
    showTextChanged(settingsOfRun !== undefined && settings() !== settingsOfRun);
  };
  form.onsubmit = (event) => {
    event.preventDefault();
    if (event.submitter) resumeAt = 0;
    settingsOfRun = settings();
    showTextChanged(false);
    const given = [...new FormData(form)].filter(([, value]) => value);
    history.replaceState(null, "", `?${new URLSearchParams(given)}${resumeAt ? location.hash : ""}`);
    const { demo, seed = 0, ...others } = Object.fromEntries(given);
    const options = Object.entries(others).flatMap(([name, value]) => (value === "on" ? [`--${name}`] : [`--${name}`, value]));
    const { script } = form.elements.demo.selectedOptions[0].dataset;
    replayOrder = { act: "browser.runtime.run_command:demo", given: [script, Number(seed), options.filter((option) => option !== "--step")] };
    run.play({ act: "browser.runtime.run_command:demo_without_replay", given: [script, Number(seed), options] });
  };
  fit();
  if (asked.has("demo") && linkIsValid) form.requestSubmit();
} else if (isShown) {
  form.hidden = true;
  document.getElementById("loaded").remove();
  document.getElementById("said").textContent = LACKING;
  document.getElementById("recorded-instead").hidden = false;
  document.getElementById("recorded-link").href = form.elements.demo.selectedOptions[0].dataset.recorded;
}
