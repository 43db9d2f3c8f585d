// Tests that a page keeps its view in its address, its user's edits, and the keyboard's focus.
import { strict as assert } from 'node:assert';
import { readFileSync, renameSync } from 'node:fs';
import { BLOCKED, MINE, save, textField } from './scenarios.mjs';
import { click, command, digestOf, drawn, enter, folder, open, playground, sentence, serve, shell, site, test, write } from './viewer-session.mjs';

/** @import { Locator, Page } from 'playwright-core' */

const LAPTOP = { viewport: { width: 1366, height: 768 } };
const PHONE = { viewport: { width: 390, height: 844 } };
/** Longer than the page's pauses after typing, and before it writes its address. */
const PAUSE_MS = 600;

/** @type {(text: string) => Promise<string>} The address of a playground with this scenario. */
const share = async (text) => `${await playground()}#${textField(text)}`;

/** @param {Page} page */
async function rest(page) {
  await page.waitForTimeout(PAUSE_MS);
  await drawn(page);
  await page.locator('.bill pre', { hasText: 'Finding the critical path' }).waitFor({ state: 'detached' });
  await page.waitForTimeout(PAUSE_MS / 2);
}

/** @type {(page: Page, name: string) => Promise<void>} */
async function tab(page, name) {
  await page.getByRole('tab', { name, exact: true }).click();
  await drawn(page);
}

/** @type {(page: Page, text: string) => Promise<void>} Types at the end of the scenario. */
async function type(page, text) {
  await page.focus('#source');
  await page.keyboard.press('Control+End');
  await page.keyboard.type(text, { delay: 10 });
}

/** @type {(locator: Locator) => Promise<boolean>} Whether the pointer can reach it without scrolling. */
const isInSight = (locator) => locator.evaluate((one) => {
  const { x, y, width, height } = one.getBoundingClientRect();
  return [y + 2, y + height - 2].every((level) => document.elementFromPoint(x + width / 2, level)?.closest('.editor, button, .states')?.contains(one));
});

/** @param {Page} page Everything that shows which run and which view the page has. */
const look = (page) => page.evaluate(() => ({
  texts: [...document.querySelectorAll('.digest, .pane-caption, .marks, .transport output, .states, .sentence, .item.selected, .bill, .found output, #changes, [aria-selected=true]')]
    .filter((one) => one.checkVisibility()).map((one) => one.textContent),
  fields: [...document.querySelectorAll('#seed, #source, .transport input:not([type=range]), .viewer [type=search], .filters input, [aria-label=Node]')]
    .map((one) => (one.type === 'checkbox' ? one.checked : one.value)),
  pictures: [...document.querySelectorAll('.stage')].map((stage) => [stage.querySelectorAll('.arrow').length, stage.querySelectorAll('.node').length, [...stage.querySelectorAll('.name')].map((one) => one.textContent)]),
}));

/** @type {(page: Page, options?: object) => Promise<void>} */
async function assertReopens(page, options) {
  await rest(page);
  const other = await open(page.url(), options);
  await rest(other);
  assert.deepEqual(await look(other), await look(page));
  await other.close();
}

/** @type {(page: Page, random: (count: number) => number, isPlayground: boolean) => Record<string, () => Promise<unknown>>} */
function actions(page, random, isPlayground) {
  const viewer = page.locator('.viewer').last();
  /** @param {Locator} all */
  const clickAny = async (all) => await all.count() > 0 && all.nth(random(await all.count())).click();
  /** @type {(keys: string[]) => () => Promise<void>} */
  const pressAny = (keys) => async () => {
    const key = keys[random(keys.length)];
    for (let count = 1 + random(5); count > 0; count--) await viewer.locator('.stage').press(key);
  };
  const ofViewer = {
    step: pressAny(['ArrowRight', 'ArrowRight', 'ArrowLeft', 'End', 'Home']),
    node: pressAny(['ArrowDown', 'ArrowUp']),
    zoom: pressAny(['+', '-']),
    network: () => viewer.locator('.stage').press('n'),
    slide: () => viewer.getByLabel('Position in the run').fill(String(random(10_000))),
    tap: () => viewer.locator('.stage').click({ position: { x: 80 + random(180), y: 40 + random(150) } }),
    search: async () => {
      await viewer.getByRole('searchbox').fill(['n2 vote', 'got', '"n1 got" & #', ''][random(4)]);
      await page.keyboard.press('Enter');
    },
    filter: () => clickAny(viewer.locator('.filters [type=checkbox]')),
    lanes: () => viewer.getByLabel('Lanes', { exact: true }).fill(['0,2', '0-1', ''][random(3)]),
    bill: () => clickAny(viewer.getByRole('button', { name: /^Bill of/ })),
    mark: () => clickAny(page.locator('.marks').last().getByRole('button', { name: /^Go to/ })),
  };
  return !isPlayground ? ofViewer : {
    ...ofViewer,
    crash: () => viewer.getByRole('button', { name: /^(Crash|Restart)$/ }).click(),
    seed: () => page.click('#next-seed'),
    pin: () => page.click('#pin'),
    setting: () => tab(page, 'Controls').then(() => page.getByLabel('loss', { exact: true }).fill(String(random(4)))).then(() => rest(page)),
    edit: () => tab(page, 'Text').then(() => type(page, `\n# note ${random(100)}`)).then(() => rest(page)),
    tab: () => tab(page, 'Costs').then(() => tab(page, ['Overview', 'Diagram'][random(2)])),
  };
}

