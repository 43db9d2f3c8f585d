//! Tells whether a probe is the only reason for which a process runs, so that the messages of probes can be counted.

use quorate_host::{Next, Slice};

#[derive(Default)]
pub(super) struct ProbeReaction {
    is_under_way: bool,
    /// When the process would have woken by itself, on the monotonic clock.
    own_wake_up: Option<u64>,
}

impl ProbeReaction {
    /// For a probe, or a message that one has led to.
    pub(super) fn note_probe(&mut self, was_idle: bool) {
        self.is_under_way |= was_idle;
    }

    pub(super) fn note_other_input(&mut self) {
        self.is_under_way = false;
    }

    /// Call this before the output of the slice takes effect.
    pub(super) fn begin_output(&mut self, slice: &Slice) {
        if self.own_wake_up.is_some_and(|time| time <= slice.until) {
            self.is_under_way = false;
        }
    }

    pub(super) fn end_slice(&mut self, next: &Next) {
        match next {
            Next::Busy => {}
            Next::Sleeps(time) => *self = ProbeReaction { is_under_way: false, own_wake_up: Some(*time) },
            _ => *self = ProbeReaction::default(),
        }
    }

    pub(super) fn is_under_way(&self) -> bool {
        self.is_under_way
    }
}
