"""Generates a Rust program that uses every offered item of a release, from the JSON that rust_api.py writes.

The program imports every public path, takes every struct and enum apart with patterns that a new field or variant would break,
and calls every function with arguments and a result of the released types. It compiles as long as users' programs do.

usage: released_program.py JSON_FOLDER > lib.rs
"""

import sys
from collections.abc import Iterator
from pathlib import Path

from rust_api import Api, Json, Key, field_ids, variant_of


class Unnameable(Exception):
    """A signature has a type that a program cannot write, such as one of a private module."""


def identifier(name: str) -> str:
    """Makes a name valid even if it is a keyword."""
    return f"r#{name}"


def path_text(path: tuple[str, ...]) -> str:
    return "::".join(map(identifier, path))


class Syntax:
    """Writes the types and generics of one crate's JSON as Rust."""

    def __init__(self, release: Api, crate: str, self_type: str = "") -> None:
        self.release, self.crate, self.self_type = release, crate, self_type

    def path(self, path: Json) -> str:
        summary = self.release.crates[self.crate]["paths"].get(str(path["id"]))
        key = self.release.resolve(self.crate, path["id"])
        if key in self.release.main_path:
            name = path_text(self.release.main_path[key])
        elif summary and summary["path"][0] in ("core", "alloc", "std"):
            # The deeper modules of the standard library are private, except for this one.
            module = "sync::atomic" if "atomic" in summary["path"] else summary["path"][1]
            name = f"std::{module}::{summary['path'][-1]}"
        elif summary and summary["path"][0] == "serde_json":
            name = f"serde_json::{summary['path'][-1]}"
        else:
            raise Unnameable
        return name + self.arguments(path["args"])

    def arguments(self, arguments: Json) -> str:
        if not arguments:
            return ""
        kind, content = variant_of(arguments)
        if kind == "parenthesized":
            return self.signature(content["inputs"], content["output"])
        parts = []
        for kind, argument in map(variant_of, content["args"]):
            parts.append(self.type(argument) if kind == "type" else argument if kind == "lifetime" else f"{{ {argument['expr']} }}")
        for constraint in content["constraints"]:
            kind, binding = variant_of(constraint["binding"])
            parts.append(constraint["name"] + (f" = {self.type(binding['type'])}" if kind == "equality" else f": {self.bounds(binding)}"))
        return f"<{', '.join(parts)}>" if parts else ""

    def signature(self, inputs: list[Json], output: Json) -> str:
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def binder(self, content: Json) -> str:
        return f"for<{', '.join(parameter['name'] for parameter in content['generic_params'])}> " if content["generic_params"] else ""

    def bounds(self, bounds: list[Json]) -> str:
        parts = []
        for kind, bound in map(variant_of, bounds):
            if kind == "trait_bound":
                parts.append(self.binder(bound) + ("?" if bound["modifier"] == "maybe" else "") + self.path(bound["trait"]))
            elif kind == "outlives":
                parts.append(bound)
        return " + ".join(parts)

    def type(self, value: Json) -> str:
        kind, content = variant_of(value)
        if kind == "resolved_path":
            return self.path(content)
        if kind == "generic":
            return self.self_type if content == "Self" else str(content)
        if kind == "primitive" and content != "never":
            return str(content)
        if kind == "tuple":
            return "(" + "".join(f"{self.type(part)}, " for part in content) + ")"
        if kind == "slice":
            return f"[{self.type(content)}]"
        if kind == "array" and content["len"].isdigit():
            return f"[{self.type(content['type'])}; {content['len']}]"
        if kind == "borrowed_ref":
            return f"&{content['lifetime'] or ''} {'mut ' if content['is_mutable'] else ''}({self.type(content['type'])})"
        if kind == "raw_pointer":
            return f"*{'mut' if content['is_mutable'] else 'const'} {self.type(content['type'])}"
        if kind == "impl_trait":
            return f"impl {self.bounds(content)}"
        if kind == "dyn_trait":
            traits = [self.binder(part) + self.path(part["trait"]) for part in content["traits"]]
            return "dyn " + " + ".join(traits + ([content["lifetime"]] if content["lifetime"] else []))
        if kind == "function_pointer":
            inputs = [argument for _, argument in content["sig"]["inputs"]]
            return f"{self.binder(content)}fn{self.signature(inputs, content['sig']['output'])}"
        if kind == "qualified_path" and content["trait"]:
            if content["trait"]["path"]:
                return f"<{self.type(content['self_type'])} as {self.path(content['trait'])}>::{content['name']}"
            return f"{self.type(content['self_type'])}::{content['name']}"
        raise Unnameable

    def function(self, generics: list[Json], inputs: list[str], body: str, self_bound: str = "") -> str:
        """Writes a function, in a scope of its own, with the parameters and bounds of all `generics`."""
        lifetimes, others, predicates = [], [f"{self.self_type}: {self_bound}"] if self_bound else [], []
        for parameter in (parameter for part in generics for parameter in part["params"]):
            name, (kind, content) = parameter["name"], variant_of(parameter["kind"])
            if kind == "lifetime":
                lifetimes.append(f"{name}: {' + '.join(content['outlives'])}" if content["outlives"] else name)
            elif kind == "const":
                others.append(f"const {name}: {self.type(content['type'])}")
            elif not content["is_synthetic"]:
                others.append(f"{name}: {self.bounds(content['bounds'])}")
        for kind, content in (variant_of(predicate) for part in generics for predicate in part["where_predicates"]):
            if kind != "bound_predicate":
                raise Unnameable
            predicates.append(f"{self.binder(content)}{self.type(content['type'])}: {self.bounds(content['bounds'])}")
        arguments = ", ".join(f"a{index}: {text}" for index, text in enumerate(inputs))
        return f"const _: () = {{ fn f<{', '.join(lifetimes + others)}>({arguments}) where {', '.join(predicates)} {{ {body} }} }};"

    def assert_type(self, expression: str, expected: Json) -> str:
        """Writes a statement that evaluates an expression and, if the type can be written, asserts exactly that type."""
        try:
            if "impl " not in (text := self.type(expected) if expected else "()"):
                return f"{{ let value = &{expression}; let _: *const ({text}) = &raw const *value; }}"
        except Unnameable:
            pass
        return f"let _ = &{expression};"


