// Protects the page from markup in foreign text: an `html` template escapes every value, except other `html` templates.
class Markup {
  constructor(text) {
    this.text = text;
  }
}

const shown = new WeakMap();

export function html(parts, ...values) {
  return new Markup(String.raw({ raw: parts }, ...values.map(escaped)));
}

function escaped(value) {
  if (value instanceof Markup) return value.text;
  if (Array.isArray(value)) return value.map(escaped).join('');
  if (value === undefined || value === null || value === false) return '';
  return String(value).replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

/**
 * Shows markup in an element. Does nothing if the markup is the same as before. The security policy of the page
 * forbids styles in markup, so they are in `data-css`.
 */
export function put(element, markup) {
  if (shown.get(element) === markup.text) return;
  shown.set(element, markup.text);
  element.innerHTML = markup.text;
  for (const styled of element.querySelectorAll('[data-css]')) styled.style.cssText = styled.dataset.css;
}

/** True while somebody uses the keyboard in this element. Then it must not be drawn again. */
export const isInUse = (element) => element.querySelector(':focus-visible') !== null;

/** When a session ends, this body leaves the document. Answers that come later are drawn where nobody sees them. */
const body = globalThis.document?.body;

/** @type {(id: string) => HTMLElement} */
export const byId = (id) => body.querySelector(`#${id}`);

/** Null if the browser lets pages store nothing. @param {'localStorage' | 'sessionStorage'} name */
export function storage(name) {
  try {
    return window[name];
  } catch {
    return null;
  }
}
