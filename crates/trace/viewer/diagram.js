// Draws one window of a scene as a space-time diagram. The selection has a layer of its own, so that a step redraws little.

import { shape } from './elements.js';
import { LINE_HEIGHT, Labels, placesBeside, widthOf, wrap } from './labels.js';
import { separates } from './run.js';
import { STATUS_TYPES } from './scene.js';
import { clamp, formatTime } from './time.js';

/** @import { Box } from './labels.js' */
/** @import { Bill, Cursor, Kind, Message, Operation, Period, Step } from './run.js' */
/** @typedef {{ step?: Step, message?: Message, operation?: Operation }} Target */

/** The room for the labels of faults. viewer.css gives the heading of the states the same height. */
const TOP = 34;
const AXIS_HEIGHT = 36;
export const ARROWS_MAX = 800;
const LABELLED_MAX = 160;
export const LABELLED_STALLS_MAX = 12;
export const ROLE_COLOURS = ['#f0e442', '#56b4e9', '#cc79a7'];

/** @type {(line: Box) => string} */
export const segment = ([x1, y1, x2, y2]) => `M${x1.toFixed(1)} ${y1.toFixed(1)}L${x2.toFixed(1)} ${y2.toFixed(1)}`;
/** @type {(x: number, y: number, size: number) => string} */
export const cross = (x, y, size) => segment([x - size, y - size, x + size, y + size]) + segment([x + size, y - size, x - size, y + size]);
/** @type {<Item>(items: Item[], count: number) => Item[]} Keeps at most `count` items, evenly spread. */
export const thinned = (items, count) => items.filter((_, index) => index % Math.ceil(items.length / count) === 0);

/** @type {(kind: Kind, line: Box, message?: Partial<Message>, size?: number, lead?: Box) => Element} `lead` precedes `line`. */
export function arrow({ colour, dashes, isHollow, isOpen }, line, { loss, isCopy, isFaint } = {}, size = 9, lead = undefined) {
  const [x1, y1, x, y] = line, length = Math.hypot(x - x1, y - y1) || 1;
  const [dx, dy] = [((x - x1) / length) * size, ((y - y1) / length) * size];
  const head = `M${x - dx - 0.42 * dy} ${y - dy + 0.42 * dx}L${x} ${y}L${x - dx + 0.42 * dy} ${y - dy - 0.42 * dx}${isOpen ? '' : 'z'}`;
  return shape(isFaint ? 'g.arrow.faint' : 'g.arrow', { color: colour },
    shape('path', { d: (lead ? segment(lead) : '') + segment(line), 'stroke-dasharray': isCopy ? '1 3' : dashes }),
    shape(loss || isOpen ? 'path' : isHollow ? 'path.hollow' : 'path.solid', { d: loss ? cross(x, y, size / 2) : head }));
}

/** @type {(laneCount: number) => number} The height of a diagram that has all the room it can use. */
export const fullHeight = (laneCount) => TOP + AXIS_HEIGHT + clamp(68 * laneCount, 270, 600);

export class Diagram {
  /** @type {Element[]} */
  shapes = [];
  /** @type {(Target & { line: Box })[]} */
  #targets = [];

