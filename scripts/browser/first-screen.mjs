// Steers runs on a laptop's screen, by clicks and without scrolling, and reads what the page says about them.
import { strict as assert } from 'node:assert';
import { faintText } from './common.mjs';
import { command, drawn, folder, open, runDownload, sentence, serve, test } from './viewer-session.mjs';

/** @import { Locator, Page } from 'playwright-core' */

const viewport = { width: 1366, height: 660 };

/** @param {Page} page */
const boxes = (page) => page.$$eval('.stage, .transport > *, .node-controls :is(button, select)', (all) => all.map((one) => {
  const { left, top, bottom } = one.getBoundingClientRect();
  return { left, top, bottom };
}));

/** @type {(page: Page, target: string | RegExp | Locator) => Promise<void>} Unlike Playwright's click, this does not scroll. */
async function press(page, target) {
  const locator = typeof target === 'string' || target instanceof RegExp ? page.getByRole('button', { name: target, exact: true }).first() : target;
  const [before, { x, y, width, height }] = [await boxes(page), await locator.boundingBox() ?? assert.fail()];
  assert.ok(y + height <= viewport.height && before.every(({ bottom }) => bottom <= viewport.height), `${target} needs scrolling`);
  await page.mouse.click(x + width / 2, y + height / 2);
  await drawn(page);
  assert.deepEqual(await boxes(page), before, `${target} has moved the controls`);
}

/** @type {(page: Page, pattern: RegExp) => Promise<void>} */
async function stepTo(page, pattern) {
  for (let steps = 0; !pattern.test(await sentence(page)); steps++) {
    assert.ok(steps < 60, `no step matches ${pattern}`);
    await press(page, 'Next step');
  }
}

/** @type {(page: Page, node: string) => Locator} */
const row = (page, node) => page.locator(`.states [data-node=${node}]`);
/** @type {(page: Page, label: string) => Promise<string>} */
const mark = (page, label) => page.$eval(`[data-mark=${label}]`, (one) => `${one.querySelector('i')?.ariaLabel}: ${one.querySelector('p')?.textContent}`);
/** @param {Page} page */
const colours = (page) => page.$$eval('.filters label:has(.arrow)', (all) => Object.fromEntries(all.map((one) => [one.textContent?.split(' ')[0], one.querySelector('svg')?.innerHTML])));

/** @type {(page: Page, name: string) => Promise<void>} */
async function photograph(page, name) {
  for (const view of ['diagram', 'network']) {
    for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: `${folder}/${name}-${view}-${colorScheme}.png` });
      assert.deepEqual(await page.evaluate(faintText), []);
    }
    await press(page, 'Network');
  }
}

/** @param {Page} page The download has the page's digest and sentences. */
async function compareWithCommand(page) {
  const report = command('run', (await runDownload(page)).file, '--full').replace(/\s+/g, ' ');
  for (const label of ['Safety', 'Progress']) assert.ok(report.includes(`${label}: ${await page.textContent(`[data-mark=${label}] p`)}`), report);
  assert.match(await mark(page, 'Safety'), /^held/);
}

