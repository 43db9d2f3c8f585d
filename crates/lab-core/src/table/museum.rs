//! Computes the rows of a *museum*, a table of published bugs. Each bug's scenario runs twice on the same seeds: with the bug
//! planted (enabled), to count the seeds needed to find it, and without the bug, to count false alarms.

use super::parameters::Point;
use super::plan::{Job, TablePlan};
use super::report::{Cell, RowReport, TableReport, provenance_cell};
use super::scenarios::CellRuns;
use super::scenarios::ScenarioList;
use super::{Basis, Bug, RunSettings, Table};
use crate::explore::{ExploreRequest, Explored, explore};
use crate::shrink::shrink;
use quorate_run::run::{RunFailure, Verify, run_seed};
use quorate_run::value::RunRow;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Unit;

/// The columns of a museum, as `(JSON name, heading)`.
pub(crate) const COLUMNS: [(&str, &str); 5] = [
    ("found_in_seeds", "seeds"),
    ("found_in_states", "states"),
    ("shrunk_faults", "faults"),
    ("minimal_faults", "minimum"),
    ("false_alarms", "false alarms"),
];

/// The budget for shrinking one failing run, in runs per seed of the table. A table with few seeds therefore stays fast.
const SHRINKING_RUNS_PER_SEED: u64 = 2;

/// The first run that found a bug.
#[derive(Clone, Copy, Debug)]
pub struct BugFound {
    row: usize,
    /// The index of the scenario with the bug.
    scenario: usize,
    seed: u64,
}

/// The exhaustive searches of a bug's scenario.
#[derive(Clone, Copy, Debug)]
pub struct BugSearch {
    row: usize,
    /// The indices of the scenarios with and without the bug.
    scenarios: [usize; 2],
}

/// The runs of a scenario with and without its bug.
#[derive(Clone, Copy, Debug)]
pub(super) struct BugRuns {
    pub(super) planted: CellRuns,
    pub(super) without_bug: CellRuns,
    /// Like [`BugSearch::scenarios`].
    pub(super) searched: Option<[usize; 2]>,
}

impl BugRuns {
    pub(super) fn add(table: &Table, bug: &Bug, list: &mut ScenarioList<'_>, seeds: Option<u32>) -> BugRuns {
        let without_bug = RunSettings { changes: Vec::new(), ..bug.planted.clone() };
        let mut add = |layers: &[&RunSettings], seeds| {
            let runs = table.add_runs(list, layers, &Point::default(), &table.flags, seeds);
            runs.expect("every bug has a scenario")
        };
        let (planted, without_bug) = (add(&[&bug.planted], seeds), add(&[&without_bug], seeds));
        // A search may take a minute, so a table with fewer seeds than its file asks for has none.
        let search = bug.search.as_ref().filter(|_| planted.seeds >= planted.seeds_in_file);
        let searched =
            search.map(|search| [add(&[search, &bug.planted], Some(0)), add(&[search], Some(0))].map(|runs| runs.scenario));
        BugRuns { planted, without_bug, searched }
    }
}

impl TablePlan {
    /// Drops the latencies, which a museum does not need. If the run has a planted bug, also recomputes the verdict from the
    /// scenario's expectations alone: they describe the published symptom, whereas other checks may fail sooner.
    pub(super) fn reduce_to_verdict(&self, job: Job, result: &mut RunRow) {
        if self.bugs.iter().any(|bug| bug.planted.scenario == job.scenario) {
            let expectations = &self.scenarios[job.scenario].plan.expectations;
            let verdicts = expectations.iter().map(|expectation| expectation.judge_one(&*result).standing);
            result.verdict = verdicts.max().unwrap_or(VerdictStatus::Held);
        }
        result.latencies = Default::default();
    }

    pub fn bugs_in(&self, results: &[RunRow]) -> Vec<BugFound> {
        let runs_by_scenario = self.runs_by_scenario(results);
        let first_found = |(row, runs): (usize, &BugRuns)| {
            let found = runs_by_scenario[runs.planted.scenario].iter().find(|run| has_failed(run))?;
            Some(BugFound { row, scenario: runs.planted.scenario, seed: found.seed })
        };
        self.bugs.iter().enumerate().filter_map(first_found).collect()
    }

    /// Shrinks a run that found a bug to a small failing scenario, and returns the number of faults in that scenario.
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

    /// The searches that the table asks for.
    pub fn bug_searches(&self) -> Vec<BugSearch> {
        self.bugs.iter().enumerate().filter_map(|(row, runs)| Some(BugSearch { row, scenarios: runs.searched? })).collect()
    }

