//! The one way in which commands touch the user's files. Before a command starts, [`reserve_outputs`] checks every path that it
//! will write. Readers call [`protect_input`], and writers [`write_file`].

mod outputs;
mod reservation;
mod target;
mod write;

pub(crate) use outputs::{diagram_beside, reserve_outputs};
pub(crate) use reservation::protect_input;
pub(crate) use write::{Overwrite, write_atomically};
pub(crate) use write::{copy_permissions, write_file, write_new_file};

use crate::output::CliError;
use quorate_engine::collections::CompactSort;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// Fails if something other than a file that `is_own` recognises has this path. For paths that quorate chooses by itself, such as
/// those inside a result folder. `is_own` gets the first `bytes` bytes of the file.
pub(crate) fn refuse_foreign(path: &Path, bytes: u64, is_own: impl FnOnce(&str) -> bool) -> Result<(), CliError> {
    match fs::symlink_metadata(path) {
        Ok(_) if !beginning(path, bytes).is_some_and(|text| is_own(&text)) => Err(foreign_file(path)),
        _ => Ok(()),
    }
}

pub(crate) fn foreign_file(path: &Path) -> CliError {
    CliError::Input(format!("{} is in the way, and quorate did not write it; move it, or write elsewhere", path.display()))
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

/// Returns `path` if it is a file, or otherwise all files under it that satisfy `is_wanted`, sorted. Skips hidden files and
/// folders tagged as caches, such as cargo's `target` (<https://bford.info/cachedir/>).
pub(crate) fn files_below(path: &Path, is_wanted: impl Fn(&Path) -> bool) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_path_buf()]);
    }
    let (mut files, mut folders) = (Vec::new(), vec![path.to_path_buf()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let path = entry.path();
            if entry.file_name().to_string_lossy().starts_with('.') {
                continue;
            }
            // Symbolic links to folders are not followed, because they may form cycles.
            if entry.file_type()?.is_dir() {
                folders.extend(Some(path).filter(|folder| !folder.join("CACHEDIR.TAG").exists()));
            } else if is_wanted(&path) {
                files.push(path);
            }
        }
    }
    files.compact_sort();
    Ok(files)
}
