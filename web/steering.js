// Shows how a run was steered, and what that has changed.

import { element } from './viewer/elements.js';
import { formatTime, parseTime } from './viewer/time.js';

/** @typedef {{ name: string, before: string | null, after: string | null, isMain: boolean }} Change */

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

/**
 * @param {string[]} interventions
 * @param {{ verdict: string, changes?: { verdict: string, metrics: Change[], notes: string[] } }} run
 * @param {unknown} buttons
 */
export function steeringCard(interventions, { verdict, changes }, buttons) {
  /** @param {Omit<Change, 'isMain'>} change */
  const row = ({ name, before, after }) => element('span', `${name} `, element('b', `${before ?? 'none'} → ${after ?? 'none'}`));
  const [main, others] = [true, false].map((wanted) => changes?.metrics.filter(({ isMain }) => isMain === wanted).map(row) ?? []);
  return element('section.card.steering', { 'aria-label': 'Steering' },
    element('div', element('ol', interventions.map((one) => element('li', describe(one)))), buttons),
    changes && [
      element('p.changes', changes.verdict === verdict ? element('span', `Still ${verdict}.`) : row({ name: 'verdict', before: changes.verdict, after: verdict }),
        main, !changes.metrics.length && 'No metric has changed.'),
      changes.notes.map((note) => element('p.caption', note)),
      others.length > 0 && element('details', element('summary', `${others.length} more changes against the run without steering`), element('p.changes', others)),
    ]);
}
