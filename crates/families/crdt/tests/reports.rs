//! Tests the reports of individual protocols: the JSON details (`evidence`), rejected jobs, and the verdicts of runs that cannot
//! converge. The shared tests show that the checks catch deliberate mistakes.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::operation_status::OperationStatus::{Ok, Refused};
use quorate_engine::setup::Setup;
use quorate_harness::job::{ClientOperation, Job, JobError, Report, ScheduledOperation};
use quorate_testkit::script::*;
use serde_json::{Value, json};

fn fault_free_setup(node_count: u32) -> Setup {
    FaultFree { seed: 7, node_count, duration_sec: 20, latency_ms: 5 }.setup()
}

fn update_at(at_ms: u64, ToNode(to): ToNode, amount: i64) -> ScheduledOperation {
    operation_at(at_ms, to, ClientOperation::Update { key: 1, amount })
}

fn run_variant(protocol: &str, variant: &str, setup: &Setup, workload: &[ScheduledOperation]) -> Result<Report, JobError> {
    (SUITE.protocol_named(protocol).run)(&Job { variant, ..job(setup, &SUITE.options_with(protocol, &[]), workload) })
}

#[test]
fn a_negative_pn_counter_reports_its_state_and_merge_history() {
    let mut workload = vec![update_at(1_000, ToNode(0), 5), update_at(2_000, ToNode(1), -12), update_at(3_000, ToNode(0), 3)];
    workload.push(read_at(15_000, ToNode(2), Key(1)));
    let report = SUITE.run_protocol("pn-counter", &[], &fault_free_setup(4), &workload);
    assert_passed(&report, "pn-counter");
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
    let with_mistake = run_variant("pn-counter", "sum-merge", &fault_free_setup(4), &workload).expect("the job must be valid");
    assert_eq!(merge_laws(&with_mistake.evidence)["idempotent"], json!(false), "the evidence must detect the broken law");
}

#[test]
fn a_grow_only_counter_refuses_subtractions() {
    let workload = [update_at(1_000, ToNode(0), 5), update_at(2_000, ToNode(1), -1)];
    let error =
        run_variant("g-counter", "right", &fault_free_setup(3), &workload).expect_err("a negative amount must be rejected");
    let JobError::Workload(index, reason) = error else { panic!("{error:?}") };
    assert_eq!(index, 1);
    assert!(reason.contains("-1") && reason.contains("pn-counter"), "{reason}");
}

#[test]
fn reports_describe_the_effects_of_a_lasting_partition() {
    let sides = vec![NodeSet::range(0, 2), NodeSet::range(2, 5)];
    let setup = Setup { faults: vec![fault_at(1_000, Fault::Partition(0, Partition::Groups(sides)))], ..fault_free_setup(5) };
    let report = SUITE.run_protocol("g-counter", &[], &setup, &[update_at(2_000, ToNode(0), 1)]);
    // The check "specified" compares each read with the CRDT's specification.
    assert_eq!(verdict(&report, "specified"), "ok: ", "every read must match the operations that its replica has seen");
    assert_eq!(
        finding(&report, "nothing-lost"),
        "unpromised: the partition 0-1 | 2-4 at 1s lasts until the end: n2 is missing \
         operation n0#1, which was acknowledged to a client"
    );
}

#[test]
fn acknowledged_updates_survive_the_crash_of_their_only_replica() {
    let partition = Fault::Partition(0, Partition::Groups(vec![single_node(0), NodeSet::range(1, 3)]));
    let faults = vec![fault_at(1_000, partition), crash_at(3_000, 0), restart_at(4_000, 0), fault_at(5_000, Fault::Heal(0))];
    let setup = Setup { faults, ..fault_free_setup(3) };
    let workload = [(2_000, 5), (2_000, 6), (3_500, 7), (4_500, 8)].map(|(at_ms, amount)| update_at(at_ms, ToNode(0), amount));
    for protocol in ["g-counter", "pn-counter"] {
        let report = SUITE.run_protocol(protocol, &[], &setup, &workload);
        assert_passed(&report, protocol);
        assert_eq!(statuses(&report), [Ok, Ok, Refused, Ok], "{protocol}: a crashed replica must refuse the update");
        assert_eq!(report.outcome.convergence.updates.len(), 3, "{protocol}");
        assert_eq!(report.outcome.ledger.forced_writes, 3, "{protocol}");
    }
}
