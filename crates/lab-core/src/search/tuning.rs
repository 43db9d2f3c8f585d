//! Tunes several keys: a method searches for the best setting, and fresh seeds then confirm it.

use super::methods::Method;
use super::random::Random;
use super::runner::Runner;
use super::space::Space;
use super::trial::{Trial, TrialReport, extend};
use super::tuner::{Allocation, Tuner};
use super::{Budget, SearchError};
use quorate_run::estimate::{Estimate, Measure};
use quorate_run::judge::{NO_IO, RunSet};
use quorate_run::value::{MARK, NoteKind, RunRow};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Unit;
use quorate_scenario::statistics::Interval;
use quorate_scenario::statistics::Rigour;

use quorate_scenario::text::Override;

/// Whether the measure should be small or large.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Goal {
    Minimise,
    Maximise,
}

impl Goal {
    pub(super) fn name(self) -> &'static str {
        if self == Goal::Minimise { "minimise" } else { "maximise" }
    }

    /// Turns a value of the measure into a number to minimise, and back.
    pub(crate) fn cost_of(self, value: f64) -> f64 {
        if self == Goal::Minimise { value } else { -value }
    }
}

/// The input of [`tune`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TuningQuestion {
    /// Each key with its values, such as `protocol.raft.heartbeat=10ms..1s log`.
    pub ranges: Vec<String>,
    pub goal: Goal,
    /// A measure as in tables, such as `p99(leader.recovery)`.
    pub measure: String,
    pub method: Method,
}

impl TuningQuestion {
    /// A question for the default method.
    pub fn new(ranges: &[String], goal: Goal, measure: &str) -> TuningQuestion {
        TuningQuestion { ranges: ranges.to_vec(), goal, measure: measure.trim().to_string(), method: Method::DEFAULT }
    }

    /// Loads the scenario with a setting, and parses the measure for it.
    pub(super) fn trial(&self, setting: Vec<Override>, first_seed: u64, simulator: &dyn Runner) -> Result<Trial, SearchError> {
        let mut trial = Trial::new(setting, first_seed, simulator);
        if let Ok(plan) = &mut trial.plan {
            trial.measure = Some(Measure::for_plan(&self.measure, plan).map_err(|error| {
                let is_key = trial.setting.iter().any(|change| change.key == self.measure);
                let error = if is_key {
                    error.with_help("to find the extreme value of a key, use --smallest or --largest")
                } else {
                    error
                };
                SearchError::Input(format!("--{} {}: {}", self.goal.name(), self.measure, error.describe(&self.measure)))
            })?);
        }
        Ok(trial)
    }

    /// The value by which settings are ranked, the estimate, and the interval of that value.
    /// A run without a value counts as the worst case, as in expectations.
    pub(super) fn estimate(&self, measure: &Measure, runs: &[RunRow]) -> (f64, Estimate, Option<Interval>) {
        let worst = self.goal.cost_of(f64::INFINITY);
        let set = RunSet::in_memory(&[], Some(measure), runs);
        let (estimate, ranked) = (set.estimate(0).expect(NO_IO), set.statistics(0, Rigour::REPORTED, Some(worst)).expect(NO_IO));
        // The worst case makes a standard deviation infinite, which must not win.
        let is_defined =
            |value: &f64| value.is_finite() || !value.is_nan() && estimate.coverage.never + estimate.coverage.undefined == 0;
        (ranked.value.filter(is_defined).unwrap_or(worst), estimate, ranked.interval)
    }
}

/// The result of [`tune`].
#[derive(Clone, Debug)]
pub struct Tuning {
    pub(super) scenario: String,
    pub(super) question: TuningQuestion,
    /// The best setting, on seeds that the search did not use.
    pub(super) winner: TrialReport,
    /// The measure on those seeds, with each run that lacks it as the worst case.
    pub(crate) value: f64,
    pub(super) interval: Option<Interval>,
    pub(crate) estimate: Estimate,
    pub(crate) unit: Unit,
    /// Caveats on the value and the setting, one sentence each.
    pub(super) notes: Vec<String>,
    /// Better settings that failed on fresh seeds.
    pub(super) rejected: Vec<TrialReport>,
    /// Whether the keys have so few values that every combination ran, whatever the method.
    pub(super) is_exhaustive: bool,
    pub(super) settings_tried: u64,
    pub(super) settings_invalid: u64,
    pub(crate) runs: u64,
}

impl Tuning {
    /// The verdict on the winner's expectations and checks, on fresh seeds. Undecided if they hold but the measure has no value.
    pub fn verdict(&self) -> VerdictStatus {
        self.winner.judgement.verdict.max(if self.value.is_finite() { VerdictStatus::Held } else { VerdictStatus::Undecided })
    }
}

