//! Counts the overloaded runs.

use quorate_scenario::expect::RunResults;
use quorate_scenario::numbers::{count_with_noun, format_count};
use std::fmt;

/// The overloaded runs among several; at least one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Overloaded {
    count: u64,
    runs: u64,
}

impl Overloaded {
    /// The metric that is 1 in an overloaded run.
    pub const METRIC: &'static str = "ops.overloaded";

    /// Whether at least half of the runs are overloaded, which marks a point of a sweep or a cell of a table.
    pub fn is_typical(self) -> bool {
        2 * self.count >= self.runs
    }

    /// Takes the mean of [`Overloaded::METRIC`] over some runs.
    pub fn from_mean(mean: f64, runs: u64) -> Option<Overloaded> {
        Some(Overloaded { count: libm::round(mean * runs as f64) as u64, runs }).filter(|overloaded| overloaded.count > 0)
    }

    pub fn of_runs(runs: &[impl RunResults]) -> Option<Overloaded> {
        let count = runs.iter().filter(|run| run.metric(Overloaded::METRIC) == Some(1.0)).count() as u64;
        (count > 0).then_some(Overloaded { count, runs: runs.len() as u64 })
    }

    /// `7 of 10 runs`.
    pub fn counts(self) -> String {
        format!("{} of {}", format_count(self.count), count_with_noun(self.runs, "run"))
    }
}

/// `overloaded in 7 of 10 runs`.
impl fmt::Display for Overloaded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "overloaded in {}", self.counts())
    }
}
