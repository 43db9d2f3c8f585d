//! Merges the members' reports with the crashes and pauses that the engine applied.

use super::Name;
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::{FaultRecord, Outcome};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    /// The node restarts, or joins after the start of the run.
    Start(Name),
    Stop,
    Pause,
    Resume,
    /// The node's own probe of the member has failed.
    Suspect(Name),
    /// The node convicts this incarnation of the member, after a suspicion or because another node did.
    Convict(Name, u32),
    /// The node convicts the member at its first suspicion.
    SuspectAndConvict(Name),
    List(Name),
}

/// Each application of a fault that had an effect, in the order of time.
pub(super) fn applied_faults(outcome: &Outcome, node_count: u32) -> Vec<(Time, Fault, &FaultRecord)> {
    let mut faults = Vec::new();
    for record in outcome.strikes.iter().filter(|record| record.touched > 0) {
        faults.extend(record.instants.iter().map(|&(at, target)| (at, record.fault_at(target, node_count), record)));
    }
    // Within an instant, a timed fault may trigger another one, but not the reverse.
    faults.compact_sort_by_key(|(at, _, record)| (*at, record.planned.trigger.is_some()));
    faults
}

/// At equal times the reported `events` come first, because they may trigger faults.
pub(super) fn merge(mut events: Vec<(Time, NodeId, Event)>, outcome: &Outcome, node_count: u32) -> Vec<(Time, NodeId, Event)> {
    for (at, fault, _) in applied_faults(outcome, node_count) {
        let (nodes, event) = match fault {
            Fault::Crash(nodes, _) | Fault::Leave(nodes) => (nodes, Event::Stop),
            Fault::Pause(nodes) => (nodes, Event::Pause),
            Fault::Resume(nodes) => (nodes, Event::Resume),
            _ => continue,
        };
        events.extend(nodes.iter().map(|node| (at, node, event)));
    }
    events.compact_sort_by_key(|(at, ..)| *at);
    events
}
