//! Brackets the position between 0 and 1 at which a noisy, monotone response changes from *holds* to *fails*.
//!
//! Each batch of runs has fresh seeds, and a bet on one side that is placed before it runs. If the expectations fail at a
//! position, they fail at all later ones. So the product of the likelihood ratios of all bets on *holds* from that position
//! onwards is a supermartingale, and by Ville's inequality it ever reaches 1/x with a probability of at most x. The same argument
//! covers *fails*. A wrong end of the bracket requires this to happen at the true boundary, so the confidence does not depend on
//! how many positions are tried, or on how they are chosen. The choice affects only the width: a straight line through the margins
//! estimates the boundary, and the end that is farther from the estimate moves towards it.

use super::sample::{MARGIN_MAX, Sample};
use libm::{log, sqrt};

/// The results of one batch of runs.
pub(super) struct Batch {
    pub(super) runs: u64,
    /// The number of runs that miss something that every run must meet. One is enough to fail the position. An invalid
    /// scenario has one, even without runs.
    pub(super) counterexamples: u64,
    /// For each expectation, its sample if it bounds a statistic.
    pub(super) samples: Vec<Option<Sample>>,
}

/// Runs this many fresh seeds at a position.
pub(super) type Probe<'a, E> = dyn FnMut(f64, u64) -> Result<Batch, E> + 'a;

pub(super) struct Settings<'a> {
    /// Rounds a position to the nearest one that stands for a value.
    pub(super) snap: &'a dyn Fn(f64) -> f64,
    pub(super) budget: u64,
    pub(super) confidence: f64,
    /// A position holds only after this many runs without a counterexample.
    pub(super) clean_runs: u64,
}

#[derive(Clone, PartialEq, Default, Debug)]
pub(super) struct Bracket {
    /// The last position that is shown to hold.
    pub(super) holds: Option<f64>,
    /// The first position after `holds` that is shown to fail.
    pub(super) fails: Option<f64>,
    pub(super) estimate: Option<f64>,
    /// A position that clearly fails, although a later one seems to hold. The search ignores everything up to it.
    pub(super) fails_earlier: Option<f64>,
    /// Whether no value lies between `holds` and `fails`.
    pub(super) is_tight: bool,
}

/// The size of the first batch at a position. It carries no bet, because nothing is known yet.
const SCOUT_RUNS: u64 = 16;
const BATCH_RUNS_MAX: u64 = 8_192;
/// The first survey divides the range into this many parts.
const SURVEY_STEPS: u32 = 8;
/// A position this many standard errors from the bound is worth settling, whatever the estimate of the boundary says.
const CLEAR: f64 = 3.0;
/// A bet is this share of the estimated margin, because too large a bet costs more than too small a one.
const BET_SHARE: f64 = 0.8;
const BET_MAX: f64 = 0.5;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Holds,
    Fails,
}

impl Side {
    fn sign(self) -> f64 {
        if self == Side::Holds { 1.0 } else { -1.0 }
    }
}

struct Point {
    position: f64,
    total: Batch,
    /// For each expectation, the sum of the log-likelihood ratios of the bets on each [`Side`].
    evidence: Vec<[f64; 2]>,
}

impl Point {
    fn is_refuted(&self) -> bool {
        self.total.counterexamples > 0
    }

    /// The margin of the expectation that is closest to failing.
    fn margin(&self) -> f64 {
        let margins = self.total.samples.iter().flatten().map(|sample| sample.margin());
        if self.is_refuted() { -MARGIN_MAX } else { margins.fold(MARGIN_MAX, f64::min) }
    }

    /// The linear margin of the expectation that is closest to failing, and its weight in a fit.
    fn linear_margin(&self) -> (f64, f64) {
        match self.total.samples.iter().flatten().min_by(|one, other| one.margin().total_cmp(&other.margin())) {
            Some(sample) if !self.is_refuted() => {
                let (margin, share) = sample.linear_margin();
                (margin, share * self.total.runs as f64)
            }
            _ => (self.margin(), 1.0),
        }
    }

    /// The margin in standard errors.
    fn score(&self) -> f64 {
        self.margin() * sqrt(self.total.runs as f64)
    }

