//! The checks judge a write by the value that its holder saw, even if the resource's log tells another story.

use crate::SUITE;
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;
use quorate_harness::job::ClientOperation;
use quorate_harness::judge::verdict_of;
use quorate_testkit::script::{FaultFree, crash_at, fault_at, metric, operation_at, restart_at, single_node};

/// Node 1 adds 1. The resource then loses that write, because recovery takes a corrupt last record for a torn one. Node 2 reads
/// the old value, and adds 1 to it.
#[test]
fn a_write_that_the_next_holder_did_not_see_is_a_lost_update() {
    let add = || ClientOperation::Update { key: 0, amount: 1 };
    let workload = [operation_at(100, 1, add()), operation_at(3_000, 2, add())];
    let mut case_count = 0;
    for seed in 1..=10 {
        let faults = vec![fault_at(1_000, Fault::Corrupt(single_node(3), 1)), crash_at(1_100, 3), restart_at(1_200, 3)];
        let setup = Setup { faults, ..FaultFree { seed, node_count: 4, duration_sec: 5, latency_ms: 1 }.setup() };
        let report = SUITE.run_protocol("lease-lock", &[], &setup, &workload);
        // If the corruption hits the first record instead, the resource notices the loss and stays silent.
        if metric(&report, "lock.writes") == 2.0 {
            case_count += 1;
            assert_eq!(metric(&report, "lock.lost_updates"), 1.0, "seed {seed}");
            let verdict = |name| verdict_of(report.checks.of(name).expect("the check is declared"));
            assert_eq!(verdict("sections-apart").name(), "not-judged", "seed {seed}");
            assert_eq!(verdict("durable-promises").name(), "ok", "seed {seed}");
        }
    }
    assert!(case_count > 0, "no seed corrupts the last record");
}
