// Runs the simulator outside the page's thread, and posts its messages in arrays. crates/playground describes requests and messages.

/** Posting a message takes a noticeable part of a short run, so the verdicts of many seeds are posted at most once a frame. */
const SEED_BATCH_MS = 16;

const decoder = new TextDecoder();
let simulator;
let batch = [];
let postedAtMs = 0;

function post(message) {
  batch.push(message);
  if (message.kind === 'seed' && performance.now() - postedAtMs < SEED_BATCH_MS) return;
  postMessage(batch);
  batch = [];
  postedAtMs = performance.now();
}

function emit(pointer, length) {
  // WebAssembly passes addresses as signed numbers.
  post(JSON.parse(decoder.decode(new Uint8Array(simulator.memory.buffer, pointer >>> 0, length >>> 0))));
}

onmessage = async ({ data: { module, request } }) => {
  try {
    simulator ??= (await WebAssembly.instantiate(module, { host: { emit } })).exports;
    const bytes = new TextEncoder().encode(JSON.stringify(request));
    const pointer = simulator.quorate_request_buffer(bytes.length) >>> 0;
    new Uint8Array(simulator.memory.buffer, pointer, bytes.length).set(bytes);
    simulator.quorate_answer();
    post({ kind: 'done', memoryBytes: simulator.memory.buffer.byteLength });
  } catch (error) {
    post({ kind: 'trap', message: String(error) });
  }
};
