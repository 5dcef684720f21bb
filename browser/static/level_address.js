// This module reads and writes the address of a game: game.html?level=ID&r=1&w=1&protocol=correct&moves=MOVE,MOVE

/**
 * @typedef {object} Level an entry of levels.json (browser/build/levels.py)
 * @property {string} id
 * @property {string} correct_id the id that opens it on the correct protocol, or ""
 * @property {string} chapter
 * @property {string} title
 * @property {string} protocol
 * @property {string} goal
 * @property {string} hint
 * @property {string} why
 * @property {{caption: string, line: string, place: string, address?: string}} [code] the line that makes the difference
 * @property {string} stops
 * @property {string[]} [numbers] the vectors that the board shows
 * @property {object | null} attack the rules under which it runs a student's code
 * @property {Record<string, string>} tells what the page says after a tap
 * @property {boolean} impossible
 * @property {boolean} sizes whether the player chooses R and W
 * @property {Record<string, string>} graphs the file of each variant
 *
 * @typedef {object} Place
 * @property {Level} level
 * @property {string} variant a key of the level's graphs
 * @property {string[]} moves
 */

/**
 * Returns the game that an address asks for. The address's own text is never repeated.
 * @param {string} search
 * @param {Level[]} levels
 * @param {(level: Level) => boolean} isWon
 * @returns {Place & {refusal: string}} with a sentence if a part of the address had to be ignored
 */
export function readAddress(search, levels, isWon) {
  const asked = new URLSearchParams(search);
  const inChapter = levels.filter(({ chapter }) => chapter === asked.get("chapter"));
  const candidates = inChapter.length ? inChapter : levels.filter(({ chapter }) => chapter !== "opening");
  const merged = levels.find(({ correct_id: id }) => id && id === asked.get("level"));
  const named = merged ?? levels.find(({ id }) => id === asked.get("level"));
  const level = named ?? candidates.find((one) => !isWon(one)) ?? candidates[0];
  const fresh = { level, variant: level.sizes ? "2,2" : "main", moves: [] };
  if (!named) {
    const isUnknown = asked.has("level") || asked.has("moves") || (asked.has("chapter") && !inChapter.length);
    return { ...fresh, refusal: isUnknown ? "This link names no level of this site, so another level has opened." : "" };
  }
  const sizes = asked.has("r") || asked.has("w") ? `${asked.get("r") ?? 2},${asked.get("w") ?? 2}` : null;
  const variant = merged ? "correct" : (asked.get("protocol") ?? sizes ?? fresh.variant);
  if (!Object.hasOwn(level.graphs, variant)) {
    return { ...fresh, refusal: "This link asks for a protocol that the level does not have, so the level starts afresh." };
  }
  const moves = asked.get("moves");
  return { level, variant, moves: moves ? moves.split(",") : [], refusal: "" };
}

/**
 * @param {Place} place
 * @returns {string} the part of the address after "game.html"
 */
export function writeAddress({ level, variant, moves }) {
  const asked = new URLSearchParams({ level: level.id });
  if (variant === "correct") asked.set("protocol", variant);
  else if (level.sizes) variant.split(",").forEach((size, index) => asked.set("rw"[index], size));
  if (moves.length) asked.set("moves", moves.join(","));
  return `?${asked}`.replaceAll("%2C", ",");
}
