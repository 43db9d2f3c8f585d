//! Chooses the general metrics that a run computes. A verdict needs few of them.

use quorate_scenario::expect::MetricRef;
use quorate_scenario::metrics;
use quorate_scenario::plan::Plan;

/// The caveats and remarks beside any verdict read these, and so do the diagnoses behind a caveat.
const BESIDE_VERDICTS: [&str; 15] = [
    "availability",
    "convergence.coverage",
    "convergence.time",
    "hosts.utilisation",
    "leader.total_gap",
    "links.utilisation",
    "op.latency",
    "ops.ok",
    "ops.overloaded",
    "ops.refused",
    "ops.unknown",
    "updates.lost",
    "window.answered",
    "window.latency",
    "window.unknown",
];

/// A run lists only the wanted metrics, in the order of [`metrics::for_protocol`].
#[derive(Clone, Debug)]
pub enum WantedMetrics {
    All,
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
        let bounded = plan.expectations.iter().flat_map(|expectation| expectation.claim.inputs());
        let derived = plan.derived_metrics.iter().flat_map(|derived| derived.formula.inputs());
        let inputs = bounded.chain(derived).chain(plan.slices.iter().flat_map(MetricRef::inputs));

        let groups: Vec<&str> =
            inputs.filter_map(|input| input.source_name()).chain(names.iter().copied()).map(group_of).collect();
        let is_own = |name: &str| plan.protocol.metrics.iter().any(|own| own.name == name);
        let is_wanted = |name: &str| BESIDE_VERDICTS.contains(&name) || groups.contains(&group_of(name)) || is_own(name);
        WantedMetrics::Some(metrics::for_protocol(plan.protocol.0).map(|metric| is_wanted(metric.name)).collect())
    }

    /// Whether a wanted metric depends on which traffic is idle, which may take a longer run to tell.
    pub(super) fn has_traffic_by_purpose(&self, plan: &Plan) -> bool {
        let WantedMetrics::Some(is_wanted) = self else { return true };
        let mut metrics = metrics::for_protocol(plan.protocol.0).zip(is_wanted);
        metrics.any(|(metric, is_wanted)| *is_wanted && ["cost", "idle", "other"].contains(&group_of(metric.name)))
    }

    pub(super) fn includes(&self, index: usize) -> bool {
        match self {
            WantedMetrics::All => true,
            WantedMetrics::Some(is_wanted) => is_wanted[index],
        }
    }
}

/// Metrics of one group qualify each other: `reads.longest_gap` is a lower bound if `reads.recovery` is missing.
fn group_of(metric: &str) -> &str {
    metric.split_once('.').map_or(metric, |(group, _)| group)
}
