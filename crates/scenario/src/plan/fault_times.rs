//! Planned faults whose time each seed draws, and those whose time is fixed.

use super::{FaultEntry, Plan};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::time::{Nanos, Time};

/// The start or end of an entry of `[[faults]]`, in the order of the timeline.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct TimelineEvent {
    pub(crate) at: Time,
    pub(crate) is_start: bool,
    pub(crate) entry_index: usize,
}

impl TimelineEvent {
    pub(crate) fn delayed(self, delay: Nanos) -> TimelineEvent {
        TimelineEvent { at: self.at + delay, ..self }
    }
}

/// Until a seed has drawn, the plan has each fault at its earliest time.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultRanges {
    /// How much later an entry may start, by its index.
    pub(crate) widths: ChunkMap<usize, Nanos>,
    /// The event behind each fault of the timeline.
    pub(crate) origins: Vec<TimelineEvent>,
}

impl Plan {
    /// How much later than its `at` an entry of `faults` may start.
    pub(crate) fn fault_range_width(&self, entry_index: usize) -> Option<Nanos> {
        self.fault_ranges.as_ref()?.widths.get(&entry_index).copied()
    }

    /// Gives each fault one time. `draw` gets an entry's index and the width of its range, and returns its delay.
    ///
    /// The parser has checked that faults which depend on each other keep their order, so the timeline stays valid.
    pub(crate) fn fix_fault_times(&mut self, draw: impl Fn(usize, Nanos) -> Nanos) {
        let Some(FaultRanges { widths, origins }) = self.fault_ranges.take() else { return };
        assert_eq!(origins.len(), self.timeline.len(), "call Plan::for_seed before you change faults whose time is drawn");
        let delay_of = |index: usize| widths.get(&index).map_or(0, |width| draw(index, *width));
        for (index, entry) in self.faults.iter_mut().enumerate() {
            entry.at += delay_of(index);
        }
        let mut timeline: Vec<_> = self.timeline.drain(..).zip(origins).collect();
        for (fault, origin) in &mut timeline {
            let delay = delay_of(origin.entry_index);
            fault.at += delay;
            *origin = origin.delayed(delay);
        }
        timeline.compact_sort_by_key(|(fault, origin)| (fault.at, *origin));
        self.timeline = timeline.into_iter().map(|(fault, _)| fault).collect();
    }

    /// When each entry of `faults` starts that has the same time in all seeds. One at time 0 is a part of the initial state.
    pub fn fixed_fault_times(&self) -> impl Iterator<Item = Time> {
        let fixed = self.faults.iter().enumerate().filter(|(index, entry)| self.has_fixed_time(*index, entry));
        fixed.map(|(_, entry)| entry.at).filter(|at| *at > Time::ZERO)
    }

    fn has_fixed_time(&self, index: usize, entry: &FaultEntry) -> bool {
        entry.trigger.is_none() && self.fault_range_width(index).is_none()
    }

    /// The scenario of this seed, in which the faults with a fixed time start and end later. Whatever happens at time 0 stays.
    ///
    /// A fault may then lie beyond the end of the run, or pass one that is drawn. The engine allows both, but the parser does not.
    pub fn with_later_faults(&self, seed: u64, delay: Nanos) -> Plan {
        assert!(self.draws.is_none(), "the key `draw` parses its scenario again");
        let mut plan = self.clone();
        for (index, fault) in plan.timeline.iter_mut().enumerate() {
            let origin = self.fault_ranges.as_ref().map(|ranges| ranges.origins[index]);
            let is_drawn = origin.is_some_and(|origin| self.fault_range_width(origin.entry_index).is_some());
            if !is_drawn && fault.trigger.is_none() && fault.at > Time::ZERO {
                fault.at += delay;
            }
        }
        for (_, entry) in plan.faults.iter_mut().enumerate().filter(|(index, entry)| self.has_fixed_time(*index, entry)) {
            if entry.at > Time::ZERO {
                entry.at += delay;
            } else {
                entry.duration = entry.duration.map(|duration| duration + delay);
            }
        }
        let mut plan = if plan.differs_by_seed() { plan.for_seed(seed).into_owned() } else { plan };
        plan.timeline.compact_sort_by_key(|fault| fault.at);
        plan
    }
}
