"""Writes and reads the rustdoc JSON of a workspace's published libraries.

The JSON shows the interface as it is offered: no item is hidden, and modules called `internal` are
private. It has private items too, or cargo-semver-checks would take every struct for one that users
can construct.

usage: rust_api.py WORKSPACE TARGET_FOLDER JSON_FOLDER
"""

import gc
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Json = Any
# The crate that defines an item, and the item's id in that crate.
Key = tuple[str, str]
Names = tuple[str, ...]

# Stable Rust has this format only with RUSTC_BOOTSTRAP.
RUSTDOC_FLAGS = "-Z unstable-options --output-format json --document-hidden-items --cap-lints allow --document-private-items"

# These crates offer their items only through quorate_lab_core.
PARTS_OF_LAB = ("quorate_scenario", "quorate_run")

# JSON has no cycles, and searching for them takes longer than parsing.
gc.disable()


def variant_of(value: Json) -> tuple[str, Json]:
    """Splits an enum of rustdoc's JSON into its tag and its content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def is_public(item: Json) -> bool:
    """The members of enums and traits have the visibility `default`."""
    return item["visibility"] in ("public", "default")


def is_internal(item: Json) -> bool:
    return item["name"] == "internal" and "module" in item["inner"]


def as_offered(crate: Json) -> Json:
    # Blanket implementations follow from the others, and are most of the file.
    index = {key: item for key, item in crate["index"].items() if not item["inner"].get("impl", {}).get("blanket_impl")}
    for item in index.values():
        kind, content = variant_of(item["inner"])
        if kind in ("struct", "enum", "union", "trait"):
            field = "implementations" if kind == "trait" else "impls"
            content[field] = [block for block in content[field] if str(block) in index]
        item["attrs"] = [attribute for attribute in item["attrs"] if "#[doc(hidden)]" not in str(attribute)]
        if is_internal(item):
            item["visibility"] = "crate"
    return crate | {"index": index}


def libraries(workspace: Path) -> list[str]:
    metadata = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=workspace)
    return [
        package["name"]
        for package in json.loads(metadata)["packages"]
        if package["name"].startswith("quorate") and package["publish"] != []
        if any(target["kind"] in (["lib"], ["proc-macro"]) for target in package["targets"])
    ]


def document(workspace: Path, target: Path, folder: Path) -> None:
    """Replaces the folder, which exists only if it is complete. Exits if the code does not compile."""
    packages = libraries(workspace)
    command = ["cargo", "doc", "--quiet", "--locked", "--no-deps", "--lib", "--all-features"]
    command += [f"--target-dir={target.resolve()}", *(f"--package={name}" for name in packages)]
    environment = os.environ | {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": RUSTDOC_FLAGS}
    if status := subprocess.call(command, cwd=workspace, env=environment):
        sys.exit(status)
    part = folder.with_suffix(".part")
    for stale in (part, folder):
        shutil.rmtree(stale, ignore_errors=True)
    part.mkdir(parents=True)
    for file in (f"{name.replace('-', '_')}.json" for name in packages):
        (part / file).write_text(json.dumps(as_offered(json.loads((target / "doc" / file).read_bytes()))))
    part.rename(folder)


class Api:
    """The items of all crates, and the paths by which a program reaches them."""

    def __init__(self, folder: Path) -> None:
        self.crates: dict[str, Json] = {file.stem: json.loads(file.read_bytes()) for file in sorted(folder.glob("*.json"))}
        self.definitions: dict[Names, Key] = {
            (summary["kind"], *summary["path"]): (name, item_id)
            for name, crate in self.crates.items()
            for item_id, summary in crate["paths"].items()
            if summary["crate_id"] == 0 and item_id in crate["index"]
        }
        self.paths = [found for name, crate in self.crates.items() for found in self.walk((name,), (name, str(crate["root"])))]
        self.aliases = {path for path, key in self.paths if key and path[-1] != self.item(key)["name"]}
        # The best path comes last, and replaces the others.
        ranked = sorted(((self.rank(path, key), path, key) for path, key in self.paths if key), reverse=True)
        self.main_path = {key: path for _, path, key in ranked}

    def rank(self, path: Names, key: Key) -> tuple[bool, bool, bool, bool, int]:
        """Prefers the item's own crate and name, then the crate that offers it first. Private modules have no influence."""
        has_alias = any(path[: index + 1] in self.aliases for index in range(len(path)))
        return path[0] != key[0], path[0] != "quorate_lab_core" and key[0] in PARTS_OF_LAB, has_alias, "prelude" in path, len(path)

    def item(self, key: Key) -> Json:
        return self.crates[key[0]]["index"].get(key[1])

    def public_items(self, crate: str, ids: list[int | None]) -> list[Json]:
        return [item for item_id in ids if (item := self.item((crate, str(item_id)))) and is_public(item)]

    def resolve(self, crate: str, item_id: int | None) -> Key | None:
        """Finds the definition of an item that `crate` mentions. Returns `None` if it is not in the workspace."""
        summary = self.crates[crate]["paths"].get(str(item_id))
        if summary and summary["crate_id"] != 0:
            return self.definitions.get((summary["kind"], *summary["path"]))
        return (crate, str(item_id)) if self.item((crate, str(item_id))) else None

    def members(self, module: Key, seen: tuple[Key, ...] = ()) -> Iterator[tuple[str, Key | None]]:
        """The names that a module exports, with their definitions."""
        kind, content = variant_of(self.item(module)["inner"])
        for item in self.public_items(module[0], content["items" if kind == "module" else "variants"]):
            use = item["inner"].get("use")
            if use is None:
                if item["name"]:
                    yield item["name"], (module[0], str(item["id"]))
                continue
            source = self.resolve(module[0], use["id"])
            if use["is_glob"]:
                if source and source not in seen:
                    yield from self.members(source, (*seen, module))
            elif use["name"] != "_" and not (use["name"] == "internal" and source and is_internal(self.item(source))):
                yield use["name"], source

    def walk(self, path: Names, key: Key | None, ancestors: tuple[Key, ...] = ()) -> Iterator[tuple[Names, Key | None]]:
        """This path, and all paths below it."""
        yield path, key
        if key and "module" in self.item(key)["inner"] and key not in ancestors:
            for name, member in self.members(key):
                yield from self.walk((*path, name), member, (*ancestors, key))


def field_ids(item: Json) -> list[int | None]:
    """The fields of a struct or a variant."""
    kind, content = variant_of(variant_of(item["inner"])[1]["kind"])
    return list(content if kind == "tuple" else content["fields"] if content else [])


if __name__ == "__main__":
    document(*map(Path, sys.argv[1:]))
