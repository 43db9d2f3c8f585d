//! Interprets the argument of `quorate plot` and `quorate report`.

use super::tables;
use crate::built_in::features::require_parquet;
use crate::built_in::library;
use crate::terminal::{CliError, PathText, SourceTexts};
use quorate_lab_core::table::parse::is_table;
use std::path::{Path, PathBuf};

/// The input of `quorate plot` or `quorate report`.
pub(crate) enum Subject {
    /// The folder of a sweep.
    Sweep(PathBuf),
    /// The `report.json` of `quorate run --out`.
    Result(PathBuf),
    Table(PathBuf),
    Scenario(PathBuf),
}

impl Subject {
    /// Interprets the argument: the folder of a result or sweep, a file, a table or a built-in scenario.
    pub(crate) fn find(argument: &Path) -> Result<Subject, CliError> {
        if argument.is_dir() {
            if argument.join("sweep.json").exists() {
                return require_parquet().map(|()| Subject::Sweep(argument.to_path_buf()));
            }
            let report = argument.join("report.json");
            if report.exists() {
                return Ok(Subject::Result(report));
            }
            let hint = "create one with quorate run FILE --out DIR or quorate sweep";
            return Err(CliError::Input(format!("{}: no result found (report.json or sweep.json); {hint}", argument.to_text())));
        }
        if argument.file_name().is_some_and(|name| name == "report.json") && argument.exists() {
            return Ok(Subject::Result(argument.to_path_buf()));
        }
        let path = library::resolve(argument.to_path_buf());
        // A bare name, without a folder or extension, can only refer to a table.
        let is_bare_name = path == argument && !path.exists() && !argument.to_string_lossy().contains(['/', '\\', '.']);
        if is_bare_name && argument != Path::new("-") {
            return tables::resolve(argument).map(Subject::Table).map_err(|error| match error {
                CliError::Input(reason) => {
                    CliError::Input(format!("there is no file or folder {}; {reason}", argument.to_text()))
                }
                other => other,
            });
        }
        let is_table = path != Path::new("-") && is_table(&SourceTexts::read(&path)?.source());
        Ok(if is_table { Subject::Table(path) } else { Subject::Scenario(path) })
    }
}

/// Fails if any of `flags`, listed as (name, was given), was given. `reason` explains why they do not apply to `argument`.
pub(crate) fn reject_flags(argument: &Path, reason: &str, flags: &[(&str, bool)]) -> Result<(), CliError> {
    match flags.iter().find(|(_, is_given)| *is_given) {
        Some((flag, _)) => Err(CliError::Input(format!("{}: {reason}, so {flag} has no effect", argument.to_text()))),
        None => Ok(()),
    }
}
