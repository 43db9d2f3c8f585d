//! Writes files atomically, and searches folders recursively.

use crate::output::CliError;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

/// Whether to replace an existing file.
#[derive(Clone, Copy)]
pub(crate) enum Overwrite {
    Always,
    Never,
}

/// Writes a file atomically, replacing any existing file.
pub(crate) fn write_file(path: &Path, content: &str) -> Result<(), CliError> {
    copy_to_file(path, content.as_bytes())
}

/// Like [`write_file`], for content that may not fit in memory.
pub(crate) fn copy_to_file(path: &Path, content: impl Read) -> Result<(), CliError> {
    write_atomically(path, content, ".tmp", Overwrite::Always).map_err(|error| CliError::io("write", path, &error))
}

/// Writes a new file atomically, and never overwrites one.
pub(crate) fn write_new_file(path: &Path, content: &str) -> Result<(), CliError> {
    write_atomically(path, content.as_bytes(), ".tmp", Overwrite::Never).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => {
            CliError::System(format!("{} already exists; existing files are never overwritten", path.display()))
        }
        _ => CliError::io("write", path, &error),
    })
}

/// Writes a temporary file in the same folder and renames it into place. The permissions follow the user's umask, rather than the
/// private default of temporary files.
pub(crate) fn write_atomically(
    path: &Path,
    mut content: impl Read,
    temporary_prefix: &str,
    overwrite: Overwrite,
) -> io::Result<()> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(std::fs::Permissions::from_mode(0o666));
    }
    let mut file = builder.prefix(temporary_prefix).suffix(".tmp").tempfile_in(path.parent().unwrap_or(Path::new(".")))?;
    // Write through the inner `File`, so that error messages do not mention the temporary name.
    io::copy(&mut content, file.as_file_mut())?;
    file.as_file().sync_all()?;
    let renamed = match overwrite {
        Overwrite::Always => file.persist(path),
        Overwrite::Never => file.persist_noclobber(path),
    };
    renamed.map(|_| ()).map_err(|error| error.error)
}

/// Returns `path` if it is a file, or otherwise all files under it that satisfy `is_wanted`, sorted. Skips hidden files and
/// folders tagged as caches, such as cargo's `target` (<https://bford.info/cachedir/>).
pub(crate) fn files_below(path: &Path, is_wanted: impl Fn(&Path) -> bool) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_path_buf()]);
    }
    let (mut files, mut folders) = (Vec::new(), vec![path.to_path_buf()]);
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder)? {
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
    files.sort();
    Ok(files)
}
