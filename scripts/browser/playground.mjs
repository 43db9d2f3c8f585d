// node playground.mjs SITE QUORATE FOLDER, in the repository: uses the playground in SITE and compares it with the command QUORATE.
// Screenshots go to FOLDER.
import { strict as assert } from 'node:assert';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { faintText } from './common.mjs';
import { act, digestOf, go, settled, startSession } from './playground-session.mjs';

const [site, quorate, out] = process.argv.slice(2);
const session = await startSession(site);
const { open, test } = session;
const packed = readdirSync(site).find((name) => name.startsWith('packed-'));
const readPackedJson = (name) => JSON.parse(spawnSync('xz', ['--decompress', '--stdout', `${site}/${packed}/${name}.lzma`], { maxBuffer: 1 << 28 }).stdout);
const library = readPackedJson('library.json');
const goldenFiles = ['cli', ...readdirSync('crates/families').map((family) => `families/${family}`)].map((crate) => `crates/${crate}/tests/golden-digests.txt`);
const golden = new Map(goldenFiles.flatMap((file) => readFileSync(file, 'utf8').trim().split('\n')).map((line) => line.split('.toml ')));
const scratch = mkdtempSync(`${tmpdir()}/playground-`);

/** Runs a command line that begins with `quorate`, in an empty folder. */
function shell(command) {
  const env = { ...process.env, QUORATE: quorate, QUORATE_PLAYGROUND: '' };
  return spawnSync('bash', ['-c', `exec -a quorate "$QUORATE"${command.slice('quorate'.length)}`], { cwd: scratch, env, encoding: 'utf8', maxBuffer: 1 << 28 }).stdout;
}

function nativeProcessorMs(...words) {
  const { stderr } = spawnSync('bash', ['-c', 'TIMEFORMAT="%U %S"; time "$@" &> /dev/null', 'bash', quorate, ...words], { cwd: scratch, encoding: 'utf8' });
  const [userSeconds, systemSeconds] = stderr.split(' ').map(Number);
  return (userSeconds + systemSeconds) * 1e3;
}
const commandOf = (page) => page.textContent('#current .command code');
const nativeDigest = (command) => JSON.parse(shell(`${command} --format json`)).digest;
const tab = (page, name) => act(page, page.getByRole('tab', { name, exact: true }).click());
const fragmentOf = (link) => link.slice(link.indexOf('#')).trim();

await test('digests', async () => {
  // Every eighth scenario of each family, and the first of each protocol. ALL=1 takes all but the largest, which need minutes.
  const seen = new Set();
  const isNew = (key) => !seen.has(key) && Boolean(seen.add(key));
  const isChosen = (scenario, index) => [isNew(scenario.protocol), isNew(`/${scenario.name.split('/')[0]}`), index % 8 === 0].includes(true);
  const candidates = library.scenarios.filter(({ name }) => golden.has(name) && !/bench|thousand|million/.test(name));
  const chosen = candidates.filter((scenario, index) => isChosen(scenario, index) || process.env.ALL);
  assert.ok(chosen.length >= 40);
  const page = await open('#scenario=gossip/push&view=costs');
  const wrong = [];
  for (const { name } of chosen) {
    await go(page, `scenario=${name}&view=costs`);
    if (await digestOf(page) !== golden.get(name)) wrong.push(name);
    assert.deepEqual(await page.locator('.problems').allTextContents(), [], name);
  }
  assert.deepEqual(wrong, []);
  const families = [...seen].filter((key) => key.startsWith('/')).length;
  return `${chosen.length} scenarios of ${families} families and ${seen.size - families} protocols have their golden digests`;
});

