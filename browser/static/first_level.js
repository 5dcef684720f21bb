// This module lets a visitor play the first level on the first screen. A win leads to the Start button.

import { byId } from "./dom.js";
import { Game } from "./game.js";
import { LevelSource, loadLevelFile } from "./level_source.js";
import { hasProgress, onProgressChange, saveProgress } from "./progress.js";

/** @param {HTMLElement} container */
export async function playFirstLevel(container) {
  /** @type {import("./level_address.js").Level[]} */
  const [level] = await loadLevelFile("levels.json");
  if (!level) return;
  const source = new LevelSource(await loadLevelFile(Object.values(level.graphs)[0]));
  const game = new Game(container, {
    history: false, // chapter 1 introduces its notation
    onChange(_, { status }) {
      if (status !== "won") return;
      game.say(`✓ ${level.title}! ${level.why}`, "good");
      saveProgress(level.chapter, `level-${level.id}`, { done: true });
      const start = byId("start");
      start.focus({ preventScroll: true });
      const fitsWithBoard = start.getBoundingClientRect().bottom - container.getBoundingClientRect().top < innerHeight;
      if (fitsWithBoard) start.scrollIntoView({ block: "nearest" });
    },
  });
  const begin = () => game.start({ goal: level.goal, source, advice: level.hint, guided: true, numbers: level.numbers, tells: level.tells });
  byId("opening-protocol").textContent = level.protocol;
  onProgressChange(() => game.position?.status === "won" && !hasProgress() && begin());
  await begin();
}
