// node trace-page.mjs FOLDER: opens the pages in FOLDER in Chromium and uses them as a reader does. Screenshots go beside them.
import { strict as assert } from 'node:assert';
import { statSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { faintText, launch } from './common.mjs';

const folder = process.argv[2];
const browser = await launch();

async function open(name, scheme = 'light', hash = '', more = {}) {
  const page = await browser.newPage({ viewport: { width: 1400, height: 1000 }, colorScheme: scheme, ...more });
  const said = [];
  page.on('console', (message) => said.push(message.text()));
  page.on('pageerror', (error) => said.push(String(error)));
  page.on('request', (request) => { if (!request.url().startsWith('file:')) said.push('requests ' + request.url()); });
  const began = performance.now();
  await page.goto(pathToFileURL(`${folder}/${name}.html`) + hash);
  await drawn(page);
  return { page, said, took: performance.now() - began, event: () => page.textContent('#event') };
}
const drawn = (page) => page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
const pixels = (page) => page.evaluate(() => document.getElementById('picture').toDataURL());

// A run in which a check failed: it opens at the violation.
const failing = await open('failing');
assert.match(await failing.event(), /is violated/);
await failing.page.screenshot({ path: `${folder}/failing.png` });

// Steps, by keys. In a report, which is longer than the window, they belong to the diagram only while it has the focus.
await failing.page.locator('#picture').focus();
const steps = [];
for (const key of ['ArrowLeft', 'ArrowLeft', 'ArrowRight', 'ArrowDown', 'ArrowUp']) {
  await failing.page.keyboard.press(key);
  steps.push(await failing.event());
}
assert.notEqual(steps[0], steps[1]);
assert.equal(steps[2], steps[0]);
assert.ok((await failing.page.$$('#states tr')).length >= 3, 'the state of each node stands beside');

// Filters, by kind and by node.
const all = await pixels(failing.page);
await failing.page.locator('#kinds input').first().uncheck();
await drawn(failing.page);
const fewer = await pixels(failing.page);
assert.notEqual(all, fewer);
await failing.page.fill('#nodes', '0-1');
await drawn(failing.page);
assert.notEqual(fewer, await pixels(failing.page));

// A link shows the same view in another window.
await failing.page.keyboard.press('Escape');
await failing.page.locator('#in').click();
await failing.page.waitForTimeout(300);
await drawn(failing.page);
const link = new URL(failing.page.url()).hash;
assert.match(link, /hide=.*nodes=0-1/);
const shared = await open('failing', 'light', link);
assert.equal(await pixels(shared.page), await pixels(failing.page), 'a shared link opens the same picture');

// Back to the violation.
await failing.page.fill('#nodes', '');
await failing.page.locator('#violation').click();
assert.match(await failing.event(), /is violated/);

// Every control has a name, is reached by Tab, and shows that it has the focus.
const cdp = await failing.page.context().newCDPSession(failing.page);
const { nodes: tree } = await cdp.send('Accessibility.getFullAXTree');
const property = (node, name) => node.properties?.find((other) => other.name === name)?.value.value;
const named = tree.filter((node) => !node.ignored && property(node, 'focusable'));
for (const node of named) assert.ok(node.name?.value, `a ${node.role.value} without a name`);
assert.ok(tree.some((node) => !node.ignored && property(node, 'live') === 'polite'), 'a live region tells the event');
assert.ok(tree.some((node) => node.role?.value === 'rowheader'), 'the states are a table with headers');
const controls = await failing.page.$$eval('button, input, canvas[tabindex], [tabindex="0"], summary', (all) => all.filter((one) => one.offsetParent).length);
await failing.page.evaluate(() => { document.activeElement.blur(); window.scrollTo(0, 0); window.getSelection().removeAllRanges(); });
const reached = new Set();
for (let i = 0; i < controls + 5; i++) {
  await failing.page.keyboard.press('Tab');
  const focus = await failing.page.evaluate(() => {
    const one = document.activeElement;
    if (one === document.body) return null;
    one.dataset.place ??= String(document.querySelectorAll('[data-place]').length);
    const { outlineStyle, outlineWidth } = getComputedStyle(one);
    return { place: one.dataset.place, name: one.id || one.tagName, isSeen: outlineStyle !== 'none' && parseFloat(outlineWidth) >= 2 };
  });
  if (!focus) continue;
  assert.ok(focus.isSeen, `the focus on ${focus.name} is not seen`);
  reached.add(focus.place);
}
assert.ok(reached.size >= controls, `${reached.size} of ${controls} controls are reached by Tab`);

// Text has a contrast of at least 4.5 to 1 (WCAG 2.2, AA), in light and dark.
const dark = await open('failing', 'dark');
for (const { page } of [failing, dark]) assert.deepEqual(await page.evaluate(faintText), [], 'text is too faint');

// Without colours, the first nine kinds of message still differ: by their heads or their dashes.
// The filters list the kinds that the run has sent. Only those get a style.
const sent = (await failing.page.locator('#kinds label').allTextContents()).map((label) => label.trim().split(/\s/)[0]);
const kinds = await failing.page.evaluate(() => JSON.parse(document.getElementById('data').textContent).kinds);
const looks = kinds.filter(([name]) => sent.includes(name) && !['request', 'response'].includes(name)).map(([, , dashes, head]) => `${dashes} ${head}`);
assert.ok(looks.length >= 8, `only ${sent} are sent`);
const used = looks.slice(0, 9);
assert.equal(new Set(used).size, used.length, 'two kinds differ by colour alone');
const fresh = await open('failing');
const sight = await fresh.page.context().newCDPSession(fresh.page);
for (const type of ['achromatopsia', 'deuteranopia', 'protanopia', 'tritanopia']) {
  await sight.send('Emulation.setEmulatedVisionDeficiency', { type });
  await fresh.page.screenshot({ path: `${folder}/failing-${type}.png` });
}
const forced = await open('failing', 'dark', '', { forcedColors: 'active' });
await forced.page.screenshot({ path: `${folder}/failing-forced-colours.png` });

// Dark, and many events.
await dark.page.screenshot({ path: `${folder}/failing-dark.png` });
const large = await open('large');
const events = await large.page.evaluate(() => JSON.parse(document.getElementById('data').textContent).events[0].length);
await large.page.uncheck('#story');
const frames = await large.page.evaluate(async () => {
  const times = [];
  for (let i = 0; i < 20; i++) {
    const key = i % 2 ? '+' : '-';
    const began = performance.now();
    document.body.dispatchEvent(new KeyboardEvent('keydown', { key: i < 10 ? '+' : key, bubbles: true }));
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    times.push(performance.now() - began);
  }
  return times.sort((a, b) => a - b);
});
await large.page.screenshot({ path: `${folder}/large.png` });

for (const { said } of [failing, shared, dark, fresh, forced, large]) assert.deepEqual(said, [], 'nothing on the console, no request');
const size = statSync(`${folder}/large.html`).size / 1e6;
console.log(`failing: opened in ${failing.took.toFixed(0)} ms; steps, filters, link and violation work; the console is empty`);
console.log(`failing: ${named.length} controls have names, Tab reaches all and shows where it is; text is at least 4.5 to 1 in light and dark; kinds differ without colours`);
console.log(`large: ${events} events, ${size.toFixed(1)} MB, opened in ${large.took.toFixed(0)} ms; a zoom step takes ${frames[10].toFixed(0)} ms, at most ${frames[19].toFixed(0)} ms`);
await browser.close();
