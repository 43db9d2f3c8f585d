//! Tests overlapping and repeated faults: when one fault ends, the others stay in effect.

use crate::common::parse_valid;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::FaultRecord;
use quorate_engine::time::SECOND;
use quorate_run::run::{Verify, run_seed};

const HEADER: &str = "schema = 1\nname = \"x\"\nduration = \"40s\"\nnodes = 3\n";

/// Runs [`HEADER`] followed by `lines`. Returns the status of each operation and, for each fault, `(injection times in seconds,
/// number of nodes affected)`.
fn run(lines: &str) -> (Vec<OperationStatus>, Vec<(Vec<u64>, u64)>) {
    let outcome = run_seed(&parse_valid(format!("{HEADER}{lines}")), 1, Verify::Always).unwrap().outcome;
    let summarise_fault = |record: &FaultRecord| (record.instants.iter().map(|(at, _)| at.0 / SECOND).collect(), record.touched);
    (outcome.operations.iter().map(|operation| operation.status).collect(), outcome.strikes.iter().map(summarise_fault).collect())
}

#[test]
fn a_repeated_fault_ends_each_time() {
    let (_, faults) = run("protocol = \"gossip\"\n[[faults]]\nwhen = { fact = \"wrote\", nth = \"every\" }\nfor = \"2s\"\n\
                            crash = \"fact:wrote\"\n[[workload.updates]]\nat = \"3s\"\nfrom = 0\n[[workload.updates]]\nat = \"4s\"\n\
                            from = 1\n[[workload.updates]]\nat = \"20s\"\nfrom = 2\ncount = 2\nevery = \"10s\"\n");
    // A restarted node reports the "wrote" event again while it replays its log, which triggers another crash.
    let (crashes, restarts) = (&faults[0], &faults[1]);
    assert!(crashes.1 >= 4 && restarts.1 >= 3, "{faults:?}");
    assert!(crashes.0.starts_with(&[3, 4]) && restarts.0.starts_with(&[5, 6]), "{faults:?}");
}

#[test]
fn repeated_partitions_of_different_nodes_end_separately() {
    // Each write isolates its node for 4 s, so n0 rejoins at 9 s and n1 at 12 s.
    let converged_at = |extra_lines: &str| {
        let plan = parse_valid(format!(
            "{HEADER}[protocol.gossip]\ninterval = \"100ms\"\n[[faults]]\nwhen = {{ fact = \"wrote\", nth = \"every\" }}\nfor = \"4s\"\n\
             partition = {{ isolate = \"there\" }}\n[[workload.updates]]\nat = \"5s\"\nfrom = 0\n{extra_lines}"
        ));
        let outcome = run_seed(&plan, 1, Verify::Always).unwrap().outcome;
        outcome.convergence.since.unwrap().0
    };
    let (after_one_write, after_two_writes) = (converged_at(""), converged_at("[[workload.updates]]\nat = \"8s\"\nfrom = 1\n"));
    assert!((9 * SECOND..10 * SECOND).contains(&after_one_write), "{after_one_write}");
    assert!((12 * SECOND..13 * SECOND).contains(&after_two_writes), "{after_two_writes}");
}

#[test]
fn a_crashed_node_does_not_restart_when_its_disk_or_host_recovers() {
    let reads = "[[workload.reads]]\nat = \"11s\"\nfrom = 0\ncount = 10\nevery = \"1s\"\ntimeout = \"500ms\"\n";
    let (statuses, faults) = run(&format!(
        "protocol = \"register\"\n[[faults]]\nat = \"5s\"\nfor = \"5s\"\nfull-disk = 0\n[[faults]]\nat = \"7s\"\nfor = \"20s\"\ncrash = 0\n\
         [[workload.updates]]\nat = \"6s\"\nfrom = 0\ntimeout = \"1s\"\n{reads}"
    ));
    assert!(statuses.iter().all(|status| *status != OperationStatus::Ok), "{statuses:?}");
    assert!(faults.iter().all(|(_, node_count)| *node_count == 1), "the crash must keep the node down: {faults:?}");
    let (statuses, faults) = run("protocol = \"gossip\"\n[[hosts]]\nnodes = 0\nservice = \"500ms\"\ninbox = 2\n\
         overflow = { crash = { restart-after = \"5s\" } }\n[[faults]]\nat = \"7s\"\nleave = 0\n\
         [[workload.updates]]\nat = \"5s\"\nfrom = 0\ncount = 5\nevery = \"1ms\"\ntimeout = \"1s\"\n\
         [[workload.updates]]\nat = \"20s\"\nfrom = 0\ncount = 5\nevery = \"1s\"\ntimeout = \"2s\"\n");
    assert!(statuses[5..].iter().all(|status| *status != OperationStatus::Ok), "{statuses:?}");
    assert_eq!(faults, [(vec![7], 1)]);
}

#[test]
fn a_crash_loses_delayed_responses_of_a_byzantine_node() {
    let statuses = |crash: &str| {
        run(&format!(
            "[protocol.gossip]\n[[faults]]\nat = \"2s\"\nbyzantine = {{ nodes = 0, behaviour = {{ delaying = \"5s\" }} }}\n{crash}\
             [workload.updates]\nat = \"3s\"\nfrom = 0\n"
        ))
        .0
    };
    assert_eq!(statuses(""), [OperationStatus::Ok]);
    assert_eq!(statuses("[[faults]]\nat = \"4s\"\nfor = \"1s\"\ncrash = 0\n"), [OperationStatus::Unknown]);
}
