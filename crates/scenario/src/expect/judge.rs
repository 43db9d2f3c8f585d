//! Judges an expectation in one run. `quorate-run` combines the runs.
//!
//! One rule judges every bound: it holds if it accepts the whole range of the value, fails if it accepts none of it, and is otherwise
//! undecided. A run that had nothing to measure counts as the worst case.

use super::checks::{CUT_SHORT, is_cut_short, premature_metric_reason};
use super::format::{format_metric, format_value};
use super::verdict::{ExpectationVerdict, RunResults, VerdictStatus};
use super::{Claim, Comparator, Comparison, EventCounts, Expectation, MetricRef, Statistic, Subject};
use crate::metrics::{Range, Unanswered, Unit, Value};
use crate::numbers::{count_with_noun, format_count};
use crate::statistics::{Latencies, LatencyScope};
use quorate_harness::judge::{Finding, Status, describe};

pub(crate) const ANSWERS_MISS_BOUND: &str =
    "the answers miss the bound, and operations without an answer cannot meet it for them";
pub const NO_ANSWERED_OPERATION: &str = "no operation was answered, which counts as a failure";
const NOTHING_HAPPENED: &str = "the leader was never lost, so there was no outage to measure";
pub(crate) const OPEN_WAIT: &str = "a wait was cut off; end the clients and the faults earlier, or give the clients a timeout";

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
    pub fn judge_as_each_run(&self, run: &impl RunResults) -> ExpectationVerdict {
        let value = match &self.claim {
            Claim::Check(_) => None,
            Claim::Compare(comparison) => (!self.claim.lacks_subject(run)).then(|| comparison.shown_in(run)),
        };
        let (standing, observed) = (self.claim.judge_run(run), self.claim.describe_run(run));
        let mut verdict = ExpectationVerdict { standing, observed, value, ..ExpectationVerdict::default() };
        verdict.remarks.extend(self.claim.explain_range(run).filter(|_| standing != VerdictStatus::Held));
        verdict
    }
}

impl Claim {
    /// Judges one run in isolation. A statistic reduces to the run's own value, and a rate fails if this run counts against it.
    pub fn judge_run(&self, run: &impl RunResults) -> VerdictStatus {
        match self {
            // A check that is not judged normally counts as held, but must not satisfy an expectation that asks for it.
            Claim::Check(name) => match run.check(name).map(|finding| finding.status) {
                Some(Status::Held) => VerdictStatus::Held,
                Some(Status::Violated) => VerdictStatus::Failed,
                _ => VerdictStatus::Undecided,
            },
            // If the rate has an upper bound, the runs that satisfy the condition are the bad ones.
            Claim::Compare(Comparison { subject: Subject::Rate(condition), comparator, .. }) if comparator.is_upper_bound() => {
                condition.judge_as_harm(run).negated()
            }
            Claim::Compare(Comparison { subject: Subject::Rate(condition), .. }) => condition.judge_run(run),
            Claim::Compare(comparison) => comparison.judge(comparison.range_in(run)),
        }
    }

    /// Whether the claim bounds something that has not happened in the run, which then counts neither for nor against it.
    pub fn lacks_subject(&self, run: &impl RunResults) -> bool {
        match self {
            Claim::Check(_) => false,
            Claim::Compare(comparison) => match &comparison.subject {
                Subject::Rate(condition) => condition.lacks_subject(run),
                Subject::EachRun(metric) | Subject::Statistic(_, metric) => {
                    run.inexact_value(&metric.name).is_some_and(Value::is_absent)
                }
                Subject::Operations(..) => false,
            },
        }
    }

    /// Judges a condition that the run should not meet. Whatever would keep it from holding as an expectation must not clear it now.
    fn judge_as_harm(&self, run: &impl RunResults) -> VerdictStatus {
        let Claim::Compare(comparison) = self else { return self.judge_run(run) };
        if matches!(comparison.subject, Subject::Rate(_)) || comparison.doubt(run).is_some() {
            return self.judge_run(run);
        }
        let Some(value) = comparison.value_in(run) else {
            // Only a time that has no value is certainly not short.
            let is_measured_time =
                comparison.subject.unit() == Unit::Seconds && !self.metric().is_some_and(MetricRef::is_derived);
            return VerdictStatus::from_bool(!is_measured_time || comparison.worst_value() < 0.0);
        };
        let of_answers = value.number().filter(|number| value.unanswered.count > 0 && comparison.accepts(*number));
        comparison.judge(of_answers.map_or(value.range, |number| value.range.including(number)))
    }

