//! Tests the family's protocols through the registry, as users run them.

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite::of(&quorate_patterns::FAMILY);

family_tests!(SUITE);

#[test]
fn writes_share_forced_writes() {
    quorate_testkit::shared_parts::assert_writes_share_syncs(&SUITE, "state-sync");
}
