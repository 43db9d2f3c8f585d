// The viewer of a run, for the pages of `trace` and `report` and for the playground. It holds the cursor, the window and the filters.

import { Diagram, arrow, fullHeight } from './diagram.js';
import { button, element, fill, input, shape } from './elements.js';
import { listenForGestures } from './gestures.js';
import { Inspector } from './inspector.js';
import { Network } from './network.js';
import { GROUP, Run, withLookOf } from './run.js';
import { Scene } from './scene.js';
import { Search } from './search.js';
import { ALIGNED_LANES_MAX, stateTable } from './states.js';
import { clamp, countBefore, formatTime, parseTime } from './time.js';
import { readView, writeView } from './view.js';

/** @import { Bill, Cursor, Message, RunData, Step, Violation } from './run.js' */
/**
 * @typedef {object} Host
 * @property {(operation: number) => Promise<Bill>} bill
 * @property {(from: number) => Promise<import('./run.js').Recording>} [states] For a time that the budget of the trace did not reach.
 * @property {import('./inspector.js').Steer} [steer]
 * @property {(time: number) => void} lacks Called for a moment that the trace does not have.
 * @property {() => void} moved Called whenever `view` may have changed.
 */

const PLAY_INTERVAL_MS = 600;
/** In the view of the network, a typical message travels for this long. */
const FLIGHT_MS = 900;
/** A run with at most so many main steps opens at its start. */
const SMALL_RUN_STEPS = 400;
/** The room below the picture, for the buttons, the step's sentence and its first messages. */
const INSPECTOR_HEIGHT = 130;
const STATES_HEADING_HEIGHT = 34;
const PICTURE_HEIGHT_MIN = 230;
const SLIDER_POSITIONS = 10_000;
const HELP = '← → step · ↑ ↓ other node · Space play · n network · + − or Ctrl and wheel zoom · drag to move · / search';

export class Viewer {
  /** @type {Cursor} */
  cursor = { index: -1, time: 0, step: undefined };
  /** @type {import('./scene.js').Filters} */
  filters = { isSelective: true, shortensIdle: true, nodes: '', hidden: new Set(), steeredAt: [] };
  #window = [0, 1];
  /** The view that needs no address. It belongs to the first run. */
  #openingView = '';
  /** The nodes of the lanes, in the order that the run has by itself. */
  #ownOrder = '';
  #selectedNode = 0;
  /** @type {Diagram | undefined} */
  #diagram;
  /** @type {Network | undefined} */
  #network;
  #showsNetwork = false;
  /** Of the picture. Steering does not change it, so the buttons below stay in place. */
  #size = [0, 0];
  #glideFrame = 0;
  /** @type {Message | undefined} */
  #message;
  /** @type {Bill | undefined} */
  #bill;
  #billedOperation = NaN;
  #isPlaying = false;
  #stepTimer = 0;
  #statesTimer = 0;
  /** @type {Run | undefined} */
  #fetchingFor;

