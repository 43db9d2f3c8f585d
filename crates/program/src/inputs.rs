//! Lists what a run has used besides its scenario. The names are the same on every computer, and hold no path of this one.

use crate::cluster::Shared;
use crate::command::FIXED_VARIABLES;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_host::Launch;
use quorate_host::hosting::{BYTECODE_FOLDER, visible_properties};
use sha2::{Digest, Sha256};
use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};

/// For each name, a hash or a short value.
pub type Inputs = ChunkMap<String, String>;

/// The value of a variable that may hold a secret. Its hash would let a reader test guesses.
pub const UNHASHED: &str = "set";

#[rustfmt::skip]
const HASHED_VARIABLES: &[&str] = &[
    "PATH", "HOME", "LD_LIBRARY_PATH", "PYTHONPATH", "PYTHONHOME", "PYTHONUNBUFFERED", "PYTHONUSERBASE", "VIRTUAL_ENV", "PYENV_VERSION",
    "NODE_PATH", "JAVA_HOME", "CLASSPATH", "GEM_HOME", "GEM_PATH", "RUBYLIB", "DOTNET_ROOT",
];
/// The name of an installed file begins at the first folder of the first list, or else of the second.
const INSTALLATION_FOLDERS: [&[&str]; 2] = [
    &["site-packages", "dist-packages", "node_modules"],
    &["bin", "sbin", "lib", "lib64", "libexec", "share", "etc", "proc", "sys"],
];
/// Programs that are not portable see these settings of the real kernel.
const KERNEL_SETTINGS: [&str; 2] = ["/proc/sys/vm", "/sys/kernel/mm/transparent_hugepage"];
const HASH_BYTES: usize = 6;

/// In the order in which a difference is worth reporting.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum InputKind {
    /// `./library.py`
    ScenarioFile,
    /// `$PATH`
    Variable,
    /// `kernel`
    Property,
    /// `bin/etcd`
    InstalledFile,
}

impl InputKind {
    pub fn of(name: &str) -> InputKind {
        match name {
            _ if name.starts_with("./") => InputKind::ScenarioFile,
            _ if name.starts_with('$') => InputKind::Variable,
            _ if name.contains('/') => InputKind::InstalledFile,
            _ => InputKind::Property,
        }
    }
}

impl Shared {
    /// For the files that no supervised program of this run opens itself.
    pub(crate) fn note_inputs(&self, paths: impl IntoIterator<Item = PathBuf>) {
        if let Some(opened) = &mut self.observations.borrow_mut().opened {
            opened.extend(paths);
        }
    }

    pub(crate) fn note_launch(&self, launch: &Launch) {
        self.note_inputs([launch.program.clone()]);
        let entry = |name: &str, value: &OsStr| match HASHED_VARIABLES.contains(&name) {
            true => (format!("${name}"), hash(value.as_encoded_bytes())),
            false => (format!("${name}"), UNHASHED.to_string()),
        };
        let may_vary = |(name, _): &&(OsString, _)| FIXED_VARIABLES.iter().all(|(fixed, _)| name != fixed);
        let variables = launch.environment.iter().filter(may_vary).map(|(name, value)| entry(&name.to_string_lossy(), value));
        let known = &mut *self.variables.borrow_mut();
        variables.for_each(|(name, value)| _ = known.entry(name).or_insert(value));
    }