await test('the same bytes as the command', async () => {
  const page = await open('#scenario=commit/partition&set=variant=unilateral-abort&seed=3&view=report');
  assert.equal(await page.textContent('.report'), shell(`${await commandOf(page)} --full`));
  await tab(page, 'Diagram');
  await page.fill('#until', '5s');
  await act(page, page.press('#until', 'Enter'));
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByText('Save as SVG').click()]);
  assert.match(await commandOf(page), /--until 5s/);
  shell(await commandOf(page));
  assert.equal(readFileSync(await download.path(), 'utf8'), readFileSync(`${scratch}/diagram.svg`, 'utf8'));
  await go(page, 'scenario=gossip/push&view=seeds');
  assert.equal(await page.locator('.seed-grid i').count(), 200);
  assert.equal(await page.textContent('.report'), shell(`${await commandOf(page)} --full --threads 1`));
  await act(page, page.locator('.seed-grid i').nth(16).click());
  assert.equal(await page.inputValue('#seed'), '17');
  return 'a report, a diagram, and the report of 200 seeds';
});

await test('steering', async () => {
  const page = await open('#scenario=raft/by-hand&view=diagram');
  await act(page, page.getByRole('button', { name: 'Crash', exact: true }).click());
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Download' }).click()]);
  await download.saveAs(`${scratch}/steered.toml`);
  assert.notEqual(await digestOf(page), golden.get('raft/by-hand'));
  assert.equal(await digestOf(page), nativeDigest('quorate run steered.toml'));
});

await test('errors', async () => {
  const page = await open('#scenario=gossip/push-pull-100&panel=text');
  const text = (await page.inputValue('#source')).replace('\nfanout', '\nfanuot');
  await act(page, page.fill('#source', text));
  writeFileSync(`${scratch}/wrong.toml`, text);
  // Between the message and the help, the command quotes the line. The page marks it in the editor instead.
  const lines = shell('quorate run wrong.toml 2>&1').trim().split('\n');
  const expected = lines[0].replace('wrong.toml', 'gossip/push-pull-100.toml').replace(' error:', '');
  assert.equal(await page.textContent('.problems pre'), `${expected}\n  ${lines.at(-1).replace(/^ *= /, '')}`);
  assert.deepEqual(await page.locator('#highlighted .wrong').allTextContents(), ['fanuot = 3']);
  await page.screenshot({ path: `${out}/playground-error.png` });
  for (const [fragment, message] of [['scenario=none', /no scenario/], ['text=AAAA', /damaged/], ['lesson=none', /no lesson/], ['scenario=gossip/push&digest=0', /not the run/]]) {
    await go(page, fragment);
    assert.match(await page.textContent('#notice'), message);
  }
  return expected;
});

await test('links', async () => {
  const page = await open('#scenario=gossip/push');
  await page.click('#pin');
  await act(page, page.getByLabel('loss', { exact: true }).fill('7'));
  await tab(page, 'Text');
  await act(page, page.fill('#source', `# Grüße & more\n${await page.inputValue('#source')}`));
  await page.fill('#seed', '18446744073709551615');
  await act(page, page.press('#seed', 'Enter'));
  await tab(page, 'Costs');
  await page.click('#share');
  await page.locator('#share', { hasText: 'Copied' }).waitFor();
  const link = await page.evaluate(() => navigator.clipboard.readText());
  assert.equal(link, page.url());
  const shared = await open(fragmentOf(link));
  assert.equal(await shared.innerText('main'), await page.innerText('main'));
  assert.equal(await shared.inputValue('#seed'), '18446744073709551615');
  assert.equal(await shared.textContent('#view-tabs [aria-selected=true]'), 'Costs');
  assert.equal(await digestOf(shared, '#pinned'), golden.get('gossip/push'));
  const [download] = await Promise.all([shared.waitForEvent('download'), shared.locator('#current').getByText(/^Save .*toml$/).click()]);
  await download.saveAs(`${scratch}/${download.suggestedFilename()}`);
  assert.equal(nativeDigest(await commandOf(shared)), await digestOf(shared));

  for (const command of ["quorate run gossip/push --seed 9 --set 'network.latency={uniform=[\"1ms\", \"9ms\"]}'", `quorate run ${download.suggestedFilename()} --seed 1 --seeds 3`]) {
    await go(shared, fragmentOf(shell(`${command} --playground ${session.url}`).split('Playground')[1]));
    assert.equal(await digestOf(shared), nativeDigest(command));
    assert.ok(await shared.isHidden('#notice'));
  }
  await act(shared, shared.goBack());
  assert.equal(await shared.inputValue('#seed'), '9');
  return 'text, overrides, seed, view and pinned run are restored; links of the command open its runs';
});

