//! Parses and judges expectations, such as `p99(convergence.time) <= 30s`, `messages.total <= nodes * 400`, or the name of a
//! check. `names` resolves names against the protocol's metrics, checks and options, so an expectation that could never be judged
//! is reported as a scenario error. `judge` evaluates an expectation on one run, and `sequential_test` decides when more runs
//! are unnecessary.

mod aggregate;
pub mod alerts;
mod bound;
pub mod checks;
pub mod declared_names;
pub(crate) mod derived;
pub(crate) mod direction;
pub(crate) mod event_rate;
mod extremes;
pub mod format;
mod formula;
pub mod judge;
mod leaf;
pub(crate) mod metric_ref;
mod names;
mod parse;
mod program;
pub mod proviso;
mod range;
pub mod relative;
mod sample_size;
pub(crate) mod sequential_test;
pub(crate) mod stored;
pub(crate) mod verdict;

pub use crate::arithmetic::ExpressionError;
pub use crate::arithmetic::comparator::Comparator;
pub use crate::metrics::Statistic;
pub use crate::metrics::general::on_request::SIMULATED_TIME;
pub use bound::{DURATION, dimension_of, dimension_per_second, in_unit, unit_of};
pub use derived::NamedMeasure;
pub use derived::{Derivation, DerivedMetric};
pub use event_rate::EventCounts;
use event_rate::format_rate;
pub use formula::{Aggregate, Formula, Term, mentions_duration};
pub(crate) use leaf::parse_message_filter;
pub use metric_ref::{MessageFilter, MetricRef, MetricSource};
pub use names::{Names, Place};
pub use parse::ClaimBuilder;
pub use proviso::NotApplied;
pub(crate) use proviso::{Proviso, Unchanged};
pub(crate) use relative::ComparisonText;
pub use relative::{BASE, DEFAULT_LEVEL, RelativeBound, Rule};
pub use sample_size::DEFAULT_SEEDS_MAX;
pub use sequential_test::SequentialTest;
pub use verdict::IN_THE_FIRST;
pub use verdict::{ExpectationVerdict, RunResults, StoppingRule, VerdictStatus};

use crate::arithmetic::Parameters;
use crate::metrics::Unit;
use crate::statistics::{LatencyScope, Quantile};
use quorate_engine::time::Nanos;
use quorate_harness::options::Values;
use quorate_harness::registry::Protocol;

/// An entry of the scenario's `[expect]` table.
#[derive(Clone, PartialEq, Debug)]
pub struct Expectation {
    /// The key in the scenario.
    pub name: String,
    pub text: String,
    pub claim: Claim,
}

/// What an expectation demands of the runs.
#[derive(Clone, PartialEq, Debug)]
pub enum Claim {
    /// The check of this name finds no violation in any run.
    Check(&'static str),
    /// A measured value satisfies a bound.
    Compare(Comparison),
}

/// A bound on a measured value, such as `p99(convergence.time) <= 30s with 99% confidence`.
#[derive(Clone, PartialEq, Debug)]
pub struct Comparison {
    pub subject: Subject,
    pub comparator: Comparator,
    /// The evaluated bound, in the unit of the subject. Always finite.
    pub bound: f64,
    /// A confidence level such as 0.99. If set, the confidence interval decides instead of the point estimate.
    pub confidence: Option<f64>,
}

/// The left side of a comparison.
#[derive(Clone, PartialEq, Debug)]
pub enum Subject {
    /// A metric that must satisfy the bound in every run.
    EachRun(MetricRef),
    /// A statistic over the values of the runs.
    Statistic(Statistic, MetricRef),
    /// The share of the runs in which a condition holds.
    Rate(Box<Claim>),
    /// A quantile of the latencies of the operations in a scope, pooled over the runs.
    Operations(Quantile, LatencyScope),
}

/// The names that an expectation may use.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    pub protocol: &'static Protocol,
    /// The protocol's options. Bounds may refer to those that are integers or durations.
    pub options: &'a Values,
    /// Available in bounds as `nodes`.
    pub nodes: u32,
    pub parameters: &'a Parameters,
    /// The round-trip time between replicas, available in bounds as `rtt`. `None` if latencies vary.
    pub rtt: Option<Nanos>,
    /// Available in bounds as `duration`.
    pub duration: Nanos,
}

impl Expectation {
    /// Parses the text of an expectation.
    ///
    /// # Errors
    /// Returns the first error, with its position in the text. An expression over metrics is an error here, because only the
    /// parser of scenarios can make runs compute it.
    pub fn parse(name: &str, text: &str, scope: &Scope<'_>) -> Result<Expectation, ExpressionError> {
        let mut builder = ClaimBuilder::new(Names::new(Place::Scenario, Some(*scope), &[]));
        let claim = builder.parse(text)?;
        if let Some(derived) = builder.derived {
            return Err(derived.formula.error("runs compute this expression only if it is in the scenario; add it to [expect]"));
        }
        Ok(Expectation { name: name.to_string(), text: text.to_string(), claim })
    }

