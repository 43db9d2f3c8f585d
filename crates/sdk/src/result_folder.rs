//! Manages the folder of `quorate run --out`. The folder holds a single result, so any previous result is removed first.

use crate::files::copy_to_file;
use crate::output::{CliError, print_to_stderr};
use std::fs::{self, File};
use std::io::{self, BufWriter, Seek, Write};
use std::path::{Path, PathBuf};

/// Subfolder with one history per seed of a multi-seed run, such as 17.jsonl for seed 17.
pub(crate) const HISTORIES_FOLDER: &str = "histories";
/// The file with one line per seed of a multi-seed run.
const RUNS_FILE: &str = "runs.jsonl";

/// Creates the folder if necessary and removes the previous result from it. Unrelated files are kept.
pub(crate) fn prepare(folder: &Path) -> Result<(), CliError> {
    fs::create_dir_all(folder).map_err(|error| CliError::io("create the folder", folder, &error))?;
    let removed_count =
        remove_previous_result(folder).map_err(|error| CliError::io("remove the previous result from", folder, &error))?;
    if removed_count > 0 {
        print_to_stderr(&format!("replacing the earlier result in {}\n", folder.display()));
    }
    Ok(())
}

/// Removes the previous result's files and returns how many were removed.
fn remove_previous_result(folder: &Path) -> io::Result<usize> {
    let mut removed_count = 0;
    let mut remove = |path: PathBuf| {
        if path.exists() {
            fs::remove_file(path)?;
            removed_count += 1;
        }
        io::Result::Ok(())
    };
    ["report.json", RUNS_FILE, "history.jsonl"].into_iter().try_for_each(|name| remove(folder.join(name)))?;
    let histories = folder.join(HISTORIES_FOLDER);
    if histories.is_dir() {
        for entry in fs::read_dir(histories)? {
            let path = entry?.path();
            let is_named_after_seed = path.file_stem().is_some_and(|stem| stem.to_string_lossy().parse::<u64>().is_ok());
            if is_named_after_seed && path.extension().is_some_and(|extension| extension == "jsonl") {
                remove(path)?;
            }
        }
    }
    Ok(removed_count)
}

/// Collects the lines of `runs.jsonl` in a file without a name, so that an interrupted command leaves no partial file behind.
pub(crate) struct RunLines {
    path: PathBuf,
    lines: BufWriter<File>,
}

impl RunLines {
    pub(crate) fn new(folder: &Path) -> Result<RunLines, CliError> {
        let path = folder.join(RUNS_FILE);
        let file = tempfile::tempfile_in(folder).map_err(|error| CliError::io("write", &path, &error))?;
        Ok(RunLines { path, lines: BufWriter::with_capacity(64 << 10, file) })
    }

    pub(crate) fn push(&mut self, line: &serde_json::Value) -> Result<(), CliError> {
        writeln!(self.lines, "{line}").map_err(|error| CliError::io("write", &self.path, &error))
    }

    pub(crate) fn finish(mut self) -> Result<(), CliError> {
        // Seeking also flushes the buffer.
        self.lines.rewind().map_err(|error| CliError::io("write", &self.path, &error))?;
        copy_to_file(&self.path, self.lines.get_ref())
    }
}
