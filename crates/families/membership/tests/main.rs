//! Tests the family's protocols through the registry, as users run them.

mod aggregation;
mod detection;
mod dht;
mod discovery;
mod invariants;

use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_harness::options::OptionValue;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options: &[
        ("probe-interval", OptionValue::Duration(300 * MILLISECOND)),
        ("probe-timeout", OptionValue::Duration(100 * MILLISECOND)),
        ("push-pull-interval", OptionValue::Duration(500 * MILLISECOND)),
        ("reconnect-interval", OptionValue::Duration(500 * MILLISECOND)),
        ("rotate-every", OptionValue::Duration(SECOND)),
    ],
    // The worlds lose messages, so a suspicion needs no fault, and nothing has to converge.
    conditional_checks: &["accuracy", "ring-converges", "buckets-converge", "live-instances-listed", "aggregate-accurate"],
    slow_scenarios: &["membership/ten-thousand.toml", "membership/million.toml"],
    ..Suite::of(&quorate_membership::FAMILY)
};

family_tests!(SUITE);
