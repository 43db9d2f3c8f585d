// The details below the diagram: the selected step with its messages and operations, and the selected node. With a simulator, each
// has buttons that steer the run.

import { button, element, fill, input } from './elements.js';
import { NodeControls } from './node-controls.js';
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

/** @param {Value} value */
function valueRow({ name, text, old }) {
  const shown = old === undefined ? text : [element('mark', text || 'none'), old && element('small', ` was ${old}`)];
  return (text || old) && element('p', element('b', `${name} `), shown);
}

const LOSS_NOTES = new Map([['loss', 'lost'], ['reset', 'lost: connection reset'], ['cancelled', 'withdrawn by its sender']]);

/** @type {(run: Run, message: Message, time: number) => string} */
function fateNote(run, message, time) {
  const { loss, isPending, endAt } = message, stalls = run.stallsOf(message).filter(({ from }) => from <= time);
  const notes = [
    stalls.length > 0 && `${stalls.some(({ until }) => time < until) && (isPending || time < endAt) ? 'waits' : 'waited'} in a stalled connection`,
    isPending && 'not delivered by the end of the run',
    loss && (LOSS_NOTES.get(loss) ?? `lost: ${loss}`),
  ].filter(Boolean);
  return notes.length ? ` (${notes.join('; ')})` : '';
}

export class Inspector {
  #sentence = element('p.sentence', { tabindex: 0, role: 'region', 'aria-label': 'Step', 'aria-live': 'polite' });
  #items = element('div.items', { tabindex: 0, role: 'region', 'aria-label': 'Messages and operations' });
  #delay = input('Delay', { value: '100 ms', size: 6 });
  #delayRow = element('label', 'A delay takes ', this.#delay);
  #tcpHint = element('small', 'Over TCP, Lose takes only the first segment of a message, which TCP sends again.');
  #stalls = element('div.stalls');
  #declared = element('div');
  #private = element('div');
  #details = element('details', element('summary', 'Fields, timers and disk'), this.#private);

  /** @param {InspectorActions} actions */
  constructor(actions) {
    this.actions = actions;
    this.controls = new NodeControls(actions);
    this.node = element('div.inspector', this.controls.node,
      element('div', this.#sentence, this.#items, this.#delayRow, this.#tcpHint),
      element('div', this.controls.timers,
        element('div.items', { tabindex: 0, role: 'region', 'aria-label': 'State of the node' }, this.#stalls, this.#declared, this.#details)));
  }

  /** @param {Run} run */
  open({ columns }) {
    if (!columns.size) this.#details.setAttribute('open', '');
  }

  /** @type {(run: Run, cursor: Cursor, node: number, chosen?: Message) => void} */
  show(run, cursor, node, chosen) {
    const { step, index, time } = cursor;
    const last = run.steps[index], text = step ? run.describe(step) : last ? `After the step at ${formatTime(last.at)}: ${run.describe(last)}` : 'Before the first step';
    const found = run.violations.filter(({ at, evidence }) => at === time && evidence !== undefined);
    const verdicts = found.map(({ check, evidence }) => `${check} is violated${evidence ? `: ${evidence}` : ''}. `);
    // A step that tells of a violation itself has the one that reports name first.
    const hasOwnViolation = step && run.violations.some((violation) => violation.step === step && violation.evidence === undefined);
    fill(this.#sentence, element('b', `${formatTime(time)} `), ...(hasOwnViolation && found.length ? [`${text}. `, verdicts] : [verdicts, text]));
    const inFlight = run.messages.filter(({ sender, receiver, endAt, isPending }) => sender.index <= index && (receiver ? receiver.index > index : isPending || endAt > time));
    const messages = [...new Set([chosen, step?.input, ...step?.sent ?? [], ...inFlight])].filter((message) => message !== undefined);
    const open = new Set(run.data.operations.filter(({ from, until }) => from <= time && time <= until).map(({ id }) => id));
    const operations = run.data.operations.filter(({ id, hasLabel }) => hasLabel && (id === step?.operation || open.has(id)));
    operations.sort((one, other) => Number(other.id === step?.operation) - Number(one.id === step?.operation));
    const unlisted = Math.max(messages.length - LISTED_MAX, 0) + Math.max(operations.length - LISTED_MAX, 0);
    fill(this.#items,
      messages.slice(0, LISTED_MAX).map((message) => element(message === chosen ? 'div.item.selected' : 'div.item',
        element('small', message === step?.input ? (message.loss ? 'missed' : 'got') : message.sender === step ? 'sent' : 'in flight'),
        element('span', element('b', run.describeMessage(message)), message.content && `: ${message.content}`, fateNote(run, message, time)),
        this.#messageButtons(run, message))),
      operations.slice(0, LISTED_MAX).map((operation) => element('div.item', element('small', `operation ${operation.id}`), element('span', operation.text),
        button('Bill', () => this.actions.showBill(operation), `Bill of operation ${operation.id}`))),
      unlisted > 0 && element('small', `and ${unlisted} more`));
    this.#delayRow.hidden = !this.actions.steer || Boolean(run.data.programNames) || !messages.length;
    this.#tcpHint.hidden = this.#delayRow.hidden || !run.data.hasTcp;
    this.#showStalls(run, time, node);
    this.#showState(run, cursor, node);
    this.controls.show(run, cursor, node);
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

  /** @type {(run: Run, time: number, node: number) => void} */
  #showStalls(run, time, node) {
    const stalls = run.stallsAt(time).filter(({ sender, receiver }) => sender === node || receiver === node);
    fill(this.#stalls, stalls.slice(0, LISTED_MAX).map(({ sender, receiver, from }) =>
      element('p', element('b', 'stalled '), `connection from ${run.name(sender)} to ${run.name(receiver)}, since ${formatTime(from)}`)),
    stalls.length > LISTED_MAX && element('small', `and ${stalls.length - LISTED_MAX} more`));
  }

  /** @type {(run: Run, cursor: Cursor, node: number) => void} */
  #showState(run, cursor, node) {
    const isDown = run.status(cursor, node) === 'down';
    fill(this.#declared, run.isRecorded(cursor, GROUP.declared) && [
      isDown && element('p', 'Down. Before its crash:'),
      run.values(cursor, node, GROUP.declared).map(valueRow),
      run.values(cursor, node, GROUP.log).map((log) => logCells(log, Math.max(logLength(log) - 38, 0), 38, run.commitIndex(cursor, node))),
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
