// Compares what the pages say and draw with what the command says.
import { strict as assert } from 'node:assert';
import { spawnSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { BLOCKED, MINE, save, textField } from './scenarios.mjs';
import { click, command, drawn, enter, open, playground, sentence, shell, site, test, write } from './viewer-session.mjs';

/** @import { Page } from 'playwright-core' */

const LAPTOP = { viewport: { width: 1366, height: 768 } };
const ARROWS = '.stage svg:first-child .arrow';
const SECONDS_OF_UNIT = { s: 1, ms: 1e-3, µs: 1e-6, us: 1e-6, ns: 1e-9 };

/** @type {(text: string) => number[]} The times that a text names, in seconds. */
const timesIn = (text) => [...text.matchAll(/\b([\d.]+) ?(s|ms|µs|us|ns)\b/g)].map(([, number, unit]) => Number(number) * SECONDS_OF_UNIT[unit]);
/** @type {(page: Page) => Promise<string[]>} */
const labels = (page) => page.locator('.stage text').allTextContents();
/** @type {(page: Page, label: string) => Promise<string>} */
const mark = (page, label) => page.$eval(`[data-mark=${label}]`, (one) => `${one.querySelector('i')?.ariaLabel}: ${one.querySelector('p')?.textContent}`);

/** @returns {{ scenario: string, set: string[] }[]} */
function museumBugs() {
  const script = 'import json, sys, tomllib; print(json.dumps(tomllib.load(sys.stdin.buffer)["bugs"]))';
  const bugs = JSON.parse(String(spawnSync('python3', ['-c', script], { input: readFileSync('scenarios/tables/museum.toml') }).stdout));
  /** @type {(table: object, prefix: string) => string[]} */
  const overrides = (table, prefix) => Object.entries(table).flatMap(([key, value]) =>
    (value.constructor === Object ? overrides(value, `${prefix}${key}.`) : [`${prefix}${key}=${JSON.stringify(value)}`]));
  return bugs.map(({ scenario, set }) => ({ scenario: scenario.replace(/^\.\.\/|\.toml$/g, ''), set: overrides(set, '') }));
}

/** @type {(page: Page, report: any, name: string) => Promise<void>} `report` is that of `quorate run`. */
async function compareViolations(page, report, name) {
  const violated = report.checks.filter(({ status }) => status === 'violated');
  await click(page, 'Violation');
  const [, first] = (await sentence(page)).match(/([\w-]+) is violated/) ?? assert.fail(`${name}: ${await sentence(page)}`);
  assert.ok((await labels(page)).includes(`${first} is violated here`), `${name}: ${first} has no label`);
  for (const { name: check, evidence, operations } of violated) {
    if (violated.length > 1) await click(page, new RegExp(`^${check} at `));
    const [text, [shown]] = [await sentence(page), timesIn(await page.getByLabel('Time', { exact: true }).inputValue())];
    assert.ok(text.includes(`${check} is violated`), `${name}: ${check} leads to ${text}`);
    assert.ok((await labels(page)).includes(`${check} is violated here`), `${name}: ${check} has no label`);
    // The check of critical sections writes bare nanoseconds.
    const timed = evidence.replace(/ at (\d{7,})\b/g, ' at $1ns'), end = report.ended.at;
    // Only the final state shows that a write is lost, whenever it was answered.
    const named = check !== 'nothing-lost' && /\b(at|since|from|to) [\d.]+(s|ms|µs|us|ns)\b/.test(timed) ? timesIn(timed) : [end];
    // Evidence about operations is complete with the last answer, or else at the end.
    const isOfOperations = operations.length > 0 && Math.max(...timesIn(timed), 0) <= shown * 1.001 && shown <= end * 1.001;
    assert.ok(isOfOperations || named.some((time) => Math.abs(time - shown) <= 1e-3 * time), `${name}: ${check} is at ${shown} s, but: ${evidence}`);
  }
  const [, ofSafety] = (await mark(page, 'Safety')).match(/^failed: (\S+) is violated/) ?? [];
  if (!ofSafety) return;
  await page.locator('[data-mark=Safety] button').click();
  await drawn(page);
  assert.ok((await sentence(page)).includes(`${ofSafety} is violated`), `${name}: Safety leads to ${await sentence(page)}`);
}

// BUGS=REGEX selects scenarios.
await test('truth: the museum', async () => {
  const [address, wrong] = [site && await playground(), []];
  let [pageCount, checkCount] = [0, 0];
  for (const { scenario, set } of museumBugs().filter(({ scenario }) => new RegExp(process.env.BUGS ?? '').test(scenario))) {
    for (const seed of ['1', '2', '3']) {
      const words = [scenario, '--seed', seed, ...set.flatMap((override) => ['--set', override])];
      const report = JSON.parse(command('run', ...words, '--format', 'json'));
      const violated = report.checks.filter(({ status }) => status === 'violated');
      if (!violated.length) continue;
      const fields = new URLSearchParams([['scenario', scenario], ['seed', seed], ...set.map((override) => ['set', override])]);
      const page = await open(address ? `${address}#${fields}` : write('museum', ['trace', ...words]), LAPTOP);
      const full = command('run', ...words, '--full').replace(/\s+/g, ' ');
      for (const label of ['Safety', 'Progress']) {
        const text = (await page.textContent(`[data-mark=${label}] p`))?.replace(/\s+/g, ' ');
        if (!full.includes(`${label}: ${text}`)) wrong.push(`${scenario}: the command does not say ${text}`);
      }
      if (address && !(await mark(page, 'Verdict')).toLowerCase().includes(`: ${report.verdict}`)) wrong.push(`${scenario}: another verdict`);
      await compareViolations(page, report, words.join(' ')).catch(({ message }) => wrong.push(message));
      await page.close();
      pageCount++;
      checkCount += violated.length;
      break;
    }
  }
  assert.deepEqual(wrong, []);
  assert.ok(pageCount >= (process.env.BUGS ? 1 : 60));
  return `${checkCount} violations on ${pageCount} pages`;
});

await test('truth: a label names the check of its step, and a button the time of its sentence', async () => {
  const page = await open(write('pbft', 'trace museum/pbft-3f --set variant=three-f'), LAPTOP);
  assert.match(await sentence(page), /agreement is violated/);
  assert.deepEqual((await labels(page)).filter((label) => label.includes('violated')), ['agreement is violated here']);
  const quorum = await open(write('quorum', 'trace museum/quorum-rw-le-n --set protocol.quorum-store.read-level=one --seed 1'));
  assert.match(await sentence(quorum), /^169.0605 ms fresh-reads is violated: key 0: the read at 169.060506ms/);
  assert.equal(await quorum.innerText('[data-mark=Safety] button'), 'Go to 169.1 ms');
});

await test('truth: progress', async () => {
  for (const [scenario, expected] of [
    ['commit/coordinator-steps', /^limited/], ['commit/heuristic', /^limited/], ['commit/three-phase-split', /^limited: n0 had been blocked/],
    [save('blocked.toml', BLOCKED), /^failed: n0, n1 and n2 are blocked/],
  ]) assert.match(await mark(await open(write('progress', `trace ${scenario}`)), 'Progress'), expected);
});

await test('truth: an operation has its label at its own bar', async () => {
  let count = 0;
  for (const [line, width] of [['report museum/raft-fig8 --set variant=commit-earlier-term', 1366], ['trace course/booking', 1366], ['trace commit/coordinator-crash', 390]]) {
    const page = await open(write('bars', line), { viewport: { width, height: 768 } });
    const found = await page.evaluate(() => {
      const { operations } = JSON.parse(document.getElementById('data').textContent), stage = document.querySelector('.stage').getBoundingClientRect();
      const bars = [...document.querySelectorAll('.operation')].map((bar) => ({ id: Number(bar.dataset.operation), box: bar.getBoundingClientRect() }));
      return [...document.querySelectorAll('.of-operation')].map((label) => {
        const box = label.getBoundingClientRect();
        const distance = ({ box: bar }) => Math.hypot(Math.max(bar.left - box.right, box.left - bar.right, 0), Math.max(bar.top - box.bottom, box.top - bar.bottom, 0));
        const nearest = bars.filter((bar) => distance(bar) <= Math.min(...bars.map(distance)) + 10);
        const isOwn = operations.some(({ id, text, briefText }) => nearest.some((bar) => bar.id === id) && `${text}\n${briefText}`.includes(label.textContent));
        return { text: label.textContent, isRight: isOwn && box.right <= stage.right + 3 };
      });
    });
    assert.deepEqual(found.filter(({ isRight }) => !isRight), [], line);
    assert.ok(found.length > 0, line);
    count += found.length;
  }
  return `${count} rows of labels`;
});

await test('truth: the slowest operation has its bill, and the others a command', async () => {
  const page = await open(write('bills', 'trace raft/wan-failover --seed 2 --set network.loss=0.02'));
  const flags = ['raft/wan-failover', '--seed', '2', '--set', 'network.loss=0.02'];
  const slowest = command('why', ...flags, '--operation', 'slowest'), [, id] = slowest.match(/Operation (\d+)/) ?? assert.fail(slowest);
  const { operations, bills } = JSON.parse(await page.textContent('#data'));
  const showBill = async ({ id, from }) => {
    await enter(page, 'Time', `${from} ns`);
    await click(page, `Bill of operation ${id}`);
    return page.textContent('.bill pre');
  };
  assert.equal(await showBill(operations.find((one) => one.id === Number(id))), command('why', ...flags, '--operation', id));
  const unbilled = operations.find((one) => !bills[one.id]), [, line] = (await showBill(unbilled)).split('\n');
  assert.equal(line, `quorate why ${flags.join(' ')} --operation ${unbilled.id}`);
  assert.match(shell(line).stdout, new RegExp(`^Operation ${unbilled.id} `, 'm'));
});

await test('truth: a report has the columns of its experiment', async () => {
  const grid = `${save('mine.toml', MINE)} --vary nodes=3,5 --seeds 3`;
  assert.equal(shell(`rm -rf sw run; quorate sweep ${grid} --columns bytes.total,op.latency_max --out sw && quorate run ${grid} --columns bytes.total --out run`).status, 0);
  for (const [line, columns] of [
    ['report sw', ['bytes.total', 'op.latency_max']], ['report run', ['bytes.total']], [`report ${grid} --set experiment.columns=["bytes.total"]`, ['bytes.total']],
  ]) {
    const page = await open(write('columns', line)), table = page.locator('section:has(> h2:text-is("Measures")) table');
    assert.deepEqual(await table.locator('thead th').allTextContents(), ['nodes', ...columns, 'verdict'], line);
    assert.match(await table.innerText(), /12,000 B.*24,000 B/s);
    assert.equal(await page.locator('.plots figure').count(), columns.length);
  }
});

await test('playground: no square fails in a set that holds, and the set stays', async () => {
  const address = await playground();
  // Seed 6 alone misses this bound on the latencies of all runs.
  const pooled = MINE.replace('"10ms"', '{ uniform = ["1ms", "20ms"] }').replace('op.latency_p50 <= 1s', 'p50(op.latency) <= 17ms');
  assert.match(command('run', save('pooled.toml', pooled), '--seed', '6'), /^FAILED/);
  for (const fields of [`${textField(pooled)}&seeds=30`, 'scenario=raft/wan-failover&seeds=10']) {
    const page = await open(`${address}#${fields}&view=seeds`);
    assert.doesNotMatch(await page.innerText('.verdict'), /Failed/);
    assert.equal(await page.locator('.seed-grid .failed').count(), 0, fields);
  }
  const page = await open(`${address}#scenario=gossip/push&seeds=20&view=seeds`), banner = await page.innerText('.verdict');
  const seventh = page.locator('.seed-grid i').nth(6), seed = await seventh.getAttribute('data-seed');
  await page.$eval('.seed-grid', (grid) => { grid.dataset.isFirst = 'yes'; });
  await seventh.click();
  await drawn(page);
  assert.equal(await page.inputValue('#seed'), seed);
  await page.getByRole('tab', { name: 'Many seeds' }).click();
  await drawn(page);
  assert.equal(await page.innerText('.verdict'), banner);
  assert.equal(await page.getAttribute('.seed-grid', 'data-is-first'), 'yes', 'the seeds ran again');
});

await test('playground: compared runs name their seeds, and show whole numbers', async () => {
  const page = await open(`${await playground()}#scenario=raft/wan-failover&view=costs`, LAPTOP);
  await click(page, 'Compare');
  await click(page, 'Next seed');
  assert.deepEqual(await page.locator('.pane-caption').allTextContents(), ['Pinnedraft/wan-failover, seed 1', 'Currentraft/wan-failover, seed 2']);
  for (const width of [1366, 1024, 390]) {
    await page.setViewportSize({ width, height: 768 });
    assert.deepEqual(await page.$$eval('.section, #output, html', (all) => all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.ariaLabel)), [], `at ${width}`);
  }
});

