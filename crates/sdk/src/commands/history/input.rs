//! Finds history files and reads them. The format and gzip compression are detected from the content.

use crate::files::{files_below, protect_input};
use crate::loading::scenario_file::GZIP_MAGIC;
use crate::terminal::{CliError, PathText};
use flate2::bufread::MultiGzDecoder;
use quorate_check::budget::Exhausted;
use quorate_check::history::read::{Malformed, ReadError};
use quorate_check::history::{HistoryReader, Recording};
use quorate_engine::collections::ChunkMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

pub(crate) enum LoadError {
    Malformed(Malformed),
    /// The memory or time limit was reached. Holds the message for the user.
    Limit(String),
    Unreadable(CliError),
}

/// Reads a history from a file, or from standard input if the path is `-`.
pub(crate) fn read_history(
    path: &Path,
    reader: HistoryReader,
    is_past_deadline: &dyn Fn() -> bool,
) -> Result<Recording, LoadError> {
    let reader = reader.expecting_events(is_named_like_event_log(path));
    let io_error = |error: io::Error| LoadError::Unreadable(CliError::io("read", path, &error));
    let source: Box<dyn Read> = match path == Path::new("-") {
        true => Box::new(io::stdin().lock()),
        false => Box::new(File::open(path).map_err(io_error)?),
    };
    let mut file = BufReader::with_capacity(1 << 18, source);
    match file.fill_buf().map_err(io_error)?.starts_with(&GZIP_MAGIC) {
        true => read_from(BufReader::with_capacity(1 << 18, MultiGzDecoder::new(file)), path, reader, is_past_deadline),
        false => read_from(file, path, reader, is_past_deadline),
    }
}

fn read_from(
    mut input: impl BufRead,
    path: &Path,
    mut reader: HistoryReader,
    is_past_deadline: &dyn Fn() -> bool,
) -> Result<Recording, LoadError> {
    let read_error = |error, line_count: u64| match error {
        ReadError::Malformed(malformed) => LoadError::Malformed(malformed),
        ReadError::Memory { operations, bytes } => {
            LoadError::Limit(format!("{} after reading {operations} operations", Exhausted::Memory(bytes)))
        }
        ReadError::Late => LoadError::Limit(format!("{} after reading {line_count} lines", Exhausted::Time { steps: 0 })),
    };
    loop {
        if is_past_deadline() {
            return Err(read_error(ReadError::Late, reader.line_count()));
        }
        let chunk = input.fill_buf().map_err(|error| LoadError::Unreadable(CliError::io("read", path, &error)))?;
        if chunk.is_empty() {
            let line_count = reader.line_count();
            return reader.finish_recording(is_past_deadline).map_err(|error| read_error(error, line_count));
        }
        let length = chunk.len();
        reader.read(chunk).map_err(|error| read_error(error, reader.line_count()))?;
        input.consume(length);
    }
}

/// Extensions of history files, in lower case. Each may be followed by `.gz`.
const EXTENSIONS: [&str; 3] = [".jsonl", ".ndjson", ".edn"];

/// The names under which Jepsen and Maelstrom store a test's history. Both files hold the same events, and history.edn is
/// preferred.
const JEPSEN_HISTORY_FILES: [&str; 2] = ["history.edn", "history.txt"];

/// Returns `path` if it is a file, and otherwise all histories below `path`, sorted. The output folder of a Jepsen test
/// contributes only one history.
pub(crate) fn history_files(path: &Path) -> Result<Vec<PathBuf>, CliError> {
    let files = files_below(path, is_history).map_err(|error| CliError::io("read", path, &error))?;
    if files.is_empty() {
        let extensions = EXTENSIONS.join(", ");
        return Err(CliError::System(format!(
            "cannot read {}: the folder has no file that ends in {extensions}",
            path.to_text()
        )));
    }
    files.iter().try_for_each(|file| protect_input(file))?;
    let mut history_by_test_folder = ChunkMap::new();
    for file in files.iter().filter(|file| path.is_dir() && JEPSEN_HISTORY_FILES.contains(&&*normalised_name(file))) {
        history_by_test_folder.entry(file.parent()).or_insert(file);
    }
    // Inside the folder of a Jepsen test, skip every file except the preferred history.
    let is_selected = |file: &&PathBuf| {
        let folders = file.ancestors().skip(1);
        folders.filter_map(|folder| history_by_test_folder.get(&Some(folder))).all(|history| history == file)
    };
    Ok(files.iter().filter(is_selected).cloned().collect())
}

/// Whether `folder` is the output folder of a Jepsen test.
pub(crate) fn is_jepsen_test_folder(folder: &Path) -> bool {
    JEPSEN_HISTORY_FILES.iter().any(|name| folder.join(name).is_file() || folder.join(format!("{name}.gz")).is_file())
}

/// The file name in lower case, without a `.gz` suffix.
fn normalised_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.strip_suffix(".gz").unwrap_or(&name).to_string()
}

fn is_named_like_event_log(path: &Path) -> bool {
    let name = normalised_name(path);
    [".edn", ".txt", ".log"].iter().any(|extension| name.ends_with(extension))
}

/// Recognises histories by name. Excludes the runs.jsonl of `quorate run --out`, which holds metrics, and Jepsen's results.edn.
fn is_history(path: &Path) -> bool {
    let name = normalised_name(path);
    let is_result = name == "results.edn" || name == "runs.jsonl" && path.with_file_name("report.json").is_file();
    let is_named_like_history =
        EXTENSIONS.iter().any(|extension| name.ends_with(extension)) || JEPSEN_HISTORY_FILES.contains(&&*name);
    is_named_like_history && !is_result
}
