// Unpacks the JSON of crates/trace/src/viewer, and answers what a node holds after a step.

import { countBefore } from './time.js';

/**
 * @typedef {{ from: number, until: number }} Period
 * @typedef {{ node: number, name: string, role: string | null }} Lane
 * @typedef {{ name: string, colour: string, textColour: string, dashes: string | null, isHollow: boolean, isOpen: boolean }} Kind
 * @typedef {Period & { id: number, node: number, colour: string, text: string, briefText: string, hasLabel: boolean }} Operation Its stay at one node.
 * @typedef {Period & { text: string, sides: number[][], isOneWay: boolean }} Partition
 * @typedef {Period & { sender: number, receiver: number }} Stall A TCP connection gets no acknowledgement.
 * @typedef {{ check: string, at: number, node: number | null, step: Step | undefined, evidence?: string | null }} Violation
 *   It has `evidence` unless the sentence of its step does.
 * @typedef {{ text: string, path: [node: number, time: number][][] }} Bill
 *
 * @typedef {object} Recording The states during some periods, or with none from the start.
 * @property {number[][]} periods
 * @property {(number | null)[]} knownUntil When the budgets for declared and for private state ran out.
 * @property {number[]} rows
 * @property {string[]} texts
 *
 * @typedef {Map<string, [step: number, text: string][]>[][]} Histories By node, group and name.
 *
 * @typedef {object} RunData
 * @property {string} title
 * @property {number} replicas The ids of clients follow those of the replicas.
 * @property {string[] | null} programNames
 * @property {number} start
 * @property {number} end
 * @property {boolean} isPartial
 * @property {number} typicalDelay
 * @property {Lane[]} lanes
 * @property {Kind[]} kinds
 * @property {Period & { operations: number[] | null }} opening What the SVG diagram shows.
 * @property {[step: number, label: string][]} facts
 * @property {(Omit<Violation, 'step'> & { step: number | null })[]} violations One for each check. The page opens at the first.
 * @property {Partition[]} partitions
 * @property {Operation[]} operations
 * @property {(Period & { node: number, text: string, role: string })[]} roles
 * @property {(Period & { node: number, status: string, text: string, colour: string })[]} stretches
 * @property {number[]} steps
 * @property {number[]} messages
 * @property {Stall[]} [stalls]
 * @property {number[]} [stalledMessages] By index.
 * @property {number[]} [pendingMessages]
 * @property {boolean} [hasTcp]
 * @property {Recording[]} recordings
 * @property {string[]} texts
 * @property {Record<number, Bill>} [bills]
 * @property {string | null} [whyCommand] With `--operation`, it prints any bill.
 * @property {{ from: number, links: number[][] }[]} [topologies] None for a full mesh.
 * @property {import('./marks.js').Synopsis} [synopsis]
 *
 * @typedef {object} Step A handler, or a fault, whose node is -1.
 * @property {number} index
 * @property {number} at
 * @property {number} node
 * @property {string} type
 * @property {string} text
 * @property {string} log Lines of standard error, or the label of a fault.
 * @property {number} operation
 * @property {boolean} isTold Whether it changes something or leads to a change.
 * @property {boolean} changesState
 * @property {Message | undefined} input
 * @property {Message[]} sent
 *
 * @typedef {object} Message
 * @property {Step} sender
 * @property {Step | undefined} receiver
 * @property {number} from
 * @property {number} to
 * @property {number} endAt
 * @property {Kind} kind
 * @property {string} loss Its cause, if any.
 * @property {string} fields Those of the label, one to a line.
 * @property {string} content
 * @property {boolean} isCopy
 * @property {boolean} isOpening
 * @property {boolean} isFaint It changes no state.
 * @property {boolean} isStalled Whether it waits in a stalled connection at some time.
 * @property {boolean} isPending Whether it is in its connection when the run ends, so that `endAt` is no arrival.
 *
 * @typedef {{ index: number, time: number, step: Step | undefined }} Cursor After the step of this index; `step` is unset between steps.
 * @typedef {{ name: string, text: string, old: string | undefined }} Value `old` is set if the cursor's step changed it.
 */

export const GROUP = { declared: 0, log: 1, private: 2, timers: 3, disk: 4, status: 5 };
const FIELD_LENGTH_MAX = 30;
const FIELD_COLUMNS_MAX = 5;
const STATUS_AFTER = new Map([['crash', 'down'], ['restart', 'up'], ['pause', 'paused'], ['resume', 'up']]);

/** @type {(numbers: number[], width: number) => number[][]} */
const rowsOf = (numbers, width) => Array.from({ length: numbers.length / width }, (_, row) => numbers.slice(row * width, (row + 1) * width));

/** @type {(partition: Partition, from: number, to: number) => boolean} */
export function separates({ sides, isOneWay }, from, to) {
  if (isOneWay) return sides[0].includes(from) && sides[1].includes(to);
  const own = sides.filter((side) => side.includes(from));
  return own.length > 0 && sides.some((side) => side.includes(to)) && !own.some((side) => side.includes(to));
}

