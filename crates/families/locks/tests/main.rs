//! Tests the family's protocols through the registry, as users run them.

mod lemmas;
mod lost_updates;

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite =
    Suite { options: &[("backoff", OptionValue::Duration(50 * MILLISECOND))], ..Suite::of(&quorate_locks::FAMILY) };

family_tests!(SUITE);

#[test]
fn a_promise_without_its_record_is_caught() {
    let mistakes = [("lease-lock", "grant-before-sync")];
    quorate_testkit::conformance::assert_mistakes_violate(&SUITE, "durable-promises", &mistakes);
}

#[test]
fn a_backup_that_grants_is_caught() {
    let mistakes = [("replicated-lock", "backup-grants")];
    quorate_testkit::conformance::assert_mistakes_violate(&SUITE, "leader-actions", &mistakes);
}
