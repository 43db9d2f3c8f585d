//! A run that was repeated with later faults, to tell whether their fixed times bias a statistic.

use super::RunRow;
use quorate_engine::time::{Nanos, Time, format_duration};
use std::sync::Arc;

/// The faults of a scenario that have a fixed time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FixedFaults {
    pub(crate) first: Time,
    pub(crate) count: u64,
    /// That of the timers which they meet.
    pub(crate) period: Nanos,
}

impl FixedFaults {
    /// The times between which to draw the first fault.
    pub(crate) fn range(self) -> [Nanos; 2] {
        [self.first.0, self.first.0 + self.period]
    }

    pub(crate) fn note(self) -> String {
        let [from, to] = self.range().map(format_duration);
        let others = if self.count > 1 { ", and likewise for each later fault" } else { "" };
        format!(
            "biased by about 10 % or more, because a fixed time of a fault meets the timers in a fixed phase; \
             write at = {{ uniform = [\"{from}\", \"{to}\"] }}{others}"
        )
    }
}

/// The repetition of a run with later faults.
#[derive(Clone, PartialEq, Debug)]
pub struct ShiftedRun {
    pub(crate) faults: FixedFaults,
    /// Where in the period of its timer the original run had its fault, in thousandths.
    pub(crate) phase_permille: u64,
    /// At most the period.
    pub(crate) delay: Nanos,
    /// Only those that differ from the original run's.
    pub(crate) values: Vec<(Arc<str>, Option<f64>)>,
}

impl ShiftedRun {
    /// `phase` is from 0 to 1.
    pub(crate) fn new(
        faults: FixedFaults,
        phase: f64,
        delay: Nanos,
        values: impl Iterator<Item = (Arc<str>, Option<f64>)>,
    ) -> ShiftedRun {
        assert!(delay <= faults.period, "a delay of {delay} ns exceeds the period of {faults:?}");
        // JSON has no infinity.
        let values = values.map(|(name, value)| (name, value.filter(|value| value.is_finite()))).collect();
        ShiftedRun { faults, phase_permille: (phase * 1e3) as u64, delay, values }
    }

    /// The row of the repetition, from that of the original run.
    pub(crate) fn apply_to(&self, mut run: RunRow) -> RunRow {
        for (name, shifted) in &self.values {
            let metrics = run.metrics.iter_mut().map(|(metric, value)| (*metric, value));
            let slices = run.slices.iter_mut().map(|(slice, value)| (&**slice, value));
            metrics.chain(slices).filter(|(metric, _)| *metric == &**name).for_each(|(_, value)| *value = *shifted);
            run.notes.make_exact(name);
        }
        run
    }
}
