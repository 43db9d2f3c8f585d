//! Scores the settings that a method proposes, and keeps the best.
//!
//! All settings run the same seeds, so that they are compared on equal luck. A setting starts with a few. While it beats the
//! *incumbent* (the best so far) on those seeds, their number doubles, and only a setting that still wins on all the incumbent's
//! seeds replaces it (Hutter et al., JAIR 36, 2009).

use super::SearchError;
use super::methods::{Objective, Point, Score};
use super::runner::Runner;
use super::space::Space;
use super::trial::{Trial, extend, judge};
use super::tuning::TuningQuestion;
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_scenario::expect::{Claim, Expectation, ExpectationVerdict, VerdictStatus};
use quorate_scenario::text::Override;

/// The violation of a setting whose expectations hold, but so narrowly that they may fail on other seeds.
const NARROW: f64 = 0.5;
/// A method that proposes only known or invalid settings this many times in a row has converged.
const IDLE_ROUNDS_MAX: u32 = 200;

/// How a search spends its runs.
#[derive(Clone, Copy)]
pub(super) struct Allocation {
    pub(super) runs: u64,
    pub(super) first_seed: u64,
    /// The seeds with which each setting starts.
    pub(super) first_seeds: u64,
    /// The seeds of an incumbent.
    pub(super) all_seeds: u64,
}

pub(super) struct Tuner<'a> {
    question: &'a TuningQuestion,
    space: &'a Space,
    simulator: &'a dyn Runner,
    allocation: Allocation,
    pub(super) trials: Vec<Trial>,
    /// The index of the trial with these values of the keys.
    indices: ChunkMap<Vec<String>, usize>,
    /// The score of a trial on a number of seeds.
    scores: ChunkMap<(usize, u64), Score>,
    incumbent: Option<usize>,
    pub(super) spent: u64,
    idle_rounds: u32,
    pub(super) error: Option<SearchError>,
}

impl<'a> Tuner<'a> {
    pub(super) fn new(question: &'a TuningQuestion, space: &'a Space, allocation: Allocation, simulator: &'a dyn Runner) -> Self {
        let (trials, indices, scores) = Default::default();
        Tuner {
            question,
            space,
            simulator,
            allocation,
            trials,
            indices,
            scores,
            incumbent: None,
            spent: 0,
            idle_rounds: 0,
            error: None,
        }
    }

    /// The settings to confirm, the best first: those whose expectations held on all seeds, or else the one that came closest.
    pub(super) fn finalists(&mut self) -> Vec<Vec<Override>> {
        let seeds = self.allocation.all_seeds;
        let complete: Vec<usize> =
            (0..self.trials.len()).filter(|index| self.trials[*index].runs.len() as u64 == seeds).collect();
        let mut ranked: Vec<(usize, Score)> = complete.into_iter().map(|index| (index, self.score_on(index, seeds))).collect();
        ranked.compact_sort_by(|(_, one), (_, other)| one.order(other));
        let holding = ranked.iter().filter(|(_, score)| score.violation <= NARROW).count();
        ranked.iter().take(holding.max(1)).map(|(index, _)| self.trials[*index].setting.clone()).collect()
    }

    fn keep<T>(&mut self, result: Result<T, SearchError>) -> Option<T> {
        result.map_err(|error| self.error = Some(error)).ok()
    }

    fn trial_at(&mut self, point: &Point) -> Option<usize> {
        let setting = self.space.setting_at(point);
        let values: Vec<String> = setting.iter().map(|change| change.value.clone()).collect();
        if let Some(index) = self.indices.get(&values) {
            return Some(*index);
        }
        let trial = self.keep(self.question.trial(setting, self.allocation.first_seed, self.simulator))?;
        self.indices.insert(values, self.trials.len());
        self.trials.push(trial.without_confidence());
        Some(self.trials.len() - 1)
    }

    /// Brings the trials to this many seeds, as far as the budget goes. `None` if it does not go far enough.
    fn extend(&mut self, chosen: &[usize], seeds: u64, reserve: u64) -> Option<()> {
        let mut runs_left = (self.allocation.runs - self.spent).saturating_sub(reserve);
        let mut is_affordable = |index: &&usize| {
            runs_left.checked_sub(self.trials[**index].runs_missing(seeds)).map(|left| runs_left = left).is_some()
        };
        let affordable = chosen.iter().take_while(|index| is_affordable(index)).count();
        let spent = extend(&mut self.trials, &chosen[..affordable], seeds, self.simulator);
        self.spent += self.keep(spent)?;
        (affordable == chosen.len()).then_some(())
    }

    /// The score of a trial on its first seeds.
    fn score_on(&mut self, index: usize, seeds: u64) -> Score {
        let trial = &self.trials[index];
        let (Ok(plan), Some(measure)) = (&trial.plan, &trial.measure) else {
            return Score { violation: f64::INFINITY, cost: f64::INFINITY };
        };
        *self.scores.entry((index, seeds)).or_insert_with(|| {
            let runs = &trial.runs[..seeds as usize];
            let judgement = judge(plan, runs);
            let expectations = judgement.expectations();
            let checks = judgement.required_checks().filter(|check| check.standing != VerdictStatus::Held);
            let mut violation = checks.map(|check| 1.0 + (check.failed + check.undecided) as f64 / seeds as f64).sum::<f64>()
                + expectations.clone().map(|(expectation, verdict)| violation_of(expectation, verdict, seeds)).sum::<f64>();
            // On fewer seeds, nearly every interval reaches the bound.
            let is_complete = seeds == self.allocation.all_seeds;
            if violation == 0.0
                && is_complete
                && expectations.clone().any(|(expectation, verdict)| is_narrow(expectation, verdict))
            {
                violation = NARROW;
            }
            let (value, _, _) = self.question.estimate(measure, runs);
            // Adding 0 turns -0 into 0, which the order of scores tells apart.
            Score { violation: violation + 0.0, cost: self.question.goal.cost_of(value) + 0.0 }
        })
    }

