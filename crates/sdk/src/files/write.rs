//! Writes a file so that its earlier content stays until the new content is complete.

use super::reservation::refuse_input;
use super::target::Target;
use super::temporary::write_atomically;
use crate::terminal::{CliError, PathText, print_raw};
use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

/// Whether to replace an existing file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Overwrite {
    Always,
    Never,
}

/// Replaces a file atomically and keeps its mode. Follows symbolic links, and writes into pipes and devices.
pub(crate) fn write_file(path: &Path, content: &str) -> Result<(), CliError> {
    write(path, content, Overwrite::Always)
}

/// Like [`write_file`], but never replaces a file.
pub(crate) fn write_new_file(path: &Path, content: &str) -> Result<(), CliError> {
    write(path, content, Overwrite::Never)
}

/// Like [`write_new_file`], and makes a script executable, because embedding has dropped its mode.
pub(crate) fn write_embedded_file(path: &Path, content: &str) -> Result<(), CliError> {
    write_new_file(path, content)?;
    #[cfg(unix)]
    if content.starts_with("#!") {
        use std::os::unix::fs::PermissionsExt;
        let mode = fs::metadata(path).map(|file| file.permissions().mode());
        let changed = mode.and_then(|mode| fs::set_permissions(path, fs::Permissions::from_mode(mode | 0o100)));
        changed.map_err(|error| CliError::io("write", path, &error))?;
    }
    Ok(())
}

fn write(path: &Path, content: &str, overwrite: Overwrite) -> Result<(), CliError> {
    refuse_input(path)?;
    let result = match Target::of(path) {
        Ok(Target::Stored(file)) => match write_atomically(&file, content.as_bytes(), overwrite) {
            // The folder is read-only, or the file is mounted into a container.
            Err(error) if overwrite == Overwrite::Always && file.is_file() && prevents_renaming(&error) => {
                fs::write(file, content)
            }
            result => result,
        },
        Ok(Target::Stream) => OpenOptions::new().append(true).open(path).and_then(|mut file| file.write_all(content.as_bytes())),
        Ok(Target::StandardOutput) => return print_raw(content),
        Ok(Target::StandardError) => io::stderr().write_all(content.as_bytes()),
        Err(error) => Err(error),
    };
    result.or_else(|error| match error.kind() {
        // The reader, such as `head`, has read enough.
        ErrorKind::BrokenPipe => Ok(()),
        ErrorKind::AlreadyExists => {
            Err(CliError::System(format!("{} already exists; existing files are never overwritten", path.to_text())))
        }
        _ => Err(CliError::io("write", path, &error)),
    })
}

fn prevents_renaming(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem | ErrorKind::ResourceBusy)
}

/// Gives `to` the mode of `from` and, if the user may, its owner and group. Does nothing if `from` does not exist.
pub(crate) fn copy_permissions(from: &Path, to: &Path) -> io::Result<()> {
    let Ok(metadata) = fs::metadata(from) else { return Ok(()) };
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, chown};
        let _ = chown(to, Some(metadata.uid()), Some(metadata.gid())).or_else(|_| chown(to, None, Some(metadata.gid())));
    }
    // File systems without modes, such as FAT, refuse any change.
    match fs::metadata(to)?.permissions() == metadata.permissions() {
        true => Ok(()),
        false => fs::set_permissions(to, metadata.permissions()),
    }
}
