// Loads the library of scenarios, and puts the simulator together from the parts that scripts/web-split.py made. Static hosts
// compress with gzip at best, so the build compresses these files with LZMA, and crates/web/unpack unpacks them.

/** scripts/web names this folder after its contents, so that the parts of two builds are never combined. */
const FOLDER = '%FOLDER%';
const CODE_SECTION = 10;
/** The body of a function that is not loaded: its size, no locals, `unreachable`, `end`. */
const TRAP = Uint8Array.of(3, 0, 0x00, 0x0b);

async function download(file) {
  const response = await fetch(`${FOLDER}/${file}`);
  if (!response.ok) throw new Error(`${file}: status ${response.status}`);
  return new Uint8Array(await response.arrayBuffer());
}

const totalLength = (pieces) => pieces.reduce((sum, piece) => sum + piece.length, 0);

function concatenate(pieces) {
  const whole = new Uint8Array(totalLength(pieces));
  let written = 0;
  for (const piece of pieces) {
    whole.set(piece, written);
    written += piece.length;
  }
  return whole;
}

const decoder = download('unpack.wasm').then((bytes) => WebAssembly.compile(bytes));

async function unpack(file) {
  const [module, packed] = await Promise.all([decoder, download(`${file}.lzma`)]);
  const pieces = [];
  const write = (pointer, length) => pieces.push(new Uint8Array(exports.memory.buffer, pointer, length).slice());
  const { exports } = await WebAssembly.instantiate(module, { host: { write } });
  const pointer = exports.packed_buffer(packed.length);
  new Uint8Array(exports.memory.buffer).set(packed, pointer);
  if (!exports.unpack()) throw new Error(`${file} is damaged`);
  return concatenate(pieces);
}

const unpackJson = async (file) => JSON.parse(new TextDecoder().decode(await unpack(file)));

export const loadLibrary = () => unpackJson('library.json');

// Every run needs these two, so they start loading at once.
const manifest = unpackJson('manifest.json');
const core = unpack('core');

/** Puts each function of `part` at its index in `functions`. */
function placeFunctions(part, functions) {
  let position = 0;
  const readLeb = () => {
    const byte = part[position++];
    return byte < 128 ? byte : byte - 128 + 128 * readLeb();
  };
  for (let index = 0; position < part.length;) {
    index += readLeb();
    const [start, length] = [position, readLeb()];
    position += length;
    functions[index] = part.subarray(start, position);
  }
}

/** Encodes a number as LEB128, padded to five bytes. */
const leb = (number) => Uint8Array.from([0, 7, 14, 21, 28], (shift) => (number >>> shift & 127) | (shift < 28 ? 128 : 0));

/** Compiles a module that runs `protocol`. Without a protocol, the module only parses scenarios. */
export async function loadModule(protocol) {
  const { functionCount, bytesBeforeCode, bytesAfterCode, partsOf } = await manifest;
  const [coreBytes, ...parts] = await Promise.all([core, ...(partsOf[protocol] ?? []).map(unpack)]);
  const sectionBytes = bytesBeforeCode + bytesAfterCode;
  const functions = Array(functionCount).fill(TRAP);
  for (const part of [coreBytes.subarray(sectionBytes), ...parts]) placeFunctions(part, functions);
  const code = [leb(functionCount), ...functions];
  return WebAssembly.compile(concatenate([
    coreBytes.subarray(0, bytesBeforeCode),
    Uint8Array.of(CODE_SECTION), leb(totalLength(code)), ...code,
    coreBytes.subarray(bytesBeforeCode, sectionBytes),
  ]));
}
