//! Metrics over time, and alerts on them. The engine samples a monitored run once per interval. A [`Signal`] computes one metric
//! from the samples, and an [`Alert`] compares a signal with a threshold.

mod alert;
mod alert_metrics;
pub mod fault_periods;
mod names;
mod parse;
mod signal;
mod total;

pub use alert::{Alert, AlertHistory};
pub(crate) use alert_metrics::alert_metric_refs;
pub use alert_metrics::{alert_metric_values, check_inputs};
pub use parse::SignalParser;
pub use signal::Signal;

use crate::arithmetic::ExpressionError;
use crate::expect::{MetricRef, MetricSource};
use crate::plan::{Plan, PlanScope};
use fault_periods::{FaultPeriods, fault_periods};
use quorate_engine::monitoring::Sample;
use quorate_engine::monitoring_settings::Monitoring;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, Time};
use quorate_harness::job::Findings;
use quorate_harness::judge::Finding;

/// A scenario's named metrics and its alerts.
pub struct Dashboard {
    pub interval: Nanos,
    pub metrics: Vec<(String, Signal)>,
    pub alerts: Vec<Alert>,
}

impl Dashboard {
    /// `None` unless the plan is monitored. A plan keeps only the texts, which the scenario's parser has validated.
    pub fn of(plan: &Plan) -> Option<Dashboard> {
        Dashboard::parse(plan, plan.monitoring()?).ok()
    }

    fn parse(plan: &Plan, monitoring: &Monitoring) -> Result<Dashboard, ExpressionError> {
        let scope = PlanScope::of(plan);
        let mut parser = SignalParser { scope: scope.scope(), defined: Vec::new() };
        monitoring.metrics.iter().try_for_each(|(name, definition)| parser.define(name, definition))?;
        let alerts = monitoring.alerts.iter().map(|rule| parser.parse_alert(rule)).collect::<Result<_, _>>()?;
        Ok(Dashboard { interval: monitoring.interval, metrics: parser.defined, alerts })
    }
}

/// A finished run, as signals and alerts read it.
#[derive(Clone, Copy)]
pub struct SampledRun<'r> {
    pub plan: &'r Plan,
    pub outcome: &'r Outcome,
    pub checks: &'r Findings,
}

impl<'r> SampledRun<'r> {
    pub fn samples(&self) -> &'r [Sample] {
        &self.outcome.samples
    }

    pub(crate) fn end(&self) -> Time {
        self.samples().last().map_or(Time::ZERO, |sample| sample.until)
    }

    pub fn faults(&self) -> FaultPeriods {
        fault_periods(self.outcome, self.end())
    }

    /// A check that fails only after the run counts as one violation in the last interval.
    fn violations_in(&self, sample: &Sample) -> u64 {
        let has_time = |finding: &Finding| self.outcome.violations.iter().any(|found| found.broken.property == finding.check);
        let failed_later = self.checks.violations().filter(|finding| !has_time(finding));
        sample.violations + if sample.until == self.end() { failed_later.count() as u64 } else { 0 }
    }
}

/// The values over the whole run of those metrics over time that the plan's measures use.
pub fn sampled_metric_values(run: SampledRun<'_>) -> Vec<(&'static str, f64)> {
    let value_of = |metric: &MetricRef| {
        let (name, signal) =
            names::signals(run.plan.protocol.0).into_iter().find(|(name, _)| metric.of == MetricSource::Metric(name))?;
        Some((name, signal.over_whole_run(run)?))
    };
    run.plan.slices.iter().filter(|metric| run.plan.is_sampled(metric)).filter_map(value_of).collect()
}
