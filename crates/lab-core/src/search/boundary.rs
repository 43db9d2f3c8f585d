//! Finds the largest or the smallest value of one key at which the expectations hold.

use super::bracket::{self, Batch, Settings};
use super::observe::{binds_every_run, observe};
use super::runner::Runner;
use super::space::Space;
use super::trial::{Trial, TrialReport, extend};
use super::{Budget, SearchError};
use quorate_scenario::expect::{Claim, VerdictStatus};
use quorate_scenario::plan::Plan;

/// The end of the range towards which a search goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Extreme {
    Largest,
    Smallest,
}

impl Extreme {
    pub(super) fn name(self) -> &'static str {
        if self == Extreme::Largest { "largest" } else { "smallest" }
    }
}

/// The input of [`find_boundary`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct BoundaryQuestion {
    pub extreme: Extreme,
    /// The key and its values, such as `network.loss=0..0.2`.
    pub range: String,
    /// The probability that the bracket contains the boundary, at least 0.5 and below 1. Default: the highest level that an
    /// expectation states, or 0.95.
    pub confidence: Option<f64>,
}

impl BoundaryQuestion {
    /// A question with the default confidence.
    pub fn new(extreme: Extreme, range: &str) -> BoundaryQuestion {
        BoundaryQuestion { extreme, range: range.to_string(), confidence: None }
    }
}

/// The result of [`find_boundary`].
#[derive(Clone, Debug)]
pub struct Boundary {
    pub(super) scenario: String,
    pub(super) extreme: Extreme,
    pub(super) key: String,
    /// The two ends of the range, the smaller one first.
    pub(super) range: [String; 2],
    pub(super) confidence: f64,
    pub(super) finding: Finding,
    /// The ends of the bracket.
    pub(super) holds: Option<TrialReport>,
    pub(super) fails: Option<TrialReport>,
    pub(super) estimate: Option<String>,
    /// A failing value on the side of the bracket where all values should hold.
    pub(super) fails_earlier: Option<TrialReport>,
    /// Whether a single run could fail an expectation, or the scenario has only its protocol's checks.
    pub(super) binds_every_run: bool,
    pub(super) values_tried: u64,
    pub(super) runs: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Finding {
    /// The boundary lies between two values. `is_tight` means that the range has no value between them.
    Between { is_tight: bool },
    /// The expectations hold at the far end of the range.
    Everywhere,
    /// The expectations fail at the near end of the range.
    Nowhere,
    /// The runs did not settle both ends of a bracket.
    Undecided,
}

impl Boundary {
    /// Held if a value is found at which the expectations hold, and failed if there is none. Undecided if the runs settled too
    /// little, or if the value beyond the boundary only has undecided runs.
    pub fn verdict(&self) -> VerdictStatus {
        match self.finding {
            _ if self.fails.as_ref().is_some_and(|trial| trial.judgement.verdict == VerdictStatus::Undecided) => {
                VerdictStatus::Undecided
            }
            Finding::Between { .. } | Finding::Everywhere => VerdictStatus::Held,
            Finding::Nowhere => VerdictStatus::Failed,
            Finding::Undecided => VerdictStatus::Undecided,
        }
    }
}

/// With this many runs without a failure, the 95 % interval of the failure probability ends below 1 %.
const CLEAN_RUNS_DEFAULT: u64 = 368;

/// Brackets the value at which the expectations stop holding.
///
/// # Errors
/// If the question is malformed, the scenario is invalid with all values, or the protocol panics.
pub fn find_boundary(question: &BoundaryQuestion, budget: Budget, simulator: &dyn Runner) -> Result<Boundary, SearchError> {
    let flag = format!("--{}", question.extreme.name());
    let space = Space::parse(&flag, std::slice::from_ref(&question.range), 4, simulator)?;
    let (range, (first_seed, seed_block)) = (&space.ranges[0], budget.seed_blocks(&space.plan)?);
    // The bracket always runs from holding to failing.
    let oriented = |position: f64| if question.extreme == Extreme::Largest { position } else { 1.0 - position };
    let confidence = question.confidence.unwrap_or_else(|| stated_confidence(&space.plan));
    let settings = Settings {
        snap: &|position| oriented(range.snap(oriented(position))),
        budget: budget.runs.into(),
        confidence,
        clean_runs: budget.seeds_or(CLEAN_RUNS_DEFAULT.min(u64::from(budget.runs) / 16), 4)?,
    };
    let setting_at = |position: f64| range.setting_at(oriented(position));
    let index_at = |trials: &[Trial], position: f64| trials.iter().position(|trial| trial.setting[0] == setting_at(position));
    let (mut trials, mut runs) = (Vec::new(), 0);
    let bracket = bracket::find(settings, &mut |position, count| {
        let index = index_at(&trials, position).unwrap_or_else(|| {
            let seed = first_seed + trials.len() as u64 * seed_block;
            trials.push(Trial::new(vec![setting_at(position)], seed, simulator).without_confidence());
            trials.len() - 1
        });
        let earlier = trials[index].runs.len();
        let spent = extend(&mut trials, &[index], earlier as u64 + count, simulator)?;
        runs += spent;
        match &trials[index].plan {
            Ok(plan) => observe(plan, &trials[index].runs[earlier..]).map_err(SearchError::Input),
            Err(_) => Ok(Batch { runs: spent, counterexamples: 1, samples: Vec::new() }),
        }
    })?;
    let report_at = |position: Option<f64>| Some(trials[index_at(&trials, position?)?].report());
    let expectations = &space.plan.expectations;
    Ok(Boundary {
        scenario: space.plan.name.clone(),
        extreme: question.extreme,
        key: range.key.clone(),
        range: [0.0, 1.0].map(|position| range.setting_at(position).value),
        confidence,
        finding: match (bracket.holds, bracket.fails) {
            (Some(_), Some(_)) => Finding::Between { is_tight: bracket.is_tight },
            (Some(1.0), None) => Finding::Everywhere,
            (None, Some(0.0)) => Finding::Nowhere,
            _ => Finding::Undecided,
        },
        holds: report_at(bracket.holds),
        fails: report_at(bracket.fails),
        estimate: bracket.estimate.map(|position| setting_at(position).value),
        fails_earlier: report_at(bracket.fails_earlier),
        binds_every_run: expectations.is_empty() || expectations.iter().any(binds_every_run),
        values_tried: trials.len() as u64,
        runs,
    })
}

fn stated_confidence(plan: &Plan) -> f64 {
    let level = |claim: &Claim| if let Claim::Compare(comparison) = claim { comparison.confidence } else { None };
    plan.expectations.iter().filter_map(|expectation| level(&expectation.claim)).reduce(f64::max).unwrap_or(0.95)
}
