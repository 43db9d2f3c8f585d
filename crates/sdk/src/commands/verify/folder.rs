//! `quorate verify DIR`: the steps that the folders of `sweep` and of `run --out` share. None writes into the folder.

use super::audit::{Audit, Item};
use super::{stored_run, sweep};
use crate::commands::figures::{draw, stored_figures};
use crate::files::create_folder;
use crate::files::figure_folder::{FIGURES_FOLDER, FigureFolder, file_names};
use crate::files::sources::{Sources, is_free, read_regular};
use crate::flags::VerifyFlags;
use crate::loading::subject::Subject;
use crate::loading::{Loader, programs};
use crate::terminal::{CliError, Status, print_as};
use quorate_program::folders::TemporaryFolder;
use quorate_program::locate;
use quorate_scenario::plan::Plan;
use std::path::Path;

pub(super) fn verify_folder(loader: &Loader, flags: &VerifyFlags) -> Result<Status, CliError> {
    let audit = match Subject::find(&flags.file)? {
        Subject::Sweep(_) => sweep::verify_sweep(loader, flags)?,
        Subject::Result(report) => stored_run::verify_result(loader, flags, &report)?,
        Subject::Scenario(_) | Subject::Table(_) => unreachable!("a folder holds a sweep or a result"),
    };
    print_as(flags.format, || audit.to_text(), || audit.to_json())?;
    Ok(audit.verdict().into())
}

/// Compares the scenario, its inputs and its programs with their hashes. This must precede any import of a class.
pub(super) fn check_sources(audit: &mut Audit, sources: Option<&Sources>) {
    let Some(sources) = sources else {
        return match audit.is_same_build() {
            true => audit.block("the scenario and its inputs, because their hashes have been removed"),
            false => audit.skip("the scenario and its inputs, of which that version stored no hashes and not all copies"),
        };
    };
    for file in sources.copies().chain(&sources.programs) {
        audit.hashed_files += 1;
        if let Some(flaw) = file.flaw(&audit.folder) {
            audit.add_damage(&file.name, flaw.describe());
        }
    }
    for program in &sources.installed {
        let content = locate(&program.name, &audit.folder).ok().and_then(|path| read_regular(&path));
        if content.is_none_or(|content| program.flaw_of(&content).is_some()) {
            audit.other_programs.push(program.name.clone());
        }
    }
    if audit.has_damage() {
        audit.skip("the runs, summaries and figures, because they need those files");
    }
}

/// Returns a loader that runs the stored classes in a temporary folder, and that folder. There they find only the listed files.
pub(super) fn with_code_elsewhere(
    loader: &Loader,
    folder: &Path,
    sources: Option<&Sources>,
) -> Result<(Loader, Option<TemporaryFolder>), CliError> {
    let Some(sources) = sources.filter(|sources| !sources.code.is_empty()) else { return Ok((loader.clone(), None)) };
    let temporary = TemporaryFolder::create()
        .map_err(|error| CliError::System(format!("cannot create a folder for the classes: {error}")))?;
    for file in &sources.code {
        let (original, copy) = (folder.join(&file.name), temporary.path().join(&file.name));
        create_folder(copy.parent().expect("a copy is within the folder"))?;
        std::fs::copy(&original, &copy).map_err(|error| CliError::io("copy", &original, &error))?;
    }
    Ok((Loader { stored_code: Some(temporary.path().to_path_buf()), ..loader.clone() }, Some(temporary)))
}

/// Returns the plans if their runs can be repeated. Only another version may be unable to load its scenario.
pub(super) fn repeatable(audit: &mut Audit, plans: Result<Vec<Plan>, CliError>) -> Result<Option<Vec<Plan>>, CliError> {
    match plans {
        Ok(plans) if plans.iter().all(programs::repeats) => return Ok(Some(plans)),
        Ok(_) => audit.block("the runs, because a program in real time does not repeat"),
        Err(error) if audit.is_same_build() => return Err(error),
        Err(error) => audit.block(format!("the runs, because the scenario cannot be loaded: {}", error.reason())),
    }
    Ok(None)
}

/// The number of runs to repeat.
pub(super) fn sample_size(audit: &mut Audit, flags: &VerifyFlags) -> u64 {
    let count = flags.sample.map_or(audit.total_runs, |sample| sample.min(audit.total_runs));
    if count < audit.total_runs {
        audit.skip("the runs outside the sample");
    }
    count
}

/// Compares a file of the folder with the content that was made again.
pub(super) fn compare_file(audit: &mut Audit, name: &str, expected: &str) {
    audit.compared_files.push(name.to_string());
    match read_regular(&audit.folder.join(name)) {
        // An earlier version may not have written the file.
        None if audit.has_sources => audit.add_damage(name, "is missing"),
        None => audit.add_difference(Item::File(name.to_string()), "is missing"),
        Some(stored) if stored == expected.as_bytes() => {}
        Some(stored) => {
            let equal_bytes = stored.iter().zip(expected.as_bytes()).take_while(|(one, other)| one == other).count();
            let line = stored[..equal_bytes].iter().filter(|byte| **byte == b'\n').count() + 1;
            audit.add_difference(Item::File(name.to_string()), format!("differs from what the runs give, first in line {line}"));
        }
    }
}

/// Draws the figures of the stored scenario again.
pub(super) fn compare_figures(audit: &mut Audit, loader: &Loader, threads: Option<u16>) -> Result<(), CliError> {
    let folder = FigureFolder::of(&audit.folder);
    let in_folder = |name: &str| format!("{FIGURES_FOLDER}/{name}");
    let figures = match stored_figures(loader, &audit.folder) {
        Ok(figures) => figures.unwrap_or_default(),
        Err(error) if audit.is_same_build() => return Err(error),
        Err(error) => {
            audit.block(format!("the figures, because this version cannot read them: {}", error.reason()));
            return Ok(());
        }
    };
    let names: Vec<String> = figures.iter().flat_map(|figure| file_names(&figure.name)).collect();
    let mut damaged = Vec::new();
    for file in &folder.written {
        audit.hashed_files += 1;
        if let Some(flaw) = file.flaw(&folder.path).filter(|_| !folder.is_own(&file.name)) {
            audit.add_damage(&in_folder(&file.name), flaw.describe());
            damaged.push(&file.name);
        } else if !names.contains(&file.name) {
            audit.add_difference(Item::File(in_folder(&file.name)), "is no figure of the scenario");
        }
    }
    for figure in figures {
        let name = figure.name.clone();
        match draw(loader, figure, threads, None) {
            Ok(files) => {
                let intact = files.iter().filter(|(file, _)| !damaged.contains(&file));
                intact.for_each(|(file, content)| compare_file(audit, &in_folder(file), content));
            }
            Err(error) => match file_names(&name).iter().find(|file| !is_free(&folder.path.join(file))) {
                Some(file) => {
                    audit.add_difference(Item::File(in_folder(file)), format!("cannot be drawn again: {}", error.reason()))
                }
                None => audit.skip(format!("the figure {name}, which is not stored and cannot be drawn: {}", error.reason())),
            },
        }
    }
    Ok(())
}
