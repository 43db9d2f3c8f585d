//! Defines the input ([`RunResults`]) and the output ([`ExpectationVerdict`]) of judging an expectation: a check or a bound that
//! a scenario requires of its runs.

use super::checks::is_assertion;
use super::{Claim, MetricRef, Subject};
use crate::metrics::Value;
use crate::statistics::{Interval, Latencies};
use quorate_harness::job::Findings;
use quorate_harness::judge::{Finding, Status};
use std::borrow::Cow;

/// Introduces the example that follows a count of runs.
pub const IN_THE_FIRST: &str = "in the first: ";

/// The view of a run that expectations are evaluated on.
pub trait RunResults {
    /// The listed number of a metric, in its unit.
    fn metric(&self, name: &str) -> Option<f64>;

    fn findings(&self) -> &Findings;

    /// The value of a metric, if it is not exactly its listed number. It may lack that number.
    fn inexact_value(&self, name: &str) -> Option<Value>;

    /// `None` if the check was not evaluated in this run.
    fn check(&self, name: &str) -> Option<&Finding> {
        self.findings().of(name)
    }

    /// `None` if the run had nothing to measure.
    fn value(&self, metric: &MetricRef) -> Option<Value> {
        let number = self.metric(&metric.name);
        match self.inexact_value(&metric.name) {
            Some(value) if value.is_unfinished() && metric.is_truth() && value.range.high > 1.0 => Some(Value::UNDECIDED),
            Some(value) => Some(Value { listed: value.listed.or(number), ..value }),
            None => number.map(Value::point).or_else(|| self.value_of_check(metric.check()?)),
        }
    }

    /// 1 if the check holds, and 0 if it is violated. A run that does not reach an assertion counts against its rate.
    fn value_of_check(&self, check: &str) -> Option<Value> {
        match self.check(check).map(|finding| finding.status) {
            Some(Status::Held) => Some(Value::of_condition(true)),
            Some(Status::Violated) => Some(Value::of_condition(false)),
            Some(Status::NothingSeen) if !is_assertion(check) => None,
            _ => Some(Value::UNDECIDED),
        }
    }

    /// The latencies of the operations.
    fn latencies(&self) -> Cow<'_, Latencies> {
        Cow::Owned(Latencies::default())
    }
}

/// Whether an expectation, a check or a whole run held. Ordered from best to worst, so `max` combines statuses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum VerdictStatus {
    Held,
    /// The available runs are inconclusive.
    #[default]
    Undecided,
    Failed,
}

impl VerdictStatus {
    pub fn name(self) -> &'static str {
        match self {
            VerdictStatus::Held => "held",
            VerdictStatus::Failed => "failed",
            VerdictStatus::Undecided => "undecided",
        }
    }

    /// Such as `failed in 2 of 100 runs`.
    pub(crate) fn in_runs(self, count: u64, runs: u64) -> String {
        format!("{} in {count} of {runs} runs", self.name())
    }

    pub(super) fn negated(self) -> VerdictStatus {
        match self {
            VerdictStatus::Held => VerdictStatus::Failed,
            VerdictStatus::Failed => VerdictStatus::Held,
            VerdictStatus::Undecided => VerdictStatus::Undecided,
        }
    }

    /// Like `VerdictStatus::in_runs`, with the description of the first such run.
    pub fn with_example(self, count: u64, runs: u64, first_run: &str) -> String {
        format!("{}; {IN_THE_FIRST}{first_run}", self.in_runs(count, runs))
    }

    /// That of a run by one of its checks. A check that does not apply counts as held.
    pub fn of_finding(finding: &Finding) -> VerdictStatus {
        if finding.status.is_undecided() { VerdictStatus::Undecided } else { VerdictStatus::from_bool(!finding.is_violated()) }
    }

    pub fn from_bool(holds: bool) -> VerdictStatus {
        if holds { VerdictStatus::Held } else { VerdictStatus::Failed }
    }
}

/// Whether results are tested once or after every run. Repeated testing needs wider intervals.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StoppingRule {
    /// The user has asked for one run, which judges no statistic over seeds.
    SingleRun,
    /// The results are tested once, after a number of runs that was fixed in advance.
    FixedSample,
    /// The results are tested after every run, and the runs stop as soon as the expectation is decided.
    Sequential {
        /// The maximum number of runs.
        budget: u64,
    },
}

/// The verdict on an expectation, with its evidence. Runs are identified by their index.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct ExpectationVerdict {
    /// Whether the expectation held, failed or is undecided.
    pub standing: VerdictStatus,
    /// Whether a single run has only shown its value of a statistic over seeds. `standing` is then `Held`.
    pub is_unjudged: bool,
    /// A human-readable description of the measurement.
    pub observed: String,
    /// Caveats, such as runs without the metric or an unreliable interval. `observed` contains them too.
    pub remarks: Vec<String>,
    /// The value that was compared with the bound; may be infinite. `None` for a check.
    pub value: Option<f64>,
    /// The confidence interval of `value`, for a statistic over several runs.
    pub interval: Option<Interval>,
    /// Number of runs that fail the expectation when judged individually, or that count against a rate.
    pub failed: u64,
    /// Number of runs that are undecided when judged alone.
    pub undecided: u64,
    /// The first run that fails when judged alone.
    pub first_failed: Option<usize>,
    /// The run that violates the bound the most or satisfies it the least. For a check, the first run that fails.
    pub worst: Option<usize>,
}

impl ExpectationVerdict {
    /// The name of `standing`, or "not judged".
    pub fn status_name(&self) -> &'static str {
        if self.is_unjudged { "not judged" } else { self.standing.name() }
    }

    /// Makes a verdict that has held undecided.
    pub fn withdraw(&mut self, reason: &str) {
        if self.standing == VerdictStatus::Held && !self.is_unjudged {
            self.standing = VerdictStatus::Undecided;
            self.add_remark(reason.to_string());
        }
    }

    /// Copies the counts and indices of failed runs from `per_run`.
    pub fn with_run_counts(self, per_run: ExpectationVerdict) -> ExpectationVerdict {
        let ExpectationVerdict { failed, undecided, first_failed, worst, .. } = per_run;
        ExpectationVerdict { failed, undecided, first_failed, worst, ..self }
    }

    /// Fills in the counts and indices for a verdict on a single run.
    pub fn with_counts_of_one_run(self) -> ExpectationVerdict {
        let [failed, undecided] =
            [VerdictStatus::Failed, VerdictStatus::Undecided].map(|status| u64::from(self.standing == status));
        let first_failed = (failed > 0).then_some(0);
        ExpectationVerdict { failed, undecided, first_failed, worst: first_failed, ..self }
    }

    /// For a claim that did not hold: `observed` without the example of [`VerdictStatus::with_example`].
    pub fn without_example(&self, claim: &Claim, runs: u64) -> String {
        let is_of_each_run = matches!(claim, Claim::Compare(comparison) if matches!(comparison.subject, Subject::EachRun(_)));
        let count = if self.standing == VerdictStatus::Failed { self.failed } else { self.undecided };
        let has_example = runs > 1 && count > 0 && (is_of_each_run || self.value.is_none());
        if has_example { self.standing.in_runs(count, runs) } else { self.observed.clone() }
    }

    /// Adds a caveat to both `remarks` and `observed`.
    pub fn add_remark(&mut self, remark: String) {
        self.observed += &format!("; {remark}");
        self.remarks.push(remark);
    }
}
