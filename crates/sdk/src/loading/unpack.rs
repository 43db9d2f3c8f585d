//! Unpacks an entry of the museum of servers, or a starter, into the user's cache, because programs need real files.

use crate::built_in::museum;
use crate::files::{create_folder, write_embedded_file};
use crate::terminal::{CliError, PathText, program};
use quorate_scenario::scenario::BUILT_IN_PREFIX;
use sha2::{Digest, Sha256};
use std::fs;
use std::path::PathBuf;

/// Returns the real folder for `built-in:servers/ENTRY`.
pub(super) fn unpack(built_in: &str) -> Result<PathBuf, CliError> {
    let name = built_in.strip_prefix(BUILT_IN_PREFIX).and_then(museum::without_folder).unwrap_or_default();
    let Some(files) = museum::files(name) else {
        return Err(CliError::Input(format!(
            "there is no folder {built_in}; {} list {} names the built-in ones",
            program(),
            museum::NAME
        )));
    };
    let folder = unpack_files(name, files, &format!("NAME --server {name}"))?;
    super::server_version::warn_of_other_version(name);
    Ok(folder)
}

/// Returns a folder with the files. Its name depends on its content, so versions of quorate can share the cache, and no file is ever
/// replaced. `new_arguments` make `quorate new` write a copy.
pub(crate) fn unpack_files(name: &str, files: &[(&str, &str)], new_arguments: &str) -> Result<PathBuf, CliError> {
    let copy_command = format!("{} new {new_arguments}", program());
    let Some(cache) = quorate_program::cache_folder() else {
        let remedy = format!("set HOME or XDG_CACHE_HOME to an absolute path, or run a copy from {copy_command}");
        return Err(CliError::System(format!("there is no cache folder for the files of {name}; {remedy}")));
    };
    let hash: String = Sha256::digest(format!("{files:?}"))[..8].iter().map(|byte| format!("{byte:02x}")).collect();
    let folder = cache.join("museum").join(format!("{name}-{hash}"));
    for (file, text) in files {
        let path = folder.join(file);
        create_folder(path.parent().unwrap_or(&folder))?;
        // Another process may write the same file meanwhile, so only the content decides.
        let written = if path.exists() { Ok(()) } else { write_embedded_file(&path, text) };
        if fs::read(&path).ok().as_deref() != Some(text.as_bytes()) {
            written?;
            let remedy = format!("move it away, and change a copy from {copy_command} instead");
            return Err(CliError::System(format!("{} differs from the built-in file; {remedy}", path.to_text())));
        }
    }
    Ok(folder)
}
