//! Tests the family's protocols through the registry, as users run them.

mod chsh;
mod coordinator;

use quorate_harness::options::{OptionValue, Value};
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options: &[("proofs", Value::Choice("ideal"))],
    options_for_mistakes: &[
        ("ignores-constraints", &[("cheat", Value::Choice("exceed-supply"))]),
        ("ignores-range-proof", &[("cheat", Value::Choice("negative-share"))]),
    ],
    // Real proofs take milliseconds each, and have tests of their own.
    complete_variation: |options| options.get("proofs") != Some(OptionValue::Basic(Value::Choice("real"))),
    ..Suite::of(&quorate_trust::FAMILY)
};

family_tests!(SUITE);
