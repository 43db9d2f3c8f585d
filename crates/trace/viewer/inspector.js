// The details below the diagram: the selected step with its messages and operations, and the selected node. With a simulator, each
// has buttons that steer the run.

import { button, element, fill, input, menu } from './elements.js';
import { GROUP } from './run.js';
import { logCells, logLength } from './states.js';
import { formatTime, parseTime } from './time.js';

/** @import { Cursor, Message, Operation, Run, Value } from './run.js' */
/**
 * @typedef {(at: number, entry: object) => void} Steer `entry` is one of a scenario's `steps`, `faults` or `sends`, without its time.
 * @typedef {{ steer?: Steer, selectNode: (node: number) => void, showBill: (operation: Operation) => void }} InspectorActions
 */

const LISTED_MAX = 30;
const RECORDS_MAX = 20;
const REQUESTS = ['update', 'read', 'remove', 'transaction', 'cas', 'lock'];

/** @param {Value} value */
function valueRow({ name, text, old }) {
  const shown = old === undefined ? text : [element('mark', text || 'none'), old && element('small', ` was ${old}`)];
  return (text || old) && element('p', element('b', `${name} `), shown);
}

export class Inspector {
  #sentence = element('p.sentence', { 'aria-live': 'polite' });
  #items = element('div.items', { tabindex: 0, role: 'region', 'aria-label': 'Messages and operations' });
  #delay = input('Delay', { value: '100 ms', size: 6 });
  #delayRow = element('label', 'A delay takes ', this.#delay);
  #nodes = menu('Node', { onchange: () => this.actions.selectNode(Number(this.#nodes.value)) });
  #faults = element('span.row');
  request = fill(menu('Request'), REQUESTS.map((name) => new Option(name)));
  #key = input('Key', { value: '0', size: 4, required: true, pattern: ' *\\d+( *, *\\d+)* *', title: 'A number; for a transaction several, as in 0, 1' });
  #sending = element('div.row');
  #declared = element('div');
  #private = element('div');
  #details = element('details', element('summary', 'Fields, timers and disk'), this.#private);
  node = element('div.inspector',
    element('div', this.#sentence, this.#items, this.#delayRow),
    element('div', element('div.row', this.#nodes, this.#faults), this.#sending,
      element('div.items', { tabindex: 0, role: 'region', 'aria-label': 'State of the node' }, this.#declared, this.#details)));

  /** @param {InspectorActions} actions */
  constructor(actions) {
    this.actions = actions;
  }

  /** @param {Run} run */
  open({ data: { lanes, replicas, programNames }, columns }) {
    const choices = lanes.filter(({ node }) => node < replicas).sort((one, other) => one.node - other.node);
    fill(this.#nodes, choices.map(({ node, name }) => new Option(name, String(node))));
    this.#delayRow.hidden = !this.actions.steer || Boolean(programNames);
    if (!columns.size) this.#details.setAttribute('open', '');
  }

  /** @type {(run: Run, cursor: Cursor, node: number, chosen?: Message) => void} */
  show(run, cursor, node, chosen) {
    const { step, index, time } = cursor;
    fill(this.#sentence, element('b', `${formatTime(time)} `), step ? run.describe(step) : 'Between two steps');
    const inFlight = run.messages.filter(({ sender, receiver, endAt }) => sender.index <= index && (receiver ? receiver.index > index : endAt > time));
    const messages = [...new Set([chosen, step?.input, ...step?.sent ?? [], ...inFlight])].filter((message) => message !== undefined);
    const open = new Set(run.data.operations.filter(({ from, until }) => from <= time && time <= until).map(({ id }) => id));
    const operations = run.data.operations.filter(({ id, hasLabel }) => hasLabel && (id === step?.operation || open.has(id)));
    operations.sort((one, other) => Number(other.id === step?.operation) - Number(one.id === step?.operation));
    const unlisted = Math.max(messages.length - LISTED_MAX, 0) + Math.max(operations.length - LISTED_MAX, 0);
    fill(this.#items,
      messages.slice(0, LISTED_MAX).map((message) => element(message === chosen ? 'div.item.selected' : 'div.item',
        element('small', message === step?.input ? (message.loss ? 'missed' : 'got') : message.sender === step ? 'sent' : 'in flight'),
        element('span', element('b', run.describeMessage(message)), message.content && `: ${message.content}`, message.loss && (message.loss === 'loss' ? ' (lost)' : ` (lost: ${message.loss})`)),
        this.#messageButtons(run, message))),
      operations.slice(0, LISTED_MAX).map((operation) => element('div.item', element('small', `operation ${operation.id}`), element('span', operation.text),
        button('Bill', () => this.actions.showBill(operation), `Bill of operation ${operation.id}`))),
      unlisted > 0 && element('small', `and ${unlisted} more`));
    this.#nodes.value = String(node);
    this.#showState(run, cursor, node);
    if (this.actions.steer) this.#showNodeButtons(run, cursor, node, this.actions.steer);
  }

  /** @type {(run: Run, message: Message) => unknown} */
  #messageButtons(run, message) {
    const { steer } = this.actions, { from, to, kind, sender: { at }, loss, isCopy } = message;
    if (!steer || loss || isCopy || Math.max(from, to) >= run.data.replicas || run.data.programNames) return null;
    const choice = () => {
      const alike = run.messages.filter((other) => other.sender.at === at && other.from === from && other.to === to && other.kind === kind && !other.isCopy);
      return { from, to, nth: alike.indexOf(message) + 1, until: `${at + 1}ns` };
    };
    const delay = () => {
      const nanos = parseTime(this.#delay.value);
      this.#delay.setCustomValidity(nanos > 0 ? '' : 'Write a time such as 20 ms or 1.5 s.');
      if (this.#delay.reportValidity()) steer(at, { delay: kind.name, ...choice(), by: `${nanos}ns` });
    };
    const name = run.describeMessage(message);
    return [button('Lose', () => steer(at, { lose: kind.name, ...choice() }), `Lose ${name}`), button('Delay', delay, `Delay ${name}`)];
  }

  /** @type {(run: Run, cursor: Cursor, node: number, steer: Steer) => void} A fault goes first in its instant, so it takes the next one. */
  #showNodeButtons(run, { time }, node, steer) {
    const [now, name] = [run.cursorAt(time), run.name(node)], status = run.status(now, node);
    /** @type {(label: string, entry: object) => HTMLElement} */
    const action = (label, entry) => button(label, () => steer(time + 1, entry));
    /** @type {string[]} */
    const timers = JSON.parse((status === 'up' && run.isRecorded(now, GROUP.timers) && run.value(now, node, GROUP.timers).text) || '[]');
    const active = run.data.partitions.filter(({ from, until }) => from <= time && time < until);
    const others = run.data.lanes.filter((lane) => lane.node !== node && lane.node < run.data.replicas).sort((one, other) => one.node - other.node);
    const peer = fill(menu(`Cut ${name} off from`), new Option('from all', ''), others.map((lane) => new Option(`from ${lane.name}`, String(lane.node))));
    const cut = () => steer(time + 1, { partition: peer.value ? { groups: [node, Number(peer.value)] } : { isolate: node } });
    fill(this.#faults,
      status === 'down' ? action('Restart', { restart: node }) : action('Crash', { crash: node }),
      others.length > 0 && [button('Cut off', cut), peer],
      active.length > 0 && action('Heal', { heal: 'all' }),
      timers.map((timer) => action(`Fire ${timer}`, { fire: timer, node })));
    const send = () => {
      const [kind, keys] = [this.request.value, this.#key.value.split(',').map(Number)];
      this.#key.setCustomValidity(this.#key.validity.patternMismatch ? 'A key is a number, such as 0.'
        : keys.length > 1 && kind !== 'transaction' ? 'Only a transaction takes several keys.' : '');
      if (this.#key.reportValidity()) steer(time + 1, { to: node, [kind]: kind === 'transaction' ? keys.map((update) => ({ update })) : keys[0] });
    };
    fill(this.#sending, this.request, 'key', this.#key, button(`Send to ${name}`, send));
  }

  /** @type {(run: Run, cursor: Cursor, node: number) => void} */
  #showState(run, cursor, node) {
    const isDown = run.status(cursor, node) === 'down';
    fill(this.#declared, run.isRecorded(cursor, GROUP.declared) && [
      isDown && element('p', 'Down. Before its crash:'),
      run.values(cursor, node, GROUP.declared).map(valueRow),
      run.values(cursor, node, GROUP.log).map((log) => logCells(log, Math.max(logLength(log) - 38, 0), 38)),
    ]);
    const fields = run.values(cursor, node, GROUP.private), count = Number(run.value(cursor, node, GROUP.disk).text);
    const numbers = Array.from({ length: Math.min(count, RECORDS_MAX) }, (_, offset) => String(count - offset)).reverse();
    const isKnown = run.isRecorded(cursor, GROUP.private);
    this.#details.hidden = isKnown && !fields.length;
    fill(this.#private, !isKnown ? 'These are not recorded at this time.' : [
      fields.filter(({ name }) => !isDown || name === 'its disk').map(valueRow),
      numbers.map((number) => valueRow({ ...run.value(cursor, node, GROUP.disk, number), name: `record ${number}` })),
    ]);
  }
}
