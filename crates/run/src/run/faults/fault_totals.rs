//! Determines whether each fault of a run had an effect (and if not, why), and sums the effects by kind of fault.

use quorate_engine::fault::{Fault, ScheduledFault, TargetSelector};
use quorate_engine::id::NodeSetUnion;
use quorate_engine::outcome::FaultRecord;
use quorate_engine::time::Time;
pub use quorate_scenario::plan::faults::ends_another_fault;

/// Whether a planned fault had an effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FaultResult {
    Effective,
    /// The run ended before the fault was due.
    TooLate,
    /// The fault's trigger did not fire, or not often enough, before the run ended.
    NotTriggered,
    /// The fault had no target. Either no node had stated the fact (such as "elected") that selects the target, or the fault
    /// would have ended an earlier fault that never started.
    NoTarget,
    /// The fault was injected, but changed the state of no node.
    NoEffect,
}

impl FaultResult {
    /// Classifies a fault, given the time at which the run ended.
    pub fn of(record: &FaultRecord, ended: Time) -> FaultResult {
        match &record.planned {
            _ if record.was_applied() && record.touched > 0 => FaultResult::Effective,
            _ if record.was_applied() => FaultResult::NoEffect,
            ScheduledFault { at, .. } if *at >= ended => FaultResult::TooLate,
            ScheduledFault { trigger: Some(_), .. } => FaultResult::NotTriggered,
            ScheduledFault { target: Some(_), .. } => FaultResult::NoTarget,
            _ => FaultResult::TooLate,
        }
    }

    /// Explains why the fault had no effect. Returns `None` if the fault was effective.
    pub fn reason(self, scheduled: &ScheduledFault) -> Option<String> {
        Some(match self {
            FaultResult::Effective => return None,
            FaultResult::TooLate => "the run had already ended".to_string(),
            FaultResult::NotTriggered => "its trigger did not fire".to_string(),
            FaultResult::NoTarget => match scheduled.target.as_ref().map(|target| target.selector) {
                Some(TargetSelector::LastToState(fact)) => format!("no node had stated \"{fact}\""),
                _ => "there was no such node".to_string(),
            },
            FaultResult::NoEffect => match scheduled.fault {
                Fault::Heal(_) => "no partition was active".to_string(),
                Fault::Mend(_) => "no degradation was active".to_string(),
                Fault::Partition(..) | Fault::Degrade(..) => "no node was on the other side".to_string(),
                _ => "it changed no node's state".to_string(),
            },
        })
    }
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct FaultTotals {
    pub planned: u64,
    pub without_effect: u64,
    pub injections: u64,
    /// Times of the first injection and of the last recorded injection.
    pub first: Option<Time>,
    pub last: Option<Time>,
    /// The number of nodes changed, summed over all injections. For the end of a partition or link degradation, the number of
    /// faults ended.
    pub changed_count: u64,
    pub changed_nodes: NodeSetUnion,
    pub messages_lost: u64,
    pub messages_changed: u64,
    pub records_lost: u64,
}

impl FaultTotals {
    pub fn add(&mut self, record: &FaultRecord, ended: Time) {
        self.merge(&FaultTotals {
            planned: 1,
            without_effect: u64::from(FaultResult::of(record, ended) != FaultResult::Effective),
            injections: u64::from(record.times),
            first: record.first,
            last: record.instants.last().map(|(at, _)| *at),
            changed_count: record.touched,
            changed_nodes: record.changed_nodes.clone(),
            messages_lost: record.messages_lost,
            messages_changed: record.messages_changed,
            records_lost: record.records_lost,
        });
    }

    pub fn merge(&mut self, other: &FaultTotals) {
        self.planned += other.planned;
        self.without_effect += other.without_effect;
        self.injections += other.injections;
        self.first = [self.first, other.first].into_iter().flatten().min();
        self.last = self.last.max(other.last);
        self.changed_count += other.changed_count;
        self.changed_nodes.add(&other.changed_nodes.nodes());
        self.messages_lost += other.messages_lost;
        self.messages_changed += other.messages_changed;
        self.records_lost += other.records_lost;
    }
}

/// Sums the records by kind of fault, with the kinds in order of first appearance.
pub fn totals_by_kind<'a>(records: impl IntoIterator<Item = &'a FaultRecord>, ended: Time) -> Vec<(&'static str, FaultTotals)> {
    let mut kinds: Vec<(&'static str, FaultTotals)> = Vec::new();
    for record in records {
        // Restoring normal speed has the same fault name as slowing down, but must not count as a slowdown.
        if matches!(record.planned.fault, Fault::Slow(..) | Fault::SlowDisk(..)) && ends_another_fault(&record.planned.fault) {
            continue;
        }
        let name = record.planned.fault.name();
        let index = kinds.iter().position(|(kind, _)| *kind == name).unwrap_or_else(|| {
            kinds.push((name, FaultTotals::default()));
            kinds.len() - 1
        });
        kinds[index].1.add(record, ended);
    }
    kinds
}
