//! Tests of crashes, pauses, nodes that leave and join, and slow hosts. A host is the machine of a node: it queues messages in an
//! inbox, and needs a service time for each.

use super::counter::{
    Counter, DEFAULT_OPTIONS, Event, Facts, assert_same_except, cluster_setup, events_of_node, is_received_from, received,
    run_checked, run_with_faults,
};
use crate::support::{constant_ms, crash, fault_at, single_node};
use quorate_engine::fault::Fault;
use quorate_engine::link::DropCause;
use quorate_engine::setup::{HostGroup, OverflowPolicy, Setup};
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

/// Most faults in this file are active during `FAULT_START..FAULT_END`.
const FAULT_START: Time = Time(2_000 * MILLISECOND);
const FAULT_END: Time = Time(4_000 * MILLISECOND);

fn is_during_fault(time: Time) -> bool {
    FAULT_START <= time && time < FAULT_END
}

/// Runs with two faults on node 1, at [`FAULT_START`] and [`FAULT_END`]. Asserts that only the later facts of node 1 and the
/// receipts of its messages change. Returns the facts without and with the faults, and the run with them.
fn run_with_outage(start: fn(NodeSet) -> Fault, end: fn(NodeSet) -> Fault) -> (Facts, Facts, Run<Counter>) {
    let (base, _) = run_with_faults(Vec::new());
    let (faulty, run) = run_with_faults(vec![fault_at(2_000, start(single_node(1))), fault_at(4_000, end(single_node(1)))]);
    assert_same_except(&base, &faulty, |fact| fact.0 >= FAULT_START && (fact.1 == NodeId(1) || is_received_from(fact, 1)));
    (base, faulty, run)
}

#[test]
fn crashed_nodes_stop_and_recover_synced_records() {
    let (base, faulty, run) = run_with_outage(crash, Fault::Restart);
    assert!(!events_of_node(&faulty, 1).any(|(at, _)| is_during_fault(at)));
    let is_increment = |event: &Event| matches!(event, Event::Counted(_));
    let records = events_of_node(&base, 1).filter(|(at, event)| *at < FAULT_START && is_increment(event)).count() as u32;
    assert!(events_of_node(&faulty, 1).filter(|(at, _)| *at == FAULT_END).eq([(FAULT_END, &Event::Recovered { records })]));
    // All messages to node 1 during the crash are lost.
    let expected = received(&base).filter(|receipt| receipt.to == 1 && is_during_fault(receipt.at)).count() as u64;
    let total = run.outcome.ledger.between_replicas();
    assert_eq!((total.lost(), total.dropped[DropCause::Down as usize]), (expected, expected));
    let effects: Vec<_> = run.outcome.strikes.iter().map(|fault| (fault.times, fault.touched)).collect();
    assert_eq!(effects, [(1, 1), (1, 1)]);
}

#[test]
fn paused_nodes_handle_events_later_and_lose_none() {
    let (base, faulty, run) = run_with_outage(Fault::Pause, Fault::Resume);
    assert_eq!(run.outcome.ledger.between_replicas().lost(), 0);
    // Afterwards, the node receives all messages that arrived during the pause, in their order.
    let received_at = |facts: &Facts, is_included: fn(Time) -> bool| -> Vec<(u32, u32)> {
        let included = received(facts).filter(|receipt| receipt.to == 1 && is_included(receipt.at));
        included.map(|receipt| (receipt.from, receipt.number)).collect()
    };
    let expected = received_at(&base, is_during_fault);
    assert!(expected.len() > 20);
    assert_eq!(expected, received_at(&faulty, |at| at == FAULT_END));
    // The overdue timer fires exactly once, when the node resumes.
    let is_increment_on_resume = |at: Time, event: &Event| at == FAULT_END && matches!(event, Event::Counted(_));
    assert_eq!(events_of_node(&faulty, 1).filter(|(at, event)| is_increment_on_resume(*at, event)).count(), 1);
}

#[test]
fn nodes_that_leave_and_join_lose_their_disks() {
    let (_, faulty, _) = run_with_outage(Fault::Leave, Fault::Join);
    let first_event = events_of_node(&faulty, 1).find(|(at, _)| *at >= FAULT_START);
    assert_eq!(first_event, Some((FAULT_END, &Event::Recovered { records: 0 })));
}

#[test]
fn nodes_whose_first_fault_is_to_join_are_absent_at_the_start() {
    let (faulty, run) = run_with_faults(vec![fault_at(4_000, Fault::Join(single_node(2)))]);
    assert_eq!(events_of_node(&faulty, 2).next(), Some((FAULT_END, &Event::Recovered { records: 0 })));
    assert!(run.replicas[2].is_some());
}

/// Runs four nodes. Node 0 has a service time of 10 ms and an inbox for 20 messages.
fn run_with_host(faults: Vec<fault::ScheduledFault>, overflow: OverflowPolicy) -> Run<Counter> {
    let service = Some(constant_ms(10).into());
    let hosts = HostGroup { service, inbox: Some(20), overflow, ..HostGroup::plain(single_node(0)) };
    run_checked(&Setup { hosts: vec![hosts], ..cluster_setup(4, faults) }, DEFAULT_OPTIONS)
}

