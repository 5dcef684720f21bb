// The copies of the configuration, and the ACK trail of an upload.

import { badge, byLetter, found, h, ms, post, put, say, shortName, undone } from "./dom.js";

let typed = false; // and not yet published: what a person has typed stays
export let chunkSize = null; // ZooKeeper's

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
    say("config-said", `Published chunk_size ${size}`);
  } catch (error) {
    say("config-said", undone(error));
    return error;
  }
}

/** Each pod's copy, and how long after the write it reported it. A pod out of reach keeps its own. */
export function showConfiguration({ pods, away, config }) {
  if (!config) return;
  chunkSize = config.chunk_size;
  const input = found("chunk");
  if (!typed && document.activeElement !== input) input.value = config.chunk_size ?? "";
  const all = [...pods, ...away].sort((a, b) => byLetter(a.pod, b.pod));
  put("copies", ...all.map((pod) => {
    const has = pod.config_version != null && pod.config_version >= config.version;
    const gone = away.includes(pod);
    const still = `still has ${pod.chunk_size ? `chunk_size ${pod.chunk_size}` : "an older value"}`;
    const words = gone ? `${has ? "" : `still ${pod.chunk_size ?? "stale"}, `}un\u00adreachable` : !has ? still : pod.lag_ms == null ? "up to date" : `updated in ${pod.lag_ms} ms`;
    return h("li", { class: `${has ? "" : "old"}${gone ? " away" : ""}`, title: `${pod.pod} ${has ? "has the current value" : still}` }, badge(pod.pod), h("span", "heard", pod.pod), h("span", "words", words));
  }));
  say("config-now", config.error ? `Not applied: ${config.error}` : `ZooKeeper has ${config.chunk_size}`);
}

// -- the ACK trail: four lanes (the user, the primary, ZooKeeper, the backup), time runs down --

const STEPS = [
  // lane from, lane to, step, words
  [1, 2, "copied", (t) => `${shortName(t.primary)} saves the file`],
  [2, 3, "published", (t) => ["primary creates ", h("span", { translate: "no" }, `/jobs/${t.job.slice(0, 4)}…`)]],
  [3, 4, "copying", (t) => `${shortName(t.backup)} saves a copy`],
  [4, 3, "acking", () => "backup sends the ACK"],
  [3, 2, "acknowledged", () => "primary receives the ACK"],
  [2, 3, "decided", (t) => `primary ${t.ms.committed != null ? "commits" : t.ms.aborted != null ? "aborts" : "decides"}`],
  [2, 1, "answered", (t) => (t.ms.aborted != null ? "reply 503: not stored" : "reply 200: stored")],
];

let shown = null; // the last trail

/** `leader`: who leads now. A trail of a former master stays until there is another one. */
export function showTrail(trail, leader) {
  if (trail && (trail.job !== shown?.job || trail.primary === leader)) shown = trail; // its heir knows less of it
  if (!shown) {
    put("lanes", h("p", "quiet", "Upload a file to see how the primary and the backup store it."));
    return;
  }
  const t = shown;
  const decided = t.ms.committed ?? t.ms.aborted;
  const at = { ...t.ms, decided, answered: decided ?? t.ms.known };
  const former = leader && leader !== t.primary;
  const open = former ? "not recorded" : decided != null ? "did not happen" : t.ms.known != null ? "in an earlier attempt" : "waiting";
  const heads = h("li", "heads", h("span", "way", h("i", {}, "you"), badge(t.primary), h("i", { title: "ZooKeeper" }, "ZK"), t.backup ? badge(t.backup) : h("i", {}, "–")));
  const steps = STEPS.map(([from, to, step, words]) => {
    const seen = ["copying", "acking"].includes(step) ? t.ms.acknowledged != null : at[step] != null;
    const store = step === "acking" ? t.store_ms?.acknowledged : step === "decided" ? t.store_ms?.decided : null;
    const when = [step !== "answered" && at[step] != null ? ms(at[step]) : "", store != null ? `ZK clock +${store} ms` : ""].filter(Boolean).join(" · ");
    return h("li", { class: !seen && "open" }, h("span", "way", h("b", `${from < to ? "right" : "left"} lane${Math.min(from, to)}`)),
      h("span", "what", ...[words(t)].flat()), h("span", "when", when || (seen ? "" : open)));
  });
  put("lanes", h("ol", "steps", heads, ...steps));
  say("trail-said", former ? "under an earlier master" : "latest upload");
}
