#!/usr/bin/env python3
"""Splits the playground's WebAssembly module, so that the page loads only the protocol that it runs. scripts/web calls it.

usage: web-split.py MODULE FOLDER

web/assets.js puts a module together from the core and the parts of one protocol, and fills the gaps with traps and zeros. Every
function keeps its index and all data its address, so calls stay direct and nothing has to be relocated.
A new protocol thus adds little to the first download. The page unpacks the files itself, so a server need not compress them.

    manifest.json   the number of functions, the length of the data section, and the parts of each protocol
    core            the sections before the code, and then the part that every run needs
    rare            what few first runs need; the page adds it when the module traps without it
    any other       a part that one protocol needs, or several

A part is a list of functions and a list of pieces of the data section. Each entry is the difference between its index or position
and the previous one, and then its content. Lists, contents and the core's sections are preceded by their length in bytes.
"""

import json
import re
import struct
import sys
from collections import defaultdict
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from web_wasm import CODE_SECTION, DATA_SECTION, Module, Span, leb

# Defined in crates/web/src/exports.rs.
REGISTRY_LAYOUT = "QUORATE_REGISTRY_LAYOUT"
# Patterns for the mangled names of the functions that lead to the part `rare`. They must not be inlined.
RARE_FUNCTIONS = [
    r"quorate_playground\d+many_seeds3run",
    r"quorate_playground\d+one_seed4part",
    r"quorate_playground\d+scenario.*Problems2of",
    r"quorate_playground\d+scenario.*Scenario6locate",
    r"jsonc_parser\d+parse_to_ast\d+parse_to_ast",
    # Parsers of what few scenarios have, and the explanations of violated checks.
    r"quorate_scenario\d+text\d+request_trace\d+(rows|values)",
    r"quorate_scenario\d+text\d+topology\d+graph\d+parse_graph",
    r"quorate_check\d+(linearizable|isolation)\d+(explain|shrink|timeline)",
    r"quorate_scenario\d+text\d+matrix4file\d+parse_measurements",
    r"^_RNvM\w{0,40}quorate_scenario4text5cells5sheet\w*5Sheet7records$",
    r"^_RNv\w{0,40}quorate_scenario4text5cells(5dates|4ping|6values|8comments)",
    r"^_RINv\w{0,40}quorate_scenario4text5cells6source\w*16read_unambiguous",
    r"^_RNvM\w{0,40}quorate_check6decode\w*7Decoder4push$",
    # Steering, bills, and lies about fields.
    r"quorate_lab_core\d+steering5steer",
    r"^_RNvM\w{0,40}quorate_engine\d+(record5waits8recorder|base7falsify4liar)",
    r"quorate_playground\d+changes7changes",
    # Monitoring, the pictures of programs, and the last resorts of the solver for isolation.
    r"quorate_scenario\d+monitoring.*(SignalParser4term|Signal\d+values_in_ns)",
    r"quorate_trace\d+program\d+(novelty8classify|content)",
    r"quorate_check\d+isolation5solve.*(SatSearch3run|UnitPropagation9run_round|PairOrderSearch)",
    r"quorate_check\d+sessions.*describe_reasons",
    # Isolation if the order of versions is unknown, and the error for an unknown key.
    r"^_RNv\w{0,40}quorate_check9isolation(7witness14find_execution|5solve5guess17initial_positions)$",
    r"^_RNvM\w{0,40}quorate_scenario4text12unknown_keys.*9KnownKeys6report$",
    # Measures of events.
    r"quorate_scenario\d+events5calls\d+parse_(selection|arguments)",
    # Checks that mainly judge the histories of programs.
    r"quorate_check\d+(add_wins|bank|causal|convergence|echo|final_reads|log|monotonic|queues|snapshots)\d+judge",
    r"quorate_check\d+membership\d+nothing_",
    # Sequential consistency, recorded editing sessions, and dishonest nodes.
    r"quorate_check\d+linearizable4part.*new_search_with_order.*ProgramOrder",
    r"^_RNv\w{0,40}quorate_scenario4text15editing_session5parse$",
    r"^_RNvM\w{0,40}quorate_engine5world9byzantine.*(deliver_to|send|reply)_byzantine",
    # Checks of histories that are not linearizable or have lists, and the objects that only programs have.
    r"^_RNv\w{0,40}quorate_check(9isolation20judge_with_key_order|8sessions5judge|9exclusion13judge_history|14counter_bounds5judge)$",
    r"quorate_check12linearizable.*(4text(4Text|2Op)|8sequence12QueueOrStack|3set3Set|9lookahead12text_origins)",
    r"^_RNvX\w{0,40}quorate_check12linearizable8shortcut\w*18SearchWithShortcut\w*9DynSearch3run$",
    # Random faults, TCP, and given states.
    r"^_RNvM\w{0,40}quorate_engine6config7nemesis\w*7Nemesis15schedule_around$",
    r"^_RNv\w{0,40}quorate_engine6config7nemesis(6preset13expand_preset|9triggered\w*7Reactor(5react|12start_branch|6admits))$",
    r"^_RNvM\w{0,40}quorate_engine7devices7network3tcp\w*9Transport(7proceed|6handle|5write|4land)$",
    r"^_RNv[MX]\w{0,40}quorate_engine6config5state7initial\w*7Initial(9variables|\w*9PartialEq2eq)$",
    # Recorded runs.
    r"^_RNvM\w{0,40}quorate_engine6config6script\w*12ActiveScript12resolve_(fate|draw)$",
]
MAIN_LOOP_FUNCTIONS = r"^_RNvM\w{0,40}quorate_engine7drivers8simulate\w*15process_entries"
# Symbols that the same protocols use get a part of their own if that saves this many bytes of copies. Small parts compress
# badly and cost a request each.
SAVED_BYTES_MIN = 120_000
# Alignment leaves gaps between data, which are cheaper to store than to skip.
PADDING_BYTES_MAX = 7


