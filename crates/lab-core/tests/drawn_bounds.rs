//! Tests bounds that use a key which seeds draw.

use crate::common::{parse_scenario, parse_valid, parse_with_files};
use quorate_effort::sample;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::{StoppingRule, VerdictStatus};
use quorate_scenario::text::Files;
use std::collections::BTreeSet;

/// An update costs 2 (nodes - 1) messages.
const RAFT: &str = r#"
schema = 2
name = "drawn"
duration = "500ms"
nodes = 5
protocol = "raft"
first-leader = 0
workload.updates = { at = "300ms", from = 0 }
"#;

fn scenario(draw: &str, expectation: &str) -> String {
    format!("{RAFT}draw = {{ {draw} }}\nexpect.e = '{expectation}'")
}

#[test]
fn each_seed_is_judged_by_its_own_bound() {
    const NODES: &str = "only = [], among.nodes = [3, 7]";
    let cases = [
        ("only = ['nodes']", "cost.messages <= nodes + 2", "cost.messages <= nodes + 2"),
        (NODES, "cost.messages <= 2 * quorum + 2", "2 * quorum + 2 >= max(cost.messages)"),
        (NODES, "cost.messages <= nodes + 3", "rate(cost.messages <= nodes + 3) >= 100%"),
        ("only = [], among.batch = [1]", "cost.messages <= batch", "cost.messages <= batch"),
        ("only = [], among.network.latency = ['5ms']", "rtt >= 5ms + 0 * op.latency", "rtt >= 5ms + 0 * op.latency"),
        ("only = [], among.duration = ['400ms']", "op.latency <= duration - 400ms", "op.latency <= duration - 400ms"),
    ];
    for (draw, condition, expectation) in sample(1, cases) {
        let plan = parse_valid(scenario(draw, expectation));
        let runs = Vec::from_iter((1..=12).map(|seed| run_seed(&plan, seed, Verify::IfExpected).unwrap()));
        // The oracle is the scenario of one seed, which draws nothing.
        let fails = |seed: &u64| {
            let mut written = plan.for_seed(*seed).to_json();
            written["expect"]["e"] = condition.into();
            let fixed = parse_valid(written.to_string());
            run_seed(&fixed, *seed, Verify::IfExpected).unwrap().expectations[0].standing == VerdictStatus::Failed
        };
        let failing: BTreeSet<u64> = (1..=12).filter(fails).collect();
        assert!(!failing.is_empty() && failing.len() < runs.len(), "{expectation}: {failing:?}");
        let rows = Vec::from_iter(runs.iter().map(|run| run.row()));
        let summary = quorate_run::run::RunSummary::of(&plan, &rows, StoppingRule::FixedSample);
        let verdict = &summary.findings[0].verdict;
        assert_eq!((verdict.standing, verdict.failed), (VerdictStatus::Failed, failing.len() as u64), "{expectation}");
        if !expectation.starts_with("rate") {
            let failed_alone = runs.iter().filter(|run| run.expectations[0].standing == VerdictStatus::Failed);
            assert_eq!(BTreeSet::from_iter(failed_alone.map(|run| run.seed)), failing, "{expectation}");
        }
    }
}

#[test]
fn a_drawn_key_is_refused_where_all_seeds_need_one_value() {
    for (expectation, expected) in [
        ("mean(cost.messages) <= nodes + 3", "nodes differs from seed to seed, so it cannot bound a statistic"),
        ("min(cost.messages) <= 2 * quorum", "add \"nodes\" to draw.except"),
        ("p90(op.latency_max) <= heartbeat with 90% confidence", "add \"heartbeat\" to draw.except"),
        ("rate(cost.messages <= 9) >= 1 - 1 / nodes", "cannot bound a statistic"),
        ("messages(to = 1..nodes) > 0", "a filter must be the same"),
        ("cost.messages <= base + nodes", "cannot stand in a comparison"),
        ("cost.messages / nodes <= base", "under [measures]"),
    ] {
        let text = scenario("only = ['nodes', 'heartbeat']", expectation);
        let errors = parse_scenario(&text, &[]).unwrap_err();
        assert!(errors.contains(expected), "{expectation}: {errors}");
        parse_valid(scenario("only = ['batch']", expectation));
        assert!(parse_with_files(&text, &[], &Files::of_resolved_scenario()).is_ok(), "{expectation}");
    }
    for expectation in ["mean(cost.messages / nodes) <= 2", "messages(kind = heartbeat) >= 0", "cost.messages <= base"] {
        parse_valid(scenario("only = ['nodes', 'heartbeat']", expectation));
    }
}
