//! Finds the scenarios that the cells of a table need, and collects the overrides for each. Cells with the same scenario and
//! overrides share their runs.

use super::museum::BugRuns;
use super::{RunSettings, ScenarioChange, Table};
use crate::table::parse::UnparsedValue;
use quorate_harness::registry::Registry;
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::short_keys::stands_for;
use quorate_scenario::text::{Errors, Origin, Override, Problem};

/// A table with the scenarios that its cells need.
#[derive(Debug)]
pub struct TableScenarios {
    pub(super) table: Table,
    /// Indexed by row, then by column.
    pub(super) cells: Vec<Vec<Result<CellRuns, SkipReason>>>,
    pub(super) bugs: Vec<BugRuns>,
    pub(super) scenarios: Vec<TableScenario>,
}

#[derive(Clone, Debug)]
pub(super) enum SkipReason {
    /// The cell's protocol is not in the registry. Holds the explanation for the report.
    NotBuilt(String),
    /// The row's `without` list names this column.
    LeftOut,
}

/// Identifies the runs that a cell uses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct CellRuns {
    /// The index of the scenario.
    pub(super) scenario: usize,
    /// The number of seeds to run, after applying `--seeds` and `--quick`.
    pub(super) seeds: u32,
    pub(super) seeds_in_file: u32,
}

