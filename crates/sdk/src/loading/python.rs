//! Imports the protocols in Python that scenarios name, so that they can be parsed like those of the registry.

use super::Loader;
use crate::files::protect_input;
use crate::terminal::{CliError, SourceTexts, print_to_stderr};
use quorate_harness::hosted::PYTHON;
use quorate_harness::registry::{Protocol, Registry};
use quorate_python::LoadError;
use quorate_python::class::{Loaded, load};
use quorate_python::class_files::ClassFiles;
use quorate_scenario::escape;
use quorate_scenario::text::python::{PythonTable, python_tables};
use quorate_scenario::text::{Override, PathBase, locate_error};
use std::borrow::Cow;
use std::path::Path;

const NEEDS_PERMISSION: &str = "this runs code in Python; if you trust it, pass --allow-programs";

/// The folders to which the file of a class is relative.
#[derive(Clone, Copy)]
pub(crate) struct Bases<'a> {
    pub(crate) scenario: &'a Path,
    /// For the value of an override.
    pub(crate) of_override: &'a dyn Fn(&str) -> &'a Path,
}

impl<'a> Bases<'a> {
    pub(crate) fn beside(file: &'a Path) -> Bases<'a> {
        Bases { scenario: file.parent().unwrap_or(Path::new("")), of_override: &|_| Path::new("") }
    }

    pub(crate) fn of(self, table: &PythonTable) -> &'a Path {
        match table.base {
            PathBase::Scenario => self.scenario,
            PathBase::Working => (self.of_override)(&table.class),
        }
    }
}

/// The registry with the class that the scenario runs, if it runs one, and the folder to which its option `folder` is relative.
pub(crate) fn with_chosen_class<'r, 'a>(
    loader: &'r Loader,
    texts: &SourceTexts,
    overrides: &[Override],
    bases: Bases<'a>,
) -> Result<(Cow<'r, Registry>, Option<&'a Path>), CliError> {
    let registry = &loader.registry;
    let tables = python_tables(registry, &texts.source(), overrides);
    let tables = tables.map_err(|errors| CliError::InvalidFile(errors, Box::new(texts.clone())))?;
    let Some(table) = tables.iter().find(|table| table.is_chosen) else { return Ok((Cow::Borrowed(registry), None)) };
    let protocol = import_table(loader, table, texts, overrides, bases)?;
    Ok((Cow::Owned(registry.clone().replacing(protocol)), Some(bases.of(table))))
}

/// The classes of all tables of a scenario. An invalid scenario has none.
pub(crate) fn all_classes(loader: &Loader, texts: &SourceTexts, file: &Path) -> Result<Vec<&'static Protocol>, CliError> {
    let tables = python_tables(&loader.registry, &texts.source(), &[]).unwrap_or_default();
    tables.iter().map(|table| import_table(loader, table, texts, &[], Bases::beside(file))).collect()
}

/// The files of a class, which is imported unless it has been. `None` if it was passed, or cannot be imported.
pub(super) fn files_of_class(table: &PythonTable, bases: Bases<'_>) -> Option<&'static ClassFiles> {
    let folder = bases.of(table).join(&table.folder);
    let load = || load(Some(&table.name), &folder, &table.class, table.invariants.as_deref(), false).ok();
    quorate_program::are_programs_allowed().then(load)??.files_to_copy
}

fn import_table(
    loader: &Loader,
    table: &PythonTable,
    texts: &SourceTexts,
    overrides: &[Override],
    bases: Bases<'_>,
) -> Result<&'static Protocol, CliError> {
    let folder = bases.of(table).join(&table.folder);
    let file = table.class.rsplit_once(".py").map(|(stem, _)| format!("{stem}.py"));
    let imported = match file
        .filter(|file| matches!(table.base, PathBase::Working) && table.folder == "." && !folder.join(file).exists())
    {
        Some(file) => Err(CliError::Input(format!("there is no file {file}; a path in --set starts at the working directory"))),
        None => {
            import(loader, Some(&table.name), &folder, &table.class, table.invariants.as_deref()).map(|loaded| loaded.protocol)
        }
    };
    imported.map_err(|error| match error {
        CliError::Input(problem) if !problem.contains('\n') => {
            match locate_error(&texts.source(), overrides, &format!("protocol.{}.{PYTHON}", table.name), &problem) {
                Some(errors) => CliError::InvalidFile(errors, Box::new(texts.clone())),
                None => CliError::Input(problem),
            }
        }
        CliError::Input(traceback) => CliError::Input(format!("{}: {traceback}", texts.name)),
        error => error,
    })
}

/// `class` is `FILE:CLASS`, relative to `folder`. Without a name, the protocol is named after its class.
pub(crate) fn import(
    loader: &Loader,
    name: Option<&str>,
    folder: &Path,
    class: &str,
    invariants: Option<&str>,
) -> Result<Loaded, CliError> {
    // Only the class knows its options, so even a command that runs no scenario must import it.
    if !quorate_program::are_programs_allowed() {
        return Err(CliError::Input(NEEDS_PERMISSION.to_string()));
    }
    let loaded = load(name, folder, class, invariants, loader.runs_seeds).map_err(|error| match error {
        LoadError::Class(problem) => CliError::Input(escape::log(&problem).into_owned()),
        LoadError::Machine(problem) => CliError::System(problem),
    })?;
    loaded.files.iter().try_for_each(|file| protect_input(file))?;
    for (check, applies) in &loaded.namesakes {
        let consequence = if *applies { "is judged too, and both must hold" } else { "does not apply to what it offers" };
        print_to_stderr(&format!("note: {check} is the class's own check; the built-in one {consequence}\n"));
    }
    Ok(loaded)
}