await test('text stays text', async () => {
  const markup = '</title></text></svg><img src=missing onerror=console.log(1)><script>console.log(2)</script>';
  const text = `# ${markup}\nschema = 1\nname = "x"\nsummary = "${markup}"\nteaches = "${markup}"\nduration = "5s"\nnodes = 3\n[protocol.gossip]\n`
    + `[workload.updates]\nat = "1s"\nfrom = 0\n[expect]\n"${markup}" = "messages.total <= 1"\n`;
  writeFileSync(`${scratch}/markup.toml`, text);
  const link = fragmentOf(shell(`quorate run markup.toml --playground ${session.url}`).split('Playground')[1]);
  const page = await open(link);
  assert.equal(await page.textContent('h1'), markup);
  const fields = ['scenario', 'set', 'seed', 'from', 'nodes', 'view', 'lesson', 'panel'].map((name) => `${name}=${encodeURIComponent(markup)}`);
  for (const field of [...['diagram', 'costs', 'report', 'seeds&seeds=2'].map((view) => `view=${view}`), ...fields]) {
    await go(page, `${field}&${link.slice(1)}`);
    assert.equal(await page.locator('body script, body img:not(.brand img)').count(), 0, field);
  }
  assert.deepEqual(session.complaints, []);
  await page.evaluate(() => document.body.append(Object.assign(document.createElement('script'), { textContent: 'window.ran = true' })));
  await settled(page);
  assert.equal(await page.evaluate(() => window.ran), undefined);
  assert.match(session.complaints.splice(0).join(), /Content Security Policy/);
  return 'markup in a link is shown as text, and the policy stops an inline script';
});

await test('panic and stop', async () => {
  const page = await open('#scenario=gossip/push');
  // No scenario is known to cause a panic, but a malformed request does.
  await page.evaluate(() => {
    const { postMessage } = Worker.prototype;
    Worker.prototype.postMessage = function (message) {
      Worker.prototype.postMessage = postMessage;
      this.postMessage({ ...message, request: {} });
    };
  });
  await act(page, page.click('#next-seed'));
  assert.match(await page.textContent('.problems'), /panicked at .*\nthe request has no scenario text/);
  await page.evaluate(() => { location.hash = 'scenario=raft/leader-crash&view=seeds&seeds=10000'; });
  await page.waitForFunction(() => document.querySelector('#current progress').value > 1);
  await act(page, page.getByRole('button', { name: 'Stop', exact: true }).click());
  assert.match(await page.textContent('#current .empty'), /Stopped/);
  await go(page, 'scenario=gossip/push');
  assert.equal(await digestOf(page), golden.get('gossip/push'));
});

await test('lessons', async () => {
  const page = await open(`#lesson=${library.lessons[0].name}`);
  assert.equal(await page.locator('.verdict').count(), 0, 'no result gives the prediction away');
  let runs = 0;
  const lessons = await page.evaluate(async (texts) => texts.map((await import('./course.js')).readLesson), library.lessons);
  for (const { name, steps } of lessons) {
    for (let step = 1; step <= steps.length; step++) {
      await go(page, `lesson=${name}&step=${step}`);
      for (const run of await page.locator('#lesson .example:visible').all()) {
        await run.locator('button').click();
        await settled(page, 100);
        const command = (await run.locator('code').textContent()).replace(' trace ', ' run ').replace(/ --(out|to|from|until|nodes) \S+| --past/g, '');
        assert.equal(await digestOf(page), nativeDigest(command), command);
        assert.equal(await page.locator('.problems').count(), 0, command);
        runs++;
      }
    }
  }
  return `${runs} runs of ${library.lessons.length} lessons have the digests of their commands`;
});

