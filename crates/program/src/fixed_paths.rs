//! The option `fixed-paths`, which hides the real `PATH` and the version managers from portable programs.

use crate::command::{is_executable, search_folders};
use crate::platform::PLATFORM;
use quorate_engine::collections::ChunkMap;
use quorate_host::hosting::{FIXED_PATH, InstalledPrograms};
use std::cell::RefCell;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

/// The name of the option.
pub const FIXED_PATHS: &str = "fixed-paths";

/// These only select an installation. A name that ends in `_` is a prefix.
const SELECTING_VARIABLES: &[&str] = &["VIRTUAL_ENV", "PYENV_", "RBENV_", "ASDF_"];
/// Each has the subcommand `which`.
const VERSION_MANAGERS: [&str; 6] = ["pyenv", "rbenv", "nodenv", "asdf", "mise", "volta"];

pub(crate) fn installed_programs() -> InstalledPrograms {
    InstalledPrograms { find, folders: search_folders(), used: RefCell::default() }
}

/// A shell's `.` also finds a file that is not executable.
fn find(name: &OsStr) -> Option<PathBuf> {
    let any_file = || search_folders().into_iter().map(|folder| folder.join(name)).find(|path| path.is_file());
    find_in(search_folders(), name).map(without_shim).or_else(any_file)
}

fn find_in(folders: impl IntoIterator<Item = PathBuf>, name: &OsStr) -> Option<PathBuf> {
    folders.into_iter().map(|folder| folder.join(name)).find(|path| is_executable(path))
}

/// A shim that remains needs the real variables to find its program.
pub(crate) fn fix_variables(environment: &mut ChunkMap<OsString, OsString>, program: &Path) {
    if !is_shim(program) {
        environment.retain(|name, _| !PLATFORM.is_among(&name.to_string_lossy(), SELECTING_VARIABLES));
        environment.insert("PATH".into(), FIXED_PATH.into());
    }
}

/// Whether the program is the launcher of a version manager.
pub(crate) fn is_shim(program: &Path) -> bool {
    program.parent().is_some_and(|folder| folder.ends_with("shims") || folder.ends_with(".volta/bin"))
}

/// The program that a shim would start, if its manager tells that.
pub(crate) fn without_shim(program: PathBuf) -> PathBuf {
    static BY_SHIM: Mutex<ChunkMap<PathBuf, PathBuf>> = Mutex::new(ChunkMap::new());
    if !is_shim(&program) {
        return program;
    }
    let mut known = BY_SHIM.lock().unwrap_or_else(PoisonError::into_inner);
    known.entry(program).or_insert_with_key(|shim| ask_manager(shim).unwrap_or_else(|| shim.clone())).clone()
}

fn ask_manager(shim: &Path) -> Option<PathBuf> {
    let root = shim.parent()?.parent()?;
    let name = root.file_name()?.to_str()?.trim_start_matches('.');
    let folders = [root.join("bin")].into_iter().chain(search_folders());
    let manager = find_in(folders, name.as_ref()).filter(|_| VERSION_MANAGERS.contains(&name))?;
    // The shim would run in a node's temporary folder, where no project selects a version.
    let output = Command::new(manager).arg("which").arg(shim.file_name()?).current_dir(std::env::temp_dir()).output().ok()?;
    let program = PathBuf::from(String::from_utf8(output.stdout).ok()?.trim_end());
    (program.is_absolute() && is_executable(&program)).then_some(program)
}
