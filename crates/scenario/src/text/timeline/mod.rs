//! Turns the entries of `[[faults]]` into the engine's timeline. Adds an ending fault for each entry with a duration, and rejects
//! faults that are impossible at their time, such as restarting a running node. Among simultaneous events, ends come first,
//! followed by starts in file order. Crashes may overlap: a node restarts when the last of them ends.
//!
//! The time of a triggered fault is unknown in advance. The timeline lists such a fault, and then its end, at the time when the
//! trigger is armed. Later faults are not validated against its effects.

mod overlaps;
mod ranges;
mod validator;

use super::error::{ParseResult, Problems};
use super::faults::ParsedFault;
use crate::plan::{FaultAction, FaultEntry, FaultRanges, Flapping, TimelineEvent};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::setup::{DiskGroup, HostGroup, OverflowPolicy};
use quorate_engine::time::Nanos;
use validator::TimelineValidator;

/// The parts of the scenario that the timeline depends on.
pub(crate) struct TimelineContext<'a> {
    pub(crate) nodes: u32,
    pub(crate) has_clients: bool,
    pub(crate) hosts: &'a [HostGroup],
    pub(crate) disks: &'a [DiskGroup],
}

/// Maximum number of timeline events. The start and the end of a fault count separately.
const TIMELINE_LENGTH_MAX: usize = 1_000_000;

/// Builds the timeline, sorted by time.
pub(crate) fn build_timeline(
    entries: &[ParsedFault<'_>],
    context: &TimelineContext<'_>,
    problems: &mut Problems,
) -> (Vec<ScheduledFault>, Option<FaultRanges>) {
    let events = collect_events(entries);
    problems.record(ranges::require_fixed_order(entries, &events));
    let entries_by_start: Vec<&ParsedFault<'_>> =
        events.iter().filter(|event| event.is_start).map(|event| &entries[event.entry_index]).collect();
    let mut validator = TimelineValidator::new(&entries_by_start, context);
    // Nodes can stop without a fault: a host may crash when its inbox overflows, and most protocols halt when the disk is full.
    let disks_can_fill = context.disks.iter().any(|disks| disks.capacity_bytes.is_some());
    if disks_can_fill || context.hosts.iter().any(|hosts| hosts.overflow != OverflowPolicy::Shed) {
        validator.allow_unplanned_stops();
    }
    let mut scheduled = Vec::new();
    for event in events {
        let faults = faults_for_event(&mut validator, entries, event);
        scheduled.extend(problems.record(faults).unwrap_or_default().into_iter().map(|fault| (fault, event)));
        if scheduled.len() > TIMELINE_LENGTH_MAX {
            let message = format!("too many faults up to this entry; write at most {TIMELINE_LENGTH_MAX} starts and ends");
            problems.add(entries[event.entry_index].action_value.problem(message));
            break;
        }
    }
    scheduled.compact_sort_by_key(|(fault, _)| fault.at);
    let (timeline, origins) = scheduled.into_iter().unzip();
    let widths = entries.iter().map(|parsed| parsed.range_width).enumerate();
    let widths: ChunkMap<usize, Nanos> = widths.filter(|(_, width)| *width > 0).collect();
    (timeline, (!widths.is_empty()).then_some(FaultRanges { widths, origins }))
}

/// Returns the starts and ends of all entries in timeline order. A triggered entry has no end event, because its time is unknown.
fn collect_events(entries: &[ParsedFault<'_>]) -> Vec<TimelineEvent> {
    let mut events = Vec::with_capacity(entries.len());
    for (index, parsed) in entries.iter().enumerate() {
        events.push(TimelineEvent { at: parsed.entry.at, is_start: true, entry_index: index });
        if let Some(duration) = parsed.entry.duration.filter(|_| parsed.entry.trigger.is_none()) {
            events.push(TimelineEvent { at: parsed.entry.at + duration, is_start: false, entry_index: index });
        }
    }
    events.compact_sort();
    events
}

/// Validates the event and returns its faults for the engine. The start of a flapping partition also yields all later cycles.
fn faults_for_event<'a>(
    validator: &mut TimelineValidator<'a>,
    entries: &'a [ParsedFault<'_>],
    event: TimelineEvent,
) -> ParseResult<Vec<ScheduledFault>> {
    let parsed = &entries[event.entry_index];
    let entry = &parsed.entry;
    let without_delay = |faults: Vec<Fault>| faults.into_iter().map(|fault| (0, fault)).collect::<Vec<_>>();
    let faults = match entry.trigger {
        _ if !event.is_start => without_delay(validator.end_fault(event.entry_index, parsed)?),
        None => with_flapping(entry, without_delay(validator.apply(event.entry_index, parsed)?)),
        Some(_) => {
            let faults = validator.apply_triggered(parsed, possible_ends(entries, entry))?;
            let ends: Vec<_> = faults.iter().filter_map(|fault| Some((entry.duration?, ending_fault(fault)?))).collect();
            let mut faults = with_flapping(entry, without_delay(faults));
            if is_active_at_end(entry) {
                faults.extend(ends);
            }
            faults
        }
    };
    Ok(faults.into_iter().map(|(delay, fault)| schedule_fault(event, entry, delay, fault)).collect())
}

