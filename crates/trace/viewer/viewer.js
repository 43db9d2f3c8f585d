// The viewer of a run, for the pages of `trace` and `report` and for the playground. It holds the cursor, the window and the filters.

import { Diagram, arrow } from './diagram.js';
import { button, element, fill, input, shape } from './elements.js';
import { listenForGestures } from './gestures.js';
import { Inspector } from './inspector.js';
import { GROUP, Run } from './run.js';
import { Scene } from './scene.js';
import { Search } from './search.js';
import { ALIGNED_LANES_MAX, stateTable } from './states.js';
import { clamp, countBefore, formatTime, parseTime } from './time.js';

/** @import { Bill, Cursor, Message, Operation, RunData, Step } from './run.js' */
/**
 * @typedef {object} Host
 * @property {(operation: number) => Promise<Bill>} bill
 * @property {(from: number) => Promise<import('./run.js').Recording>} [states] For a time that the budget of the trace did not reach.
 * @property {import('./inspector.js').Steer} [steer]
 * @property {() => void} [moved] Called after the cursor, the window or a filter has changed.
 */

const PLAY_INTERVAL_MS = 600;
const SLIDER_POSITIONS = 10_000;
/** A diagram that is narrower than the SVG opens with only a part of its period, unless a typical message keeps this many pixels. */
const FULL_WIDTH = 840;
const DELAY_WIDTH = 14;
const HELP = '← → step · ↑ ↓ other node · Space play · + − or Ctrl and wheel zoom · drag to move · / search';

export class Viewer {
  /** @type {Cursor} */
  cursor = { index: -1, time: 0, step: undefined };
  /** @type {import('./scene.js').Filters} */
  filters = { isSelective: true, shortensIdle: true, nodes: '', hidden: new Set(), steeredAt: [] };
  #window = [0, 1];
  #isFresh = true;
  #selectedNode = 0;
  /** @type {Diagram | undefined} */
  #diagram;
  /** @type {Message | undefined} */
  #message;
  /** @type {Bill | undefined} */
  #bill;
  #player = 0;
  #statesTimer = 0;
  /** @type {Run | undefined} */
  #fetchingFor;

