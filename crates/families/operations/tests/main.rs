//! Tests the family's protocols through the registry, as users run them.

mod archive;
mod invariants;
mod policy;
mod recovery;

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::Value;
use quorate_testkit::script::Overrides;
use quorate_testkit::{Suite, family_tests};

const fn millis(count: u64) -> Value {
    Value::Duration(count * MILLISECOND)
}

const SUITE: Suite = Suite {
    options: &[
        ("archive-after", millis(400)),
        ("cache-ttl", millis(500)),
        ("bake-time", millis(200)),
        ("min-samples", Value::Integer(1)),
        ("rereplicate-after", millis(0)),
    ],
    options_for_mistakes: &[("unfenced-reads", QUICK_SUSPICION), ("promotes-incomplete-copy", QUICK_SUSPICION)],
    ..Suite::of(&quorate_operations::FAMILY)
};

const QUICK_SUSPICION: &Overrides = &[("interval", millis(50)), ("suspect-after", millis(100)), ("replicas", Value::Integer(2))];

family_tests!(SUITE);
