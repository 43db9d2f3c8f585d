//! Bounds the memory of commands that run many seeds: results beyond a fixed budget go to a temporary file.

use crate::terminal::{CliError, PathText};
use quorate_run::judge::RunSet;
use quorate_run::run::plan_runs::PlanRuns;
use quorate_scenario::plan::Plan;
use std::io;

/// Enough for tens of thousands of runs without operations, or hundreds of runs with a thousand operations each.
pub(crate) const RESULTS_IN_MEMORY_BYTES: usize = 8 << 20;

pub(crate) fn accumulator(plan: &Plan) -> PlanRuns<'_> {
    // The file is created by the first write. It has no name, so it disappears even if the process is killed.
    PlanRuns::new(plan, RESULTS_IN_MEMORY_BYTES, tempfile::spooled_tempfile(0))
}

/// Takes runs for measures, without expectations.
pub(crate) fn run_set() -> RunSet<'static> {
    RunSet::new(&[], RESULTS_IN_MEMORY_BYTES, Box::new(tempfile::spooled_tempfile(0)))
}

pub(crate) fn error(error: io::Error) -> CliError {
    let variable = if cfg!(windows) { "TMP" } else { "TMPDIR" };
    CliError::System(format!(
        "cannot keep the results of this many seeds in a temporary file in {}: {error}; set {variable} to another folder",
        tempfile::env::temp_dir().to_text()
    ))
}
