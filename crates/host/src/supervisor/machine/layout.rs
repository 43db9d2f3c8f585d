//! Which paths are a machine's own, and where their real files are. A mount would need privileges, so the supervisor resolves
//! each path itself, as path_resolution(7) describes, and hands the real one to the kernel.
//!
//! The real files lie within the machine's folder, so whatever copies or erases that folder covers them.

use quorate_collections::{ChunkMap, ChunkSet};
use std::ffi::{CString, OsStr};
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Component, Path, PathBuf, absolute};
use walkdir::WalkDir;

use crate::Launch;
use crate::storage::DiskSettings;
use crate::supervisor::Errno;
use crate::supervisor::aliases::Aliases;
use crate::supervisor::files::open_path;
use crate::supervisor::installations::Installations;

/// The folder within the machine's that stands for `/`.
const ROOT: &str = ".root";
/// Linux keeps these in memory, so a power failure empties them.
const IN_MEMORY: [&str; 2] = ["dev/shm", "run"];
/// Every user may create files in these.
const PUBLIC: [&str; 3] = ["/tmp", "/var/tmp", "/dev/shm"];
/// Files here are not data.
const OF_KERNEL: [&str; 2] = ["/proc", "/sys"];
/// These variables list the folders in which programs and their libraries are installed.
#[rustfmt::skip]
const SEARCH_VARIABLES: &[&str] = &[
    "PATH", "LD_LIBRARY_PATH", "PYTHONPATH", "PYTHONHOME", "VIRTUAL_ENV", "NODE_PATH", "JAVA_HOME", "CLASSPATH", "GEM_HOME", "GEM_PATH",
    "RUBYLIB", "DOTNET_ROOT",
];
/// path_resolution(7): Linux follows at most this many symbolic links.
const LINKS_MAX: usize = 40;
const OUTSIDE_PATHS_MAX: usize = 20;

pub(in crate::supervisor) struct Layout {
    /// Canonical, like all paths here that do not say otherwise.
    folder: PathBuf,
    root: PathBuf,
    aliases: Option<Aliases>,
    /// Absolute, but not canonical, like the arguments that name its files.
    scenario_folder: PathBuf,
    /// The real folder behind each own path. `None` exempts a part of an own path.
    mounts: ChunkMap<PathBuf, Option<PathBuf>>,
    /// Where programs start. The folder of a test vanishes with the run, and no test outlives a crash.
    working_folders: ChunkSet<PathBuf>,
    outside_paths: ChunkSet<PathBuf>,
    new_outside_paths: Vec<PathBuf>,
}

impl Layout {
    pub(in crate::supervisor) fn new(folder: &Path, aliases: Option<Aliases>) -> io::Result<Layout> {
        let (folder, (scenario_folder, mounts, working_folders, outside_paths, new_outside_paths)) =
            (folder.canonicalize()?, Default::default());
        Ok(Layout {
            root: folder.join(ROOT),
            folder,
            aliases,
            scenario_folder,
            mounts,
            working_folders,
            outside_paths,
            new_outside_paths,
        })
    }

    pub(super) fn set_up(&mut self, settings: &DiskSettings) -> io::Result<()> {
        self.mounts.clear();
        if settings.paths.is_empty() {
            return Ok(());
        }
        let scenario_folder = absolute(Path::new(".").join(&settings.scenario_folder))?;
        let is_first_life = !self.root.exists();
        self.create_folder(&self.root)?;
        for path in &settings.paths {
            let (existing, missing) = split_existing(&scenario_folder.join(path));
            let whole: PathBuf = existing.components().chain(missing.components()).collect();
            if let Some(problem) = unfitness(&whole, &missing, &scenario_folder) {
                return Err(io::Error::new(ErrorKind::InvalidInput, format!("{:?} {problem}", path.display().to_string())));
            }
            // A program finds such a path both in the scenario's folder and in its working directory.
            let is_local = path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
            let real = if is_local { self.folder.join(path).components().collect() } else { self.below_root(&whole) };
            if is_first_life || self.is_in_memory(&real) {
                self.create_folder(&real)?;
            }
            if PUBLIC.iter().any(|public| whole == Path::new(public)) && real.exists() {
                fs::set_permissions(&real, fs::Permissions::from_mode(0o1777))?;
            }
            // The parents that this computer lacks must exist too.
            let top: PathBuf = existing.components().chain(missing.components().take(1)).collect();
            let (path, real) = if is_local { (whole, real) } else { (top.clone(), self.below_root(&top)) };
            self.mounts.insert(path, Some(real));
        }
        self.exempt(&scenario_folder);
        self.exempt(&self.folder.with_file_name(""));
        self.scenario_folder = scenario_folder;
        Ok(())
    }

