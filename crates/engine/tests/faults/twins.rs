//! Tests of the behaviour `twins`. Both copies of node 1 count at their own pace, so their messages tell them apart.

use super::counter::{Counter, DEFAULT_OPTIONS, assert_same_except, cluster_setup, is_received_from, run_with_faults};
use crate::support::{crash, fault_at, single_node};
use quorate_engine::fault::{Behaviour, Fault, ScheduledFault};
use quorate_engine::time::MILLISECOND;
use quorate_engine::trace::{Trace, TraceEventKind, TraceSelection};
use quorate_engine::*;
use std::collections::{BTreeMap, BTreeSet};

const PERIOD_MS: u64 = 1_000;

fn twins_from(at_ms: u64, nodes: NodeSet) -> ScheduledFault {
    fault_at(at_ms, Fault::Byzantine(nodes, Behaviour::Twins(PERIOD_MS * MILLISECOND)))
}

/// Traces a run, and checks that a replay and the untraced run agree with it.
fn trace_checked(faults: Vec<ScheduledFault>) -> Trace {
    let (setup, digest) = (cluster_setup(4, faults.clone()), run_with_faults(faults).1.outcome.digest);
    let no_requests = Vec::new().into();
    let (run, trace) =
        erased::trace::<Counter>(&setup, &DEFAULT_OPTIONS, no_requests, TraceSelection::default(), &|_| Vec::new()).unwrap();
    assert_eq!(run.outcome.digest, digest);
    trace
}

/// The (time in ms, text) of the facts of one copy of node 1 that start with `prefix`.
fn facts_of<'t>(trace: &'t Trace, is_twin: bool, prefix: &str) -> Vec<(u64, &'t str)> {
    let events = trace.events.iter().filter(|event| event.node.0 == 1 && trace.is_by_twin(event) == is_twin);
    let facts = events.filter(|event| matches!(event.kind, TraceEventKind::Fact(_)) && trace.text(event).starts_with(prefix));
    facts.map(|event| (event.at.0 / MILLISECOND, trace.text(event))).collect()
}

#[test]
fn twins_affect_only_the_messages_of_their_node() {
    let (base, _) = run_with_faults(Vec::new());
    let (faulty, run) = run_with_faults(vec![twins_from(2_000, single_node(1))]);
    assert_same_except(&base, &faulty, |fact| fact.1.0 == 1 || is_received_from(fact, 1));
    assert_eq!(run.outcome.faulty, [NodeId(1)]);
}

#[test]
fn each_peer_talks_to_one_copy_or_both_for_a_period() {
    let trace = trace_checked(vec![twins_from(2_000, single_node(1))]);
    let (mut senders, mut receivers) = (BTreeMap::<_, [bool; 2]>::new(), BTreeMap::new());
    for event in trace.events.iter().filter(|event| event.node.0 == 1 && event.at.0 > 2_000 * MILLISECOND) {
        let period = event.at.0 / MILLISECOND / PERIOD_MS;
        match event.kind {
            TraceEventKind::Send { to, .. } => {
                senders.entry((period, to)).or_default()[usize::from(trace.is_by_twin(event))] = true
            }
            TraceEventKind::Receive { message, from, .. } => {
                let copies = trace.receiving_copies(message);
                assert_eq!(*receivers.entry((period, from)).or_insert(copies), copies, "the side of {from} in period {period}");
            }
            _ => {}
        }
    }
    assert_eq!(senders, receivers, "a peer hears the copies that hear it");
    assert_eq!(senders.into_values().collect::<BTreeSet<_>>(), BTreeSet::from([[false, true], [true, false], [true, true]]));
}

#[test]
fn among_twinned_nodes_each_copy_talks_to_its_like() {
    let trace = trace_checked(vec![twins_from(0, NodeSet::range(0, 2))]);
    let is_from_node_0 = |kind| matches!(kind, TraceEventKind::Receive { from: NodeId(0), .. });
    let receipts: Vec<_> = trace.events.iter().filter(|event| event.node.0 == 1 && is_from_node_0(event.kind)).collect();
    // Equal messages of the two copies may swap receivers, so compare the contents.
    for is_twin in [false, true] {
        let own = receipts.iter().filter(|event| trace.is_by_twin(event) == is_twin);
        let contents: Vec<&str> = own.map(|event| trace.text(&trace.events[event.cause.unwrap() as usize])).collect();
        let expected: Vec<String> = (1..=contents.len()).map(|count| format!("Count({count})")).collect();
        assert!(contents.len() > 80);
        assert_eq!(contents, expected);
    }
}

#[test]
fn both_copies_pause_crash_and_recover_from_their_own_logs() {
    let node = || single_node(1);
    let trace = trace_checked(vec![
        twins_from(1_000, node()),
        fault_at(3_000, Fault::Pause(node())),
        fault_at(4_000, Fault::Resume(node())),
        fault_at(6_000, crash(node())),
        fault_at(7_000, Fault::Restart(node())),
        fault_at(9_000, Fault::Honest(node())),
    ]);
    for is_twin in [false, true] {
        let counted = facts_of(&trace, is_twin, "Counted");
        let counts_within = |from: u64, until: u64| counted.iter().any(|(at_ms, _)| (from..until).contains(at_ms));
        let activity = [(3_000, 4_000), (4_000, 6_000), (6_000, 7_000), (7_000, 9_000), (9_000, 10_000)];
        assert_eq!(activity.map(|(from, until)| counts_within(from, until)), [false, true, false, true, !is_twin]);
        let (_, last_count) = counted.iter().rfind(|(at_ms, _)| *at_ms < 6_000).unwrap();
        let recovered = format!("Recovered {{ records: {} }}", last_count.trim_matches(|c: char| !c.is_ascii_digit()));
        assert_eq!(facts_of(&trace, is_twin, "Recovered").last(), Some(&(7_000, &*recovered)));
    }
}

#[test]
fn a_node_that_is_down_gets_its_twin_when_it_restarts() {
    let faults = vec![
        fault_at(1_000, crash(single_node(1))),
        twins_from(2_000, single_node(1)),
        fault_at(3_000, Fault::Restart(single_node(1))),
    ];
    let trace = trace_checked(faults);
    assert_eq!(facts_of(&trace, true, "Recovered"), facts_of(&trace, false, "Recovered")[1..]);
}
