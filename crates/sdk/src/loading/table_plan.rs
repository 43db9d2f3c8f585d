//! Loads a table with all its scenarios.

use super::scenario_file::{self, Loader, Parser};
use super::{comparison, python, tables};
use crate::built_in::library;
use crate::resources::parallel::check_job_count;
use crate::terminal::{CliError, SourceTexts};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_harness::registry::Registry;
use quorate_lab_core::sweep::grid;
use quorate_lab_core::table::{ScenarioFile, SelectedCell, Table, TablePlan, TableScenario};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::spanned_value::SpannedValue;
use quorate_scenario::text::{Errors, parse_document, with_empty_context};
use std::cell::RefCell;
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

/// What the command line changes in a table.
#[derive(Clone, Copy, Default)]
pub(crate) struct TableChanges<'a> {
    pub(crate) set: &'a [String],
    pub(crate) vary: &'a [String],
    pub(crate) seeds: Option<u32>,
    pub(crate) is_quick: bool,
}

/// Reads a table and its scenarios.
pub(crate) fn load_plan(loader: &Loader, path: &Path, changes: TableChanges<'_>) -> Result<LoadedTable, CliError> {
    let (table, texts) = tables::load(path)?;
    plan_table(loader, path, table, &texts, changes)
}

/// Loads the scenarios of a table. `texts` is the source of the table, and `path` is its file.
pub(crate) fn plan_table(
    loader: &Loader,
    path: &Path,
    mut table: Table,
    texts: &SourceTexts,
    changes: TableChanges<'_>,
) -> Result<LoadedTable, CliError> {
    let overrides = scenario_file::overrides(changes.set)?;
    let axes = grid(changes.vary, &overrides).map_err(CliError::Input)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    comparison::read_files(&mut table, texts, folder, &overrides)?;
    let invalid_table = |errors| CliError::InvalidFile(errors, Box::new(texts.clone()));
    let declared = table.describe_parameters();
    let table = table.with_flags(&overrides, &axes).map_err(invalid_table)?;
    let table = if changes.is_quick { table.quick() } else { table };
    let registry = with_classes(loader, &table, folder)?;
    let mut scenarios = table.scenarios(&registry, &scenario_reader(folder), changes.seeds).map_err(invalid_table)?;
    check_job_count(scenarios.as_slice().iter().map(|scenario| u64::from(scenario.seeds)).sum(), "runs")?;
    let (mut plans, mut reasons) = (Vec::new(), Vec::new());
    for scenario in scenarios.as_slice() {
        let texts = read_scenario(scenario, folder).map_err(invalid_table)?;
        match parse_scenario(loader, scenario, folder, texts) {
            Ok(plan) => {
                plans.push(plan);
                reasons.push(None);
            }
            Err(CliError::InvalidFile(mut errors, texts)) if scenario.blames_flag(&errors) => {
                let help = declared.as_ref().map(|declared| format!("the table's parameters: {declared}"));
                errors.problems.iter_mut().for_each(|problem| problem.help = problem.help.take().or(help.clone()));
                return Err(CliError::InvalidFile(errors, texts));
            }
            Err(CliError::InvalidFile(errors, _)) if scenario.has_other_parameters => reasons.push(Some(reason_of(&errors))),
            Err(error) => return Err(relocated(error, scenario, &invalid_table)),
        }
    }
    if let (Some(Some(reason)), true) = (reasons.first(), plans.is_empty()) {
        return Err(CliError::Input(format!("no row of {} can take these parameters: {reason}", texts.name)));
    }
    scenarios.skip(&reasons);
    Ok(LoadedTable { plan: scenarios.plan(plans).map_err(invalid_table)?, loader: loader.clone(), folder: folder.to_path_buf() })
}

/// Why a scenario refuses the parameters of its cell.
fn reason_of(errors: &Errors) -> String {
    let problem = &errors.problems[0];
    if problem.path.is_empty() { problem.message.clone() } else { format!("{}: {}", problem.path, problem.message) }
}

