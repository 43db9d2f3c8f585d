//! Seeds in which a correct protocol needs a rarely used step for its liveness, or reaches the limit of what it promises.

use crate::SUITE;
use quorate_testkit::seeds::{assert_fails, assert_holds};
use quorate_testkit::{effort, sample};

#[test]
fn a_candidate_that_hears_nobody_postpones_the_others_only_once() {
    assert_fails(&SUITE, "paxos/multi-stress-swarm variant=postpone-endlessly", 2, "no-late-retries");
    assert_holds(&SUITE, "paxos/multi-stress-swarm", 2);
}

#[test]
fn a_leader_with_one_command_at_a_time_works_off_the_bursts() {
    assert_holds(&SUITE, "paxos/multi-stress-swarm", 1163);
}

#[test]
fn a_deposed_leader_owes_no_answer_to_a_client_that_does_not_retry() {
    let settings = [
        "first-leader=0 check-quorum=false network.latency=10ms",
        "nemesis={quiet='14s',drift={every='1s',lasts='1s',ppm=1}}",
        "faults=[{at='5s',for='2s',partition={isolate=0}}]",
        "workload={updates=[{at='500ms',from=0},{at='7001ms',from=0,timeout='4s'}]}",
        "expect.occurs=consensus.unserved==1",
    ];
    assert_holds(&SUITE, &format!("paxos/multi-swarm {}", settings.join(" ")), 2);
}

#[test]
fn a_learner_that_misses_its_removal_asks_for_it() {
    assert_fails(&SUITE, "raft/removed-learner variant=learner-never-asks", 1, "converges");
    assert_holds(&SUITE, "raft/removed-learner", 1);
}

#[test]
#[ignore = "slow: needs two long runs of one rare seed with seven nodes"]
fn a_lost_disk_is_replaced_once_the_new_voters_have_caught_up() {
    for settings in ["expect.absent=raft.absent_voters==1", "duration=56s nemesis.quiet=32s expect.absent=raft.absent_voters==0"]
    {
        assert_holds(&SUITE, &format!("raft/swarm parameters.n=7 {settings}"), 5952);
    }
}

#[test]
fn pre_vote_does_not_prevent_a_split_vote_in_the_first_election() {
    for scenario in sample(1, ["raft/minority-partition", "raft/flapping-link"]) {
        assert_holds(&SUITE, scenario, 1439);
    }
}

#[test]
fn the_booking_holds_with_other_seeds() {
    (1..=effort(5, 100)).for_each(|seed| assert_holds(&SUITE, "course/booking", seed));
}
