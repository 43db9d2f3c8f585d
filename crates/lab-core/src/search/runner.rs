//! The source of a search's runs.

use super::Simulator;
use crate::measure::RunRow;
use crate::methods::*;
use crate::plan::Plan;
use crate::run::{RunFailure, SeedResult};
use crate::text::Override;

/// Like [`Simulator`], with the notes of the runs.
pub trait Runner {
    fn load(&self, setting: &[Override]) -> Result<Plan, String>;

    fn run(&self, jobs: &[(&Plan, u64)]) -> Vec<Result<RunRow, RunFailure>>;
}

pub(super) struct ReleasedRunner<'s>(pub(super) &'s dyn Simulator);

impl Runner for ReleasedRunner<'_> {
    fn load(&self, setting: &[Override]) -> Result<Plan, String> {
        self.0.load(setting)
    }

    fn run(&self, jobs: &[(&Plan, u64)]) -> Vec<Result<RunRow, RunFailure>> {
        self.0.run(jobs).into_iter().map(|result| result.map(SeedResult::into_row)).collect()
    }
}
