//! Judges expectations (the checks and bounds in a scenario's `[expect]` table) over one run or several.
//!
//! A check, or a comparison without a statistic, must hold in every run. A statistic is judged by its point estimate, once there are
//! enough runs for its confidence interval to have an end on the side of the bound. If the expectation states a confidence level,
//! the interval decides instead, and the expectation is undecided as long as the interval contains the bound.
//!
//! A run that lacks the metric counts as infinitely bad; for example, a run that never converges has no `convergence.time`.
//! Likewise, a run in which the condition of a rate is undecided counts against the rate. The exception is a run whose
//! replicas were still converging because clients sent until its end: it leaves a bound on convergence undecided.

use super::checks::{finding_in, premature_metric_reason};
use super::format::{format_metric, format_value};
use super::verdict::{ExpectationVerdict, RunResults, StoppingRule, VerdictStatus};
use super::{Censoring, Claim, Comparator, Comparison, EventCounts, Expectation, ExpectationTally, Statistic, Subject};
use crate::metrics::Unit;
use crate::numbers::count_with_noun;
use crate::statistics::{Latencies, LatencyScope};
use quorate_check::Verdict;
use quorate_harness::judge::{Finding, Status};

impl Expectation {
    /// Judges a single run. Of a statistic over seeds, that only shows its value.
    pub fn judge_one(&self, run: &impl RunResults) -> ExpectationVerdict {
        let verdict = match self.claim.event_rate() {
            Some(comparison) => {
                let mut counts = EventCounts::default();
                counts.add_run(comparison.subject.name(), run);
                comparison.judge_events(&counts)
            }
            None => self.judge_as_each_run(run),
        };
        let is_too_short = self.claim.event_rate().is_some() && verdict.standing == VerdictStatus::Undecided;
        let is_unjudged = self.claim.is_over_seeds() || is_too_short;
        let standing = if is_unjudged { VerdictStatus::Held } else { verdict.standing };
        ExpectationVerdict { standing, is_unjudged, ..verdict }.with_counts_of_one_run()
    }

    /// Takes the run's own value for that of any statistic.
    pub(super) fn judge_as_each_run(&self, run: &impl RunResults) -> ExpectationVerdict {
        let value = match &self.claim {
            Claim::Check(_) => None,
            Claim::Compare(comparison) => Some(comparison.value_of(run)),
        };
        let (standing, observed) = (self.claim.judge_run(run), self.claim.describe_run(run));
        let mut verdict = ExpectationVerdict { standing, observed, value, ..ExpectationVerdict::default() };
        verdict.remarks.extend(self.claim.explain_censoring(run).filter(|_| standing != VerdictStatus::Held));
        verdict
    }

    /// Judges runs in seed order.
    pub fn judge_many<S: RunResults>(&self, runs: &[S], rule: StoppingRule) -> ExpectationVerdict {
        let mut tally = ExpectationTally::new(self);
        runs.iter().for_each(|run| tally.add_run(run));
        let values = runs.iter().filter_map(|run| self.claim.contribution_of(run));
        let mut verdict = tally.verdict(values, runs.iter().map(RunResults::latencies), rule);
        let missing_count = |name: &str| runs.iter().filter(|run| run.metric(name).is_none()).count() as u64;
        let missing = self.reading().map(|metric| (&metric.name, missing_count(&metric.name)));
        // The sentence about a single run already says that its value is missing.
        let of_one_run = (runs.len() == 1).then(|| verdict.observed.clone());
        if let Some((name, count @ 1..)) = missing {
            verdict.add_remark(format!("{} without {name} counted as the worst case", count_with_noun(count, "run")));
        }
        ExpectationVerdict { observed: of_one_run.unwrap_or(verdict.observed), ..verdict }
    }
}