  #picture = shape('svg', { 'aria-hidden': 'true' });
  #overlay = shape('svg.overlay', { 'aria-hidden': 'true' });
  #labels = shape('svg', { 'aria-hidden': 'true' });
  stage = element('div.stage', { tabindex: 0, role: 'application', 'aria-label': `Picture of the run: ${HELP}` }, this.#picture, this.#overlay, this.#labels);
  #states = element('div.states', { tabindex: 0, role: 'region', 'aria-label': 'State of each node' });
  #play = button('Play', () => this.#setPlaying(!this.#isPlaying));
  #viewSwitch = button('Network', () => { this.showsNetwork = !this.showsNetwork; });
  #zoomButtons = [button('−', () => this.#zoom(1.6), 'Zoom out'), button('+', () => this.#zoom(0.6), 'Zoom in'), button('Whole run', () => this.#zoom(Infinity))];
  #failure = button('Violation', () => this.#returnToViolation());
  #slider = input('Position in the run', { type: 'range', max: SLIDER_POSITIONS });
  #time = input('Time', { size: 10 });
  #position = element('output');
  #violationRow = element('div.row.violations');
  #filterRow = element('div.row.filters');
  #note = element('p.note');
  #billText = element('pre', { tabindex: 0, role: 'region', 'aria-label': 'Bill' });
  #billBox = element('div.bill', { hidden: true }, button('Close the bill', () => this.#closeBill()), this.#billText);
  #search = new Search((step) => this.select(step), () => this.host.moved());

  /**
   * @param {RunData} data
   * @param {Host} host
   */
  constructor(data, host, steeredAt = this.filters.steeredAt) {
    this.host = host;
    this.filters.steeredAt = steeredAt;
    this.scene = new Scene(new Run(data), this.filters);
    this.inspector = new Inspector({ steer: host.steer, selectNode: (node) => this.#selectNode(node), showBill: ({ id }) => this.#showBill(id) });
    // With steering, the first screen has no room for the search.
    const finders = [this.#search.field, this.#failure];
    const details = host.steer ? [this.inspector.node, this.#billBox, element('div.row', finders), this.#search.node] : [this.#search.node, this.inspector.node, this.#billBox];
    this.node = element('div.viewer', { onkeydown: (/** @type {KeyboardEvent} */ event) => this.#press(event) },
      element('div.row.transport', button('←', () => this.#step(-1), 'Previous step'), this.#play, button('→', () => this.#step(1), 'Next step'),
        this.#slider, this.#time, this.#position, this.#zoomButtons, this.#viewSwitch, !host.steer && finders),
      element('div.board', this.stage, this.#states), details, this.#violationRow, this.#filterRow, this.#note);
    this.#viewSwitch.ariaPressed = 'false';
    this.#listen();
    this.#adopt(data);
    this.#open();
    this.#openingView = this.view;
  }

  get run() {
    return this.scene.run;
  }

  get showsNetwork() {
    return this.#showsNetwork;
  }

  set showsNetwork(isOn) {
    this.#showsNetwork = isOn;
    this.#viewSwitch.ariaPressed = String(isOn);
    for (const zoom of this.#zoomButtons) zoom.toggleAttribute('disabled', isOn);
    this.#setPlaying(this.#isPlaying);
    this.#draw();
  }

  /** All that the reader has chosen, as the fields of an address. Empty for the view in which the run opens. */
  get view() {
    const { cursor: { time, step }, run: { messages, data: { lanes } }, filters, showsNetwork } = this, order = lanes.map(({ node }) => node);
    const text = writeView({
      period: this.#period, time, step: step?.index ?? NaN, node: this.#selectedNode, message: this.#message ? messages.indexOf(this.#message) : NaN,
      bill: this.#billedOperation, search: this.#search.words, showsNetwork, order: String(order) === this.#ownOrder ? [] : order, filters,
    });
    return text === this.#openingView ? '' : text;
  }

  /** The text may come from another run, so whatever this one lacks is ignored. */
  set view(text) {
    const { period, time, step, node, message, bill, search, showsNetwork, order, filters } = readView(text), { steps, messages, data } = this.run;
    if (order.length) data.lanes = data.lanes.toSorted((one, other) => order.indexOf(one.node) - order.indexOf(other.node));
    this.filter(filters);
    this.#showFilters();
    this.showsNetwork = showsNetwork;
    this.#search.words = search;
    if (steps[step]?.at === time) this.select(steps[step]);
    else if (time >= 0) this.goTo(time);
    this.#choose({ node: data.lanes.find((lane) => lane.node === node)?.node, message: messages[message] });
    if (period[1] > period[0]) this.#period = period;
    if (bill >= 0) this.#showBill(bill);
    else this.#closeBill();
  }

  /** The times at the edges of the window. */
  get #period() {
    return this.#window.map((place) => this.scene.scale.time(place));
  }

  set #period(times) {
    this.#setWindow(times.map((time) => this.scene.scale.place(time)));
  }

  /** @type {(data: RunData, steeredAt: number[], time?: number) => void} Shows another future of the same run, from the same moment. */
  replace(data, steeredAt, time = this.cursor.time) {
    const [[from], [first, last], { step }, node] = [this.#period, this.#window, this.cursor, this.#selectedNode];
    const delaysInSight = (last - first) / (this.run.data.typicalDelay || 1);
    this.filters.steeredAt = steeredAt;
    this.scene = new Scene(new Run(withLookOf(data, this.run.data)), this.filters);
    this.#openingView = '';
    this.#adopt(data);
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
    const period = this.#period;
    this.scene = new Scene(this.run, Object.assign(this.filters, changes));
    if (!this.#filterRow.contains(document.activeElement)) this.#showFilters();
    this.#period = period;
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

  /** @type {(time: number, violation?: Violation) => void} Goes to the moment of a mark, from where the keys go on. */
  reveal(time, violation = this.run.violations.find(({ at }) => at === time)) {
    if (!this.run.hasMoment(time)) return this.host.lacks(time);
    this.#setPlaying(false);
    if (violation?.step) this.select(violation.step);
    else this.goTo(time);
    this.stage.focus({ preventScroll: true });
    this.stage.scrollIntoView({ block: 'nearest' });
  }

  /** @param {RunData} data As it came, in its own order of lanes. */
  #adopt(data) {
    const { violations } = this.run;
    this.#ownOrder = String(data.lanes.map(({ node }) => node));
    this.#message = this.#network = this.#diagram = undefined;
    this.#setPlaying(false);
    this.#closeBill();
    this.#failure.hidden = !violations.length;
    this.#violationRow.hidden = violations.length < 2;
    fill(this.#violationRow, 'Violated:', violations.map((one) => button(`${one.check} at ${formatTime(one.at, 4)}`, () => this.reveal(one.at, one))));
    this.#states.classList.toggle('bare', !this.run.hasState);
    this.inspector.open(this.run);
    this.#search.open(this.run);
    this.#showFilters();
  }

  #open() {
    const { opening, lanes, start, end, isPartial } = this.run.data, { steps } = this.scene;
    const violation = this.run.violations.find(({ at }) => this.run.hasMoment(at));
    const from = !violation && !isPartial && steps.length <= SMALL_RUN_STEPS ? start : opening.from;
    this.#selectedNode = Math.min(...lanes.map(({ node }) => node));
    this.#period = [from, opening.until];
    const first = violation ? violation.step : steps.find(({ at }) => at >= (this.filters.steeredAt.at(-1) ?? from));
    if (first) this.select(first);
    else this.#moveTo(this.run.cursorAt(clamp(violation?.at ?? from, start, end)));
  }

  #returnToViolation() {
    this.#open();
    const [first] = this.run.violations;
    if (first) this.reveal(first.at, first);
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
    this.#drawSelection();
    this.#showDetails();
  }

  /** @param {{ node?: number, message?: Message }} target A message must stand still to be steered. */
  #choose({ node = this.#selectedNode, message }) {
    if (message) this.#setPlaying(false);
    this.#message = message;
    this.#selectNode(node);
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
    clearInterval(this.#stepTimer);
    cancelAnimationFrame(this.#glideFrame);
    this.#isPlaying = isPlaying;
    fill(this.#play, isPlaying ? 'Pause' : 'Play');
    if (!isPlaying) return;
    if (this.#showsNetwork && !matchMedia('(prefers-reduced-motion: reduce)').matches) this.#glide(performance.now());
    else this.#stepTimer = setInterval(() => this.#step(1), PLAY_INTERVAL_MS);
  }

  /** @param {number} previousMs Advances the clock with each frame. The details change only with a step. */
  #glide(previousMs) {
    this.#glideFrame = requestAnimationFrame((nowMs) => {
      const { run, scene: { scale }, cursor: { time, index } } = this;
      // A hidden tab gets no frames.
      const advance = (clamp(nowMs - previousMs, 0, 100) / FLIGHT_MS) * (run.data.typicalDelay || 1);
      if (time >= run.data.end || !this.node.isConnected) return this.#setPlaying(false);
      this.#glide(nowMs);
      this.cursor = run.cursorAt(Math.max(scale.time(scale.place(time) + advance), time + 1));
      if (this.cursor.index !== index) return this.#moveTo(this.cursor);
      this.#drawSelection();
      this.#showClock();
      this.inspector.controls.show(run, this.cursor, this.#selectedNode);
    });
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
    const { scene } = this, [width, height] = this.#size, { isPartial, start, end } = this.run.data;
    if (!width) return;
    this.#diagram = this.#showsNetwork ? undefined : new Diagram(scene, this.#window, width, height);
    if (!this.#showsNetwork) this.#network = undefined;
    else if (this.#network?.scene !== scene) this.#network = new Network(scene, width, height);
    const gap = this.#diagram?.gap ?? 0;
    this.node.style.setProperty('--lane', `${gap}px`);
    this.node.style.setProperty('--lines', String(clamp(Math.floor((gap - 4) / 14), 1, 3)));
    this.#states.classList.toggle('level', scene.lanes.length <= ALIGNED_LANES_MAX && gap >= (this.run.hasLogs ? 38 : 18));
    fill(this.#picture, this.#diagram?.shapes);
    fill(this.#labels, this.#diagram?.labels.shapes);
    const [from, until] = this.#period;
    const [all, shown] = [this.run, this.scene].map(({ steps }) => countBefore(steps, ({ at }) => at <= until) - countBefore(steps, ({ at }) => at < from));
    const limits = [this.#diagram?.note, all > shown && `The filters hide ${all - shown} of the ${all} steps of this period.`, isPartial && `The trace covers ${formatTime(start, 4)} to ${formatTime(end, 4)}.`].filter(Boolean).join(' ');
    fill(this.#note, limits && element('b', `${limits} `), this.#diagram?.hasFaintArrows && 'Faint messages change no state. ', HELP);
    this.#drawSelection();
  }

  #drawSelection() {
    fill(this.#overlay, this.#network?.draw(this.cursor, this.#selectedNode, this.#message), this.#diagram?.selection(this.cursor, this.#message, this.#bill));
    if (this.#diagram ?? this.#network) this.host.moved();
  }

  #showClock() {
    const { scene: { scale }, cursor: { time } } = this;
    this.#slider.valueAsNumber = (scale.place(time) / scale.length) * SLIDER_POSITIONS;
    this.#slider.ariaValueText = this.#time.value = formatTime(time);
  }

  #showDetails() {
    const { scene, cursor } = this;
    const remedy = this.host.states ? 'Reading the states…' : `This page lacks the states at this time; trace the run with --from ${Math.floor(cursor.time / 1e6)}ms.`;
    fill(this.#states, !this.run.isRecorded(cursor, GROUP.declared) ? element('p.empty', remedy)
      : stateTable(scene, cursor, this.#selectedNode, this.#states.clientWidth || 400, (node) => this.#selectNode(node)));
    const row = this.#states.matches('.level') ? null : this.#states.querySelector('.selected');
    if (row instanceof HTMLElement) this.#states.scrollTop = clamp(this.#states.scrollTop, row.offsetTop + row.offsetHeight - this.#states.clientHeight, row.offsetTop - 34);
    clearTimeout(this.#statesTimer);
    if (!this.run.isRecorded(cursor, GROUP.private)) this.#statesTimer = setTimeout(() => this.#fetchStates(), 100);
    this.#showClock();
    fill(this.#position, `step ${countBefore(scene.steps, ({ index }) => index <= cursor.index)} of ${scene.steps.length}`);
    this.inspector.show(this.run, cursor, this.#selectedNode, this.#message);
    this.#search.follow(cursor.index);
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
      const withdrawn = sent.filter(({ loss }) => loss === 'cancelled').length, lost = sent.filter(({ loss }) => loss).length - withdrawn;
      const counts = [sent.length, lost && `${lost} lost`, withdrawn && `${withdrawn} withdrawn`].filter(Boolean).join(', ');
      return sent.length > 0 && option(`${kind.name} ${counts}`, !hidden.has(kind.name), (isOn) => {
        hidden[isOn ? 'delete' : 'add'](kind.name);
        this.filter({});
      }, shape('svg', { width: 32, height: 12, 'aria-hidden': 'true' }, arrow(kind, [1, 6, 30, 6])));
    });
    fill(this.#filterRow, kinds,
      option('only the main steps', isSelective, (isOn) => this.filter({ isSelective: isOn })),
      option('shorten idle periods', shortensIdle, (isOn) => this.filter({ shortensIdle: isOn })),
      input('Lanes', { value: nodes, size: 16, placeholder: 'nodes, as in 0,3-5', oninput: ({ target }) => this.filter({ nodes: target.value }) }));
  }

  /** @param {number} id Of an operation. */
  async #showBill(id) {
    this.#billedOperation = id;
    const pending = { text: `Finding the critical path of operation ${id}…`, path: [] };
    this.#setBill(pending);
    const bill = await this.host.bill(id).catch(({ message }) => ({ text: message, path: [] }));
    if (this.#bill !== pending) return;
    this.#setBill(bill);
    this.#billBox.scrollIntoView({ block: 'nearest' });
  }

  #closeBill() {
    this.#billedOperation = NaN;
    this.#setBill(undefined);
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
    this.#time.onfocus = () => this.#setPlaying(false);
    this.#time.onchange = () => {
      const time = parseTime(this.#time.value);
      this.#time.setCustomValidity(time >= 0 ? '' : 'Write a time such as 20 ms or 1.5 s.');
      // Other outputs cut a time off after its microseconds.
      const meant = time % 1e6 > 0 && this.run.steps.find(({ at }) => at >= time && at < time + 1000);
      if (this.#time.reportValidity()) this.goTo(meant ? meant.at : time);
    };
    listenForGestures(this.stage, {
      pan: (pixels) => this.#setWindow(this.#window.map((place) => place + placeAt(pixels) - placeAt(0))),
      zoom: (factor, x) => this.#diagram && this.#zoom(factor, placeAt(x)),
      hover: (x, y) => {
        const { step, message = this.#network?.targetAt(x, y).message, operation } = this.#diagram?.targetAt(x, y) ?? {};
        this.stage.title = step ? this.run.describe(step) : message ? `${this.run.describeMessage(message)}\n${message.content}` : operation?.text ?? '';
      },
      tap: (x, y) => {
        if (this.#network) return this.#choose(this.#network.targetAt(x, y));
        const { message, step = message?.sender, operation } = this.#diagram?.targetAt(x, y) ?? {};
        if (step) return this.select(step, message);
        if (operation) return this.#showBill(operation.id);
        if (x > (this.#diagram?.left ?? 0)) this.goTo(this.scene.scale.time(placeAt(x)));
        this.#selectNode(this.#diagram?.nodeAt(y) ?? this.#selectedNode);
      },
    });
    // Drawing changes the height of the stage, so it must not happen within the observer's call.
    const observer = new ResizeObserver(() => requestAnimationFrame(() => this.#fit()));
    observer.observe(this.stage);
    observer.observe(this.node.appendChild(element('div.window-height')));
  }

  /** Sizes the picture so that the first screen ends below the buttons. A viewer far down its page gets a screen of its own. */
  #fit() {
    const width = this.stage.clientWidth;
    let { top } = this.stage.getBoundingClientRect();
    for (let parent = this.node.parentElement; parent; parent = parent.parentElement) top += parent.scrollTop;
    const areStatesBelow = this.#states.offsetLeft === this.stage.offsetLeft;
    const statesHeight = areStatesBelow ? (this.run.hasLogs ? 38 : 20) * this.run.data.lanes.length + STATES_HEADING_HEIGHT : 0;
    const room = innerHeight - (top > 0.6 * innerHeight ? 50 : top) - INSPECTOR_HEIGHT - statesHeight;
    const height = Math.floor(clamp(room, PICTURE_HEIGHT_MIN, fullHeight(this.run.data.lanes.length)));
    if (!width || (width === this.#size[0] && height === this.#size[1])) return;
    this.#size = [width, height];
    this.#network = undefined;
    this.node.style.setProperty('--picture', `${height}px`);
    this.#draw();
    this.#showDetails();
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
      '+': () => this.#zoom(0.6), '=': () => this.#zoom(0.6), '-': () => this.#zoom(1.6), 0: () => this.#zoom(Infinity), v: () => this.#returnToViolation(),
      n: () => this.#viewSwitch.click(), '/': () => this.#search.field.focus(), Escape: () => this.#closeBill(), ' ': () => this.#setPlaying(!this.#isPlaying),
    };
    const listens = target === this.stage || target === this.#slider || (target instanceof HTMLButtonElement && key !== ' ')
      || (key === 'Escape' && target !== this.#search.field);
    if (!listens || event.ctrlKey || event.metaKey || event.altKey || !actions[key]) return;
    event.preventDefault();
    actions[key]();
  }
}
