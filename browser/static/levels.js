// This script runs game.html, the Break part of a chapter: its levels, their texts, and the student's progress.

import { withNumbers } from "./board_numbers.js";
import { coloured } from "./board_parts.js";
import { chapters, nextAfter, partLinks, partProgress, replaceIfChanged, showPart } from "./course.js";
import { byId, element, saveFile } from "./dom.js";
import { Game } from "./game.js";
import { moveName } from "./game_sentences.js";
import { readAddress, writeAddress } from "./level_address.js";
import { LevelSource, loadLevelFile } from "./level_source.js";
import { showNotice } from "./notices.js";
import { onProgressChange, readProgress, saveAnswer, saveProgress } from "./progress.js";

/** @typedef {import("./level_address.js").Level} Level */

const N = 3;
const DEFENDED = "The correct protocol has kept its guarantee, as it does in every order of these moves.";

/** @param {Level} one */
function isWon(one) {
  return readProgress(one.chapter, `level-${one.id}`).done;
}

/** @type {Level[]} */
const levels = await loadLevelFile("levels.json");
const asked = readAddress(location.search, levels, isWon);
const { level } = asked;
const siblings = levels.filter(({ chapter }) => chapter === level.chapter);
const chapter = chapters.find(({ id }) => id === level.chapter);
const [r, w] = ["r", "w"].map((id) => /** @type {HTMLSelectElement} */ (byId(id)));
const game = new Game(byId("game"), { onChange });
const skip = game.controls.appendChild(element("a", { class: "button primary" }));
/** @type {Map<string, LevelSource>} */
const sources = new Map();
let variant = asked.variant;
let latestRequest = {};
let isOpening = true; // a win that comes with a link is not the student's own

/** @param {string} name a variant */
async function sourceOf(name) {
  const source = sources.get(name) ?? new LevelSource(await loadLevelFile(level.graphs[name]));
  source.hints = name !== "correct";
  sources.set(name, source);
  return source;
}

/**
 * Plays a variant of the level, with as many of the moves as are possible there.
 * @param {string} name
 * @param {string[]} moves
 * @param {boolean} [isComparison] whether the moves come from a win on another variant
 */
async function begin(name, moves, isComparison = false) {
  const request = (latestRequest = {});
  const source = await sourceOf(name).catch((error) => {
    if (request === latestRequest) showSizes(); // the fields return to the sizes on the board
    throw error;
  });
  if (request !== latestRequest) return;
  showNotice("startup", ""); // about an earlier download
  const isCorrect = name === "correct";
  const previous = sources.get(variant);
  variant = name;
  skip.hidden = !isCorrect;
  byId("protocol").replaceChildren(...coloured(isCorrect ? level.stops : level.protocol));
  if (isCorrect) byId("protocol").prepend(element("strong", {}, "Correct protocol: "));
  showSizes();
  hideSolved();
  const possible = source.possible(moves);
  const canGoOn = (await source.position(possible)).status === "playing";
  const blocked = isComparison && canGoOn && previous && moves.length > possible.length
    && moveName(moves[possible.length], withNumbers((await previous.position(possible)).frame, level.numbers));
  const reach = blocked ? `Your move ${possible.length + 1} (${blocked}) is not possible here.` : "Your moves do not win here.";
  await game.start({
    goal: level.sizes && !isCorrect ? `Choose W and R. ${level.goal}` : level.goal,
    source,
    moves: possible,
    advice: level.hint,
    guided: !levels.some(isWon),
    numbers: level.numbers,
    tells: level.tells,
    wayOut: level.sizes && source.shortestWin < 0 ? "Choose other sizes." : undefined,
    defended: isCorrect ? DEFENDED : "",
    remark: isComparison ? `${reach} ${canGoOn ? "Play on, or try another order." : DEFENDED}` : "",
  }, { animate: isComparison });
}

/**
 * @param {string[]} moves
 * @param {import("./game.js").Position & {text?: string}} position
 */
function onChange(moves, position) {
  hideSolved();
  if (position.status === "won") {
    if (!isOpening) recordWin(position.text);
    const best = sources.get(variant)?.shortestWin;
    const count = `${moves.length} moves${moves.length === best ? "" : ` (${best} suffice)`}`;
    game.settled.then(() => game.position === position && showSolved(`✓ You ${level.stops ? "broke it" : "did it"} in ${count}`));
  } else if (position.status === "lost" && level.impossible) {
    if (!isOpening) recordWin();
    showSolved("✓ No order of these moves reaches the goal");
  }
  history.replaceState(null, "", writeAddress({ level, variant, moves }));
}

