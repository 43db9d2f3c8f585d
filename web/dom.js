// Small parts that the whole page uses.

import { element, fill } from './viewer/elements.js';

export { element, fill };
export const byId = (id) => document.getElementById(id);

const SVG_NAMESPACE = 'http://www.w3.org/2000/svg';
const SHAPES = new Set(['svg', 'g', 'title', 'desc', 'line', 'rect', 'path', 'circle', 'polygon', 'polyline', 'text', 'tspan']);

/** The simulator escapes the text in its pictures. As a second defence, only plain shapes are copied into the page. */
export function picture(markup) {
  const copy = (source) => {
    if (source.nodeType === Node.TEXT_NODE) return source.data;
    if (!SHAPES.has(source.localName)) return null;
    const shape = document.createElementNS(SVG_NAMESPACE, source.localName);
    for (const { name, value } of source.attributes) {
      if (!/^(on|xmlns|style$|id$|aria-labelledby$)|href$/i.test(name)) shape.setAttribute(name, value);
    }
    for (const child of source.childNodes) shape.append(copy(child) ?? '');
    return shape;
  };
  return copy(new DOMParser().parseFromString(markup, 'image/svg+xml').documentElement);
}

export function showNotice(text, button) {
  fill(byId('notice'), text, button).hidden = !text;
}

export function announce(text) {
  byId('announcement').textContent = text;
}

/** Copies text, and says on the button whether that worked. Browsers offer the clipboard only to secure origins. */
export async function copyText(button, text) {
  button.dataset.label ??= button.textContent;
  try {
    await navigator.clipboard.writeText(text);
    button.textContent = 'Copied';
  } catch {
    button.textContent = 'Cannot copy';
  }
  announce(button.textContent);
  setTimeout(() => { button.textContent = button.dataset.label; }, 1500);
}

/** `fetchText` returns a promise of the file's content. */
export function saveButton(label, name, fetchText) {
  const save = async () => {
    const text = await fetchText().catch(({ message }) => showNotice(message));
    if (text === undefined) return;
    const href = URL.createObjectURL(new Blob([text], { type: 'application/octet-stream' }));
    element('a', { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 10_000);
  };
  return element('button.small', { onclick: save }, label);
}

/** Shows `tabs`, a list of [name, label], in a tab list. Arrow keys move between them. */
export function showTabs(list, tabs, selected, select) {
  const hadFocus = list.contains(document.activeElement);
  fill(list, tabs.map(([name, label], index) => {
    const onkeydown = ({ key }) => {
      const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
      if (step) select(tabs.at((index + step) % tabs.length)[0]);
    };
    const isSelected = name === selected;
    const attributes = { role: 'tab', 'aria-selected': String(isSelected), tabindex: isSelected ? 0 : -1 };
    return element('button', { ...attributes, onclick: () => select(name), onkeydown }, label);
  }));
  if (hadFocus) list.querySelector('[aria-selected=true]').focus();
}
