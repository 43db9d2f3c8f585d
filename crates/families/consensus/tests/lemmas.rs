//! The check `lemmas` names the step that a planted mistake breaks.

use crate::SUITE;
use quorate_testkit::sample;
use quorate_testkit::seeds::{assert_fails, assert_holds};

#[test]
fn a_mistake_fails_at_the_step_that_it_breaks() {
    let cases = [
        ("museum/raft-fig8 variant=commit-earlier-term", 1, "no majority has acknowledged an entry of term"),
        ("museum/raft-single-server-change variant=change-before-own-term", 1, "it has committed no entry of term"),
        ("raft/late-swarm variant=read-before-own-term", 1, "it has committed no entry of term"),
        ("raft/late-swarm variant=commit-past-match", 1, "to be committed and equal"),
        ("raft/late-swarm variant=config-on-commit", 1, "has not adopted this configuration"),
        ("raft/late-swarm variant=vote-by-length", 6, "its log ends with entry"),
        ("raft/late-swarm variant=local-read", 6, "no majority has answered a heartbeat"),
        ("raft/lease-swarm variant=lease-from-answer", 1, "or within a lease"),
        ("raft/swarm variant=lease-without-bound", 1, "or within a lease"),
        ("paxos/swarm variant=state-ttl", 2, "does not report the proposal"),
        ("paxos/swarm variant=accept-no-promise", 1, "a promise of the higher ballot"),
        ("paxos/multi-swarm variant=state-ttl", 3, "does not report the proposal"),
        ("epaxos/recovery-swarm variant=one-ballot", 1, "the vote on its disk is"),
        ("epaxos/recovery-swarm variant=skip-validation", 1, "a validation whose rivals are settled"),
    ];
    for (scenario, seed, reason) in sample(1, cases) {
        assert_fails(&SUITE, scenario, seed, reason);
    }
}

#[test]
fn a_lease_ends_when_a_later_leader_is_heard() {
    assert_holds(&SUITE, "paxos/multi-lock-swarm", 5124);
}
