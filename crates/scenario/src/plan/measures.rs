//! Makes the runs of a plan measure what its formulas need.

use super::{CI_SEEDS, Plan};
use crate::expect::{Aggregate, DEFAULT_SEEDS_MAX, DerivedMetric, Formula, MetricRef, MetricSource};
use crate::metrics::general::on_request::SAMPLED;
use crate::numbers::round_slice_length;
use quorate_engine::monitoring_settings::Monitoring;
use quorate_engine::time::Nanos;

const DEFAULT_INTERVALS_MAX: u64 = 200;

/// The time between two samples of a monitored run.
pub(crate) fn default_interval(duration: Nanos) -> Nanos {
    round_slice_length(duration, DEFAULT_INTERVALS_MAX)
}

impl Plan {
    /// Enough seeds for each statistic that the plan bounds, unless it needs more than the limit and so stays undecided anyway.
    pub(crate) fn default_seeds(&self) -> u32 {
        let needs = self.expectations.iter().filter_map(|expectation| u32::try_from(expectation.runs_needed(self.duration)).ok());
        needs.filter(|seeds| *seeds <= DEFAULT_SEEDS_MAX).fold(CI_SEEDS, u32::max)
    }

    /// Gives a drawn plan the metrics of the written one. Its own formulas stay, because they hold the drawn values.
    pub(crate) fn measure_like(&mut self, written: &Plan) {
        written.derived_metrics.iter().for_each(|derived| self.add_derived_metric(derived.clone()));
        self.slices.clone_from(&written.slices);
        self.distributions.clone_from(&written.distributions);
    }

    pub fn add_inputs_of(&mut self, formula: &Formula) {
        formula.inputs().iter().for_each(|metric| self.add_message_count(metric));
    }

    /// Whether an expectation or a named measure needs the latencies of all operations.
    pub fn pools_latencies(&self) -> bool {
        let mut aggregates = self.measures.iter().filter_map(|measure| measure.formula.over_runs());
        let set_aside = self.set_aside.iter().filter_map(|entry| entry.expectation.as_ref());
        self.expectations.iter().chain(set_aside).any(|expectation| expectation.claim.pools_latencies())
            || self.compares_latencies
            || aggregates.any(|(aggregate, _)| matches!(aggregate, Aggregate::Pooled(..)))
    }

    /// A metric that the runs list, of the protocol or on request.
    pub fn metric(&self, name: &str) -> Option<MetricRef> {
        let on_request = self.slices.iter().find(|slice| *slice.name == *name).cloned();
        on_request.or_else(|| crate::metrics::for_protocol(self.protocol.0).find(|metric| metric.name == name).map(MetricRef::of))
    }

    /// The metrics that an expectation or a derived metric reads, perhaps several times.
    pub fn judged_inputs(&self) -> impl Iterator<Item = MetricRef> {
        let bounded = self.expectations.iter().flat_map(|expectation| expectation.claim.inputs());
        bounded.chain(self.derived_metrics.iter().flat_map(|derived| derived.formula.inputs()))
    }

    /// Whether the metric comes from the samples of a monitored run.
    pub fn is_sampled(&self, metric: &MetricRef) -> bool {
        let is_source = |name| metric.of == MetricSource::Metric(name);
        SAMPLED.iter().any(|sampled| is_source(sampled.name)) && !self.protocol.metrics.iter().any(|own| is_source(own.name))
    }

    /// Whether the runs compute the metric of this name from a formula, or from events.
    pub fn defines_metric(&self, name: &str) -> bool {
        self.derived_metrics.iter().any(|derived| *derived.metric.name == *name)
            || self.slices.iter().any(|slice| *slice.name == *name && self.event_measure(slice).is_some())
    }

    pub fn add_derived_metric(&mut self, derived: DerivedMetric) {
        if !self.slices.contains(&derived.metric) {
            self.add_inputs_of(&derived.formula);
            self.add_message_count(&derived.metric);
            self.derived_metrics.push(derived);
        }
    }

    pub fn take_samples(&mut self) {
        if self.monitoring().is_none() {
            self.settings.monitoring = Some(Monitoring::every(default_interval(self.duration)));
        }
    }
}
