//! Finds everything that a name stands for: topics, tables, matrices, scenarios, findings about servers and classes in Python.

use crate::built_in::library;
use crate::built_in::museum::Entry;
use crate::loading::tables::{self, TableFile};
use crate::loading::{Loader, ScenarioInput, python};
use crate::sweeps::request::SweepRequest;
use crate::sweeps::sets_of_points;
use crate::terminal::{CliError, SourceTexts, program};
use quorate_engine::collections::ChunkMap;
use quorate_harness::hosted::WORKLOAD;
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::describe::{Topic, TopicIndex, nearest};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::BuiltInMatrix;
use std::path::{Path, PathBuf};

pub(super) enum Subject {
    Topic(Topic),
    Table(Box<TableFile>),
    Matrix(&'static BuiltInMatrix),
    Scenario(PathBuf, Box<Plan>),
    Finding(Box<Entry>),
}

pub(super) struct Subjects<'a> {
    loader: &'a Loader,
    topics: TopicIndex,
    tables: ChunkMap<String, PathBuf>,
}

impl<'a> Subjects<'a> {
    pub(super) fn new(loader: &'a Loader) -> Subjects<'a> {
        // A folder of tables that cannot be read must not keep the user from the other names.
        Subjects { loader, topics: TopicIndex::new(&loader.registry), tables: tables::files_by_name().unwrap_or_default() }
    }

    /// Returns at least one subject. `partition`, for example, is a fault, a nemesis and a table.
    pub(super) fn find(&self, name: &str) -> Result<Vec<Subject>, CliError> {
        // Without a slash, the name of the museum is that of an option.
        if name.contains('/')
            && let Some(entry) = tables::museum_entries(name)?.pop()
        {
            return Ok(vec![Subject::Finding(Box::new(entry))]);
        }
        let classes = classes_named(self.loader, name)?;
        if !classes.is_empty() {
            return Ok(classes.into_iter().map(|class| Subject::Topic(Topic::Protocol(class))).collect());
        }
        let path = library::resolve(name.into());
        if library::is_built_in(&path) || is_scenario_file(&path) {
            let points = sets_of_points(&SweepRequest::read(&path, &[], &[], &[])?)?;
            let plan = ScenarioInput::new(self.loader, &path, &points[0]).load()?;
            return Ok(vec![Subject::Scenario(path, Box::new(plan))]);
        }
        let mut subjects: Vec<Subject> = self.topics.find(name).into_iter().map(Subject::Topic).collect();
        if is_workload(&self.loader.registry, name)
            && !subjects.iter().any(|one| matches!(one, Subject::Topic(Topic::Protocol(_))))
        {
            subjects.extend(self.topics.find("protocol.program.workload").into_iter().map(Subject::Topic));
        }
        let table = self.tables.get(name).and_then(|path| TableFile::load(path.clone()).ok());
        subjects.extend(table.map(|table| Subject::Table(Box::new(table))));
        subjects.extend(BuiltInMatrix::ALL.iter().filter(|matrix| matrix.name == name).map(Subject::Matrix));
        if subjects.is_empty() { Err(unknown_name(&self.loader.registry, name)) } else { Ok(subjects) }
    }
}

/// The error for a name that does not exist, with suggestions.
pub(super) fn unknown_name(registry: &Registry, name: &str) -> CliError {
    let mut suggestions = nearest(registry, name);
    let scenarios = library::scenarios().map(|path| library::display_name(&path));
    let matrices = BuiltInMatrix::ALL.iter().map(|matrix| matrix.name.to_string());
    let others = scenarios.chain(tables::files_by_name().unwrap_or_default().into_keys()).chain(matrices);
    suggestions
        .extend(others.filter(|known| known.len().abs_diff(name.len()) <= 1 && strsim::damerau_levenshtein(name, known) == 1));
    let advice = if suggestions.is_empty() { String::new() } else { format!("; did you mean {}?", suggestions.join(", ")) };
    CliError::Input(format!("{name:?} is unknown{advice}\n{} describe lists all names", program()))
}

/// Whether programs have a workload with this name.
fn is_workload(registry: &Registry, name: &str) -> bool {
    let programs = registry.iter().filter(|protocol| protocol.options_define_test);
    programs
        .flat_map(|protocol| protocol.options)
        .filter(|option| option.name == WORKLOAD)
        .any(|option| option.choices().iter().any(|choice| choice.name == name))
}

fn is_scenario_file(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "toml" || extension == "json") && path.is_file()
}

/// The protocols in Python that `FILE.py`, `FILE.py:CLASS` or the path of a scenario stands for.
fn classes_named(loader: &Loader, name: &str) -> Result<Vec<&'static Protocol>, CliError> {
    let file = Path::new(name.rsplit_once(':').filter(|(file, _)| file.ends_with(".py")).map_or(name, |(file, _)| file));
    if file.extension().is_some_and(|extension| extension == "py") {
        return Ok(vec![python::import(loader, None, Path::new(""), name, None)?.protocol]);
    }
    if is_scenario_file(file) { python::all_classes(loader, &SourceTexts::read(file)?, file) } else { Ok(Vec::new()) }
}