/// Schedules `fault` at `delay` after the event or, for a triggered entry, at `delay` after the triggered fault starts.
fn schedule_fault(event: TimelineEvent, entry: &FaultEntry, delay: Nanos, fault: Fault) -> ScheduledFault {
    let target = entry.target.clone();
    match &entry.trigger {
        None => ScheduledFault { at: event.at + delay, trigger: None, target, fault },
        Some(trigger) => {
            let mut trigger = trigger.clone();
            trigger.delay += delay;
            ScheduledFault { at: event.at, trigger: Some(trigger), target, fault }
        }
    }
}

/// For a triggered `heal` or `mend`, returns the ending fault of every partition or degradation in the scenario, since any of
/// them may be active when the trigger fires.
fn possible_ends(entries: &[ParsedFault<'_>], entry: &FaultEntry) -> Vec<Fault> {
    let ends = entries.iter().filter_map(|parsed| match (&entry.action, &parsed.entry.action) {
        (FaultAction::HealAll, FaultAction::Single(fault @ Fault::Partition(..)))
        | (FaultAction::MendAll, FaultAction::Single(fault @ Fault::Degrade(..))) => ending_fault(fault),
        _ => None,
    });
    ends.collect()
}

/// Returns the fault that undoes `fault`, or `None` if no such fault exists.
pub fn ending_fault(fault: &Fault) -> Option<Fault> {
    Some(match fault {
        Fault::Partition(number, _) => Fault::Heal(*number),
        Fault::Degrade(number, _) => Fault::Mend(*number),
        Fault::Crash(nodes, _) => Fault::Restart(nodes.clone()),
        Fault::Pause(nodes) => Fault::Resume(nodes.clone()),
        Fault::Leave(nodes) => Fault::Join(nodes.clone()),
        Fault::Slow(nodes, _) => Fault::Slow(nodes.clone(), NORMAL_SPEED),
        Fault::SlowDisk(nodes, _) => Fault::SlowDisk(nodes.clone(), NORMAL_SPEED),
        Fault::FullDisk(nodes) => Fault::RoomOnDisk(nodes.clone()),
        Fault::Byzantine(nodes, _) => Fault::Honest(nodes.clone()),
        Fault::Drift(nodes, _) => Fault::UsualDrift(nodes.clone()),
        _ => return None,
    })
}

/// The slowdown factor that restores normal speed: 1, in thousandths.
const NORMAL_SPEED: u32 = 1_000;

/// Adds the repeated heals and partitions of a flapping entry. Each fault is paired with its delay from the entry's start.
fn with_flapping(entry: &FaultEntry, mut faults: Vec<(Nanos, Fault)>) -> Vec<(Nanos, Fault)> {
    let (Some(Flapping { down, up }), Some(duration), [(_, partition)]) = (entry.flapping, entry.duration, &faults[..]) else {
        return faults;
    };
    let (partition, heal) = (partition.clone(), ending_fault(partition));
    let mut delay = down;
    while delay < duration {
        faults.extend(heal.clone().map(|heal| (delay, heal)));
        delay = delay.saturating_add(up);
        if delay < duration {
            faults.push((delay, partition.clone()));
        }
        delay = delay.saturating_add(down);
    }
    faults
}

/// Whether the fault is still in effect when its duration expires. This is false only for a flapping partition that ends in its
/// `up` phase.
fn is_active_at_end(entry: &FaultEntry) -> bool {
    let (Some(Flapping { down, up }), Some(duration)) = (entry.flapping, entry.duration) else { return true };
    let phase = duration % down.saturating_add(up);
    0 < phase && phase <= down
}
