//! Tests of triggers, which start a fault when an event occurs: a message, a forced write, or a fact that a node reports.

use super::counter::{
    Counter, CounterOptions, DEFAULT_OPTIONS, Event, Payload, cluster_setup, events_of_node, received, run_checked,
    run_with_faults,
};
use crate::support::{crash, fault_at, single_node};
use quorate_engine::fault::{
    DynamicTarget, Fault, Partition, ScheduledFault, TargetSelector, Trigger, TriggerEvent, UnsyncedTail,
};
use quorate_engine::ledger::Ledger;
use quorate_engine::outcome::RunError;
use quorate_engine::setup::Setup;
use quorate_engine::simulate::Simulation;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

fn trigger(event: TriggerEvent, occurrence: Option<u32>, delay_ms: u64) -> Trigger {
    Trigger { event, nodes: None, occurrence, delay: delay_ms * MILLISECOND }
}

/// A fault that affects the node that fires its trigger.
fn at_triggering_node(trigger: Trigger, fault: Fault) -> ScheduledFault {
    let target = Some(DynamicTarget::single(TargetSelector::TriggeringNode, 0));
    ScheduledFault { trigger: Some(trigger), target, ..fault_at(0, fault) }
}

/// Crashes the node that fires the trigger. The fault's own set of nodes is empty, because the dynamic target supplies the node.
fn crash_on(trigger: Trigger) -> ScheduledFault {
    at_triggering_node(trigger, crash(NodeSet::default()))
}

#[test]
fn facts_trigger_faults_once_or_every_time_and_with_a_delay() {
    let (base, _) = run_with_faults(Vec::new());
    let mut increments = base.iter().filter(|(_, _, event)| matches!(event, Event::Counted(_)));
    // The node that makes the seventh increment of the run crashes immediately, before it sends the new value.
    let (faulty, run) = run_with_faults(vec![crash_on(trigger(TriggerEvent::Fact("counted"), Some(7), 0))]);
    let &(crash_time, crashed_node, _) = increments.nth(6).unwrap();
    let fault_record = &run.outcome.strikes[0];
    assert_eq!((fault_record.times, fault_record.first, fault_record.touched), (1, Some(crash_time), 1));
    assert_eq!(fault_record.planned.fault, Fault::Crash(NodeSet::one(crashed_node), UnsyncedTail::Lost));
    assert!(run.replicas[crashed_node.index()].is_none());
    let is_after_crash = |at, event: &Event| at > crash_time || at == crash_time && matches!(event, Event::Synced(_));
    assert!(!events_of_node(&faulty, crashed_node.0).any(|(at, event)| is_after_crash(at, event)));
    let last_count = events_of_node(&base, crashed_node.0)
        .filter(|(at, event)| *at <= crash_time && matches!(event, Event::Counted(_)))
        .count() as u32;
    assert!(!received(&faulty).any(|receipt| receipt.from == crashed_node.0 && receipt.number >= last_count));
    // With a delay of 30 ms, the node sends the value first.
    let (faulty, run) = run_with_faults(vec![crash_on(trigger(TriggerEvent::Fact("counted"), Some(7), 30))]);
    assert_eq!(run.outcome.strikes[0].first, Some(crash_time + 30 * MILLISECOND));
    assert_eq!(received(&faulty).filter(|receipt| receipt.from == crashed_node.0 && receipt.number == last_count).count(), 3);
    // From 3 s on, node 2 pauses for 10 ms after each increment.
    let after_increment_at_node_2 = |delay_ms, fault| {
        let increment = trigger(TriggerEvent::Fact("counted"), None, delay_ms);
        let trigger = Trigger { nodes: Some(single_node(2)), ..increment };
        ScheduledFault { at: Time(3 * SECOND), ..at_triggering_node(trigger, fault) }
    };
    let pause = after_increment_at_node_2(0, Fault::Pause(NodeSet::default()));
    let resume = after_increment_at_node_2(10, Fault::Resume(NodeSet::default()));
    let (faulty, run) = run_with_faults(vec![pause, resume]);
    let increment_count =
        events_of_node(&faulty, 2).filter(|(at, event)| at.0 >= 3 * SECOND && matches!(event, Event::Counted(_))).count() as u32;
    assert!(increment_count > 50);
    assert_eq!(run.outcome.strikes[0].times, increment_count);
    assert!(run.outcome.strikes[1].times + 1 >= increment_count);
}

