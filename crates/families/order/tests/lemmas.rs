//! The check `lemmas` names the step that a planted mistake breaks.

use crate::SUITE;
use quorate_testkit::sample;
use quorate_testkit::seeds::assert_fails;

#[test]
fn a_mistake_fails_at_the_step_that_it_breaks() {
    let cases = [
        ("order/isis-swarm variant=proposes-too-low", 1, "or seen it agreed"),
        ("order/isis-swarm variant=delivers-when-agreed", 1, "waits with the lower number"),
        ("order/sequencer-swarm variant=sequencer-failover", 2, "a majority has stored"),
        ("order/token-ring-swarm variant=regenerates-from-own", 1, "a majority has stored"),
    ];
    for (scenario, seed, reason) in sample(2, cases) {
        assert_fails(&SUITE, scenario, seed, reason);
    }
}
