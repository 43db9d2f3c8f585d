//! Tests the family's protocols through the registry, as users run them.

mod adaptive;
mod cache;
mod invariants;
mod multi_region;
mod quorum_store;
mod sharded;
mod tao;

use quorate_harness::options::OptionValue;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    // The clocks of the worlds differ, so the quorum store promises all its checks only with hybrid timestamps.
    options: &[("versioning", OptionValue::Choice("hybrid")), ("strong-keys", OptionValue::Integer(1))],
    options_for_two_nodes: &[("replication-factor", OptionValue::Integer(2))],
    conditional_checks: &["linearizable", "global-reads", "counted-once", "read-your-writes", "serial-reads-settle"],
    ..Suite::of(&quorate_stores::FAMILY)
};

family_tests!(SUITE);
