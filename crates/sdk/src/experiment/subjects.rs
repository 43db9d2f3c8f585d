//! Loads what `quorate check` tests: plain scenarios, which stop when they are decided, and experiments.

use super::Experiment;
use super::collection::{UnfitBase, find_base, is_collection, removed_scenarios};
use super::coverage::doubt_base;
use crate::files::scenario_files;
use crate::flags::{CheckFlags, TableFormat};
use crate::loading::{Loader, ScenarioInput};
use crate::running::verdicts::{CheckedFile, check_file};
use crate::sweeps::request::SweepRequest;
use crate::terminal::{CliError, PathText, SourceTexts, classify_failure};
use quorate_lab_core::table::parse::is_table;
use quorate_run::run::RunSummary;
use quorate_run::run::check_with_protocol;
use quorate_scenario::plan::Plan;
use std::path::{Path, PathBuf};

pub(crate) enum Subject {
    Scenario(PathBuf, Box<Plan>),
    Experiment(Box<Experiment>),
}

impl Subject {
    pub(crate) fn plans(&self) -> &[Plan] {
        match self {
            Subject::Scenario(_, plan) => std::slice::from_ref(plan),
            Subject::Experiment(experiment) => experiment.sweep.plans(),
        }
    }

    pub(crate) fn file(&self) -> &Path {
        match self {
            Subject::Scenario(file, _) => file,
            Subject::Experiment(experiment) => &experiment.request.file,
        }
    }

    /// `ci.points`, which all cases of a file share.
    pub(crate) fn possible_points(&self) -> u32 {
        self.plans().first().map_or(0, |plan| plan.points)
    }

    /// The path of its base, even if that is unfit.
    fn base(&self) -> Option<&Path> {
        let Subject::Experiment(experiment) = self else { return None };
        experiment.base.as_ref().map(|base| &*base.path).or(experiment.unfit_base.as_ref().map(|unfit| &*unfit.path))
    }

    /// Returns one result for each of [`Subject::plans`], or only that of a hang.
    pub(crate) fn check(&self, loader: &Loader, flags: &CheckFlags) -> Result<Vec<(CheckedFile, RunSummary<'_>)>, CliError> {
        let mut checked = match self {
            Subject::Scenario(file, plan) => vec![check_file(loader, flags, file, plan)?],
            Subject::Experiment(experiment) => experiment.run(loader, flags.threads, None, true)?,
        };
        if let Some(against) = flags.against.as_ref().filter(|_| self.base().is_none()) {
            checked.iter_mut().for_each(|(file, _)| file.note_missing_base(against));
        }
        Ok(checked)
    }
}

/// Reads all scenarios. If any is invalid, nothing runs.
pub(crate) fn load_subjects(loader: &Loader, flags: &CheckFlags) -> Result<Vec<Subject>, CliError> {
    let mut subjects = Vec::new();
    let mut error_text = String::new();
    for path in &flags.paths {
        let is_folder = path.is_dir();
        for file in scenario_files(path).map_err(|error| CliError::io("read", path, &error))? {
            // Tables in folders are skipped: `quorate table` runs them.
            if is_folder && is_table(&SourceTexts::read(&file)?.source()) {
                continue;
            }
            let base = match &flags.against {
                Some(against) if is_collection(against) => find_base(against, path, &file),
                against => Ok(against.clone()),
            };
            match load_subject(loader, flags, base, file, is_folder) {
                Ok(subject) => subjects.extend(subject),
                Err(error @ CliError::System(_)) => return Err(error),
                Err(error) => error_text += &error.text(),
            }
        }
    }
    if !error_text.is_empty() {
        return Err(CliError::Rendered(error_text));
    }
    if subjects.is_empty() {
        return Err(CliError::Input("no scenario to check: every file is a table or sets skip in [ci]".to_string()));
    }
    Ok(subjects)
}

/// The verdict on a folder of bases, if it has scenarios that are gone, or nothing for any subject.
pub(crate) fn check_collection(flags: &CheckFlags, subjects: &[Subject]) -> Option<CheckedFile> {
    let collection = flags.against.as_deref().filter(|against| is_collection(against))?;
    let bases = Vec::from_iter(subjects.iter().filter_map(|subject| Some((subject.file(), subject.base()?))));
    let folders = flags.paths.iter().filter(|path| path.is_dir());
    let mut removals = Vec::from_iter(folders.flat_map(|folder| removed_scenarios(collection, folder, &bases)));
    removals.dedup_by(|one, other| one.names.last() == other.names.last());
    let mut verdict = CheckedFile::of_bases(collection);
    removals.iter().for_each(|removal| removal.add_to(&mut verdict, &flags.accept_removed));
    if bases.is_empty() && removals.is_empty() {
        let reason = "nothing is compared: the folder has no scenario or result for a checked file; store one with run --out";
        doubt_base(&mut verdict, reason, &flags.paths, &flags.accept_removed);
    }
    (bases.is_empty() || !removals.is_empty()).then_some(verdict)
}

/// Returns `None` for a scenario that is skipped. `base` is as from [`find_base`].
fn load_subject(
    loader: &Loader,
    flags: &CheckFlags,
    base: Result<Option<PathBuf>, UnfitBase>,
    file: PathBuf,
    may_skip: bool,
) -> Result<Option<Subject>, CliError> {
    let request = SweepRequest::read(&file, &flags.set, &flags.vary, &flags.columns)?.with_seeds(None, flags.seeds);
    let needs_table = !flags.columns.is_empty() || matches!(flags.format, TableFormat::Csv | TableFormat::Latex);
    if matches!(base, Ok(None)) && request.vary.is_empty() && !needs_table {
        let plan = load_plan(ScenarioInput::new(loader, &file, &flags.set).with_texts(&request.texts))?;
        return Ok((!may_skip || !plan.ci.skip).then(|| Subject::Scenario(file, Box::new(plan))));
    }
    // Planning a sweep already runs a seed.
    if may_skip && request.design.is_skipped {
        return Ok(None);
    }
    let subject =
        |experiment| Some(Subject::Experiment(Box::new(Experiment { accepted: flags.accept_removed.clone(), ..experiment })));
    let unfit_base = match base {
        Ok(Some(base)) => match plan_against(loader, request.clone(), &base, flags) {
            // One unfit base must not keep the other files from their verdicts. An error of the file itself recurs below.
            Err(error) if flags.against.as_ref() != Some(&base) => Some(UnfitBase { path: base, reason: error.reason() }),
            planned => return planned.map(subject),
        },
        other => other.err(),
    };
    Ok(subject(Experiment { unfit_base, ..Experiment::plan(loader, request)? }))
}

fn plan_against(loader: &Loader, request: SweepRequest, base: &Path, flags: &CheckFlags) -> Result<Experiment, CliError> {
    let experiment = Experiment::plan_against(loader, request, base, flags)?;
    let Some(reason) = experiment.mismatch_of_grids() else { return Ok(experiment) };
    Err(CliError::Input(format!("{} cannot be compared with {}: {reason}", experiment.request.file.to_text(), base.to_text())))
}

/// Loads a scenario and lets its protocol validate the options.
fn load_plan(scenario: ScenarioInput<'_>) -> Result<Plan, CliError> {
    let plan = scenario.load()?;
    let Err(failure) = check_with_protocol(&plan) else { return Ok(plan) };
    let unlocated = || classify_failure(&failure, format!("{}: {failure}", scenario.path.to_text()));
    Err(scenario.locate_failure(&failure).unwrap_or_else(unlocated))
}
