//! Bounds on how often something happens in simulated time, such as `rate(raft.needless_elections) < 1/h`.
//!
//! Such a bound is stored as the mean of the derived metric `NAME/h`. Each run measures that and [`SIMULATED_TIME`] beside its
//! filtered message counts, so stored results have all that a verdict needs. The estimate is all events divided by all time.

use super::format::{format_number, format_value, percent};
use super::verdict::{ExpectationVerdict, RunResults, VerdictStatus};
use super::{Claim, Comparison, MetricRef, MetricSource, SIMULATED_TIME};
use crate::metrics::{self, Meaning, Period, Unit};
use crate::numbers::count_with_noun;
use crate::statistics::{Interval, poisson_interval};
use quorate_harness::metric_info::Nature;
use quorate_harness::registry::Protocol;

const PER_HOUR: &str = "/h";
const SECONDS_PER_HOUR: f64 = 3_600.0;

impl MetricRef {
    /// This count divided by the hours of the run. `None` unless it counts events.
    pub(super) fn per_hour(&self, protocol: Option<&Protocol>) -> Option<MetricRef> {
        let is_mean = match &self.of {
            MetricSource::Metric(name) => {
                protocol.and_then(|protocol| metrics::find(protocol, name)).is_some_and(|metric| metric.nature == Nature::Number)
            }
            MetricSource::Messages(filter) => filter.per_op,
            MetricSource::Check(_) | MetricSource::Events(_) | MetricSource::Derived(_) => false,
        };
        let meaning = Meaning { per: Some(Period::Hour), ..self.meaning };
        (self.unit == Unit::Count && !is_mean).then(|| MetricRef {
            name: format!("{}{PER_HOUR}", self.name).into(),
            meaning,
            ..self.clone()
        })
    }

    /// Whether this is a count divided by the hours of the run.
    pub fn is_event_rate(&self) -> bool {
        self.meaning.per == Some(Period::Hour)
    }

    /// The rate of so many events in a run of this length.
    pub fn events_per_hour(count: f64, length_s: f64) -> Option<f64> {
        (length_s > 0.0).then(|| count * SECONDS_PER_HOUR / length_s)
    }

    /// Whether judging this metric needs the value of that name.
    pub fn needs(&self, name: &str) -> bool {
        *self.name == *name
            || self.is_event_rate() && name == SIMULATED_TIME
            || self.inputs().iter().any(|input| *input.name == *name)
    }
}

impl Claim {
    /// The comparison, if it bounds a rate of events.
    pub fn event_rate(&self) -> Option<&Comparison> {
        match self {
            Claim::Compare(comparison) if self.metric().is_some_and(MetricRef::is_event_rate) => Some(comparison),
            _ => None,
        }
    }
}

/// The events of several runs.
#[derive(Default)]
pub struct EventCounts {
    runs: u64,
    pub runs_without_value: u64,
    events: f64,
    hours: f64,
    /// The sum of events² / hours over the runs.
    squares: f64,
}

impl EventCounts {
    pub fn add_run(&mut self, per_hour: &str, run: &impl RunResults) {
        let (Some(rate), Some(length_s)) = (run.metric(per_hour), run.metric(SIMULATED_TIME)) else {
            self.runs_without_value += 1;
            return;
        };
        let hours = length_s / SECONDS_PER_HOUR;
        self.runs += 1;
        self.events += rate * hours;
        self.hours += hours;
        self.squares += rate * rate * hours;
    }

    /// How many times the counts of the runs vary more than those of independent events: Pearson's statistic by its degrees of
    /// freedom, and at least 1.
    fn dispersion(&self) -> f64 {
        if self.runs < 2 || self.events <= 0.0 {
            return 1.0;
        }
        ((self.squares * self.hours / self.events - self.events) / (self.runs - 1) as f64).max(1.0)
    }

    /// The events per hour, with their interval.
    pub fn estimate(&self, level: f64) -> (f64, Interval) {
        let (events, hours) = self.as_independent_events();
        let Interval { low, high } = poisson_interval(round(events), level);
        (round(self.events / self.hours), Interval { low: low / hours, high: high / hours })
    }

    /// The events and the hours, both divided by the dispersion, so that a burst weighs about as much as one event.
    pub fn as_independent_events(&self) -> (f64, f64) {
        (self.events / self.dispersion(), self.hours / self.dispersion())
    }
}

/// Keeps a rate that is exactly the bound from falling on either side by chance.
fn round(value: f64) -> f64 {
    format!("{value:.9e}").parse().unwrap_or(value)
}

pub(super) fn format_rate(per_hour: f64) -> String {
    format!("{}{PER_HOUR}", crate::numbers::format_value(per_hour, Unit::Count))
}

impl Comparison {
    /// Compares the rate of the events in one or more runs with the bound.
    pub fn judge_events(&self, counts: &EventCounts) -> ExpectationVerdict {
        if counts.runs_without_value > 0 {
            let observed = format!("{} without a count, which is a failure", count_with_noun(counts.runs_without_value, "run"));
            let value = Some(self.worst_value());
            return ExpectationVerdict { standing: VerdictStatus::Failed, observed, value, ..ExpectationVerdict::default() };
        }
        let level = self.level();
        let (rate, interval) = counts.estimate(level);
        let standing = match self.confidence {
            Some(_) => self.judge(interval.into()),
            None => VerdictStatus::from_bool(self.accepts(rate)),
        };
        let observed = format!(
            "{} in {} of simulated time, a rate of {}, {} % interval {} to {}",
            format_number(round(counts.events)),
            format_value(round(counts.hours * SECONDS_PER_HOUR), Unit::Seconds),
            format_rate(rate),
            percent(level),
            format_rate(interval.low),
            format_rate(interval.high)
        );
        let (value, interval) = (Some(rate), Some(interval));
        let mut verdict = ExpectationVerdict { standing, observed, value, interval, ..ExpectationVerdict::default() };
        let needed = self.runs_to_bound_events(round(counts.hours * SECONDS_PER_HOUR / counts.runs as f64));
        if counts.runs < needed {
            self.withhold(&mut verdict, needed);
        }
        verdict
    }

    /// The fewest runs of this length whose interval meets an upper bound on a rate of events, if they have no event.
    pub(super) fn runs_to_bound_events(&self, length_s: f64) -> u64 {
        if !self.comparator.is_upper_bound() || self.bound <= 0.0 {
            return 1;
        }
        let hours = poisson_interval(0.0, self.level()).high / self.bound;
        libm::ceil(hours * SECONDS_PER_HOUR / length_s) as u64
    }
}
