"""scripts/check-layers on a crate of two layers, with planted imports."""

import unittest
from unittest import mock

from support import folder_with, load

check_layers = load("check-layers")

ROOT = """// Layer: low
mod base;

// Layer: high
mod world;

pub use base::{time, wire};
pub use world::World;

pub const IS_OPTIMISED: bool = true;
"""
UPWARD = "base imports from a higher layer: world::World in base/time.rs"
SHORT = "base uses a short path through the root: {} in base/time.rs; begin it with the folder of its layer"


class Layers(unittest.TestCase):
    def check(self, code: str, expected: list[str]) -> None:
        crates = folder_with(self, {"engine/src/lib.rs": ROOT, "engine/src/base/time.rs": code, "engine/src/world/mod.rs": ""})
        with mock.patch.object(check_layers, "CRATES", crates):
            self.assertEqual(list(check_layers.problems_of(crates / "engine/src/lib.rs")), expected, code)

    def test_imports_that_do_not_point_up_pass(self) -> None:
        self.check("use crate::base::wire::Wire;\nuse super::wire::Sink;\nuse crate::IS_OPTIMISED;\n", [])
        self.check("/// See [`crate::World`].\n#[cfg(test)]\nmod tests {\n    use crate::world::World;\n}\n", [])

    def test_an_upward_import_is_refused(self) -> None:
        self.check("use crate::world::World;\n", [UPWARD])
        self.check("use super::super::world::World;\n", [UPWARD])

    def test_a_short_path_is_refused(self) -> None:
        for path in ["World", "wire::Wire", "*"]:
            self.check(f"use crate::{path};\n", [SHORT.format(path)])
