//! Tests the report of the baseline.

use crate::SUITE;
use quorate_testkit::script::*;
use serde_json::json;

#[test]
fn the_local_protocol_sends_no_messages_and_never_converges() {
    let setup = FaultFree { seed: 7, node_count: 3, duration_sec: 20, latency_ms: 5 }.setup();
    let report =
        SUITE.run_protocol("local", &[], &setup, &[write_at(1_000, ToNode(0), Key(1)), write_at(2_000, ToNode(0), Key(1))]);
    assert_passed(&report, "local");
    assert_eq!(report.outcome.ledger.between_replicas().sent, 0);
    let convergence = &report.outcome.convergence;
    // `since` is the time from which all replicas agreed.
    assert!(convergence.replicated && convergence.since.is_none());
    assert_eq!((report.evidence["different_states"].clone(), &report.evidence["updates_by_node"]), (json!(2), &json!([2, 0, 0])));
}
