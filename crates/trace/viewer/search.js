// Finds steps by their words. For real programs, the same list shows standard error while nothing is searched.

import { button, element, fill, input } from './elements.js';
import { GROUP } from './run.js';
import { clamp, countBefore, formatTime } from './time.js';

/** @import { Run, Step } from './run.js' */

const ROWS_MAX = 60;

export class Search {
  field = input('Search', { type: 'search', placeholder: 'Search, as in: n1 vote' });
  #count = element('output');
  #list = element('div.rows', { tabindex: 0, role: 'region', 'aria-label': 'Steps found' });
  node = element('div.found',
    element('div.row', this.#count, button('Previous match', () => this.#go(-1)), button('Next match', () => this.#go(1))), this.#list);
  /** @type {Run | undefined} */
  #run;
  /** @type {string[] | undefined} */
  #texts;
  /** @type {Step[]} */
  #found = [];
  #index = -1;

  /**
   * @param {(step: Step) => void} select
   * @param {() => void} typed
   */
  constructor(select, typed) {
    this.select = select;
    this.field.oninput = () => {
      this.#find();
      typed();
    };
    this.field.addEventListener('keydown', ({ key, shiftKey }) => key === 'Enter' && this.#go(shiftKey ? -1 : 1));
  }

  get words() {
    return this.field.value;
  }

  set words(text) {
    this.field.value = text;
    this.#find();
  }

  /** @param {Run} run */
  open(run) {
    this.#run = run;
    this.#texts = undefined;
    this.#find();
  }

  /** @param {Step} step */
  #text(step) {
    const run = /** @type {Run} */ (this.#run);
    if (step.log && step.node >= 0 && !this.field.value.trim()) return `${run.name(step.node)}  ${step.log}`;
    const values = step.changesState && !step.log ? run.values({ index: step.index, time: step.at, step }, step.node, GROUP.declared) : [];
    const changes = values.filter(({ old }) => old !== undefined).map(({ name, text }) => `${name} ${text}`);
    const contents = new Set([step.input?.content, ...step.sent.flatMap(({ content, loss, isStalled }) => [content, isStalled && 'stalled', loss && (loss === 'cancelled' ? 'withdrawn' : 'lost')])]);
    return [run.describe(step), ...changes, ...contents].filter(Boolean).join(' · ');
  }

  #find() {
    const { steps } = /** @type {Run} */ (this.#run), words = this.field.value.toLowerCase().match(/"[^"]+"|\S+/g)?.map((word) => word.replace(/^"(.+)"$/, '$1'));
    const texts = words ? this.#texts ??= steps.map((step) => this.#text(step).toLowerCase()) : [];
    this.#found = steps.filter(({ index, node, log }) => words?.every((word) => texts[index].includes(word)) ?? (node >= 0 && log));
    this.node.hidden = !words && !this.#found.length;
    fill(this.#count, `${words ? 'Steps found' : 'Steps that wrote to standard error'}: ${this.#found.length}`);
    this.follow(this.#index);
  }

  /** @param {number} direction */
  #go(direction) {
    const next = countBefore(this.#found, ({ index }) => index < this.#index + Number(direction > 0)) - Number(direction < 0);
    const step = this.#found.at(next % this.#found.length);
    if (step) this.select(step);
  }

  /** @param {number} selected Shows the rows around the step of this index. */
  follow(selected) {
    this.#index = selected;
    if (this.node.hidden) return;
    const position = countBefore(this.#found, ({ index }) => index <= selected) - 1;
    const first = clamp(position - ROWS_MAX / 2, 0, this.#found.length - ROWS_MAX);
    const rows = this.#found.slice(first, first + ROWS_MAX).map((step) =>
      element(step.index === selected ? 'p.selected' : 'p', { onclick: () => this.select(step) }, element('time', formatTime(step.at)), this.#text(step)));
    fill(this.#list, rows).scrollTop = (rows[position - first]?.offsetTop ?? 0) - 40;
  }
}