/** @type {(histories: Histories, step: number, node: number, group: number, name: string, text: string) => void} */
function record(histories, step, node, group, name, text) {
  const byName = (histories[node] ??= [])[group] ??= new Map();
  if (!byName.get(name)?.push([step, text])) byName.set(name, [[step, text]]);
}

/** @type {(recording: Recording, time: number, group: number) => boolean} */
const covers = ({ periods, knownUntil }, time, group) =>
  time < (knownUntil[Number(group > GROUP.log)] ?? Infinity) && (!periods.length || periods.some(([from, until]) => from <= time && time <= until));

/** @type {(data: RunData, earlier: RunData) => RunData} Keeps the colours and the order of lanes of an earlier run. New lanes come last. */
export function withLookOf(data, earlier) {
  const ranks = new Map(earlier.lanes.map(({ name }, index) => [name, index]));
  const lanes = data.lanes.toSorted((one, other) => (ranks.get(one.name) ?? ranks.size) - (ranks.get(other.name) ?? ranks.size));
  return { ...data, lanes, kinds: data.kinds.map((kind) => earlier.kinds.find(({ name }) => name === kind.name) ?? kind) };
}

export class Run {
  /** @type {(Recording & { histories: Histories })[]} */
  #recordings = [];
  /** @type {Histories} */
  #statuses = [];
  hasState = false;
  hasLogs = false;
  /** @type {Map<string, number>} The variables of the table of states, with their groups. */
  columns = new Map();

