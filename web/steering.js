// Shows how a run was steered, and what that has changed.

import { element } from './viewer/elements.js';
import { formatTime, parseTime } from './viewer/time.js';

/** @typedef {{ name: string, before: string | null, after: string | null }} Change */
/** @typedef {{ verdict: string, metrics: Change[], notes: string[] }} Changes */

/** @param {string} intervention As in the address: an entry of `steps`, `faults` or `sends`, in JSON. */
export const timeOf = (intervention) => parseTime(JSON.parse(intervention).at);

/** @param {string} intervention */
function describe(intervention) {
  const { at, from, to, node, by, ...rest } = JSON.parse(intervention), [[action, value]] = Object.entries(rest);
  /** @type {Record<string, (() => string) | undefined>} */
  const phrases = {
    lose: () => `lose ${value} from n${from} to n${to}`,
    delay: () => `delay ${value} from n${from} to n${to} by ${formatTime(parseTime(by))}`,
    fire: () => `fire ${value} at n${node}`,
    crash: () => `crash n${value}`,
    restart: () => `restart n${value}`,
    partition: () => (value.groups ? `cut n${value.groups.join(' off from n')}` : `cut n${value.isolate} off`),
    heal: () => 'heal',
    transaction: () => `transaction on keys ${value.flatMap(Object.values).join(', ')} at n${to}`,
  };
  return `${formatTime(parseTime(at))}: ${phrases[action]?.() ?? `${action} key ${value} at n${to}`}`;
}

/** @type {(buttons: unknown) => HTMLElement} */
export const steeringHint = (buttons) => element('p.hint.steering-hint', buttons || 'To steer, pick a moment and a node, and use the buttons below the diagram.');

/** @type {(interventions: string[], verdict: string, changes: Changes) => HTMLElement} */
export function steeringCard(interventions, verdict, { metrics, notes, verdict: before }) {
  const rows = before === verdict ? metrics : [{ name: 'verdict', before, after: verdict }, ...metrics];
  /** @param {Change} change */
  const row = ({ name, before, after }) => element('span', `${name} `, element('b', `${before ?? 'none'} → ${after ?? 'none'}`));
  return element('section.card.steering', { 'aria-label': 'Steering' },
    element('ol', interventions.map((one) => element('li', describe(one)))),
    notes.map((note) => element('p.caption', note)),
    rows.length > 0 && element('details', element('summary', 'All changes against the run without steering'), element('p.changes', rows.map(row))));
}
