//! The fixed names under which programs see what is installed on the real `PATH`.
//!
//! | alias | real path |
//! |---|---|
//! | `/installed/bin/NAME` | a link to the program |
//! | `/installed/NAME/bin` | the program's folder |
//! | `/installed/NAME` | the parent of that folder, in which runtimes look for their libraries |
//! | `/installed/NAME.target` | likewise for the file to which the program links, such as the base of a virtual environment |
//!
//! An alias depends only on the program's name, and not on what else is installed beside it.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::{fs, io};

use super::counter::Trap;
use crate::hosting::{FIXED_PATH, Installation, InstalledPrograms};

const ROOT: &str = "/installed";
const TARGET_EXTENSION: &str = "target";
/// These folders lie beside a `bin`, so they keep their names.
const KEPT_FOLDERS: [&str; 2] = ["sbin", "libexec"];
/// The other settings in `pyvenv.cfg` say how and where the environment was made.
const VENV_SETTINGS: [&str; 2] = ["include-system-site-packages", "version"];

#[derive(Clone)]
pub(super) struct Installations {
    programs: Rc<InstalledPrograms>,
    /// Stands for [`ROOT`] and [`FIXED_PATH`], whose listings must not show what the computer has.
    empty_folder: PathBuf,
    link_folder: PathBuf,
}

impl Installations {
    /// `nodes_folder` is canonical, and vanishes with the run.
    pub(super) fn new(programs: Rc<InstalledPrograms>, nodes_folder: &Path) -> io::Result<Installations> {
        let [empty_folder, link_folder] = ["empty", "links"].map(|name| nodes_folder.join(".installed").join(name));
        fs::create_dir_all(&empty_folder)?;
        fs::create_dir_all(&link_folder)?;
        Ok(Installations { programs, empty_folder, link_folder })
    }

    pub(super) fn covers(path: &Path) -> bool {
        path.starts_with(ROOT)
    }

    pub(super) fn is_link(alias: &Path) -> bool {
        alias.parent() == Some(Path::new(FIXED_PATH))
    }

    pub(super) fn search_folders(&self) -> &[PathBuf] {
        &self.programs.folders
    }

    fn look_up(&self, name: &OsStr) -> Option<Installation> {
        if let Some(known) = self.programs.used.borrow().get(name) {
            return Some(known.clone());
        }
        // `find` may ask a version manager.
        Trap::lift();
        let program = in_canonical_folder(&(self.programs.find)(name)?)?;
        let found = Installation { target: program.canonicalize().ok()?, program };
        self.programs.used.borrow_mut().insert(name.to_os_string(), found.clone());
        Some(found)
    }

    /// The real path, if the whole path is an alias.
    pub(super) fn target(&self, alias: &Path) -> Option<PathBuf> {
        let parts: Vec<&OsStr> = alias.strip_prefix(ROOT).ok()?.iter().collect();
        match parts[..] {
            _ if Path::new(FIXED_PATH).starts_with(alias) => Some(self.empty_folder.clone()),
            [_, name] if Installations::is_link(alias) => self.link_to(name),
            [name] => self.folder_of(name)?.ancestors().take(2).last().map(Path::to_path_buf),
            [name, part] => self.folder_of(name).filter(|folder| shown_name(folder) == part),
            _ => None,
        }
    }

    fn link_to(&self, name: &OsStr) -> Option<PathBuf> {
        let (program, link) = (self.look_up(name)?.program, self.link_folder.join(name));
        if !link.is_symlink() {
            std::os::unix::fs::symlink(program, &link).ok()?;
        }
        Some(link)
    }

    /// `name` is that of a folder in [`ROOT`].
    fn folder_of(&self, name: &OsStr) -> Option<PathBuf> {
        let file = match Path::new(name).extension().is_some_and(|extension| extension == TARGET_EXTENSION) {
            true => self.look_up(Path::new(name).file_stem()?)?.target,
            false => self.look_up(name)?.program,
        };
        file.parent().map(Path::to_path_buf)
    }

    /// The path under which a program starts, if `path` is its place on the real or the fixed `PATH`.
    pub(super) fn started_as(&self, path: &Path) -> Option<PathBuf> {
        let name = path.file_name().filter(|_| path.is_absolute())?;
        let found = self.look_up(name)?;
        let is_meant = Installations::is_link(path) || in_canonical_folder(path)? == found.program;
        is_meant.then(|| alias_of(name, &found, &found.program).unwrap_or(found.program))
    }

    /// The alias of a real path that leads to a program in use. Programs derive all other aliases from these.
    pub(super) fn shown(&self, real: &Path) -> Option<PathBuf> {
        let real = in_canonical_folder(Some(real).filter(|real| real.is_absolute())?)?;
        let target = real.canonicalize().ok()?;
        let used = self.programs.used.borrow();
        used.iter().filter(|(_, found)| found.target == target).find_map(|(name, found)| alias_of(name, found, &real))
    }

    /// The text that programs read instead of a real `pyvenv.cfg`, from which Python takes the folder of its standard library.
    pub(super) fn venv_settings(&self, real: &Path) -> Option<String> {
        let venv = real.parent().filter(|_| real.ends_with("pyvenv.cfg"))?;
        let used = self.programs.used.borrow();
        let (name, python) = used.iter().find(|(_, found)| found.program.starts_with(venv) && !found.target.starts_with(venv))?;
        let home = alias_of(name, python, &python.target)?;
        let text = fs::read_to_string(real).ok()?;
        let is_kept = |line: &&str| line.split_once('=').is_some_and(|(key, _)| VENV_SETTINGS.contains(&key.trim()));
        let kept: Vec<&str> = text.lines().filter(is_kept).collect();
        Some(format!("home = {}\n{}\n", home.parent()?.display(), kept.join("\n")))
    }
}

fn in_canonical_folder(path: &Path) -> Option<PathBuf> {
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}

fn shown_name(folder: &Path) -> &OsStr {
    OsStr::new(KEPT_FOLDERS.into_iter().find(|kept| folder.ends_with(kept)).unwrap_or("bin"))
}

/// `None` unless the file lies beside the program or its target.
fn alias_of(name: &OsStr, found: &Installation, file: &Path) -> Option<PathBuf> {
    // realpath(3) would follow such a link out of the alias.
    if file.read_link().is_ok_and(|target| target.starts_with("../..")) {
        return None;
    }
    let folder = file.parent()?;
    let mut prefix = OsString::from(name);
    if Some(folder) != found.program.parent() {
        found.target.parent().filter(|other| *other == folder)?;
        prefix.push(format!(".{TARGET_EXTENSION}"));
    }
    Some(Path::new(ROOT).join(prefix).join(shown_name(folder)).join(file.file_name()?))
}
