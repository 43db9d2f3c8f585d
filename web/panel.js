// The left side of the page: the heading, the lesson, the controls, the text, and the list of changes.

import { suggestionsOf, taskOf } from './commands.js';
import { Controls } from './controls.js';
import { byId, element, fill, showTabs } from './dom.js';
import { showProblems, showText } from './editor.js';
import { showLesson } from './lesson.js';

export const keyOf = (override) => override.split('=')[0].trim();

export class Panel {
  #library;
  #actions;
  #controls;
  #lessonKey;
  #state;

  /** `actions` has `change(fields)`, `discard(notice, fields)`, `override(key, value)`, `run(fields)` and `open(lessonName, step)`. */
  constructor(library, actions) {
    this.#library = library;
    this.#actions = actions;
    this.#controls = new Controls(byId('controls'), actions.override);
  }

  show(state) {
    if (state.scenario !== this.#state?.scenario) this.#controls.clear();
    this.#state = state;
    const builtIn = this.#library.scenarios.get(state.scenario);
    const lesson = this.#library.lessons.find(({ name }) => name === state.lesson);
    const hasScenario = Boolean(builtIn) || state.text !== undefined;
    const tabs = [lesson && ['lesson', 'Lesson'], hasScenario && ['controls', 'Controls'], hasScenario && ['text', 'Text']].filter(Boolean);
    const [selected] = tabs.find(([name]) => name === state.panel) ?? tabs[0];
    showTabs(byId('panel-tabs'), tabs, selected, (panel) => this.#actions.change({ panel }));
    for (const name of ['lesson', 'controls', 'text']) byId(name).hidden = name !== selected;
    byId('main').dataset.panel = selected;
    if (lesson) this.#showLesson(lesson, state.step);
    else if (builtIn) this.#showHeading(state.scenario, builtIn.summary, builtIn.teaches, builtIn.text);
    else if (!byId('eyebrow').textContent) this.#showHeading('scenario', 'A shared scenario');
    const text = state.text ?? builtIn?.text;
    byId('source').readOnly = text === undefined;
    showText(text ?? '');
    this.#showChanges(state, builtIn);
  }

  /** Shows what the simulator found in the text. */
  showScenario({ name, summary, teaches, controls }) {
    const { lesson, scenario, text } = this.#state;
    const original = this.#library.scenarios.get(scenario)?.text ?? '';
    if (!lesson) this.#showHeading(text === undefined ? scenario : `${scenario ?? name}, edited`, summary || name, teaches, text ?? original);
    const suggestions = suggestionsOf(original);
    const suggestion = ({ set, seed, note }) => {
      const onclick = () => this.#suggest({ set, seed });
      return element('button', { onclick }, note && element('span', note), element('code', set.join('  ')));
    };
    this.#controls.show(scenario, controls, suggestions.length > 0 && element('div.suggestions', element('h2', 'Try this'), suggestions.map(suggestion)));
    showProblems([]);
  }

  #suggest(fields) {
    if (this.#state.set.length) this.#actions.discard('The suggestion has replaced your settings.', fields);
    else this.#actions.change(fields);
  }

  /** What a scenario teaches would give away the answer to its task, so it is folded then. */
  #showHeading(eyebrow, title, teaches, text = '') {
    const task = taskOf(text), open = byId('teaches').querySelector('details')?.open && byId('eyebrow').textContent === eyebrow;
    fill(byId('eyebrow'), eyebrow);
    fill(byId('title'), title);
    fill(byId('task'), task);
    fill(byId('teaches'), task && teaches ? element('details', { open: open || null }, element('summary', 'What this shows'), teaches) : teaches);
    document.title = `${this.#state.lesson ? title : eyebrow} · quorate playground`;
  }

  #showLesson(lesson, stepText) {
    this.#showHeading('course', lesson.title);
    const step = Math.min(Math.max(parseInt(stepText) || 1, 1), lesson.steps.length);
    const key = `${lesson.name} ${step}`;
    // Drawing the same step again would close the answers that the reader has opened.
    if (key !== this.#lessonKey) showLesson(byId('lesson'), this.#library.lessons, lesson, step, this.#actions);
    this.#lessonKey = key;
  }

  #showChanges({ set, text, steer }, builtIn) {
    const chip = (label, fields) => {
      const onclick = () => this.#actions.discard(`Removed ${label}.`, fields);
      return element('button', { onclick, 'aria-label': `Remove ${label}`, title: `Remove ${label}` }, element('span', label), '×');
    };
    fill(byId('changes'),
      builtIn && text !== undefined && chip('edited text', { text: undefined }),
      steer?.length > 0 && chip('all steering', { steer: [] }),
      set.map((override) => chip(override, { set: set.filter((other) => keyOf(other) !== keyOf(override)) })));
  }
}
