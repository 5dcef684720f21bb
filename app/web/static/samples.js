// Something to send where no file is at hand, made here; and a chunk_size that gives every pod its tasks.

import { post, say } from "./dom.js";

const TASKS = 50; // ten for each of five pods: seen as colours, and over in seconds
const LARGEST_CHUNK = 1_000_000; // that the master accepts
const WIDTH = 1500;
const HEIGHT = 1000;
const LINES = 3_000;
const WORDS = "a replica that missed a write is stale and a quorum meets it or the next read is wrong".split(" ");

/** A landscape at dusk, badly exposed: equalizing it is worth it. */
export async function samplePicture() {
  const canvas = Object.assign(document.createElement("canvas"), { width: WIDTH, height: HEIGHT });
  const sheet = canvas.getContext("2d");
  const pixels = sheet.createImageData(WIDTH, HEIGHT);
  for (let x = 0; x < WIDTH; x++) {
    const at = x / HEIGHT;
    const ridge = 0.55 + 0.1 * Math.sin(5 * at) + 0.05 * Math.sin(13 * at + 1) + 0.02 * Math.sin(41 * at);
    const near = 0.75 + 0.07 * Math.sin(3 * at + 2) + 0.02 * Math.sin(29 * at);
    for (let row = 0; row < HEIGHT; row++) {
      const y = row / HEIGHT;
      const sun = Math.exp(-((at - 0.9) ** 2 + (y - 0.4) ** 2) / 0.02);
      const grey = y > near ? 62 + 6 * (y - near) : y > ridge ? 74 + 9 * (y - ridge) : 88 + 12 * (1 - y) + 20 * sun;
      const place = 4 * (row * WIDTH + x);
      pixels.data.fill(grey + 3 * Math.random(), place, place + 3);
      pixels.data[place + 3] = 255;
    }
  }
  sheet.putImageData(pixels, 0, 0);
  const data = await new Promise((done) => canvas.toBlob(done, "image/jpeg", 0.95));
  return new File([data], "dusk.jpg");
}

export function sampleText() {
  const line = (number) => WORDS.map((_, at) => WORDS[(number * 7 + at * at) % WORDS.length]).join(" ");
  return new File([Array.from({ length: LINES }, (_, number) => `${line(number)}\n`).join("")], "words.txt");
}

/** The chunk_size that cuts this file into some fifty tasks; 0 if the file can't be read here. */
export async function chunkSizeFor(file, kind) {
  const rows = await (kind === "equalize" ? heightOf(file) : linesOf(file)).catch(() => 0); // it was edited since
  return Math.min(Math.ceil(rows / TASKS), LARGEST_CHUNK);
}

/** Publishes the chunk_size of an upload that was stored. */
export async function share(size, name) {
  try {
    await post("/config", { chunk_size: size });
    say("config-said", `Published chunk_size ${size} for ${name}`);
  } catch {
    say("config-said", ""); // the job has its own chunk_size, and the panel shows which one ZooKeeper has
  }
}

const linesOf = async (file) => (await file.text()).split("\n").length;

/** In rows; 0 if it can't be read here: the master says what is wrong with it. */
async function heightOf(file) {
  try {
    const image = await createImageBitmap(file);
    const { height } = image;
    image.close();
    return height;
  } catch {
    return tiffHeight(new DataView(await file.arrayBuffer()));
  }
}

/** No browser shows a TIFF: its first directory has the number of rows, as tag 257. */
function tiffHeight(data) {
  try {
    const little = data.getUint16(0) === 0x4949;
    const begin = data.getUint32(4, little);
    for (let entry = begin + 2; entry < begin + 2 + 12 * data.getUint16(begin, little); entry += 12) {
      if (data.getUint16(entry, little) !== 257) continue;
      return data.getUint16(entry + 2, little) === 3 ? data.getUint16(entry + 8, little) : data.getUint32(entry + 8, little);
    }
  } catch {
    // Too short: no TIFF.
  }
  return 0;
}