    /// Keeps a program and its libraries visible. Call this after [`Layout::set_up`], before the program runs.
    pub(super) fn admit(&mut self, launch: &Launch) {
        self.working_folders.extend(launch.folder.canonicalize().ok());
        if !self.mounts.is_empty() {
            let mut paths = installed_paths(launch, &self.scenario_folder);
            let installations = self.aliases.as_ref().and_then(|aliases| aliases.installations.as_ref());
            paths.extend_from_slice(installations.map_or(&[], Installations::search_folders));
            paths.iter().for_each(|path| self.exempt(path));
        }
    }

    fn below_root(&self, path: &Path) -> PathBuf {
        self.root.join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Creates a folder and its parents for the owner of the machine's folder.
    fn create_folder(&self, path: &Path) -> io::Result<()> {
        if let Some(parent) = path.parent().filter(|_| !path.exists()) {
            self.create_folder(parent)?;
            fs::create_dir(path)?;
            fs::set_permissions(path, fs::Permissions::from_mode(0o755))?;
            let owner = self.folder.metadata()?;
            chown(path, Some(owner.uid()), None)?;
        }
        Ok(())
    }

    /// Keeps the entry of an own path visible that leads to `path`, if that exists.
    fn exempt(&mut self, path: &Path) {
        let Ok(canonical) = path.canonicalize() else { return };
        for path in [path, &canonical] {
            if let Some((Some(_), rest)) = self.mount_of(path)
                && let Some(entry) = path.ancestors().take(rest.components().count()).last()
            {
                self.mounts.insert(entry.to_path_buf(), None);
            }
        }
    }

    /// The innermost mount that contains a path, and the rest of the path.
    fn mount_of<'p>(&self, path: &'p Path) -> Option<(Option<&PathBuf>, &'p Path)> {
        // A path comes after its ancestors.
        self.mounts.iter().rev().find_map(|(mount, real)| Some((real.as_ref(), path.strip_prefix(mount).ok()?)))
    }

    pub(in crate::supervisor) fn translates(&self) -> bool {
        !self.mounts.is_empty() || self.aliases.is_some()
    }

    /// `None` unless the canonical path is an own one.
    fn to_real(&self, path: &Path) -> Option<PathBuf> {
        let (real, rest) = self.mount_of(path)?;
        Some(real?.components().chain(rest.components()).collect())
    }

    /// The path by which programs know a real one, if that differs.
    pub(in crate::supervisor) fn as_seen(&self, real: &Path) -> Option<PathBuf> {
        self.to_virtual(real).or_else(|| self.aliases.as_ref()?.shown(real))
    }

    /// The own path behind a real one.
    fn to_virtual(&self, real: &Path) -> Option<PathBuf> {
        Some(Path::new("/").join(real.strip_prefix(&self.root).ok()?))
    }

    /// Whether a path goes straight to a file that is not an own one, as most do. The kernel tells that faster than a walk.
    fn is_plainly_foreign(&self, bytes: &[u8]) -> bool {
        let path = Path::new(OsStr::from_bytes(bytes));
        let has_no_link = |text: CString| {
            matches!(open_path(libc::AT_FDCWD, &text, 0, libc::RESOLVE_NO_SYMLINKS), Ok(_) | Err(Errno(libc::ENOENT)))
        };
        path.is_absolute()
            && !self.aliases.as_ref().is_some_and(|aliases| aliases.covers(path))
            && !bytes.split(|byte| *byte == b'/').any(|part| part == b"..")
            && self.mount_of(path).is_none_or(|(real, _)| real.is_none())
            && CString::new(bytes).is_ok_and(has_no_link)
    }

