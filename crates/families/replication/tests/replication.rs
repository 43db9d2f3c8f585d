//! Tests `register` and `primary-backup`: the cost of operations, disk failures, and the limits of a single copy.

use crate::SUITE;
use quorate_engine::fault::{Fault, Partition, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::random::StreamKey;
use quorate_engine::setup::{DiskGroup, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::workload::{Backoff, KeyDistribution, LoadModel, OperationMix, Population, ReplicaChoice, RetryPolicy};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::job::{Report, ScheduledOperation};
use quorate_harness::judge::verdict_of;
use quorate_harness::options::{OptionValue, Values};
use quorate_testkit::conformance::assert_survives_byzantine_messages;
use quorate_testkit::script::*;
use quorate_testkit::worlds::{FAULTS_END, NODE_COUNT, World};
use quorate_testkit::{Suite, effort};

fn primary_backup_options(mode: &'static str, failover: &'static str) -> Values {
    SUITE.options_with("primary-backup", &[("mode", OptionValue::Choice(mode)), ("failover", OptionValue::Choice(failover))])
}

/// One test compares primary-backup with the consensus protocols, which use the same log.
fn suite_of(protocol: &str) -> Suite {
    if matches!(protocol, "register" | "primary-backup") { SUITE } else { Suite::of(&quorate_consensus::FAMILY) }
}

/// Runs the correct variant of a protocol, and drops the checks that do not apply with the default options.
fn run(protocol: &str, setup: &Setup, options: &Values, workload: &[ScheduledOperation]) -> Report {
    let protocol = suite_of(protocol).protocol_named(protocol);
    let mut report =
        (protocol.run)(&job(setup, options, workload)).unwrap_or_else(|error| panic!("{}: {error:?}", protocol.name));
    report.checks.retain(|check| !SUITE.is_conditional(check.check));
    report
}

fn fault_free_setup(seed: u64, node_count: u32) -> Setup {
    Setup { verify: true, ..FaultFree { seed, node_count, duration_sec: 20, latency_ms: 5 }.setup() }
}

/// Gives all nodes disks whose forced writes take a random time between `low_ms` and `high_ms`.
fn with_slow_disks(setup: Setup, low_ms: u64, high_ms: u64) -> Setup {
    with_disks(setup, Distribution::Uniform { low_ns: low_ms * MILLISECOND, high_ns: high_ms * MILLISECOND })
}

fn operations_invoked_after(report: &Report, time: Time) -> impl Iterator<Item = &OperationOutcome> {
    report.outcome.operations.iter().filter(move |operation| operation.invoked() > Some(time))
}

/// The report's "closed_form" holds the theoretical cost of one operation.
#[test]
fn costs_match_the_closed_form() {
    const WRITE_COUNT: u64 = 20;
    const READ_COUNT: u64 = 10;
    let writes = (0..WRITE_COUNT).map(|index| write_at(2_000 + 100 * index, ToNode(0), Key(index as u32 % 3)));
    let workload: Vec<ScheduledOperation> =
        writes.chain((0..READ_COUNT).map(|index| read_at(5_000 + 100 * index, ToNode(0), Key(index as u32 % 3)))).collect();
    for (node_count, mode, failover) in [
        (2, "synchronous", "none"),
        (2, "asynchronous", "none"),
        (3, "synchronous", "none"),
        (3, "synchronous", "view-server"),
        (3, "asynchronous", "view-server"),
        (5, "synchronous", "view-server"),
    ] {
        let case = format!("{node_count} nodes, {mode}, failover {failover}");
        let setup = fault_free_setup(1, node_count);
        let mut report = run("primary-backup", &setup, &primary_backup_options(mode, failover), &workload);
        // Only synchronous mode judges this check.
        report.checks.retain(|check| mode == "synchronous" || check.check != "handed-over");
        let idle_report = run("primary-backup", &setup, &primary_backup_options(mode, failover), &[]);
        // Subtract the background traffic, which a run without operations sends too.
        let sent_for_operations = |name: &str| sent_count(&report, name) - sent_count(&idle_report, name);
        let closed_form = |name: &str| report.evidence["closed_form"][name].as_u64().expect("the closed form must be an integer");
        let message_count = sent_for_operations("append") + sent_for_operations("confirm") + sent_for_operations("acked");
        let expected = WRITE_COUNT * closed_form("messages_per_write") + READ_COUNT * closed_form("messages_per_read");
        assert_eq!(message_count, expected, "{case}");
        // There are no retransmissions ("append-again") and no log mismatches ("behind").
        assert_eq!((sent_count(&report, "append-again"), sent_count(&report, "behind")), (0, 0), "{case}");
        let forced_write_count = report.outcome.ledger.forced_writes - idle_report.outcome.ledger.forced_writes;
        assert_eq!(forced_write_count, WRITE_COUNT * closed_form("forced_writes_per_write"), "{case}");
        for operation in &report.outcome.operations[..WRITE_COUNT as usize] {
            assert_eq!(u64::from(operation.delays), closed_form("delays_before_answer"), "{case}");
        }
        assert!(report.outcome.operations.iter().all(|operation| operation.status == OperationStatus::Ok), "{case}");
        assert_passed(&report, case);
    }
}

#[test]
fn group_commit_forces_all_waiting_writes_at_once() {
    // Four writes arrive during the first forced write, and four during the second.
    let workload: Vec<ScheduledOperation> =
        (0..9).map(|index| write_at(1_000 + 5 * index, ToNode(0), Key(index as u32))).collect();
    // Returns the number of forced writes, the client writes per forced write, and the time of the last response.
    let run_register = |group_commit: bool| {
        let options = SUITE.options_with("register", &[("group-commit", OptionValue::Flag(group_commit))]);
        let report = run("register", &with_slow_disks(fault_free_setup(1, 1), 20, 20), &options, &workload);
        assert_passed(&report, format_args!("group commit {group_commit}"));
        let last_completion =
            report.outcome.operations.iter().filter_map(|operation| operation.completed()).max().expect("a write must complete");
        (report.outcome.ledger.forced_writes, metric(&report, "replication.per_force"), last_completion)
    };
    assert_eq!(run_register(true), (3, 3.0, Time(1_060 * MILLISECOND)));
    assert_eq!(run_register(false), (9, 1.0, Time(1_180 * MILLISECOND)), "without group commit, each write is forced separately");
}

#[test]
fn a_register_with_a_damaged_log_refuses_all_requests() {
    let workload: Vec<ScheduledOperation> = (0..20)
        .map(|index| write_at(1_000 + 100 * index, ToNode(0), Key(index as u32)))
        .chain([read_at(5_500, ToNode(0), Key(1)), read_at(8_500, ToNode(0), Key(1))])
        .collect();
    let (mut refusing_runs, mut truncated_runs) = (0, 0);
    let run_count = effort(60, 200);
    for seed in 0..run_count {
        let mut setup = with_slow_disks(fault_free_setup(seed, 1), 2, 10);
        setup.faults = vec![
            fault_at(4_000, Fault::Corrupt(single_node(0), 1)),
            fault_at(4_500, Fault::Crash(single_node(0), UnsyncedTail::Torn)),
            restart_at(5_000, 0),
            crash_at(6_000, 0),
            restart_at(7_000, 0),
        ];
        let report = run("register", &setup, &SUITE.options_with("register", &[]), &workload);
        let [.., first, second] = &report.outcome.operations[..] else { panic!("the workload must end with two reads") };
        assert_eq!(first.status, second.status, "seed {seed}: both restarts must detect the same damage");
        if first.status == OperationStatus::Refused {
            refusing_runs += 1;
            assert!(verdict(&report, "nothing-lost").starts_with("unknown: n0 reported a damaged log"), "seed {seed}");
            let linearizable = verdict(&report, "linearizable");
            assert!(linearizable.starts_with("ok"), "seed {seed}: the register must never return a wrong value");
        } else {
            // The corruption hit the last record. Recovery cannot tell that from a torn write, and discards the record.
            truncated_runs += 1;
            let lost = verdict(&report, "nothing-lost");
            assert!(lost.starts_with("violation: acknowledged but lost: client 0's Write(19, 20)"), "seed {seed}: {lost}");
        }
    }
    println!("{refusing_runs} runs detected the damage, {truncated_runs} mistook it for a torn write");
    assert!(
        refusing_runs > run_count * 3 / 4 && (1..run_count / 4).contains(&truncated_runs),
        "{refusing_runs} refused, {truncated_runs} truncated"
    );
}

/// Like [`World::Crashes`], but with two replicas and a view server (node 2). Every two seconds one replica crashes, and its disk
/// may be wiped or corrupted. The replica has time to recover its data before the next disk fails.
fn setup_with_failing_disks(seed: u64) -> Setup {
    let base = World::Crashes.setup(seed);
    let random_stream = StreamKey::new(seed, 3);
    let mut faults = Vec::new();
    for round in 0..6 {
        // Each random decision of a round uses its own `lane`, so that the decisions are independent.
        let draw = |lane: u32, bound: u64| random_stream.below(round, lane, bound);
        let crash_at_ms = 1_500 + 2_000 * u64::from(round) + draw(0, 500);
        let node = draw(1, 2) as u32;
        let restart_at_ms = crash_at_ms + 1 + draw(2, 1_000);
        match draw(3, 3) {
            0 => faults.push(fault_at(crash_at_ms, Fault::Wipe(single_node(node)))),
            1 => faults.push(fault_at(crash_at_ms, Fault::Corrupt(single_node(node), 1 + draw(4, 3) as u32))),
            _ => {}
        }
        let tail = [UnsyncedTail::Lost, UnsyncedTail::Torn][draw(5, 2) as usize];
        faults.push(fault_at(crash_at_ms, Fault::Crash(single_node(node), tail)));
        if draw(6, 4) == 0 {
            faults.push(fault_at(crash_at_ms + draw(7, 50), Fault::Crash(single_node(2), tail)));
            faults.push(restart_at(crash_at_ms + 50 + draw(8, 900), 2));
        }
        faults.push(restart_at(restart_at_ms, node));
    }
    faults.sort_by_key(|fault| fault.at);
    let disks = DiskGroup { nodes: NodeSet::range(0, 3), ..base.disks[0].clone() };
    Setup { nodes: 3, clocks: Vec::new(), disks: vec![disks], faults, ..base }
}

#[test]
fn primary_backup_survives_the_loss_of_either_disk() {
    let (mut failover_count, mut damage_count, mut answered_read_count) = (0.0, 0, 0);
    // The option `patience` is the view server's failure timeout. At 1 s, lost pings never make the server evict a live replica.
    // An eviction would leave the data on a single disk.
    let mut options = primary_backup_options("synchronous", "view-server");
    options.set_value("patience", OptionValue::Duration(SECOND));
    let run_count = effort(6, 300);
    for seed in 0..run_count as u64 {
        let setup = setup_with_failing_disks(seed);
        let mut workload = World::Crashes.workload(seed);
        workload.iter_mut().for_each(|operation| operation.to = NodeId(operation.to.0 % 2));
        let report = run("primary-backup", &setup, &options, &workload);
        assert_passed(&report, format_args!("seed {seed}"));
        let disk_faults =
            report.outcome.strikes.iter().filter(|record| matches!(record.planned.fault, Fault::Wipe(_) | Fault::Corrupt(..)));
        damage_count += disk_faults.filter(|record| record.touched > 0).count();
        failover_count += metric(&report, "replication.takeovers");
        let final_reads = operations_invoked_after(&report, Time(FAULTS_END + 5 * SECOND));
        answered_read_count += final_reads.filter(|operation| operation.status == OperationStatus::Ok).count();
    }
    println!("{damage_count} disks damaged, {failover_count} failovers, {answered_read_count} reads answered at the end");
    assert!(
        damage_count > 500 * run_count / 300
            && failover_count > run_count as f64
            && answered_read_count > 1_000 * run_count / 300
    );
}

#[test]
fn without_failover_the_backup_restores_the_primarys_log() {
    for seed in 0..effort(5, 50) {
        let mut setup = with_slow_disks(fault_free_setup(seed, 2), 2, 10);
        setup.faults = vec![
            fault_at(3_000, Fault::Wipe(single_node(0))),
            crash_at(3_000, 0),
            restart_at(4_000, 0),
            fault_at(6_000, Fault::Corrupt(single_node(0), 2)),
            fault_at(6_000, Fault::Crash(single_node(0), UnsyncedTail::Torn)),
            restart_at(7_000, 0),
        ];
        let workload: Vec<ScheduledOperation> = (0..8)
            .map(|index| write_at(1_000 + 1_000 * index, ToNode(0), Key(index as u32 % 4)))
            .chain([read_at(10_000, ToNode(0), Key(2))])
            .collect();
        let report = run("primary-backup", &setup, &primary_backup_options("synchronous", "none"), &workload);
        assert_passed(&report, format_args!("seed {seed}"));
        let last = report.outcome.operations.last().expect("the workload must end with a read");
        assert_eq!(last.status, OperationStatus::Ok, "seed {seed}");
    }
}

#[test]
fn a_failover_loses_writes_only_in_asynchronous_mode() {
    // The primary is first partitioned from its backup, then from all nodes. Its clients continue to write.
    let writes = (0..60).map(|index| write_at(1_000 + 50 * index, ToNode(0), Key(index as u32 % 5)));
    let workload: Vec<ScheduledOperation> =
        writes.chain([read_at(8_000, ToNode(1), Key(0)), read_at(8_100, ToNode(1), Key(1))]).collect();
    let mut setup = fault_free_setup(3, 3);
    setup.faults = vec![
        fault_at(2_000, Fault::Partition(0, Partition::Groups(vec![single_node(0), single_node(1)]))),
        fault_at(2_600, Fault::Partition(1, Partition::Groups(vec![single_node(0), NodeSet::range(1, 3)]))),
        fault_at(5_000, Fault::Heal(0)),
        fault_at(5_000, Fault::Heal(1)),
    ];
    let lost_writes = |mode| {
        let report = run("primary-backup", &setup, &primary_backup_options(mode, "view-server"), &workload);
        for check in &report.checks {
            let synchronous_only = ["linearizable", "session-guarantees", "nothing-lost", "handed-over"];
            let is_guaranteed = mode == "synchronous" || !synchronous_only.contains(&check.check);
            let expected = if is_guaranteed { "ok" } else { "not-judged" };
            assert_eq!(verdict_of(check).name(), expected, "{mode}: {check:?}");
        }
        assert_eq!(metric(&report, "replication.takeovers"), 1.0, "{mode}");
        metric(&report, "replication.lost_writes")
    };
    assert_eq!(lost_writes("synchronous"), 0.0);
    assert_eq!(lost_writes("asynchronous"), 40.0, "every write after the partition at 2 s must be lost");
}

/// If the leader's disk hangs, another node takes over. If a backup's disk hangs, the other nodes continue without that backup,
/// even in a protocol that normally needs every backup to store every write.
#[test]
fn writes_continue_when_a_disk_hangs() {
    let primary_backup = ("primary-backup", primary_backup_options("synchronous", "view-server"));
    for (protocol, options) in [
        ("raft", suite_of("raft").options_with("raft", &[])),
        ("multi-paxos", suite_of("multi-paxos").options_with("multi-paxos", &[])),
        primary_backup,
    ] {
        for hanging_node in [0, 1] {
            let mut setup = with_slow_disks(fault_free_setup(1, 3), 2, 2);
            setup.faults = vec![fault_at(5_000, Fault::SlowDisk(single_node(hanging_node), u32::MAX))];
            let workload: Vec<ScheduledOperation> =
                (20..180).map(|tenth_of_second| write_at(100 * tenth_of_second, ToNode(1 - hanging_node), Key(0))).collect();
            let report = run(protocol, &setup, &options, &workload);
            // A disk counts as hung after ten failure timeouts of 0.5 s, so the protocols react at about 10 s.
            let late_operations = operations_invoked_after(&report, Time(12 * SECOND));
            let unanswered_count = late_operations.filter(|operation| operation.status != OperationStatus::Ok).count();
            assert_eq!(unanswered_count, 0, "{protocol}, disk {hanging_node}");
            assert!(verdict(&report, "linearizable").starts_with("ok"), "{protocol}, disk {hanging_node}");
        }
    }
}

#[test]
fn byzantine_messages_do_not_make_other_nodes_panic() {
    assert_survives_byzantine_messages(&SUITE, "primary-backup");
}

/// Adds clients that read, write, compare-and-set and run transactions until the faults end. These clients retry at other nodes.
/// A second group of clients reads after the system has recovered.
fn with_busy_clients(setup: Setup) -> Setup {
    let load_model =
        LoadModel::Closed { think_time: Distribution::Uniform { low_ns: MILLISECOND, high_ns: 150 * MILLISECOND }.into() };
    let backoff = Backoff { initial: 50 * MILLISECOND, factor: 2_000, max: 800 * MILLISECOND, jitter: true };
    let retries = RetryPolicy {
        attempts: 6,
        attempt_timeout: 300 * MILLISECOND,
        backoff,
        use_next_replica: true,
        retry_refused: true,
        budget: None,
    };
    let busy_clients = Population {
        until: Time(FAULTS_END),
        mix: OperationMix {
            reads: 4,
            updates: 3,
            cas: 3,
            transactions: 1,
            transaction_length: (1, 3),
            ..OperationMix::READS_AND_UPDATES
        },
        keys: KeyDistribution::Uniform { keys: 4 },
        replica_choice: ReplicaChoice::Sticky,
        timeout: Some(3 * SECOND),
        retries: Some(retries),
        ..Population::plain(0, 8, NodeSet::range(0, NODE_COUNT), load_model.clone())
    };
    let final_readers = Population {
        from: Time(FAULTS_END + 4 * SECOND),
        mix: OperationMix { updates: 0, ..OperationMix::READS_AND_UPDATES },
        operations: Some(4),
        ..Population { number: 1, clients: 4, until: Time(u64::MAX), ..busy_clients.clone() }
    };
    let mut network = setup.network.clone();
    network.client_latency = Some(Distribution::Uniform { low_ns: MILLISECOND, high_ns: 5 * MILLISECOND }.into());
    Setup { populations: vec![busy_clients, final_readers], network, ..setup }
}

#[test]
fn retried_operations_take_effect_once() {
    let run_count = effort(2, 100);
    let primary_backup = |failover| SUITE.options_with("primary-backup", &[("failover", OptionValue::Choice(failover))]);
    for (protocol, failover) in [("register", None), ("primary-backup", Some("none")), ("primary-backup", Some("view-server"))] {
        let options = failover.map_or_else(|| SUITE.options_with(protocol, &[]), primary_backup);
        let (mut retry_count, mut redirect_count, mut answered_count, mut late_answer_count) = (0u64, 0u64, 0, 0);
        for seed in 0..run_count {
            let setup = with_busy_clients(World::Crashes.setup(seed));
            let report = run(protocol, &setup, &options, &[]);
            assert_passed(&report, format_args!("{protocol} {failover:?} seed {seed}"));
            for operation in &report.outcome.operations {
                retry_count += u64::from(operation.retries());
                redirect_count += u64::from(operation.redirects);
                let is_ok = operation.status == OperationStatus::Ok;
                answered_count += u64::from(is_ok);
                late_answer_count += u64::from(is_ok && operation.invoked() > Some(Time(FAULTS_END + 4 * SECOND)));
            }
        }
        println!(
            "{protocol} {failover:?}: {answered_count} answered, {retry_count} retries, {redirect_count} redirects, {late_answer_count} after recovery"
        );
        assert!(retry_count > 50 * run_count && redirect_count > 5 * run_count);
        assert!(answered_count > 200 * run_count && late_answer_count > 15 * run_count);
    }
}
