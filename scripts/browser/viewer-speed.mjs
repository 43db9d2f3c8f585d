// Measures the time from a click until the next frame is painted. It judges nothing.
import { readdirSync } from 'node:fs';
import { drawn, open, serve, test, write } from './viewer-session.mjs';

/** @type {(page: import('playwright-core').Page, name: string | RegExp) => Promise<number>} */
const timeClick = (page, name) => page.getByRole('button', { name }).first().evaluate(async (button) => {
  const began = performance.now();
  /** @type {HTMLElement} */ (button).click();
  do await new Promise(requestAnimationFrame); while (document.querySelector('#current:not([data-state=done])'));
  await new Promise((painted) => { setTimeout(painted); });
  return performance.now() - began;
});

/** @param {number[]} times */
const summary = (times) => `median ${times.toSorted((a, b) => a - b)[times.length >> 1].toFixed(0)} ms, at most ${Math.max(...times).toFixed(0)} ms`;

await test('speed of a step', async () => {
  const page = await open(write('large', 'trace raft/leader-crash')), notes = [];
  const events = await page.$eval('#data', (data) => JSON.parse(data.textContent ?? '').steps.at(-6));
  for (const isSelective of [true, false]) {
    await page.getByLabel('only the main steps').setChecked(isSelective);
    await drawn(page);
    const times = [];
    for (let step = 0; step < 200; step++) times.push(await timeClick(page, 'Next step'));
    notes.push(`${isSelective ? 'as it opens' : 'with all messages'}: ${summary(times)}`);
  }
  return `${events} events; ${notes.join('; ')}`;
});

await test('speed of steering', async () => {
  const [address, times, slow] = [await serve(), /** @type {number[]} */ ([]), /** @type {string[]} */ ([])];
  for (const name of readdirSync('scenarios/course').map((file) => file.replace('.toml', ''))) {
    const page = await open(`${address}#scenario=course/${name}&view=diagram`), ms = await timeClick(page, /^(Crash|Restart)$/);
    await page.locator('.steering').waitFor();
    times.push(ms);
    if (ms > 300) slow.push(`${name} ${ms.toFixed(0)} ms`);
    await page.close();
  }
  return `a crash in ${times.length} scenarios: ${summary(times)}; above 300 ms: ${slow.join(', ') || 'none'}`;
});
