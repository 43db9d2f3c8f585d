#!/usr/bin/env python3
"""Splits the playground's WebAssembly module, so that the page loads only the protocol that it runs. scripts/web calls it.

usage: web-split.py MODULE FOLDER

web/assets.js puts a module together from the core and the parts of one protocol, and fills the gaps with traps. Every function
keeps its index, so calls stay direct and no code has to be relocated.

    manifest.json   the number of functions, the lengths of the core's first two pieces, and the parts of each protocol
    core            the sections before the code, the sections after it, and the functions that every run needs
    any other       functions of one protocol, or of several

A function is stored as the difference between its index and the previous one, and then as in a code section.
"""

import json
import struct
import sys
from collections import defaultdict
from pathlib import Path

from web_wasm import CODE_SECTION, Module, leb

# Defined in crates/web/src/exports.rs.
REGISTRY_LAYOUT = "QUORATE_REGISTRY_LAYOUT"
# Functions that the same protocols use get a part of their own if that saves this many bytes of copies. Small parts compress
# badly and cost a request each.
SAVED_BYTES_MIN = 120_000


def reachable(module, roots, excluded):
    """Everything that `roots` refer to, directly or through something that is not in `excluded`."""
    found, pending = set(), set(roots) - excluded
    while pending:
        found |= pending
        pending = set().union(*map(module.references, pending)) - found - excluded
    return found


def read_registry(module):
    """Returns the functions that run and trace each protocol, by its name, and all functions in the fields of the registry."""

    def slice_at(address):
        return struct.unpack("<II", module.content(module.span_at(address, 8)))

    def functions_at(address, length):
        return {span for span in module.references(module.span_at(address, length)) if span.section == CODE_SECTION}

    layout = struct.unpack("<6I", module.content(module.spans[REGISTRY_LAYOUT]))
    families, protocols, entry_bytes, name, run, trace = layout
    first_family, family_count = slice_at(families)
    family_addresses = struct.unpack(f"<{family_count}I", module.content(module.span_at(first_family, 4 * family_count)))
    lists = [slice_at(family + protocols) for family in family_addresses]
    entries = [first + index * entry_bytes for first, count in lists for index in range(count)]
    entry_points = {
        module.content(module.span_at(*slice_at(entry + name))).decode(): functions_at(entry + run, 4) | functions_at(entry + trace, 4)
        for entry in entries
    }
    assert all(len(functions) == 2 for functions in entry_points.values()), "the registry does not have the expected layout"
    return entry_points, set().union(*(functions_at(entry, entry_bytes) for entry in entries))


def assign_functions(module):
    """Returns the functions of each part, and the parts of each protocol."""
    entry_points, registered = read_registry(module)
    # The page runs and traces a protocol only once it has its parts. It never calls the registry's other functions: the
    # exhaustive search, the stepwise replay and the tests of laws.
    in_core = reachable(module, filter(None, map(module.spans.get, module.exported_names())), excluded=registered)
    needs = {protocol: reachable(module, functions, excluded=in_core) for protocol, functions in entry_points.items()}
    functions_by_users = defaultdict(set)
    for function in module.bodies:
        if users := tuple(protocol for protocol in needs if function in needs[protocol]):
            functions_by_users[users].add(function)

    parts = {"core": in_core | functions_by_users.pop(tuple(needs), set())} | {f"protocol-{protocol}": set() for protocol in needs}
    parts_of = {protocol: [f"protocol-{protocol}"] for protocol in needs}
    for number, (users, functions) in enumerate(functions_by_users.items()):
        if (len(users) - 1) * sum(function.end - function.start for function in functions) >= SAVED_BYTES_MIN:
            parts[f"shared-{number}"] = functions
            for protocol in users:
                parts_of[protocol].append(f"shared-{number}")
        else:
            for protocol in users:
                parts[f"protocol-{protocol}"] |= functions
    return parts, parts_of


def sized(content):
    return leb(len(content)) + content


def encode_functions(module, functions):
    records, previous_index = [], 0
    for index, function in enumerate(module.bodies):
        if function in functions:
            records.append(leb(index - previous_index) + sized(module.compact_body(function)))
            previous_index = index
    return b"".join(records)


def main():
    module_path, folder = map(Path, sys.argv[1:])
    module = Module(module_path.read_bytes())
    sections = [bytes([section]) + sized(content) for section, content in module.sections.items()]
    code_position = list(module.sections).index(CODE_SECTION)
    before_code, after_code = module.header + b"".join(sections[:code_position]), b"".join(sections[code_position + 1 :])
    parts, parts_of = assign_functions(module)
    for name, functions in parts.items():
        (folder / name).write_bytes((before_code + after_code if name == "core" else b"") + encode_functions(module, functions))
    manifest = {"functionCount": len(module.bodies), "bytesBeforeCode": len(before_code), "bytesAfterCode": len(after_code), "partsOf": parts_of}
    (folder / "manifest.json").write_text(json.dumps(manifest))


if __name__ == "__main__":
    main()
