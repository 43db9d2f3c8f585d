//! Computes the rows of a museum, a table of published bugs. Each bug's scenario runs twice on the same seeds: with the bug, to
//! count the seeds needed to find it, and without the bug, to count false alarms.

use super::plan::{Job, TablePlan};
use super::report::{Cell, RowReport, TableReport, runs_cell};
use super::scenarios::{CellRuns, TableScenario};
use super::{Bug, RunSettings, Table};
use crate::expect::VerdictStatus;
use crate::metrics::Unit;
use crate::run::{RunFailure, SeedResult, Verify, run_seed};
use crate::shrink::shrink;
use crate::statistics::Latencies;
use crate::text::Override;

/// The columns of a museum, as `(JSON name, heading)`.
pub(crate) const COLUMNS: [(&str, &str); 5] = [
    ("found_in_seeds", "seeds"),
    // Always empty, because the exhaustive search does not support a swarm's random clients.
    ("found_in_states", "states"),
    ("shrunk_faults", "faults"),
    ("minimal_faults", "minimum"),
    ("false_alarms", "false alarms"),
];

/// The budget for shrinking one bug, in runs per seed of the table. Scaling with the seeds keeps small tables fast.
const SHRINKING_RUNS_PER_SEED: u64 = 2;

/// The first run that found a bug.
#[derive(Clone, Copy, Debug)]
pub struct BugFound {
    /// The row of the bug.
    row: usize,
    /// The index of the scenario with the bug.
    scenario: usize,
    seed: u64,
}

/// The runs of a scenario with and without its bug.
#[derive(Clone, Copy, Debug)]
pub(super) struct BugRuns {
    pub(super) planted: CellRuns,
    without_bug: CellRuns,
}

impl BugRuns {
    pub(super) fn add(
        table: &Table,
        bug: &Bug,
        scenarios: &mut Vec<TableScenario>,
        flags: &[Override],
        seeds: Option<u32>,
    ) -> BugRuns {
        let without_bug = RunSettings { changes: Vec::new(), ..bug.planted.clone() };
        let mut add = |settings: &RunSettings| {
            let runs = table.add_runs(scenarios, &[&table.settings, settings], flags, seeds);
            runs.expect("every bug has a scenario")
        };
        BugRuns { planted: add(&bug.planted), without_bug: add(&without_bug) }
    }
}

impl TablePlan {
    /// Reduces a result to what a museum needs. In a run with a planted bug, only the scenario's expectations count: they
    /// describe the published symptom, whereas other checks may fail sooner.
    pub(super) fn reduce_to_verdict(&self, job: Job, result: &mut SeedResult) {
        if self.bugs.iter().any(|bug| bug.planted.scenario == job.scenario) {
            let expectations = &self.scenarios[job.scenario].plan.expectations;
            let verdicts = expectations.iter().map(|expectation| expectation.judge_one(&*result).standing);
            result.verdict = verdicts.max().unwrap_or(VerdictStatus::Held);
        }
        result.latencies = Latencies::default();
    }

    /// The first run that found each bug, given the results of [`TablePlan::jobs`]. Bugs that no run found are left out.
    pub fn bugs_found(&self, results: &[SeedResult]) -> Vec<BugFound> {
        let runs_by_scenario = self.runs_by_scenario(results);
        let first_found = |(row, runs): (usize, &BugRuns)| {
            let found = runs_by_scenario[runs.planted.scenario].iter().find(|run| has_failed(run))?;
            Some(BugFound { row, scenario: runs.planted.scenario, seed: found.seed })
        };
        self.bugs.iter().enumerate().filter_map(first_found).collect()
    }

    /// Shrinks a run that found a bug. Returns the number of faults that are left.
    ///
    /// # Errors
    /// Like [`run_seed`].
    pub fn shrink(&self, found: BugFound) -> Result<usize, RunFailure> {
        let plan = &self.scenarios[found.scenario].plan;
        let run = run_seed(plan, found.seed, Verify::IfExpected)?;
        let mut judged = plan.expectations.iter().zip(&run.expectations);
        let failed = judged.find(|(_, verdict)| verdict.standing == VerdictStatus::Failed);
        let (expectation, _) = failed.expect("an expectation failed in the run that found the bug");
        let runs_max = u64::from(self.scenarios[found.scenario].source.seeds) * SHRINKING_RUNS_PER_SEED;
        Ok(shrink(plan, found.seed, Some(&expectation.name), runs_max)?.faults())
    }

    /// The row of a bug. `runs_by_scenario` are the results of all scenarios of the table.
    pub(super) fn bug_row(&self, bug: &Bug, runs: &BugRuns, runs_by_scenario: &[&[SeedResult]]) -> RowReport {
        let cell = |runs: &CellRuns, count: fn(&[SeedResult]) -> Option<usize>| {
            let results = &runs_by_scenario[runs.scenario][..runs.seeds as usize];
            let measured = count(results).map(|count| count as f64);
            Cell { measured, unit: Some(Unit::Count), ..runs_cell(&self.scenarios[runs.scenario], results) }
        };
        let minimum = Some((f64::from(bug.minimal_faults), bug.minimal_faults.to_string()));
        let cells = vec![
            cell(&runs.planted, seeds_until_failure),
            Cell::default(),
            Cell::default(),
            Cell { claimed: minimum, unit: Some(Unit::Count), ..Cell::default() },
            cell(&runs.without_bug, |results| Some(results.iter().filter(|run| has_failed(run)).count())),
        ];
        RowReport { name: bug.name.clone(), measure: String::new(), note: Some(bug.source.clone()), cells, growth: None }
    }
}

impl TableReport {
    /// Adds the number of faults that shrinking left.
    pub fn add_shrunk_faults(&mut self, found: BugFound, faults: usize) {
        let column = COLUMNS.iter().position(|(name, _)| *name == "shrunk_faults").expect("the column exists");
        self.rows[found.row].cells[column] = Cell { measured: Some(faults as f64), unit: Some(Unit::Count), ..Cell::default() };
    }
}

fn has_failed(run: &SeedResult) -> bool {
    run.verdict == VerdictStatus::Failed
}

/// The median number of seeds needed to hit a failure, over every possible starting seed. The seed range wraps around.
fn seeds_until_failure(runs: &[SeedResult]) -> Option<usize> {
    let failures = runs.iter().enumerate().filter(|(_, run)| has_failed(run)).map(|(index, _)| index);
    median_wait(&failures.collect::<Vec<_>>(), runs.len())
}

/// For each start in `0..count`, counts the steps up to and including the next index in `failures` (ascending, wrapping around),
/// and returns the median.
fn median_wait(failures: &[usize], count: usize) -> Option<usize> {
    let first_failure_wrapped = failures.first()? + count;
    let wait = |start| {
        let next = failures.get(failures.partition_point(|failure| *failure < start));
        next.copied().unwrap_or(first_failure_wrapped) - start + 1
    };
    let mut waits: Vec<usize> = (0..count).map(wait).collect();
    waits.sort_unstable();
    waits.get(count / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_for_a_failure_is_counted_from_every_seed() {
        for (failures, count, expected) in [
            (&[][..], 9, None),
            (&[0], 1, Some(1)),
            (&[0, 1, 2, 3], 4, Some(1)),
            (&[0], 9, Some(5)),
            (&[8], 9, Some(5)),
            (&[1, 4], 6, Some(2)),
            // From 3 on: 3, 2, 1. From 0 on: 3, 2, 1.
            (&[2, 5], 6, Some(2)),
        ] {
            assert_eq!(median_wait(failures, count), expected, "{failures:?} of {count}");
        }
    }
}