  /** @param {RunData} data */
  constructor(data) {
    const { texts } = this.data = data;
    this.roleNames = [...new Set(data.roles.map(({ role }) => role))];
    let at = 0;
    /** @type {Step[]} */
    this.steps = rowsOf(data.steps, 7).map(([elapsed, node, type, text, log, operation, isTold], index) => ({
      index, at: at += elapsed, node, type: texts[type], text: texts[text], log: texts[log], operation,
      isTold: isTold === 1, changesState: false, input: undefined, sent: [],
    }));
    /** @type {Message[]} */
    this.messages = rowsOf(data.messages, 12).map(([sender, receiver, from, to, flight, kind, loss, fields, content, isCopy, isOpening, isFaint]) => ({
      sender: this.steps[sender], receiver: this.steps[receiver], from, to, endAt: this.steps[sender].at + flight, kind: data.kinds[kind],
      loss: texts[loss], fields: texts[fields], content: texts[content], isCopy: isCopy === 1, isOpening: isOpening === 1,
      isFaint: isFaint === 1, isStalled: false, isPending: false,
    }));
    /** @type {Violation[]} */
    this.violations = data.violations.map((violation) => ({
      ...violation,
      step: this.steps[violation.step ?? -1] ?? this.steps.findLast((step) => step.at === violation.at && step.node === violation.node),
    }));
    for (const index of data.stalledMessages ?? []) this.messages[index].isStalled = true;
    for (const index of data.pendingMessages ?? []) this.messages[index].isPending = true;
    this.stalls = data.stalls ?? [];
    for (const message of this.messages) {
      message.sender.sent.push(message);
      if (message.receiver?.node === message.to) message.receiver.input ??= message;
    }
    for (const { node, from, status } of data.stretches) if (from <= data.start) record(this.#statuses, -1, node, GROUP.status, '', status);
    for (const { index, node, type } of this.steps) {
      const status = STATUS_AFTER.get(type);
      if (status) record(this.#statuses, index, node, GROUP.status, '', status);
    }
    data.recordings.forEach((recording) => this.addRecording(recording));
  }

  /** @param {Recording} recording */
  addRecording(recording) {
    /** @type {Histories} */
    const histories = [];
    for (const [index, node, group, name, text] of rowsOf(recording.rows, 5)) {
      record(histories, index, node, group, recording.texts[name], recording.texts[text]);
      if (group <= GROUP.log && index >= 0) this.steps[index].changesState ||= covers(recording, this.steps[index].at, group);
    }
    for (const { index, node, log } of this.steps) {
      if (log && node >= 0) record(histories, index, node, GROUP.declared, 'last logged', log.slice(log.lastIndexOf('\n') + 1));
    }
    this.#recordings.push({ ...recording, histories });
    const declared = histories.flatMap((groups) => [...groups[GROUP.declared] ?? []]);
    const used = new Set(declared.filter(([, history]) => history.some(([, text]) => text)).map(([name]) => name));
    for (const [name] of declared) if (used.has(name)) this.columns.set(name, GROUP.declared);
    // Where next to nothing is declared, short fields that change stand in.
    for (const [name, history] of used.size <= 1 ? histories.flatMap((groups) => [...groups[GROUP.private] ?? []]) : []) {
      const isSuitable = history.length > 1 && !name.includes(' ') && history.every(([, text]) => text.length <= FIELD_LENGTH_MAX);
      if (isSuitable && this.columns.size < FIELD_COLUMNS_MAX && !this.columns.has(name)) this.columns.set(name, GROUP.private);
    }
    this.hasLogs ||= histories.some((groups) => groups[GROUP.log]);
    this.hasState ||= this.columns.size > 0 || this.hasLogs;
  }

  /** @type {(time: number, group: number) => Histories | undefined} */
  #histories(time, group) {
    return group === GROUP.status ? this.#statuses : this.#recordings.find((recording) => covers(recording, time, group))?.histories;
  }

  /** @type {(cursor: Cursor, node: number, group: number, name?: string) => Value} */
  value({ index, time, step }, node, group, name = '') {
    const history = this.#histories(time, group)?.[node]?.[group]?.get(name) ?? [];
    const [old, text] = [index - 1, index].map((last) => history[countBefore(history, ([changedAt]) => changedAt <= last) - 1]?.[1] ?? '');
    return { name, text, old: step && old !== text ? old : undefined };
  }

  /** @type {(cursor: Cursor, node: number, group: number) => Value[]} */
  values(cursor, node, group) {
    return [...this.#histories(cursor.time, group)?.[node]?.[group]?.keys() ?? []].map((name) => this.value(cursor, node, group, name));
  }

  /** @type {(cursor: Cursor, node: number) => string} */
  status(cursor, node) {
    return this.value(cursor, node, GROUP.status).text || 'up';
  }

  /** @type {(cursor: Cursor, node: number) => { name: string, left: number, share: number }[]} With the time and the share that remain. */
  timers(cursor, node) {
    const history = this.#histories(cursor.time, GROUP.timers)?.[node]?.[GROUP.timers]?.get('') ?? [];
    /** @type {(text: string) => [name: string, deadline: number][]} */
    const parse = (text) => JSON.parse(text || '[]');
    return parse(this.status(cursor, node) === 'up' ? this.value(cursor, node, GROUP.timers).text : '').map(([name, deadline]) => {
      const first = countBefore(history, ([step, text]) => step < cursor.index && !parse(text).some(([other, due]) => other === name && due === deadline));
      const [armedAt, left] = [this.steps[history[first]?.[0]]?.at ?? this.data.start, Math.max(deadline - cursor.time, 0)];
      return { name, left, share: left / Math.max(deadline - armedAt, left, 1) };
    });
  }

  /** @type {(cursor: Cursor, node: number) => number} The length of the log's committed prefix; NaN if the node does not declare it. */
  commitIndex(cursor, node) {
    return parseInt(this.value(cursor, node, GROUP.declared, 'commit-index').text);
  }

  /** @type {(cursor: Cursor, group: number) => boolean} */
  isRecorded({ time }, group) {
    return Boolean(this.#histories(time, group));
  }

  /** @param {number} time A partial trace lacks some. */
  hasMoment(time) {
    const { start, end, isPartial } = this.data;
    return !isPartial || (start <= time && time <= end);
  }

  /** @param {number} time */
  stallsAt(time) {
    return this.stalls.filter(({ from, until }) => from <= time && time < until);
  }

  /** @param {Message} message The stalls that it waits for, in order of time. */
  stallsOf({ isStalled, isPending, loss, from, to, sender: { at }, endAt }) {
    if (!isStalled) return [];
    return this.stalls.filter((stall) => stall.sender === from && stall.receiver === to && at < stall.until
      && (isPending || endAt >= (loss === 'cancelled' ? stall.from : stall.until)));
  }

  /** @param {number} node */
  name(node) {
    const { programNames, replicas } = this.data;
    return node < replicas ? programNames?.[node] ?? `n${node}` : `${programNames ? 'c' : 'client-'}${node - replicas}`;
  }

  /** @param {Step} step */
  describe({ node, text, sent, log }) {
    if (node < 0) return text;
    const kinds = [...new Set(sent.map(({ kind }) => kind.name))];
    return `${this.name(node)} ${[text, kinds.length && `sent ${kinds.join(', ')}`, log && `logged: ${log}`].filter(Boolean).join('; ') || 'started'}`;
  }

  /** @param {Message} message */
  describeMessage({ kind, from, to, isCopy }) {
    return `${isCopy ? 'duplicate of ' : ''}${kind.name} from ${this.name(from)} to ${this.name(to)}`;
  }

  /** @type {(time: number) => Cursor} The cursor after all steps up to this time. */
  cursorAt(time) {
    const index = countBefore(this.steps, ({ at }) => at <= time) - 1;
    return { index, time, step: this.steps[index]?.at === time ? this.steps[index] : undefined };
  }

  /** @type {(other: Run, until: number) => Step | undefined} The first step before `until` that the other run does not have. */
  firstDifference(other, until) {
    const [start, end] = [Math.max(this.data.start, other.data.start), Math.min(until, this.data.end, other.data.end)];
    const [own, others] = [this, other].map(({ steps }) => steps.filter(({ at, node }) => start < at && at < end && node >= 0));
    return own.find(({ at, node, type }, index) => at !== others[index]?.at || node !== others[index].node || type !== others[index].type);
  }
}
