// @ts-check
// Helpers for the document. Texts of users are only ever set as text.

/** @typedef {Record<string, string | number | false | undefined>} Attributes */

/**
 * @template {Element} E
 * @param {E} e
 * @param {Attributes} attributes those that are false or undefined are left out
 * @param {(Node | string)[]} children
 */
function fill(e, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) if (value !== undefined && value !== false) e.setAttribute(name, String(value));
  e.append(...children);
  return e;
}

/**
 * make creates an HTML element.
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {(Node | string)[]} children
 */
export function make(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/**
 * shape creates an SVG element.
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {(Node | string)[]} children
 */
export function shape(tag, attributes = {}, ...children) {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

/**
 * element returns the element with an ID, which must be of the given class.
 * @template {Element} E
 * @param {string} id
 * @param {new () => E} kind
 */
export function element(id, kind) {
  const e = document.getElementById(id);
  if (!(e instanceof kind)) throw new Error(`The page has no ${kind.name} with the ID ${id}.`);
  return e;
}

/** @type {WeakMap<Element, {key: string, source?: object}>} */
const drawn = new WeakMap();

/**
 * changed reports whether an element was last drawn for another state, and remembers this one.
 * @param {Element} e
 * @param {unknown} state is compared by value
 * @param {object} [source] is compared by identity
 */
export function changed(e, state, source) {
  const key = JSON.stringify(state), before = drawn.get(e);
  drawn.set(e, { key, source });
  return before?.key !== key || before.source !== source;
}
