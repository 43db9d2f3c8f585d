// Draws one moment of a scene: the nodes in a ring or in their topology, and the messages between them.

import { ARROWS_MAX, LABELLED_STALLS_MAX, ROLE_COLOURS, arrow, cross, segment, thinned } from './diagram.js';
import { shape } from './elements.js';
import { Labels, widthOf } from './labels.js';
import { placeNodes } from './layout.js';
import { GROUP, separates } from './run.js';
import { clamp, formatTime } from './time.js';

/** @import { Cursor, Lane, Message, Partition, Period, Stall } from './run.js' */

/** With more nodes, a full mesh has no lines, and only the selected node has a caption. */
const DETAILED_NODES_MAX = 9;
const NAMED_MESSAGES_MAX = 12;
const CLIENT_COLUMN_WIDTH = 70;

export class Network {
  /** @type {Map<number, number[]>} */
  #centres = new Map();
  /** @type {{ message: Message, point: number[] }[]} */
  #flying = [];

  /**
   * @param {import('./scene.js').Scene} scene
   * @param {number} width
   * @param {number} height
   */
  constructor(scene, width, height) {
    const { lanes, laneOf, run: { data: { replicas, topologies = [] } } } = this.scene = scene;
    const ids = lanes.map(({ node }) => node).sort((one, other) => one - other);
    const [nodes, clients] = [ids.filter((node) => node < replicas), ids.filter((node) => node >= replicas)];
    this.size = [width, height];
    this.isDetailed = nodes.length <= DETAILED_NODES_MAX;
    this.radius = clamp((1.2 * height) / nodes.length, 3, this.isDetailed ? 20 : 14);
    this.topologies = topologies.map(({ from, links }) => ({ from, links: links.filter((ends) => ends.every((node) => laneOf.has(node))) }));
    this.mesh = this.isDetailed ? nodes.flatMap((one, index) => nodes.slice(0, index).map((other) => [one, other])) : [];
    const left = clients.length ? CLIENT_COLUMN_WIDTH : 0, down = height / 2 - this.radius - 14;
    const across = Math.min((width - left) * (this.isDetailed ? 0.26 : 0.42), 1.8 * down);
    placeNodes(nodes, this.topologies[0]?.links ?? []).forEach(([x, y], index) => this.#centres.set(nodes[index], [(left + width) / 2 + x * across, height / 2 + y * down]));
    clients.forEach((node, index) => this.#centres.set(node, [left / 2, (height * (index + 0.5)) / clients.length]));
  }

  /** @param {number} node */
  #centre(node) {
    return this.#centres.get(node) ?? [];
  }

  /** @type {(cursor: Cursor, selected: number, chosen?: Message) => unknown[]} */
  draw(cursor, selected, chosen) {
    const { run, lanes, messages, endOf, passes } = this.scene, { time, index, step } = cursor;
    const partitions = run.data.partitions.filter(({ from, until }) => from <= time && time < until);
    const labels = new Labels([2, 0, ...this.size]);
    for (const [x, y] of this.#centres.values()) labels.reserve([x - this.radius, y - this.radius, x + this.radius, y + this.radius]);
    partitions.forEach(({ text }, row) => labels.add([text], [[4, 15 + 15 * row]], { tone: 'alarm' }));
    const links = (this.topologies.findLast(({ from }) => from <= time)?.links ?? this.mesh).map(([one, other]) => {
      const isCut = partitions.some((partition) => separates(partition, one, other) || separates(partition, other, one));
      return shape(isCut ? 'path.failure' : 'path.link', { d: segment([...this.#centre(one), ...this.#centre(other)]) });
    });
    const nodes = lanes.map((lane) => this.#node(lane, cursor, lane.node === selected, partitions, labels));
    const stalled = run.stallsAt(time).filter(({ sender, receiver }) => this.#centres.has(sender) && this.#centres.has(receiver));
    const stalls = thinned(stalled, ARROWS_MAX).map((stall) => this.#stall(stall, stalled.length <= LABELLED_STALLS_MAX ? labels : undefined));
    const inFlight = messages.filter((one) => one.sender.index <= index && (one.isPending || endOf(one) > time || (one.receiver?.index ?? -1) > index));
    const shown = [...new Set([step?.input ?? [], step?.sent ?? [], inFlight].flat())].filter((one) => passes(one) && one.from !== one.to);
    this.#flying = [];
    const arrows = thinned(shown, ARROWS_MAX).map((message) => this.#message(message, time, message === chosen));
    for (const { message: { kind }, point: [x, y] } of shown.length <= NAMED_MESSAGES_MAX ? this.#flying : []) {
      labels.add([kind.name], [[x + 10, y - 8], [x + 10, y + 18], [x - 10 - widthOf([kind.name]), y + 18]], { colour: kind.textColour });
    }
    return [links, stalls, nodes, arrows, labels.shapes];
  }

  /** @type {(stall: Stall, labels?: Labels) => Element} Hatches the sender's part of the link, on the side that its messages take. */
  #stall({ sender, receiver }, labels) {
    const [[x1, y1], [x2, y2]] = [this.#centre(sender), this.#centre(receiver)];
    const length = Math.hypot(x2 - x1, y2 - y1) || 1, [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
    /** @type {(share: number, aside: number) => number[]} */
    const along = (share, aside) => [x1 + dx * length * share - dy * aside, y1 + dy * length * share + dx * aside];
    const text = `stalled to ${this.scene.run.name(receiver)}`, width = widthOf([text]);
    const places = [0.36, 0.44, 0.28].map((share) => along(share, 16 + (Math.abs(dy) * width) / 2));
    labels?.add([text], places.map(([x, y]) => [x - width / 2, y + 4]), { tone: 'warning' });
    return shape('path.stall', { d: segment([...along(0, 5), ...along(0.48, 5)]), 'stroke-width': this.isDetailed ? 6 : 3 });
  }

  /** @type {(lane: Lane, cursor: Cursor, isSelected: boolean, partitions: Partition[], labels: Labels) => Element} */
  #node({ node, name, role }, cursor, isSelected, partitions, labels) {
    const { run } = this.scene, { roles, stretches, replicas } = run.data, [x, y] = this.#centre(node), { radius } = this;
    const title = shape('text.name', { x, y: y + 4, 'text-anchor': 'middle' }, name);
    if (node >= replicas) return title;
    /** @type {(tone: string, r: number, attributes?: object) => Element} */
    const circle = (tone, r, attributes) => shape(`circle.${tone}`, { cx: x, cy: y, r, ...attributes });
    /** @type {(period: Period & { node: number }) => boolean} */
    const isCurrent = (period) => period.node === node && period.from <= cursor.time && (cursor.time < period.until || period.until === run.data.end);
    const [status, band] = [run.status(cursor, node), roles.find(isCurrent)];
    const colour = band ? ROLE_COLOURS[run.roleNames.indexOf(band.role) % ROLE_COLOURS.length] : stretches.find(isCurrent)?.colour;
    const isCutOff = partitions.some(({ sides }) => sides.toSorted((one, other) => one.length - other.length)[0].includes(node));
    const hasCaption = this.isDetailed || isSelected;
    const [timer] = hasCaption ? run.timers(cursor, node).sort((one, other) => one.left - other.left) : [];
    const state = status === 'up' ? band?.text ?? run.value(cursor, node, GROUP.declared, 'role').text : status;
    const rows = [role ?? '', state, timer ? `${timer.name} in ${formatTime(timer.left, 3)}` : ''].filter(Boolean);
    if (hasCaption && rows.length) {
      const [width, top] = [widthOf(rows), y + 11 - 7 * rows.length], beside = [[x - radius - 13 - width, top], [x + radius + 13, top]];
      if (x >= this.size[0] / 2) beside.reverse();
      labels.add(rows, [beside[0], [x - width / 2, y + radius + 21], beside[1]], { tone: 'soft' });
    }
    return shape('g.node', { 'data-node': name }, isCutOff && circle('cut', radius * 1.6), circle('change', radius),
      colour ? circle('tint', radius, { fill: colour }) : null, isSelected && circle('cursor', radius),
      timer && circle('timer', radius + 5, { pathLength: 1, 'stroke-dasharray': `${timer.share} 1`, transform: `rotate(-90 ${x} ${y})` }),
      status === 'down' && shape('path.fault', { d: cross(x, y, radius * 0.7) }), radius >= 10 && title);
  }

  /** @type {(message: Message, time: number, isChosen: boolean) => Element} A lost or pending message gets halfway. Opposite ones pass each other. */
  #message(message, time, isChosen) {
    const { run, scale, endOf } = this.scene, [[x1, y1], [x2, y2]] = [this.#centre(message.from), this.#centre(message.to)];
    // A stalled message stays at its sender.
    const leavesAt = run.stallsOf(message).at(-1)?.until ?? message.sender.at;
    const [sent, now, ended] = [leavesAt, time, endOf(message)].map((at) => scale.place(at));
    const share = ended > sent ? clamp((now - sent) / (ended - sent), 0, 1) : Number(!message.isStalled);
    const length = Math.hypot(x2 - x1, y2 - y1) || 1, [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
    const size = this.isDetailed ? 12 : 7, first = this.radius + 2 * size, last = message.loss || message.isPending ? length / 2 : length - this.radius;
    /** @param {number} distance */
    const along = (distance) => [x1 + dx * distance - dy * 5, y1 + dy * distance + dx * 5];
    const head = first + Math.max(last - first, 0) * share, point = along(head - size / 2);
    this.#flying.push({ message, point });
    return shape('g.message', arrow(message.kind, [...along(head - 2 * size), ...along(head)], message, size),
      isChosen && shape('circle.cursor', { cx: point[0], cy: point[1], r: size + 2 }));
  }

  /** @type {(x: number, y: number) => { node?: number, message?: Message }} */
  targetAt(x, y) {
    /** @type {(point: number[]) => number} */
    const distance = (point) => Math.hypot(point[0] - x, point[1] - y);
    const [node] = [...this.#centres].find(([, centre]) => distance(centre) <= this.radius) ?? [];
    const near = this.#flying.filter(({ point }) => distance(point) <= 14).sort((one, other) => distance(one.point) - distance(other.point));
    return node === undefined ? { message: near[0]?.message } : { node };
  }
}
