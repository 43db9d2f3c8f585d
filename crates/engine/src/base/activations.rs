//! Tracks overlapping activations of one fault: a recurring trigger may start the fault again before it has ended.

use std::collections::VecDeque;

/// The ongoing activations of one fault, oldest first. Each has a start number, which the caller takes from an increasing
/// counter, so that the activations of different faults can be ordered too.
#[derive(Clone, Debug)]
pub(crate) struct Activations {
    start_numbers: VecDeque<u64>,
}

/// Which activations end when a partition heals or a degraded link is repaired.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum EndedActivations {
    All,
    /// The activation that began first. All activations of a fault have the same duration, so the oldest is due first.
    Oldest,
}

impl Activations {
    pub(crate) fn new(start_number: u64) -> Activations {
        Activations { start_numbers: VecDeque::from([start_number]) }
    }

    pub(crate) fn begin(&mut self, start_number: u64) {
        self.start_numbers.push_back(start_number);
    }

    pub(crate) fn oldest_start_number(&self) -> u64 {
        *self.start_numbers.front().expect("an active fault has at least one activation")
    }

    /// Ends the oldest activation. Returns `true` if it was the last one.
    pub(crate) fn end_oldest(&mut self) -> bool {
        self.start_numbers.pop_front();
        self.start_numbers.is_empty()
    }
}
