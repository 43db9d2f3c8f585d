//! Remembers the paths that the current command will write, so that no two outputs share one and no input is among them. The
//! inputs are known only while they are read, because a scenario or table may name further files.

use super::target::Identity;
use crate::terminal::{CliError, PathText};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

struct Reservation {
    /// The output as the user knows it, such as `--out figure.svg`.
    label: String,
    identity: Identity,
    /// The path under which the command read this file, if it did.
    read_as: Option<PathBuf>,
}

impl Reservation {
    fn refuse_if_read(&self) -> Result<(), CliError> {
        let Some(input) = &self.read_as else { return Ok(()) };
        Err(CliError::Input(format!("{} would overwrite the input {}; write to another file", self.label, input.to_text())))
    }
}

/// Process-wide, like the command line and the standard output from which the outputs follow.
fn reservations() -> MutexGuard<'static, Vec<Reservation>> {
    static RESERVATIONS: Mutex<Vec<Reservation>> = Mutex::new(Vec::new());
    RESERVATIONS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Forgets the outputs of an earlier command in this process.
pub(crate) fn release_all() {
    reservations().clear();
}

/// Reserves a path for an output. Fails if another output has it.
pub(crate) fn reserve(label: String, path: &Path) -> Result<(), CliError> {
    let Some(identity) = Identity::of(path) else { return Ok(()) };
    let mut reservations = reservations();
    if let Some(other) = reservations.iter().find(|other| other.identity == identity) {
        return Err(CliError::Input(format!("{} and {label} are the same file; give each output its own", other.label)));
    }
    reservations.push(Reservation { label, identity, read_as: None });
    Ok(())
}

/// Fails if the file that is about to be read is one of the outputs. `-` is standard input.
pub(crate) fn protect_input(path: &Path) -> Result<(), CliError> {
    let file = if path == Path::new("-") { Path::new("/dev/stdin") } else { path };
    let identity = Identity::of(file).filter(|_| file.is_file());
    let mut reservations = reservations();
    let Some(output) = reservations.iter_mut().find(|output| Some(&output.identity) == identity.as_ref()) else { return Ok(()) };
    output.read_as = Some(file.to_path_buf());
    output.refuse_if_read()
}

/// Fails if the command has read this file. Covers readers that carry on after an error of [`protect_input`].
pub(super) fn refuse_input(path: &Path) -> Result<(), CliError> {
    let identity = Identity::of(path);
    reservations().iter().filter(|output| Some(&output.identity) == identity.as_ref()).try_for_each(Reservation::refuse_if_read)
}