/// The file that a table names: one beside it, or else a built-in scenario.
pub(crate) fn scenario_path(folder: &Path, written: &str) -> PathBuf {
    let beside = library::join(folder, written);
    let named = library::resolve(PathBuf::from(written));
    if library::is_built_in(&named) && !beside.is_file() { named } else { beside }
}

/// Reads each scenario once. The cell that needs an unreadable file reports it.
fn scenario_reader(folder: &Path) -> impl Fn(&str) -> ScenarioFile {
    let known: RefCell<ChunkMap<String, ScenarioFile>> = RefCell::default();
    move |written| {
        let read = || {
            let path = scenario_path(folder, written);
            let root = SourceTexts::read(&path).ok().and_then(|texts| parse_document(texts.source().bytes, "").ok());
            let names =
                |root: &SpannedValue<'_>| Some(root.get("parameters")?.entries().map(|(name, _)| name.to_string()).collect());
            let parameters = root.and_then(|root| with_empty_context(&root, names)).unwrap_or_default();
            ScenarioFile { name: library::portable_path(&path), parameters }
        };
        known.borrow_mut().entry(written.to_string()).or_insert_with(read).clone()
    }
}

/// Whether a cell of the table runs a protocol of the family.
pub(crate) fn runs_family(loader: &Loader, path: &Path, family: &str) -> Result<bool, CliError> {
    let (mut table, texts) = tables::load(path)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    comparison::read_files(&mut table, &texts, folder, &[])?;
    let invalid_table = |errors| CliError::InvalidFile(errors, Box::new(texts.clone()));
    let registry = with_classes(loader, &table, folder)?;
    let scenarios = table.scenarios(&registry, &scenario_reader(folder), None).map_err(&invalid_table)?;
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
            None => crate::built_in::heading::read(&registry, &scenario_path(folder, &scenario.path)).map(|(known, _)| known),
        };
        let protocol = match known {
            Some(known) => known,
            None => {
                let plan = parse_scenario(loader, scenario, folder, read_scenario(scenario, folder).map_err(invalid_table)?);
                plan.map_err(|error| relocated(error, scenario, &invalid_table))?.protocol.0
            }
        };
        if protocol.family == family {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Adds the protocols in Python of the table's scenarios, so that its cells can choose them.
fn with_classes(loader: &Loader, table: &Table, folder: &Path) -> Result<Registry, CliError> {
    let paths = table.scenario_paths().map(|path| scenario_path(folder, path)).filter(|path| path.is_file());
    let mut classes = Vec::new();
    for path in paths.collect::<ChunkSet<_>>() {
        // The cell that needs an unreadable file reports it.
        if let Ok(texts) = SourceTexts::read(&path) {
            classes.extend(python::all_classes(loader, &texts, &path)?);
        }
    }
    Ok(classes.into_iter().fold(loader.registry.clone(), Registry::replacing))
}

fn read_scenario(scenario: &TableScenario, folder: &Path) -> Result<SourceTexts, Errors> {
    SourceTexts::read(&scenario_path(folder, &scenario.path)).map_err(|error| scenario.unreadable_error(&error.reason()))
}

fn parse_scenario(loader: &Loader, scenario: &TableScenario, folder: &Path, texts: SourceTexts) -> Result<Plan, CliError> {
    let path = scenario_path(folder, &scenario.path);
    // Files named by the table are relative to the table.
    let override_folder = &|path: &str| if scenario.sets_path(path) { folder } else { Path::new("") };
    let parser = Parser { loader, path: &path, overrides: &scenario.overrides, override_folder };
    parser.parse_and_check(texts)
}

/// Reports the errors that the table's overrides cause at their position in the table file.
fn relocated(error: CliError, scenario: &TableScenario, invalid_table: &impl Fn(Errors) -> CliError) -> CliError {
    match error {
        CliError::InvalidFile(errors, texts) => match scenario.errors_in_table(&errors) {
            Some(errors) => invalid_table(errors),
            None => CliError::InvalidFile(errors, texts),
        },
        error => error,
    }
}

pub(crate) fn select_cell(table: &TablePlan, text: &str) -> Result<SelectedCell, CliError> {
    table.select_cell(text).map_err(|message| CliError::Input(format!("--cell: {message}")))
}
