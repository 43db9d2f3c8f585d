//! Tests the family's protocols through the registry, as users run them.

extern crate quorate_harness as quorate;

mod byzantine;
mod falsifying;

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite { quick_scenario: Some("museum/pbft-3f.toml"), ..Suite::of(&quorate_byzantine::FAMILY) };

family_tests!(SUITE);
