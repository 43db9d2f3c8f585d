// What the tests of the viewer share. Each file of them is started in the repository, as: node FILE QUORATE FOLDER
import { strict as assert } from 'node:assert';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { pathToFileURL } from 'node:url';
import { launch } from './common.mjs';

/** @import { Page, BrowserContextOptions } from 'playwright-core' */

export const [quorate, folder] = process.argv.slice(2);
/** @type {import('playwright-core').Browser} */
let browser;
/** @type {import('node:child_process').ChildProcess[]} */
const servers = [];
/** @type {string[]} */
const complaints = [];

/** @type {(...words: string[]) => string} */
export const command = (...words) => spawnSync(quorate, words, { cwd: folder, encoding: 'utf8', maxBuffer: 1 << 28 }).stdout;

/** @type {(...words: string[]) => Promise<string>} Starts `quorate playground`, and returns its address. */
export async function serve(...words) {
  const server = spawn(quorate, ['playground', ...words], { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] });
  servers.push(server);
  const [address] = await Promise.race([once(server.stdout, 'data'), once(server, 'exit')]);
  return String(address).trim();
}

/** The folder of a built playground. Tests of `playground` then use that page, with its WebAssembly, and not the command's. */
export const site = process.env.PLAYGROUND;

/** @type {() => Promise<string>} The address of a playground with only the built-in scenarios. */
export async function playground() {
  if (!site) return serve();
  const server = spawn('python3', ['-u', '-m', 'http.server', '--bind', '127.0.0.1', '--directory', site, '0'], { stdio: ['ignore', 'pipe', 'ignore'] });
  servers.push(server);
  const [greeting] = await once(server.stdout, 'data');
  return String(greeting).match(/http:[^)]+/)?.[0] ?? assert.fail(String(greeting));
}

/** @param {Page} page */
export async function drawn(page) {
  await page.waitForFunction(() => !document.querySelector('.pane:not([hidden], [data-state=done], [data-state=empty]:has(.invitation))'));
  for (let frame = 0; frame < 3; frame++) await page.evaluate(() => new Promise(requestAnimationFrame));
}

/** @type {(address: string, options?: BrowserContextOptions) => Promise<Page>} */
export async function open(address, options) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 1000 }, serviceWorkers: site ? 'block' : 'allow', ...options });
  page.setDefaultTimeout(120_000);
  page.on('console', (message) => /registration blocked/.test(message.text()) || complaints.push(message.text()));
  page.on('pageerror', (error) => complaints.push(error.stack || error.message));
  await page.goto(address);
  await drawn(page);
  return page;
}

/** @type {(line: string) => import('node:child_process').SpawnSyncReturns<string>} Runs a command line as a page has printed it. */
export const shell = (line) => spawnSync('bash', ['-c', `quorate() { "$0" "$@"; }; ${line}`, quorate], { cwd: folder, encoding: 'utf8', maxBuffer: 1 << 28 });

/** @type {(name: string, line: string | string[]) => string} Runs a command that writes a page, and returns the page's address. */
export function write(name, line) {
  command(...Array.isArray(line) ? line : line.split(' '), '--out', `${name}.html`);
  return pathToFileURL(`${folder}/${name}.html`).href;
}

/** @type {(page: Page, name: string | RegExp) => Promise<void>} */
export async function click(page, name) {
  await page.getByRole('button', { name, exact: true }).first().click();
  await drawn(page);
}

/** @type {(page: Page, label: string, text: string) => Promise<void>} */
export async function enter(page, label, text) {
  await page.locator('.viewer').getByLabel(label, { exact: true }).fill(text);
  await page.keyboard.press('Enter');
}

/** @type {(page: Page) => Promise<string>} */
export const sentence = (page) => page.innerText('.sentence');

/** @type {(page: Page) => Promise<string>} */
export const digestOf = async (page) => (await page.innerText('.digest')).replace('digest ', '');

/** @param {Page} page Returns the command's report, and the `file`. */
export async function runDownload(page) {
  assert.equal(await page.textContent('#notice'), '', 'the past must not change');
  const [download] = await Promise.all([page.waitForEvent('download'), click(page, 'Download')]);
  const file = `downloads/${download.suggestedFilename()}`;
  await download.saveAs(`${folder}/${file}`);
  const report = JSON.parse(command('run', file, '--allow-programs', '--format', 'json'));
  assert.equal(report.digest, await digestOf(page));
  return { ...report, file };
}

/** @type {(name: string, body: () => Promise<string | void>) => Promise<void>} A test also fails on any message in the console. */
export async function test(name, body) {
  if (!new RegExp(process.env.ONLY ?? '').test(name)) return;
  browser = await launch();
  try {
    const note = await body();
    assert.deepEqual(complaints, []);
    console.log(`ok    ${name}${note ? `: ${note}` : ''}`);
  } catch (error) {
    console.log(`FAIL  ${name}:`, error, complaints);
    await browser.contexts().at(-1)?.pages()[0].screenshot({ path: `${folder}/failure-${name.replace(/\W+/g, '-')}.png` });
    process.exitCode = 1;
  }
  await browser.close();
  complaints.length = 0;
  for (const server of servers.splice(0)) server.kill();
}
