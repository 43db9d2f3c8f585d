// Loads the simulator and the library of scenarios. Static hosts such as GitHub Pages compress with gzip at best, so scripts/web
// compresses both files in advance and the page unpacks them.

function supportsBrotli() {
  try {
    return Boolean(new DecompressionStream('brotli'));
  } catch {
    return false;
  }
}

const format = supportsBrotli() ? 'brotli' : 'gzip';

/** The files that this browser loads. Their extensions are not .br and .gz, which some servers would declare as an encoding. */
export const packedFiles = [`quorate.wasm.${format}`, `library.json.${format}`];

async function unpacked(file, type) {
  const response = await fetch(file);
  if (!response.ok) throw new Error(`${file}: status ${response.status}`);
  return new Response(response.body.pipeThrough(new DecompressionStream(format)), { headers: { 'Content-Type': type } });
}

export const loadModule = () => WebAssembly.compileStreaming(unpacked(packedFiles[0], 'application/wasm'));
export const loadLibrary = async () => (await unpacked(packedFiles[1], 'application/json')).json();