    /// The real path for one that a program names, from the real folder `start`. `None` if the kernel would find the same file.
    pub(in crate::supervisor) fn resolve(&self, start: &Path, path: &[u8], follows_last: bool) -> Option<PathBuf> {
        if self.is_plainly_foreign(path) {
            return None;
        }
        let parts = |path: &[u8]| path.rsplit(|byte| *byte == b'/').map(<[u8]>::to_vec).collect::<Vec<_>>();
        let mut current = self.to_virtual(start).unwrap_or_else(|| start.to_path_buf());
        // Whether the way has left an own path, by a link, by "..", or from its start into an entry that stays visible.
        let mut has_left = start.starts_with(&self.root);
        // The parts are in reverse order, and without the slashes at the end.
        let size = path.iter().rposition(|byte| *byte != b'/').map_or(0, |last| last + 1);
        let (mut pending, mut link_count) = (parts(&path[..size]), 0);
        let suffix = if path.ends_with(b"/.") || path == b"." { &b"/."[..] } else { &path[size..] };
        // The alias of `current`, if the way has come through it.
        let mut alias: Option<PathBuf> = None;
        while let Some(part) = pending.pop() {
            match &part[..] {
                b"" | b"." => continue,
                b".." => {
                    has_left |= self.to_real(&current).is_some();
                    if self.aliases.as_ref().is_some_and(|aliases| aliases.is_below_root(&current)) {
                        (current, has_left) = (PathBuf::from("/"), true);
                    }
                    current.pop();
                    alias = None;
                }
                name => {
                    let parent = alias.or_else(|| current.parent().is_none().then(|| current.clone()));
                    alias = parent.map(|parent| parent.join(OsStr::from_bytes(name)));
                    current.push(OsStr::from_bytes(name));
                    match alias.as_ref().and_then(|alias| self.aliases.as_ref()?.target(alias)) {
                        Some(target) => {
                            (current, has_left) = (target, true);
                            if !alias.as_deref().is_some_and(Installations::is_link) {
                                continue;
                            }
                            alias = None;
                        }
                        None => alias = None,
                    }
                }
            }
            // The links in /proc would be those of the supervisor.
            if current == Path::new("/proc") || pending.is_empty() && !follows_last {
                break;
            }
            let own = self.to_real(&current);
            let real = own.as_ref().unwrap_or(&current);
            match real.symlink_metadata() {
                Ok(metadata) if metadata.is_dir() => {}
                Ok(metadata) if metadata.is_symlink() && link_count < LINKS_MAX => {
                    let target = fs::read_link(real).ok()?;
                    link_count += 1;
                    has_left |= own.is_some();
                    current.pop();
                    if target.is_absolute() {
                        current = PathBuf::from("/");
                    }
                    pending.extend(parts(target.as_os_str().as_bytes()));
                }
                // The kernel reports the error, or creates the file.
                _ => break,
            }
        }
        let mut real = self.to_real(&current).or(has_left.then_some(current))?;
        pending.iter().rev().for_each(|part| real.push(OsStr::from_bytes(part)));
        real.as_mut_os_string().push(OsStr::from_bytes(suffix));
        Some(real)
    }

    fn is_in_memory(&self, real: &Path) -> bool {
        real.strip_prefix(&self.root).is_ok_and(|path| IN_MEMORY.iter().any(|folder| path.starts_with(folder)))
    }

    pub(super) fn erase_memory(&self) -> io::Result<()> {
        IN_MEMORY.iter().map(|folder| self.root.join(folder)).filter(|real| real.exists()).try_for_each(fs::remove_dir_all)
    }

