//! Reconstructs the life of each obligation. The disks say what happened, and the engine's true times of facts say when.

use super::history::{Entry, Event};
use super::message::{Fact, Id, Record};
use super::node::Node;
use quorate::prelude::*;
use quorate_engine::time::MICROSECOND;

const MILLION: u128 = 1_000_000;
/// Covers the rounding of clocks.
const ALLOWANCE_MIN: Nanos = MICROSECOND;

pub(super) struct Timeline {
    pub id: Id,
    scheduled: Time,
    pub due: Time,
    pub assignments: Vec<(Time, NodeId)>,
    /// The time of the first effect that became durable.
    pub done: Option<Time>,
    pub last_effect: Option<Time>,
    pub effect_count: u32,
    pub escalated: Option<Time>,
    pub is_escalation_received: bool,
    is_durable: bool,
    drift_ppm: u32,
}

impl Timeline {
    /// The obligations on the registry's disk.
    pub(super) fn all_of(run: &RunView<'_, Node>) -> Vec<Timeline> {
        let mut timelines: ChunkMap<Id, Timeline> = ChunkMap::new();
        // If a crash loses a record, its fact occurs again, and the later one counts.
        for &(at, node, ref fact) in run.facts {
            let (Fact::Scheduled { id, .. } | Fact::Assigned { id } | Fact::TookEffect { id, .. } | Fact::Escalated { id }) =
                *fact;
            match (fact, timelines.get_mut(&id)) {
                (Fact::Scheduled { wait, .. }, _) => {
                    timelines.insert(id, Timeline::new(id, at, wait.nanos(), run.options.drift_ppm));
                }
                (Fact::Assigned { .. }, Some(timeline)) => timeline.assignments.push((at, node)),
                (Fact::TookEffect { is_repeat, .. }, Some(timeline)) => {
                    timeline.last_effect = Some(at);
                    if !is_repeat {
                        timeline.done = Some(at);
                    }
                }
                (Fact::Escalated { .. }, Some(timeline)) => timeline.escalated = Some(at),
                _ => {}
            }
        }
        for (_, record) in &run.monitor.0 {
            let (Record::Entry(Entry { id, .. }) | Record::Effect(id) | Record::Escalation(id)) = record;
            let Some(timeline) = timelines.get_mut(id) else { continue };
            match record {
                Record::Entry(entry) => timeline.is_durable |= matches!(entry.event, Event::Scheduled { .. }),
                Record::Effect(_) => timeline.effect_count += 1,
                Record::Escalation(_) => timeline.is_escalation_received = true,
            }
        }
        let durable = timelines.into_values().filter(|timeline| timeline.is_durable);
        durable.map(|timeline| Timeline { done: timeline.done.filter(|_| timeline.effect_count > 0), ..timeline }).collect()
    }

    fn new(id: Id, scheduled: Time, wait: Nanos, drift_ppm: u32) -> Timeline {
        Timeline {
            id,
            scheduled,
            due: scheduled + wait,
            assignments: Vec::new(),
            done: None,
            last_effect: None,
            effect_count: 0,
            escalated: None,
            is_escalation_received: false,
            is_durable: false,
            drift_ppm,
        }
    }

    /// Whether `first` precedes `second` by more than drifting clocks explain.
    pub(super) fn clearly_precedes(&self, first: Time, second: Time) -> bool {
        let allowance = u128::from(second.since(self.scheduled)) * u128::from(self.drift_ppm) / MILLION;
        second.since(first) > allowance as Nanos + ALLOWANCE_MIN
    }

    /// Whether the grace period ended before the work was done, and before the run `ended`.
    pub(super) fn is_missed(&self, grace: Nanos, ended: Time) -> bool {
        self.clearly_precedes(self.due + grace, self.done.unwrap_or(ended))
    }
}