    /// Searches a scenario with its bug, and then without.
    ///
    /// # Errors
    /// Like [`explore`].
    pub fn search_bug(&self, search: BugSearch) -> Result<[Explored; 2], RunFailure> {
        let plans = search.scenarios.map(|index| &self.scenarios[index].plan);
        let [planted, without_bug] = plans.map(|plan| explore(plan, &ExploreRequest::new(plan.seed), Box::new(|_| true)));
        Ok([planted?, without_bug?])
    }

    /// Builds a bug's row, with one cell for each of the [`COLUMNS`].
    pub(super) fn bug_row(&self, bug: &Bug, runs: &BugRuns, runs_by_scenario: &[&[RunRow]]) -> RowReport {
        let cell = |runs: &CellRuns, count: fn(&[RunRow]) -> Option<usize>| {
            let results = &runs_by_scenario[runs.scenario][..runs.seeds as usize];
            let measured = count(results).map(|count| count as f64);
            Cell { measured, unit: Some(Unit::Count), ..provenance_cell(&self.scenarios[runs.scenario], results) }
        };
        let minimum = Some((f64::from(bug.minimal_faults), bug.minimal_faults.to_string()));
        let cells = vec![
            cell(&runs.planted, seeds_until_failure),
            Cell::default(),
            Cell::default(),
            Cell { claimed: minimum, unit: Some(Unit::Count), ..Cell::default() },
            cell(&runs.without_bug, |results| Some(results.iter().filter(|run| has_failed(run)).count())),
        ];
        RowReport {
            name: bug.name.clone(),
            measure: String::new(),
            formula: None,
            note: Some(bug.source.clone()),
            cells,
            growth: None,
            // The only claimed value is the smallest number of faults that was measured.
            claimed_basis: Basis::Measurement,
        }
    }
}

impl TableReport {
    /// Fills in the result of [`TablePlan::shrink`].
    pub fn add_shrunk_faults(&mut self, found: BugFound, faults: usize) {
        *self.bug_cell(found.row, "shrunk_faults") =
            Cell { measured: Some(faults as f64), unit: Some(Unit::Count), ..Cell::default() };
    }

    /// Fills in the result of [`TablePlan::search_bug`]. A violation without the bug is one more false alarm.
    pub fn add_bug_search(&mut self, search: BugSearch, [planted, without_bug]: &[Explored; 2]) {
        let measured = planted.counterexample.as_ref().map(|_| planted.coverage.states as f64);
        let notes = vec![format!("With the bug: {}", planted.headline()), format!("Without the bug: {}", without_bug.headline())];
        *self.bug_cell(search.row, "found_in_states") = Cell { measured, unit: Some(Unit::Count), notes, ..Cell::default() };
        if without_bug.counterexample.is_some() {
            *self.bug_cell(search.row, "false_alarms").measured.get_or_insert(0.0) += 1.0;
        }
    }

    fn bug_cell(&mut self, row: usize, column: &str) -> &mut Cell {
        &mut self.rows[row].cells[COLUMNS.iter().position(|(name, _)| *name == column).expect("the name is one of COLUMNS")]
    }
}

fn has_failed(run: &RunRow) -> bool {
    run.verdict == VerdictStatus::Failed
}

/// The median number of seeds needed to hit a failure, over every possible starting seed. The seed range wraps around.
fn seeds_until_failure(runs: &[RunRow]) -> Option<usize> {
    let failures = runs.iter().enumerate().filter(|(_, run)| has_failed(run)).map(|(index, _)| index);
    median_distance_to_failure(&failures.collect::<Vec<_>>(), runs.len())
}

/// For each start in `0..count`, counts the steps up to and including the next index in `failures` (ascending, wrapping around),
/// and returns the median.
fn median_distance_to_failure(failures: &[usize], count: usize) -> Option<usize> {
    let first_failure_wrapped = failures.first()? + count;
    let distance = |start| {
        let next = failures.get(failures.partition_point(|failure| *failure < start));
        next.copied().unwrap_or(first_failure_wrapped) - start + 1
    };
    let mut distances: Vec<usize> = (0..count).map(distance).collect();
    distances.sort_unstable();
    distances.get(count / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_distance_to_a_failure_is_counted_from_every_seed() {
        for (failures, count, expected) in [
            (&[][..], 9, None),
            (&[0], 1, Some(1)),
            (&[0, 1, 2, 3], 4, Some(1)),
            (&[0], 9, Some(5)),
            (&[8], 9, Some(5)),
            (&[1, 4], 6, Some(2)),
            // The distances from the starts 0 to 5 are 3, 2, 1, 3, 2, 1.
            (&[2, 5], 6, Some(2)),
        ] {
            assert_eq!(median_distance_to_failure(failures, count), expected, "{failures:?} of {count}");
        }
    }
}