/// From `at_ms` on, multiplies the service time of node 0 by `permille / 1000`.
fn slow_host(at_ms: u64, permille: u32) -> fault::ScheduledFault {
    fault_at(at_ms, Fault::Slow(single_node(0), permille))
}

#[test]
fn slow_hosts_take_longer_only_during_the_fault() {
    let baseline_run = run_with_host(Vec::new(), OverflowPolicy::Shed);
    // Node 0 receives 30 messages per second. Its utilization is 30 % at 10 ms per message, and 75 % at 25 ms.
    let slow_run = run_with_host(vec![slow_host(2_000, 2_500), slow_host(4_000, 1_000)], OverflowPolicy::Shed);
    let is_receipt_at_host = |fact: &(Time, NodeId, Event)| fact.1 == NodeId(0) && matches!(fact.2, Event::Received { .. });
    assert_same_except(&baseline_run.facts, &slow_run.facts, is_receipt_at_host);
    let busy_time = |run: &Run<Counter>| run.outcome.busiest_host.unwrap().1;
    let slow_period = FAULT_START + 15 * MILLISECOND..=FAULT_END + 25 * MILLISECOND;
    let slowed_count = received(&slow_run.facts).filter(|receipt| receipt.to == 0 && slow_period.contains(&receipt.at)).count();
    let extra_time = busy_time(&slow_run) - busy_time(&baseline_run);
    assert!(extra_time.abs_diff(slowed_count as u64 * 15 * MILLISECOND) <= 30 * MILLISECOND, "{extra_time} for {slowed_count}");
    // Hosts without service times are not affected.
    let (_, run) = run_with_faults(vec![slow_host(2_000, 2_500)]);
    assert_eq!((run.outcome.strikes[0].times, run.outcome.strikes[0].touched), (1, 0));
}

#[test]
fn stalled_hosts_continue_as_soon_as_their_speed_is_restored() {
    let stall = || vec![slow_host(2_000, 1_000_000_000), slow_host(4_000, 1_000)];
    let run = run_with_host(stall(), OverflowPolicy::Shed);
    let is_soon_after = |at: Time| FAULT_END < at && at <= FAULT_END + 205 * MILLISECOND;
    let handled_count = received(&run.facts).filter(|receipt| receipt.to == 0 && is_soon_after(receipt.at)).count();
    assert_eq!(handled_count, 20, "a full inbox of 20 messages, at 10 ms each");
    // The time that a stalled host spends paused does not count as busy time.
    let busy_time = |faults| run_with_host(faults, OverflowPolicy::Shed).outcome.busiest_host.unwrap().1;
    let mut faults_with_pause = stall();
    faults_with_pause.extend([fault_at(2_500, Fault::Pause(single_node(0))), fault_at(3_500, Fault::Resume(single_node(0)))]);
    faults_with_pause.sort_by_key(|entry| entry.at);
    let busy_time_difference = busy_time(stall()) - busy_time(faults_with_pause);
    assert!(busy_time_difference.abs_diff(SECOND) < 50 * MILLISECOND, "{busy_time_difference}: a paused host does no work");
}

#[test]
fn a_host_that_overflows_again_after_an_early_restart_still_restarts() {
    // The inbox overflows at about 3 s and 4.5 s. The first automatic restart is due between the second overflow and its restart.
    let faults = vec![slow_host(2_000, 10_000), fault_at(3_500, Fault::Restart(single_node(0))), slow_host(6_000, 1_000)];
    let run = run_with_host(faults, OverflowPolicy::Crash { restart_after: Some(5 * SECOND / 2) });
    assert_eq!(run.outcome.overflows, 2);
    assert!(run.replicas[0].is_some());
}

#[test]
fn hosts_with_a_full_inbox_drop_messages_or_crash() {
    // At 100 ms per message, the host cannot handle 30 messages per second.
    let overload_faults = || vec![slow_host(2_000, 10_000), slow_host(6_000, 1_000)];
    let dropping_run = run_with_host(overload_faults(), OverflowPolicy::Shed);
    assert_eq!(dropping_run.outcome.overflows, 0);
    assert!(dropping_run.outcome.ledger.between_replicas().dropped[DropCause::Inbox as usize] > 50);
    let crashing_run = run_with_host(overload_faults(), OverflowPolicy::Crash { restart_after: None });
    assert_eq!(crashing_run.outcome.overflows, 1);
    assert!(crashing_run.replicas[0].is_none());
    let restarting_run = run_with_host(overload_faults(), OverflowPolicy::Crash { restart_after: Some(SECOND / 2) });
    // The inbox fills in about 20 / (30 - 10) s. The host then crashes and restarts half a second later, several times.
    assert!((2..=4).contains(&restarting_run.outcome.overflows), "{}", restarting_run.outcome.overflows);
    assert!(restarting_run.replicas[0].is_some());
    let recoveries = events_of_node(&restarting_run.facts, 0).filter(|(_, event)| matches!(event, Event::Recovered { .. }));
    assert_eq!(recoveries.count() as u32, 1 + restarting_run.outcome.overflows);
}
