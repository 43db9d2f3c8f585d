//! Chooses the general metrics that a run computes. A verdict needs few of them.

use quorate_scenario::expect::MetricRef;
use quorate_scenario::metrics::{self, Metric};
use quorate_scenario::plan::Plan;

/// A run lists only the wanted metrics, in the order of [`metrics::for_protocol`].
#[derive(Clone, Debug)]
pub enum WantedMetrics {
    All,
    /// Also those ranges that a run finds only for the metrics that its scenario bounds.
    AllWithRanges,
    /// For each metric of the protocol, whether it is wanted.
    Some(Vec<bool>),
}

impl WantedMetrics {
    /// What it takes to judge and to explain the plan's expectations.
    pub fn for_verdicts(plan: &Plan) -> WantedMetrics {
        WantedMetrics::for_verdicts_and(plan, &[])
    }

    /// Likewise, with the metrics `names`.
    pub fn for_verdicts_and(plan: &Plan, names: &[&str]) -> WantedMetrics {
        let inputs = plan.judged_inputs().chain(plan.slices.iter().flat_map(MetricRef::inputs));
        let names = Vec::from_iter(inputs.filter_map(|input| input.source_name()).chain(names.iter().copied()));
        let is_wanted = |metric: &Metric| metric.is_beside_verdicts || names.contains(&metric.name);
        WantedMetrics::Some(metrics::for_protocol(plan.protocol.0).map(is_wanted).collect())
    }

    /// Whether a wanted metric depends on which traffic is idle, which may take a longer run to tell.
    pub(super) fn has_traffic_by_purpose(&self, plan: &Plan) -> bool {
        let WantedMetrics::Some(is_wanted) = self else { return true };
        let mut metrics = metrics::for_protocol(plan.protocol.0).zip(is_wanted);
        metrics.any(|(metric, is_wanted)| *is_wanted && metric.needs_idle_rate)
    }

    pub(super) fn includes(&self, index: usize) -> bool {
        match self {
            WantedMetrics::All | WantedMetrics::AllWithRanges => true,
            WantedMetrics::Some(is_wanted) => is_wanted[index],
        }
    }
}
