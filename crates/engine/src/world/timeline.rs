//! The timeline holds the external events of a run: faults, network changes and planned operations. Most are known at the start;
//! triggers, inbox overflows and rerouting add more during the run.

use super::states::Probe;
use crate::base::collections::{ChunkMap, CompactSort};
use crate::base::id::{NodeId, OpId};
use crate::base::time::Time;
use crate::config::named_steps::StepAction;
use crate::config::setup::{PlannedOperation, Setup};

/// An external event. The `usize` fields are indices into the setup's lists of branches, network changes and faults.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum TimelineEvent {
    /// Declared first, so that it precedes all other events of its instant.
    Branch(usize),
    NetworkChange(usize),
    Fault(usize),
    /// The fault with this index, triggered by this node.
    TriggeredFault(usize, NodeId),
    /// Restarts a host that crashed on a full inbox, unless its incarnation (crash count) has changed since.
    HostRestart(NodeId, u16),
    InvokeOperation(OpId),
    /// An index into the named steps.
    FireTimer(usize),
    /// Routing learns of the oldest change of faults that it does not know yet.
    Reroute,
}

/// The events known at the start of a run: faults without triggers, planned operations, network changes and branches.
pub(super) fn planned_events<R>(run: &Setup, operations: &[PlannedOperation<R>]) -> Vec<(Time, TimelineEvent)> {
    let faults = run.faults.iter().enumerate().filter(|(_, fault)| fault.trigger.is_none());
    let faults = faults.map(|(index, fault)| (fault.at, TimelineEvent::Fault(index)));
    let operations = (0..).zip(operations).map(|(index, planned)| (planned.at, TimelineEvent::InvokeOperation(OpId(index))));
    let changes = run.network.changes.iter().enumerate();
    let changes = changes.map(|(index, change)| (change.at, TimelineEvent::NetworkChange(index)));
    let branches = run.settings.branches.iter().enumerate().map(|(index, branch)| (branch.at, TimelineEvent::Branch(index)));
    let timers = run.settings.steps.iter().enumerate().filter(|(_, step)| matches!(step.action, StepAction::Fire { .. }));
    let timers = timers.map(|(index, step)| (step.at, TimelineEvent::FireTimer(index)));
    faults.chain(operations).chain(changes).chain(branches).chain(timers).collect()
}

/// The pending external events.
#[derive(Clone, Debug)]
pub(crate) struct Timeline {
    /// The events known at the start, in order of time. Those before `next_index` have happened.
    planned_events: Vec<(Time, TimelineEvent)>,
    next_index: usize,
    /// From this index on, all planned events are branches. They do not keep a run from ending early.
    trailing_branches: usize,
    /// The events added during the run, keyed by time and insertion order.
    added_events: ChunkMap<(Time, u64), TimelineEvent>,
    added_count: u64,
    /// The end of the run, in ns.
    end: u64,
    /// Whether no further event may happen, even before `end`.
    is_aborted: bool,
    /// The end of the current interval of a monitored run, in ns.
    next_sample: u64,
    /// The latest first.
    probes: Vec<(Time, Probe)>,
    /// See [`Timeline::horizon`].
    horizon: u64,
}

impl Timeline {
    pub(super) fn new(mut planned_events: Vec<(Time, TimelineEvent)>, end: u64) -> Timeline {
        planned_events.sort();
        let last_event = planned_events.iter().rposition(|(_, event)| !matches!(event, TimelineEvent::Branch(_)));
        let mut timeline = Timeline {
            trailing_branches: last_event.map_or(0, |index| index + 1),
            planned_events,
            next_index: 0,
            added_events: ChunkMap::new(),
            added_count: 0,
            end,
            is_aborted: false,
            next_sample: u64::MAX,
            probes: Vec::new(),
            horizon: 0,
        };
        timeline.update_horizon();
        timeline
    }

    /// The time of the next timeline event, sample or probe, at most the end of the run. The driver may process messages and timers
    /// up to, but not including, this time without consulting the timeline.
    #[inline]
    pub(crate) fn horizon(&self) -> u64 {
        self.horizon
    }

    pub(super) fn set_next_sample(&mut self, at: Time) {
        self.next_sample = at.0;
        self.update_horizon();
    }

    pub(super) fn set_probes(&mut self, mut probes: Vec<(Time, Probe)>) {
        probes.compact_sort_by_key(|probe| std::cmp::Reverse(*probe));
        self.probes = probes;
        self.update_horizon();
    }

