//! The settings of [monitoring](crate::monitoring): the interval, the metrics and the alerts.

#![warn(missing_docs)]

use crate::base::time::Nanos;

/// How a run is monitored. The engine uses only `interval`; the rest is kept as a scenario writes it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Monitoring {
    /// The length of an interval, which is positive.
    pub interval: Nanos,
    /// The scenario's own names for metrics over time, each with its definition.
    pub metrics: Vec<(String, String)>,
    /// The alerts, which are evaluated at the end of each interval.
    pub alerts: Vec<AlertRule>,
}

impl Monitoring {
    /// Samples a run, without alerts.
    pub fn every(interval: Nanos) -> Monitoring {
        Monitoring { interval, metrics: Vec::new(), alerts: Vec::new() }
    }
}

/// A threshold on a metric over time.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct AlertRule {
    /// The name in reports and expectations.
    pub name: String,
    /// Such as `op.latency_p99 > 50ms`.
    pub condition: String,
    /// The metric is computed over this much of the past.
    pub window: Nanos,
    /// The alert fires when the condition has held for this long.
    pub pending: Nanos,
    /// For this long after its end, a fault still explains that the alert fires.
    pub grace: Nanos,
}
