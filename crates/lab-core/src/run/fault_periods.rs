//! Finds the periods in which each kind of fault was active.

use super::sides::applied_faults;
use crate::report::fault_totals::ends_another_fault;
use quorate_engine::fault::Fault;
use quorate_engine::id::NodeSet;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::Time;

/// For each kind of fault, the periods in which it was active.
pub(crate) type FaultPeriods = Vec<(&'static str, Vec<(Time, Time)>)>;

struct ActiveFaults {
    kind: &'static str,
    since: Time,
    /// The affected nodes. This is empty for partitions and degradations, which are tracked by ID in `fault_ids` instead.
    nodes: NodeSet,
    fault_ids: Vec<u32>,
}

/// Returns the active periods of each kind of fault, with the kinds in order of first appearance.
pub(crate) fn fault_periods(outcome: &Outcome, nodes: u32) -> FaultPeriods {
    fault_periods_until(outcome, nodes, outcome.ended)
}

/// Like [`fault_periods`]. A fault that is never repaired lasts until `end`.
pub(crate) fn fault_periods_until(outcome: &Outcome, nodes: u32, end: Time) -> FaultPeriods {
    let mut periods = FaultPeriods::new();
    let mut active: Vec<ActiveFaults> = Vec::new();
    for (at, fault) in &applied_faults(nodes, outcome, |_| true) {
        let fault_id = match fault {
            Fault::Partition(fault_id, _) | Fault::Heal(fault_id) | Fault::Degrade(fault_id, _) | Fault::Mend(fault_id) => {
                Some(*fault_id)
            }
            _ => None,
        };
        let affected = fault.affected_nodes().cloned().unwrap_or_default();
        if let Some(kind) = ended_kind(fault) {
            let Some(index) = active.iter().position(|faults| faults.kind == kind) else { continue };
            active[index].nodes = active[index].nodes.without(&affected);
            active[index].fault_ids.retain(|other| Some(*other) != fault_id);
            if active[index].nodes.is_empty() && active[index].fault_ids.is_empty() {
                add_period(&mut periods, kind, active.remove(index).since, *at);
            }
            continue;
        }
        if active.iter().all(|faults| faults.kind != fault.name()) {
            add_period(&mut periods, fault.name(), *at, *at);
        }
        if !is_persistent(fault) {
            continue;
        }
        let index = active.iter().position(|faults| faults.kind == fault.name()).unwrap_or_else(|| {
            active.push(ActiveFaults { kind: fault.name(), since: *at, nodes: NodeSet::default(), fault_ids: Vec::new() });
            active.len() - 1
        });
        active[index].nodes = active[index].nodes.union(&affected);
        active[index].fault_ids.extend(fault_id);
    }
    active.iter().for_each(|faults| add_period(&mut periods, faults.kind, faults.since, end));
    periods
}

/// Adds a period, merging it into the previous period of the same kind if they overlap.
fn add_period(periods: &mut FaultPeriods, kind: &'static str, from: Time, to: Time) {
    let Some((_, existing)) = periods.iter_mut().find(|(name, _)| *name == kind) else {
        return periods.push((kind, vec![(from, to)]));
    };
    match existing.last_mut() {
        Some(last) if from <= last.1 => last.1 = last.1.max(to),
        _ => existing.push((from, to)),
    }
}

/// Whether the fault stays active until another event ends it.
fn is_persistent(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Partition(..)
            | Fault::Crash(..)
            | Fault::Pause(_)
            | Fault::Leave(_)
            | Fault::Slow(..)
            | Fault::Degrade(..)
            | Fault::SlowDisk(..)
            | Fault::FullDisk(_)
            | Fault::Byzantine(..)
            | Fault::Drift(..)
    )
}

/// If `fault` is a repair, such as a restart, returns the name of the kind of fault that it ends.
fn ended_kind(fault: &Fault) -> Option<&'static str> {
    Some(match fault {
        Fault::Join(_) => "leave",
        fault if !ends_another_fault(fault) => return None,
        Fault::Heal(_) => "partition",
        Fault::Restart(_) => "crash",
        Fault::Resume(_) => "pause",
        Fault::Mend(_) => "degrade",
        Fault::RoomOnDisk(_) => "full-disk",
        Fault::Honest(_) => "byzantine",
        Fault::UsualDrift(_) => "drift",
        // The remaining repairs, such as the end of a slowdown, have the same name as the fault that they end.
        other => other.name(),
    })
}
