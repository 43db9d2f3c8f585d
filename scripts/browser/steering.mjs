// Steers runs by clicks in `quorate playground`, and compares each downloaded scenario with the command.
import { strict as assert } from 'node:assert';
import { readFileSync, writeFileSync } from 'node:fs';
import { click, command, digestOf, drawn, enter, folder, open, runDownload, sentence, serve, test } from './viewer-session.mjs';

/** @import { Page } from 'playwright-core' */

/** @type {(page: Page, node: string) => import('playwright-core').Locator} */
const row = (page, node) => page.locator(`.states [data-node=${node}]`);

/** @type {(page: Page, pattern: RegExp) => Promise<void>} */
async function stepTo(page, pattern) {
  for (let steps = 0; !pattern.test(await sentence(page)); steps++) {
    assert.ok(steps < 100, `no step matches ${pattern}`);
    await click(page, 'Next step');
  }
}

await test('steering: two-phase commit blocks', async () => {
  const page = await open(await serve('commit/coordinator-crash', '--set', 'faults=[]'));
  const unsteered = await digestOf(page);
  await stepTo(page, /sent vote/);
  await row(page, 'n3').click();
  await click(page, 'Crash');
  assert.match(await sentence(page), /n3 crashed/);
  await enter(page, 'Time', '30 s');
  for (const node of ['n0', 'n1', 'n2']) assert.match(await row(page, node).innerText(), /prepared/);
  assert.match(await page.locator('.steering').textContent() ?? '', /commit.undecided 0 → [1-9]/);
  await page.screenshot({ path: `${folder}/steered-commit.png` });
  const { digest } = await runDownload(page);
  await page.waitForURL(new RegExp(`digest=${digest.slice(0, 8)}`));
  assert.equal(await digestOf(await open(page.url())), digest, 'the link has the same run');
  await click(page, 'Restart');
  await enter(page, 'Time', '59 s');
  assert.doesNotMatch(await row(page, 'n1').innerText(), /prepared/);
  await click(page, 'Undo');
  await click(page, 'Undo');
  assert.equal(await digestOf(page), unsteered);
});

await test('steering: Raft overwrites an uncommitted entry', async () => {
  const page = await open(await serve('raft/by-hand'), { viewport: { width: 1200, height: 700 } });
  await click(page, 'Full width');
  await enter(page, 'Time', '1 s');
  await row(page, 'n0').click();
  await click(page, 'Cut off');
  await click(page, 'Send to n0');
  assert.equal(await row(page, 'n0').locator('.cells mark').getAttribute('title'), 'uncommitted entry 3: 1');
  await enter(page, 'Time', '2 s');
  await click(page, 'Heal');
  await stepTo(page, /n0 got append/);
  assert.equal(await row(page, 'n0').locator('.cells mark').getAttribute('title'), 'committed entry 3: 2, was 1');
  await click(page, 'Zoom out');
  await click(page, 'Zoom out');
  await page.screenshot({ path: `${folder}/steered-raft.png` });
  await runDownload(page);
});

await test('steering: TCP repairs a loss, and a cut stalls it', async () => {
  const page = await open(await serve('raft/by-hand', '--set', 'network.transport=tcp'));
  await stepTo(page, /n0 got operation/);
  assert.match(await page.innerText('.inspector'), /Lose takes only the first segment/);
  await click(page, /^Lose append from n0 to n1/);
  assert.match(await page.innerText('.steering'), /TCP sends it again/);
  assert.doesNotMatch(await page.innerText('.viewer'), /\blost\b/);
  await click(page, /^Delay append from n0 to n2/);
  await enter(page, 'Time', '1 s');
  await row(page, 'n0').click();
  await click(page, 'Cut off');
  await enter(page, 'Time', '1.5 s');
  await row(page, 'n0').click();
  assert.match(await page.innerText('.stalls'), /stalled connection from n0 to n1, since 1.02 s/);
  assert.match(await page.innerText('.inspector'), /from n0 to n1.*waits in a stalled connection; not delivered/);
  assert.ok(await page.locator('.stage .stall').count() > 0);
  await page.screenshot({ path: `${folder}/steered-tcp.png` });
  await click(page, 'Network');
  assert.equal(await page.locator('.overlay .stall').count(), await page.locator('.stalls p').count());
  await click(page, 'Heal');
  await enter(page, 'Time', '4.9 s');
  assert.equal(await page.locator('.overlay .stall').count(), 0);
  await runDownload(page);
});

