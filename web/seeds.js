// The pictures of many seeds: a square for each run, and a histogram for each metric. Every part opens one of its runs.

import { element } from './dom.js';

const LISTED_FAILURES_MAX = 8;

export function seedGrid(result, openSeed) {
  const runs = result.seedVerdicts;
  // The grid grows in place, because it is drawn again in every frame while seeds run.
  const grid = result.grid ??= element('div.seed-grid', { role: 'img', onclick: ({ target }) => target.dataset.seed && openSeed(target.dataset.seed) });
  for (const { seed, verdict } of runs.slice(grid.childElementCount)) {
    grid.append(element(`i.${verdict}`, { title: `seed ${seed}: ${verdict}`, 'data-seed': seed }));
  }
  const count = (verdict) => runs.filter((run) => run.verdict === verdict).length;
  const totals = ['held', 'failed', 'undecided'].filter(count).map((verdict) => `${count(verdict)} ${verdict}`).join(', ');
  grid.setAttribute('aria-label', totals);
  const failures = runs.filter((run) => run.verdict === 'failed').slice(0, LISTED_FAILURES_MAX);
  const button = ({ seed }) => element('button.small', { onclick: () => openSeed(seed) }, `seed ${seed}`);
  return element('div.card.seeds', grid, element('p.caption', `${totals}. Each square opens its run. `, failures.map(button)));
}

export function distribution({ name, summary, value, histogram }, openSeed) {
  if (!histogram) return null;
  const { lowest, highest, bins } = histogram;
  const tallest = Math.max(...bins.map((bin) => bin.count));
  const bar = ({ count, example }) => {
    const fill = element('i');
    fill.style.height = count ? `max(2px, ${100 * count / tallest}%)` : 0;
    if (!example) return element('span', fill);
    const title = `${count} of the runs, such as seed ${example.seed} with ${example.value}`;
    return element('span.has-runs', { title, onclick: () => openSeed(example.seed) }, fill);
  };
  const extreme = (word, run) => {
    const label = `Open seed ${run.seed}, which has the ${word} ${name}: ${run.value}`;
    return element('button.link', { title: label, 'aria-label': label, onclick: () => openSeed(run.seed) }, run.value);
  };
  return element('div.card.distribution',
    element('h3', { title: summary }, name),
    element('p', element('b', value), bins.length > 1 ? ' median' : ' in every run that has it'),
    bins.length > 1 && [
      element('div.bars', { role: 'img', 'aria-label': `Runs in each bin: ${bins.map((bin) => bin.count).join(', ')}` }, bins.map(bar)),
      element('div.extremes', extreme('lowest', lowest), extreme('highest', highest)),
    ]);
}
