// Loads the library of scenarios, and puts the simulator together from the parts that scripts/web-split.py made. Static hosts
// compress with gzip at best, so the build compresses these files with LZMA, and crates/web/unpack unpacks them.

/** scripts/web names this folder after its contents, so that the parts of two builds are never combined. */
const FOLDER = '%FOLDER%';
const CODE_SECTION = 10;
const DATA_SECTION = 11;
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

const gunzip = (bytes) => new Response(new Response(bytes).body.pipeThrough(new DecompressionStream('gzip'))).arrayBuffer();

const decoder = download('unpack.gzipped').then(gunzip).then((bytes) => WebAssembly.compile(bytes));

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

/** The scenarios lack `text` and `teaches` until `loadTexts` adds them. */
export const fetchLibrary = () => unpackJson('library.json');

/** Completes the library's scenarios of one protocol. */
export async function loadTexts(library, protocol) {
  for (const scenario of await unpackJson(`scenarios-${protocol}.json`)) library.scenarios.set(scenario.name, scenario);
}

// Every run needs these two, so they start loading at once.
const manifest = unpackJson('manifest.json');
const core = unpack('core');

class Reader {
  #bytes;
  #position = 0;

  constructor(bytes) {
    this.#bytes = bytes;
  }

  #number() {
    const byte = this.#bytes[this.#position++];
    return byte < 128 ? byte : byte - 128 + 128 * this.#number();
  }

  sized() {
    const length = this.#number();
    return this.#bytes.subarray(this.#position, this.#position += length);
  }

  /** Yields the place and the content of each entry of a list. */
  * list() {
    const length = this.#number();
    for (let place = 0, end = this.#position + length; this.#position < end;) yield [place += this.#number(), this.sized()];
  }
}

/** Encodes a number as LEB128, padded to five bytes. */
const leb = (number) => Uint8Array.from([0, 7, 14, 21, 28], (shift) => (number >>> shift & 127) | (shift < 28 ? 128 : 0));

const section = (id, pieces) => [Uint8Array.of(id), leb(totalLength(pieces)), ...pieces];

/**
 * Compiles a module that runs `protocol`. Without a protocol, the module only parses scenarios. Unless it `isComplete`, it traps
 * in the code that a first result does not need.
 */
export async function loadModule(protocol, isComplete) {
  const { functionCount, dataBytes, partsOf } = await manifest;
  const names = [...partsOf[protocol] ?? [], ...isComplete ? ['rare'] : []];
  const parts = (await Promise.all([core, ...names.map(unpack)])).map((bytes) => new Reader(bytes));
  const beforeCode = parts[0].sized();
  const [functions, data] = [Array(functionCount).fill(TRAP), new Uint8Array(dataBytes)];
  for (const part of parts) {
    for (const [index, body] of part.list()) functions[index] = [leb(body.length), body];
    for (const [position, content] of part.list()) data.set(content, position);
  }
  const code = [leb(functionCount), ...functions.flat()];
  return WebAssembly.compile(concatenate([beforeCode, ...section(CODE_SECTION, code), ...section(DATA_SECTION, [data])]));
}
