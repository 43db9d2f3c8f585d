//! What the command line decides for all runs of this process. `Options::of_job` copies it.

use crate::logging::Logging;
use quorate_engine::collections::ChunkMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

#[derive(Clone)]
pub(crate) struct ProcessSettings {
    pub(crate) are_programs_allowed: bool,
    pub(crate) logging: Vec<Logging>,
    /// The paths of embedded folders, by name. A plan keeps the names, so that the files written from it work on any computer.
    pub(crate) unpacked: ChunkMap<String, String>,
}

pub(crate) fn settings() -> MutexGuard<'static, ProcessSettings> {
    static SETTINGS: Mutex<ProcessSettings> =
        Mutex::new(ProcessSettings { are_programs_allowed: false, logging: Vec::new(), unpacked: ChunkMap::new() });
    SETTINGS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Lets all later runs of this process start programs. Until then, they fail.
pub fn allow_programs() {
    settings().are_programs_allowed = true;
}

pub fn are_programs_allowed() -> bool {
    settings().are_programs_allowed
}

/// Selects what all later runs copy.
pub fn log_to_stderr(selection: &[Logging]) {
    settings().logging = selection.to_vec();
}

/// Lets all later runs of this process whose option `folder` is `name` use the files in `path`.
pub fn set_unpacked_folder(name: String, path: String) {
    settings().unpacked.insert(name, path);
}
