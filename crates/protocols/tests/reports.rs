//! Tests the reports of individual protocols: evidence fields, rejected jobs, and the verdicts of runs that cannot converge.
//! `registry.rs` tests that the checks catch planted mistakes.

use crate::script::{operation_at, verdict};
use quorate_engine::fault::{Fault, Partition, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_protocols::options::Values;
use quorate_protocols::registry::{ClientOperation, Job, JobError, Report, ReportDetail, ScheduledOperation, find};
use serde_json::{Value, json};

/// Every message takes 5 ms.
fn fault_free_setup(nodes: u32) -> Setup {
    Setup { clients: 1, ..Setup::plain(7, nodes, 20 * SECOND, Distribution::Constant { ns: 5 * MILLISECOND }) }
}

fn update(at_ms: u64, to: u32, amount: i64) -> ScheduledOperation {
    operation_at(at_ms, to, ClientOperation::Update { key: 1, amount })
}

fn run(name: &str, setup: &Setup, workload: &[ScheduledOperation], variant: &str) -> Result<Report, JobError> {
    let protocol = find(name).expect("the protocol must be registered");
    (protocol.run)(&Job {
        setup,
        options: &Values::defaults(protocol.options),
        variant,
        workload,
        text: None,
        keep: ReportDetail::Evidence,
    })
}

#[test]
fn gossip_reports_its_convergence() {
    let report = run("gossip", &fault_free_setup(100), &[update(1_500, 0, 1)], "right").expect("the job must be valid");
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
fn a_counter_below_zero_reports_its_state_and_merges() {
    let workload = [
        update(1_000, 0, 5),
        update(2_000, 1, -12),
        update(3_000, 0, 3),
        operation_at(15_000, 2, ClientOperation::Read { key: 1 }),
    ];
    let report = run("pn-counter", &fault_free_setup(4), &workload, "right").expect("the job must be valid");
    assert!(report.checks.iter().all(|check| check.verdict.name() == "ok"), "{:?}", report.checks);
    let evidence = &report.evidence;
    assert_eq!((&evidence["crdt_type"], &evidence["node_id"]), (&json!("pn_counter"), &json!("n0")));
    assert_eq!(evidence["vector_clock"], json!({ "n0": 8, "n1": -12 }));
    assert_eq!(evidence["current_value"], json!(-4));
    assert_eq!(evidence["local_operations"][1], json!({ "timestamp": 2.0, "node_id": "n1", "decrement": 12 }));
    let merges = evidence["merge_operations"].as_array().expect("merge_operations must be an array");
    assert!(merges.iter().any(|merge| merge["changes"]["n0"] == "5->8"), "{merges:?}");
    let merge_laws = |evidence: &Value| evidence["convergence_evidence"].clone();
    let expected = json!({ "deterministic": true, "commutative": true, "idempotent": true, "coordination_required": false });
    assert_eq!(merge_laws(evidence), expected);
    let with_mistake = run("pn-counter", &fault_free_setup(4), &workload, "sum-merge").expect("the job must be valid");
    assert_eq!(merge_laws(&with_mistake.evidence)["idempotent"], json!(false), "the evidence must detect the broken law");
}

#[test]
fn a_grow_only_counter_refuses_subtractions() {
    let error = run("g-counter", &fault_free_setup(3), &[update(1_000, 0, 5), update(2_000, 1, -1)], "right")
        .expect_err("a negative amount must be rejected");
    let JobError::Workload(index, reason) = error else { panic!("{error:?}") };
    assert_eq!(index, 1);
    assert!(reason.contains("-1") && reason.contains("pn-counter"), "{reason}");
}

#[test]
fn an_unknown_variant_is_an_error() {
    for name in ["local", "gossip", "g-counter", "pn-counter"] {
        let error = run(name, &fault_free_setup(3), &[], "nonesuch").expect_err("an unknown variant must be rejected");
        assert!(matches!(error, JobError::Options(error) if error.message.contains("nonesuch")), "{name}");
    }
}

#[test]
fn reports_describe_the_effects_of_a_lasting_partition() {
    let sides = vec![NodeSet::range(0, 2), NodeSet::range(2, 5)];
    let mut setup = fault_free_setup(5);
    setup.faults = vec![ScheduledFault::new(Time(SECOND), Fault::Partition(0, Partition::Groups(sides)))];
    let report = run("gossip", &setup, &[update(2_000, 0, 1)], "right").expect("the job must be valid");
    let text = verdict(&report, "converges");
    assert!(text.starts_with("violation: 5 live replicas are in 2 different states: n2, n3, n4 | n0, n1"), "{text}");
    assert!(text.contains("missing at some live replicas: ") && text.contains("n0#1 (operation 0 Write(1, 1)) (only "), "{text}");
    let report = run("g-counter", &setup, &[update(2_000, 0, 1)], "right").expect("the job must be valid");
    assert_eq!(verdict(&report, "specified"), "ok: ", "every read must match the operations that its replica has seen");
    assert_eq!(verdict(&report, "nothing-lost"), "violation: n2 is missing operation n0#1, which was acknowledged to a client");
}

#[test]
fn acknowledged_updates_survive_the_crash_of_their_only_replica() {
    let node_0 = || NodeSet::one(NodeId(0));
    let mut setup = fault_free_setup(3);
    setup.faults = vec![
        ScheduledFault::new(Time(SECOND), Fault::Partition(0, Partition::Groups(vec![node_0(), NodeSet::range(1, 3)]))),
        ScheduledFault::new(Time(3 * SECOND), Fault::Crash(node_0(), UnsyncedTail::Lost)),
        ScheduledFault::new(Time(4 * SECOND), Fault::Restart(node_0())),
        ScheduledFault::new(Time(5 * SECOND), Fault::Heal(0)),
    ];
    let workload = [update(2_000, 0, 5), update(2_000, 0, 6), update(3_500, 0, 7), update(4_500, 0, 8)];
    for name in ["gossip", "g-counter", "pn-counter"] {
        let report = run(name, &setup, &workload, "right").expect("the job must be valid");
        assert!(report.checks.iter().all(|check| check.verdict.name() == "ok"), "{name}: {:?}", report.checks);
        let statuses: Vec<OperationStatus> = report.outcome.operations.iter().map(|operation| operation.status).collect();
        use OperationStatus::{Ok, Refused};
        assert_eq!(statuses, [Ok, Ok, Refused, Ok], "{name}: a crashed replica must refuse the update");
        assert_eq!(report.outcome.convergence.updates.len(), 3, "{name}");
        assert_eq!(report.outcome.ledger.forced_writes, 3, "{name}");
    }
}

#[test]
fn local_replicas_never_send_messages_or_agree() {
    let report =
        run("local", &fault_free_setup(3), &[update(1_000, 0, 1), update(2_000, 0, 1)], "right").expect("the job must be valid");
    assert!(report.checks.iter().all(|check| check.verdict.name() == "ok"), "{:?}", report.checks);
    assert_eq!(report.outcome.ledger.between_replicas().sent, 0);
    let convergence = &report.outcome.convergence;
    assert!(convergence.replicated && convergence.since.is_none());
    assert_eq!((report.evidence["different_states"].clone(), &report.evidence["updates_by_node"]), (json!(2), &json!([2, 0, 0])));
}
