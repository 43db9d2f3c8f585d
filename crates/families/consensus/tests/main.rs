//! Tests the family's protocols through the registry, as users run them.

mod elections;
mod histories;
mod leader_changes;
mod lost_promises;

use quorate_harness::options::Value;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    // This mistake needs logs of different lengths. Followers fall behind if they get one entry at a time.
    options_for_mistakes: &[("vote-by-length", &[("batch", Value::Integer(1)), ("pipeline", Value::Integer(1))])],
    ..Suite::of(&quorate_consensus::FAMILY)
};

family_tests!(SUITE);
