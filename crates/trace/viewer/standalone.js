// Starts the viewer in a page of `trace` or `report`, and keeps its view in the address.

import { element, fill } from './elements.js';
import { keepFocus } from './focus.js';
import { synopsisRows } from './marks.js';
import { Viewer } from './viewer.js';

/** Safari refuses more than 100 changes of the address in ten seconds. */
const ADDRESS_PAUSE_MS = 150;

/** @type {import('./run.js').RunData} */
const embedded = JSON.parse(document.getElementById('data')?.textContent ?? '');
const remark = element('p', { role: 'status' });
let addressTimer = 0;
/** The address may also name a part of a report, which only a new view replaces. */
let addressedView = '';

/** @param {number} id */
function missingBill(id) {
  const remedy = embedded.whyCommand ? ` This command prints it:\n${embedded.whyCommand} --operation ${id}` : '';
  return { text: `This page has no bill of operation ${id}.${remedy}`, path: [] };
}

const viewer = new Viewer(embedded, {
  bill: async (id) => embedded.bills?.[id] ?? missingBill(id),
  lacks(time) {
    fill(remark, `This page lacks that moment; trace the run with --from ${Math.floor(time / 1e6)}ms.`).scrollIntoView({ block: 'nearest' });
  },
  moved() {
    clearTimeout(addressTimer);
    addressTimer = setTimeout(storeView, ADDRESS_PAUSE_MS);
  },
});

function storeView() {
  if (viewer.view === addressedView) return;
  addressedView = viewer.view;
  history.replaceState(null, '', `#${addressedView}`);
  fill(remark);
}

function openView() {
  if (!location.hash.includes('=')) return;
  viewer.view = location.hash.slice(1);
  addressedView = viewer.view;
  viewer.node.scrollIntoView({ block: 'nearest' });
}

const marks = embedded.synopsis && synopsisRows(embedded.synopsis, (time) => viewer.reveal(time));
document.getElementById('viewer')?.append(element('div.marks', marks, remark), viewer.node);
keepFocus(() => viewer.stage);
addEventListener('hashchange', openView);
openView();
if (document.body.classList.contains('trace')) viewer.stage.focus({ preventScroll: true });