await test('keyboard', async () => {
  const page = await open();
  const press = async (...keys) => { for (const key of keys) await page.keyboard.press(key); };
  const focused = () => page.evaluate(() => document.activeElement.id || document.activeElement.textContent);
  const tabTo = async (name) => {
    for (let presses = 0; await focused() !== name; presses++) {
      assert.ok(presses < 100, `Tab does not reach ${name}`);
      await press('Tab');
      const outline = await page.evaluate(() => document.activeElement === document.body || getComputedStyle(document.activeElement).outlineWidth);
      assert.ok(outline === true || parseFloat(outline) >= 2, `the focus on ${await focused()} is not seen`);
    }
  };
  await tabTo('open-scenarios');
  await press('Enter');
  await page.keyboard.type('gossip/push-pull-100');
  await act(page, press('ArrowDown', 'Enter'));
  assert.equal(await digestOf(page), golden.get('gossip/push-pull-100'));
  await tabTo('control-protocol.gossip.fanout');
  await act(page, press('ArrowLeft'));
  await act(page, press('ArrowLeft'));
  await tabTo('Overview');
  await act(page, press('ArrowRight', 'ArrowRight'));
  await tabTo('next-seed');
  await act(page, press('Enter'));
  assert.match(page.url(), /set=protocol.gossip.fanout=1&seed=43&view=costs/);
  const { nodes } = await (await page.context().newCDPSession(page)).send('Accessibility.getFullAXTree');
  const focusable = nodes.filter((node) => !node.ignored && node.properties?.some(({ name, value }) => name === 'focusable' && value.value));
  assert.deepEqual(focusable.filter((node) => !node.name?.value).map((node) => node.role.value), [], 'controls without a name');
});

await test('offline', async () => {
  const page = await open();
  await page.waitForFunction(() => navigator.serviceWorker.controller);
  session.isOnline = false;
  await act(page, page.reload());
  await go(page, 'scenario=raft/leader-crash');
  assert.equal(await digestOf(page), golden.get('raft/leader-crash'));
});

await test('protocols on demand', async () => {
  const page = await open('#scenario=commit/partition&set=protocol=three-phase-commit', { serviceWorkers: 'block' });
  assert.equal(await digestOf(page), nativeDigest(await commandOf(page)));
  assert.deepEqual(session.complaints.splice(0).filter((complaint) => !/registration blocked/.test(complaint)), []);
  for (const [fragment, missing] of [['scenario=commit/partition&set=protocol=paxos-commit', 'simulator'], ['scenario=gossip/push', 'scenario']]) {
    session.isOnline = false;
    await go(page, fragment);
    assert.match(await page.textContent('.problems'), new RegExp(`The ${missing} could not be loaded`));
    assert.match(session.complaints.splice(0).join(), /Failed to load resource/);
    session.isOnline = true;
    await act(page, page.click('#next-seed'));
    assert.equal(await digestOf(page), nativeDigest(await commandOf(page)));
  }
  return 'an override loads its protocol, and a failed download is reported and tried again';
});