impl Claim {
    /// What a run adds to a statistic over runs: the value that it has shown, and the one that counts if its open waits go on,
    /// or if only its answers count. `None` for any other claim.
    pub fn contribution_of(&self, run: &impl RunResults) -> Option<[f64; 2]> {
        let Claim::Compare(comparison @ Comparison { subject: Subject::Statistic(..), .. }) = self else { return None };
        let shown = comparison.value_of(run);
        let may_grow = comparison.censoring(run).is_some_and(|it| it.possible != it.certain && !comparison.accepts(it.possible));
        let of_answers = comparison.value_of_answers(run).filter(|value| comparison.badness(*value) > comparison.badness(shown));
        Some([shown, if may_grow { comparison.worst_value() } else { of_answers.unwrap_or(shown) }])
    }

    /// Says which waits that never ended the run's value rests on.
    pub(super) fn explain_censoring(&self, run: &impl RunResults) -> Option<String> {
        let Claim::Compare(comparison) = self else { return None };
        if comparison.holds_only_by_rank(run) {
            return Some(ANSWERS_MISS_BOUND.to_string());
        }
        let Some((_, scope)) = comparison.subject.pooled() else {
            return Some(run.censoring(&self.metric()?.name)?.explanation());
        };
        explain_unanswered(&Latencies::against_bound(scope.select(run.latencies()), comparison.bound))
    }

    /// Judges the condition of a rate with an upper bound. A run without the metric satisfies it, and so counts against the rate.
    /// Only a time that has no value is certainly not short.
    fn judge_as_harm(&self, run: &impl RunResults) -> VerdictStatus {
        let status = self.judge_by_rank(run);
        let Claim::Compare(comparison) = self else { return status };
        // The run must not count for the rate merely because operations got no answer.
        if status == VerdictStatus::Failed && comparison.value_of_answers(run).is_some_and(|value| comparison.accepts(value)) {
            return VerdictStatus::Undecided;
        }
        let is_measured_time =
            comparison.subject.unit() == Unit::Seconds && !self.metric().is_some_and(super::MetricRef::is_derived);
        let asks_for_short_time = is_measured_time && comparison.worst_value() == f64::INFINITY;
        let lacks_value = comparison.measured(run).is_none() && !asks_for_short_time;
        if status == VerdictStatus::Failed && lacks_value { VerdictStatus::Held } else { status }
    }

