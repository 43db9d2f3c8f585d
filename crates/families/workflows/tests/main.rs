//! Tests the family's protocols through the registry, as users run them.

mod conflict_resolution;
mod invariants;
mod obligations;
mod outbox;
mod resending;
mod saga;
mod speculation;
mod workflow;

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::OptionValue::{self, Integer};
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options_for_mistakes: &[
        ("downgrades-schema", &[("upgraded-nodes", Integer(1))]),
        ("owner-forgets-edits", &[("shards", Integer(5))]),
        ("retry-bypasses-policy", &[("protected-keys", Integer(2))]),
    ],
    // With these waits, all workflows close before a world ends.
    options: &[
        ("start-to-close-timeout", OptionValue::Duration(250 * MILLISECOND)),
        ("workflow-task-timeout", OptionValue::Duration(150 * MILLISECOND)),
        ("initial-interval", OptionValue::Duration(50 * MILLISECOND)),
        ("maximum-interval", OptionValue::Duration(200 * MILLISECOND)),
        // With the default, only two copies fit between the last heal and the end, and a world may lose both.
        ("resend-doublings", Integer(2)),
    ],
    conditional_checks: &["read-committed", "read-atomic"],
    ..Suite::of(&quorate_workflows::FAMILY)
};

family_tests!(SUITE);

#[test]
fn resending_follows_the_round_trip() {
    for protocol in ["saga", "speculation", "conflict-resolution"] {
        quorate_testkit::shared_parts::assert_resends_adapt(&SUITE, protocol);
    }
}
