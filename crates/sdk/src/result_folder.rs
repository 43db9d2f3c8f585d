//! Prepares the folder for `quorate run --out`. The folder holds a single result, so any previous result is removed first.

use crate::output::{CliError, print_to_stderr};
use std::path::Path;
use std::{fs, io};

/// Subfolder with one history per seed of a multi-seed run, such as 17.jsonl for seed 17.
pub(crate) const HISTORIES_FOLDER: &str = "histories";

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
    let mut files = ["report.json", "runs.jsonl", "history.jsonl"].map(|name| folder.join(name)).to_vec();
    let histories = folder.join(HISTORIES_FOLDER);
    if histories.is_dir() {
        for entry in fs::read_dir(histories)? {
            let path = entry?.path();
            let is_named_after_seed = path.file_stem().is_some_and(|stem| stem.to_string_lossy().parse::<u64>().is_ok());
            files.extend((is_named_after_seed && path.extension().is_some_and(|extension| extension == "jsonl")).then_some(path));
        }
    }
    files.retain(|path| path.exists());
    files.iter().try_for_each(fs::remove_file)?;
    Ok(files.len())
}