def reachable(module, roots, excluded):
    """Everything that `roots` refer to, directly or through something that is not in `excluded`."""
    found, pending = set(), set(roots) - excluded
    while pending:
        found |= pending
        pending = set().union(*map(module.references, pending)) - found - excluded
    return found


class Entry(NamedTuple):
    """The functions in a protocol's entry of the registry."""

    running: set[Span]
    validating: set[Span]
    parsing: set[Span]
    everything: set[Span]


def read_registry(module: Module) -> dict[str, Entry]:
    def slice_at(address: int) -> tuple[int, int]:
        return struct.unpack("<II", module.content(module.span_at(address, 8)))

    def functions_at(address: int, length: int = 4) -> set[Span]:
        return {span for span in module.references(module.span_at(address, length)) if span.section == CODE_SECTION}

    def closure_at(address: int) -> set[Span]:
        (vtable,) = module.references(module.span_at(address + 4, 4))
        functions = {span for span in module.references(vtable) if span.section == CODE_SECTION}
        assert functions, "the registry does not have the expected layout"
        return functions

    layout = struct.unpack("<13I", module.content(module.spans[REGISTRY_LAYOUT]))
    families, protocols, entry_bytes, name, run, trace, explore, replay, validate, *parsing = layout

    def read_entry(entry: int) -> Entry:
        running = closure_at(entry + run) | closure_at(entry + trace)
        everything = running | closure_at(entry + explore) | closure_at(entry + replay) | functions_at(entry, entry_bytes)
        return Entry(running, functions_at(entry + validate), set().union(*(functions_at(entry + field) for field in parsing)), everything)

    first_family, family_count = slice_at(families)
    family_addresses = struct.unpack(f"<{family_count}I", module.content(module.span_at(first_family, 4 * family_count)))
    lists = [slice_at(family + protocols) for family in family_addresses]
    entries = [first + index * entry_bytes for first, count in lists for index in range(count)]
    return {module.content(module.span_at(*slice_at(entry + name))).decode(): read_entry(entry) for entry in entries}


def functions_named(module: Module, patterns: list[str]) -> set[Span]:
    found = [{span for name, span in module.spans.items() if span and re.search(pattern, name)} for pattern in patterns]
    missing = [pattern for pattern, spans in zip(patterns, found, strict=True) if not spans]
    assert not missing, f"no function of the module matches {missing}"
    return {span for spans in found for span in spans if span.section == CODE_SECTION}