await test('playground: lessons describe their drawings', async () => {
  const page = await open(`${await playground()}#lesson=1-agreeing`, LAPTOP), cut = [];
  let drawingCount = 0;
  for (const file of readdirSync('docs/course').filter((name) => /^\d.*\.md$/.test(name))) {
    const stepCount = readFileSync(`docs/course/${file}`, 'utf8').match(/^## Predict/gm).length;
    for (let step = 1; step <= stepCount; step++) {
      await page.evaluate((fragment) => { location.hash = fragment; }, `lesson=${file.replace('.md', '')}&step=${step}`);
      await page.locator('#lesson h2 small', { hasText: `${step} of` }).waitFor();
      await drawn(page);
      assert.equal(await page.locator('#lesson details:not(:has(summary + *))').count(), 0, `an empty answer in ${file}, exercise ${step}`);
      for (const draw of await page.getByRole('button', { name: /^Draw: / }).all()) {
        await draw.click();
        await drawn(page);
        const line = await draw.getAttribute('aria-label'), arrowCount = await page.locator(ARROWS).count();
        if (line.includes('dinner.svg')) assert.equal(await page.locator(`${ARROWS}.faint`).count(), 4);
        if (line.includes('chat.svg')) assert.equal(await page.locator(`${ARROWS}:not(.faint)`).count(), 4);
        if (line.includes('kitty.svg')) assert.match((await labels(page)).join(), /balance 10/);
        await click(page, 'Whole run');
        if (await page.locator(ARROWS).count() > arrowCount) cut.push(`${line}: ${arrowCount} of ${await page.locator(ARROWS).count()} arrows`);
        drawingCount++;
      }
    }
  }
  assert.deepEqual(cut, []);
  assert.ok(drawingCount >= 20);
  return `${drawingCount} drawings`;
});
