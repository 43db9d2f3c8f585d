//! Judges an expectation over runs that arrive one at a time. The tally has a fixed size: it counts the verdicts on the single
//! runs, and gets the values again only if a statistic needs them.

use super::verdict::{ExpectationVerdict, RunResults, StoppingRule, VerdictStatus};
use super::{Claim, Comparison, EventCounts, Expectation, Subject};
use crate::expect::checks::{has_status, is_assertion};

use crate::statistics::Latencies;
use quorate_harness::judge::Status;
use std::borrow::Cow;

pub struct ExpectationTally<'p> {
    expectation: &'p Expectation,
    runs: usize,
    /// The verdicts on the first run: as a single run, and with its value as that of any statistic.
    first_verdicts: Option<[ExpectationVerdict; 2]>,
    /// Why the first run that missed the bound is censored, if it is.
    censoring: Option<String>,
    failed: Occurrences,
    undecided: Occurrences,
    /// The runs in which the expected check had nothing to judge. They count neither for nor against it, unless all runs do.
    idle: Occurrences,
    /// The index and value of the run that violates the bound the most or satisfies it the least. Ties go to the earliest run.
    worst: Option<(usize, f64)>,
    /// Empty unless the expectation bounds a rate of events.
    events: EventCounts,
}

/// The runs that have one status when judged alone.
#[derive(Default)]
struct Occurrences {
    count: u64,
    /// The index and the description of the first such run.
    first: Option<(usize, String)>,
}

impl<'p> ExpectationTally<'p> {
    pub fn new(expectation: &'p Expectation) -> ExpectationTally<'p> {
        let (failed, undecided, idle, events) = Default::default();
        ExpectationTally {
            expectation,
            runs: 0,
            first_verdicts: None,
            censoring: None,
            failed,
            undecided,
            idle,
            worst: None,
            events,
        }
    }

    /// Adds the next run in seed order.
    pub fn add_run(&mut self, run: &impl RunResults) {
        let (claim, index) = (&self.expectation.claim, self.runs);
        self.runs += 1;
        self.first_verdicts.get_or_insert_with(|| [self.expectation.judge_one(run), self.expectation.judge_as_each_run(run)]);
        let saw_nothing = match claim.check() {
            // A run that does not reach an assertion counts against its rate.
            Some(check) if is_assertion(check) => matches!(claim, Claim::Check(_)),
            check => check.is_some_and(|check| has_status(run, check, Status::NothingSeen)),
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
            if self.censoring.is_none() && !claim.pools_latencies() {
                self.censoring = claim.explain_censoring(run);
            }
        }
        if let Some(comparison) = claim.event_rate() {
            self.events.add_run(comparison.subject.name(), run);
        }
        if let Claim::Compare(comparison) = claim {
            let value = comparison.value_of(run);
            if self.worst.is_none_or(|(_, worst)| comparison.badness(value) > comparison.badness(worst)) {
                self.worst = Some((index, value));
            }
        }
    }

    /// Judges the runs so far. `values` has their [contributions](Claim::contribution_of) and `latencies` their latencies, in the
    /// same order, as far as the claim needs them.
    pub fn verdict<'r>(
        &self,
        values: impl Iterator<Item = [f64; 2]> + Clone,
        latencies: impl Iterator<Item = Cow<'r, Latencies>> + Clone,
        rule: StoppingRule,
    ) -> ExpectationVerdict {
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
            Claim::Compare(comparison) => self.judge_comparison(comparison, values, latencies, rule),
        };
        match self.censoring.clone().filter(|_| verdict.standing != VerdictStatus::Held) {
            Some(remark) if claim.binds_each_run() => verdict.remarks.push(remark),
            Some(remark) => verdict.add_remark(remark),
            None => {}
        }
        verdict
    }

    fn judge_comparison<'r>(
        &self,
        comparison: &Comparison,
        values: impl Iterator<Item = [f64; 2]> + Clone,
        latencies: impl Iterator<Item = Cow<'r, Latencies>> + Clone,
        rule: StoppingRule,
    ) -> ExpectationVerdict {
        let (per_run, runs) = (self.judge_each_run(), self.runs as u64);
        let (worst, worst_value) = self.worst.expect("each run has a value for a comparison");
        let mut estimate = match &comparison.subject {
            Subject::EachRun(_) => return ExpectationVerdict { value: Some(worst_value), worst: Some(worst), ..per_run },
            Subject::Rate(_) if self.idle.count == runs => return per_run,
            // A run either counts against a rate or does not, so the first failed run in `per_run.worst` is already the worst.
            Subject::Rate(_) => {
                let mut estimate = comparison.judge_rate(runs - self.idle.count, rule, per_run);
                self.require_enough_runs(comparison, &mut estimate, rule);
                return estimate;
            }
            &Subject::Operations(quantile, scope) => {
                comparison.judge_operations(quantile, latencies.map(|run| scope.select(run)), runs)
            }
            Subject::Statistic(_, metric) if metric.is_event_rate() => comparison.judge_events(&self.events),
            Subject::Statistic(statistic, metric) => {
                let judge_side = |side: usize| {
                    comparison.judge_statistic(*statistic, metric, values.clone().map(move |sides| sides[side]), rule)
                };
                let mut shown = judge_side(0);
                if values.clone().any(|[shown, at_worst]| shown != at_worst) && judge_side(1).standing != shown.standing {
                    shown.standing = VerdictStatus::Undecided;
                }
                shown
            }
        };
        // A statistic cannot fail only because of runs that were too short to have a value.
        if estimate.standing == VerdictStatus::Failed && per_run.standing == VerdictStatus::Undecided {
            return per_run;
        }
        self.require_enough_runs(comparison, &mut estimate, rule);
        estimate.with_run_counts(ExpectationVerdict { worst: Some(worst), ..per_run })
    }

    fn require_enough_runs(&self, comparison: &Comparison, estimate: &mut ExpectationVerdict, rule: StoppingRule) {
        // Runs stop early only if the rest of the budget could not change the verdict.
        let planned_runs = if let StoppingRule::Sequential { budget } = rule { budget } else { self.runs as u64 };
        let needed = comparison.runs_needed() + self.idle.count;
        // Many operations can bound their quantile with fewer runs.
        let has_end = comparison.subject.pooled().is_some()
            && estimate
                .interval
                .is_some_and(|it| if self.expectation.claim.is_lower_bound() { it.low } else { it.high }.is_finite());
        let lacks_answers = comparison.subject.pooled().is_some() && estimate.interval.is_none();
        if planned_runs < needed && !has_end && !lacks_answers {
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

impl ExpectationVerdict {
    /// For a claim that did not hold: `observed` without the example that `ExpectationTally::judge_each_run` gives.
    pub fn without_example(&self, claim: &Claim, runs: u64) -> String {
        let is_of_each_run = matches!(claim, Claim::Compare(comparison) if matches!(comparison.subject, Subject::EachRun(_)));
        let count = if self.standing == VerdictStatus::Failed { self.failed } else { self.undecided };
        let has_example = runs > 1 && count > 0 && (is_of_each_run || self.value.is_none());
        if has_example { self.standing.in_runs(count, runs) } else { self.observed.clone() }
    }
}
