//! The option `portable`, as far as it concerns how programs are started.

use crate::abort::Abort;
use crate::cluster::Shared;
use crate::fixed_paths::{fix_variables, installed_programs, without_shim};
use crate::roles::Words;
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkMap;
use quorate_host::Launch;
use quorate_host::hosting::{BYTECODE_FOLDER, Hosting, NODES_FOLDER, Portable};
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf, absolute};
use std::rc::Rc;

/// The name of the option.
pub const PORTABLE: &str = "portable";
const DEFAULT_USER: &str = "user";
const SEARCH_PATHS: [&str; 4] = ["PATH", "LD_LIBRARY_PATH", "PYTHONPATH", "NODE_PATH"];

impl Shared {
    pub(crate) fn hosting(&self, node: NodeId) -> Hosting {
        let portable = || Portable {
            scenario_folder: absolute(Path::new(".").join(&self.options.folder)).unwrap_or_default(),
            shows_real_folder: self.options.shows_real_folder,
            host_name: self.name(node).to_string(),
            user: self.options.duties[node.index()].steps.user.words.first().map_or(DEFAULT_USER, String::as_str).to_string(),
            installed: self.options.has_fixed_paths.then(installed_programs).map(Rc::new),
        };
        Hosting { portable: self.options.is_portable.then(portable).map(Rc::new), observations: self.observations.clone() }
    }

    /// Call this after each slice.
    pub(crate) fn require_fixed_folder(&self) -> Result<(), Abort> {
        if self.observations.borrow().needs_real_folder { Err(Abort::NeedsRealFolder) } else { Ok(()) }
    }

    /// Whether a file of the scenario belongs into the copies that nodes and tests get.
    pub(crate) fn is_copied(&self, path: &Path) -> bool {
        !self.options.is_portable || path.iter().all(|part| part != BYTECODE_FOLDER)
    }

    /// Every launch passes through here. `given` are the variables that the scenario names, which stay as they are.
    pub(crate) fn finish_launch(&self, mut launch: Launch, given: &Words) -> Launch {
        if self.options.has_fixed_paths {
            launch.program = without_shim(launch.program);
        }
        if self.options.is_portable {
            let is_given = |name: &OsString| given.words.iter().any(|entry| entry.split('=').next() == name.to_str());
            let mut environment = fixed_environment(&launch);
            if self.options.has_fixed_paths {
                fix_variables(&mut environment, &launch.program);
            }
            environment.extend(launch.environment.into_iter().filter(|(name, _)| is_given(name)));
            launch.environment = environment.into_iter().collect();
        }
        self.note_launch(&launch);
        launch
    }
}

fn fixed_environment(launch: &Launch) -> ChunkMap<OsString, OsString> {
    let mut environment: ChunkMap<OsString, OsString> = launch.environment.iter().cloned().collect();
    environment.remove(OsStr::new("PYTHONUNBUFFERED"));
    for name in SEARCH_PATHS.map(OsString::from) {
        let list = environment.remove(&name).and_then(|list| useful_folders(&list));
        environment.extend(list.map(|list| (name, list)));
    }
    if !needs_real_home(&launch.program) {
        let home = Path::new(NODES_FOLDER).join(launch.folder.file_name().unwrap_or_default());
        let real = environment.insert("HOME".into(), home.into()).map(|home| Path::new(&home).join(".local"));
        environment.extend(real.filter(|base| has_python_packages(base)).map(|base| ("PYTHONUSERBASE".into(), base.into())));
    }
    environment
}

/// A search path without the folders that are missing or repeated. `None` if nothing remains.
fn useful_folders(list: &OsStr) -> Option<OsString> {
    let mut folders: Vec<PathBuf> = Vec::new();
    for folder in std::env::split_paths(list).filter(|folder| folder.is_relative() || folder.exists()) {
        if !folders.contains(&folder) {
            folders.push(folder);
        }
    }
    std::env::join_paths(folders).ok().filter(|list| !list.is_empty())
}

/// The launchers of version managers look up the chosen version there.
fn needs_real_home(program: &Path) -> bool {
    program.iter().any(|part| part == "shims" || part == ".volta")
}

/// Whether `pip install --user` has put anything there.
fn has_python_packages(base: &Path) -> bool {
    let mut versions = base.join("lib").read_dir().into_iter().flatten().flatten();
    versions.any(|version| version.path().join("site-packages").read_dir().is_ok_and(|mut packages| packages.next().is_some()))
}
