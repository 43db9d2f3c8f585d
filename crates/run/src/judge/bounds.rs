//! Judges an expectation over runs that arrive one at a time.
//!
//! A check, or a bound without a statistic, must hold in every run. A mean, a quantile, an extreme and a rate are monotone, so the
//! statistic of the low ends and that of the high ends enclose the true one, and [the rule of one run](Comparison::judge) judges that
//! range. With a confidence level, the range reaches to the ends of their intervals.

use crate::estimate::columns::ColumnStore;
use crate::estimate::{Estimate, Measure, Sample, Shared, Statistics};
use crate::value::{Note, NoteKind, RunRow, note_on};
use quorate_harness::judge::Status;
use quorate_scenario::expect::checks::is_assertion;
use quorate_scenario::expect::format::{describe_interval, format_metric, format_number, format_value};
use quorate_scenario::expect::judge::NO_ANSWERED_OPERATION;
use quorate_scenario::expect::{
    Claim, Comparison, Expectation, ExpectationVerdict, RunResults, Statistic, StoppingRule, Subject, VerdictStatus,
};
use quorate_scenario::metrics::{Range, Unit};
use quorate_scenario::numbers::{self, count_with_noun};
use quorate_scenario::statistics::{Interval, MeanMethod, Rigour};
use std::io;

pub(super) struct ExpectationTally<'p> {
    pub(super) expectation: &'p Expectation,
    /// The sample of the value that it bounds.
    pub(super) sample: Option<Sample>,
    runs: usize,
    /// The verdicts on the first run: as a single run, and with its value as that of any statistic.
    first_verdicts: Option<[ExpectationVerdict; 2]>,
    /// Why the first run that did not meet the bound has a range, if it has one.
    explanation: Option<String>,
    failed: Occurrences,
    undecided: Occurrences,
    /// The runs in which the check or the bound had nothing to judge. They count neither for nor against it, unless all runs do.
    idle: Occurrences,
    /// The index and value of the run that violates the bound the most or satisfies it the least. Ties go to the earliest run.
    worst: Option<(usize, f64)>,
}

/// The runs that have one status when judged alone.
#[derive(Default)]
struct Occurrences {
    count: u64,
    /// The index and the description of the first such run.
    first: Option<(usize, String)>,
}

