//! Each invariant catches a planted mistake in the protocol's swarm.

use crate::SUITE;
use quorate_testkit::planted::assert_swarms_violate;

#[test]
fn planted_mistakes_break_the_invariants() {
    let cases = [
        ("services", "silence-is-success", "answers-earned"),
        ("services", "retry-unsafe", "attempts-justified"),
        ("task-scheduler", "lease-unrenewed", "leases-kept"),
        ("allocator", "stale-offer", "offers-honoured"),
    ];
    assert_swarms_violate(&SUITE, &cases);
}