    /// The reason why a bound is undecided: the run ended before the metric had its final value.
    fn premature_reason<'r>(&self, run: &'r impl RunResults) -> Option<&'r str> {
        if matches!(self, Claim::Compare(_)) && super::checks::is_cut_short(run) {
            return Some(super::checks::CUT_SHORT);
        }
        let Claim::Compare(comparison) = self else { return None };
        let is_missed = || !comparison.accepts(comparison.value_of(run));
        let metric = match &comparison.subject {
            Subject::EachRun(metric) | Subject::Statistic(_, metric) if is_missed() => metric,
            Subject::Operations(_, LatencyScope::Window) if is_missed() => {
                return premature_metric_reason(comparison.subject.name(), run);
            }
            _ => return None,
        };
        metric.inputs().iter().find_map(|input| match input.check() {
            Some(_) => {
                run.metric(&input.name).or(run.metric(&metric.name)).is_none().then_some("a check in the condition is undecided")
            }
            None => premature_metric_reason(&input.name, run),
        })
    }

    /// Describes the value or evidence that a run produced for this claim.
    pub(super) fn describe_run(&self, run: &impl RunResults) -> String {
        if let Some(reason) = self.premature_reason(run) {
            return reason.to_string();
        }
        let explanation = self.explain_censoring(run).filter(|_| self.judge_run(run) != VerdictStatus::Held);
        self.describe_value(run) + &explanation.map_or_else(String::new, |explanation| format!("; {explanation}"))
    }

    fn describe_value(&self, run: &impl RunResults) -> String {
        match self {
            Claim::Check(name) => judge_check(name, run).1,
            Claim::Compare(comparison) => match &comparison.subject {
                Subject::Rate(condition) => {
                    condition.premature_reason(run).map_or_else(|| condition.describe_value(run), str::to_string)
                }
                Subject::EachRun(metric) | Subject::Statistic(_, metric) => match comparison.described_value(run) {
                    Some(value) if metric.is_event_rate() => super::format_rate(value),
                    _ if metric.is_condition() => metric.describe_inputs(run),
                    Some(f64::INFINITY) => "never".to_string(),
                    Some(value) => format_metric(value, metric),
                    None if metric.is_derived() => {
                        format!("this run has no {}, which counts as a failure: {}", metric.name, metric.describe_inputs(run))
                    }
                    None => format!("this run has no {}, which counts as a failure", metric.name),
                },
                _ => match comparison.described_value(run) {
                    Some(f64::INFINITY) => "never".to_string(),
                    Some(value) => format_value(value, Unit::Seconds),
                    None => NO_ANSWERED_OPERATION.to_string(),
                },
            },
        }
    }

    /// Judges one run in isolation. A statistic reduces to the run's own value, and a rate fails if this run counts against it.
    pub fn judge_run(&self, run: &impl RunResults) -> VerdictStatus {
        match self {
            Claim::Compare(comparison) if comparison.holds_only_by_rank(run) => VerdictStatus::Undecided,
            _ => self.judge_by_rank(run),
        }
    }

    /// Like `judge_run`, but operations without an answer may also make a bound hold.
    pub fn judge_by_rank(&self, run: &impl RunResults) -> VerdictStatus {
        match self {
            Claim::Check(name) => judge_check(name, run).0,
            // If the rate has an upper bound, the runs that satisfy the condition are the bad ones.
            Claim::Compare(Comparison { subject: Subject::Rate(condition), comparator, .. }) if comparator.is_upper_bound() => {
                condition.judge_as_harm(run).negated()
            }
            Claim::Compare(Comparison { subject: Subject::Rate(condition), .. }) => condition.judge_run(run),
            Claim::Compare(_) if self.premature_reason(run).is_some() => VerdictStatus::Undecided,
            Claim::Compare(comparison) if comparison.depends_on_open_wait(run) => VerdictStatus::Undecided,
            Claim::Compare(comparison) => VerdictStatus::from_bool(comparison.accepts(comparison.value_of(run))),
        }
    }

    /// Whether one run has no value of its own for the claim's statistic.
    pub fn needs_several_runs(&self) -> bool {
        let Claim::Compare(Comparison { subject, .. }) = self else { return false };
        matches!(subject, Subject::Statistic(Statistic::StandardDeviation, _) | Subject::Rate(_))
    }
}

impl Comparison {
    /// Returns the run's value, or the worst possible value if the run has none. For a rate, the value is 1 if the condition
    /// holds and 0 otherwise.
    pub(super) fn value_of(&self, run: &impl RunResults) -> f64 {
        self.measured(run).unwrap_or(self.worst_value())
    }

    fn measured(&self, run: &impl RunResults) -> Option<f64> {
        match &self.subject {
            Subject::EachRun(metric) | Subject::Statistic(_, metric) => {
                let value = run.censoring(&metric.name).map(|censoring| censoring.certain).or_else(|| run.metric(&metric.name));
                value.filter(|value| !value.is_nan())
            }
            Subject::Rate(condition) if self.comparator.is_upper_bound() => {
                Some(f64::from(condition.judge_as_harm(run) == VerdictStatus::Held))
            }
            Subject::Rate(condition) => Some(f64::from(condition.judge_run(run) == VerdictStatus::Held)),
            _ => self.pooled_latency_of(run),
        }
    }

    /// The value that explains the verdict on the run.
    fn described_value(&self, run: &impl RunResults) -> Option<f64> {
        if self.holds_only_by_rank(run) {
            self.value_of_answers(run).filter(|value| value.is_finite())
        } else {
            self.measured(run)
        }
    }

    fn censoring(&self, run: &impl RunResults) -> Option<Censoring> {
        let (Subject::EachRun(metric) | Subject::Statistic(_, metric)) = &self.subject else { return None };
        run.censoring(&metric.name)
    }