impl<'p> ExpectationTally<'p> {
    pub(super) fn new(expectation: &'p Expectation) -> ExpectationTally<'p> {
        let (failed, undecided, idle) = Default::default();
        let sample = Measure::of_expectation(expectation).map(Sample::new);
        ExpectationTally {
            expectation,
            sample,
            runs: 0,
            first_verdicts: None,
            explanation: None,
            failed,
            undecided,
            idle,
            worst: None,
        }
    }

    /// Adds the next run in seed order.
    pub(super) fn add_run(&mut self, run: &RunRow, store: &mut ColumnStore) -> io::Result<()> {
        let (claim, index) = (&self.expectation.claim, self.runs);
        self.runs += 1;
        self.first_verdicts.get_or_insert_with(|| [self.expectation.judge_one(run), self.expectation.judge_as_each_run(run)]);
        let saw_nothing = match claim.check() {
            // A run that does not reach an assertion counts against its rate.
            Some(check) if is_assertion(check) => matches!(claim, Claim::Check(_)),
            Some(check) => run.findings().has(check, Status::NothingSeen),
            None => claim.lacks_subject(run),
        };
        let occurrences = match claim.judge_run(run) {
            VerdictStatus::Held => None,
            VerdictStatus::Failed => Some(&mut self.failed),
            VerdictStatus::Undecided if saw_nothing => Some(&mut self.idle),
            VerdictStatus::Undecided => Some(&mut self.undecided),
        };
        if let Some(occurrences) = occurrences {
            occurrences.count += 1;
            occurrences.first.get_or_insert_with(|| (index, claim.describe_run(run)));
            self.explanation = self.explanation.take().or_else(|| claim.explain_range(run));
        }
        let (Claim::Compare(comparison), Some(sample)) = (claim, &mut self.sample) else { return Ok(()) };
        let value = comparison.shown_in(run);
        if !saw_nothing && self.worst.is_none_or(|(_, worst)| comparison.badness(value) > comparison.badness(worst)) {
            self.worst = Some((index, value));
        }
        if !saw_nothing && !claim.binds_each_run() && !claim.pools_latencies() {
            sample.add_range(comparison.range_in(run), store)?;
        }
        sample.add_run(run, store)
    }

    /// Judges the runs so far. The estimate is that of the bounded value.
    pub(super) fn judge(&self, shared: Shared<'_>, rule: StoppingRule) -> (ExpectationVerdict, Option<Estimate>) {
        let mut verdict = self.verdict(shared, rule);
        let estimate = self.sample.as_ref().map(|sample| sample.estimate_with(verdict.value, verdict.interval, shared));
        estimate.iter().for_each(|estimate| qualify(&mut verdict, &self.expectation.claim, estimate));
        (verdict, estimate)
    }

    fn verdict(&self, shared: Shared<'_>, rule: StoppingRule) -> ExpectationVerdict {
        let Some([single, as_each_run]) = &self.first_verdicts else {
            return ExpectationVerdict { observed: "no runs".to_string(), ..ExpectationVerdict::default() };
        };
        let claim = &self.expectation.claim;
        let is_own_value = |comparison: &Comparison| {
            comparison.runs_needed() == 1 && comparison.confidence.is_none() && claim.event_rate().is_none()
        };
        let mut verdict = match claim {
            _ if rule == StoppingRule::SingleRun => return single.clone(),
            Claim::Check(_) if self.runs == 1 => return single.clone(),
            Claim::Check(_) => return self.judge_each_run(),
            Claim::Compare(comparison) if self.runs == 1 && is_own_value(comparison) && !claim.needs_several_runs() => {
                return as_each_run.clone().with_counts_of_one_run();
            }
            Claim::Compare(comparison) => self.judge_comparison(comparison, shared, rule),
        };
        match self.explanation.clone().filter(|_| verdict.standing != VerdictStatus::Held) {
            Some(remark) if claim.binds_each_run() => verdict.remarks.push(remark),
            Some(remark) => verdict.add_remark(format!("in one run, {remark}")),
            None => {}
        }
        verdict
    }

    fn judge_comparison(&self, comparison: &Comparison, shared: Shared<'_>, rule: StoppingRule) -> ExpectationVerdict {
        let (sample, mut per_run) = (self.sample.as_ref().expect("a bound has a sample"), self.judge_each_run());
        let Some((worst, worst_value)) = self.worst else { return per_run };
        let mut verdict = match &comparison.subject {
            Subject::EachRun(_) => return ExpectationVerdict { value: Some(worst_value), worst: Some(worst), ..per_run },
            Subject::Statistic(_, metric) if metric.is_event_rate() => comparison.judge_events(&sample.events),
            _ => self.judge_statistic(comparison, sample, shared, rule),
        };
        // A run either counts against a rate or does not, so the first failed one is already the worst.
        if !matches!(comparison.subject, Subject::Rate(_)) {
            per_run.worst = Some(worst);
        }
        self.require_enough_runs(comparison, &mut verdict, rule);
        if verdict.standing == VerdictStatus::Undecided
            && per_run.standing == VerdictStatus::Undecided
            && self.explanation.is_none()
        {
            verdict.add_remark(per_run.observed.clone());
        }
        verdict.with_run_counts(per_run)
    }

    fn judge_statistic(
        &self,
        comparison: &Comparison,
        sample: &Sample,
        shared: Shared<'_>,
        rule: StoppingRule,
    ) -> ExpectationVerdict {
        let is_sequential = rule != StoppingRule::FixedSample;
        let rigour = Rigour {
            level: comparison.level(),
            is_decisive: comparison.confidence.is_some(),
            sequential_bound: is_sequential.then_some(comparison.bound),
        };
        let [low, high] = sample.ends(shared, rigour);
        let (Some(low_value), Some(high_value)) = (low.value, high.value) else {
            let (value, observed) = (Some(comparison.worst_value()), NO_ANSWERED_OPERATION.to_string());
            return ExpectationVerdict { standing: VerdictStatus::Failed, value, observed, ..ExpectationVerdict::default() };
        };
        let range = match (comparison.confidence, low.interval, high.interval) {
            (Some(_), Some(low), Some(high)) => Range { low: low.low, high: high.high },
            _ => Range { low: low_value, high: high_value },
        };
        // Undecided runs count against a rate. Any other statistic shows what the runs have reached.
        let is_harm = matches!(comparison.subject, Subject::Rate(_)) && comparison.comparator.is_upper_bound();
        let shown = if is_harm { high } else { low };
        let mut verdict = ExpectationVerdict {
            standing: comparison.judge(range),
            value: shown.value,
            interval: shown.interval,
            observed: describe(comparison, &shown, self.runs as u64),
            ..ExpectationVerdict::default()
        };
        if let Subject::Statistic(statistic, metric) = &comparison.subject {
            let remark = comparison.sample_size_remark(*statistic, metric, &sample.moments_of_lows(shared), verdict.standing);
            remark.into_iter().for_each(|remark| verdict.add_remark(remark));
        }
        verdict
    }

    fn require_enough_runs(&self, comparison: &Comparison, estimate: &mut ExpectationVerdict, rule: StoppingRule) {
        // Runs stop early only if the rest of the budget could not change the verdict.
        let planned_runs = if let StoppingRule::Sequential { budget } = rule { budget } else { self.runs as u64 };
        let needed = comparison.runs_needed() + self.idle.count;
        // Many operations can bound their quantile with fewer runs.
        let has_end = |it: Interval| if self.expectation.claim.is_lower_bound() { it.low } else { it.high }.is_finite();
        let needs_no_more = comparison.subject.pooled().is_some() && estimate.interval.is_none_or(has_end);
        if planned_runs < needed && !needs_no_more {
            comparison.withhold(estimate, needed);
        }
    }

    /// Judges each run in isolation. The claim fails if any run fails, and is otherwise undecided if any run is undecided.
    fn judge_each_run(&self) -> ExpectationVerdict {
        let ExpectationTally { runs, failed, idle, .. } = self;
        let undecided = if idle.count == *runs as u64 { idle } else { &self.undecided };
        let describe =
            |status: VerdictStatus, count: u64, first_run: &str| (status, status.with_example(count, *runs as u64, first_run));
        let (standing, observed) = match (&failed.first, &undecided.first) {
            (Some((_, first_run)), _) => describe(VerdictStatus::Failed, failed.count, first_run),
            (None, Some(_)) if idle.count > 0 && self.expectation.claim.check().is_some_and(is_assertion) => {
                (VerdictStatus::Failed, format!("none of {runs} runs reaches it"))
            }
            (None, Some((_, first_run))) => describe(VerdictStatus::Undecided, undecided.count, first_run),
            (None, None) if idle.count == 0 => (VerdictStatus::Held, format!("held in all {runs} runs")),
            (None, None) => {
                let judged = *runs as u64 - idle.count;
                (VerdictStatus::Held, format!("held in {judged} of {runs} runs; the others had nothing to judge"))
            }
        };
        let first_failed = failed.first.as_ref().map(|(index, _)| *index);
        ExpectationVerdict {
            standing,
            observed,
            failed: failed.count,
            undecided: undecided.count,
            first_failed,
            worst: first_failed,
            ..ExpectationVerdict::default()
        }
    }
}

/// Puts a statistic and its interval into words.
fn describe(comparison: &Comparison, shown: &Statistics, runs: u64) -> String {
    let (value, count) = (shown.value.expect("a judged statistic has a value"), shown.count);
    let format = |number: f64| match &comparison.subject {
        Subject::Statistic(_, metric) => format_metric(number, metric),
        subject => format_value(number, subject.unit()),
    };
    let statement = match &comparison.subject {
        Subject::Rate(_) => format!("{} of {count} runs, a rate of {}", libm::round(value * count as f64), format_number(value)),
        Subject::Operations(quantile, _) => {
            let operations = count_with_noun(shown.operation_count, "operation");
            format!(
                "{quantile} is {} over {operations} from {}",
                format_value(value, Unit::Seconds),
                count_with_noun(runs, "run")
            )
        }
        Subject::Statistic(statistic, _) => format!("{statistic} is {} over {}", format(value), count_with_noun(count, "run")),
        Subject::EachRun(_) => unreachable!("a bound on each run has no statistic"),
    };
    let method = match shown.method.filter(|_| matches!(comparison.subject, Subject::Statistic(Statistic::Mean, _))) {
        Some(MeanMethod::RoughStudent) if comparison.confidence.is_none() => " (rough)",
        Some(MeanMethod::Hoeffding) if comparison.confidence.is_none() => " (Hoeffding)",
        _ => "",
    };
    statement + &describe_interval(shown.interval, comparison.level(), format) + method
}

/// Adds to a verdict what its value rests on. A run without a number counts in a bound, but not in a mean that is shown.
fn qualify(verdict: &mut ExpectationVerdict, claim: &Claim, estimate: &Estimate) {
    let runs = estimate.coverage.runs;
    let Some(judged) = verdict.value.filter(|_| runs > 1) else {
        // The sentence about a single run already says that its value is missing.
        return verdict.remarks.extend(estimate.remarks().into_iter().filter(|_| runs == 1 || !claim.binds_each_run()));
    };
    let differs = estimate.differs_from(Some(judged)) && !claim.binds_each_run();
    if differs || estimate.is_unfinished() && !claim.binds_each_run() {
        let earlier: String = verdict.remarks.iter().map(|remark| format!("; {remark}")).collect();
        verdict.observed = format!("{} over {}{earlier}", estimate.text_with_interval(), count_with_noun(runs, "run"));
    }
    // The verdict on a value that is too low already says that the run ended first.
    let too_low = note_on(Note::of(NoteKind::LowerBound));
    let is_told = |remark: &String| verdict.standing == VerdictStatus::Undecided && remark.ends_with(&too_low);
    let remarks = Vec::from_iter(estimate.remarks().into_iter().filter(|remark| !is_told(remark)));
    remarks.into_iter().for_each(|remark| verdict.add_remark(remark));
    if differs && !estimate.is_unfinished() {
        let (judged_text, coverage) = (numbers::format_value(judged, estimate.unit), &estimate.coverage);
        verdict.add_remark(match coverage.never {
            1.. if judged.is_finite() => format!("with the time that such runs had waited, it is at least {judged_text}"),
            1.. if verdict.standing == VerdictStatus::Held => format!("judged as {judged_text}, because such runs never finish"),
            _ => format!("judged as {judged_text}, because such runs count against the bound"),
        });
    }
}
