//! Keeps the text of the scenario in the folder of a sweep, so that the folder documents what ran.

use super::all_set_args;
use super::folder::Folder;
use crate::built_in::library;
use crate::loading::scenario_file::overrides;
use crate::loading::{Loader, Parser};
use crate::terminal::{CliError, SourceTexts};
use quorate_lab_core::sweep::Manifest;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Files;
use std::path::{Path, PathBuf};

const TOML_FILE: &str = "scenario.toml";
const JSON_FILE: &str = "scenario.json";
pub(super) const FILES: [&str; 2] = [TOML_FILE, JSON_FILE];
/// The field of the manifest that identifies the text of the scenario.
pub(super) const CHECKSUM_FIELD: &str = "scenario_crc32";

/// Reads the text to keep. Returns `None` for standard input and pipes, which cannot be read twice.
pub(crate) fn read(file: &Path) -> Result<Option<String>, CliError> {
    if !file.is_file() && !library::is_built_in(file) {
        return Ok(None);
    }
    Ok(Some(String::from_utf8_lossy(SourceTexts::read(file)?.source().bytes).into_owned()))
}

pub(super) fn exists(folder: &Path) -> bool {
    FILES.iter().any(|name| folder.join(name).exists())
}

pub(super) fn file_name(text: &str) -> &'static str {
    if text.trim_start().starts_with('{') { JSON_FILE } else { TOML_FILE }
}

/// Ignores carriage returns, because git may convert the line ends of a stored folder.
pub(super) fn checksum(text: &str) -> u32 {
    let mut crc = flate2::Crc::new();
    text.split('\r').for_each(|piece| crc.update(piece.as_bytes()));
    crc.sum()
}

/// The text that the sweep ran, from the copy in the folder or else from the original file. Returns `None` if both are gone or
/// have changed.
pub(crate) fn text(folder: &Path, manifest: &Manifest) -> Option<String> {
    let stored_checksum = Folder::new(folder).scenario_checksum();
    let is_original = |text: &String| match stored_checksum {
        Some(stored) => checksum(text) == stored,
        // The manifests of earlier versions have only the name of the scenario.
        None => ['"', '\''].iter().any(|quote| text.contains(&format!("{quote}{}{quote}", manifest.scenario))),
    };
    let candidates = FILES.iter().map(|name| folder.join(name)).chain([PathBuf::from(&manifest.file)]);
    candidates.filter_map(|path| read(&path).ok().flatten()).find(is_original)
}

/// Parses the scenario with the settings of one point. Returns `None` if it or a referenced file can no longer be read.
pub(crate) fn plan(loader: &Loader, folder: &Path, manifest: &Manifest, point: u64) -> Option<Plan> {
    let texts =
        SourceTexts::generated(&manifest.file, text(folder, manifest)?).with_files(Files::of_stored_text(&manifest.quorate));
    let overrides = overrides(&all_set_args(manifest, point)).ok()?;
    Parser::new(loader, Path::new(&manifest.file), &overrides).parse_with_files(texts).ok()
}
