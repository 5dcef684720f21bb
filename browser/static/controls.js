// This script sets the rules for the controls of every page. The build bundles it as a classic script, so that it
// also catches a second click that arrives while a page is loading.

import { ignoreSecondClicks } from "../../app/web/static/second_click.js";

ignoreSecondClicks();

// A browser cannot point at an invalid field that is folded away, and would refuse the form without a word.
addEventListener("invalid", ({ target }) => {
  if (target instanceof Element) target.closest("details")?.setAttribute("open", "");
}, { capture: true });
