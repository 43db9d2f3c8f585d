"""scripts/check-toolchains on small repositories, with planted mistakes."""

import contextlib
import io
import subprocess
import unittest
from pathlib import Path

from support import folder_with, load

check_toolchains = load("check-toolchains")

RUST_VERSION = 'rust-version = "1.100"\n'
ENGINES = '{ "engines": { "node": ">=26" } }'
WORKFLOW = ".github/workflows/test.yml"
RUNNERS_RUST = "`test` uses the runner's Rust"


def manifest(name: str, rest: str = RUST_VERSION) -> str:
    return f'[package]\nname = "{name}"\nversion = "0.1.0"\nedition = "2024"\n{rest}'


def job(*steps: str, image: str = "") -> str:
    container = f"    container:\n      image: {image}\n" if image else ""
    listed = "".join(f"      - {step}\n" for step in steps)
    return f"  test:\n    runs-on: ubuntu-24.04\n{container}    steps:\n{listed}"


def workflow(*steps: str, image: str = "") -> dict[str, str]:
    return {WORKFLOW: "on: push\njobs:\n" + job(*steps, image=image)}


def literal(text: str) -> str:
    escaped = text.replace('"', '\\"').replace("\n", "\\n")
    return f'"{escaped}"'


class Toolchains(unittest.TestCase):
    def repository(self, files: dict[str, str]) -> Path:
        root = folder_with(self, {"Cargo.toml": manifest("top"), "scripts/browser/package.json": ENGINES} | files)
        subprocess.run(["git", "init", "--quiet"], cwd=root, check=True)
        return root

    def check_folder(self, root: Path, *expected: str) -> None:
        problems = check_toolchains.find_problems(root)
        self.assertEqual(len(problems), len(expected), problems)
        for problem, part in zip(problems, expected):
            self.assertIn(part, problem)

    def check(self, files: dict[str, str], *expected: str) -> None:
        with self.subTest(files):
            self.check_folder(self.repository(files), *expected)

    def refresh(self, root: Path) -> None:
        with contextlib.redirect_stdout(io.StringIO()):
            check_toolchains.update_locks(root, "--workspace")

    def test_a_lock_file_follows_a_dependency_outside_its_workspace(self) -> None:
        peer = manifest("peer") + '[workspace]\n[dependencies]\ntop = { path = ".." }\n'
        quiet = "[term]\nquiet = true\n"
        root = self.repository({"src/lib.rs": "", "peer/Cargo.toml": peer, "peer/src/lib.rs": "", ".cargo/config.toml": quiet})
        self.check_folder(root, "peer/Cargo.lock: is missing or stale")
        self.refresh(root)
        self.check_folder(root)
        (root / "Cargo.toml").write_text(manifest("top").replace("0.1.0", "0.2.0"), encoding="utf-8")
        self.check_folder(root, "peer/Cargo.lock: is missing or stale")
        self.refresh(root)
        self.check_folder(root)

    def test_a_broken_manifest_is_not_called_stale(self) -> None:
        self.check({"peer/Cargo.toml": "[workspace]\nmembers = 1\n"}, "peer/Cargo.lock: cargo cannot check it")

    def test_manifests_and_templates_require_rust(self) -> None:
        for name in ("a/Cargo.toml", "template/Cargo.toml.in"):
            self.check({name: manifest("a")})
            for rest in ("", 'rust-version = "1.95"\n', f"# {RUST_VERSION}", f"[package.metadata]\n{RUST_VERSION}"):
                self.check({name: manifest("a", rest)}, f"{name}: [package] needs")
        inheriting = manifest("a", "rust-version.workspace = true\n")
        self.check({"a/Cargo.toml": inheriting})
        self.check({"a/Cargo.toml.in": inheriting}, "[package] needs")

    def test_packages_require_node(self) -> None:
        self.check({"a/package.json": ENGINES})
        for text in ("{}", ENGINES.replace("26", "20")):
            self.check({"a/package.json": text}, 'a/package.json: needs `"engines"')

    def test_templates_in_string_literals_count(self) -> None:
        name = "crates/sdk/src/new.rs"
        self.check({name: literal(manifest("a"))})
        self.check({name: literal(manifest("a", ""))}, "new.rs: [package] needs")
        self.check({name: 'file("package.json", ' + literal(ENGINES + "\n")})
        self.check({name: 'file("package.json", ' + literal("{}\n")}, 'new.rs: needs `"engines"')

    def test_each_version_has_one_source(self) -> None:
        newer_rust = manifest("top").replace("1.100", "1.101")
        self.check({"Cargo.toml": newer_rust, "a/Cargo.toml": manifest("a")}, 'needs `rust-version = "1.101"`')
        self.check({"scripts/browser/package.json": ENGINES.replace("26", "28"), "a/package.json": ENGINES}, '">=28"')

    def test_images(self) -> None:
        for tag in ("1.100", "1.100-bookworm", "1.100.1"):
            self.check(workflow("run: cargo test", image=f"rust:{tag}"))
        for tag in ("1.95", "1.10", "1.1000", "1", "latest"):
            self.check(workflow("run: cargo test", image=f"rust:{tag}-bookworm"), f"test.yml:6: names Rust {tag};")
        self.check(workflow("run: npm test", image="node:26"))
        self.check(workflow("run: npm test", image="node:24"), "names Node.js 24")
        self.check({"Dockerfile": "FROM rust:1.95\nRUN cargo build\n"}, "Dockerfile:1: names Rust 1.95")

    def test_files_that_name_only_a_version(self) -> None:
        toolchain = '[toolchain]\nchannel = "{}"\nprofile = "minimal"\n'
        self.check({"a/rust-toolchain.toml": toolchain.format("1.100"), ".nvmrc": "v26.1.0\n"})
        self.check({"a/rust-toolchain.toml": toolchain.format("1.95")}, "rust-toolchain.toml:2: names Rust 1.95")
        self.check({"a/rust-toolchain": "stable\n"}, "names Rust stable")
        self.check({".nvmrc": "22\n"}, "names Node.js 22")

    def test_an_action_may_select_rust(self) -> None:
        self.check(workflow("uses: dtolnay/rust-toolchain@1.100", "run: cargo test"))
        self.check(workflow("uses: dtolnay/rust-toolchain@1.95", "run: cargo test"), "names Rust 1.95")

    def test_a_line_is_reported_once(self) -> None:
        self.check(workflow("run: rustup toolchain install 1.95 && rustup default 1.95"), "names Rust 1.95")

    def test_node_version(self) -> None:
        setup = "uses: actions/setup-node@v7\n        with:\n          node-version: "
        self.check(workflow(setup + '"26"', "run: npm test"))
        self.check(workflow(setup + "24", "run: npm test"), "names Node.js 24")
        self.check(workflow("run: npm test"), "`test` uses the runner's Node.js")

    def test_a_job_selects_rust_before_it_compiles(self) -> None:
        select = "run: rustup default 1.100"
        for use in ("run: cargo test", "run: scripts/site", "run: rustup target add wasm32-unknown-unknown"):
            self.check(workflow(select, use))
            self.check(workflow(use), RUNNERS_RUST)
            self.check(workflow(use, select), RUNNERS_RUST)
        self.check(workflow("run: rustup default stable", "run: cargo test"), "names Rust stable")
        self.check(workflow("run: rustup toolchain install 1.100", "run: cargo test"), RUNNERS_RUST)
        self.check(workflow(f"if: runner.os == 'Linux'\n        {select}", "run: cargo test"), RUNNERS_RUST)
        self.check(workflow("run: cargo test # rustup default 1.100"), RUNNERS_RUST)

    def test_each_job_selects_its_own_rust(self) -> None:
        other = job("run: rustup default 1.100").replace("test:", "other:")
        self.check({WORKFLOW: f"jobs:\n{other}\n# A comment.\n{job('run: cargo test')}"}, RUNNERS_RUST)

    def test_a_job_that_compiles_nothing_needs_no_rust(self) -> None:
        self.check(workflow("name: Neither cargo nor node runs\n        run: ls"))
        self.check(workflow("run: scripts/list # Needs no Rust: it only prints."))

    def test_actions(self) -> None:
        action = "inputs:\n  build:\n    description: Such as cargo build.\nruns:\n  steps:\n    - run: {} install\n"
        self.check({"action.yml": action.format("cargo +1.100")})
        self.check({"action.yml": action.format("cargo +1.95")}, "names Rust 1.95")
        self.check({"action.yml": action.format("cargo")}, "`runs` uses the runner's Rust")

    def test_recipes_for_gitlab(self) -> None:
        recipe = "test:\n  script:\n    - cargo test\n"
        self.check({"docs/ci/gitlab.yml": recipe + "  image: rust:1.100\n"})
        self.check({"docs/ci/gitlab.yml": recipe}, RUNNERS_RUST)

    def test_requirements_in_the_manual(self) -> None:
        self.check({"README.md": "You need Rust 1.100 or later. The times are of Rust 1.95."})
        self.check({"README.md": "You need Rust 1.95 or later and Node.js 20\nor later."}, "names Rust 1.95", "names Node.js 20")
