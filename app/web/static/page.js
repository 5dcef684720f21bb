// Brings each event of the master to the panel that shows it.

import { showConfiguration, showTrail, wireConfiguration } from "./consistency.js";
import { click, explained, found, h, say, shortName } from "./dom.js";
import { Faults } from "./faults.js";
import { Job } from "./job.js";
import { Lesson } from "./lesson.js";
import { Logs } from "./logs.js";
import { Pods } from "./pods.js";
import { ask, convicted, dial, load, resumeLoad, showBench, showObject, wireQuorum } from "./quorum.js";
import { ignoreSecondClicks } from "./second_click.js";
import { Stream } from "./stream.js";
import { Strip } from "./strip.js";

const NEWS_MS = 20_000;

const pods = new Pods();
const job = new Job(pods);
const faults = new Faults(pods);
const strip = new Strip();
let master = null;
let lostAt = null;
let told = null; // the last news of the pods
let fading;

const here = () => `Connected to the master, ${shortName(master)}`;

/** How long there was no master, in ms, if that is known. A master that is cut off keeps its connection to this page. */
function failoverTime(former, events) {
  const terms = events.filter(({ kind }) => kind === "leader");
  const tookOver = terms.findLast(({ pod }, at) => pod === master && terms[at - 1]?.pod === former)?.at;
  const harm = faults.harms.get(former);
  const began = ["cut", "crash"].includes(harm?.fault) ? harm.at : lostAt && strip.lost;
  return began && began < tookOver ? tookOver - began : null;
}

function connected(words, awayMs = lostAt && Date.now() - lostAt) {
  document.body.classList.remove("lost");
  const away = awayMs ? ` (after ${(awayMs / 1000).toFixed(1)} s)` : "";
  lostAt = null;
  say("connection", words + away);
  job.pictured = ""; // its pictures may have been lost on the way
  clearTimeout(fading);
  fading = setTimeout(() => lostAt ?? say("connection", here()), NEWS_MS); // then it is no news
}

function showPods(news) {
  if (!news) return;
  if (told?.epoch.number >= news.epoch.number && told.epoch.at < news.epoch.at) location.reload(); // it is another cluster's
  told = news;
  pods.show(told);
  faults.paint();
  strip.show([...told.pods, ...told.away]);
  showConfiguration(told);
  job.paintSoon();
}

function showRegisters(bench) {
  lesson.offer(bench);
  showBench(bench);
}

const stream = new Stream({
  snapshot(all) {
    const before = master;
    master = all.pod;
    found("bench").classList.add("known");
    showPods(all.pods);
    job.reset(all.jobs, all.tasks, all.kinds);
    showObject(all.object);
    showTrail(all.trail, master);
    strip.reset(all, before === master);
    const changed = before && before !== master;
    const withoutMaster = changed ? failoverTime(before, all.strip) : null;
    faults.show(all.classroom?.harms);
    if (changed) resumeLoad();
    lesson.take(all.classroom?.lesson);
    lesson.renew();
    lesson.answers.take(all.classroom?.ballot);
    showRegisters(all.classroom?.bench);
    if (changed) connected(`Failover: ${shortName(master)} is the new master`, withoutMaster);
    else connected(here());
  },
  resumed() {
    strip.lost = 0;
    lesson.renew();
    showPods(told); // nothing has changed, or it follows
    connected(here());
  },
  job: (news) => job.take(news),
  tasks: (news) => job.takeTasks(news),
  pods: showPods,
  object: showObject,
  trail: (news) => showTrail(news, master),
  strip: (news) => strip.take(news),
  harms: (news) => faults.show(news),
  bench: showRegisters,
  lesson(news) {
    lesson.take(news);
    if (document.hidden) stream.seen(); // another page may have taken control
  },
  isNeeded: () => lesson.open && lesson.leads,
  ballot: (news) => lesson.answers.take(news),
  log: (news) => logs.take(news),
  lost(why) {
    document.body.classList.add("lost");
    if (!lostAt) [lostAt, strip.lost] = [Date.now(), strip.now];
    pods.silent(master);
    job.paintSoon();
    say("connection", `No connection to the master${master ? `, ${shortName(master)}` : ""}. Reconnecting${why ? ` (${why})` : " …"}`);
  },
});
const logs = new Logs((shown) => stream.show(shown));

const LARGE = "large"; // also once it is loaded again
function enlarge(large) {
  document.documentElement.classList.toggle("large", large);
  found("projector").setAttribute("aria-pressed", large);
  sessionStorage.setItem(LARGE, large);
}
click("projector", () => enlarge(sessionStorage.getItem(LARGE) !== "true"));
enlarge(sessionStorage.getItem(LARGE) === "true");
for (const word of document.querySelectorAll("dfn")) word.replaceWith(...explained(word.dataset.word));

// A click on a panel fills the screen with it; another one, or Escape, goes back.
const panels = document.querySelectorAll("#bench > section");
const fill = (panel) => panels.forEach((one) => one.classList.toggle("whole", one === panel && !one.classList.contains("whole")));
for (const panel of panels) {
  panel.append(h("p", "last-known", "Last known state"), h("button", { class: "link fill", "aria-label": "Show this panel in full screen, or leave full screen" }, "⤢"));
  click(panel, ({ target }) => {
    const own = target.closest("a, button, dfn, form, input, select, label, pre, #strip-lanes");
    if ((!own || own.classList.contains("fill")) && getSelection().isCollapsed) fill(panel);
  });
}
document.addEventListener("keydown", ({ key }) => key === "Escape" && fill(null));

// Where a class may only look: `make lab OPTIONS=--share`.
document.documentElement.classList.toggle("look", location.search === "?look");
ignoreSecondClicks();
wireConfiguration();
wireQuorum();
const lesson = new Lesson({ pods, job, faults, ask, convicted, dial, load });
stream.open();
