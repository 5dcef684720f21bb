// This script receives a run's timeline in the sandboxed frame tab/timeline.html (browser/build/timeline_frame.py).
//
// A student's code can write anything in place of the timeline. So the frame takes only the title and the recorded
// history from the message, both as text, and draws them with its own copy of the viewer.

function receiveTimeline(drawTimeline) {
  const heading = document.querySelector("h1");
  const main = document.querySelector("main");
  main.style.display = "none";
  heading.textContent = "Loading the run …";
  addEventListener("message", function receive(event) {
    const isSandboxedFrame = window.origin === "null" && parent !== window;
    if (!isSandboxedFrame || event.source !== parent || event.origin !== location.origin) return;
    removeEventListener("message", receive);
    const page = new DOMParser().parseFromString(event.data, "text/html"); // runs nothing and loads nothing
    const history = page.getElementById("history");
    if (!history) {
      heading.textContent = "This run did not produce a timeline.";
      return;
    }
    heading.textContent = document.title = page.title;
    document.getElementById("history").textContent = history.textContent;
    main.style.display = "";
    drawTimeline();
    new ResizeObserver(() => parent.postMessage({ height: document.body.offsetHeight }, event.origin)).observe(document.body);
  });
}
