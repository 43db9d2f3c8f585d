"""Compiles the Rust that a release's user docs show against the current crates. scripts/check-released --programs runs it.

usage: released_programs.py COMMIT

The compiler checks the release's examples and templates. The manual has only fragments, so a further crate stands for it. That
crate imports each name of the release's prelude. Its documentation links to each path and each method of `ctx` that a page spells, because
rustdoc resolves methods, fields and variants too.
"""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
HARNESS = "crates/harness/src"
ENGINE = "crates/engine/src"
MANUAL_MANIFEST = """[package]
name = "manual"
edition = "2024"

[dependencies]
quorate = { package = "quorate-sdk", %SDK% }
"""


def extract(commit: str, folder: Path) -> None:
    paths = ["README.md", "docs", "examples", "crates/sdk/template/crates", HARNESS, ENGINE]
    archive = subprocess.check_output(["git", "archive", commit, *paths], cwd=ROOT)
    folder.mkdir(parents=True)
    subprocess.run(["tar", "-x", "-f", "-"], input=archive, cwd=folder, check=True)


def as_member(manifest: str, name: str) -> str:
    """Points a manifest or its template at the current crates, and removes what only the root of a workspace may have."""
    for placeholder, text in {"%NAME%": name, "%SDK%": 'path = "../../crates/sdk"', "%TEST%": 'path = "../../crates/test"'}.items():
        manifest = manifest.replace(placeholder, text)
    tables = re.split(r"(?m)^(?=\[)", manifest.replace("../../crates/", f"{ROOT.as_posix()}/crates/"))
    return "".join(table for table in tables if not table.startswith(("[workspace", "[profile")))


def read_all(files: Iterable[Path]) -> str:
    return "\n".join(file.read_text(encoding="utf-8") for file in files)


def prelude_names(folder: Path) -> list[str]:
    # The file's folder differs between releases.
    (prelude,) = (folder / HARNESS).rglob("prelude.rs")
    exports = re.sub(r"//.*|#\[doc\(hidden\)\]\n.*", "", read_all([prelude]))
    return sorted(set(re.findall(r"(\w+)\s*[,;}]", exports)) - {"self"})


def documented_paths(folder: Path, in_prelude: list[str]) -> list[str]:
    pages = read_all([folder / "README.md", *(page for page in folder.glob("docs/**/*.md") if page.parent.name != "decisions")])
    names: set[str] = set()
    for path, group in re.findall(r"\b(?:quorate::|(?=harness::))(\w+(?:::\w+)*)(?:::\{([\w, ]+)\})?", pages):
        names |= {f"quorate::{path}::{name.strip()}" for name in group.split(",")} if group else {f"quorate::{path}"}
    names |= {path for path, owner in re.findall(r"(?<![\w:])((\w+)(?:::\w+)+)", pages) if owner in in_prelude}
    # Python has a `ctx` too, with further methods.
    blocks = re.findall(r"(?ms)^impl<[^\n]*> Context<.*?^\}", read_all((folder / ENGINE).rglob("*.rs")))
    methods = set(re.findall(r"pub fn (\w+)", "".join(blocks))) & set(re.findall(r"\bctx\.(\w+)", pages))
    return sorted(names | {f"Context::{method}" for method in methods})


def write_manual_crate(folder: Path) -> None:
    in_prelude = prelude_names(folder)
    links = "".join(f"//! - [{name}]\n" for name in documented_paths(folder, in_prelude))
    (folder / "manual/src").mkdir(parents=True)
    (folder / "manual/Cargo.toml.in").write_text(MANUAL_MANIFEST, encoding="utf-8")
    source = f"{links}#![deny(rustdoc::broken_intra_doc_links)]\npub use quorate::prelude::{{{', '.join(in_prelude)}}};\n"
    (folder / "manual/src/lib.rs").write_text(source, encoding="utf-8")


def write_workspace(folder: Path) -> None:
    """Joins the crates that use quorate in one workspace, so that they share one build of it."""
    members = []
    for file in sorted(folder.rglob("Cargo.toml*")):
        manifest = as_member(file.read_text(encoding="utf-8"), file.parent.name)
        if "quorate" in manifest:
            file.with_name("Cargo.toml").write_text(manifest, encoding="utf-8")
            members.append(file.parent.relative_to(folder).as_posix())
    (folder / "Cargo.toml").write_text(f'[workspace]\nresolver = "3"\nmembers = {members}\n', encoding="utf-8")
    shutil.copy(ROOT / "Cargo.lock", folder)


def main(commit: str) -> int:
    folder = TARGET / "released/programs"
    shutil.rmtree(folder, ignore_errors=True)
    extract(commit, folder)
    write_manual_crate(folder)
    write_workspace(folder)
    # The examples' own tests use names that no page shows. The unit tests of the templates reach users, so they count.
    commands = [
        "check --workspace --all-features --lib --bins --examples --keep-going",
        "check --workspace --all-features --lib --bins --profile test --exclude quorate-omnipaxos",
        "doc --package manual --no-deps",
    ]
    for command in commands:
        if subprocess.call(["cargo", *command.split(), "--quiet", "--target-dir", str(TARGET / "released/target")], cwd=folder):
            print(f"check-released: a program that follows the docs of {commit} no longer compiles; see {folder}", file=sys.stderr)
            return 1
    print(f"The examples, the templates and the manual's names of {commit} compile.")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
