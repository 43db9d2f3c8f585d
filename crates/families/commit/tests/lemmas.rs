//! The check `lemmas` names the step that a planted mistake breaks.

use crate::SUITE;
use quorate_testkit::sample;
use quorate_testkit::seeds::assert_fails;

#[test]
fn a_mistake_fails_at_the_step_that_it_breaks() {
    let cases = [
        ("commit/forms-swarm variant=early-release", 1, "is prepared too"),
        ("commit/paxos-commit-swarm variant=vote-after-promise", 1, "a promise of the higher ballot"),
        ("commit/forms-swarm variant=unilateral-abort", 1, "neither been told that decision"),
        ("commit/three-phase-swarm variant=3pc-partition", 1, "neither been told that decision"),
        ("commit/paxos-commit-swarm variant=leader-aborts-alone", 1, "no quorum has accepted votes"),
        ("commit/paxos-commit-swarm variant=phase-one-ignored", 1, "the value of the highest proposal"),
    ];
    for (scenario, seed, reason) in sample(1, cases) {
        assert_fails(&SUITE, scenario, seed, reason);
    }
}
