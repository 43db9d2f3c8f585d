//! Finds the scenarios that the cells of a table need, and collects the overrides for each. Cells with the same scenario and
//! overrides share their runs.

use super::museum::BugRuns;
use super::parameters::{LATENCY, Point, derived_key, is_key_of, name_in_scenarios};
use super::{CellSetting, QUICK_SEEDS_DEFAULT, RunSettings, ScenarioChange, Table};
use crate::table::parse::UnparsedValue;
use quorate_harness::registry::Registry;
use quorate_scenario::arithmetic::{Dimension, Quantity};
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::short_keys::stands_for;
use quorate_scenario::text::{Errors, Origin, Override, Problem};

/// A cell runs at least so many seeds if a flag makes its network random.
const RANDOM_NETWORK_SEEDS: u32 = 50;
const RANDOM_NETWORK_KEYS: [&str; 4] = ["network.loss", "network.duplication", "network.bursts", "network.corruption"];

/// What the caller has read about a scenario that the table names.
#[derive(Clone, Default, Debug)]
pub struct ScenarioFile {
    /// A name by which a command in any folder finds the file.
    pub name: String,
    /// The names under its `[parameters]`.
    pub parameters: Vec<String>,
}

/// The scenarios that the cells have asked for so far.
pub(super) struct ScenarioList<'a> {
    pub(super) scenarios: Vec<TableScenario>,
    read: &'a dyn Fn(&str) -> ScenarioFile,
}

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
    /// The row cannot take the column's parameters, for this reason.
    Unfit(String),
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
    /// See [`ScenarioFile::name`].
    pub name: String,
    /// The table's parameters and flags that reach the scenario.
    pub(super) setting: CellSetting,
    /// Whether a flag has given one of those parameters its value.
    pub has_other_parameters: bool,
    /// The parameters that a flag has set, but for which the cell's own settings have a value.
    pub(super) fixed_parameters: Vec<String>,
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
    /// Finds the scenarios for all cells, skipping cells whose protocol is not in `registry`. `read` gets the paths as the table
    /// writes them. `seeds` overrides the table's settings.
    ///
    /// # Errors
    /// Fails if neither the table, the column nor the row names a scenario for some cell.
    pub fn scenarios(
        mut self,
        registry: &Registry,
        read: &dyn Fn(&str) -> ScenarioFile,
        seeds: Option<u32>,
    ) -> Result<TableScenarios, Errors> {
        let mut list = ScenarioList { scenarios: Vec::new(), read };
        if let Some(mut comparison) = self.comparison.take() {
            let planned = comparison.add_scenarios(&self, registry, &mut list, seeds);
            planned.map_err(|problem| Errors::new(&self.file, vec![*problem]))?;
            self.answer = self.answer.filter(|_| !comparison.has_fewer_seeds());
            self.comparison = Some(comparison);
        }
        let mut problems = Vec::new();
        let mut cells: Vec<Vec<Result<CellRuns, SkipReason>>> = Vec::new();
        for row in &self.rows {
            let mut row_runs = Vec::new();
            for column in &self.columns {
                if self.leaves_out(column, &row.without) {
                    row_runs.push(Err(SkipReason::LeftOut));
                    continue;
                }
                if row.measures.at(column).is_none() {
                    row_runs.push(Err(SkipReason::Unfit("the row has a measure only for each column of the file".to_string())));
                    continue;
                }
                let flags = [&self.flags[..], &column.point.overrides].concat();
                let changes = merge_changes(&[&self.settings, &column.settings, &row.settings], &flags);
                if let Some(missing) = unknown_protocol(registry, &overrides(&changes, &flags)) {
                    row_runs.push(Err(SkipReason::NotBuilt(missing)));
                    continue;
                }
                let Some(runs) = self.add_runs(&mut list, &[&column.settings, &row.settings], &column.point, &flags, seeds)
                else {
                    let message = format!(
                        "column \"{}\" has no scenario; set \"scenario\" in the table, the column or the row",
                        column.name
                    );
                    problems.push(*row.first_measure().problem(message));
                    continue;
                };
                row_runs.push(Ok(runs));
            }
            cells.push(row_runs);
        }
        if !problems.is_empty() {
            return Err(Errors::new(&self.file, problems));
        }
        let bugs: Vec<BugRuns> = self.bugs.iter().map(|bug| BugRuns::add(&self, bug, &mut list, seeds)).collect();
        // The table's answer describes the runs that the file specifies, and may be false for other runs.
        let has_fewer_seeds = |runs: &CellRuns| runs.seeds < runs.seeds_in_file;
        if cells.iter().flatten().flatten().chain(bugs.iter().map(|bug| &bug.planted)).any(has_fewer_seeds) {
            self.answer = None;
        }
        let notes = self.flags.iter().filter_map(|flag| self.describe_replaced_values(flag));
        let notes = Vec::from_iter(notes.chain(self.describe_note()));
        self.note = (!notes.is_empty()).then(|| notes.join(" "));
        Ok(TableScenarios { table: self, cells, bugs, scenarios: list.scenarios })
    }

    /// The name of a row often states the value that the flag replaces.
    fn describe_replaced_values(&self, flag: &Override) -> Option<String> {
        let is_replaced = self.rows.iter().flat_map(|row| &row.settings.changes).any(|change| is_replaced_by(change, flag));
        let Override { key, value } = flag;
        is_replaced
            .then(|| format!("ALL rows have {key} = {value}, whatever their names say, because --set replaces their values."))
    }

    /// The scenario files that the table, its columns and its rows name.
    pub fn scenario_paths(&self) -> impl Iterator<Item = &str> {
        let (columns, rows) = (self.columns.iter().map(|column| &column.settings), self.rows.iter().map(|row| &row.settings));
        columns.chain(rows).chain([&self.settings]).filter_map(|layer| Some(layer.scenario.as_ref()?.text().trim()))
    }

    /// Registers a cell's runs in `list`, reusing an identical scenario if there is one. The table's settings apply first, then
    /// the parameters of `point`, then `layers` in their order, then `flags`. Returns `None` if nothing names a scenario.
    pub(super) fn add_runs(
        &self,
        list: &mut ScenarioList<'_>,
        layers: &[&RunSettings],
        point: &Point,
        flags: &[Override],
        seeds: Option<u32>,
    ) -> Option<CellRuns> {
        let all_layers = [&[&self.settings], layers].concat();
        let path_location = most_specific(&all_layers, |layer| layer.scenario.clone())?;
        let path = path_location.text().trim().to_string();
        let seeds_min = if flags.iter().any(makes_network_random) { RANDOM_NETWORK_SEEDS } else { 1 };
        let seeds_in_file = most_specific(&all_layers, |layer| layer.seeds).unwrap_or(1).max(seeds_min);
        let seeds = seeds.unwrap_or(seeds_in_file.min(self.seeds_max.max(seeds_min.min(QUICK_SEEDS_DEFAULT))));

        let file = (list.read)(&path);
        let is_fixed = |name: &str| layers.iter().any(|layer| fixes_parameter(layer, name));
        let (fixed, followed): (Vec<_>, Vec<_>) = point.values.iter().cloned().partition(|(name, _)| is_fixed(name));
        let mut of_table = self.settings.clone();
        for (name, value) in &followed {
            of_table.changes.retain(|change| !is_fixing(change, name));
            let changes = parameter_overrides(name, *value, &file, &of_table);
            of_table.changes.extend(changes.into_iter().map(|change| ScenarioChange { change, location: path_location.clone() }));
        }
        let table_changes = merge_changes(&[&[&of_table], layers].concat(), flags);
        let overrides = overrides(&table_changes, flags);

        let scenarios = &mut list.scenarios;
        let is_same = |existing: &TableScenario| existing.path == path && existing.overrides == overrides;
        let scenario = scenarios.iter().position(is_same).unwrap_or_else(|| {
            let has_flag = |name: &String| self.parameters.get(name).is_some_and(|parameter| parameter.flag.is_some());
            scenarios.push(TableScenario {
                path,
                name: file.name,
                has_other_parameters: point.values.iter().any(|(name, _)| has_flag(name)),
                fixed_parameters: fixed.into_iter().map(|(name, _)| name).filter(has_flag).collect(),
                setting: CellSetting { parameters: followed, overrides: flags.to_vec() },
                overrides,
                seeds: 0,
                path_location,
                table_changes,
                file: self.file.clone(),
            });
            scenarios.len() - 1
        });
        scenarios[scenario].seeds = scenarios[scenario].seeds.max(seeds);
        Some(CellRuns { scenario, seeds, seeds_in_file })
    }
}

