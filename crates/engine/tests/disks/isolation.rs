//! Tests that a disk fault affects only its own disk: not messages, timers, random choices or the disks of other nodes. The tests
//! compare the facts of runs, which are the events that the nodes report.

use super::log_node::*;
use crate::support::crash;
use quorate_effort::effort;
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

/// Nodes send messages, reply when an entry is durable, and refuse operations if the disk is full.
const CHATTY_OPTIONS: Options = Options { sends_messages: true, replies_early: false, when_full: WhenFull::Refuse };

/// Four nodes that send messages and constantly write entries.
fn chatty_setup(seed: u64, faults: Vec<ScheduledFault>) -> Setup {
    let sync = Distribution::Exponential { mean_ns: 3 * MILLISECOND };
    Setup { seed, clients: 4, disks: disk_groups(4, Some(sync), None), faults, ..cluster_setup(4, 0) }
}

fn operations() -> Vec<PlannedOperation<Entry>> {
    let round_robin_append =
        |index: u32| PlannedOperation { client: index % 4, to: NodeId(index % 4), ..append(100 + u64::from(index) * 2, 3) };
    (0..400).map(round_robin_append).collect()
}

type Facts = Vec<(Time, NodeId, Event)>;

fn facts_of_run(seed: u64, faults: Vec<ScheduledFault>) -> Facts {
    run_checked(&Setup { duration: 2 * SECOND, ..chatty_setup(seed, faults) }, CHATTY_OPTIONS, &operations()).facts
}

/// Removes the facts about node 0's disk.
fn without_disk_facts_of_node_0(facts: &Facts) -> Facts {
    let is_about_disk = |event: &Event| !matches!(event, Event::Received(..) | Event::Ticked(_));
    facts.iter().filter(|(_, node, event)| *node != NodeId(0) || !is_about_disk(event)).cloned().collect()
}

/// The facts of all nodes but node 0, except for the receipts of node 0's messages.
fn facts_of_other_nodes(facts: &Facts) -> Facts {
    let is_from_node_0 = |event: &Event| matches!(event, Event::Received(NodeId(0), _));
    facts.iter().filter(|(_, node, event)| *node != NodeId(0) && !is_from_node_0(event)).cloned().collect()
}

/// Asserts that the facts are equal, and otherwise shows the first difference.
fn assert_same_facts(actual: &Facts, expected: &Facts, fault: &str) {
    let difference = actual.iter().zip(expected).find(|(left, right)| left != right);
    assert!(difference.is_none(), "{fault}: {difference:?}");
    assert_eq!(actual.len(), expected.len(), "{fault}");
}

#[test]
fn disk_faults_do_not_affect_messages_timers_and_choices() {
    for seed in 0..effort(1, 10) {
        let without_fault = facts_of_run(seed, Vec::new());
        assert!(without_fault.len() > 2_000, "{} facts", without_fault.len());
        let with_fault = |fault: fn(NodeSet) -> Fault| facts_of_run(seed, vec![fault_at(500, fault)]);
        assert_same_facts(&with_fault(|nodes| Fault::Corrupt(nodes, 9)), &without_fault, "corrupt");
        assert_same_facts(&with_fault(Fault::Wipe), &without_fault, "wipe");
        assert_same_facts(&with_fault(Fault::RoomOnDisk), &without_fault, "room");
        let slowed = with_fault(|nodes| Fault::SlowDisk(nodes, 5_000));
        assert_same_facts(&without_disk_facts_of_node_0(&slowed), &without_disk_facts_of_node_0(&without_fault), "slow");
        let full_disk = with_fault(Fault::FullDisk);
        assert_same_facts(&without_disk_facts_of_node_0(&full_disk), &without_disk_facts_of_node_0(&without_fault), "full");
        assert!(slowed != without_fault && full_disk != without_fault, "seed {seed}: the fault must affect node 0's disk");
    }
}

#[test]
fn torn_writes_only_affect_the_disk() {
    for seed in 0..effort(1, 10) {
        let run_with_crash =
            |fault: fn(NodeSet) -> Fault| facts_of_run(seed, vec![fault_at(501, fault), fault_at(600, Fault::Restart)]);
        let (lost_tail, torn_tail) = (run_with_crash(crash), run_with_crash(crash_with_torn_write));
        assert_same_facts(&without_disk_facts_of_node_0(&lost_tail), &without_disk_facts_of_node_0(&torn_tail), "torn");
        let without_crash = facts_of_run(seed, Vec::new());
        assert_same_facts(&facts_of_other_nodes(&lost_tail), &facts_of_other_nodes(&without_crash), "other nodes");
    }
}

#[test]
fn damage_does_not_change_the_duration_of_forced_writes() {
    for seed in 0..effort(1, 20) {
        let faults = vec![fault_at(300, corrupt(50)), fault_at(310, Fault::Wipe), fault_at(320, corrupt(1))];
        assert_same_facts(&facts_of_run(seed, faults), &facts_of_run(seed, Vec::new()), "forced writes");
    }
}

#[test]
fn runs_are_repeatable_and_their_digests_depend_on_the_fault() {
    let mut digests = std::collections::BTreeSet::new();
    for fault in [
        Fault::SlowDisk as fn(NodeSet, u32) -> Fault,
        |nodes, _| Fault::FullDisk(nodes),
        Fault::Corrupt,
        |nodes, _| Fault::Wipe(nodes),
        |nodes, _| crash(nodes),
    ] {
        let faults = vec![fault_at(501, |nodes| fault(nodes, 3_000)), fault_at(700, crash), fault_at(701, Fault::Restart)];
        let mut setup = chatty_setup(5, faults);
        setup.duration = effort(SECOND, setup.duration);
        let run_once = || run_checked(&setup, CHATTY_OPTIONS, &operations()).outcome;
        let (first, second) = (run_once(), run_once());
        assert_eq!(first, second);
        digests.insert(first.digest);
    }
    assert_eq!(digests.len(), 5);
}
