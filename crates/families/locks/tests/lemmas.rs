//! The check `lemmas` names the step that a planted mistake breaks.

use crate::SUITE;
use quorate_testkit::sample;
use quorate_testkit::seeds::assert_fails;

#[test]
fn a_mistake_fails_at_the_step_that_it_breaks() {
    let cases = [
        ("locks/lease-swarm variant=no-drift-allowance", 1, "may end earlier"),
        ("locks/redlock-swarm variant=delay-from-boot", 2, "neither been released, nor expired"),
        ("locks/lease-swarm variant=validity-from-grant", 1, "may end earlier"),
        ("locks/lease-swarm variant=release-any", 3, "neither been released, nor expired"),
        ("locks/redlock-swarm variant=counts-duplicates", 1, "a grant of this lease"),
        ("locks/raft-swarm variant=grant-before-commit", 1, "it has already sent token"),
    ];
    for (scenario, seed, reason) in sample(2, cases) {
        assert_fails(&SUITE, scenario, seed, reason);
    }
}