    /// Says why the run's value is not its listed number.
    pub fn explain_range(&self, run: &impl RunResults) -> Option<String> {
        let Claim::Compare(comparison) = self else { return None };
        if let Subject::Rate(condition) = &comparison.subject {
            return condition.explain_range(run);
        }
        let value = comparison.value_in(run).filter(|value| !value.is_exact() && !value.is_absent())?;
        match value.unanswered.count {
            0 if value.range == Range::ENDLESS || comparison.doubt(run).is_some() => None,
            0 => Some(OPEN_WAIT.to_string()),
            _ if comparison.holds_only_by_rank(value) => Some(ANSWERS_MISS_BOUND.to_string()),
            _ => Some(describe_unanswered(value.unanswered)),
        }
    }

    /// Describes the value or evidence that a run produced for this claim.
    pub fn describe_run(&self, run: &impl RunResults) -> String {
        let explanation = self.explain_range(run).filter(|_| self.judge_run(run) != VerdictStatus::Held);
        self.describe_value(run) + &explanation.map_or_else(String::new, |explanation| format!("; {explanation}"))
    }

    fn describe_value(&self, run: &impl RunResults) -> String {
        match self {
            Claim::Check(name) => run.check(name).map_or_else(|| format!("{name} was not evaluated in this run"), describe_check),
            Claim::Compare(comparison) => comparison.doubt(run).unwrap_or_else(|| comparison.describe_value(run)),
        }
    }

    /// Whether one run has no value of its own for the claim's statistic.
    pub fn needs_several_runs(&self) -> bool {
        let Claim::Compare(Comparison { subject, .. }) = self else { return false };
        matches!(subject, Subject::Statistic(Statistic::StandardDeviation, _) | Subject::Rate(_))
    }
}

impl Comparison {
    /// The one rule.
    pub fn judge(&self, Range { low, high }: Range) -> VerdictStatus {
        match (self.accepts(low), self.accepts(high)) {
            _ if low > high => VerdictStatus::Undecided,
            (true, true) => VerdictStatus::Held,
            // For `==`, both ends can fail while the range still contains the bound.
            (false, false) if self.comparator != Comparator::Equal || !(low..=high).contains(&self.bound) => {
                VerdictStatus::Failed
            }
            _ => VerdictStatus::Undecided,
        }
    }

    /// The run's own value of the subject. That of a rate says whether its condition holds.
    pub fn value_in(&self, run: &impl RunResults) -> Option<Value> {
        match &self.subject {
            Subject::EachRun(metric) | Subject::Statistic(_, metric) => run.value(metric),
            &Subject::Operations(quantile, scope) => Latencies::select(run.latencies(), scope).value(quantile),
            Subject::Rate(condition) if self.comparator.is_upper_bound() => Some(condition.judge_as_harm(run).into()),
            Subject::Rate(condition) => Some(condition.judge_run(run).into()),
        }
    }

    /// What the run contributes to the verdict.
    pub fn range_in(&self, run: &impl RunResults) -> Range {
        let value = self.value_in(run);
        let range = value.map_or(Range::point(self.worst_value()), |value| self.range_without_help(value));
        if self.doubt_about(value, run).is_none() {
            return range;
        }
        let (low, high) = super::range::value_range(&self.subject);
        range.including(low).including(high)
    }

    /// Operations without an answer rank above every answer, but never make a bound hold.
    fn range_without_help(&self, value: Value) -> Range {
        let of_answers = value.number().unwrap_or(self.worst_value());
        let is_worse = [value.range.low, value.range.high].iter().all(|end| self.badness(of_answers) > self.badness(*end));
        if value.unanswered.count > 0 && is_worse { value.range.including(of_answers) } else { value.range }
    }

    fn holds_only_by_rank(&self, value: Value) -> bool {
        self.judge(value.range) == VerdictStatus::Held && self.judge(self.range_without_help(value)) != VerdictStatus::Held
    }

    /// The number that stands for the run in a verdict.
    pub fn shown_in(&self, run: &impl RunResults) -> f64 {
        match self.value_in(run) {
            Some(value) if value.range == Range::UNDECIDED && value.is_unfinished() => self.worst_value().clamp(0.0, 1.0),
            value => value.and_then(|value| value.as_judged().listed).unwrap_or(self.worst_value()),
        }
    }

    /// The reason why the run's value says nothing about the bound.
    fn doubt(&self, run: &impl RunResults) -> Option<String> {
        self.doubt_about(self.value_in(run), run)
    }