/** @type {(address: string, seed: number, isPlayground: boolean) => Promise<void>} */
async function wander(address, seed, isPlayground) {
  let state = seed;
  /** @param {number} count */
  const random = (count) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * count);
  };
  const page = await open(address), all = Object.entries(actions(page, random, isPlayground)), taken = [];
  while (taken.length < 24) {
    const [name, act] = all[random(all.length)];
    taken.push(name);
    await act();
    await drawn(page);
    if (taken.length % 8 === 0) await assertReopens(page).catch((error) => { throw new Error(`seed ${seed}: ${taken}`, { cause: error }); });
  }
  await page.close();
}

const SEEDS = Array.from({ length: Number(process.env.SEEDS ?? 2) }, (_, index) => index + 1);

await test('keeping: random actions on a saved page', async () => {
  const addresses = [write('raft', 'trace raft/by-hand'), write('commit', 'report commit/partition --set variant=unilateral-abort --seed 1')];
  for (const seed of SEEDS) await wander(addresses[seed % 2], seed, false);
});

await test('playground: random actions', async () => {
  const address = await playground();
  for (const seed of SEEDS) await wander(`${address}#scenario=${['raft/by-hand', 'commit/partition'][seed % 2]}&view=diagram`, seed, true);
});

await test('keeping: the address of a saved page', async () => {
  const page = await open(write('commit', 'trace commit/partition'));
  await click(page, /^Go to/);
  await assertReopens(page);
  await enter(page, 'Search', 'partition heals');
  assert.match(await sentence(page), /The partition heals/);
  await page.locator('.states [data-node=n1]').click();
  await assertReopens(page);
});

await test('playground: a link has the time and the view', async () => {
  const page = await open(`${await playground()}#scenario=raft/by-hand&view=diagram`, { permissions: ['clipboard-read', 'clipboard-write'] });
  await enter(page, 'Time', '2 s');
  await click(page, 'Network');
  await tab(page, 'Costs');
  await click(page, 'Copy link');
  await page.locator('#share', { hasText: 'Copied' }).waitFor();
  const other = await open(await page.evaluate(() => navigator.clipboard.readText()));
  await tab(other, 'Diagram');
  assert.match(await sentence(other), /^2 s/);
  assert.equal(await other.getByRole('button', { name: 'Network' }).getAttribute('aria-pressed'), 'true');
});

await test('playground: edits survive a click and a reload', async () => {
  const page = await open(`${await playground()}#scenario=gossip/push&panel=text`, LAPTOP);
  const hasNote = (note) => page.waitForFunction((note) => document.getElementById('source').value.endsWith(note), note);
  for (const [index, restore] of [() => page.goBack(), () => click(page, 'Undo'), () => page.keyboard.press('Control+z'), () => page.press('#source', 'Control+z')].entries()) {
    await type(page, `# note ${index}`);
    await page.getByRole('button', { name: 'Remove edited text' }).click();
    await rest(page);
    assert.doesNotMatch(await page.inputValue('#source'), /note/);
    await restore();
    await hasNote(`# note ${index}`);
  }
  await type(page, ' and a sentence that ends just before a reload');
  await page.reload();
  await hasNote('# note 3 and a sentence that ends just before a reload');
});

await test('playground: a mistake stays in sight', async () => {
  const page = await open(`${await share(`${'# A long comment.\n'.repeat(40)}${MINE}`)}&panel=text`, LAPTOP);
  await page.fill('#source', (await page.inputValue('#source')).replace('op.latency_p50', 'op.latncy'));
  await rest(page);
  assert.equal(await page.textContent('#source-problems'), 'Line 59 expect.fast: "op.latncy" is not a metric; did you mean "op.latency"?');
  assert.ok(await isInSight(page.locator('#highlighted .wrong')));
});

