// The dialog that lists scenarios or lessons.

import { byId, element, fill } from './dom.js';

/** `groups` is a list of [heading, choices], and a choice has `name`, `summary` and `choose()`. */
export function openPicker(prompt, groups) {
  const [dialog, search, list] = ['picker', 'search', 'choices'].map(byId);
  const button = ({ name, summary, choose }) => {
    const onclick = () => {
      dialog.close();
      choose();
    };
    return element('button', { onclick }, element('b', name), element('span', summary));
  };
  search.oninput = () => {
    const words = search.value.toLowerCase().split(/\s+/);
    const matches = ({ name, summary }) => words.every((word) => `${name} ${summary}`.toLowerCase().includes(word));
    const found = groups.map(([heading, choices]) => [heading, choices.filter(matches)]).filter(([, choices]) => choices.length);
    const sections = found.map(([heading, choices]) => element('section', element('h2', heading), element('div', choices.map(button))));
    fill(list, sections.length ? sections : element('p.empty', 'Nothing matches.'));
  };
  dialog.onkeydown = (event) => {
    const stops = [search, ...list.querySelectorAll('button')];
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) stops[stops.indexOf(document.activeElement) + step]?.focus();
    else if (event.key === 'Enter' && event.target === search) stops[1]?.click();
    else return;
    event.preventDefault();
  };
  dialog.onclick = ({ target }) => target === dialog && dialog.close();
  byId('close-picker').onclick = () => dialog.close();
  Object.assign(search, { value: '', placeholder: prompt });
  search.oninput();
  dialog.showModal();
  list.scrollTop = 0;
}
