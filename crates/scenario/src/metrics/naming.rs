//! The naming conventions for the metrics of protocols. They hold for those of users too, and for stored results, which keep only
//! the names of metrics.

use super::Trait;
use quorate_harness::metric_info::MetricInfo;

impl Trait {
    /// Whether a metric that declares no traits has this one.
    pub(crate) fn is_in_name(self, metric: &str) -> bool {
        let prefixes: &[&str] = match self {
            Trait::PerSecond => {
                return ["throughput", "goodput", "offered", "per_sec", "per_second"].iter().any(|end| metric.ends_with(end));
            }
            Trait::Cost => &["cost.", "messages", "bytes", "disk."],
            Trait::OfOperations => &["ops."],
            Trait::Convergence | Trait::AtEnd => &["convergence."],
            Trait::InWindow => &["window."],
            Trait::OperationLatency => &["op.latency"],
            Trait::OneAccess => &["reads.", "writes."],
            Trait::Minor => &["links.", "hosts.", "disk."],
            Trait::MinorIfMissing => &["availability."],
            Trait::UntilRest => &[],
            Trait::Traffic | Trait::Tail | Trait::HigherIsBetter | Trait::Neutral | Trait::Censored | Trait::InEveryRun => &[],
        };
        prefixes.iter().any(|prefix| metric.starts_with(prefix))
    }

    /// A selection of messages that is divided by the operations, such as `messages(kind = append, per_op)`, may have no value.
    pub(crate) fn is_denied_by_name(self, metric: &str) -> bool {
        self == Trait::InEveryRun && metric.contains("per_op")
    }
}

/// Whether a metric times only the operations that were completed.
pub fn is_named_latency(metric: &str) -> bool {
    metric.contains("latency") || ["op.delays", "mutex.wait", "lock.acquire_time", "work.time"].contains(&metric)
}

/// Whether a protocol's metric counts updates or operations that came to nothing, as `replication.lost_writes` does.
pub(super) fn is_named_loss(metric: &str) -> bool {
    let quantity = metric.rsplit('.').next().unwrap_or(metric);
    ["lost", "missing", "unserved", "gone"].iter().any(|word| quantity.split('_').next() == Some(word))
}

/// Whether a protocol's metric follows the measurement window, as `service.window_wait` does.
pub fn follows_window(metric: &str) -> bool {
    metric.contains(".window_")
}

/// If `metric` is a statistic of one of the quantities that a protocol observes, its suffix, which is empty for the mean.
pub fn suffix_of_statistic<'m>(metrics: &[MetricInfo], metric: &'m str) -> Option<&'m str> {
    // The last two statistics of an observed quantity are its count and its sum.
    let quantity_of = |pair: &[MetricInfo]| {
        pair[0].name.strip_suffix("_count").filter(|quantity| pair[1].name.strip_suffix("_sum") == Some(*quantity))
    };
    let mut suffixes = metrics.windows(2).filter_map(|pair| metric.strip_prefix(quantity_of(pair)?));
    suffixes.find(|suffix| ["", "_p50", "_p90", "_p99", "_p999", "_max", "_count", "_sum"].contains(suffix))
}
