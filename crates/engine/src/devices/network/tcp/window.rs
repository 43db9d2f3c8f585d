//! The congestion window of Reno (RFC 5681), counted in bytes.

use crate::config::transport::Tcp;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Window {
    segment: u64,
    initial: u64,
    max: u64,
    /// From one segment to `max`.
    size: u64,
    /// Slow start ends here.
    threshold: u64,
    /// The most bytes in flight since the connection was last idle.
    peak: u64,
}

impl Window {
    pub(super) fn new(tcp: &Tcp, segment: u64) -> Window {
        assert!(segment > 0 && tcp.initial_window > 0, "a window needs room for a byte");
        let max = tcp.max_window_bytes.max(segment);
        let initial = max.min(u64::from(tcp.initial_window) * segment);
        Window { segment, initial, max, size: initial, threshold: u64::MAX, peak: 0 }
    }

    pub(super) fn size(&self) -> u64 {
        self.size
    }

    pub(super) fn initial(&self) -> u64 {
        self.initial
    }

    /// Whether the window would behave like a new one.
    pub(super) fn is_cold(&self) -> bool {
        self.size == self.initial && self.threshold == u64::MAX && 2 * self.peak <= self.initial
    }

    pub(super) fn note_in_flight(&mut self, bytes: u64) {
        self.peak = self.peak.max(bytes);
    }

    /// Slow start adds the acknowledged bytes, and congestion avoidance one segment for each window. As in Linux, a window that
    /// is twice what the connection has used grows no further, so heartbeats do not warm it.
    pub(super) fn grow(&mut self, acknowledged: u64) {
        let ceiling = self.max.min(2 * self.peak);
        if self.size >= ceiling {
            return;
        }
        let in_slow_start = acknowledged.min(self.threshold.saturating_sub(self.size));
        self.size += in_slow_start;
        let in_avoidance = u128::from(self.segment) * u128::from(acknowledged - in_slow_start) / u128::from(self.size);
        self.size = ceiling.min(self.size + in_avoidance as u64);
    }

    /// The answer to a loss.
    pub(super) fn halve(&mut self) {
        self.threshold = (self.size / 2).max(2 * self.segment);
        self.size = self.size.min(self.threshold);
    }

    /// The further answer to a timeout.
    pub(super) fn collapse(&mut self) {
        self.size = self.segment;
    }

    /// Each timeout's worth of idleness halves the window, down to the initial one (RFC 2861).
    pub(super) fn decay(&mut self, idle_timeouts: u64) {
        if idle_timeouts == 0 || self.size <= self.initial {
            return;
        }
        self.threshold = self.threshold.max(self.size / 4 * 3);
        self.size = self.initial.max(self.size >> idle_timeouts.min(63));
        self.peak = 0;
    }
}
