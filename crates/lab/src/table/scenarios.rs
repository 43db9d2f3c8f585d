//! Finds the scenarios that the cells of a table need, with all changes applied. Cells with the same scenario and changes share
//! their runs.

use super::museum::BugRuns;
use super::{RunSettings, ScenarioChange, Table};
use crate::text::{Errors, Origin, Override, Problem, UnparsedValue, did_you_mean};
use quorate_harness::registry::Registry;

/// A table with the scenarios that its cells need.
#[derive(Debug)]
pub struct TableScenarios {
    pub(super) table: Table,
    /// Indexed by row, then by column.
    pub(super) cells: Vec<Vec<Result<CellRuns, NoRuns>>>,
    pub(super) bugs: Vec<BugRuns>,
    pub(super) scenarios: Vec<TableScenario>,
}

/// Why a cell has no runs.
#[derive(Clone, Debug)]
pub(super) enum NoRuns {
    /// The cell's protocol is not in the registry. Holds the explanation for the report.
    NotBuilt(String),
    /// The row leaves out this column.
    LeftOut,
}

/// The runs behind a cell.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct CellRuns {
    /// The index of the scenario.
    pub(super) scenario: usize,
    /// Number of seeds to run, which `--seeds` may override.
    pub(super) seeds: u32,
    /// Number of seeds that the table asks for.
    pub(super) seeds_wanted: u32,
}

/// A scenario with the changes that the table makes.
#[derive(Clone, Debug)]
pub struct TableScenario {
    /// The path as written in the table, relative to the table's folder.
    pub path: String,
    /// The changes in order; each key appears once.
    pub overrides: Vec<Override>,
    /// Number of seeds to run, starting at the scenario's seed. This is the maximum over the cells that share the scenario.
    pub seeds: u32,
    scenario_source: UnparsedValue,
    settings: Vec<ScenarioChange>,
    file: String,
}

impl Table {
    /// Finds the scenarios for all cells, skipping cells whose protocol is not in `registry`. The command-line arguments `flags`
    /// (`--set`) and `seeds` override the table's settings.
    ///
    /// # Errors
    /// Fails if neither the table, the column nor the row names a scenario for some cell.
    pub fn scenarios(mut self, registry: &Registry, flags: &[Override], seeds: Option<u32>) -> Result<TableScenarios, Errors> {
        let mut scenarios: Vec<TableScenario> = Vec::new();
        if let Some(mut comparison) = self.comparison.take() {
            let planned = comparison.scenarios(&self, registry, flags, seeds);
            scenarios = planned.map_err(|problem| Errors::new(&self.file, vec![*problem]))?;
            self.answer = self.answer.filter(|_| !comparison.has_fewer_seeds());
            self.comparison = Some(comparison);
        }
        let mut problems = Vec::new();
        let mut cells: Vec<Vec<Result<CellRuns, NoRuns>>> = Vec::new();
        for row in &self.rows {
            let mut row_runs = Vec::new();
            for column in &self.columns {
                if row.without.contains(&column.name) {
                    row_runs.push(Err(NoRuns::LeftOut));
                    continue;
                }
                let levels = [&self.settings, &column.settings, &row.settings];
                if let Some(missing) = unknown_protocol(registry, &overrides(&merge_changes(&levels, flags), flags)) {
                    row_runs.push(Err(NoRuns::NotBuilt(missing)));
                    continue;
                }
                let Some(runs) = self.add_runs(&mut scenarios, &levels, flags, seeds) else {
                    let message = format!(
                        "there is no \"scenario\" for column \"{}\"; name one for the table, the column or the row",
                        column.name
                    );
                    problems.push(*row.measure.problem(message));
                    continue;
                };
                row_runs.push(Ok(runs));
            }
            cells.push(row_runs);
        }
        if !problems.is_empty() {
            return Err(Errors::new(&self.file, problems));
        }
        let bugs: Vec<BugRuns> = self.bugs.iter().map(|bug| BugRuns::add(&self, bug, &mut scenarios, flags, seeds)).collect();
        // The wording of the answer was written for the file's own runs, and may be false for others.
        let has_fewer_seeds = |runs: &CellRuns| runs.seeds < runs.seeds_wanted;
        let mut all_runs = cells.iter().flatten().flatten().chain(bugs.iter().map(|bug| &bug.planted));
        if !flags.is_empty() || all_runs.any(has_fewer_seeds) {
            self.answer = None;
        }
        Ok(TableScenarios { table: self, cells, bugs, scenarios })
    }

