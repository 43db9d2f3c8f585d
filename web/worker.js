// Runs the simulator outside the page's thread. crates/web describes the requests and messages.

let simulator;

function emit(pointer, length) {
  // WebAssembly passes addresses as signed numbers.
  const bytes = new Uint8Array(simulator.memory.buffer, pointer >>> 0, length >>> 0);
  postMessage(JSON.parse(new TextDecoder().decode(bytes)));
}

onmessage = async ({ data: { module, request } }) => {
  try {
    simulator ??= (await WebAssembly.instantiate(module, { host: { emit } })).exports;
    const bytes = new TextEncoder().encode(JSON.stringify(request));
    const pointer = simulator.quorate_request_buffer(bytes.length) >>> 0;
    new Uint8Array(simulator.memory.buffer, pointer, bytes.length).set(bytes);
    simulator.quorate_answer();
    postMessage({ kind: 'done', memoryBytes: simulator.memory.buffer.byteLength });
  } catch (error) {
    postMessage({ kind: 'trap', message: String(error) });
  }
};
