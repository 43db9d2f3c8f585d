//! Keeps the text of the scenario in the folder of a sweep, so that the folder documents what ran.

use super::all_set_args;
use super::folder::Folder;
use crate::output::CliError;
use crate::scenario_file::{SourceTexts, overrides, parse_with_files};
use quorate_harness::registry::Registry;
use quorate_lab::plan::Plan;
use quorate_lab::sweep::Manifest;
use std::path::{Path, PathBuf};

const TOML_FILE: &str = "scenario.toml";
const JSON_FILE: &str = "scenario.json";

/// Copies the scenario into the folder, unless a copy exists. A scenario from standard input is skipped, because it cannot be
/// read twice.
pub(super) fn copy_scenario(folder: &Folder, file: &Path) -> Result<(), CliError> {
    if file == Path::new("-") || [TOML_FILE, JSON_FILE].iter().any(|name| folder.path.join(name).exists()) {
        return Ok(());
    }
    let texts = SourceTexts::read(file)?;
    let text = String::from_utf8_lossy(texts.source().bytes);
    let name = if text.trim_start().starts_with('{') { JSON_FILE } else { TOML_FILE };
    folder.write_text(name, &text).map(|_| ())
}

/// The copy of the scenario in the folder, or else the original file.
fn scenario_path(folder: &Path, manifest: &Manifest) -> PathBuf {
    let copied = [TOML_FILE, JSON_FILE].iter().map(|name| folder.join(name)).find(|path| path.exists());
    copied.unwrap_or_else(|| PathBuf::from(&manifest.file))
}

/// The text of the scenario, if it can still be read.
pub(crate) fn text(folder: &Path, manifest: &Manifest) -> Option<String> {
    let texts = SourceTexts::read(&scenario_path(folder, manifest)).ok()?;
    Some(String::from_utf8_lossy(texts.source().bytes).into_owned())
}

/// Parses the scenario with the settings of one point. Returns `None` if it or a referenced file can no longer be read.
pub(crate) fn plan(registry: &Registry, folder: &Path, manifest: &Manifest, point: u64) -> Option<Plan> {
    let texts = SourceTexts::read(&scenario_path(folder, manifest)).ok()?;
    let overrides = overrides(&all_set_args(manifest, point)).ok()?;
    parse_with_files(registry, texts, Path::new(&manifest.file), &overrides, |_| Path::new("")).ok()
}
