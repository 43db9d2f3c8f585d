// Converts between the page's state and the fragment of its address. docs/playground.md lists the fields, and
// crates/sdk/src/running/playground.rs writes them too. The fragment never reaches a server.

const PLAIN_FIELDS = ['seed', 'seeds', 'first', 'from', 'until', 'nodes', 'past', 'view', 'panel', 'lesson', 'step', 'digest', 'viewer'];
/** The command's limit for a scenario. It also keeps a short link from unpacking to gigabytes. */
const TEXT_BYTES_MAX = 16 << 20;

/** @typedef {{ set: string[], steer?: string[], text?: string, pin?: State, [field: string]: unknown }} State */

/** @type {(fragment: string, mayHavePin?: boolean) => Promise<State>} */
export async function readAddress(fragment, mayHavePin = true) {
  const fields = new URLSearchParams(fragment.replace(/^#/, ''));
  /** @type {State} */
  const state = { scenario: fields.get('scenario') || undefined, set: fields.getAll('set'), steer: fields.getAll('steer') };
  for (const name of PLAIN_FIELDS) state[name] = fields.get(name) || undefined;
  if (fields.has('text')) state.text = await unpack(fields.get('text') ?? '');
  if (fields.has('pin') && mayHavePin) state.pin = await readAddress(fields.get('pin') ?? '', false);
  return state;
}

/** @type {(state: State) => Promise<string>} */
export async function writeAddress(state) {
  const fields = [
    ['scenario', state.scenario],
    ['text', state.text === undefined ? undefined : await pack(state.text)],
    ...state.set.map((override) => ['set', override]),
    ...(state.steer ?? []).map((intervention) => ['steer', intervention]),
    ...PLAIN_FIELDS.map((name) => [name, state[name]]),
    ['pin', state.pin && await writeAddress(state.pin)],
  ];
  /** @param {unknown} value */
  const encode = (value) => encodeURIComponent(String(value)).replaceAll('%2F', '/').replaceAll('%3D', '=');
  return fields.filter(([, value]) => value).map(([name, value]) => `${name}=${encode(value)}`).join('&');
}

/** @param {string} text */
async function pack(text) {
  const compressed = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate-raw'));
  const bytes = new Uint8Array(await new Response(compressed).arrayBuffer());
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** @param {string} packed */
async function unpack(packed) {
  const bytes = Uint8Array.from(atob(packed.replaceAll('-', '+').replaceAll('_', '/')), (letter) => letter.charCodeAt(0));
  const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate-raw')).getReader();
  const chunks = [];
  for (let length = 0, next; !(next = await reader.read()).done; chunks.push(next.value)) {
    length += next.value.length;
    if (length > TEXT_BYTES_MAX) throw new RangeError('the scenario is longer than 16 MiB');
  }
  return new Blob(chunks).text();
}