await test('playground: the saved file repeats the run', async () => {
  const address = await playground();
  for (const [link, note] of [[await share(MINE), '# mine'], [`${address}#scenario=gossip/push-pull-100`, ''], [`${address}#scenario=commit/cost&set=n=3`, ''], [`${address}#scenario=raft/by-hand`, '# mine']]) {
    const page = await open(`${link}&seed=7&panel=text`);
    await type(page, note);
    await rest(page);
    await tab(page, 'Controls');
    await page.getByLabel('nodes', { exact: true }).press('ArrowRight');
    await rest(page);
    const [download] = await Promise.all([page.waitForEvent('download'), click(page, /^Save .*toml$/)]), file = download.suggestedFilename();
    await download.saveAs(`${folder}/${file}`);
    const report = JSON.parse(command('run', file, '--format', 'json'));
    assert.deepEqual([report.seed, report.digest], [7, await digestOf(page)], file);
    assert.match(await page.textContent('[data-mark=Verdict] p'), new RegExp(`^${report.verdict}`, 'i'));
    assert.ok(readFileSync(`${folder}/${file}`, 'utf8').includes(note), `${file} lacks the comment`);
    assert.equal(JSON.parse(shell(`${await page.textContent('.command code')} --format json`).stdout).digest, report.digest);
  }
});

await test('playground: a phone shows the trouble, and the states beside the buttons', async () => {
  const shared = await open(await share(BLOCKED), PHONE);
  assert.match(await shared.innerText('#status.failed'), /^Progress: n0, n1 and n2 are blocked/);
  assert.ok(await isInSight(shared.locator('#to-panel')));
  for (const page of [shared, await open(write('blocked', `trace ${save('blocked.toml', BLOCKED)}`), PHONE)]) {
    await click(page, 'Next step');
    await page.screenshot({ path: `${folder}/phone-blocked-${page === shared ? 'playground' : 'page'}.png` });
    for (const part of [page.getByLabel('Next step'), page.locator('.states')]) assert.ok(await isInSight(part), String(part));
  }
});

/** @type {(page: Page, name: string | RegExp) => Promise<void>} Presses a button with Enter, and then steps with a key. */
async function assertKeysGoOn(page, name) {
  await page.getByRole('button', { name, exact: true }).first().press('Enter');
  await rest(page);
  const before = await page.innerText('.transport output');
  await page.keyboard.press('ArrowRight');
  assert.notEqual(await page.innerText('.transport output'), before, `after ${name}`);
}

await test('playground: the keys go on working', async () => {
  const page = await open(`${await playground()}#scenario=raft/by-hand&set=network.loss=0.01`);
  for (const name of ['Crash', 'Undo', 'Cut off', 'Heal', 'Remove all steering', 'Remove network.loss=0.01']) await assertKeysGoOn(page, name);
});

await test('keeping: the keys of a saved page', async () => {
  const page = await open(write('commit', 'trace commit/partition'));
  await assertKeysGoOn(page, /^Go to/);
  await click(page, /^Bill of/);
  await assertKeysGoOn(page, 'Close the bill');
  await click(page, /^Bill of/);
  await page.press('.bill pre', 'Escape');
  assert.ok(await page.isHidden('.bill'));
  assert.ok(await page.$eval('.stage', (stage) => stage === document.activeElement));
});

// Only the command's page has files.
if (!site) {
  await test('keeping: a file that changes leaves the pinned run and the edits', async () => {
    const page = await open(await serve(save('mine.toml', MINE)), LAPTOP);
    await tab(page, 'Overview');
    await click(page, 'Compare');
    const digest = await page.textContent('#pinned .digest');
    save('mine.toml', MINE.replace('10ms', '40ms'));
    await page.locator('#current .tiles', { hasText: '80mspinned: 20ms' }).waitFor();
    await assertReopens(page, LAPTOP);
    assert.equal(await page.textContent('#pinned .digest'), digest);
    await tab(page, 'Text');
    await type(page, '# mine');
    save('mine.toml', MINE);
    await page.locator('#notice', { hasText: 'The file was saved' }).waitFor();
    assert.match(await page.inputValue('#source'), /40ms.*# mine$/s);
    assert.ok(await isInSight(page.locator('#changes button')));
  });

  await test('keeping: a missing file', async () => {
    const page = await open(await serve(save('mine.toml', MINE)));
    renameSync(`${folder}/mine.toml`, `${folder}/away.toml`);
    await click(page, 'Next seed');
    assert.match(await page.innerText('.problems'), /cannot read mine.toml/);
    await page.reload();
    await drawn(page);
    assert.match(await page.innerText('.problems'), /cannot read mine.toml/);
    renameSync(`${folder}/away.toml`, `${folder}/mine.toml`);
    await page.locator('.digest').waitFor();
    assert.equal(await digestOf(page), JSON.parse(command('run', 'mine.toml', '--seed', '2', '--format', 'json')).digest);
  });
}
