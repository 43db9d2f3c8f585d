//! The source of a search's runs.

use quorate_run::run::RunFailure;
use quorate_run::value::RunRow;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Override;

/// Loads and runs the scenario of a search.
pub trait Runner {
    /// Loads the scenario with these values of the varied keys.
    ///
    /// # Errors
    /// The reason why the scenario is invalid with these values.
    fn load(&self, setting: &[Override]) -> Result<Plan, String>;

    /// Returns the result of [`quorate_run::run::run_seed_row`] for each plan and seed, in order.
    fn run(&self, jobs: &[(&Plan, u64)]) -> Vec<Result<RunRow, RunFailure>>;
}
