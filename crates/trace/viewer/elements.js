// Builds elements. Strings always become text nodes: no page parses HTML, so a user's text cannot become markup.

/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Attributes */

/**
 * @template {Element} Built
 * @param {Built} node
 * @param {string[]} classes
 * @param {unknown[]} content
 */
function build(node, classes, content) {
  node.classList.add(...classes.filter(Boolean));
  const attributes = /** @type {Attributes} */ (content[0]?.constructor === Object ? content.shift() : {});
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') node.addEventListener(name.slice(2), value);
    else if (value != null && value !== false) node.setAttribute(name, String(value));
  }
  return fill(node, content);
}

/**
 * `element('p.note', { title }, 'text', child)`. Null and false children are skipped, and `onclick` and the like are listeners.
 * @param {string} selector
 * @param {...unknown} content
 */
export function element(selector, ...content) {
  const [tag, ...classes] = selector.split('.');
  return build(document.createElement(tag), classes, content);
}

/**
 * Like `element`, within an SVG.
 * @param {string} selector
 * @param {...unknown} content
 */
export function shape(selector, ...content) {
  const [tag, ...classes] = selector.split('.');
  return build(document.createElementNS('http://www.w3.org/2000/svg', tag), classes, content);
}

/**
 * Replaces the children. One that stays is not detached, so it keeps its focus and its scroll position.
 * @template {Element} Parent
 * @param {Parent} node
 * @param {...unknown} content
 */
export function fill(node, ...content) {
  const present = content.flat(Infinity).filter((child) => child != null && child !== false);
  const children = new Set(present.map((child) => (child instanceof Node ? child : new Text(String(child)))));
  for (const old of [...node.childNodes]) if (!children.has(old)) old.remove();
  let next = node.firstChild;
  for (const child of children) {
    if (next && child === next) next = next.nextSibling;
    else node.insertBefore(child, next);
  }
  return node;
}

/** @type {(name: string, attributes: Attributes) => HTMLInputElement} */
export const input = (name, attributes) => build(document.createElement('input'), [], [{ 'aria-label': name, autocomplete: 'off', ...attributes }]);

/** @type {(name: string, attributes?: Attributes) => HTMLSelectElement} */
export const menu = (name, attributes) => build(document.createElement('select'), [], [{ 'aria-label': name, ...attributes }]);

/** @type {(label: string, onclick: () => unknown, name?: string) => HTMLElement} */
export const button = (label, onclick, name) => element('button', { type: 'button', onclick, 'aria-label': name, title: name }, label);
