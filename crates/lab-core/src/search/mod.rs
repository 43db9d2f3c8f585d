//! Searches over the keys of a scenario. `find_boundary` brackets the value of one key at which the expectations stop holding,
//! and `tune` looks for the values of several keys that give the best measure while the expectations hold.
//!
//! A search asks a `Runner` for batches of runs, and decides only between batches. Its result therefore does not depend on
//! how the simulator distributes the runs over threads.

pub mod boundary;
mod bracket;
mod methods;
mod observe;
mod print;
mod random;
mod range;
pub mod runner;
mod sample;
mod space;
mod trial;
mod tuner;
pub mod tuning;

pub use boundary::{Boundary, BoundaryQuestion, Extreme};
pub use methods::Method;
pub use print::Replay;
pub use tuning::{Goal, Tuning, TuningQuestion};

use quorate_run::run::RunFailure;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Override;
use std::ops::RangeInclusive;

/// The budgets that a search accepts, in runs. A search keeps a summary of each run in memory.
pub const RUNS: RangeInclusive<u32> = 100..=1_000_000;

/// The runs that a search may use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Budget {
    /// The maximum number of runs, within [`RUNS`].
    pub runs: u32,
    /// The lowest seed. Default: the scenario's.
    pub first_seed: Option<u64>,
    /// For a boundary, the runs that a value needs before it counts as holding. For tuning, the runs with which each setting
    /// starts. Default: a share of `runs`.
    pub seeds: Option<u32>,
}

impl Budget {
    /// A budget of this many runs, with the default seeds.
    pub fn of(runs: u32) -> Budget {
        Budget { runs: runs.clamp(*RUNS.start(), *RUNS.end()), first_seed: None, seeds: None }
    }

    /// Returns the first seed, and a round number of seeds that no sequence of runs can exceed. Sequences that must be independent
    /// start that far apart.
    fn seed_blocks(self, plan: &Plan) -> Result<(u64, u64), SearchError> {
        let (first, block) = (self.first_seed.unwrap_or(plan.seed), 10u64.pow((self.runs - 1).ilog10() + 1));
        match first.checked_add(block * block) {
            Some(_) => Ok((first, block)),
            None => {
                Err(SearchError::Input(format!("the first seed {first} leaves too few seeds above it; choose a smaller one")))
            }
        }
    }

    /// The number that `seeds` gives, which must leave room for this many sequences of runs.
    fn seeds_or(self, default: u64, sequences: u32) -> Result<u64, SearchError> {
        match self.seeds {
            Some(seeds) if seeds > self.runs / sequences => Err(SearchError::Input(format!(
                "--seeds {seeds} needs --runs {} or more; raise --runs, or lower --seeds",
                u64::from(seeds) * u64::from(sequences)
            ))),
            seeds => Ok(seeds.map_or(default, u64::from).max(2)),
        }
    }
}

/// Why a search has no result.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum SearchError {
    /// The question is malformed. The message says what to write instead.
    Input(String),
    /// The scenario is invalid with every setting that was tried. Holds one of them, and the reason.
    AlwaysInvalid(Vec<Override>, String),
    /// The protocol panicked with this setting and seed.
    Panic(Vec<Override>, u64, RunFailure),
}

impl std::fmt::Display for SearchError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            SearchError::Input(message) => f.write_str(message),
            SearchError::AlwaysInvalid(setting, reason) => {
                write!(
                    f,
                    "the scenario is invalid with every value tried, such as {}: {reason}",
                    print::describe_setting(setting)
                )
            }
            SearchError::Panic(setting, seed, failure) => {
                write!(f, "{}, seed {seed}: {failure}", print::describe_setting(setting))
            }
        }
    }
}

impl std::error::Error for SearchError {}
