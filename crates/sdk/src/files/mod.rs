//! The one way in which commands touch the user's files. Before a command starts, the module `outputs` checks every path that it
//! will write. Readers call [`protect_input`], and writers [`write_file`].

pub(crate) mod figure_folder;
pub(crate) mod hash;
#[cfg(feature = "parquet")]
pub(crate) mod parquet;
pub(crate) mod reservation;
pub(crate) mod result_folder;
pub(crate) mod sources;
pub(crate) mod target;
mod temporary;
mod walk;
mod write;

pub(crate) use reservation::protect_input;
pub(crate) use temporary::{probe_folder, remove_leftovers, write_atomically};
pub(crate) use walk::files_below;
pub(crate) use write::{Overwrite, copy_permissions, write_embedded_file, write_file, write_new_file};

use crate::terminal::{CliError, PathText};
use quorate_scenario::text::{Source, belongs_to_other_tool};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use target::Target;

/// Fails if something other than a file that `is_own` recognises has this path. For paths that quorate chooses by itself, such as
/// those inside a result folder. `is_own` gets the first `bytes` bytes of the file.
pub(crate) fn refuse_foreign(path: &Path, bytes: u64, is_own: impl FnOnce(&str) -> bool) -> Result<(), CliError> {
    match fs::symlink_metadata(path) {
        Ok(_) if !beginning(path, bytes).is_some_and(|text| is_own(&text)) => Err(foreign_file(path)),
        _ => Ok(()),
    }
}

pub(crate) fn foreign_file(path: &Path) -> CliError {
    CliError::Input(format!("{} is in the way, and quorate did not write it; move it, or write elsewhere", path.to_text()))
}

/// Reads the first `bytes` bytes of a regular file as text. Returns `None` for anything else: reading a pipe would block.
pub(crate) fn beginning(path: &Path, bytes: u64) -> Option<String> {
    let mut content = Vec::new();
    path.is_file().then_some(())?;
    File::open(path).ok()?.take(bytes).read_to_end(&mut content).ok()?;
    Some(String::from_utf8_lossy(&content).into_owned())
}

pub(crate) fn create_folder(folder: &Path) -> Result<(), CliError> {
    fs::create_dir_all(folder).map_err(|error| CliError::io("create the folder", folder, &error))
}

/// The file for the diagram of a shrunk scenario. There is none if the scenario goes to a pipe or a device.
pub(crate) fn diagram_beside(scenario: &Path) -> Option<PathBuf> {
    matches!(Target::of(scenario), Ok(Target::Stored(_))).then(|| scenario.with_extension("svg"))
}

/// Fails if the file that `flag` names has an extension other than `svg`.
pub(crate) fn check_extension(flag: &str, file: &Path) -> Result<(), CliError> {
    let Some(extension) = file.extension().filter(|extension| !extension.eq_ignore_ascii_case("svg")) else { return Ok(()) };
    let (extension, svg) = (extension.to_string_lossy().to_lowercase(), file.with_extension("svg"));
    let hint = format!("write {flag} {} and convert it, for example with rsvg-convert or Inkscape", svg.to_text());
    Err(CliError::Input(format!("{flag}: figures are written as SVG, not as .{extension}; {hint}")))
}

/// Returns `path` if it is a file, or otherwise all scenario and table files below it, sorted. Skips JSON schemas and the files of
/// other tools.
pub(crate) fn scenario_files(path: &Path) -> io::Result<Vec<PathBuf>> {
    let files = files_below(path, |file| {
        let name = file.to_string_lossy().into_owned();
        let may_be_ours = (name.ends_with(".toml") || name.ends_with(".json")) && !name.ends_with(".schema.json");
        let is_foreign = |bytes: Vec<u8>| belongs_to_other_tool(&Source { name, bytes: &bytes });
        // A sweep keeps a copy of its scenario.
        let is_of_result = match file.file_name().and_then(|name| name.to_str()) {
            Some("report.json") => fs::read(file).is_ok_and(|bytes| is_report(&bytes)),
            Some("scenario.toml" | "scenario.json" | "sweep.json") => {
                file.parent() != Some(path)
                    && file.with_file_name("sweep.json").exists()
                    && file.with_file_name("summary.md").exists()
            }
            _ => false,
        };
        // The user who names the folder of a sweep means its scenario.
        let is_copy = || {
            sources::is_copy(file, "sweep.json", |folder| folder.starts_with(path) && file.parent() != Some(path))
                || sources::is_copy(file, "report.json", |folder| folder.starts_with(path))
        };
        let is_skipped = is_of_result || file.ends_with("Cargo.toml");
        may_be_ours && !is_skipped && !is_copy() && !(file.is_file() && fs::read(file).is_ok_and(is_foreign))
    })?;
    if files.is_empty() {
        return Err(io::Error::new(ErrorKind::NotFound, "the folder has no .toml or .json file with a scenario"));
    }
    Ok(files)
}

/// Whether this is the JSON report of one run or of many.
pub(crate) fn is_report(bytes: &[u8]) -> bool {
    serde_json::from_slice::<serde_json::Value>(bytes).is_ok_and(|document| document.get("digest").is_some())
}