    pub(crate) fn inputs(&self) -> Inputs {
        let is_portable = self.options.is_portable;
        let folder = Path::new(".").join(&self.options.folder).canonicalize().unwrap_or_default();
        let linked = linked_files(&folder);
        let mut hashes: ChunkMap<String, ChunkSet<String>> = ChunkMap::new();
        for path in self.observations.borrow().opened.iter().flatten() {
            // Bytecode holds the time of its installation. Whether it exists matters only where looking takes time.
            let source = source_of_bytecode(path);
            let own = (source.is_none() || !is_portable).then(|| path.clone());
            for path in own.into_iter().chain(source).filter(|path| may_matter(path, is_portable)) {
                let Some((path, hash)) = path.canonicalize().ok().zip(hash_of_file(&path, is_portable)) else { continue };
                hashes.entry(name_of(linked.get(&path).unwrap_or(&path), &folder)).or_default().insert(hash);
            }
        }
        let files = hashes.into_iter().map(|(name, hashes)| (name, hashes.into_iter().collect::<Vec<_>>().join(" ")));
        let properties = visible_properties(is_portable).into_iter().map(|(name, value)| (name.to_string(), value));
        let sees_folder = !is_portable || self.options.shows_real_folder;
        let place = sees_folder.then(|| ("path-of-folder".to_string(), hash(folder.as_os_str().as_encoded_bytes())));
        files.chain(properties).chain(place).chain(self.variables.borrow().clone()).collect()
    }
}

fn hash(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().take(HASH_BYTES).map(|byte| format!("{byte:02x}")).collect()
}

fn hash_of_file(path: &Path, is_portable: bool) -> Option<String> {
    match path.is_file() {
        true => fs::read(path).ok().map(|bytes| hash(&bytes)),
        false => (path.is_dir() && !is_portable).then(|| "folder".to_string()),
    }
}

/// The loader's cache only leads to the libraries, which are listed themselves.
fn may_matter(path: &Path, is_portable: bool) -> bool {
    let is_within = |folders: &[&str]| folders.iter().any(|folder| path.starts_with(folder));
    let is_of_nodes = path.iter().any(|part| part.to_string_lossy().starts_with(crate::folders::PREFIX));
    let is_simulated = is_within(&["/proc", "/sys", "/dev", "/etc/ld.so.cache"]) && !is_within(&["/dev/shm"]);
    !is_of_nodes && (!is_simulated || !is_portable && is_within(&KERNEL_SETTINGS))
}

fn source_of_bytecode(path: &Path) -> Option<PathBuf> {
    let cache = path.parent().filter(|folder| folder.ends_with(BYTECODE_FOLDER))?;
    Some(cache.with_file_name(format!("{}.py", path.file_name()?.to_str()?.split('.').next()?)))
}

/// The symbolic links in a folder, by their targets. A copy of the folder has plain files in their place.
fn linked_files(folder: &Path) -> ChunkMap<PathBuf, PathBuf> {
    let links: ChunkSet<PathBuf> = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    links.into_iter().filter(|path| path.is_symlink()).filter_map(|link| Some((link.canonicalize().ok()?, link))).collect()
}

/// Both paths are canonical.
fn name_of(path: &Path, scenario_folder: &Path) -> String {
    let from_any = |folders: &[&str]| {
        let start = path.iter().position(|part| folders.iter().any(|folder| part == *folder))?;
        Some(path.iter().skip(start).collect::<PathBuf>())
    };
    let own = || Some(Path::new(".").join(path.strip_prefix(scenario_folder).ok()?));
    let name = from_any(INSTALLATION_FOLDERS[0]).or_else(own).or_else(|| from_any(INSTALLATION_FOLDERS[1]));
    let name = name.unwrap_or_else(|| Path::new("...").join(path.file_name().unwrap_or_default()));
    if path.is_dir() { name.join("") } else { name }.to_string_lossy().into_owned()
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn names_leave_out_where_a_file_is_installed() {
        for (path, expected) in [
            ("/project/lib/node.py", "./lib/node.py"),
            ("/project/.venv/lib/python3.11/site-packages/redis/client.py", "site-packages/redis/client.py"),
            ("/tools/python/lib/python3.11/queue.py", "lib/python3.11/queue.py"),
            ("/tools/etcd-3.5/bin/etcd", "bin/etcd"),
            ("/tools/server", ".../server"),
        ] {
            assert_eq!(name_of(Path::new(path), Path::new("/project")), expected);
        }
    }
}