    /// Registers a cell's runs in `scenarios`, reusing an identical scenario if there is one. `levels` are ordered from least to
    /// most specific. Returns `None` if no level names a scenario.
    pub(super) fn add_runs(
        &self,
        scenarios: &mut Vec<TableScenario>,
        levels: &[&RunSettings],
        flags: &[Override],
        seeds: Option<u32>,
    ) -> Option<CellRuns> {
        let scenario_source = most_specific(levels, |level| level.scenario.clone())?;
        let seeds_wanted = most_specific(levels, |level| level.seeds).unwrap_or(1);
        let seeds = seeds.unwrap_or(seeds_wanted.min(self.seeds_max));
        let settings = merge_changes(levels, flags);
        let overrides = overrides(&settings, flags);
        let is_same = |existing: &TableScenario| existing.path == scenario_source.text() && existing.overrides == overrides;
        let scenario = scenarios.iter().position(is_same).unwrap_or_else(|| {
            let (path, file) = (scenario_source.text().trim().to_string(), self.file.clone());
            scenarios.push(TableScenario { path, overrides, seeds: 0, scenario_source, settings, file });
            scenarios.len() - 1
        });
        scenarios[scenario].seeds = scenarios[scenario].seeds.max(seeds);
        Some(CellRuns { scenario, seeds, seeds_wanted })
    }
}

/// The value from the most specific level that has one.
fn most_specific<T>(levels: &[&RunSettings], setting: impl Fn(&RunSettings) -> Option<T>) -> Option<T> {
    levels.iter().rev().find_map(|level| setting(level))
}

/// Merges the changes of all levels, with later levels taking precedence. Drops the keys that `flags` override.
fn merge_changes(levels: &[&RunSettings], flags: &[Override]) -> Vec<ScenarioChange> {
    let mut changes: Vec<ScenarioChange> = Vec::new();
    for setting in levels.iter().flat_map(|level| &level.changes) {
        match changes.iter_mut().find(|earlier| earlier.change.key == setting.change.key) {
            Some(earlier) => *earlier = setting.clone(),
            None => changes.push(setting.clone()),
        }
    }
    changes.retain(|setting| flags.iter().all(|flag| flag.key.trim() != setting.change.key));
    changes
}

/// The changes of the table, followed by those from the command line.
fn overrides(settings: &[ScenarioChange], flags: &[Override]) -> Vec<Override> {
    settings.iter().map(|setting| setting.change.clone()).chain(flags.iter().cloned()).collect()
}

/// An error message if the protocol that is set does not exist.
fn unknown_protocol(registry: &Registry, overrides: &[Override]) -> Option<String> {
    let protocol_override = overrides.iter().rev().find(|change| change.key.trim() == "protocol")?;
    let name = protocol_override.value.trim().trim_matches(['"', '\'']);
    // An inline table also configures the protocol, and is left to the scenario parser.
    if name.starts_with('{') || registry.find(name).is_some() {
        return None;
    }
    let suggestion = did_you_mean(name, registry.names());
    Some(format!("no protocol is called \"{name}\"{suggestion}"))
}

impl TableScenario {
    /// Relocates errors caused by the table's changes, so that they point into the table file. Returns `None` if all errors come
    /// from the scenario or a flag.
    pub fn errors_in_table(&self, errors: &Errors) -> Option<Errors> {
        let problems = errors.problems.iter().filter_map(|problem| {
            let Origin::Override(flag) = &problem.origin else { return None };
            let is_source_of_problem =
                |setting: &&ScenarioChange| format!("{}={}", setting.change.key, setting.change.value) == *flag;
            let setting = self.settings.iter().find(is_source_of_problem)?;
            let path = if problem.path == setting.change.key { String::new() } else { format!("{}: ", problem.path) };
            let located = setting.at.problem(format!("{path}{}", problem.message));
            Some(Problem { help: problem.help.clone(), ..*located })
        });
        let problems: Vec<Problem> = problems.collect();
        (!problems.is_empty()).then(|| Errors::new(&self.file, problems))
    }

    /// Builds the error for an unreadable scenario, located where the table names it.
    pub fn unreadable_error(&self, reason: &str) -> Errors {
        Errors::new(&self.file, vec![*self.scenario_source.problem(reason)])
    }

    /// Whether the table itself, not a command-line flag, set a value that contains this path.
    pub fn sets_path(&self, path: &str) -> bool {
        self.settings.iter().any(|setting| setting.change.value.contains(path))
    }
}

impl TableScenarios {
    /// The scenarios, each once, in the order in which cells need them.
    pub fn as_slice(&self) -> &[TableScenario] {
        &self.scenarios
    }
}
