//! Finds the scenario of a stored sweep. The folders of earlier versions have at most its text, and none of its files.

use super::folder::Folder;
use super::request::SweepRequest;
use super::{all_set_args, sets_of_points};
use crate::built_in::library;
use crate::loading::originals::Originals;
use crate::loading::scenario_file::overrides;
use crate::loading::stored_scenario::StoredScenario;
use crate::loading::{Loader, Parser};
use crate::terminal::{CliError, PathText, SourceTexts};
use quorate_lab_core::sweep::{Manifest, Sweep};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Files;
use std::path::{Path, PathBuf};

pub(super) const FILES: [&str; 2] = ["scenario.toml", "scenario.json"];
/// The field of the manifest that identifies the original text of the scenario.
pub(super) const CHECKSUM_FIELD: &str = "scenario_crc32";

/// The `--set` arguments of the points that the file has without any flag. An invalid file has none.
pub(crate) fn points_of_file(file: &Path, texts: &SourceTexts) -> Vec<Vec<String>> {
    SweepRequest::of_texts(file, texts.clone(), &[], &[], &[]).and_then(|request| sets_of_points(&request)).unwrap_or_default()
}

pub(crate) fn originals_of_sweep<'a>(loader: &'a Loader, request: &'a SweepRequest, sweep: &'a Sweep) -> Originals<'a> {
    let mut points = Vec::from_iter((0..sweep.manifest.points()).map(|point| all_set_args(&sweep.manifest, point)));
    let own_points = points_of_file(&request.file, &request.texts);
    if own_points != points {
        points.extend(own_points);
    }
    Originals { loader, file: &request.file, texts: &request.texts, plans: sweep.plans(), points }
}

/// Returns `None` also for standard input and pipes, which cannot be read twice.
fn read(file: &Path) -> Option<String> {
    let texts = (file.is_file() || library::is_built_in(file)).then(|| SourceTexts::read(file).ok())??;
    Some(String::from_utf8_lossy(&texts.bytes).into_owned())
}

pub(super) fn exists(folder: &Path) -> bool {
    FILES.iter().any(|name| folder.join(name).exists())
}

/// Ignores carriage returns, because git may convert the line ends of a stored folder.
pub(super) fn checksum(text: &str) -> u32 {
    let mut crc = flate2::Crc::new();
    text.split('\r').for_each(|piece| crc.update(piece.as_bytes()));
    crc.sum()
}

/// Whether the file that the manifest names still has the text that ran.
pub(super) fn has_original(folder: &Folder, manifest: &Manifest) -> bool {
    read(Path::new(&manifest.file)).is_some_and(|text| folder.scenario_checksum() == Some(checksum(&text)))
}

/// The original text of the sweep, from a copy in the folder or else from its file. Returns `None` if both are gone or have changed.
pub(super) fn text(folder: &Folder, manifest: &Manifest) -> Option<String> {
    let stored_checksum = folder.scenario_checksum();
    let is_original = |text: &String| match stored_checksum {
        Some(stored) => checksum(text) == stored,
        // The manifests of earlier versions have only the name of the scenario.
        None => ['"', '\''].iter().any(|quote| text.contains(&format!("{quote}{}{quote}", manifest.scenario))),
    };
    let candidates = FILES.iter().map(|name| folder.path.join(name)).chain([PathBuf::from(&manifest.file)]);
    candidates.filter_map(|path| read(&path)).find(is_original)
}

/// Parses the scenario with the settings of one point.
pub(super) fn plan(
    loader: &Loader,
    folder: &Folder,
    copy: Option<&StoredScenario>,
    manifest: &Manifest,
    point: u64,
) -> Result<Plan, CliError> {
    let sets = all_set_args(manifest, point);
    let Some(copy) = copy else { return plan_with_original_files(loader, folder, manifest, &sets) };
    copy.plan(loader, point, &sets).or_else(|error| match copy.sources.inputs().next() {
        // The original has no input that could have changed, and finds its programs wherever the folder has moved.
        None => plan_with_original_files(loader, folder, manifest, &sets).map_err(|_| error),
        Some(_) => Err(error),
    })
}

fn plan_with_original_files(loader: &Loader, folder: &Folder, manifest: &Manifest, sets: &[String]) -> Result<Plan, CliError> {
    let Some(text) = text(folder, manifest) else {
        let (path, file) = (folder.path.to_text(), &manifest.file);
        return Err(CliError::Input(format!("{path} has no intact copy of its scenario, and {file} is gone or has changed")));
    };
    let texts = SourceTexts::generated(&manifest.file, text).with_files(Files::of_stored_text(&manifest.quorate));
    Parser::new(loader, Path::new(&manifest.file), &overrides(sets)?).parse_with_files(texts)
}