await test('steering: two carts diverge and merge', async () => {
  const page = await open(await serve('crdt/book-cart', '--set', 'nodes=2', '--set', 'workload={}'));
  const carts = () => page.locator('.states td:last-child').allInnerTexts();
  await click(page, 'Cut off');
  for (const [node, key] of [['n0', '7'], ['n1', '8']]) {
    await row(page, node).click();
    await enter(page, 'Key', key);
    await click(page, `Send to ${node}`);
  }
  await enter(page, 'Time', '10 s');
  assert.deepEqual(await carts(), ['{7: 1}', '{8: 1}']);
  await click(page, 'Heal');
  await enter(page, 'Time', '15 s');
  assert.deepEqual(await carts(), ['{7: 1, 8: 1}', '{7: 1, 8: 1}']);
  assert.equal((await runDownload(page)).verdict, 'held');
  await page.getByLabel('Request').selectOption('lock');
  await click(page, 'Send to n1');
  assert.match(await page.innerText('#notice'), /That is not possible/);
  assert.equal(await page.locator('.steering li').count(), 4);
});

await test('steering: a class in Python', async () => {
  const [code, scenario] = ['py', 'toml'].map((extension) => readFileSync(`examples/python/gossip.${extension}`, 'utf8'));
  const markup = '<img src=x onerror=console.log(1)>';
  /** @param {string} statement */
  const save = (statement) => writeFileSync(`${folder}/gossip.py`, code.replace('self.known |= message', `self.known |= message\n        ${statement}`));
  save('pass');
  writeFileSync(`${folder}/gossip.toml`, scenario.replace('nodes = 100', 'nodes = 2'));
  const page = await open(await serve('gossip.toml', '--allow-programs'));
  await stepTo(page, /1 s n0 ran its timer/);
  await click(page, /^Lose .* from n0 to n1/);
  await stepTo(page, /2 s n0 ran its timer/);
  await click(page, /^Delay .* from n0 to n1/);
  assert.match(await page.textContent('.steering') ?? '', /convergence.time 501ms → 1.601s/);
  await click(page, /^Fire/);
  assert.match(await page.textContent('.steering') ?? '', /convergence.time 501ms → 1.501s/);
  await runDownload(page);

  save('def');
  await page.locator('.problems', { hasText: 'SyntaxError' }).waitFor();
  save('while True: pass');
  await page.locator('.activity', { hasText: 'Running' }).waitFor();
  await click(page, 'Stop');
  save(`self.note = "${markup}"`);
  await page.locator('.viewer').waitFor();
  await drawn(page);
  await enter(page, 'Search', '"n1 got"');
  assert.ok((await page.textContent('.inspector'))?.includes(markup));
  assert.equal(await page.locator('.viewer img').count(), 0);
  writeFileSync(`${folder}/gossip.toml`, scenario.replace('nodes = 100', 'nodes = 3'));
  await row(page, 'n2').waitFor();
});

await test('steering: bills, lessons and late states', async () => {
  const address = await serve(), page = await open(`${address}#scenario=raft/by-hand`);
  await enter(page, 'Search', 'got operation');
  await click(page, 'Bill of operation 0');
  await page.locator('.critical[d^=M]').waitFor();
  assert.equal(await page.textContent('.bill pre'), command('why', 'raft/by-hand', '--operation', '0'));
  await page.evaluate(() => { location.hash = 'lesson=1-agreeing'; });
  await click(page, /^Run: quorate run/);
  assert.match(await page.innerText('.verdict'), /Held/);
  const long = await open(`${address}#scenario=raft/steady&view=diagram&set=duration=20s`);
  await enter(long, 'Time', '9 s');
  const log = JSON.parse(command('run', 'raft/steady', '--set', 'duration=20s', '--outcomes', 'state(log, node = 0, at = 9s) + 0', '--format', 'json'));
  assert.match(await row(long, 'n0').locator('.cells span').last().getAttribute('title') ?? '', new RegExp(`entry ${log.outcomes.values[0].value}:`));
});

await test('steering: many seeds run without it, and an impossible one can be undone', async () => {
  const steered = `${await serve()}#scenario=raft/by-hand&steer={"at":"1s","crash":2}`;
  const page = await open(`${steered}&seeds=3`);
  await page.getByRole('tab', { name: 'Many seeds' }).click();
  await page.locator('.distributions').waitFor();
  assert.equal(await digestOf(page), JSON.parse(command('run', 'raft/by-hand', '--seeds', '3', '--format', 'json')).digest);
  assert.match(await page.innerText('body'), /these runs are without it/);
  await page.goto(`${steered}&set=nodes=2`);
  await page.getByText('This run is steered').getByRole('button').click();
  await page.locator('.verdict').waitFor();
});
