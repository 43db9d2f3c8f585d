//! Means and percentiles of measurements, for reports.

use quorate_engine::time::Nanos;

/// The arithmetic mean, or `None` if there are no values.
pub(super) fn mean(values: impl ExactSizeIterator<Item = f64>) -> Option<f64> {
    let count = values.len();
    (count > 0).then(|| values.sum::<f64>() / count as f64)
}

/// The nearest-rank percentile, or `None` if there are no durations. `percent` must be in `1..=100`.
pub(super) fn percentile(durations: &[Nanos], percent: usize) -> Option<Nanos> {
    let mut sorted = durations.to_vec();
    sorted.sort_unstable();
    let index = (sorted.len() * percent).div_ceil(100).checked_sub(1)?;
    sorted.get(index).copied()
}