await test('looks', async () => {
  const [wide, phone] = [{ width: 1440, height: 960 }, { width: 375, height: 812 }];
  const views = [
    ['light', '', wide, 'light'],
    ['dark', '#scenario=commit/partition&set=variant=unilateral-abort', wide, 'dark'],
    ['seeds', '#scenario=gossip/clock-skew&set=variant=wall-clock&view=seeds', wide, 'dark'],
    ['compare', '#scenario=gossip/push-pull-100&set=protocol.gossip.fanout=1&pin=scenario=gossip/push-pull-100', wide, 'light'],
    ['lesson', `#lesson=${library.lessons[0].name}`, wide, 'light', '.example:has-text("trace") button'],
    ['scenarios', '#scenario=gossip/push&view=costs', wide, 'light', '#open-scenarios'],
    ['phone', '', phone, 'light'],
    ['phone-dark', '#scenario=gossip/push-pull-100&view=seeds&seeds=60', phone, 'dark'],
  ];
  for (const [name, fragment, viewport, colorScheme, button] of views) {
    const page = await open(fragment, { viewport, colorScheme, deviceScaleFactor: viewport === phone ? 2 : 1 });
    if (button) await act(page, page.locator(button).first().click());
    await page.screenshot({ path: `${out}/playground-${name}.png` });
    assert.deepEqual(await page.evaluate(faintText), [], `faint text in ${name}`);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is wider than the window`);
    await page.context().close();
  }
  return 'text is at least 4.5 to 1, and nothing is wider than a phone';
});

await test('loading', async () => {
  const prepare = async (page) => {
    const network = await page.context().newCDPSession(page);
    await network.send('Network.enable');
    await network.send('Network.emulateNetworkConditions', { offline: false, latency: 30, downloadThroughput: 25e6 / 8, uploadThroughput: 5e6 / 8 });
    await page.addInitScript(() => {
      const noteResult = () => { if (document.querySelector('.verdict')) window.firstResultMs ??= performance.now(); };
      new MutationObserver(noteResult).observe(document, { childList: true, subtree: true });
    });
  };
  // Each attempt has an empty cache. The test judges the bytes, and only reports the shortest time.
  let ms = Infinity;
  for (let attempt = 0; attempt < 3; attempt++) {
    session.bytesSent.clear();
    const page = await open('', { prepare });
    ms = Math.min(ms, await page.evaluate(() => window.firstResultMs));
    await page.waitForFunction(() => navigator.serviceWorker.controller);
    await page.context().close();
  }
  const sizeOf = (names) => names.reduce((sum, name) => sum + session.bytesSent.get(name), 0);
  // The page asks for the service worker once the first result is complete.
  const names = [...session.bytesSent.keys()];
  const firstNames = names.slice(0, names.indexOf('offline.js'));
  // The limit also holds for a link to any other protocol.
  const protocols = Object.values(readPackedJson('manifest.json').partsOf).map((parts) => parts.map((part) => `${packed}/${part}.lzma`));
  const texts = names.filter((name) => name.startsWith(`${packed}/scenarios-`));
  const commonNames = firstNames.filter((name) => ![...protocols.flat(), ...texts].includes(name));
  const textBytesMax = Math.max(...texts.map((name) => sizeOf([name])));
  const bytesMax = Math.max(sizeOf(firstNames), sizeOf(commonNames) + textBytesMax + Math.max(...protocols.map(sizeOf)));
  const megabytes = (bytes) => `${(bytes / 1e6).toFixed(2)} MB`;
  const note = `first result after ${megabytes(sizeOf(firstNames))} and ${(ms / 1e3).toFixed(2)} s at 25 Mbit/s and 30 ms; `
    + `${megabytes(bytesMax)} with the largest protocol; ${megabytes(sizeOf(names))} with all ${protocols.length}, for offline use`;
  assert.ok(bytesMax <= 1.8e6, `the limit is 1.8 MB; ${note}`);
  return note;
});

// Reports the processor time of the page beside that of the command. It judges nothing.
await test('speed', async () => {
  const page = await open();
  await page.waitForFunction(() => navigator.serviceWorker.controller);
  const ratios = [];
  for (const [scenario, seeds] of [['raft/wan-failover', 40], ['gossip/push-pull-100', 80], ['commit/swarm', 30], ['byzantine/pbft', 200], ['crdt/cart-swarm', 60]]) {
    const request = { scenario, seeds: String(seeds), text: readFileSync(`scenarios/${scenario}.toml`, 'utf8'), files: library.files };
    const runInPage = () => page.evaluate(async (request) => {
      window.simulator ??= new (await import('./simulator.js')).Simulator();
      await new Promise((done) => window.simulator.ask(request, ({ kind }) => kind === 'done' && done()));
    }, request);
    // Other processes disturb processor time less than wall time, and the shortest of alternating attempts least.
    let [pageMs, nativeMs] = [Infinity, Infinity];
    for (let attempt = 0; attempt < 6; attempt++) {
      const before = await session.processorMs();
      await runInPage();
      pageMs = Math.min(pageMs, await session.processorMs() - before);
      nativeMs = Math.min(nativeMs, nativeProcessorMs('run', scenario, '--seeds', seeds, '--threads', 1));
    }
    ratios.push(`${scenario} ${pageMs.toFixed(0)} / ${nativeMs.toFixed(0)} ms = ${(pageMs / nativeMs).toFixed(2)}`);
  }
  return ratios.join('; ');
});

await session.close();
rmSync(scratch, { recursive: true });
