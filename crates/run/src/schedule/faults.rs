//! Converts the random faults drawn by a nemesis (the fault injector) to `[[faults]]` entries. The engine represents the start
//! and the end of a fault as two events, which this module pairs into one entry with a duration.

use quorate_engine::collections::CompactSort;
use quorate_engine::fault::{Fault, ScheduledFault, TargetSelector};
use quorate_engine::id::NodeSet;
use quorate_engine::outcome::{FaultRecord, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::time::Time;
use quorate_scenario::plan::{FaultAction, FaultEntry, Plan, is_of_machine};
use quorate_scenario::text::ending_fault;
use std::mem::discriminant;

/// Returns the faults that the plan's nemesis drew in the run with this seed, as `[[faults]]` entries.
pub fn to_entries(plan: &Plan, seed: u64, outcome: &Outcome) -> Vec<FaultEntry> {
    let setup = plan.setup(seed);
    // The faults of the preset and of triggered patterns depend on the protocol, so only the outcome has them.
    let as_drawn = |record: &FaultRecord| {
        let fault = record.template.as_ref().unwrap_or(&record.planned.fault).clone();
        ScheduledFault { fault, ..record.planned.clone() }
    };
    // A branch may cancel a strike, or a part of one.
    let is_cancelled =
        |record: &FaultRecord| record.planned.trigger.is_some() && record.times == 0 && !plan.branches().is_empty();
    let added = outcome.strikes.iter().skip(setup.faults.len()).filter(|record| !is_cancelled(record)).map(as_drawn);
    let (triggered, preset): (Vec<_>, Vec<_>) = added.partition(|fault| fault.trigger.is_some());
    let timed = [plan.nemesis_faults(seed, plan.branches()), preset].into_iter().flat_map(|faults| timed_entries(faults, &setup));
    let departures = final_departures(&setup);
    let timed = timed.filter(|entry| can_find_target(entry, plan));
    let timed = timed.filter_map(|entry| without_departed_nodes(entry, &departures));
    timed.chain(triggered.as_chunks().0.iter().map(|[start, end]| triggered_entry(start, end))).collect()
}

/// The preset draws from the facts of the actor, of which a protocol may lack some. A scenario may not name those.
fn can_find_target(entry: &FaultEntry, plan: &Plan) -> bool {
    match entry.target.as_ref().map(|target| target.selector) {
        Some(TargetSelector::LastToState(name)) => plan.protocol.facts.iter().any(|fact| fact.name == name),
        Some(TargetSelector::TriggeringNode) | None => true,
    }
}

/// The nodes that leave at a fixed time and never join again, with those times.
fn final_departures(setup: &Setup) -> Vec<(Time, NodeSet)> {
    let mut timed: Vec<_> = setup.faults.iter().filter(|scheduled| scheduled.trigger.is_none()).collect();
    timed.compact_sort_by_key(|scheduled| scheduled.at);
    let (mut returning, mut departures) = (NodeSet::default(), Vec::new());
    for ScheduledFault { at, fault, .. } in timed.into_iter().rev() {
        match fault {
            Fault::Join(nodes) => returning = returning.union(nodes),
            Fault::Leave(nodes) => departures.push((*at, nodes.without(&returning))),
            _ => {}
        }
    }
    departures.retain(|(_, nodes)| !nodes.is_empty());
    departures
}

/// A fault cannot affect a node that has left for good, and a scenario may not name one. `None` if no other node remains.
fn without_departed_nodes(mut entry: FaultEntry, departures: &[(Time, NodeSet)]) -> Option<FaultEntry> {
    if let FaultAction::Single(fault) = &mut entry.action
        && is_of_machine(fault)
        && entry.target.is_none()
        && let Some(nodes) = fault.affected_nodes_mut()
    {
        for (_, departed) in departures.iter().filter(|(at, _)| *at <= entry.at) {
            *nodes = nodes.without(departed);
        }
        if nodes.is_empty() {
            return None;
        }
    }
    Some(entry)
}

fn triggered_entry(start: &ScheduledFault, end: &ScheduledFault) -> FaultEntry {
    let duration = end.trigger.as_ref().zip(start.trigger.as_ref()).map(|(end, start)| end.delay - start.delay);
    let ScheduledFault { at, trigger, target, fault } = start.clone();
    FaultEntry { at, trigger, duration, target, flapping: None, action: FaultAction::Single(fault) }
}

fn timed_entries(faults: Vec<ScheduledFault>, setup: &Setup) -> Vec<FaultEntry> {
    let mut entries: Vec<PairedFault> = Vec::new();
    for (event_index, scheduled) in faults.into_iter().enumerate() {
        let ScheduledFault { at, target, mut fault, .. } = scheduled;
        // A nemesis ends a drift by setting the clock's original drift again. Recognise that as the end of a fault.
        if let Fault::Drift(nodes, ppb) = &fault
            && nodes.iter().all(|node| setup.usual_drift(node) == *ppb)
        {
            fault = Fault::UsualDrift(nodes.clone());
        }
        let number = target.as_ref().map(|target| target.number);
        if !close_entries(&mut entries, at, &fault, number, event_index) {
            let entry =
                FaultEntry { at, trigger: None, duration: None, target, flapping: None, action: FaultAction::Single(fault) };
            entries.push(PairedFault { entry, target_number: number, end_index: event_index });
        }
    }
    // Faults that end at the same instant do so in entry order, so sort by end event to preserve the original order.
    entries.compact_sort_by_key(|paired| paired.end_index);
    entries.into_iter().map(|paired| paired.entry).collect()
}

struct PairedFault {
    entry: FaultEntry,
    /// Faults with the same number affect the same dynamic target: a node, such as the leader, that is looked up at run time.
    target_number: Option<u32>,
    /// Index of the event that ends the fault, or of its start event while no end is known.
    end_index: usize,
}

/// Sets the duration of the open entries that the event `end` terminates, latest entry first. An entry is split if `end` covers
/// only some of its nodes. Returns whether `end` matched the kind of any open entry.
fn close_entries(entries: &mut Vec<PairedFault>, at: Time, end: &Fault, target_number: Option<u32>, event_index: usize) -> bool {
    let mut remaining_nodes = end.affected_nodes().cloned().unwrap_or_default();
    let mut has_matched = false;
    for index in (0..entries.len()).rev() {
        let PairedFault { entry, target_number: entry_target_number, .. } = &mut entries[index];
        let FaultAction::Single(fault) = &mut entry.action else { continue };
        let Some(expected_end) =
            ending_fault(fault).filter(|_| entry.duration.is_none() && *entry_target_number == target_number)
        else {
            continue;
        };
        if discriminant(&expected_end) != discriminant(end) || slowdown_factor(&expected_end) != slowdown_factor(end) {
            continue;
        }
        let duration = Some(at.since(entry.at));
        let ends_whole_entry = match (&expected_end, end) {
            (Fault::Heal(entry_id), Fault::Heal(ended)) | (Fault::Mend(entry_id), Fault::Mend(ended)) if entry_id != ended => {
                continue;
            }
            (Fault::Heal(_) | Fault::Mend(_), _) => true,
            _ => target_number.is_some(),
        };
        has_matched = true;
        if ends_whole_entry {
            entry.duration = duration;
            entries[index].end_index = event_index;
            return true;
        }
        let nodes = fault.affected_nodes_mut().expect("every fault except partitions and degradations has a node set");
        let still_affected = nodes.without(&remaining_nodes);
        let ended = nodes.without(&still_affected);
        if ended.is_empty() {
            continue;
        }
        remaining_nodes = remaining_nodes.without(&ended);
        *nodes = ended;
        let mut open_entry = entry.clone();
        entry.duration = duration;
        let previous_end_index = std::mem::replace(&mut entries[index].end_index, event_index);
        if !still_affected.is_empty() {
            if let FaultAction::Single(fault) = &mut open_entry.action {
                *fault.affected_nodes_mut().expect("the entry was cloned from one with a node set") = still_affected;
            }
            entries.insert(index, PairedFault { entry: open_entry, target_number, end_index: previous_end_index });
        }
        if remaining_nodes.is_empty() {
            return true;
        }
    }
    has_matched
}

/// The slowdown factor of a host or disk fault. Start and end use the same `Fault` variant, and only the factor tells them apart.
fn slowdown_factor(fault: &Fault) -> Option<u32> {
    match fault {
        Fault::Slow(_, factor) | Fault::SlowDisk(_, factor) => Some(*factor),
        _ => None,
    }
}
