//! Tests the family's protocols through the registry, as users run them.

mod archive;
mod invariants;
mod policy;
mod recovery;

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::Overrides;
use quorate_testkit::{Suite, family_tests};

const fn millis(count: u64) -> OptionValue {
    OptionValue::Duration(count * MILLISECOND)
}

const SUITE: Suite = Suite {
    options: &[
        ("archive-after", millis(400)),
        ("cache-ttl", millis(500)),
        ("bake-time", millis(200)),
        ("min-samples", OptionValue::Integer(1)),
        ("rereplicate-after", millis(0)),
    ],
    options_for_mistakes: &[("unfenced-reads", QUICK_SUSPICION), ("promotes-incomplete-copy", QUICK_SUSPICION)],
    ..Suite::of(&quorate_operations::FAMILY)
};

const QUICK_SUSPICION: &Overrides =
    &[("interval", millis(50)), ("suspect-after", millis(100)), ("replicas", OptionValue::Integer(2))];

family_tests!(SUITE);