def assign_spans(module: Module) -> tuple[dict[str, set[Span]], dict[str, list[str]]]:
    """Returns the functions and data of each part, and the parts of each protocol."""
    entries = read_registry(module)
    registered = set().union(*(entry.everything for entry in entries.values()))
    # The page runs and traces a protocol only once it has its parts. It never runs the exhaustive search, the stepwise replay or
    # the tests of laws.
    rare = functions_named(module, RARE_FUNCTIONS)
    # The compiler merges equal functions, so one of these may also be a common function under another name.
    rare -= {span for name, span in module.spans.items() if span in rare and not re.search("|".join(RARE_FUNCTIONS), name)}
    in_core = reachable(module, filter(None, map(module.spans.get, module.exported_names())), excluded=registered | rare)
    parsing = {protocol: reachable(module, entry.parsing, excluded=in_core) for protocol, entry in entries.items()}
    needs = {
        protocol: reachable(module, entry.running | entry.validating, excluded=in_core | rare) | parsing[protocol]
        for protocol, entry in entries.items()
    }
    main_loops = functions_named(module, [MAIN_LOOP_FUNCTIONS])
    assert all(spans & main_loops for spans in needs.values()), "a protocol would need the part `rare` for every run"
    spans_by_users = defaultdict(set)
    for span in sorted(set().union(*needs.values())):
        spans_by_users[tuple(protocol for protocol in needs if span in needs[protocol])].add(span)

    parts = {f"protocol-{protocol}": set() for protocol in needs}
    parts["core"] = in_core | spans_by_users.pop(tuple(needs), set()) | module.segment_headers()
    # If the page has guessed the wrong protocol, the parser asks one that is not loaded.
    parts["rare"] = reachable(module, rare, excluded=in_core | registered).union(*parsing.values()) - parts["core"]
    parts_of = {protocol: [f"protocol-{protocol}"] for protocol in needs}
    for number, (users, spans) in enumerate(spans_by_users.items()):
        if (len(users) - 1) * sum(span.end - span.start for span in spans) >= SAVED_BYTES_MIN:
            parts[f"shared-{number}"] = spans
            for protocol in users:
                parts_of[protocol].append(f"shared-{number}")
        else:
            for protocol in users:
                parts[f"protocol-{protocol}"] |= spans
    return parts, parts_of


def sized(content):
    return leb(len(content)) + content


def merged(spans: list[Span]) -> list[Span]:
    """Joins the spans that overlap or have only padding between them."""
    joined: list[Span] = []
    for span in sorted(spans):
        if joined and span.start <= joined[-1].end + PADDING_BYTES_MAX:
            joined[-1] = joined[-1]._replace(end=max(joined[-1].end, span.end))
        else:
            joined.append(span)
    return joined


def encode_list(entries: dict[int, bytes]) -> bytes:
    return sized(b"".join(leb(place - previous) + sized(entries[place]) for previous, place in pairwise([0, *entries])))


def encode_part(module: Module, spans: set[Span]) -> bytes:
    functions = {index: module.compact_body(body) for index, body in enumerate(module.bodies) if body in spans}
    data = {span.start: module.content(span) for span in merged([span for span in spans if span.section == DATA_SECTION])}
    return encode_list(functions) + encode_list(data)


def main() -> None:
    module_path, folder = map(Path, sys.argv[1:])
    module = Module(module_path.read_bytes())
    *first_sections, code, data = module.sections
    assert (code, data) == (CODE_SECTION, DATA_SECTION), "the module does not end with its code and data"
    before_code = module.header + b"".join(bytes([section]) + sized(module.sections[section]) for section in first_sections)
    parts, parts_of = assign_spans(module)
    for name, spans in parts.items():
        (folder / name).write_bytes((sized(before_code) if name == "core" else b"") + encode_part(module, spans))
    manifest = {"functionCount": len(module.bodies), "dataBytes": len(module.sections[DATA_SECTION]), "partsOf": parts_of}
    (folder / "manifest.json").write_text(json.dumps(manifest))


if __name__ == "__main__":
    main()