    fn add(&mut self, batch: Batch, side: Side, expected_margin: f64) {
        let standard_error = 1.0 / sqrt(self.total.runs as f64);
        for ((total, evidence), sample) in self.total.samples.iter_mut().zip(&mut self.evidence).zip(batch.samples) {
            let (Some(earlier), Some(sample)) = (*total, sample) else { continue };
            let seen = side.sign() * earlier.margin();
            let bet = expected_margin.clamp(seen - 2.0 * standard_error, seen + 2.0 * standard_error).clamp(0.0, BET_MAX);
            evidence[side as usize] += sample.evidence(side.sign() * bet, earlier);
            *total = Some(earlier.plus(sample));
        }
        self.total.runs += batch.runs;
        self.total.counterexamples += batch.counterexamples;
    }
}

/// The next batch.
struct Step {
    position: f64,
    runs: u64,
    side: Side,
    expected_margin: f64,
}

struct Search<'a> {
    settings: Settings<'a>,
    /// In ascending order of position.
    points: Vec<Point>,
    bracket: Bracket,
    runs_left: u64,
}

/// Searches until the budget is spent or the bracket cannot narrow.
pub(super) fn find<E>(settings: Settings<'_>, probe: &mut Probe<'_, E>) -> Result<Bracket, E> {
    let mut search = Search { runs_left: settings.budget, settings, points: Vec::new(), bracket: Bracket::default() };
    let scout_runs = search.scout_runs();
    for index in 0..=SURVEY_STEPS {
        let position = (search.settings.snap)(f64::from(index) / f64::from(SURVEY_STEPS));
        if search.point_at(position).is_none() {
            search.take(&Step { position, runs: scout_runs, side: Side::Holds, expected_margin: 0.0 }, probe)?;
        }
    }
    search.skip_early_failures(probe)?;
    search.narrow();
    while let Some(step) = search.next_step().filter(|_| search.runs_left > 0) {
        search.take(&step, probe)?;
        search.narrow();
    }
    let is_tight = search.position_inside(0.0).is_none();
    let ends = search.bracket.holds.zip(search.bracket.fails);
    let has_margin = |(_, fails): &(f64, f64)| search.point_at(*fails).is_some_and(|point| point.margin() > -MARGIN_MAX);
    let estimate = ends.filter(|ends| !is_tight && has_margin(ends)).map(|_| (search.settings.snap)(search.fit().0));
    Ok(Bracket { estimate, is_tight: is_tight && ends.is_some(), ..search.bracket })
}

