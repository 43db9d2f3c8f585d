//! Tests the report of gossip: its JSON details (`evidence`), and the verdicts of runs that cannot converge.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::operation_status::OperationStatus::{Ok, Refused};
use quorate_engine::setup::Setup;
use quorate_harness::job::{ClientOperation, ScheduledOperation};
use quorate_testkit::script::*;
use serde_json::json;

fn fault_free_setup(node_count: u32) -> Setup {
    FaultFree { seed: 7, node_count, duration_sec: 20, latency_ms: 5 }.setup()
}

fn update_at(at_ms: u64, ToNode(to): ToNode, amount: i64) -> ScheduledOperation {
    operation_at(at_ms, to, ClientOperation::Update { key: 1, amount })
}

#[test]
fn gossip_reports_its_convergence() {
    let report = SUITE.run_protocol("gossip", &[], &fault_free_setup(100), &[update_at(1_500, ToNode(0), 1)]);
    let evidence = &report.evidence;
    assert_eq!(evidence["gossip_protocol"], "push_pull");
    assert_eq!((&evidence["network_size"], &evidence["fanout"]), (&json!(100), &json!(3)));
    let analysis = &evidence["convergence_analysis"];
    assert_eq!((&analysis["theoretical_rounds"], &analysis["theoretical_rounds_fanout"]), (&json!(7), &json!(4)));
    assert_eq!((&analysis["nodes_updated"], &analysis["nodes_total"]), (&json!(100), &json!(100)));
    assert_eq!(analysis["final_consistency"], json!(1.0));
    let rounds = analysis["actual_rounds"].as_u64().expect("all nodes must get the update");
    assert!((2..=7).contains(&rounds), "{rounds} rounds");
    assert_eq!(report.metrics, [("gossip.rounds", rounds as f64)]);
    let by_round = evidence["round_by_round"].as_array().expect("round_by_round must be an array");
    assert_eq!(by_round[0], json!({ "round": 0, "nodes_with_update": 1, "coverage": 0.01 }));
    assert_eq!(by_round[rounds as usize]["coverage"], json!(1.0));
    assert_eq!(evidence["propagation_guarantee"], "probabilistic_eventual_consistency");
}

#[test]
fn reports_describe_the_effects_of_a_lasting_partition() {
    let sides = vec![NodeSet::range(0, 2), NodeSet::range(2, 5)];
    let setup = Setup { faults: vec![fault_at(1_000, Fault::Partition(0, Partition::Groups(sides)))], ..fault_free_setup(5) };
    let report = SUITE.run_protocol("gossip", &[], &setup, &[update_at(2_000, ToNode(0), 1)]);
    let text = finding(&report, "converges");
    assert!(text.starts_with("unpromised: the partition"), "{text}");
    assert!(text.contains("lasts until the end: 5 live replicas are in 2 different states: n2, n3, n4 | n0, n1"), "{text}");
    assert!(text.contains("missing at some live replicas: ") && text.contains("n0#1 (operation 0 Write(1, 1)) (only "), "{text}");
}

#[test]
fn acknowledged_updates_survive_the_crash_of_their_only_replica() {
    let partition = Fault::Partition(0, Partition::Groups(vec![single_node(0), NodeSet::range(1, 3)]));
    let faults = vec![fault_at(1_000, partition), crash_at(3_000, 0), restart_at(4_000, 0), fault_at(5_000, Fault::Heal(0))];
    let setup = Setup { faults, ..fault_free_setup(3) };
    let workload = [(2_000, 5), (2_000, 6), (3_500, 7), (4_500, 8)].map(|(at_ms, amount)| update_at(at_ms, ToNode(0), amount));
    let report = SUITE.run_protocol("gossip", &[], &setup, &workload);
    assert_passed(&report, "gossip");
    assert_eq!(statuses(&report), [Ok, Ok, Refused, Ok], "a crashed replica must refuse the update");
    assert_eq!(report.outcome.convergence.updates.len(), 3);
    assert_eq!(report.outcome.ledger.forced_writes, 3);
}