  /**
   * @param {import('./scene.js').Scene} scene
   * @param {number[]} window The places on the scene's scale at the left and the right edge.
   * @param {number} width
   * @param {number} height
   */
  constructor(scene, window, width, height) {
    const { lanes } = this.scene = scene;
    this.window = window;
    this.gap = (height - TOP - AXIS_HEIGHT) / lanes.length;
    this.left = Math.min(widthOf(lanes.flatMap((lane) => this.#caption(lane))) * 1.1 + 12, width / 3);
    this.right = width;
    this.bottom = TOP + this.gap * lanes.length;
    this.height = height;
    this.from = scene.scale.time(this.placeAt(this.left));
    this.until = scene.scale.time(this.placeAt(width));
    this.labels = new Labels([this.left, 0, width - 2, this.height]);
    const messages = scene.messages.filter((message) => message.sender.at <= this.until && scene.endOf(message) >= this.from);
    const arrows = thinned(messages, ARROWS_MAX).map((message) => ({ message, ...this.#legsOf(message) }));
    this.note = arrows.length < messages.length ? `${arrows.length} of ${messages.length} messages are drawn; zoom in to see all.` : '';
    this.hasFaintArrows = messages.some(({ isFaint }) => isFaint);
    const legs = arrows.flatMap(({ message, line, lead }) => (lead ? [lead, line] : [line]).map((leg) => ({ message, line: leg })));
    this.#targets.push(...legs);
    if (arrows.length <= LABELLED_MAX) this.labels.lines.push(...legs.map(({ line }) => line));
    // Labels get their places in this order.
    const [axis, violations, marks, operations] = [this.#axis(), this.#violations(), this.#marks(), this.#operations()];
    const [roles, partitions, stalls, lines] = [this.#roles(), this.#partitions(), this.#stalls(), this.#lines()];
    if (arrows.length <= LABELLED_MAX && this.gap >= 36) this.#labelMessages(legs);
    const isDense = this.gap < 20 || arrows.length > LABELLED_MAX;
    const drawn = shape(isDense ? 'g.dense' : 'g', arrows.map(({ message, line, lead }) => arrow(message.kind, line, message, isDense ? 4.5 : 9, lead)));
    this.shapes = [shape('g', axis, roles, partitions, stalls, lines, drawn, operations, marks, violations), this.#names()];
  }

  /** @param {number} time */
  x(time) {
    const [first, last] = this.window;
    return this.left + 12 + ((this.scene.scale.place(time) - first) / (last - first)) * (this.right - this.left - 28);
  }

  /** @param {number} x */
  placeAt(x) {
    const [first, last] = this.window;
    return first + ((x - this.left - 12) / (this.right - this.left - 28)) * (last - first);
  }

  /** @param {number} node */
  y(node) {
    return TOP + this.gap * ((this.scene.laneOf.get(node) ?? NaN) + 0.5);
  }

  /** @type {<Item extends Period & { node?: number }>(items: Item[]) => (Item & { x: number, width: number })[]} Those in sight. */
  #bars(items) {
    const shown = items.filter(({ from, until, node }) => until >= this.from && from <= this.until && (node === undefined || this.scene.laneOf.has(node)));
    return shown.map((item) => {
      const x = Math.max(this.x(item.from), this.left);
      return { ...item, x, width: Math.max((item.until > this.scene.run.data.end ? this.right : Math.min(this.x(item.until), this.right)) - x, 1) };
    });
  }

  /** @type {(text: string, bar: { x: number, width: number }, baselines: number[], tone?: string) => boolean} */
  #labelBar(text, { x, width }, baselines, tone) {
    const starts = [...Array.from({ length: clamp(width / 40, 1, 12) }, (_, index) => x + 9 + 40 * index), x - widthOf([text]) - 9];
    return this.labels.add([text], starts.flatMap((start) => baselines.map((baseline) => [start, baseline])), { tone });
  }

  /** @type {(message: Message) => Box} A lost message ends in mid-air, or at the partition that stopped it. So does a pending one. */
  #lineOf(message) {
    const { from, to, sender, loss, endAt, isPending, isStalled } = message, { lanes, run } = this.scene;
    const [x1, y1, x2, y2] = [this.x(sender.at), this.y(from), this.x(this.scene.endOf(message)), this.y(to)];
    let part = loss || isPending ? 1 - (0.3 * this.gap) / Math.abs(y2 - y1) : 1;
    const partition = (loss || (isPending && isStalled)) && run.data.partitions.find((one) => one.from <= endAt && sender.at < one.until && separates(one, from, to));
    for (const { node } of partition ? lanes : []) {
      const wall = (this.y(node) - y1) / (y2 - y1) - this.gap / 2 / Math.abs(y2 - y1);
      if (partition && wall > 0 && separates(partition, from, node)) part = Math.min(part, wall);
    }
    return this.#clipped([x1, y1, x2, y2], part);
  }

  /** @type {(message: Message) => { line: Box, lead?: Box }} A stalled message first runs to the end of its stall's band. */
  #legsOf(message) {
    const { from, to, sender, loss, isPending, endAt } = message, stall = this.scene.run.stallsOf(message).at(-1);
    if (!stall || loss || isPending) return { line: this.#lineOf(message) };
    const bend = [this.x(stall.until), this.#bandY(from, to)], lead = this.#clipped([this.x(sender.at), this.y(from), ...bend]);
    return stall.until > this.scene.run.data.end ? { line: lead } : { lead, line: this.#clipped([...bend, this.x(endAt), this.y(to)]) };
  }

  /** @type {(line: Box, part?: number) => Box} Dashes along a line that runs far outside the picture are slow to draw. */
  #clipped([x1, y1, x2, y2], part = 1) {
    const [first, last] = [this.left, this.right + 20].map((edge) => clamp((edge - x1) / (x2 - x1 || 1e-9), 0, part));
    return [first, last].flatMap((share) => [x1 + (x2 - x1) * share, y1 + (y2 - y1) * share]);
  }

  #axis() {
    const { scale } = this.scene;
    const idle = this.#bars(scale.idlePeriods.map(([from, until]) => ({ from, until }))).filter(({ width }) => width > 6);
    for (const { x, width, from, until } of idle.toSorted((one, other) => other.until - other.from - one.until + one.from)) {
      const text = `+${formatTime(until - from, 2)}`, room = width - widthOf([text]);
      if (room > -16) this.labels.add([text], [[x + room / 2, this.bottom + 11]], { tone: 'idle', isFixed: true });
    }
    const ticks = [];
    for (let x = this.left + 12; x < this.right - 50; x += 110) {
      const wanted = scale.time(this.placeAt(x)), time = idle.find(({ from, until }) => from < wanted && wanted < until)?.until ?? wanted;
      const resolution = Math.max(1, (this.placeAt(8) - this.placeAt(0)));
      const text = formatTime(time, clamp(1 + Math.ceil(Math.log10(Math.max(time, 1) / resolution)), 2, 12));
      if (this.labels.add([text], [[this.x(time) + 3, this.bottom + 29]], { tone: 'soft', isFixed: true })) ticks.push(this.x(time));
    }
    return [idle.map(({ x, width }) => shape('rect.idle', { x, width, y: TOP, height: this.bottom - TOP + 15 })),
      shape('path.grid', { d: ticks.map((x) => segment([x, TOP, x, this.bottom + 31])).join('') })];
  }

  /** @type {(lane: import('./run.js').Lane) => string[]} */
  #caption({ name, role }) {
    return !role ? [name] : this.gap > 30 ? [name, role] : [`${name} ${role}`];
  }

  /** If only some lanes have room for a name, the first of each role has one. */
  #names() {
    const { lanes } = this.scene, stride = Math.ceil(14 / this.gap);
    const firsts = [...new Set(lanes.map(({ role }) => role))].map((role) => lanes.findIndex((lane) => lane.role === role));
    /** @type {number[]} */
    const named = [];
    for (const index of [...firsts, ...lanes.keys()]) if (named.every((other) => Math.abs(other - index) >= stride)) named.push(index);
    return shape('g.names', shape('rect.paper', { width: this.left, height: this.height }), lanes.filter((_, index) => named.includes(index)).map((lane) =>
      this.#caption(lane).map((text, row) => shape(row ? 'text.soft' : 'text.name', { x: 4, y: this.y(lane.node) + 4 + 15 * row }, text))));
  }

  #lines() {
    const lines = this.scene.lanes.map(({ node }) => [this.left, this.y(node), this.right, this.y(node)]);
    const stretches = this.#bars(this.scene.run.data.stretches).map((bar, _, all) => {
      const y = this.y(bar.node), d = segment([bar.x, y, bar.x + bar.width, y]);
      if (bar.status !== 'up') return [shape('path.gap', { d }), shape(`path.${bar.status}`, { d })];
      if (bar.text && this.gap > 30 && all.length <= LABELLED_MAX) this.labels.add([bar.text], [[bar.x + 3, y + 18], [bar.x + 3, y - 8]], { isFixed: true });
      return shape('path', { d, stroke: bar.colour, 'stroke-width': clamp(this.gap / 10, 1.6, 6) });
    });
    this.labels.lines.push(...lines.flatMap(([x1, y, x2]) => [[x1, y - 6, x2, y - 6], [x1, y + 6, x2, y + 6]]));
    return [shape('path.lane', { d: lines.map(segment).join(''), 'stroke-width': clamp(this.gap / 20, 0.4, 1.4) }), stretches];
  }

  #roles() {
    const { data: { roles }, roleNames: names } = this.scene.run, height = Math.min(this.gap * 0.3, 16);
    return thinned(this.#bars(roles), ARROWS_MAX).map((bar, _, all) => {
      const { x, width, node, role, text } = bar, y = this.y(node);
      if (this.gap > 30 && (width > 40 || all.length < 20)) this.#labelBar(text, bar, [y + 21, y - 12], 'soft');
      return shape('rect.role', { x, width, y: y - height / 2, height, rx: 4, fill: ROLE_COLOURS[names.indexOf(role) % ROLE_COLOURS.length] });
    });
  }

  /** The smallest side is tinted, because walls alone would also seem to part the lanes above and below it. */
  #partitions() {
    const nodes = this.scene.lanes.map(({ node }) => node);
    return this.#bars(this.scene.run.data.partitions).map((bar) => {
      const { x, width, sides, text } = bar, [smallest] = sides.toSorted((one, other) => one.length - other.length);
      const walls = nodes.filter((node, index) => separates(bar, node, nodes[index - 1]) || separates(bar, nodes[index - 1], node));
      const lines = [TOP, ...walls.map((node) => this.y(node) - this.gap / 2)].slice(Math.min(walls.length, 1)).map((y) => [x, y, x + width, y]);
      this.labels.add([text], [[x, 28], [x, 13]], { tone: 'alarm' });
      this.labels.lines.push(...lines);
      return [nodes.filter((node) => smallest.includes(node)).map((node) => shape('rect.cut', { x, width, y: this.y(node) - this.gap / 2, height: this.gap })),
        shape('path.wall', { d: lines.map(segment).join('') })];
    });
  }

  /** @type {(sender: number, receiver: number) => number} A stall lies beside its sender, and further out for a further receiver. */
  #bandY(sender, receiver) {
    const lanes = (this.y(receiver) - this.y(sender)) / this.gap;
    return this.y(sender) + this.gap * (0.42 * Math.sign(lanes) - 0.2 / lanes);
  }

  #stalls() {
    const { run, laneOf } = this.scene, bars = this.#bars(run.stalls.filter(({ sender, receiver }) => laneOf.has(sender) && laneOf.has(receiver)));
    return thinned(bars, ARROWS_MAX).map((bar) => {
      const { x, width, sender, receiver } = bar, y = this.#bandY(sender, receiver);
      if (this.gap > 30 && bars.length <= LABELLED_STALLS_MAX) this.#labelBar(`stalled to ${run.name(receiver)}`, bar, [y + 4], 'warning');
      return shape('path.stall', { d: segment([x, y, x + width, y]), 'stroke-width': clamp(this.gap / 14, 1, 5) });
    });
  }

  #operations() {
    const bars = this.#bars(this.scene.operations);
    return thinned(bars, ARROWS_MAX).map((bar) => {
      const { x, width, node, colour, from, hasLabel } = bar, y = this.y(node) - Math.min(this.gap * 0.25, 13);
      this.#targets.push({ operation: bar, line: [x, y, x + width, y] });
      if (width > 20 && this.labels.lines.length < 3 * LABELLED_MAX) this.labels.lines.push([x, y, x + width, y], [x, y, x + width, y]);
      if (hasLabel && bars.length <= 30) this.#labelOperation(bar, y, bars.filter((other) => other.node === node));
      const start = from >= this.from && bars.length <= LABELLED_MAX ? `M${x - 5} ${y - 2}h10l-5 9z` : '';
      return shape('path.operation', { d: `M${x} ${y - 2}h${width}v4h${-width}z${start}`, fill: colour, 'data-operation': bar.id });
    });
  }

  /**
   * A label touches its own bar, stays within its lane, and lies along no other bar that can be seen there. Otherwise it is left out.
   * @param {Operation & { x: number, width: number }} bar
   * @param {number} y
   * @param {(typeof bar)[]} ofLane In the order of drawing.
   */
  #labelOperation(bar, y, ofLane) {
    const { x, width, node } = bar, own = ofLane.indexOf(bar), line = this.y(node), room = this.right - 2 - this.left;
    /** @type {(left: number, right: number) => boolean} */
    const isAtBar = (left, right) => left <= x + width + 10 && x - 10 <= right && ofLane.every((other, index) => {
      const [first, last] = [Math.max(left, other.x), Math.min(right, other.x + other.width)];
      return index === own || first >= last || (index < own && x <= first && last <= x + width);
    });
    const forms = [1, 0.6, 0.42].map((share) => wrap(bar.text, Math.min(share * widthOf([bar.text]) + 1, room)));
    for (const rows of [...forms, [bar.briefText]]) {
      const [length, height] = [widthOf(rows), LINE_HEIGHT * rows.length];
      const inside = Array.from({ length: clamp(width / 40, 1, 12) }, (_, index) => x + 9 + 40 * index);
      const wanted = [...inside, x, x + (width - length) / 2, x + width - length, x - length - 9];
      const starts = wanted.map((start) => clamp(start, this.left, this.left + room - length)).filter((start) => isAtBar(start, start + length));
      const [fitsAbove, fitsBelow] = [y - 3 - height >= line - this.gap, 6 + height <= this.gap / 2];
      const baselines = [...fitsAbove ? [y + 8 - height] : [], ...fitsBelow ? [line + 17] : []];
      if (this.labels.add(rows, baselines.flatMap((baseline) => starts.map((start) => [start, baseline])), { tone: 'of-operation' })) return;
    }
  }

  #violations() {
    const { run, laneOf } = this.scene, baselines = [28, 13, TOP + 12, TOP + 26, TOP + 40];
    return run.violations.filter(({ at }) => this.from <= at && at <= this.until && run.hasMoment(at)).map(({ check, at, node }) => {
      const [x, text] = [this.x(at), `${check} is violated here`];
      const beside = baselines.flatMap((baseline) => [[x + 4, baseline], [x - 4 - widthOf([text]), baseline]]);
      // Only a label that begins or ends at its line tells two close lines apart.
      if (!this.labels.add([text], beside, { tone: 'alarm', isFixed: true })) this.labels.add([text], beside, { tone: 'alarm' });
      return [node !== null && laneOf.has(node) && shape('circle.fault', { cx: x, cy: this.y(node), r: 10 }),
        shape('path.failure', { d: segment([x, 2, x, this.bottom]) })];
    });
  }

  #marks() {
    const { run: { data }, steps, steeredAt } = this.scene, facts = new Map(data.facts), size = clamp(this.gap / 10, 2, 6);
    const shown = steps.filter(({ at }) => this.from <= at && at <= this.until), isSparse = shown.length <= 400 && this.gap > 20;
    /** @type {(step: Step) => number} */
    const rank = ({ index, type, node }) => [node < 0 || STATUS_TYPES.includes(type), facts.has(index)].lastIndexOf(true);
    const marked = shown.filter((step) => isSparse || rank(step) >= 0).sort((one, other) => rank(other) - rank(one));
    const marks = marked.slice(0, ARROWS_MAX).map((step, position) => {
      const [x, y, fact] = [this.x(step.at), this.y(step.node), facts.get(step.index)];
      /** @type {(text: string, baselines: number[], tone?: string) => unknown} */
      const label = (text, baselines, tone) => position < 40 && this.#labelBar(text, { x, width: 0 }, baselines, tone);
      if (step.node < 0) {
        if (step.log) label(step.log, [28, 13], 'alarm');
        return step.log && shape('path.fault', { d: segment([x, TOP - 14, x, TOP + 4]) });
      }
      this.#targets.push({ step, line: [x, y, x, y] });
      if (fact) label(fact, [y - 11, y + 22, y - 25]);
      // Further to the left, `restart` would seem to belong to the crash before it.
      if (STATUS_TYPES.includes(step.type) && this.gap > 20 && position < 40) {
        this.labels.add([step.type], [[x - 6, y + 19], [x - 6, y - 10]], { tone: step.type === 'crash' ? 'alarm' : '' });
      }
      if (step.type === 'crash') return shape('path.fault', { d: cross(x, y, size) });
      if (STATUS_TYPES.includes(step.type)) return shape('circle.change', { cx: x, cy: y, r: size });
      if (fact) return shape('path.dot', { d: `M${x} ${y - 5}l5 5l-5 5l-5 -5z` });
      return step.changesState ? shape('rect.change', { x: x - 3, y: y - 3, width: 6, height: 6 }) : shape('circle.dot', { cx: x, cy: y, r: 2 });
    });
    const steered = steeredAt.filter((at) => this.from <= at && at <= this.until).map((at) => `M${this.x(at)} ${TOP + 8}l-5 -8h10z`);
    return [marks.reverse(), shape('path.steered', { d: steered.join('') })];
  }

  /** @param {{ message: Message, line: Box }[]} arrows */
  #labelMessages(arrows) {
    for (const kind of new Set(arrows.map(({ message }) => message.kind))) {
      const ofKind = arrows.filter(({ message }) => message.kind === kind);
      /** @type {(rows: string[], own: typeof arrows) => boolean} */
      const label = (rows, own) => this.labels.add(rows, thinned(own, 8).flatMap(({ line }) => placesBeside(line, rows)),
        { colour: kind.textColour, rivals: ofKind.filter((other) => !own.includes(other)).map(({ line }) => line) });
      // The bar of an operation already has its request and its answer.
      const texts = new Set(ofKind.map(({ message }) => (Math.max(message.from, message.to) < this.scene.run.data.replicas ? message.fields : '')));
      const placed = [...texts].filter(Boolean).slice(0, 12).filter((text) => {
        const [fields, own] = [text.split('\n'), ofKind.filter(({ message }) => message.fields === text)];
        return label([`${kind.name}: ${fields.join(', ')}`], own) || label([`${kind.name}:`, ...fields], own);
      });
      if (!placed.length) label([kind.name], ofKind);
    }
  }

  /** @type {(cursor: Cursor, chosen?: Message, bill?: Bill) => unknown[]} The cursor, its direct cause and effects, and a critical path. */
  selection({ time, step }, chosen, bill) {
    const x = this.x(time), { laneOf, passes } = this.scene;
    const own = chosen ? [chosen] : [...step?.input ? [step.input] : [], ...step?.sent ?? []];
    const path = bill?.path.filter((ends) => ends.every(([node]) => laneOf.has(node))).map((ends) => segment(ends.flatMap(([node, at]) => [this.x(at), this.y(node)])));
    return [path && shape('path.critical', { d: path.join('') }), x >= this.left && [
      shape('path.cursor', { d: segment([x, TOP, x, this.bottom]) }),
      own.filter(passes).slice(0, ARROWS_MAX).map((message) => {
        const { line, lead } = this.#legsOf(message);
        return arrow(message.kind, line, message, undefined, lead);
      }),
      step && laneOf.has(step.node) && shape('circle.cursor', { cx: x, cy: this.y(step.node), r: 7 }),
    ]];
  }

  /** @type {(x: number, y: number) => Target | undefined} A step wins over the arrows that meet in it. */
  targetAt(x, y) {
    let [best, shortest] = [/** @type {Target | undefined} */ (undefined), 8];
    for (const target of this.#targets) {
      const [x1, y1, x2, y2] = target.line, [dx, dy] = [x2 - x1, y2 - y1];
      const part = clamp(((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1), 0, 1);
      const distance = Math.hypot(x - x1 - part * dx, y - y1 - part * dy) - (target.step ? 5 : 0);
      if (distance <= shortest) [best, shortest] = [target, distance];
    }
    return best;
  }

  /** @param {number} y */
  nodeAt(y) {
    return this.scene.lanes[Math.floor((y - TOP) / this.gap)]?.node;
  }
}
