// A phone's page: the question, its answers, and whether one's own is counted. Nobody's name, nobody's address.

import { below, found, h, newKey, pause, say } from "./dom.js";
import { ignoreSecondClicks } from "./second_click.js";

const AGAIN_MS = 1_000;
const SILENCE_MS = 25_000; // the master gives a sign of life every ten seconds
const ROUNDS_KEPT = 20;
const letter = (number) => "ABCD"[number];
const memory = {}; // takes the place of localStorage where the browser blocks that
const voter = stored("voter") || newKey();
store("voter", voter);
let now = { id: "", answers: [], open: false };
let pending = null; // the choice that is on its way to the master
let notice = ""; // why the last choice of this round is not counted
let reconnected = false;
let heard = 0;
let source = null;

function stored(key) {
  try {
    return memory[key] ?? localStorage.getItem(key) ?? "";
  } catch {
    return "";
  }
}

function store(key, value) {
  try {
    localStorage.setItem(key, value);
  } catch {
    memory[key] = value;
  }
}

const round = () => (now.token ? `${now.id}.${now.token}` : now.id);

/** The pairs of a round and its confirmed answer, oldest first. The lesson can return to the round of an earlier step. */
const confirmedVotes = () => new Map(stored("confirmed vote").split(",").map((vote) => vote.split(" ")).filter(([id]) => id));

/** The answer that the master has confirmed for this browser in this round, or -1. */
const confirmed = () => Number(confirmedVotes().get(round()) ?? -1);

function setConfirmed(answer) {
  const others = [...confirmedVotes()].filter(([id]) => id !== round()).slice(-ROUNDS_KEPT);
  store("confirmed vote", [...others, ...(answer < 0 ? [] : [[round(), answer]])].map((vote) => vote.join(" ")).join());
}

const chosen = () => pending?.answer ?? confirmed();

function statusText() {
  if (!now.id) return "Wait for the next question.";
  if (pending) return "Sending your vote …";
  const mine = confirmed() < 0 ? "" : letter(confirmed());
  if (now.right != null) return `The right answer is ${letter(now.right)}.${mine && ` You chose ${mine}.`}`;
  if (!now.open) return `${notice}${mine && `You chose ${mine}. `}Look at the projector.`;
  return notice + (mine ? `Your vote for ${mine} is counted. You can change it until voting closes.` : "Choose one answer.");
}

function show() {
  const focused = [...found("answers").children].indexOf(document.activeElement);
  say(found("ask"), now.ask || "What will happen?");
  found("answers").replaceChildren(
    ...now.answers.map((answer, number) => {
      const one = h("button", { role: "radio", "aria-checked": `${number === chosen()}`, disabled: !now.open }, h("b", {}, letter(number)), ` ${answer}${number === now.right ? " ✓" : ""}`);
      one.addEventListener("click", () => choose(number));
      return one;
    }),
  );
  found("answers").children[focused]?.focus();
  say(found("said"), statusText());
}

/** Sends a choice until the master confirms or refuses it, or a newer choice or round replaces it. */
async function choose(answer) {
  const sequence = Math.max(Date.now(), Number(stored("vote sequence")) + 1);
  const query = new URLSearchParams({ ballot: now.id, token: now.token ?? "", voter, answer, sequence });
  const previous = confirmed();
  const request = (pending = { answer });
  let inDoubt = false; // an earlier attempt may have been counted
  store("vote sequence", `${sequence}`);
  setConfirmed(-1); // from here on the master may have either answer
  notice = "";
  show();
  while (pending === request) {
    const reply = await fetch(below(`/vote?${query}`), { method: "POST", signal: AbortSignal.timeout(8_000) }).catch(() => null);
    const body = await reply?.json().catch(() => null);
    if (pending !== request) return;
    if (reply?.ok && body?.id === now.id) {
      // Another tab of this browser may have sent a newer choice in the meantime.
      if (stored("vote sequence") === `${sequence}`) setConfirmed(body.answer);
      pending = null;
    } else if (reply?.status === 409 || !now.open) {
      const refused = reply?.status === 409 && !inDoubt;
      if (refused) setConfirmed(previous);
      if (confirmed() !== answer) notice = refused ? `Your vote for ${letter(answer)} arrived too late. ` : `Voting closed before your vote for ${letter(answer)} was confirmed. `;
      pending = null;
    } else {
      inDoubt = true;
      await pause(AGAIN_MS * (1 + Math.random()));
    }
  }
  if (!pending) show();
}

function connect() {
  source?.close();
  heard = Date.now();
  source = new EventSource("vote/events");
  source.addEventListener("open", () => (reconnected = true));
  source.addEventListener("beat", () => (heard = Date.now()));
  source.addEventListener("snapshot", (event) => {
    heard = Date.now();
    const fresh = JSON.parse(event.data);
    const changed = JSON.stringify(fresh) !== JSON.stringify(now) || !found("answers").childElementCount;
    const before = round();
    now = fresh;
    if (round() !== before) [pending, notice] = [null, ""];
    // This may be a new master, and the old one may have confirmed the vote after it was deposed.
    if (reconnected && now.open && !pending && confirmed() >= 0) choose(confirmed());
    else if (changed) show();
    reconnected = false;
  });
}

ignoreSecondClicks();
addEventListener("storage", () => now.id && show());

// A browser gives up for good where something answered, and not with events: a master that is about to end.
setInterval(() => (source.readyState === EventSource.CLOSED || Date.now() - heard > SILENCE_MS) && connect(), 2_000 + 1_000 * Math.random());
connect();