    /// Returns the metric that the expectation refers to, or `None` for a check. The same as [`Claim::metric`].
    pub fn reading(&self) -> Option<&MetricRef> {
        self.claim.metric()
    }

    /// For a bound on a statistic of a metric, the same bound on each run.
    pub fn on_each_run(&self) -> Option<Expectation> {
        let Claim::Compare(Comparison { subject: Subject::Statistic(_, metric), comparator, bound, .. }) = &self.claim else {
            return None;
        };
        let text = format!("{} {comparator} {}", metric.name, format::format_exactly(*bound, metric));
        let comparison =
            Comparison { subject: Subject::EachRun(metric.clone()), comparator: *comparator, bound: *bound, confidence: None };
        Some(Expectation { name: self.name.clone(), text, claim: Claim::Compare(comparison) })
    }

    /// Returns a warning if no run can possibly fail this expectation.
    pub fn never_fails(&self) -> Option<String> {
        match &self.claim {
            Claim::Check(_) => None,
            Claim::Compare(comparison) => comparison.never_fails(),
        }
    }
}

impl Claim {
    /// Returns the metric that the claim refers to, or `None` for a check.
    pub fn metric(&self) -> Option<&MetricRef> {
        match self {
            Claim::Check(_) => None,

            Claim::Compare(comparison) => match &comparison.subject {
                Subject::EachRun(metric) | Subject::Statistic(_, metric) => Some(metric),
                Subject::Rate(condition) => condition.metric(),
                Subject::Operations(..) => None,
            },
        }
    }

    /// Returns the name of the check that must hold or whose rate is bounded, if any.
    pub fn check(&self) -> Option<&'static str> {
        match self {
            Claim::Check(name) => Some(name),
            Claim::Compare(Comparison { subject: Subject::Rate(condition), .. }) => condition.check(),
            Claim::Compare(_) => None,
        }
    }

    /// Whether the claim bounds a statistic over seeds, which a single run can show but not judge.
    pub fn is_over_seeds(&self) -> bool {
        let Claim::Compare(Comparison { subject, comparator, .. }) = self else { return false };
        match subject {
            _ if self.event_rate().is_some() => false,
            Subject::EachRun(_) | Subject::Operations(..) => false,
            // One run that misses such a bound refutes it.
            Subject::Statistic(Statistic::Max, _) => self.is_lower_bound(),
            Subject::Statistic(Statistic::Min, _) => comparator.is_upper_bound(),
            Subject::Statistic(..) | Subject::Rate(_) => true,
        }
    }

    /// Whether one run can refute the claim, whatever the other runs give.
    pub fn binds_each_run(&self) -> bool {
        matches!(self, Claim::Check(_) | Claim::Compare(Comparison { subject: Subject::EachRun(_), .. }))
    }

    /// Whether smaller values miss the bound.
    pub fn is_lower_bound(&self) -> bool {
        matches!(self, Claim::Compare(Comparison { comparator: Comparator::Greater | Comparator::AtLeast, .. }))
    }

    /// Whether the claim is about the latencies of the operations of all runs.
    pub fn pools_latencies(&self) -> bool {
        matches!(self, Claim::Compare(Comparison { subject, .. }) if subject.pooled().is_some())
    }
}

impl Subject {
    pub fn unit(&self) -> Unit {
        match self {
            Subject::EachRun(metric) | Subject::Statistic(_, metric) => metric.unit,
            Subject::Rate(_) => Unit::Ratio,
            Subject::Operations(..) => Unit::Seconds,
        }
    }

    pub fn pooled(&self) -> Option<(Quantile, LatencyScope)> {
        if let Subject::Operations(quantile, scope) = *self { Some((quantile, scope)) } else { None }
    }

    pub fn name(&self) -> &str {
        match self {
            Subject::EachRun(metric) | Subject::Statistic(_, metric) => &metric.name,
            Subject::Rate(_) => "rate",
            Subject::Operations(_, LatencyScope::Run) => LATENCY,
            Subject::Operations(_, LatencyScope::Window) => POOLED_WINDOW_LATENCY,
        }
    }
}

/// The quantiles of this metric and of `WINDOW_LATENCY` can be pooled over operations.
pub const LATENCY: &str = "op.latency";
pub(crate) const WINDOW_LATENCY: &str = "window.latency";
/// Stored sweeps and messages call a pooled quantile of the window by this name.
const POOLED_WINDOW_LATENCY: &str = "window.latency, over = operations";
