// This module shows notices in the element `#notices` at the top of a page.

/**
 * Shows a notice as plain text. It replaces the previous notice on the same topic.
 * @param {string} topic for example "startup", "link" or "storage"
 * @param {string} text an empty text removes the notice
 */
export function showNotice(topic, text) {
  const id = `notice-${topic}`;
  const previous = document.getElementById(id);
  if (previous?.dataset.text === text) return; // a screen reader would read it again
  previous?.remove();
  if (!text) return;
  const notice = Object.assign(document.createElement("p"), { id, textContent: text });
  notice.dataset.text = text; // a browser may translate the shown text
  document.getElementById("notices")?.append(notice);
}

/**
 * Sets a form field to the value that the page's address asks for. If the field does not accept the value, as with an
 * outdated link, the field keeps its default and a notice says so.
 * @param {HTMLInputElement | HTMLSelectElement} field
 * @returns {boolean} false if the address asks for a value that the field does not accept
 */
export function fillFromAddress(field) {
  const wanted = new URLSearchParams(location.search).get(field.name);
  if (wanted === null) return true;
  const fallback = field.value;
  field.value = wanted;
  if (field.value === wanted && !(field instanceof HTMLSelectElement && field.selectedIndex < 0)) return true;
  field.value = fallback;
  const replacement = fallback ? `"${fallback}"` : "the default";
  showNotice(`link-${field.name}`, `This link asks for ${field.name} "${wanted}", which this site does not have. \
The link may be outdated. The page opened with ${replacement} instead.`);
  return false;
}