/// Each confirmation, and there are at most [`CONFIRMATIONS_MAX`], takes one run in this many.
const RUNS_PER_CONFIRMING_SEED: u64 = 12;
const CONFIRMATIONS_MAX: u64 = 3;
const RUNS_PER_INCUMBENT_SEED: u32 = 25;
const RUNS_PER_FIRST_SEED: u64 = 400;

/// Searches for the setting with the best measure among those at which the expectations hold.
///
/// # Errors
/// If the question is malformed, the scenario is invalid with all settings, or the protocol panics.
pub fn tune(question: &TuningQuestion, budget: Budget, simulator: &dyn Runner) -> Result<Tuning, SearchError> {
    let space = Space::parse("--vary", &question.ranges, 2, simulator)?;
    let (first_seed, seed_block) = budget.seed_blocks(&space.plan)?;
    let (confirming_seeds, all_seeds) =
        (u64::from(budget.runs) / RUNS_PER_CONFIRMING_SEED, budget.runs / RUNS_PER_INCUMBENT_SEED);
    let runs = u64::from(budget.runs) - CONFIRMATIONS_MAX * confirming_seeds;
    let first_seeds = budget.seeds_or(u64::from(budget.runs) / RUNS_PER_FIRST_SEED, RUNS_PER_INCUMBENT_SEED)?;
    let combinations = space.ranges.iter().fold(1, |count: u64, range| count.saturating_mul(range.value_count() as u64));
    let seeds_for_each = runs / 2 / combinations;
    let is_exhaustive = seeds_for_each >= first_seeds;
    let first_seeds = if budget.seeds.is_some() { first_seeds } else { first_seeds.max(seeds_for_each).min(all_seeds.into()) };

    let mut tuner =
        Tuner::new(question, &space, Allocation { runs, first_seed, first_seeds, all_seeds: all_seeds.into() }, simulator);
    let method = if is_exhaustive { Method::Grid } else { question.method };
    method.run(&mut tuner, &mut Random::new(first_seed));
    tuner.error.take().map_or(Ok(()), Err)?;

    let (mut confirmations, mut runs) = (Vec::new(), tuner.spent);
    for (attempt, setting) in (1..=CONFIRMATIONS_MAX).zip(tuner.finalists()) {
        let mut trial = question.trial(setting, first_seed + attempt * seed_block, simulator)?;
        runs += extend(std::slice::from_mut(&mut trial), &[0], confirming_seeds, simulator)?;
        let report = trial.report();
        let has_failed = report.judgement.verdict == VerdictStatus::Failed;
        confirmations.push((trial, report));
        if !has_failed {
            break;
        }
    }
    let (trial, winner) = match confirmations.pop() {
        Some(last) => last,
        None => return Err(always_invalid(&tuner.trials[0])),
    };
    let (Ok(plan), Some(measure)) = (&trial.plan, &trial.measure) else { return Err(always_invalid(&trial)) };
    let (value, estimate, interval) = question.estimate(measure, &trial.runs);
    Ok(Tuning {
        scenario: plan.name.clone(),
        question: TuningQuestion { method, ..question.clone() },
        notes: notes_on(&trial, &estimate, value, &space),
        winner,
        value,
        interval,
        unit: measure.unit,
        estimate,
        rejected: confirmations.into_iter().map(|(_, report)| report).collect(),
        is_exhaustive: tuner.trials.len() as u64 == combinations && tuner.trials.iter().all(|trial| trial.runs_missing(1) == 0),
        settings_tried: tuner.trials.iter().filter(|trial| trial.runs_missing(1) == 0).count() as u64,
        settings_invalid: tuner.trials.iter().filter(|trial| trial.plan.is_err()).count() as u64,
        runs,
    })
}

fn always_invalid(trial: &Trial) -> SearchError {
    SearchError::AlwaysInvalid(trial.setting.clone(), trial.plan.as_ref().err().cloned().unwrap_or_default())
}

fn notes_on(winner: &Trial, estimate: &Estimate, ranked_as: f64, space: &Space) -> Vec<String> {
    // The report of the trial has the caveats that concern every value.
    let own = [estimate.remarks(), estimate.caveats.only(NoteKind::StoppedAtConvergence).lines()].concat();
    let mut notes = Vec::from_iter(own.iter().map(|note| format!("{MARK} {note}")));
    if estimate.differs_from(Some(ranked_as)) {
        notes
            .push(format!("The search ranks this as {}, because such runs count as the worst case.", estimate.format(ranked_as)));
    }
    for (range, change) in space.ranges.iter().zip(&winner.setting) {
        if range.is_interval() && [0.0, 1.0].iter().any(|end| range.setting_at(*end) == *change) {
            notes.push(format!("{} is at an end of its range; a wider range may give a better result.", change.key));
        }
    }
    notes
}