/// A scenario file with the overrides that the table and the command line apply to it.
#[derive(Clone, Debug)]
pub struct TableScenario {
    /// The path as written in the table, relative to the table's folder.
    pub path: String,
    /// In the order in which they apply. Each key appears once.
    pub overrides: Vec<Override>,
    /// Number of seeds to run, starting at the scenario's seed. This is the maximum over the cells that share the scenario.
    pub seeds: u32,
    /// The location of `path` in the table file.
    path_location: UnparsedValue,
    /// The overrides that come from the table file, with their locations.
    table_changes: Vec<ScenarioChange>,
    /// The name of the table file.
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
        let mut cells: Vec<Vec<Result<CellRuns, SkipReason>>> = Vec::new();
        for row in &self.rows {
            let mut row_runs = Vec::new();
            for column in &self.columns {
                if row.without.contains(&column.name) {
                    row_runs.push(Err(SkipReason::LeftOut));
                    continue;
                }
                let layers = [&self.settings, &column.settings, &row.settings];
                if let Some(missing) = unknown_protocol(registry, &overrides(&merge_changes(&layers, flags), flags)) {
                    row_runs.push(Err(SkipReason::NotBuilt(missing)));
                    continue;
                }
                let Some(runs) = self.add_runs(&mut scenarios, &layers, flags, seeds) else {
                    let message = format!(
                        "column \"{}\" has no scenario; set \"scenario\" in the table, the column or the row",
                        column.name
                    );
                    problems.push(*row.measures[0].problem(message));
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
        // The table's prose answer describes the runs that the file specifies, and may be false for other runs.
        let has_fewer_seeds = |runs: &CellRuns| runs.seeds < runs.seeds_in_file;
        let mut all_runs = cells.iter().flatten().flatten().chain(bugs.iter().map(|bug| &bug.planted));
        if !flags.is_empty() || all_runs.any(has_fewer_seeds) {
            self.answer = None;
        }
        let notes = Vec::from_iter(flags.iter().filter_map(|flag| self.describe_replaced_values(flag)).chain(self.note.clone()));
        self.note = (!notes.is_empty()).then(|| notes.join(" "));
        Ok(TableScenarios { table: self, cells, bugs, scenarios })
    }

    /// The name of a column or a row often states the value that the flag replaces.
    fn describe_replaced_values(&self, Override { key, value }: &Override) -> Option<String> {
        let sets_key = |layer: &RunSettings| layer.changes.iter().any(|setting| stands_for(key, &setting.change.key));
        let parts = match self.columns.iter().any(|column| sets_key(&column.settings)) {
            true => "columns",
            false => self.rows.iter().any(|row| sets_key(&row.settings)).then_some("rows")?,
        };
        Some(format!("ALL {parts} have {key} = {value}, whatever their names say, because --set replaces their values."))
    }

    /// The scenario files that the table, its columns and its rows name.
    pub fn scenario_paths(&self) -> impl Iterator<Item = &str> {
        let (columns, rows) = (self.columns.iter().map(|column| &column.settings), self.rows.iter().map(|row| &row.settings));
        columns.chain(rows).chain([&self.settings]).filter_map(|layer| Some(layer.scenario.as_ref()?.text().trim()))
    }

    /// Registers a cell's runs in `scenarios`, reusing an identical scenario if there is one. `layers` are ordered from least to
    /// most specific. Returns `None` if no layer names a scenario.
    pub(super) fn add_runs(
        &self,
        scenarios: &mut Vec<TableScenario>,
        layers: &[&RunSettings],
        flags: &[Override],
        seeds: Option<u32>,
    ) -> Option<CellRuns> {
        let path_location = most_specific(layers, |layer| layer.scenario.clone())?;
        let seeds_in_file = most_specific(layers, |layer| layer.seeds).unwrap_or(1);
        let seeds = seeds.unwrap_or(seeds_in_file.min(self.seeds_max));
        let table_changes = merge_changes(layers, flags);
        let overrides = overrides(&table_changes, flags);
        let is_same = |existing: &TableScenario| existing.path == path_location.text() && existing.overrides == overrides;
        let scenario = scenarios.iter().position(is_same).unwrap_or_else(|| {
            let (path, file) = (path_location.text().trim().to_string(), self.file.clone());
            scenarios.push(TableScenario { path, overrides, seeds: 0, path_location, table_changes, file });
            scenarios.len() - 1
        });
        scenarios[scenario].seeds = scenarios[scenario].seeds.max(seeds);
        Some(CellRuns { scenario, seeds, seeds_in_file })
    }
}

/// Returns the value from the most specific layer that has one.
fn most_specific<T>(layers: &[&RunSettings], setting: impl Fn(&RunSettings) -> Option<T>) -> Option<T> {
    layers.iter().rev().find_map(|layer| setting(layer))
}

/// Merges the changes of all layers, with later layers taking precedence. Drops the keys that `flags` override.
fn merge_changes(layers: &[&RunSettings], flags: &[Override]) -> Vec<ScenarioChange> {
    let mut changes: Vec<ScenarioChange> = Vec::new();
    for setting in layers.iter().flat_map(|layer| &layer.changes) {
        match changes.iter_mut().find(|earlier| earlier.change.key == setting.change.key) {
            Some(earlier) => *earlier = setting.clone(),
            None => changes.push(setting.clone()),
        }
    }
    changes.retain(|setting| !flags.iter().any(|flag| stands_for(&flag.key, &setting.change.key)));
    changes
}

/// The changes of the table, followed by those from the command line.
fn overrides(settings: &[ScenarioChange], flags: &[Override]) -> Vec<Override> {
    settings.iter().map(|setting| setting.change.clone()).chain(flags.iter().cloned()).collect()
}

/// Returns an error message if the overrides select a protocol that is not in the registry.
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
            let Origin::Flag(flag) = &problem.origin else { return None };
            let is_source_of_problem =
                |setting: &&ScenarioChange| format!("{}={}", setting.change.key, setting.change.value) == *flag;
            let setting = self.table_changes.iter().find(is_source_of_problem)?;
            let path = if problem.path == setting.change.key { String::new() } else { format!("{}: ", problem.path) };
            let located = setting.location.problem(format!("{path}{}", problem.message));
            Some(Problem { help: problem.help.clone(), ..*located })
        });
        let problems: Vec<Problem> = problems.collect();
        (!problems.is_empty()).then(|| Errors::new(&self.file, problems))
    }

    /// Builds an error that points at the scenario's path in the table file.
    pub fn unreadable_error(&self, reason: &str) -> Errors {
        Errors::new(&self.file, vec![*self.path_location.problem(reason)])
    }

    /// Whether one of the table file's own overrides, rather than a command-line flag, mentions this file path.
    pub fn sets_path(&self, path: &str) -> bool {
        self.table_changes.iter().any(|setting| setting.change.value.contains(path))
    }
}

impl TableScenarios {
    /// The scenarios, each once, in the order in which cells need them.
    pub fn as_slice(&self) -> &[TableScenario] {
        &self.scenarios
    }
}
