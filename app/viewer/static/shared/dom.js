// This module creates the elements of both views. Text from a run is only ever set as text, so it cannot become markup.

export const ICONS = {
  play: "M8 5v14l11-7z",
  pause: "M6 5h4v14H6zm8 0h4v14h-4z",
  previous: "M15.4 6.4 14 5l-7 7 7 7 1.4-1.4L9.8 12z",
  next: "M8.6 6.4 10 5l7 7-7 7-1.4-1.4 5.6-5.6z",
  zoomOut: "M5 11h14v2H5z",
  zoomIn: "M5 11h6V5h2v6h6v2h-6v6h-2v-6H5z",
  close: "M6.4 5 5 6.4 10.6 12 5 17.6 6.4 19l5.6-5.6 5.6 5.6 1.4-1.4-5.6-5.6L19 6.4 17.6 5 12 10.6z",
};

/** @type {Map<string, string>} A diagram has hundreds of elements, but few different class lists. */
const prefixedClasses = new Map();

/**
 * Create an HTML element.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} classes Class names without the prefix "replay-".
 * @param {(Node | string)[]} children
 */
export function html(tag, classes = "", ...children) {
  const element = document.createElement(tag);
  if (classes) element.className = prefixed(classes);
  element.append(...children);
  return element;
}

/**
 * Keep a browser from translating an element that shows a name or a user's data.
 * @template {HTMLElement} Shown
 * @param {Shown} element
 */
export function untranslated(element) {
  element.translate = false;
  return element;
}

/**
 * Create an SVG element.
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} classes Class names without the prefix "replay-".
 * @param {Record<string, string | number>} attributes
 * @param {(Node | string)[]} children
 */
export function svg(tag, classes = "", attributes = {}, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  if (classes) element.setAttribute("class", prefixed(classes));
  for (const name in attributes) {
    const value = attributes[name];
    element.setAttribute(name, typeof value === "number" ? String(Math.round(value * 10) / 10) : value);
  }
  if (children.length) element.append(...children);
  return element;
}

/**
 * Return an element of timeline.html.
 * @param {string} id
 */
export function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/**
 * Return the outcome of a verdict with its sign, such as "✓ held".
 * @param {string} outcome
 */
export function outcomeText(outcome) {
  return `${outcome === "held" ? "✓" : outcome === "violated" ? "✗" : "?"} ${outcome}`;
}

/** @param {string} classes */
export function prefixed(classes) {
  let names = prefixedClasses.get(classes);
  if (names === undefined) prefixedClasses.set(classes, (names = classes.trim().replace(/\S+/g, "replay-$&")));
  return names;
}

/**
 * Create a button. A button that shows an icon has `label` as its accessible name.
 * @param {string} label
 * @param {() => void} action
 * @param {string} [iconPath] A path in a square of 24 units.
 */
export function button(label, action, iconPath) {
  const element = html("button", iconPath ? "button icon" : "button", iconPath ? icon(iconPath) : label);
  element.type = "button";
  if (iconPath) element.ariaLabel = element.title = label;
  // A page that ignores the second click of a double click still lets a reader step and zoom quickly.
  element.toggleAttribute("data-repeats", [ICONS.previous, ICONS.next, ICONS.zoomIn, ICONS.zoomOut].includes(iconPath ?? ""));
  element.addEventListener("click", action);
  return element;
}

/** @param {string} path */
export function icon(path) {
  return svg("svg", "", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", "", { d: path }));
}

/**
 * @param {number} value
 * @param {number} least
 * @param {number} most
 */
export function clamp(value, least, most) {
  return Math.min(Math.max(value, least), most);
}