await test('first screen: block a commit', async () => {
  const page = await open(await serve('commit/cost', '--set', 'n=3'), { viewport }), before = await colours(page);
  assert.deepEqual((await page.locator('.control .value').allInnerTexts()).slice(0, 4), ['3', '1ms', '1', '4']);
  assert.match(await page.textContent('.names') ?? '', /n2participantn3coordinator/);
  assert.match(await mark(page, 'Progress'), /^held/);
  await stepTo(page, /n[12] .*sent vote/);
  await press(page, row(page, 'n3'));
  await press(page, 'Crash');
  assert.match(await mark(page, 'Progress'), /^failed: n0, n1 and n2 are blocked and hold their locks while n3 is down/);
  await photograph(page, 'commit');
  const after = await colours(page);
  for (const kind of Object.keys(before).filter((kind) => kind in after)) assert.equal(after[kind], before[kind], kind);
  assert.equal(new Set(Object.values(after)).size, Object.keys(after).length);
  await compareWithCommand(page);
  await page.getByLabel('Position in the run').fill('10000');
  for (const node of ['n0', 'n1', 'n2']) assert.match(await row(page, node).innerText(), /prepared.*\[t0/s);
  await press(page, /^Go to/);
  assert.match(await sentence(page), /voted yes/);
  await page.getByLabel('n', { exact: true }).press('ArrowRight');
  await page.waitForURL(/cost&set=parameters.n=4&steer/);
});

await test('first screen: split a CRDT', async () => {
  const page = await open(await serve('crdt/book-cart', '--set', 'workload={}'), { viewport });
  await press(page, row(page, 'n2'));
  await press(page, 'Cut off');
  await press(page, row(page, 'n0'));
  await press(page, 'Send to n0');
  assert.equal(await mark(page, 'Progress'), 'limited: n2 lacks 1 update while it is cut off; n0 and n1 read {0: 1}, while n2 reads {}; 1 operation succeeded');
  assert.equal(await page.locator('.mark.failed').count(), 0);
  assert.equal(await page.textContent('.names'), 'n0n1n2');
  await press(page, page.getByLabel('Position in the run'));
  await photograph(page, 'crdt');
  await compareWithCommand(page);
  await page.getByLabel('Position in the run').fill('10000');
  assert.deepEqual(await page.locator('.states td:last-child').allInnerTexts(), ['{0: 1}', '{0: 1}', '–']);
});

await test('first screen: depose a leader', async () => {
  const page = await open(await serve('raft/by-hand'), { viewport });
  assert.match(await page.innerText('.transport output'), /^step 1 /);
  assert.doesNotMatch(await page.innerText('.states'), /leader/);
  await page.screenshot({ path: `${folder}/opening.png` });
  await stepTo(page, /n0 got operation/);
  assert.deepEqual(await Promise.all(['.committed', '.uncommitted'].map((cells) => row(page, 'n0').locator(cells).count())), [1, 1]);
  await press(page, page.getByLabel('Position in the run'));
  await stepTo(page, /^5[2-9]\d/);
  await press(page, row(page, 'n0'));
  await press(page, 'Cut off');
  const [, leader] = (await mark(page, 'Progress')).match(/(n[12]) became leader at \S+, after n0/) ?? assert.fail(await mark(page, 'Progress'));
  await stepTo(page, new RegExp(`${leader} .*became the leader`));
  assert.match(await row(page, leader).innerText(), /leader/);
  assert.match(await page.innerText('.timers'), /Fire .* \(\d+ ms left\)/);
  await photograph(page, 'leader');
  await compareWithCommand(page);
});

await test('first screen: 30 nodes, and a topology', async () => {
  const address = await serve();
  for (const [name, fields] of [['thirty', 'raft/by-hand&set=nodes=30'], ['topology', 'gossip/push&set=nodes=12&set=network.topology=star']]) {
    const page = await open(`${address}#scenario=${fields}`, { viewport });
    for (const button of ['Next step', 'Next step', 'Next step', 'Crash']) await press(page, button);
    await photograph(page, name);
    await press(page, 'Network');
    assert.equal(await page.locator('.stage .link').count(), name === 'thirty' ? 0 : 11);
  }
});

await test('first screen: messages move, unless motion is reduced', async () => {
  const address = await serve('raft/by-hand');
  for (const reducedMotion of /** @type {const} */ (['no-preference', 'reduce'])) {
    const page = await open(address, { viewport, reducedMotion });
    await press(page, 'Network');
    await stepTo(page, /sent request-vote/);
    const places = await page.getByRole('button', { name: 'Play' }).evaluate(async (/** @type {HTMLElement} */ play) => {
      const [seen, position] = [new Set(), () => document.querySelector('.transport output')?.textContent], first = position();
      // Each frame advances the viewer's clock by 16 ms, so a step has the same number of frames on a slow machine.
      const requestFrame = window.requestAnimationFrame;
      let nowMs = performance.now();
      window.requestAnimationFrame = (draw) => requestFrame(() => draw(nowMs += 16));
      for (play.click(); position() === first && seen.size < 5; await new Promise(requestFrame)) seen.add(document.querySelector('.message')?.innerHTML);
      play.click();
      window.requestAnimationFrame = requestFrame;
      return seen.size;
    });
    assert.equal(places, reducedMotion === 'reduce' ? 1 : 5);
    await press(page, page.locator('.node[data-node=n2]'));
    await press(page, page.locator('.message').last());
    await press(page, page.locator('.item.selected').getByText('Lose'));
    assert.match(await page.innerText('.steering li'), /lose/);
    const time = await page.getByLabel('Time', { exact: true }).inputValue();
    await press(page, 'Network');
    assert.equal(await page.getByLabel('Time', { exact: true }).inputValue(), time);
    assert.equal(await page.getAttribute('.states .selected', 'data-node'), 'n2');
  }
});

await test('first screen: a failed mark leads to its moment', async () => {
  const address = `${await serve()}#scenario=commit/partition&set=variant=unilateral-abort`;
  for (const fields of ['view=costs', 'until=2s']) {
    const page = await open(`${address}&${fields}`, { viewport });
    await page.locator('[data-mark=Safety].failed button').click();
    await drawn(page);
    assert.match(await sentence(page), /^6.003 s n2 .*atomic-agreement is violated/);
  }
});

await test('first screen: the task, on a phone', async () => {
  const [address, phone] = [await serve(), { width: 390, height: 664 }];
  for (const family of ['commit', 'crdt', 'gossip', 'order', 'paxos', 'raft']) {
    const page = await open(`${address}#scenario=${family}/by-hand`, { viewport: phone });
    await page.screenshot({ path: `${folder}/phone-${family}.png` });
    assert.match(await page.innerText('#task'), /^(Crash|Delay|Lose|Cut) /);
    assert.equal(await page.innerText('#teaches'), 'What this shows');
    const bar = await page.locator('#status').boundingBox() ?? assert.fail();
    for (const part of ['#task', '.stage', '.transport', '.sentence']) {
      const { y, height } = await page.locator(part).boundingBox() ?? assert.fail();
      assert.ok(y + height <= bar.y, `${family}: ${part} ends at ${y + height}`);
    }
  }
});
