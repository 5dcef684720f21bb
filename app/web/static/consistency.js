// The copies of the configuration, and the ACK trail of an upload.

import { badge, byLetter, found, h, ms, post, put, say, undone } from "./dom.js";

let typed = false; // and not yet published: what a person has typed stays

export function wireConfiguration() {
  found("chunk").addEventListener("input", () => { typed = true; });
  found("publish").addEventListener("submit", (event) => {
    event.preventDefault();
    publish(Number(found("chunk").value));
  });
}

/** The error, if there was one. */
export async function publish(size) {
  try {
    await post("/config", { chunk_size: size });
    typed = false;
    say("config-said", `published chunk_size ${size}`);
  } catch (error) {
    say("config-said", undone(error));
    return error;
  }
}

/** Each pod's copy, and how long after the write it reported it. A pod out of reach keeps its own. */
export function showConfiguration({ pods, away, config }) {
  if (!config) return;
  const input = found("chunk");
  if (!typed && document.activeElement !== input) input.value = config.chunk_size ?? "";
  const all = [...pods, ...away].sort((a, b) => byLetter(a.pod, b.pod));
  put("copies", ...all.map((pod) => {
    const has = pod.config_version != null && pod.config_version >= config.version;
    const gone = away.includes(pod);
    const still = `still has ${pod.chunk_size ? `chunk_size ${pod.chunk_size}` : "an older one"}`;
    const words = gone ? `${has ? "" : `still ${pod.chunk_size ?? "older"}, `}out of reach` : !has ? still : pod.lag_ms == null ? "has it" : `has it after ${pod.lag_ms} ms`;
    return h("li", { class: `${has ? "" : "old"}${gone ? " away" : ""}`, title: `${pod.pod} ${still}` }, badge(pod.pod), h("span", "heard", pod.pod), h("span", "words", words));
  }));
  say("config-now", config.error ? `Not applied: ${config.error}` : `ZooKeeper has ${config.chunk_size}`);
}

// -- the ACK trail: four lanes (the user, the primary, ZooKeeper, the backup), time runs down --

const STEPS = [
  // lane from, lane to, step, words
  [1, 2, "copied", (t) => `${t.primary} has it on its disk`],
  [2, 3, "published", (t) => `creates /jobs/${t.job.slice(0, 8)}…`],
  [3, 4, "copying", (t) => `${t.backup} hears, copies, syncs`],
  [4, 3, "acking", () => "creates backup_ack"],
  [3, 2, "acknowledged", () => "hears the ACK, and counts it"],
  [2, 3, "decided", (t) => `outcome${t.ms.committed != null ? ": committed" : t.ms.aborted != null ? ": aborted" : ""}`],
  [2, 1, "answered", (t) => (t.ms.aborted != null ? "503: not stored" : "200: two disks had it")],
];

let shown = null; // the last trail

/** `leader`: who leads now. A trail of a former master stays until there is another one. */
export function showTrail(trail, leader) {
  if (trail && (trail.job !== shown?.job || trail.primary === leader)) shown = trail; // its heir knows less of it
  if (!shown) {
    put("lanes", h("p", "quiet", "No upload yet (since this page opened, or this master took over)."));
    return;
  }
  const t = shown;
  const decided = t.ms.committed ?? t.ms.aborted;
  const at = { ...t.ms, decided, answered: decided ?? t.ms.known };
  const former = leader && leader !== t.primary;
  const open = former ? "not seen" : decided != null ? "never came" : t.ms.known != null ? "by an earlier attempt" : "waiting";
  const heads = h("li", "heads", h("span", "way", h("i", {}, "you"), badge(t.primary), h("i", {}, "ZK"), t.backup ? badge(t.backup) : h("i", {}, "–")));
  const steps = STEPS.map(([from, to, step, words]) => {
    const seen = ["copying", "acking"].includes(step) ? t.ms.acknowledged != null : at[step] != null;
    const store = step === "acking" ? t.store_ms?.acknowledged : step === "decided" ? t.store_ms?.decided : null;
    const when = [step !== "answered" && at[step] != null ? ms(at[step]) : "", store != null ? `ZooKeeper's clock: +${store} ms` : ""].filter(Boolean).join(" · ");
    return h("li", { class: !seen && "open" }, h("span", "way", h("b", `${from < to ? "right" : "left"} lane${Math.min(from, to)}`)),
      h("span", "what", words(t)), h("span", "when", when || (seen ? "" : open)));
  });
  put("lanes", h("ol", "steps", heads, ...steps));
  say("trail-said", former ? `of the former master, ${t.primary}` : "ACK trail, latest upload");
}