    pub(super) fn pop_probe(&mut self, has_ended: bool) -> Option<(Time, Probe)> {
        let limit = self.limit();
        let probe = self.probes.pop_if(|(at, _)| has_ended || at.0 == self.horizon && at.0 < limit)?;
        self.update_horizon();
        Some(probe)
    }

    /// Whether a sample is due before the next event and before the end of the run.
    pub(super) fn is_sample_next(&self) -> bool {
        self.next_sample == self.horizon && self.next_sample < self.limit()
    }

    /// Whether no event is pending. Triggered faults may still add events later.
    pub(crate) fn is_empty(&self) -> bool {
        self.next_index >= self.trailing_branches && self.added_events.is_empty()
    }

    /// Adds an event. At equal times, planned events come first.
    pub(super) fn add(&mut self, at: Time, event: TimelineEvent) {
        self.added_events.insert((at, self.added_count), event);
        self.added_count += 1;
        self.update_horizon();
    }

    /// Removes the first added event that matches.
    pub(super) fn remove(&mut self, matches: impl Fn(TimelineEvent) -> bool) -> Option<(Time, TimelineEvent)> {
        let (&key, &event) = self.added_events.iter().find(|(_, event)| matches(**event))?;
        self.added_events.remove(&key);
        self.update_horizon();
        Some((key.0, event))
    }

    /// Removes the next event; `None` if the run ends before it.
    pub(crate) fn pop(&mut self) -> Option<(Time, TimelineEvent)> {
        let next_planned = self.planned_events.get(self.next_index).copied();
        let next_added = self.added_events.first_key_value().map(|((at, _), event)| (*at, *event));
        let next_event = match (next_planned, next_added) {
            (Some(planned), Some(added)) if added.0 < planned.0 => added,
            (Some(planned), _) => planned,
            (None, added) => added?,
        };
        if next_event.0.0 >= self.limit() {
            return None;
        }
        if Some(next_event) == next_planned {
            self.next_index += 1;
        } else {
            self.added_events.pop_first();
        }
        self.update_horizon();
        Some(next_event)
    }

    /// Lets no further event happen.
    pub(super) fn end_run(&mut self) {
        self.is_aborted = true;
        self.horizon = 0;
    }

    pub(crate) fn end(&self) -> Time {
        Time(self.end)
    }

    pub(crate) fn set_end(&mut self, end: Time) {
        self.end = end.0;
        self.update_horizon();
    }

    /// Every event is before this time.
    fn limit(&self) -> u64 {
        if self.is_aborted { 0 } else { self.end }
    }

    /// Removes the pending faults, changes and operations. What the system does by itself stays, and so do the branches.
    pub(super) fn end_schedule(&mut self) {
        self.planned_events.drain(..self.next_index);
        self.planned_events.retain(|(_, event)| matches!(event, TimelineEvent::Branch(_)));
        self.next_index = 0;
        self.trailing_branches = 0;
        while self.remove(|event| matches!(event, TimelineEvent::TriggeredFault(..))).is_some() {}
        self.update_horizon();
    }

    /// Removes all events, for drivers that choose the next event themselves.
    pub(crate) fn clear(&mut self) {
        *self = Timeline::new(Vec::new(), self.end);
    }

    /// Recomputes the horizon. Call this whenever the next event may have changed.
    fn update_horizon(&mut self) {
        let planned = self.planned_events.get(self.next_index).map_or(u64::MAX, |(at, _)| at.0);
        let added = self.added_events.first_key_value().map_or(u64::MAX, |((at, _), _)| at.0);
        self.horizon =
            planned.min(added).min(self.limit()).min(self.next_sample).min(self.probes.last().map_or(u64::MAX, |(at, _)| at.0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_events_come_in_order_of_time_and_after_planned_ones() {
        let op = |number| TimelineEvent::InvokeOperation(OpId(number));
        let mut timeline = Timeline::new(vec![(Time(20), op(2)), (Time(10), op(1)), (Time(90), op(9))], 50);
        assert_eq!(timeline.horizon(), 10);
        assert_eq!(timeline.pop(), Some((Time(10), op(1))));
        timeline.add(Time(20), op(3));
        timeline.add(Time(15), op(4));
        timeline.add(Time(15), op(5));
        assert_eq!(timeline.horizon(), 15);
        let order: Vec<_> = std::iter::from_fn(|| timeline.pop()).map(|(_, event)| event).collect();
        assert_eq!(order, [op(4), op(5), op(2), op(3)]);
        assert_eq!(timeline.horizon(), 50, "the run ends before the remaining event");
        assert!(!timeline.is_empty());
    }
}
