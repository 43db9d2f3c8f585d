//! Planned faults whose time each seed draws.

use super::Plan;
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
}
