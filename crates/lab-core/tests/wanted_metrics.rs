//! Tests that a verdict says the same if its runs compute only the metrics that it wants.

use crate::common::{load_plan, scenario_paths, scenarios_folder};
use quorate_effort::effort;
use quorate_run::run::plan_runs::PlanRuns;
use quorate_run::run::reservations::reservations;
use quorate_run::run::run_seed_row_with;
use quorate_run::run::wanted::WantedMetrics;
use quorate_scenario::expect::StoppingRule;
use quorate_scenario::plan::Plan;

/// All that `check` shows of two seeds, and the number of metrics behind it.
fn verdicts(plan: &Plan, wanted: &WantedMetrics) -> (String, usize) {
    let mut runs = PlanRuns::new(plan, usize::MAX, std::io::empty()).with_metrics(wanted);
    for seed in 1..=2 {
        runs.add_run(&run_seed_row_with(plan, seed, wanted).unwrap()).unwrap();
    }
    let summary = runs.summarise(StoppingRule::FixedSample).unwrap();
    let estimates = Vec::from_iter(plan.expectations.iter().map(|expectation| summary.estimate_of(&expectation.name)));
    let shown = (summary.digest, summary.cases(), estimates, &summary.caveats, reservations(&summary));
    (format!("{shown:#?}"), summary.metrics.len())
}

/// Returns the number of metrics that were left out.
fn check(plan: &Plan) -> usize {
    let (expected, all_count) = verdicts(plan, &WantedMetrics::All);
    let (shown, count) = verdicts(plan, &WantedMetrics::for_verdicts(plan));
    assert_eq!(shown, expected, "{}", plan.name);
    all_count - count
}

#[test]
fn each_kind_of_bound_finds_its_metrics() {
    let bounds = [
        "reads.longest_gap <= 1s",
        "availability.recovery(writes) <= 1s",
        "p99(op.latency, over = operations) <= 1s",
        "mean(bytes.total / disk.records) <= 1B",
        "rate(failover.time <= 1s and ops.retries == 0) >= 50%",
        "messages.total / duration <= 1/s",
    ];
    for bound in bounds {
        let plan = load_plan(&scenarios_folder().join("course/booking.toml"), &[&format!("expect.bound={bound}")]);
        assert!(check(&plan) >= 30, "{bound} wants most metrics");
    }
}

#[test]
fn built_in_scenarios_have_the_same_verdicts() {
    let paths = ["commit", "crdt", "order", "raft"].map(|family| scenario_paths(&scenarios_folder().join(family)));
    for path in effort(vec![scenarios_folder().join("commit/cost.toml")], paths.concat()) {
        check(&load_plan(&path, &[]));
    }
}
