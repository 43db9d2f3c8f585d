//! Tests that commands leave out the work that nobody has asked for.

use crate::common::{assert_contains, collapse_whitespace, items, json, run, words};
use quorate_protocols::registry;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_that_only_measures_has_the_same_metrics_and_says_so() {
    let command = "run raft/steady --set expect={} --format json";
    let [judged, measured] = ["", "--no-judge"].map(|flag| json(&words(format!("{command} {flag}").trim_end())));
    assert_eq!((&measured["digest"], &measured["metrics"]), (&judged["digest"], &judged["metrics"]));
    assert!(items(&measured["checks"]).iter().all(|check| check["verdict"] == "not-judged"), "{}", measured["checks"]);
    let table = run(&words("run gossip/push --no-judge --seeds 1 --columns messages.total"));
    assert_contains(&collapse_whitespace(&table.stdout), &["no history or final state was judged", "still fails it"]);
}

#[test]
fn a_run_that_only_measures_skips_the_checks_of_a_data_type() {
    let report = json(&words("run crdt/register-swarm --set expect={} --no-judge --format json"));
    for name in ["specified", "no-lost-update"] {
        let check = items(&report["checks"]).iter().find(|check| check["name"] == name).expect(name);
        assert_eq!(check["verdict"], "not-judged", "{name}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn why_tries_fewer_other_seeds_of_a_long_run() {
    let seeds = |flags| {
        json(&words(&format!("why gossip/push --seed 1 --set expect.few=messages.total<=1 --property few --format json {flags}")))
            ["other_seeds"]
            .as_u64()
            .unwrap()
    };
    assert_eq!(seeds("--set nodes=5"), 20);
    assert!(seeds("--set nodes=400") < 5);
    assert_eq!(seeds("--set nodes=1000"), 0);
}

/// A message is lost, and its timer of an hour makes the quiet period after the run last for hours.
#[test]
fn a_quiet_period_takes_no_samples() {
    let text = "name = 'flood'\nduration = '3s'\nnodes = 5\nprotocol.flooding-broadcast.resend = '1h'\n\
        network = { latency = { uniform = ['5ms', '15ms'] }, loss = 0.5 }\nworkload.updates = { at = '1s', from = 0 }\n\
        monitoring.interval = '1s'\n";
    let source = Source { name: "flood.toml".to_string(), bytes: text.as_bytes() };
    let plan = parse_with(&registry::builtin(), &source, &[], &Files::default()).unwrap();
    let runs = (1..=20).map(|seed| run_seed(&plan, seed, Verify::IfExpected).unwrap());
    let report = runs.max_by_key(|report| report.whole().end()).unwrap();
    assert!(report.whole().end().0 > 100 * plan.duration, "the run must be continued for long");
    assert_eq!(report.outcome.samples.len(), 3);
    assert!(report.whole().samples.len() <= 3);
}