impl Search<'_> {
    fn scout_runs(&self) -> u64 {
        SCOUT_RUNS.min(self.settings.clean_runs).min(self.settings.budget / 24).max(2)
    }

    fn point_at(&self, position: f64) -> Option<&Point> {
        self.points.iter().find(|point| point.position == position)
    }

    fn take<E>(&mut self, step: &Step, probe: &mut Probe<'_, E>) -> Result<(), E> {
        let runs = if self.point_at(step.position).is_some() { step.runs.max(self.scout_runs()) } else { self.scout_runs() };
        let batch = probe(step.position, runs.min(BATCH_RUNS_MAX).min(self.runs_left))?;
        self.runs_left -= batch.runs;
        match self.points.binary_search_by(|point| point.position.total_cmp(&step.position)) {
            Ok(index) => self.points[index].add(batch, step.side, step.expected_margin),
            Err(index) => {
                let evidence = vec![[0.0; 2]; batch.samples.len()];
                self.points.insert(index, Point { position: step.position, total: batch, evidence });
            }
        }
        Ok(())
    }

    /// Expectations often hold only in a window, as for a timeout. The search is then for the far end of the last window.
    fn skip_early_failures<E>(&mut self, probe: &mut Probe<'_, E>) -> Result<(), E> {
        let clear = self.clear_score();
        for index in (0..self.points.len()).rev() {
            let fails_clearly = |point: &Point| point.is_refuted() || point.score() <= -clear;
            let Some(failing) = self.points[..index].iter().rposition(fails_clearly) else { break };
            // The first few runs may have been lucky.
            while self.points[index].margin() > 0.0
                && self.points[index].total.runs < self.settings.clean_runs
                && self.runs_left > 0
            {
                self.take(&self.step_at(&self.points[index]), probe)?;
            }
            if self.points[index].score() >= clear {
                self.bracket.fails_earlier = Some(self.points[failing].position);
                self.points.drain(..index);
                break;
            }
        }
        Ok(())
    }

    /// [`CLEAR`], unless the budget is so small that the first batch at a position could never reach it.
    fn clear_score(&self) -> f64 {
        CLEAR.min(sqrt(self.scout_runs() as f64))
    }

    /// The log-likelihood ratio that settles one end of the bracket.
    fn threshold(&self) -> f64 {
        log(2.0 / (1.0 - self.settings.confidence))
    }

    /// The points within the bracket, without its ends.
    fn open_points(&self) -> impl DoubleEndedIterator<Item = &Point> + Clone {
        let (holds, fails) = (self.bracket.holds.unwrap_or(-1.0), self.bracket.fails.unwrap_or(2.0));
        self.points.iter().filter(move |point| holds < point.position && point.position < fails)
    }

    /// The ends of the bracket, or of the range where the bracket has none yet.
    fn ends(&self) -> (f64, f64) {
        (self.bracket.holds.unwrap_or(self.points[0].position), self.bracket.fails.unwrap_or(1.0))
    }

    /// Whether the evidence shows that the point is on this side. A point holds if all its expectations do, so each is tested at
    /// the full level. It fails if any one does, so they share the level.
    fn is_settled(&self, point: &Point, side: Side) -> bool {
        if point.is_refuted() {
            return side == Side::Fails;
        }
        let witnesses = self.points.iter().filter(|other| side.sign() * (other.position - point.position) >= 0.0);
        let evidence = |index: usize| -> f64 {
            witnesses.clone().filter_map(|other| other.evidence.get(index)).map(|sums| sums[side as usize]).sum()
        };
        let has_enough_runs = point.total.runs >= self.settings.clean_runs;
        let mut samples = point.total.samples.iter().enumerate().filter_map(|(index, sample)| Some((index, (*sample)?)));
        // The point's own runs must agree, because the report shows them.
        side.sign() * point.score() >= 1.0
            && match side {
                Side::Holds => has_enough_runs && samples.all(|(index, _)| evidence(index) >= self.threshold()),
                Side::Fails => {
                    let threshold = self.threshold() + log(samples.clone().count() as f64);
                    // The normal approximation needs more than a few runs.
                    let is_reliable = |sample: Sample| has_enough_runs || matches!(sample, Sample::Share { .. });
                    samples.any(|(index, sample)| is_reliable(sample) && evidence(index) >= threshold)
                }
            }
    }

    fn narrow(&mut self) {
        let fails = self.open_points().find(|point| self.is_settled(point, Side::Fails)).map(|point| point.position);
        self.bracket.fails = fails.or(self.bracket.fails);
        let holds = self.open_points().rfind(|point| self.is_settled(point, Side::Holds)).map(|point| point.position);
        self.bracket.holds = holds.or(self.bracket.holds);
    }

    fn next_step(&self) -> Option<Step> {
        let clear = self.clear_score();
        let clear_point = (self.open_points().rfind(|point| point.score() >= clear))
            .or_else(|| self.open_points().find(|point| point.score() <= -clear));
        // An end of the range is open only while the bracket lacks that end.
        let is_end_of_range = |point: &&Point| point.position == self.points[0].position || point.position == 1.0;
        let open_end = || self.open_points().filter(is_end_of_range).find(|point| point.total.runs < self.settings.budget / 8);
        match clear_point.or_else(open_end) {
            Some(point) => Some(self.step_at(point)),
            None => self.step_towards_estimate().or_else(|| self.open_points().next().map(|point| self.step_at(point))),
        }
    }

    /// More runs at a point, with a bet on the side that it seems to be on.
    fn step_at(&self, point: &Point) -> Step {
        let (margin, runs) = (point.margin(), point.total.runs);
        let runs = match self.settings.clean_runs.saturating_sub(runs) {
            0 => runs / 3,
            missing => missing.min(runs),
        };
        let side = if margin >= 0.0 { Side::Holds } else { Side::Fails };
        Step { position: point.position, runs, side, expected_margin: BET_SHARE * margin.abs() }
    }

    /// Moves the end that is farther from the estimate towards it, by less if few runs remain.
    fn step_towards_estimate(&self) -> Option<Step> {
        let ((holds, fails), (estimate, slope)) = (self.ends(), self.fit());
        // A counterexample or a margin that is cut off says nothing about the distance from the boundary.
        if self.open_points().next().is_none() && self.point_at(fails).is_some_and(|point| point.margin() == -MARGIN_MAX) {
            let position = self.position_inside(holds.midpoint(fails))?;
            return Some(Step { position, runs: 0, side: Side::Holds, expected_margin: 0.0 });
        }
        let (side, gap, other_gap) = match (estimate - holds, fails - estimate) {
            (before, after) if before > after => (Side::Holds, before, after),
            (before, after) => (Side::Fails, after, before),
        };
        // A margin m is settled after about 2 × threshold / m² runs.
        let distance_within = |share: f64| sqrt(2.0 * self.threshold() / (share * self.runs_left as f64)) / slope;
        let nearest = if other_gap > 1.2 * distance_within(0.25) { distance_within(0.25) } else { distance_within(0.5) };
        let distance = nearest.clamp(gap * 0.6, gap * 0.85);
        let target = estimate - side.sign() * distance;
        let is_near = |point: &&Point| (point.position - target).abs() <= 0.2 * distance;
        let known = self.open_points().filter(is_near).max_by_key(|point| point.total.runs);
        let position = known.map(|point| point.position).or_else(|| self.position_inside(target))?;
        let expected_margin = BET_SHARE * slope * (estimate - position).abs();
        let runs = (self.threshold() / (3.0 * expected_margin * expected_margin)) as u64;
        let runs = runs.min(self.runs_left / 8).min(self.point_at(position).map_or(0, |point| 4 * point.total.runs));
        Some(Step { position, runs, side: if position < estimate { Side::Holds } else { Side::Fails }, expected_margin })
    }

    /// A position near `target` that lies strictly between the ends, if there is one.
    fn position_inside(&self, target: f64) -> Option<f64> {
        let (holds, fails) = self.ends();
        let middle = holds.midpoint(fails);
        let mut candidates = [1.0, 0.5, 0.0].into_iter().map(|share| (self.settings.snap)(middle + share * (target - middle)));
        candidates.find(|position| holds < *position && *position < fails)
    }

    /// Fits a line to the margins in and just around the bracket. Returns where it crosses 0, and how steeply it falls.
    fn fit(&self) -> (f64, f64) {
        let (holds, fails) = self.ends();
        let width = fails - holds;
        let near = self.points.iter().filter(|point| holds - width <= point.position && point.position <= fails + width);
        let (margin, weight) = (|point: &Point| point.linear_margin().0, |point: &Point| point.linear_margin().1);
        let mean = |value: &dyn Fn(&Point) -> f64| {
            near.clone().map(|point| weight(point) * value(point)).sum::<f64>() / near.clone().map(weight).sum::<f64>()
        };
        let (centre, level) = (mean(&|point| point.position), mean(&margin));
        let spread = mean(&|point| (point.position - centre) * (point.position - centre));
        match mean(&|point| (centre - point.position) * (margin(point) - level)) / spread {
            slope if slope > 0.0 => ((centre + level / slope).clamp(holds, fails), slope),
            _ => (holds.midpoint(fails), 2.0 * MARGIN_MAX / width),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::random::Random;
    use super::*;
    use quorate_effort::sample;

    /// Searches a range with `steps` + 1 values. `batch` simulates runs at a position.
    fn search(seed: u64, steps: f64, budget: u64, batch: impl Fn(f64, u64, &mut Random) -> Batch) -> (Bracket, u64) {
        let (mut random, mut spent) = (Random::new(seed), 0);
        let snap = |position: f64| libm::round(position * steps) / steps;
        let settings = Settings { snap: &snap, budget, confidence: 0.95, clean_runs: 368.min(budget / 16) };
        let bracket = find(settings, &mut |position, runs| {
            spent += runs;
            Ok::<_, ()>(batch(position, runs, &mut random))
        });
        assert!(spent <= budget);
        (bracket.unwrap(), spent)
    }

    fn count(probability: f64, runs: u64, random: &mut Random) -> u64 {
        (0..runs).filter(|_| random.uniform() < probability).count() as u64
    }

    /// Runs that miss with some probability, of which a tenth may.
    fn share(probability: impl Fn(f64) -> f64) -> impl Fn(f64, u64, &mut Random) -> Batch {
        move |position, runs, random| {
            let misses = count(probability(position), runs, random) as f64;
            let sample = Sample::Share { runs: runs as f64, trials: runs as f64, misses, allowed: 0.1 };
            Batch { runs, counterexamples: 0, samples: vec![Some(sample)] }
        }
    }

    /// Runs that must all pass.
    fn every_run(probability: impl Fn(f64) -> f64) -> impl Fn(f64, u64, &mut Random) -> Batch {
        move |position, runs, random| Batch { runs, counterexamples: count(probability(position), runs, random), samples: vec![] }
    }

    /// Returns how many of the brackets contain `truth`, and the widest.
    fn coverage(repeats: u64, truth: f64, find: impl Fn(u64) -> Bracket) -> (u64, f64) {
        let ends = (0..repeats).map(find).map(|bracket| (bracket.holds.unwrap(), bracket.fails.unwrap()));
        ends.fold((0, 0.0), |(covered, widest), (holds, fails)| {
            (covered + u64::from(holds <= truth && truth <= fails), (fails - holds).max(widest))
        })
    }

    #[test]
    fn the_loss_that_ten_messages_tolerate_is_bracketed() {
        let truth = 1.0 - libm::pow(0.9, 0.1);
        for high in sample(1, [0.1, 1.0]) {
            let response = share(|position| 1.0 - libm::pow(1.0 - position * high, 10.0));
            let (covered, widest) = coverage(100, truth / high, |seed| search(seed, 1e4, 20_000, &response).0);
            assert!(covered >= 88 && widest * high < 0.005, "up to {high}: {covered} covered, widest {}", widest * high);
        }
    }

    #[test]
    fn a_response_that_stays_close_to_the_bound_is_covered() {
        let response = share(|position| {
            if position < 0.02 {
                0.0
            } else if position < 0.9 {
                0.101
            } else {
                0.5
            }
        });
        let (covered, _) = coverage(100, 0.02, |seed| search(seed, 1e4, 5_000, &response).0);
        assert!(covered >= 88, "{covered}");
    }

    #[test]
    fn the_mean_of_skewed_values_is_bracketed() {
        // Exponential values with the mean 1 + position, and the bound 1.3.
        let response = |position: f64, runs: u64, random: &mut Random| {
            let slacks = (0..runs).map(|_| 1.3 + (1.0 + position) * log(1.0 - random.uniform()));
            Batch { runs, counterexamples: 0, samples: vec![Some(Sample::of_slacks(slacks))] }
        };
        let (covered, widest) = coverage(100, 0.3, |seed| search(seed, 1e4, 10_000, response).0);
        assert!(covered >= 88 && widest < 0.5, "{covered} covered, widest {widest}");
    }

    #[test]
    fn a_rare_miss_is_bracketed() {
        let response = |position: f64, runs: u64, random: &mut Random| {
            let misses = count(libm::pow(position, 4.0), runs, random) as f64;
            let sample = Sample::Share { runs: runs as f64, trials: runs as f64, misses, allowed: 0.01 };
            Batch { runs, counterexamples: 0, samples: vec![Some(sample)] }
        };
        let (covered, widest) = coverage(100, sqrt(0.1), |seed| search(seed, 1e4, 10_000, response).0);
        assert!(covered >= 88 && widest < 0.25, "{covered} covered, widest {widest}");
    }

    #[test]
    fn a_step_is_found_exactly() {
        for last in 0..40 {
            let step = |position: f64| f64::from(position * 40.0 > f64::from(last) + 0.5);
            for (bracket, spent) in [search(1, 40.0, 20_000, every_run(step)), search(1, 40.0, 20_000, share(step))] {
                let expected = [last, last + 1].map(|value| Some(f64::from(value) / 40.0));
                assert!([bracket.holds, bracket.fails] == expected && bracket.is_tight && spent < 4_000, "{bracket:?}, {spent}");
            }
        }
    }

    #[test]
    fn responses_without_a_single_boundary_are_recognised() {
        let ends = |probability: fn(f64) -> f64| {
            let Bracket { holds, fails, fails_earlier, .. } = search(1, 100.0, 20_000, share(probability)).0;
            (fails_earlier, holds, fails)
        };
        assert_eq!(ends(|_| 0.02), (None, Some(1.0), None));
        assert_eq!(ends(|_| 0.3), (None, None, Some(0.0)));
        assert_eq!(ends(|_| 0.1), (None, None, None));
        assert_eq!(ends(|position| f64::from(!(0.3..0.705).contains(&position))), (Some(0.25), Some(0.7), Some(0.71)));
        assert_eq!(ends(|position| f64::from(position < 0.3)), (Some(0.25), Some(1.0), None));
    }
}
