//! Helpers that compute the metrics and the JSON details of reports. A [`Ledger`] counts the messages of a run by kind.

pub mod limits;
pub mod measured;
pub mod units;
mod waits;

pub use measured::{Measured, MetricSet};
pub use units::Units;
pub use waits::Waits;

use crate::jobs::metric_info::MetricInfo;
use quorate_engine::ledger::Ledger;
use quorate_engine::observations::Observable;
use quorate_engine::{MessagePurpose, Nanos};
use serde_json::{Map, Value, json};

/// The names and values of metrics, as a function with `#[metrics]` returns them.
pub type Measurements = Vec<(&'static str, f64)>;

/// The value of a metric: a number, a flag, or `None` if the run has no value.
pub trait MetricValue {
    fn into_value(self) -> Option<f64>;
}

macro_rules! metric_values {
    ($($number:ty),*) => {$(
        impl MetricValue for $number {
            fn into_value(self) -> Option<f64> {
                Some(self.to_f64())
            }
        }
    )*};
}

metric_values!(bool, u8, u16, u32, u64, usize, i32, i64, f64);

impl<T: MetricValue> MetricValue for Option<T> {
    fn into_value(self) -> Option<f64> {
        self?.into_value()
    }
}

pub fn add_measurement(measured: &mut Measurements, name: &'static str, value: impl MetricValue) {
    measured.extend(value.into_value().filter(|value| value.is_finite()).map(|value| (name, value)));
}

pub const fn count_metrics(lists: &[&[MetricInfo]]) -> usize {
    crate::jobs::options::count_items(lists)
}

pub const fn join_metrics<const COUNT: usize>(lists: &[&[MetricInfo]]) -> [MetricInfo; COUNT] {
    crate::jobs::options::join_items(lists, MetricInfo::count("", ""))
}

/// The mean of numbers or flags, or `None` without any.
///
/// ```
/// # use quorate_harness::measurements::mean_of;
/// assert_eq!(mean_of([1_u32, 2, 6]), Some(3.0));
/// // The mean of flags is the share that is set.
/// assert_eq!(mean_of([true, false, false, false]), Some(0.25));
/// assert_eq!(mean_of(Vec::<u32>::new()), None);
/// ```
pub fn mean_of(values: impl IntoIterator<Item = impl Observable>) -> Option<f64> {
    mean(values.into_iter().map(Observable::to_f64))
}

pub fn count_sent(ledger: &Ledger, purpose: MessagePurpose) -> u64 {
    ledger.by_kind().filter(|(kind, _)| kind.role == purpose).map(|(_, counts)| counts.sent).sum()
}

/// `amount / count`, or `None` if `count` is 0.
pub fn ratio(amount: u64, count: u64) -> Option<f64> {
    (count > 0).then(|| amount as f64 / count as f64)
}

pub fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0u32), |(sum, count), value| (sum + value, count + 1));
    (count > 0).then(|| sum / f64::from(count))
}

/// The nearest-rank percentile, or `None` if there are no durations. `percent` must be in `1..=100`.
///
/// ```
/// # use quorate_harness::measurements::percentile;
/// // The result is always one of the durations, never a value between two.
/// assert_eq!(percentile(&[40, 10, 30, 20], 50), Some(20));
/// assert_eq!(percentile(&[40, 10, 30, 20], 99), Some(40));
/// ```
pub fn percentile(durations: &[Nanos], percent: usize) -> Option<Nanos> {
    let mut sorted = durations.to_vec();
    sorted.sort_unstable();
    let index = (sorted.len() * percent).div_ceil(100).checked_sub(1)?;
    sorted.get(index).copied()
}

/// Drops the metrics whose value is `None`, such as a [`mean`] or a [`ratio`] without samples.
pub fn defined_metrics(metrics: impl IntoIterator<Item = (&'static str, Option<f64>)>) -> Vec<(&'static str, f64)> {
    metrics.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

/// The number of node-to-node messages sent, as a JSON object keyed by message kind. Omits kinds that were never sent.
pub fn sent_counts_as_json(ledger: &Ledger) -> Map<String, Value> {
    let between_nodes = ledger.by_kind().filter(|(kind, counts)| kind.role != MessagePurpose::Client && counts.sent > 0);
    between_nodes.map(|(kind, counts)| (kind.name.to_string(), json!(counts.sent))).collect()
}

pub fn metrics_as_json(metrics: &[(&str, f64)]) -> Map<String, Value> {
    metrics.iter().map(|(name, value)| ((*name).to_string(), json!(value))).collect()
}
