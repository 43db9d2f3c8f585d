//! Aggregation: answers against values that are known in advance.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::setup::{Link, Setup, Sites};
use quorate_harness::options::OptionValue;
use quorate_testkit::script::{FaultFree, Key, ToNode, assert_passed, crash_at, write_at};

/// Pairs of nodes in two zones of one region, and in two regions without zones. Node 0 crashes.
fn setup() -> Setup {
    let mut setup = FaultFree { seed: 1, node_count: 8, duration_sec: 25, latency_ms: 2 }.setup();
    let network = &mut setup.network;
    network.classes.extend(["in-zone", "in-region", "between-regions"].map(String::from));
    network.links = (0..4).map(|class| Link { class, ..network.links[0].clone() }).collect();
    network.sites = Sites {
        members: [0, 2, 4, 6].map(|first| NodeSet::range(first, first + 2)).into(),
        between: [[1, 2, 3, 3], [2, 1, 3, 3], [3, 3, 2, 3], [3, 3, 3, 2]].concat(),
    };
    Setup { faults: vec![crash_at(2_000, 0)], ..setup }
}

#[test]
fn every_method_computes_the_aggregates_of_the_live_nodes() {
    // The live values are 2 to 7, and 8 + 1.
    let cases: [(&str, &str, &[f64]); 4] = [
        ("local", "sum", &[2.0, 7.0, 11.0, 16.0]),
        ("regional", "mean", &[3.0, 5.5, 8.0]),
        ("global", "sum", &[36.0]),
        ("global", "count", &[7.0]),
    ];
    for method in ["tree", "push-sum", "averaging"] {
        for (scope, function, expected) in cases {
            let choices = [("method", method), ("scope", scope), ("function", function), ("values", "ascending")];
            let options = choices.map(|(name, choice)| (name, OptionValue::Choice(choice)));
            let report = SUITE.run_protocol("aggregation", &options, &setup(), &[write_at(1_000, ToNode(7), Key(0))]);
            assert_passed(&report, format!("{choices:?}"));
            let groups = report.evidence["groups"].as_array().unwrap();
            let answers: Vec<f64> =
                groups.iter().map(|group| (group["lowest_answer"].as_f64().unwrap() * 10.0).round() / 10.0).collect();
            assert_eq!(answers, expected, "{choices:?}");
        }
    }
}

#[test]
fn two_nodes_whose_exchanges_always_cross_still_average() {
    let options = [("method", OptionValue::Choice("averaging")), ("values", OptionValue::Choice("peak"))];
    for seed in 1..=5 {
        let setup = FaultFree { seed, node_count: 2, duration_sec: 5, latency_ms: 95 }.setup();
        assert_passed(&SUITE.run_protocol("aggregation", &options, &setup, &[]), seed);
    }
}