/// One seed of such a network shows luck, and no cost.
fn makes_network_random(Override { key, value }: &Override) -> bool {
    let is_distribution = key.trim().ends_with(LATENCY) && value.trim_start().starts_with('{');
    let is_zero = value.trim().parse() == Ok(0.0);
    is_distribution || (RANDOM_NETWORK_KEYS.iter().any(|random| key.trim().starts_with(random)) && !is_zero)
}

/// Hands a parameter to a scenario. If that has no such parameter, it gets one, from which its key is derived.
fn parameter_overrides(name: &str, value: Quantity, file: &ScenarioFile, of_table: &RunSettings) -> Vec<Override> {
    let own_name = name_in_scenarios(name);
    let literal = value.to_literal();
    let is_number = value.dimension == Dimension::Plain && !literal.contains('/');
    let literal = if is_number { literal } else { format!("\"{literal}\"") };
    let is_derived = |key: &str| {
        file.parameters.iter().any(|known| known == own_name) || of_table.changes.iter().any(|setting| setting.change.key == key)
    };
    let derivation = derived_key(name).filter(|key| !is_derived(key));
    let derivation = derivation.map(|key| Override { key: key.to_string(), value: format!("\"{own_name}\"") });
    [Override { key: format!("parameters.{own_name}"), value: literal }].into_iter().chain(derivation).collect()
}

