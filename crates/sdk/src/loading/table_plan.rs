//! Loads a table with all its scenarios.

use super::scenario_file::{self, Loader, Parser};
use super::{comparison, python, tables};
use crate::built_in::library;
use crate::resources::parallel::check_job_count;
use crate::terminal::{CliError, SourceTexts};
use quorate_engine::collections::ChunkSet;
use quorate_harness::registry::Registry;
use quorate_lab_core::table::{SelectedCell, Table, TablePlan, TableScenario};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Errors;
use std::ops::Deref;
use std::path::{Path, PathBuf};

/// The plan of a table, with what its searches need to load their scenarios again.
pub(crate) struct LoadedTable {
    plan: TablePlan,
    pub(crate) loader: Loader,
    pub(crate) folder: PathBuf,
}

impl Deref for LoadedTable {
    type Target = TablePlan;

    fn deref(&self) -> &TablePlan {
        &self.plan
    }
}

/// Reads a table and its scenarios, and applies `--set` and `--seeds`.
pub(crate) fn load_plan(loader: &Loader, path: &Path, sets: &[String], seeds: Option<u32>) -> Result<LoadedTable, CliError> {
    let (table, texts) = tables::load(path)?;
    plan_table(loader, path, table, &texts, sets, seeds)
}

/// Loads the scenarios of a table. `texts` is the source of the table, and `path` is its file.
pub(crate) fn plan_table(
    loader: &Loader,
    path: &Path,
    mut table: Table,
    texts: &SourceTexts,
    sets: &[String],
    seeds: Option<u32>,
) -> Result<LoadedTable, CliError> {
    let overrides = scenario_file::overrides(sets)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    comparison::read_files(&mut table, texts, folder, &overrides)?;
    let invalid_table = |errors| CliError::InvalidFile(errors, Box::new(texts.clone()));
    let registry = with_classes(loader, &table, folder)?;
    let scenarios = table.scenarios(&registry, &overrides, seeds).map_err(&invalid_table)?;
    check_job_count(scenarios.as_slice().iter().map(|scenario| u64::from(scenario.seeds)).sum(), "runs")?;
    let plans = scenarios
        .as_slice()
        .iter()
        .map(|scenario| load_scenario(loader, scenario, folder, &invalid_table))
        .collect::<Result<Vec<_>, _>>()?;
    Ok(LoadedTable { plan: scenarios.plan(plans).map_err(invalid_table)?, loader: loader.clone(), folder: folder.to_path_buf() })
}

/// Whether a cell of the table runs a protocol of the family.
pub(crate) fn runs_family(loader: &Loader, path: &Path, family: &str) -> Result<bool, CliError> {
    let (mut table, texts) = tables::load(path)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    comparison::read_files(&mut table, &texts, folder, &[])?;
    let invalid_table = |errors| CliError::InvalidFile(errors, Box::new(texts.clone()));
    let registry = with_classes(loader, &table, folder)?;
    let scenarios = table.scenarios(&registry, &[], None).map_err(&invalid_table)?;
    // Loading every cell takes seconds, and most cells differ only in keys that do not choose the protocol.
    let mut seen = ChunkSet::new();
    for scenario in scenarios.as_slice() {
        let protocol = scenario.overrides.iter().rfind(|change| change.key == "protocol").map(|change| &change.value);
        if !seen.insert((&scenario.path, protocol)) {
            continue;
        }
        let known = match protocol {
            // The value is a name, or a table whose only key is a name unless `use` chooses among several.
            Some(value) => {
                let mut words = value.split(|c: char| c != '-' && !c.is_alphanumeric()).filter(|word| !word.is_empty());
                words.next().filter(|_| words.all(|word| word != "use")).and_then(|name| registry.find(name))
            }
            None => crate::built_in::heading::read(&registry, &library::join(folder, &scenario.path)).map(|(known, _)| known),
        };
        let protocol = match known {
            Some(known) => known,
            None => load_scenario(loader, scenario, folder, &invalid_table)?.protocol.0,
        };
        if protocol.family == family {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Adds the protocols in Python of the table's scenarios, so that its cells can choose them.
fn with_classes(loader: &Loader, table: &Table, folder: &Path) -> Result<Registry, CliError> {
    let paths = table.scenario_paths().map(|path| library::join(folder, path)).filter(|path| path.is_file());
    let mut classes = Vec::new();
    for path in paths.collect::<ChunkSet<_>>() {
        // The cell that needs an unreadable file reports it.
        if let Ok(texts) = SourceTexts::read(&path) {
            classes.extend(python::all_classes(loader, &texts, &path)?);
        }
    }
    Ok(classes.into_iter().fold(loader.registry.clone(), Registry::replacing))
}

/// Loads one scenario of the table. Errors caused by the table's overrides are reported at their position in the table file.
fn load_scenario(
    loader: &Loader,
    scenario: &TableScenario,
    folder: &Path,
    invalid_table: &impl Fn(Errors) -> CliError,
) -> Result<Plan, CliError> {
    let path = library::join(folder, &scenario.path);
    let texts = SourceTexts::read(&path).map_err(|error| invalid_table(scenario.unreadable_error(&error.reason())))?;
    // Files named by the table are relative to the table.
    let override_folder = &|path: &str| if scenario.sets_path(path) { folder } else { Path::new("") };
    let parser = Parser { loader, path: &path, overrides: &scenario.overrides, override_folder };
    parser.parse_and_check(texts).map_err(|error| match error {
        CliError::InvalidFile(errors, texts) => match scenario.errors_in_table(&errors) {
            Some(errors) => invalid_table(errors),
            None => CliError::InvalidFile(errors, texts),
        },
        error => error,
    })
}

pub(crate) fn select_cell(table: &TablePlan, text: &str) -> Result<SelectedCell, CliError> {
    table.select_cell(text).map_err(|message| CliError::Input(format!("--cell: {message}")))
}