    pub(in crate::supervisor) fn is_on_disk(&self, real: &Path) -> bool {
        real.starts_with(&self.folder) && real != self.folder && !self.is_in_memory(real)
    }

    /// The files on the disk, in the order of their paths.
    pub(super) fn files(&self) -> io::Result<ChunkSet<PathBuf>> {
        let mut files = ChunkSet::new();
        for entry in
            WalkDir::new(&self.folder).into_iter().filter_entry(|entry| entry.depth() == 0 || self.is_on_disk(entry.path()))
        {
            let entry = entry?;
            files.extend(entry.file_type().is_file().then(|| entry.into_path()));
        }
        Ok(files)
    }

    /// A path as reports show it. The names of the run's folders are random.
    pub(super) fn shown(&self, real: &Path) -> PathBuf {
        let beside_folder = || Some(Path::new("..").join(real.strip_prefix(self.folder.parent()?).ok()?));
        let in_folder = || real.strip_prefix(&self.folder).ok().map(Path::to_path_buf);
        self.to_virtual(real).or_else(in_folder).or_else(beside_folder).unwrap_or_else(|| real.to_path_buf())
    }

    /// Call this for each real path that a program changes. Returns whether it is on the disk.
    pub(in crate::supervisor) fn note_change(&mut self, real: &Path) -> bool {
        // The machine's further folders have the name of the first, with an extension.
        let is_inside = real.starts_with(&self.folder)
            || real.ancestors().any(|folder| folder.with_extension("") == self.folder || self.working_folders.contains(folder))
            || OF_KERNEL.iter().any(|folder| real.starts_with(folder));
        let is_known = || self.outside_paths.iter().any(|known| real.starts_with(known) || real.parent() == known.parent());
        if !is_inside && self.outside_paths.len() < OUTSIDE_PATHS_MAX && !is_known() {
            self.outside_paths.insert(real.to_path_buf());
            self.new_outside_paths.push(self.shown(real));
        }
        self.is_on_disk(real)
    }

    pub(super) fn take_outside_paths(&mut self) -> Vec<PathBuf> {
        std::mem::take(&mut self.new_outside_paths)
    }
}

/// The longest start of an absolute path that exists on this computer, made canonical, and the rest.
fn split_existing(path: &Path) -> (PathBuf, PathBuf) {
    let split = |start: &Path| Some((start.canonicalize().ok()?, path.strip_prefix(start).ok()?.to_path_buf()));
    path.ancestors().find_map(split).unwrap_or_default()
}

/// Why a path cannot be a machine's own, in words that follow the path.
fn unfitness(path: &Path, missing: &Path, scenario_folder: &Path) -> Option<&'static str> {
    let is_of_devices = path.starts_with("/dev") && !path.starts_with("/dev/shm");
    if path.parent().is_none() || is_of_devices || OF_KERNEL.iter().any(|folder| path.starts_with(folder)) {
        Some("belongs to the system; name a folder for data, such as \"/var/lib/NAME\"")
    } else if missing.components().any(|part| part == Component::ParentDir) {
        Some("leads through a folder that does not exist; write it without \"..\"")
    } else if path.exists() && !path.is_dir() {
        Some("is a file; name its folder")
    } else if scenario_folder.canonicalize().is_ok_and(|folder| folder == path) {
        Some("is the scenario's folder, whose files the nodes need; move the scenario into a folder of its own")
    } else {
        None
    }
}

/// The program of a launch, the scenario's files among its arguments, and the folders that it searches.
fn installed_paths(launch: &Launch, scenario_folder: &Path) -> Vec<PathBuf> {
    let lists = launch.environment.iter().filter(|(name, _)| SEARCH_VARIABLES.iter().any(|variable| name == variable));
    let searched = lists.flat_map(|(_, list)| std::env::split_paths(list)).filter(|folder| folder.is_absolute());
    let files = launch.arguments.iter().map(PathBuf::from).filter(|path| path.starts_with(scenario_folder) && path.is_file());
    searched.chain(files).chain([launch.program.clone()]).collect()
}
