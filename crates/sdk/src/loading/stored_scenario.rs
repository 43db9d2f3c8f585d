//! Loads the copy of a scenario that a certificate or a result folder has, with the copies of its files.

use super::programs::folder_of;
use super::scenario_file::{Loader, Parser, overrides, read_included_file};
use crate::files::sources::{Flaw, Sources, read_regular};
use crate::terminal::{CliError, PathText, SourceTexts};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::python::python_tables;
use quorate_scenario::text::short_keys::stands_for;
use quorate_scenario::text::{Files, PathBase, TRACE_BYTES_MAX, required_files};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Parses a stored text, whose `texts` have all its data files. Its code is relative to the file `path`, also in `sets`.
pub(crate) fn parse_stored(loader: &Loader, path: &Path, texts: SourceTexts, sets: &[String]) -> Result<Plan, CliError> {
    Parser { loader, path, overrides: &overrides(sets)?, override_folder: &|_| folder_of(path) }.parse(texts)
}

/// Appends overrides to others, in place of those with the same keys.
pub(crate) fn replacing_sets(sets: &[String], replacements: &[String]) -> Vec<String> {
    let key_of = |set: &String| set.split('=').next().unwrap_or_default().trim().to_string();
    let is_kept = |set: &&String| replacements.iter().all(|replacement| !stands_for(&key_of(set), &key_of(replacement)));
    sets.iter().filter(is_kept).chain(replacements).cloned().collect()
}

/// The scenario of a result folder.
pub(crate) struct StoredScenario {
    folder: PathBuf,
    pub(crate) sources: Sources,
    /// The version of quorate that wrote the folder.
    version: String,
    /// Why the inputs cannot be used. They are hashed once, when the first plan needs them.
    problem: OnceLock<Option<String>>,
}

impl StoredScenario {
    pub(crate) fn new(folder: &Path, sources: Sources, version: &str) -> StoredScenario {
        StoredScenario { folder: folder.to_path_buf(), sources, version: version.to_string(), problem: OnceLock::new() }
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.folder.join(&self.sources.scenario.name)
    }

    /// Fails if the copy is missing or has changed.
    pub(crate) fn text(&self) -> Result<String, CliError> {
        let error = |flaw: Flaw| CliError::Input(format!("{} {}; restore it", self.path().to_text(), flaw.describe()));
        let content = read_regular(&self.path()).ok_or_else(|| error(Flaw::Missing))?;
        match self.sources.scenario.flaw_of(&content) {
            None | Some(Flaw::LineEnds) => Ok(String::from_utf8_lossy(&content).into_owned()),
            Some(flaw) => Err(error(flaw)),
        }
    }

    /// The plan of a point, whose `--set` arguments were `sets`. Reads only copies that the folder lists, and only if none has
    /// changed.
    pub(crate) fn plan(&self, loader: &Loader, point: u64, sets: &[String]) -> Result<Plan, CliError> {
        let texts = SourceTexts::generated(&self.path().to_text(), self.text()?);
        let problem = self.problem.get_or_init(|| self.sources.require_inputs(&self.folder).err().map(|error| error.reason()));
        if let Some(problem) = problem {
            return Err(CliError::Input(problem.clone()));
        }
        let sets = replacing_sets(sets, self.sources.code_in_flags.get(&point).map_or(&[], Vec::as_slice));
        let mut files = Files::of_stored_text(&self.version);
        // The parser reports an invalid text, and a file without a copy.
        for file in required_files(&texts.source(), &overrides(&sets)?).unwrap_or_default() {
            let name = match file.base {
                PathBase::Scenario => Some(&file.path),
                PathBase::Working => self.sources.paths_in_flags.get(&file.path),
            };
            if let Some(copy) = self.sources.data.iter().find(|copy| Some(&copy.name) == name) {
                read_included_file(&mut files, file, &self.folder.join(&copy.name), TRACE_BYTES_MAX);
            }
        }
        // Only classes are copied. The way to a program starts at the folder itself.
        let runs_class = || {
            let tables = overrides(&sets).ok().and_then(|sets| python_tables(&loader.registry, &texts.source(), &sets).ok());
            tables.unwrap_or_default().iter().any(|table| table.is_chosen)
        };
        let code_root = loader.stored_code.as_ref().filter(|_| runs_class()).unwrap_or(&self.folder);
        parse_stored(loader, &code_root.join(&self.sources.scenario.name), texts.with_files(files), &sets)
    }
}
