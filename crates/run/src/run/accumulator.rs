//! The released interface to [`PlanRuns`].

use super::{MultiRunReport, PlanRuns, SeedResult, SpillFile};
use crate::expect::StoppingRule;
use crate::methods::*;
use crate::plan::Plan;
use quorate_engine::outcome::Digest;
use std::io;

/// Collects the results of consecutive seeds of one plan, in bounded memory.
pub struct RunAccumulator<'p>(PlanRuns<'p>);

impl<'p> RunAccumulator<'p> {
    /// Keeps about `memory_bytes` of results in memory and writes the rest to `file`. The report does not depend on the budget,
    /// and the file is not used until the budget is spent.
    pub fn new(plan: &'p Plan, memory_bytes: usize, file: impl SpillFile + 'static) -> RunAccumulator<'p> {
        RunAccumulator(PlanRuns::new(plan, memory_bytes, file))
    }

    /// Adds the result of the next seed.
    ///
    /// # Errors
    /// If the file cannot be written. The accumulator must then be discarded.
    pub fn add_run(&mut self, run: SeedResult) -> io::Result<()> {
        self.0.add_run(&run.into_row())
    }

    /// Returns the digest of one run.
    ///
    /// # Errors
    /// If the file cannot be read.
    ///
    /// # Panics
    /// If the seed was not added.
    pub fn digest_of(&self, seed: u64) -> io::Result<Digest> {
        self.0.digest_of(seed)
    }

    /// Combines the results so far.
    ///
    /// # Errors
    /// If the file cannot be read.
    ///
    /// # Panics
    /// If there are no results.
    pub fn summarise(&self, rule: StoppingRule) -> io::Result<MultiRunReport<'p>> {
        self.0.summarise(rule).map(|summary| summary.report)
    }
}
