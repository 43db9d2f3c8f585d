//! Tests that commands leave out the work that nobody has asked for.

use crate::common::{assert_contains, collapse_whitespace, items, json, run, words};

#[test]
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