/// Whether a change gives a parameter, or the key that is derived from it, a value of its own.
fn is_fixing(ScenarioChange { change, location }: &ScenarioChange, name: &str) -> bool {
    is_key_of(name, &change.key) && !location.mentions(name_in_scenarios(name))
}

pub(super) fn fixes_parameter(layer: &RunSettings, name: &str) -> bool {
    layer.changes.iter().any(|change| is_fixing(change, name))
}

pub(super) fn is_replaced_by(setting: &ScenarioChange, flag: &Override) -> bool {
    stands_for(&flag.key, &setting.change.key)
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
    changes.retain(|setting| !flags.iter().any(|flag| is_replaced_by(setting, flag)));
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

    /// Whether one of the errors is about a flag that names no parameter.
    pub fn blames_flag(&self, errors: &Errors) -> bool {
        let origin = |flag: &Override| Origin::Flag(format!("{}={}", flag.key, flag.value));
        self.setting.overrides.iter().any(|flag| errors.problems.iter().any(|problem| problem.origin == origin(flag)))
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

    /// Removes each scenario that has a reason. Its cells are skipped, and the report gives the reason.
    pub fn skip(&mut self, reasons: &[Option<String>]) {
        assert_eq!(reasons.len(), self.scenarios.len(), "each scenario needs an entry");
        assert!(self.bugs.is_empty() || reasons.iter().all(Option::is_none), "a bug has no parameters, so it is never skipped");
        let mut kept = 0..;
        let new_index = |reason: &Option<String>| reason.clone().map_or_else(|| Ok(kept.next().unwrap_or_default()), Err);
        let new_indices: Vec<Result<usize, String>> = reasons.iter().map(new_index).collect();
        for cell in self.cells.iter_mut().flatten() {
            if let Ok(runs) = *cell {
                *cell =
                    new_indices[runs.scenario].clone().map(|scenario| CellRuns { scenario, ..runs }).map_err(SkipReason::Unfit);
            }
        }
        self.table.comparison.iter_mut().for_each(|comparison| comparison.planned.renumber(&new_indices));
        let mut is_kept = reasons.iter().map(Option::is_none);
        self.scenarios.retain(|_| is_kept.next() == Some(true));
    }
}