    /// Whether a wait that outlasted the run could still move the value across the bound.
    fn depends_on_open_wait(&self, run: &impl RunResults) -> bool {
        self.censoring(run).is_some_and(|censoring| self.accepts(censoring.certain) != self.accepts(censoring.possible))
    }

    /// The run's value without the operations that got no answer. `None` if it has no such operations.
    fn value_of_answers(&self, run: &impl RunResults) -> Option<f64> {
        let value = match self.subject.pooled() {
            Some((quantile, scope)) => {
                let latencies = scope.select(run.latencies());
                latencies.unserved()?;
                Latencies::known_against_bound(latencies, self.bound).quantile(quantile)
            }
            None => {
                self.censoring(run).filter(|censoring| censoring.unanswered_count > 0)?;
                run.metric(self.subject.name())
            }
        };
        Some(value.unwrap_or(self.worst_value()))
    }

    /// Whether the run meets the bound only because operations without an answer rank above every answer.
    fn holds_only_by_rank(&self, run: &impl RunResults) -> bool {
        self.value_of_answers(run).is_some_and(|value| !self.accepts(value) && self.accepts(self.value_of(run)))
    }

    /// The run's own value of a quantile over operations.
    fn pooled_latency_of(&self, run: &impl RunResults) -> Option<f64> {
        let (quantile, scope) = self.subject.pooled()?;
        Latencies::against_bound(scope.select(run.latencies()), self.bound).quantile(quantile)
    }

    /// Returns positive or negative infinity, whichever violates any bound of this comparison.
    pub(super) fn worst_value(&self) -> f64 {
        match self.comparator {
            Comparator::Less | Comparator::AtMost | Comparator::Equal => f64::INFINITY,
            Comparator::Greater | Comparator::AtLeast => f64::NEG_INFINITY,
        }
    }

    /// Orders values by how much they violate the bound, or how little they satisfy it.
    pub(super) fn badness(&self, value: f64) -> f64 {
        match self.comparator {
            Comparator::Equal => (value - self.bound).abs(),
            Comparator::Less | Comparator::AtMost => value,
            Comparator::Greater | Comparator::AtLeast => -value,
        }
    }

    pub(super) fn accepts(&self, value: f64) -> bool {
        self.comparator.holds(value, self.bound)
    }
}

/// `None` unless [`Latencies::against_bound`] has found operations without an answer.
pub(super) fn explain_unanswered(latencies: &Latencies) -> Option<String> {
    let (unanswered_count, operation_count) = (latencies.unanswered_count(), latencies.count());
    let censoring = Censoring { unanswered_count, operation_count, ..Censoring::open(f64::INFINITY, f64::INFINITY) };
    (unanswered_count > 0).then(|| censoring.explanation())
}

pub(super) const ANSWERS_MISS_BOUND: &str =
    "the answers miss the bound, and operations without an answer cannot meet it for them";

pub(super) const NO_ANSWERED_OPERATION: &str = "no operation was answered, which counts as a failure";

/// Returns the status of a check in a run, together with the evidence for a violation or the reason why it is undecided.
fn judge_check(name: &'static str, run: &impl RunResults) -> (VerdictStatus, String) {
    let Some((verdict, finding)) = run.check(name).zip(finding_in(run, name)) else {
        return (VerdictStatus::Undecided, format!("{name} was not evaluated in this run"));
    };
    match verdict {
        Verdict::Ok => (VerdictStatus::Held, "ok".to_string()),
        Verdict::Violation(evidence) => (VerdictStatus::Failed, evidence.clone()),
        Verdict::Unknown(reason) => (VerdictStatus::Undecided, reason.clone()),
        // A skipped check normally counts as held, but must not satisfy an expectation that explicitly asks for it.
        Verdict::NotJudged(text) => (VerdictStatus::Undecided, describe_unjudged(&finding, text)),
    }
}

/// Describes a check that was not judged. `text` is that of its verdict.
pub fn describe_unjudged(finding: &Finding, text: &str) -> String {
    format!("not judged: {}", if finding.status == Status::NothingSeen { &finding.reason } else { text })
}