/** @param {string} [historyText] */
function recordWin(historyText) {
  saveProgress(level.chapter, `level-${level.id}`, { done: true });
  if (historyText) saveAnswer(`won/${level.id}`, historyText);
  // The part stays done if the chapter later gets another level.
  if (chapter) saveProgress(chapter.id, "break", partProgress(chapter, "break"));
}

/** @param {string} title */
function showSolved(title) {
  byId("solved-title").textContent = title;
  byId("solved").hidden = false;
  byId("level").classList.add("is-solved");
  if (isOpening) return;
  byId("solved-title").focus({ preventScroll: true });
  // In a narrow window the card follows the board, and the controls stay at the window's edge while the page scrolls.
  if (matchMedia("(max-width: 899px)").matches) byId("game").querySelector(".board")?.scrollIntoView();
  if (byId("solved-title").getBoundingClientRect().top > innerHeight * 0.7) byId("solved").scrollIntoView({ block: "nearest" });
}

function hideSolved() {
  if (byId("solved").hidden) return;
  const hadFocus = byId("solved").contains(document.activeElement);
  byId("solved").hidden = true;
  byId("level").classList.remove("is-solved");
  if (hadFocus) game.focus();
}

function showLevels() {
  replaceIfChanged(byId("level-list"), ...siblings.map((one, index) => {
    const label = `Level ${index + 1}: ${one.title}${isWon(one) ? ", won" : ""}`;
    const link = element("a", { href: `game.html?level=${one.id}`, "aria-label": label, title: label }, `${index + 1}`);
    if (isWon(one)) link.append(element("small", {}, "✓"));
    if (one === level) link.setAttribute("aria-current", "page");
    return element("li", {}, link);
  }));
}

/** Draws the replicas between the two quorums, which overlap as little as they can. */
function showSizes() {
  byId("sizes").hidden = !level.sizes || variant === "correct";
  if (byId("sizes").hidden) return;
  [r.value, w.value] = variant.split(",");
  const [reads, writes] = [Number(r.value), Number(w.value)];
  byId("write-quorum").style.gridColumn = `1 / span ${writes}`;
  byId("read-quorum").style.gridColumn = `span ${reads} / -1`;
  for (const [index, replica] of [...byId("quorums").querySelectorAll("i")].entries()) {
    replica.classList.toggle("shared", index < writes && index >= N - reads);
  }
  const sum = reads + writes;
  byId("sum").textContent = `R + W = ${sum} ${sum > N ? "> N: must overlap" : "≤ N: need not overlap"}`;
}

async function save() {
  const text = `# ${level.title}: ${level.goal}\n${await sources.get(variant)?.scenario(game.moves)}`;
  byId("save-help").textContent = saveFile(`${level.id}.txt`, text);
}

function showTexts() {
  const following = siblings[siblings.indexOf(level) + 1];
  const last = chapter ? nextAfter(chapter, "break") : { text: "All chapters", address: "index.html#chapters" };
  const next = following ? { text: "Next level", address: `game.html?level=${following.id}` } : last;
  for (const link of [skip, byId("next-level")]) Object.assign(link, { href: next.address, textContent: next.text });
  byId("next-level").classList.toggle("primary", !level.stops);
  byId("compare").hidden = !level.stops;
  byId("title").textContent = level.title;
  document.title = `Break: ${level.title}`;
  byId("why").replaceChildren(...coloured(level.why));
  if (level.code) {
    byId("code").hidden = false;
    const { caption, line, place, address } = level.code;
    byId("code-caption").replaceChildren(`${caption} (`, address ? element("a", { href: address, translate: "no" }, place) : place, "):");
    byId("code-line").textContent = line;
  }
  showLevels();
  showPart(level.chapter, "break");
}

const more = /** @type {HTMLDialogElement} */ (byId("more"));
byId("open-more").onclick = () => {
  if (chapter) byId("more-parts").replaceChildren(partLinks(chapter, "break"));
  more.showModal();
};
byId("close-more").onclick = () => more.close();
byId("save").onclick = save;
byId("compare").onclick = () => begin("correct", game.moves, true);
r.onchange = w.onchange = () => begin(`${r.value},${w.value}`, []);

showTexts();
onProgressChange(showLevels);
const isPlayable = (await sourceOf(variant)).possible(asked.moves).length === asked.moves.length;
showNotice("link", isPlayable ? asked.refusal : "This link has a move that is not possible, so the level starts afresh.");
byId("level").hidden = false;
await begin(variant, isPlayable ? asked.moves : []);
await game.settled;
isOpening = false;
