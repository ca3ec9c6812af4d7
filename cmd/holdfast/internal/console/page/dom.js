// @ts-check

/** @param {string} id */
export const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * make returns an element. Text stays text, whatever it contains.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {string} className
 * @param {...(Node | string | number)} content
 */
export function make(tag, className, ...content) {
  const e = document.createElement(tag);
  if (className) e.className = className;
  e.append(...content.map((c) => (c instanceof Node ? c : String(c))));
  return e;
}

/**
 * heading returns a header cell of a table.
 * @param {'row' | 'col'} scope
 * @param {string | number} text
 */
export function heading(scope, text, className = '') {
  return Object.assign(make('th', className, text), { scope });
}

/**
 * withCode puts the parts of a text that are in backticks into code elements.
 * @param {string} text
 */
export function withCode(text) {
  return text.split('`').map((part, i) => (i % 2 ? make('code', '', part) : part));
}

/** @type {Map<string, string>} the data that each part of the page shows, as JSON */
const shown = new Map();

/**
 * fill replaces the content of an element if its data has changed, so that selected text stays
 * selected.
 * @template T
 * @param {string} id
 * @param {T} data
 * @param {(data: T) => (Node | string)[]} elements
 */
export function fill(id, data, elements) {
  const text = JSON.stringify(data);
  if (shown.get(id) === text) return;
  shown.set(id, text);
  $(id).replaceChildren(...elements(data));
}

/**
 * @param {string} id
 * @param {string} text
 */
export function fillText(id, text) {
  fill(id, text, () => [text]);
}
