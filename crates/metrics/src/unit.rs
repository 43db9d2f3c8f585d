//! The units of metrics.

use quorate_harness::metric_info::{MetricInfo, Nature};

/// The unit in which a metric is measured and reported.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    /// Seconds of simulated time.
    Seconds,
    Bytes,
    /// A fraction between 0 and 1.
    Ratio,
    /// A plain number.
    Count,
}

impl Unit {
    /// The unit that follows from the metric's nature.
    pub fn of_metric(metric: &MetricInfo) -> Unit {
        match metric.nature {
            Nature::Count | Nature::Number => Unit::Count,
            Nature::Share => Unit::Ratio,
            Nature::Size => Unit::Bytes,
            Nature::Duration | Nature::Latency => Unit::Seconds,
        }
    }
}

impl From<Unit> for quorate_figure::Unit {
    fn from(unit: Unit) -> quorate_figure::Unit {
        match unit {
            Unit::Seconds => quorate_figure::Unit::Seconds,
            Unit::Bytes => quorate_figure::Unit::Bytes,
            Unit::Ratio => quorate_figure::Unit::Share,
            Unit::Count => quorate_figure::Unit::Count,
        }
    }
}

/// Returns the unit's name in JSON reports and in the metric registry.
pub fn unit_name(unit: Unit) -> &'static str {
    match unit {
        Unit::Seconds => "s",
        Unit::Bytes => "bytes",
        Unit::Ratio => "ratio",
        Unit::Count => "",
    }
}

pub fn parse_unit(name: &str) -> Option<Unit> {
    [Unit::Seconds, Unit::Bytes, Unit::Ratio, Unit::Count].into_iter().find(|unit| unit_name(*unit) == name)
}