  #picture = shape('svg', { 'aria-hidden': 'true' });
  #overlay = shape('svg.overlay', { 'aria-hidden': 'true' });
  #labels = shape('svg', { 'aria-hidden': 'true' });
  stage = element('div.stage', { tabindex: 0, role: 'application', 'aria-label': `Space-time diagram: ${HELP}` }, this.#picture, this.#overlay, this.#labels);
  #states = element('div.states', { tabindex: 0, role: 'region', 'aria-label': 'State of each node' });
  #play = button('Play', () => this.#setPlaying(!this.#player));
  #failure = button('Violation', () => this.#open());
  #slider = input('Position in the run', { type: 'range', max: SLIDER_POSITIONS });
  #time = input('Time', { size: 10 });
  #position = element('output');
  #filterRow = element('div.row.filters');
  #note = element('p.note');
  #billText = element('pre', { tabindex: 0, role: 'region', 'aria-label': 'Bill' });
  #billBox = element('div.bill', { hidden: true }, button('Close the bill', () => this.#setBill(undefined)), this.#billText);
  #search = new Search((step) => this.select(step));

  /**
   * @param {RunData} data
   * @param {Host} host
   */
  constructor(data, host, steeredAt = this.filters.steeredAt) {
    this.host = host;
    this.filters.steeredAt = steeredAt;
    this.scene = new Scene(new Run(data), this.filters);
    this.inspector = new Inspector({ steer: host.steer, selectNode: (node) => this.#selectNode(node), showBill: (operation) => this.#showBill(operation) });
    this.node = element('div.viewer', { onkeydown: (/** @type {KeyboardEvent} */ event) => this.#press(event) },
      element('div.row.transport', button('←', () => this.#step(-1), 'Previous step'), this.#play, button('→', () => this.#step(1), 'Next step'),
        this.#slider, this.#time, this.#position, button('−', () => this.#zoom(1.6), 'Zoom out'), button('+', () => this.#zoom(0.6), 'Zoom in'),
        button('Whole run', () => this.#zoom(Infinity)), this.#failure, this.#search.field),
      element('div.board', this.stage, this.#states), this.#search.node, this.inspector.node, this.#billBox, this.#filterRow, this.#note);
    this.#listen();
    this.#adopt();
    this.#open();
  }

  get run() {
    return this.scene.run;
  }

  /** The times at the edges of the window. */
  get period() {
    return this.#window.map((place) => this.scene.scale.time(place));
  }

  set period(times) {
    this.#isFresh = false;
    this.#setWindow(times.map((time) => this.scene.scale.place(time)));
  }

  /** @type {(data: RunData, steeredAt: number[], time?: number) => void} Shows another future of the same run, from the same moment. */
  replace(data, steeredAt, time = this.cursor.time) {
    const [[from], [first, last], { step }, node] = [this.period, this.#window, this.cursor, this.#selectedNode];
    const delaysInSight = (last - first) / (this.run.data.typicalDelay || 1);
    this.filters.steeredAt = steeredAt;
    this.scene = new Scene(new Run(data), this.filters);
    this.#adopt();
    const same = this.run.steps[step?.index ?? -1], { scale } = this.scene;
    this.cursor = same?.at === time && same.node === step?.node ? { ...this.cursor, step: same } : this.run.cursorAt(clamp(time, data.start, data.end));
    // At least half of the window shows the new future.
    const span = this.filters.shortensIdle ? Math.max(delaysInSight, 12) * (data.typicalDelay || 1) : last - first;
    const start = clamp(scale.place(from), scale.place(time) - span / 2, scale.place(time));
    this.#setWindow([start, start + span]);
    this.#selectNode(node);
  }

  /** @param {Partial<import('./scene.js').Filters>} changes */
  filter(changes) {
    const { period } = this;
    this.scene = new Scene(this.run, Object.assign(this.filters, changes));
    if (!this.#filterRow.contains(document.activeElement)) this.#showFilters();
    this.period = period;
    this.#showDetails();
  }

  /** @type {(step: Step, message?: Message) => void} */
  select(step, message) {
    if (step.node >= 0 && step.node < this.run.data.replicas) this.#selectedNode = step.node;
    this.#moveTo({ index: step.index, time: step.at, step }, message);
  }

  /** @param {number} time */
  goTo(time) {
    this.#moveTo(this.run.cursorAt(clamp(time, this.run.data.start, this.run.data.end)));
  }

  #adopt() {
    this.#message = this.#diagram = undefined;
    this.#setPlaying(false);
    this.#setBill(undefined);
    this.#failure.hidden = this.run.data.failure === null;
    this.#states.classList.toggle('bare', !this.run.hasState);
    this.inspector.open(this.run);
    this.#search.open(this.run);
    this.#showFilters();
  }

  #open() {
    const { opening, failure, lanes } = this.run.data, { steps } = this.scene;
    this.#selectedNode = Math.min(...lanes.map(({ node }) => node));
    this.#setWindow([opening.from, opening.until].map((time) => this.scene.scale.place(time)));
    const first = this.run.steps[failure ?? -1] ?? steps.find(({ at }) => at >= (this.filters.steeredAt.at(-1) ?? opening.from));
    if (first) this.select(first);
    else this.#moveTo(this.run.cursorAt(opening.from));
  }

  /** @type {(cursor: Cursor, message?: Message) => void} */
  #moveTo(cursor, message) {
    [this.cursor, this.#message] = [cursor, message];
    const [place, [first, last]] = [this.scene.scale.place(cursor.time), this.#window], start = place - (last - first) * (place < first ? 0.75 : 0.25);
    if (place < first || place > last) this.#setWindow([start, start + last - first]);
    else this.#drawSelection();
    this.#showDetails();
  }

  /** @param {number} node */
  #selectNode(node) {
    if (node < this.run.data.replicas) this.#selectedNode = node;
    this.#showDetails();
  }

  /** @param {number} direction */
  #step(direction) {
    const { steps } = this.scene, { index, step } = this.cursor;
    const next = steps[direction > 0 ? countBefore(steps, (one) => one.index <= index) : countBefore(steps, (one) => one.index < index + Number(!step)) - 1];
    if (next) this.select(next);
    if (!next || !this.node.isConnected) this.#setPlaying(false);
  }

  /** @param {boolean} isPlaying */
  #setPlaying(isPlaying) {
    clearInterval(this.#player);
    this.#player = isPlaying ? setInterval(() => this.#step(1), PLAY_INTERVAL_MS) : 0;
    fill(this.#play, isPlaying ? 'Pause' : 'Play');
  }

  /** @param {number[]} window */
  #setWindow([first, last]) {
    const { length } = this.scene.scale, span = clamp(last - first || length, length * 1e-9, length), start = clamp(first || 0, 0, length - span);
    this.#window = [start, start + span];
    this.#draw();
  }

  /** @type {(factor: number, centre?: number) => void} */
  #zoom(factor, centre = clamp(this.scene.scale.place(this.cursor.time), this.#window[0], this.#window[1])) {
    this.#setWindow(this.#window.map((place) => centre + (place - centre) * factor));
  }

  #draw() {
    const width = this.stage.clientWidth, { isPartial, start, end } = this.run.data;
    if (!width) return;
    const diagram = this.#diagram = new Diagram(this.scene, this.#window, width);
    this.node.style.setProperty('--lane', `${diagram.gap}px`);
    this.#states.classList.toggle('level', this.scene.lanes.length <= ALIGNED_LANES_MAX);
    fill(this.#picture, diagram.shapes).setAttribute('height', String(diagram.height));
    fill(this.#labels, diagram.labels.shapes);
    const [from, until] = this.period;
    const [all, shown] = [this.run, this.scene].map(({ steps }) => countBefore(steps, ({ at }) => at <= until) - countBefore(steps, ({ at }) => at < from));
    const limits = [diagram.note, all > shown && `The filters hide ${all - shown} of the ${all} steps of this period.`, isPartial && `The trace covers ${formatTime(start, 4)} to ${formatTime(end, 4)}.`].filter(Boolean).join(' ');
    fill(this.#note, limits && element('b', `${limits} `), HELP);
    this.#drawSelection();
  }

  #drawSelection() {
    fill(this.#overlay, this.#diagram?.selection(this.cursor, this.#message, this.#bill));
    if (this.#diagram) this.host.moved?.();
  }

  #showDetails() {
    const { scene, cursor } = this, hadFocus = this.node.contains(document.activeElement);
    const remedy = this.host.states ? 'Reading the states…' : `This page lacks the states at this time; trace the run with --from ${Math.floor(cursor.time / 1e6)}ms.`;
    fill(this.#states, !this.run.isRecorded(cursor, GROUP.declared) ? element('p.empty', remedy)
      : stateTable(scene, cursor, this.#selectedNode, this.#states.clientWidth || 400, (node) => this.#selectNode(node)));
    clearTimeout(this.#statesTimer);
    if (!this.run.isRecorded(cursor, GROUP.private)) this.#statesTimer = setTimeout(() => this.#fetchStates(), 100);
    this.#slider.valueAsNumber = (scene.scale.place(cursor.time) / scene.scale.length) * SLIDER_POSITIONS;
    this.#slider.ariaValueText = this.#time.value = formatTime(cursor.time);
    fill(this.#position, `step ${countBefore(scene.steps, ({ index }) => index <= cursor.index)} of ${scene.steps.length}`);
    this.inspector.show(this.run, cursor, this.#selectedNode, this.#message);
    this.#search.follow(cursor.index);
    if (hadFocus && !this.node.contains(document.activeElement)) this.stage.focus({ preventScroll: true });
  }

  async #fetchStates() {
    const { run, cursor, host: { states } } = this;
    if (!states || this.#fetchingFor === run) return;
    this.#fetchingFor = run;
    const problem = await states(cursor.time).then((recording) => run.addRecording(recording), ({ message }) => message);
    if (run !== this.run) return;
    // A state that exceeds the budget all by itself must not be asked for again and again.
    if (!problem && run.isRecorded(cursor, GROUP.private)) this.#fetchingFor = undefined;
    else this.host = { ...this.host, states: undefined };
    this.#showDetails();
  }

  #showFilters() {
    const { hidden, isSelective, shortensIdle, nodes } = this.filters, lanes = new Set(this.run.data.lanes.map(({ node }) => node));
    /** @type {(text: string, checked: boolean, change: (isOn: boolean) => void, sample?: Element) => HTMLElement} */
    const option = (text, checked, change, sample) => element('label', input(text, { type: 'checkbox', checked, onchange: ({ target }) => change(target.checked) }), sample, text);
    const kinds = this.run.data.kinds.map((kind) => {
      const sent = this.run.messages.filter((one) => one.kind === kind && !one.isCopy && lanes.has(one.from) && lanes.has(one.to));
      const lost = sent.filter(({ loss }) => loss).length;
      return sent.length > 0 && option(`${kind.name} ${sent.length}${lost ? `, ${lost} lost` : ''}`, !hidden.has(kind.name), (isOn) => {
        hidden[isOn ? 'delete' : 'add'](kind.name);
        this.filter({});
      }, shape('svg', { width: 32, height: 12, 'aria-hidden': 'true' }, arrow(kind, [1, 6, 30, 6])));
    });
    fill(this.#filterRow, kinds,
      option('only the main steps', isSelective, (isOn) => this.filter({ isSelective: isOn })),
      option('shorten idle periods', shortensIdle, (isOn) => this.filter({ shortensIdle: isOn })),
      input('Lanes', { value: nodes, size: 16, placeholder: 'nodes, as in 0,3-5', oninput: ({ target }) => this.filter({ nodes: target.value }) }));
  }

  /** @param {Operation} operation */
  async #showBill({ id }) {
    const pending = { text: `Finding the critical path of operation ${id}…`, path: [] };
    this.#setBill(pending);
    const bill = await this.host.bill(id).catch(({ message }) => ({ text: message, path: [] }));
    if (this.#bill !== pending) return;
    this.#setBill(bill);
    this.#billBox.scrollIntoView({ block: 'nearest' });
  }

  /** @param {Bill | undefined} bill */
  #setBill(bill) {
    this.#bill = bill;
    this.#billBox.hidden = !bill;
    fill(this.#billText, bill?.text);
    this.#drawSelection();
  }

  #listen() {
    /** @param {number} x */
    const placeAt = (x) => this.#diagram?.placeAt(x) ?? 0;
    this.#slider.oninput = () => this.goTo(this.scene.scale.time((this.#slider.valueAsNumber / SLIDER_POSITIONS) * this.scene.scale.length));
    this.#time.onchange = () => {
      const time = parseTime(this.#time.value);
      this.#time.setCustomValidity(time >= 0 ? '' : 'Write a time such as 20 ms or 1.5 s.');
      // Other outputs cut a time off after its microseconds.
      const meant = time % 1e6 > 0 && this.run.steps.find(({ at }) => at >= time && at < time + 1000);
      if (this.#time.reportValidity()) this.goTo(meant ? meant.at : time);
    };
    listenForGestures(this.stage, {
      pan: (pixels) => this.#setWindow(this.#window.map((place) => place + placeAt(pixels) - placeAt(0))),
      zoom: (factor, x) => this.#zoom(factor, placeAt(x)),
      hover: (x, y) => {
        const { step, message, operation } = this.#diagram?.targetAt(x, y) ?? {};
        this.stage.title = step ? this.run.describe(step) : message ? `${this.run.describeMessage(message)}\n${message.content}` : operation?.text ?? '';
      },
      tap: (x, y) => {
        const { message, step = message?.sender, operation } = this.#diagram?.targetAt(x, y) ?? {};
        if (step) return this.select(step, message);
        if (operation) return this.#showBill(operation);
        if (x > (this.#diagram?.left ?? 0)) this.goTo(this.scene.scale.time(placeAt(x)));
        this.#selectNode(this.#diagram?.nodeAt(y) ?? this.#selectedNode);
      },
    });
    // Drawing changes the height of the stage, so it must not happen within the observer's call.
    new ResizeObserver(() => requestAnimationFrame(() => {
      const width = this.stage.clientWidth;
      if (!width || width === this.#diagram?.right) return;
      const neededWidth = (DELAY_WIDTH * (this.#window[1] - this.#window[0])) / (this.run.data.typicalDelay || 1);
      this.#zoom(this.#isFresh ? Math.min(width / Math.min(neededWidth, FULL_WIDTH), 1) : 1);
      this.#isFresh = false;
      this.#showDetails();
    })).observe(this.stage);
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    const { lanes, laneOf, steps } = this.scene, { target, key } = event;
    /** @param {number} by */
    const changeLane = (by) => this.#selectNode(lanes[clamp((laneOf.get(this.#selectedNode) ?? 0) + by, 0, lanes.length - 1)].node);
    /** @type {Record<string, (() => unknown) | undefined>} */
    const actions = {
      ArrowRight: () => this.#step(1), ArrowLeft: () => this.#step(-1), ArrowDown: () => changeLane(1), ArrowUp: () => changeLane(-1),
      Home: () => steps.length && this.select(steps[0]), End: () => steps.length && this.select(steps[steps.length - 1]),
      '+': () => this.#zoom(0.6), '=': () => this.#zoom(0.6), '-': () => this.#zoom(1.6), 0: () => this.#zoom(Infinity), v: () => this.#open(),
      '/': () => this.#search.field.focus(), Escape: () => this.#setBill(undefined), ' ': () => this.#setPlaying(!this.#player),
    };
    const listens = target === this.stage || target === this.#slider || (target instanceof HTMLButtonElement && key !== ' ');
    if (!listens || event.ctrlKey || event.metaKey || event.altKey || !actions[key]) return;
    event.preventDefault();
    actions[key]();
  }
}
