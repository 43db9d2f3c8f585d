//! Tests that shrinking preserves the violated property, and reaches the known minimal schedules.

use crate::common::{load_variant, parse_scenario};
use quorate_lab_core::shrink::{RUNS_MAX, Shrunk, shrink};
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, Verify, run_seed_with_detail};

/// Shrinks a failing seed, and asserts that the resulting scenario file violates the same property.
fn shrink_seed(name: &str, variant: &str, seed: u64, runs_max: u64) -> Shrunk {
    let shrunk = shrink(&load_variant(name, variant), seed, None, runs_max).unwrap();
    let plan = parse_scenario(shrunk.scenario(), &[]).unwrap();
    let report = run_seed_with_detail(&plan, plan.seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All).unwrap();
    let is_violated = report.outcome.violations.iter().any(|violation| violation.broken.property == shrunk.property);
    assert!(is_violated, "{}", shrunk.scenario());
    shrunk
}

#[test]
#[ignore = "slow: only the whole search reaches the minimal schedule"]
fn the_raft_figure_8_bug_shrinks_to_the_scenario_in_the_paper() {
    let shrunk = shrink_seed("museum/raft-fig8.toml", "commit-earlier-term", 1, RUNS_MAX);
    assert_eq!(shrunk.property, "leader-completeness");
    // S1 is partitioned away with an entry that no other server has. S3 becomes leader, appends a different entry, and is
    // partitioned away too. S1 rejoins, becomes leader, and commits its old entry by counting replicas. S3 then rejoins and wins
    // the election, because its last entry has the later term. With three nodes, the second partition also keeps the committed
    // entry from reaching S3.
    assert!(shrunk.faults() <= 3 && shrunk.plan.nodes == 3 && shrunk.operations() <= 2, "{}", shrunk.scenario());
}

#[test]
#[ignore = "slow: only the whole search reaches the minimal schedule"]
fn the_paxos_promise_bug_shrinks_to_a_few_delayed_messages() {
    let shrunk = shrink_seed("paxos/swarm.toml", "accept-no-promise", 1, RUNS_MAX);
    // The bug needs two delayed messages and no crash (M. Brooker, "Getting Paxos wrong", 2021).
    assert!(shrunk.faults() <= 3 && shrunk.plan.nodes == 3, "{}", shrunk.scenario());
}

#[test]
#[ignore = "slow: shrinking this failure takes seconds even with a budget of one run"]
fn shrinking_respects_the_run_budget_and_the_chosen_property() {
    let plan = load_variant("museum/raft-fig8.toml", "commit-earlier-term");
    for runs_max in [1, 100, 1_000] {
        let shrunk = shrink(&plan, 1, Some("state-machine-safety"), runs_max).unwrap();
        assert_eq!(shrunk.property, "state-machine-safety");
        assert!(shrunk.runs <= runs_max, "{} of {runs_max}", shrunk.runs);
    }
    assert!(shrink(&plan, 1, Some("election-safety"), 10).unwrap_err().message.contains("does not fail"));
    assert!(
        shrink(&load_variant("museum/raft-fig8.toml", "right"), 1, None, 10)
            .unwrap_err()
            .message
            .contains("choose a failing seed")
    );
}
