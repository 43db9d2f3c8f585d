//! Tests that commands leave out the work that nobody has asked for.

use crate::common::{assert_contains, collapse_whitespace, items, json, run, words};
use quorate_harness::registry::Protocol;
use quorate_protocols::epidemic::flooding;
use quorate_protocols::registry;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};
use std::sync::atomic::{AtomicU64, Ordering};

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
    static LONGEST_DURATION: AtomicU64 = AtomicU64::new(0);
    static WATCHED: Protocol = Protocol {
        run: &|job| {
            let report = (flooding::PROTOCOL.run)(job)?;
            LONGEST_DURATION.fetch_max(job.setup.duration, Ordering::Relaxed);
            assert!(report.outcome.samples.len() <= 3, "{} samples", report.outcome.samples.len());
            Ok(report)
        },
        ..flooding::PROTOCOL
    };
    let text = "name = 'flood'\nduration = '3s'\nnodes = 5\nprotocol.flooding-broadcast.resend = '1h'\n\
        network = { latency = { uniform = ['5ms', '15ms'] }, loss = 0.1 }\nworkload.updates = { at = '1s', from = 0 }\n\
        monitoring.interval = '1s'\n";
    let source = Source { name: "flood.toml".to_string(), bytes: text.as_bytes() };
    let plan = parse_with(&registry::builtin().replacing(&WATCHED), &source, &[], &Files::default()).unwrap();
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    assert_eq!(report.outcome.samples.len(), 3);
    assert!(LONGEST_DURATION.load(Ordering::Relaxed) > 100 * plan.duration, "the run must be continued for long");
}