    fn doubt_about(&self, value: Option<Value>, run: &impl RunResults) -> Option<String> {
        if is_cut_short(run) {
            return Some(CUT_SHORT.to_string());
        }
        if value.is_some_and(|value| self.judge(value.range) == VerdictStatus::Held) {
            return None;
        }
        let inputs = match &self.subject {
            Subject::EachRun(metric) | Subject::Statistic(_, metric) => metric.inputs(),
            Subject::Operations(_, LatencyScope::Window) => vec![MetricRef::of_latency(LatencyScope::Window)],
            _ => return None,
        };
        let lacks_number = value.and_then(Value::number).is_none();
        inputs.iter().find_map(|input| match input.check() {
            Some(_) => {
                (lacks_number && run.metric(&input.name).is_none()).then(|| "a check in the condition is undecided".to_string())
            }
            None => premature_metric_reason(input, run),
        })
    }

    fn describe_value(&self, run: &impl RunResults) -> String {
        let metric = match &self.subject {
            Subject::Rate(condition) => return condition.describe_value(run),
            _ if self.value_in(run).is_some_and(Value::is_absent) => return NOTHING_HAPPENED.to_string(),
            Subject::EachRun(metric) | Subject::Statistic(_, metric) if metric.is_condition() => {
                return metric.describe_inputs(run);
            }
            Subject::EachRun(metric) | Subject::Statistic(_, metric) => Some(metric),
            Subject::Operations(..) => None,
        };
        let format = |number: f64| match metric {
            Some(metric) if metric.is_event_rate() => super::format_rate(number),
            Some(metric) => format_metric(number, metric),
            None => format_value(number, Unit::Seconds),
        };
        match (self.value_in(run), metric) {
            (Some(value), _) if self.holds_only_by_rank(value) => {
                value.number().map_or_else(|| describe_value(value, &format), format)
            }
            (Some(value), _) => describe_value(value, &format),
            (None, Some(metric)) if metric.is_derived() => {
                format!("this run has no {}, which counts as a failure: {}", metric.name, metric.describe_inputs(run))
            }
            (None, Some(metric)) => format!("this run has no {}, which counts as a failure", metric.name),
            (None, None) => NO_ANSWERED_OPERATION.to_string(),
        }
    }

    /// Returns positive or negative infinity, whichever violates any bound of this comparison.
    pub fn worst_value(&self) -> f64 {
        match self.comparator {
            Comparator::Less | Comparator::AtMost | Comparator::Equal => f64::INFINITY,
            Comparator::Greater | Comparator::AtLeast => f64::NEG_INFINITY,
        }
    }

    /// Orders values by how much they violate the bound, or how little they satisfy it.
    pub fn badness(&self, value: f64) -> f64 {
        match self.comparator {
            Comparator::Equal => (value - self.bound).abs(),
            Comparator::Less | Comparator::AtMost => value,
            Comparator::Greater | Comparator::AtLeast => -value,
        }
    }

    pub(super) fn accepts(&self, value: f64) -> bool {
        self.comparator.holds(value, self.bound)
    }

    /// Returns the confidence level that the expectation states, or 95 % by default.
    pub fn level(&self) -> f64 {
        self.confidence.unwrap_or(0.95)
    }
}

impl From<VerdictStatus> for Value {
    fn from(status: VerdictStatus) -> Value {
        if status == VerdictStatus::Undecided { Value::UNDECIDED } else { Value::of_condition(status == VerdictStatus::Held) }
    }
}

/// The value as a bound judges it: a number, `never`, or what it is known to exceed.
pub fn describe_value(value: Value, format: &dyn Fn(f64) -> String) -> String {
    let Range { low, high } = value.range;
    match (value.as_judged().number(), value.exceeds) {
        (Some(number), _) if high < f64::INFINITY || value.listed == Some(number) => format(number),
        (_, Some(waited)) if low == f64::INFINITY => format!("never, after {}", format(waited)),
        _ if low == f64::INFINITY => "never".to_string(),
        _ if high == f64::INFINITY && low.is_finite() => format!("> {}", format(low)),
        _ if low == high => format(low),
        _ => format!("between {} and {}", format(low), format(high)),
    }
}

pub fn describe_unanswered(Unanswered { count, total }: Unanswered) -> String {
    format!("{} of {} got no answer, which ranks above every answer", format_count(count), count_with_noun(total, "operation"))
}

/// The evidence of an expected check, or the reason why it is undecided.
pub fn describe_check(finding: &Finding) -> String {
    match finding.status {
        Status::Held => "ok".to_string(),
        Status::NothingSeen => format!("not judged: {}", finding.reason),
        status if status.is_judged() => describe(finding),
        _ => format!("not judged: {}", describe(finding)),
    }
}
