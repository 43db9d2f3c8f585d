//! Coverage curves: how many replicas hold an update in each round (a fixed period) after the update was accepted.

use crate::base::time::Nanos;

/// The maximum length of a coverage curve. Later rounds share the last entry.
const ROUNDS_MAX: u64 = 1 << 14;

/// The number of coverage curves kept for the first updates of a run, and again for the last. A run may have millions of updates.
pub const CURVES_KEPT: usize = 2_000;

/// Stores each curve as the number of holders at the end of each round, up to the last change.
#[derive(Clone, Debug)]
pub(super) struct CoverageCurves {
    round_length: Nanos,
    /// The curves of the first [`CURVES_KEPT`] updates, followed by a ring buffer of the most recent curves.
    curves: Vec<Vec<u32>>,
    update_count: usize,
}

impl CoverageCurves {
    pub(super) fn new(round_length: Nanos) -> CoverageCurves {
        assert!(round_length > 0, "the length of a round must not be 0");
        CoverageCurves { round_length, curves: Vec::new(), update_count: 0 }
    }

    /// Starts the curve of the next update, evicting the oldest curve if the ring buffer is full.
    pub(super) fn start_next_curve(&mut self) {
        self.update_count += 1;
        match self.curve_mut(self.update_count - 1) {
            Some(evicted_curve) => evicted_curve.clear(),
            None => self.curves.push(Vec::new()),
        }
    }

    /// Adds `change` to the number of holders of an update that was accepted `age` ns ago.
    pub(super) fn record(&mut self, update: usize, age: Nanos, change: i32) {
        let round_length = self.round_length;
        let Some(curve) = self.curve_mut(update) else { return };
        let round = age.div_ceil(round_length).min(ROUNDS_MAX) as usize;
        if curve.len() <= round {
            curve.resize(round + 1, curve.last().copied().unwrap_or(0));
        }
        curve[round..].iter_mut().for_each(|holders| *holders = holders.wrapping_add_signed(change));
    }

    /// Removes an update's curve and returns the number of holders at the end of each round. An evicted curve is empty.
    pub(super) fn take(&mut self, update: usize) -> Box<[u32]> {
        self.curve_mut(update).map(std::mem::take).unwrap_or_default().into_boxed_slice()
    }

    /// Returns an update's curve, or `None` if the curve was evicted.
    fn curve_mut(&mut self, update: usize) -> Option<&mut Vec<u32>> {
        if update < CURVES_KEPT {
            return self.curves.get_mut(update);
        }
        let is_kept = update + CURVES_KEPT >= self.update_count;
        self.curves.get_mut(CURVES_KEPT + update % CURVES_KEPT).filter(|_| is_kept)
    }
}
