"""Reads a WebAssembly module that was linked with --emit-relocs, and finds the functions and data that a symbol refers to.

The sections `linking` and `reloc.*` are specified in Linking.md of github.com/WebAssembly/tool-conventions.
"""

from bisect import bisect_left
from collections import namedtuple

CUSTOM_SECTION, EXPORT_SECTION, CODE_SECTION, DATA_SECTION = 0, 7, 10, 11
SYMBOL_TABLE = 8
FUNCTION_SYMBOL, DATA_SYMBOL, SECTION_SYMBOL = 0, 1, 3
UNDEFINED, EXPLICIT_NAME = 0x10, 0x40

# The fields of types whose names end in LEB are padded to five bytes.
RELOCATION_TYPES = {
    0: "FUNCTION_INDEX_LEB",
    1: "TABLE_INDEX_SLEB",
    2: "TABLE_INDEX_I32",
    3: "MEMORY_ADDR_LEB",
    4: "MEMORY_ADDR_SLEB",
    5: "MEMORY_ADDR_I32",
    6: "TYPE_INDEX_LEB",
    7: "GLOBAL_INDEX_LEB",
    20: "TABLE_NUMBER_LEB",
}
PADDED_LEB_BYTES = 5

# Positions count from the start of a section's content.
Span = namedtuple("Span", "section start end")
Relocation = namedtuple("Relocation", "position type symbol")


def leb(number, signed=False):
    """Encodes a number that is not negative as LEB128."""
    encoded = bytearray()
    while number >= (64 if signed else 128):
        encoded.append(number & 127 | 128)
        number >>= 7
    return bytes(encoded) + bytes([number])


class Reader:
    def __init__(self, content, position=0):
        self.content, self.position = content, position

    def take(self, length):
        self.position += length
        return self.content[self.position - length : self.position]

    def number(self):
        number = shift = 0
        while True:
            [byte] = self.take(1)
            number |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return number

    def sized(self):
        return self.take(self.number())

    def sized_span(self, section):
        length = len(self.sized())
        return Span(section, self.position - length, self.position)

    def sections(self):
        while self.position < len(self.content):
            yield self.number(), self.sized()


class Module:
    """`sections` has the content of each standard section by its id, `bodies` the span of each function, and `spans` that of
    each symbol by its name."""

    def __init__(self, content):
        self.header, self.sections, custom = content[:8], {}, {}
        for section, payload in Reader(content, len(self.header)).sections():
            if section == CUSTOM_SECTION:
                reader = Reader(payload)
                custom[reader.sized().decode()] = reader
            else:
                self.sections[section] = payload
        code = Reader(self.sections[CODE_SECTION])
        self.bodies = [code.sized_span(CODE_SECTION) for _ in range(code.number())]
        self._read_segments()
        self._read_symbols(custom["linking"])
        self._relocations = {CODE_SECTION: read_relocations(custom["reloc.CODE"]), DATA_SECTION: read_relocations(custom["reloc.DATA"])}

    def _read_segments(self):
        data, self._segments = Reader(self.sections[DATA_SECTION]), []
        for _ in range(data.number()):
            assert data.take(2) == b"\x00\x41", "a data segment is not at a constant address"
            address, _end = data.number(), data.take(1)
            self._segments.append((address, data.sized_span(DATA_SECTION)))

    def _read_symbols(self, linking):
        assert linking.number() == 2, "the linking section has an unknown version"
        table = Reader(dict(linking.sections())[SYMBOL_TABLE])
        self._symbols, self.spans, imported_functions = [], {}, 0
        entries = []
        for _ in range(table.number()):
            kind, flags = table.number(), table.number()
            is_defined = not flags & UNDEFINED
            if kind == DATA_SYMBOL:
                name = table.sized()
                place = (table.number(), table.number(), table.number()) if is_defined else None
            else:
                place = table.number()
                name = table.sized() if kind != SECTION_SYMBOL and (is_defined or flags & EXPLICIT_NAME) else b""
            imported_functions += kind == FUNCTION_SYMBOL and not is_defined
            entries.append((kind if is_defined else None, name.decode(), place))
        for kind, name, place in entries:
            span = None
            if kind == FUNCTION_SYMBOL:
                span = self.bodies[place - imported_functions]
            # The linker omits the last segment, which has only zeros. Its own symbols, such as `__heap_base`, have no length.
            elif kind == DATA_SYMBOL and place[0] < len(self._segments) and place[2] > 0:
                segment, offset, length = place
                start = self._segments[segment][1].start + offset
                span = Span(DATA_SECTION, start, start + length)
            self._symbols.append(span)
            self.spans[name] = span

    def segment_headers(self) -> set[Span]:
        """The parts of the data section that are not contents of memory."""
        segments = [segment for _, segment in self._segments]
        starts = [0] + [segment.end for segment in segments]
        return {Span(DATA_SECTION, start, segment.start) for start, segment in zip(starts, segments)}

    def exported_names(self):
        exports = Reader(self.sections[EXPORT_SECTION])
        return [(exports.sized().decode(), exports.number(), exports.number())[0] for _ in range(exports.number())]

    def content(self, span):
        return self.sections[span.section][span.start : span.end]

    def span_at(self, address, length):
        """Where the module has the initial content of this part of its memory."""
        base, segment = max(segment for segment in self._segments if segment[0] <= address)
        start = segment.start + address - base
        return Span(DATA_SECTION, start, start + length)

    def relocations(self, span):
        relocations = self._relocations[span.section]
        return relocations[bisect_left(relocations, (span.start,)) : bisect_left(relocations, (span.end,))]

    def references(self, span):
        """The functions and data that `span` calls or has the address of."""
        return {self._symbols[symbol] for _, type, symbol in self.relocations(span) if type != "TYPE_INDEX_LEB"} - {None}

    def compact_body(self, span):
        """A function's body without the padding of relocated numbers. The linker cannot both remove it and emit relocations."""
        code, pieces, start = self.sections[CODE_SECTION], [], span.start
        for position, type, _ in self.relocations(span):
            number = Reader(code, position).number()
            assert number < 1 << 31, f"a relocation of type {type} has a negative value"
            pieces += [code[start:position], leb(number, signed=type.endswith("SLEB"))]
            start = position + PADDED_LEB_BYTES
        return b"".join(pieces) + code[start : span.end]


def read_relocations(reader):
    _section_index, relocations = reader.number(), []
    for _ in range(reader.number()):
        type, position, symbol = RELOCATION_TYPES[reader.number()], reader.number(), reader.number()
        if type.startswith("MEMORY_ADDR"):
            _addend = reader.number()
        relocations.append(Relocation(position, type, symbol))
    return sorted(relocations)
