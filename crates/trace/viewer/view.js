// Converts between all that a reader has chosen in the viewer and the fields of an address. docs/viewer.md lists them.

/**
 * @typedef {object} View A number that is not chosen is NaN.
 * @property {number[]} period The times at the edges of the window.
 * @property {number} time
 * @property {number} step Several steps can have one time.
 * @property {number} node
 * @property {number} message
 * @property {number} bill An operation.
 * @property {string} search
 * @property {boolean} showsNetwork
 * @property {number[]} order The nodes of the lanes, if they keep the order of an earlier run.
 * @property {Omit<import('./scene.js').Filters, 'steeredAt'>} filters
 */

/** @param {View} view */
export function writeView({ period: [from, to], time, step, node, message, bill, search, showsNetwork, order, filters }) {
  const fields = [
    ...Object.entries({ from, to, at: time, step, node, message, bill, search, order: order.join('.') }),
    ...[...filters.hidden].map((kind) => ['hide', kind]),
    ['nodes', filters.nodes],
    ['silence', filters.shortensIdle ? '' : 'whole'],
    ['messages', filters.isSelective ? '' : 'all'],
    ['view', showsNetwork ? 'network' : ''],
  ];
  const chosen = fields.filter(([, value]) => value !== '' && !Number.isNaN(value));
  return String(new URLSearchParams(chosen.map((field) => field.map(String))));
}

/** @type {(text: string) => View} */
export function readView(text) {
  const fields = new URLSearchParams(text);
  /** @param {string} name */
  const number = (name) => parseInt(fields.get(name) ?? '');
  return {
    period: [number('from'), number('to')],
    time: number('at'),
    step: number('step'),
    node: number('node'),
    message: number('message'),
    bill: number('bill'),
    search: fields.get('search') ?? '',
    showsNetwork: fields.get('view') === 'network',
    order: fields.get('order')?.split('.').map(Number) ?? [],
    filters: {
      hidden: new Set(fields.getAll('hide')),
      nodes: fields.get('nodes') ?? '',
      shortensIdle: fields.get('silence') !== 'whole',
      isSelective: fields.get('messages') !== 'all',
    },
  };
}