def parameter_names(generics: Json, with_lifetimes: bool = True) -> str:
    """The arguments that pass the generic parameters on, such as `<'a, T>`."""
    kinds = [(parameter["name"], *variant_of(parameter["kind"])) for parameter in generics["params"]]
    names = [name for name, kind, content in kinds if (with_lifetimes or kind != "lifetime") and not content.get("is_synthetic")]
    return f"<{', '.join(names)}>"


def is_exhaustive(item: Json) -> bool:
    return "non_exhaustive" not in item["attrs"]


def match_arm(syntax: Syntax, path: str, item: Json) -> str:
    """Writes the arm that takes a struct or a variant apart, and asserts the types of its fields."""
    fields = syntax.release.public_items(syntax.crate, field_ids(item))
    is_closed = is_exhaustive(item) and len(fields) == len(field_ids(item))
    names = [field["name"] if field["name"].isdigit() else identifier(field["name"]) for field in fields]
    pattern = "".join(f"{name}: f{index}, " for index, name in enumerate(names)) + ("" if is_closed else "..")
    types = " ".join(syntax.assert_type(f"*f{index}", field["inner"]["struct_field"]) for index, field in enumerate(fields))
    return f"{path} {{ {pattern} }} => {{ {types} }}"


def use_of_value(syntax: Syntax, path: str, item: Json, outer_generics: list[Json], self_bound: str = "") -> Iterator[str]:
    """Calls a function or reads a constant."""
    kind, content = variant_of(item["inner"])
    if kind in ("constant", "assoc_const", "static"):
        yield syntax.function(outer_generics, [], syntax.assert_type(path, content["type"]), self_bound)
    elif kind == "assoc_type":
        yield syntax.function(outer_generics, [f"&{path}"], "", self_bound)
    elif kind == "function":
        inputs = [syntax.type(argument) for _, argument in content["sig"]["inputs"]]
        arguments = ", ".join(f"a{index}" for index in range(len(inputs)))
        call = f"{path}::{parameter_names(content['generics'], with_lifetimes=False)}({arguments})"
        body = syntax.assert_type(f"unsafe {{ {call} }}" if content["header"]["is_unsafe"] else call, content["sig"]["output"])
        yield syntax.function([*outer_generics, content["generics"]], inputs, body, self_bound)


def uses(release: Api, key: Key, path: str) -> Iterator[Iterator[str]]:
    """The uses of an item and of its members. Each is lazy, so that one with an unnameable type can be skipped."""
    crate, item = key[0], release.item(key)
    kind, content = variant_of(item["inner"])
    if kind in ("struct", "enum"):
        yield use_of_fields(Syntax(release, crate, path + parameter_names(content["generics"])), path, item)
        for block in (release.item((crate, str(block_id)))["inner"]["impl"] for block_id in content["impls"]):
            for member in [] if block["trait"] else release.public_items(crate, block["items"]):
                yield use_of_method(release, crate, block, member)
    elif kind == "trait":
        bound = path + parameter_names(content["generics"])
        for member in (release.item((crate, str(member_id))) for member_id in content["items"]):
            member_path = f"<Implementor as {bound}>::{identifier(member['name'])}"
            yield use_of_value(Syntax(release, crate, "Implementor"), member_path, member, [content["generics"]], bound)
    else:
        yield use_of_value(Syntax(release, crate), path, item, [])


def use_of_fields(syntax: Syntax, path: str, item: Json) -> Iterator[str]:
    kind, content = variant_of(item["inner"])
    if kind == "struct":
        arms = [match_arm(syntax, path, item)]
    else:
        variants = [syntax.release.item((syntax.crate, str(variant_id))) for variant_id in content["variants"]]
        arms = [match_arm(syntax, f"{path}::{variant['name']}", variant) for variant in variants]
        arms += [] if variants and is_exhaustive(item) else ["_ => {}"]
    yield syntax.function([content["generics"]], [f"&{syntax.self_type}"], f"match a0 {{ {' '.join(arms)} }}")


def use_of_method(release: Api, crate: str, block: Json, member: Json) -> Iterator[str]:
    syntax = Syntax(release, crate, Syntax(release, crate).type(block["for"]))
    yield from use_of_value(syntax, f"<{syntax.self_type}>::{identifier(member['name'])}", member, [block["generics"]])


def print_program(release: Api) -> None:
    print('#![allow(warnings, reason = "the program names items without using them")]')
    paths = sorted({path_text(path) for path, _ in release.paths})
    for path in paths:
        print(f"const _: () = {{ use {path}; }};")
    written = skipped = 0
    for key, names in release.main_path.items():
        for use in uses(release, key, path_text(names)):
            try:
                for line in use:
                    print(line)
                    written += 1
            except Unnameable:
                skipped += 1
    print(f"{len(paths)} paths, {written} types and signatures; {skipped} signatures mention a type without a public name", file=sys.stderr)


if __name__ == "__main__":
    print_program(Api(Path(sys.argv[1])))
