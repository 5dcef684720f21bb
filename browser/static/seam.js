// The seam between the laboratory's page and its workers: whatever that page asks of its host, the workers in this
// browser answer. Nothing is kept here, so the browser may end this at any time, and start it again.

const BELOW = new URL(registration.scope).pathname;
const LAB_PAGE = /\/laboratory(\.html)?$/i; // some hosts remove ".html" from addresses, and some ignore case
const TIMEOUT_MS = 10_000;
const CLOSED = "The laboratory's page is closed: open laboratory.html again.";
const INTRODUCTION = `Five workers (pods) split an uploaded file among themselves and combine their results, which is \
called MapReduce, and they keep their data with this course's protocols: the master is the primary, and each worker holds a replica.`;

addEventListener("install", () => skipWaiting());
addEventListener("activate", (event) => event.waitUntil(clients.claim()));
addEventListener("fetch", (event) => {
  const url = new URL(event.request.url);
  if (url.origin === location.origin && url.pathname.startsWith(BELOW)) event.respondWith(answer(event.request, url));
  else if (url.origin === location.origin) event.respondWith(siteFile(url));
});

/** The frame is outside the control of sw.js, so without a connection the site's files are looked up in its cache. */
async function siteFile(url) {
  const cacheName = `course-site:${new URL("../..", registration.scope).pathname}`;
  // A file that an unfinished update has stored comes later in the cache than the file of the complete version.
  const stored = await caches.match(url, { cacheName, ignoreSearch: true, ignoreVary: true }).catch(() => undefined);
  if (!stored) return fetch(url, { cache: "no-cache" });
  return fetch(url, { cache: "no-cache", signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => stored);
}

/** Of the pages that are open one has the workers, and answers. */
async function answer(request, url) {
  const all = await clients.matchAll({ type: "window", includeUncontrolled: true });
  const open = all.filter((one) => LAB_PAGE.test(new URL(one.url).pathname));
  if (!open.length) return new Response(CLOSED, { status: 503 });
  const path = `/${url.pathname.slice(BELOW.length)}${url.search}`;
  const sent = path === "/upload" ? new Response(await decoded(await request.formData())) : request;
  const headers = [...request.headers].filter(([name]) => name !== "content-type");
  const type = sent.headers.get("content-type");
  if (type) headers.push(["content-type", type]);
  const body = new Uint8Array(await sent.arrayBuffer());
  return new Promise((resolve) => {
    for (const one of open) {
      const { port1: port, port2: theirs } = new MessageChannel();
      one.postMessage({ method: request.method, path, headers, body, port: theirs }, [theirs]);
      receive(port, request.signal).then((found) => resolve(shown(found, path)), () => resolve(Response.error()));
    }
  });
}

/** What comes through a port: status and headers, then a stream. */
function receive(port, signal) {
  return new Promise((resolve, broken) => {
    let into;
    const gone = () => port.postMessage("gone");
    const stream = new ReadableStream({ start: (controller) => (into = controller), cancel: gone });
    signal.addEventListener("abort", gone);
    port.onmessage = ({ data: [kind, ...given] }) => {
      if (kind === "head") resolve({ stream, status: parseInt(given[0]), headers: new Headers(given[1]) });
      else if (kind === "part") into.enqueue(given[0]);
      else if (kind === "end") into.close();
      else {
        into.error(new TypeError("the connection broke"));
        broken();
      }
    };
  });
}

/** Adds the lab's clock, the course's style and name, and a sentence for students who have not met MapReduce. */
function asCoursePage(page) {
  return page
    .replace("<script", '<script src="../clock.js"></script>\n<script')
    .replace("</head>", '<link rel="stylesheet" href="../lab_frame.css">\n</head>')
    .replaceAll("MapReduce replication lab", "The lab")
    .replace('<div id="lesson-words"', `<p id="introduction" role="note">${INTRODUCTION}</p>$&`);
}

/** As the page needs it: in a frame, with the laboratory's clock, and pictures as this browser shows them. */
async function shown({ stream, status, headers }, path) {
  const policy = headers.get("content-security-policy");
  if (policy) headers.set("content-security-policy", policy.replace("frame-ancestors 'none'", "frame-ancestors 'self'"));
  if (path === "/") {
    const page = await new Response(stream).text();
    headers.delete("content-length");
    return new Response(asCoursePage(page), { status, headers });
  }
  if (status === 200 && headers.get("content-type") === "image/png") {
    headers.delete("content-length");
    return new Response(await asPng(await new Response(stream).bytes()), { status, headers });
  }
  return new Response([204, 304].includes(status) ? null : stream, { status, headers });
}

/** The form, with its picture as grey levels (PGM): this browser can read it, Python without packages can't. */
async function decoded(form) {
  const file = form.get("image");
  const image = await createImageBitmap(file).catch(() => null); // no picture: as it is
  if (image) {
    const { width, height } = image;
    const sheet = new OffscreenCanvas(width, height).getContext("2d");
    sheet.drawImage(image, 0, 0);
    const { data } = sheet.getImageData(0, 0, width, height);
    const grey = Uint8Array.from({ length: width * height }, (_, at) =>
      Math.round(0.299 * data[4 * at] + 0.587 * data[4 * at + 1] + 0.114 * data[4 * at + 2]));
    const isOpaque = grey.every((_, at) => data[4 * at + 3] === 255);
    const pixels = isOpaque ? grey : Uint16Array.from(grey, (level, at) => level | (data[4 * at + 3] << 8));
    form.set("image", new File([`${isOpaque ? "P5" : "PA"}\n${width} ${height}\n255\n`, pixels], file.name));
  }
  return form;
}

async function asPng(bytes) {
  const [kind, size] = new TextDecoder().decode(bytes.subarray(0, 40)).split("\n");
  const [width, height] = size.split(" ").map(Number);
  const channels = kind === "PA" ? 2 : 1;
  const samples = bytes.subarray(-width * height * channels);
  const pixels = new Uint32Array(width * height);
  for (let at = 0; at < pixels.length; at++) {
    pixels[at] = ((channels === 2 ? samples[2 * at + 1] : 255) << 24) | (samples[channels * at] * 0x010101);
  }
  const sheet = new OffscreenCanvas(width, height);
  sheet.getContext("2d").putImageData(new ImageData(new Uint8ClampedArray(pixels.buffer), width, height), 0, 0);
  return sheet.convertToBlob({ type: "image/png" });
}