    /// The score of a trial on all seeds that it has, with its cost corrected for how lucky those seeds are for the incumbent.
    fn comparable_score(&mut self, index: usize) -> Score {
        let seeds = self.trials[index].runs.len() as u64;
        let score = self.score_on(index, seeds);
        let Some(incumbent) = self.incumbent.filter(|_| score.cost.is_finite()) else { return score };
        let luck = self.score_on(incumbent, seeds).cost - self.score_on(incumbent, self.allocation.all_seeds).cost;
        if luck.is_finite() { Score { cost: score.cost - luck, ..score } } else { score }
    }

    fn beats_incumbent(&mut self, index: usize) -> bool {
        let seeds = self.trials[index].runs.len() as u64;
        let score = self.score_on(index, seeds);
        let Some(incumbent) = self.incumbent else { return score.violation.is_finite() };
        let best = self.score_on(incumbent, self.allocation.all_seeds);
        if !score.violation.is_finite() || score.violation != best.violation {
            return score.violation < best.violation;
        }
        // A few seeds may be too few to tell any two settings apart, as for a rate of failures near 0.
        let on_same_seeds = self.score_on(incumbent, seeds).cost;
        score.cost < on_same_seeds || score.cost == on_same_seeds && score.cost < best.cost
    }

    fn challenge(&mut self, index: usize) -> Option<()> {
        while self.beats_incumbent(index) {
            match self.trials[index].runs.len() as u64 {
                seeds if seeds == self.allocation.all_seeds => self.incumbent = Some(index),
                seeds => self.extend(&[index], self.allocation.all_seeds.min(2 * seeds), 0)?,
            }
        }
        Some(())
    }
}

impl Objective for Tuner<'_> {
    fn value_counts(&self) -> Vec<usize> {
        self.space.ranges.iter().map(|range| range.value_count()).collect()
    }

    fn points_affordable(&self) -> usize {
        // Challenges take about half of the runs.
        (self.allocation.runs / self.allocation.first_seeds / 2) as usize
    }

    fn progress(&self) -> f64 {
        self.spent as f64 / self.allocation.runs as f64
    }

    fn score(&mut self, points: &[Point], doublings: u32) -> Option<Vec<Score>> {
        let Allocation { first_seeds, all_seeds, .. } = self.allocation;
        let (seeds, spent_before) = (all_seeds.min(first_seeds << doublings), self.spent);
        let indices: Vec<usize> = points.iter().map(|point| self.trial_at(point)).collect::<Option<_>>()?;
        let mut distinct: Vec<usize> = Vec::new();
        for index in &indices {
            if !distinct.contains(index) {
                distinct.push(*index);
            }
        }
        // New settings leave enough runs for one of them to become the incumbent.
        let is_affordable = self.extend(&distinct, seeds, all_seeds).is_some();
        self.error.is_none().then_some(())?;
        distinct.retain(|index| !self.trials[*index].runs.is_empty());
        let mut challengers: Vec<(usize, Score)> =
            distinct.into_iter().map(|index| (index, self.comparable_score(index))).collect();
        challengers.compact_sort_by(|(_, one), (_, other)| one.order(other));
        challengers.into_iter().try_for_each(|(index, _)| self.challenge(index))?;
        self.idle_rounds = if self.spent == spent_before { self.idle_rounds + 1 } else { 0 };
        (is_affordable && self.idle_rounds < IDLE_ROUNDS_MAX)
            .then(|| indices.into_iter().map(|index| self.comparable_score(index)).collect())
    }
}

/// 0 if the expectation holds. Otherwise between 1 and 3, growing with the share of runs that miss it and with its distance from
/// the bound, so that a method can find its way to settings that hold.
fn violation_of(expectation: &Expectation, verdict: &ExpectationVerdict, seeds: u64) -> f64 {
    if verdict.standing == VerdictStatus::Held {
        return 0.0;
    }
    let distance = match (&expectation.claim, verdict.value) {
        (Claim::Compare(comparison), Some(value)) if value.is_finite() => {
            (value - comparison.bound).abs() / (value.abs() + comparison.bound.abs()).max(f64::MIN_POSITIVE)
        }
        _ => 1.0,
    };
    1.0 + distance + (verdict.failed + verdict.undecided) as f64 / seeds as f64
}

/// Whether some runs miss the bound, and the interval of the statistic reaches it.
fn is_narrow(expectation: &Expectation, verdict: &ExpectationVerdict) -> bool {
    let (Claim::Compare(comparison), Some(interval)) = (&expectation.claim, verdict.interval) else { return false };
    let meets_bound = |end: f64| comparison.comparator.holds(end, comparison.bound);
    verdict.failed + verdict.undecided > 0 && !(meets_bound(interval.low) && meets_bound(interval.high))
}