#[test]
fn nodes_can_crash_between_two_messages_of_a_handler() {
    // Each value is sent to three nodes, so the eighth message is the second send of the third value.
    let (faulty, run) = run_with_faults(vec![crash_on(trigger(TriggerEvent::Sent("count"), Some(8), 0))]);
    let crashed_node = run.replicas.iter().position(Option::is_none).unwrap() as u32;
    let count_of = |(_, event): (Time, &Event)| if let Event::Counted(number) = event { Some(*number) } else { None };
    let last_count = events_of_node(&faulty, crashed_node).filter_map(count_of).last().unwrap();
    assert_eq!(received(&faulty).filter(|receipt| receipt.from == crashed_node && receipt.number == last_count).count(), 2);
    assert_eq!(run.outcome.strikes[0].times, 1);
}

#[test]
fn nodes_can_crash_during_a_write_or_before_its_notification() {
    for (trigger_event, records) in [(TriggerEvent::SyncStarted, 4), (TriggerEvent::SyncCompleted, 5)] {
        let trigger = Trigger { nodes: Some(single_node(1)), ..trigger(trigger_event, Some(5), 0) };
        let (faulty, _) = run_with_faults(vec![crash_on(trigger), fault_at(8_000, Fault::Restart(single_node(1)))]);
        let events = events_of_node(&faulty, 1).map(|(_, event)| event);
        let recoveries: Vec<_> = events.filter(|event| matches!(event, Event::Recovered { .. })).collect();
        assert_eq!(recoveries, [&Event::Recovered { records: 0 }, &Event::Recovered { records }], "{trigger_event:?}");
        let synced_count =
            events_of_node(&faulty, 1).filter(|(at, event)| at.0 < 8 * SECOND && matches!(event, Event::Synced(_))).count();
        assert_eq!(synced_count, 4, "{trigger_event:?}");
    }
}

#[test]
fn received_messages_trigger_faults_after_they_are_handled() {
    let options = CounterOptions { sends_acks: true, ..DEFAULT_OPTIONS };
    let trigger = Trigger { nodes: Some(single_node(3)), ..trigger(TriggerEvent::Received("count"), Some(2), 0) };
    let run = run_checked(&cluster_setup(4, vec![crash_on(trigger)]), options);
    let (last_time, last_event) = events_of_node(&run.facts, 3).last().unwrap();
    assert!(matches!(last_event, Event::Received { .. }));
    assert_eq!(run.outcome.strikes[0].first, Some(last_time));
    let is_count = |event: &Event| matches!(event, Event::Received { payload: Payload::Count(_), .. });
    assert_eq!(events_of_node(&run.facts, 3).filter(|(_, event)| is_count(event)).count(), 2);
    let is_ack_from_node_3 = |event: &Event| matches!(event, Event::Received { from: NodeId(3), payload: Payload::Ack(_) });
    let ack_count = run.facts.iter().filter(|(.., event)| is_ack_from_node_3(event)).count();
    assert_eq!(ack_count, 2, "node 3 sends its acknowledgements before it crashes");
}

#[test]
fn events_that_never_happen_trigger_no_faults() {
    let (_, run) = run_with_faults(vec![crash_on(trigger(TriggerEvent::Received("ack"), Some(1), 0))]);
    assert!(!run.outcome.strikes[0].was_applied());
    assert!(run.replicas.iter().all(Option::is_some));
}

#[test]
fn a_triggered_fault_that_fails_ends_the_run_at_once() {
    // The 64 groups, the overlap of two of them and the remaining node are one class too many.
    let groups = (0..62).map(single_node).chain([NodeSet::range(62, 64), NodeSet::range(63, 65)]);
    let partition = Fault::Partition(0, Partition::Groups(groups.collect()));
    let fault = ScheduledFault { trigger: Some(trigger(TriggerEvent::Fact("counted"), Some(100), 0)), ..fault_at(0, partition) };
    let mut simulation = Simulation::<Counter, Ledger>::new(&cluster_setup(66, vec![fault]), &DEFAULT_OPTIONS, Vec::new());
    let Err(RunError::PartitionClasses { at, classes: 66 }) = simulation.run() else { panic!("the partition must be rejected") };
    let until_failure = run_checked(&Setup { duration: at.0 + 1, ..cluster_setup(66, Vec::new()) }, DEFAULT_OPTIONS);
    assert!((100..=until_failure.outcome.events).contains(&simulation.events()), "{} events", simulation.events());
}
