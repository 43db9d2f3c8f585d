//! The fixed names under which portable programs see the folders whose real paths differ between computers and runs.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use super::installations::Installations;
use crate::hosting::{NODES_FOLDER, Portable, SCENARIO_FOLDER};

/// To whom a file belongs.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) enum Area {
    #[default]
    Node,
    Scenario,
    Computer,
}

#[derive(Clone)]
pub(super) struct Aliases {
    /// Each real folder in its canonical form, and as launches spell it.
    nodes: [PathBuf; 2],
    scenario: [PathBuf; 2],
    renames_scenario: bool,
    /// `None` without fixed paths.
    pub(super) installations: Option<Installations>,
}

impl Aliases {
    /// `folder` is that of a node or of a test.
    pub(super) fn new(portable: &Portable, folder: &Path) -> io::Result<Aliases> {
        let spellings = |path: &Path| path.canonicalize().map(|canonical| [canonical, path.to_path_buf()]);
        let scenario =
            spellings(&portable.scenario_folder).unwrap_or_else(|_| [(); 2].map(|()| portable.scenario_folder.clone()));
        let nodes = spellings(folder.parent().unwrap_or(folder))?;
        let installations = portable.installed.clone().map(|programs| Installations::new(programs, &nodes[0])).transpose()?;
        Ok(Aliases { nodes, installations, scenario, renames_scenario: !portable.shows_real_folder })
    }

    /// Whether an absolute path begins with an alias.
    pub(super) fn covers(&self, path: &Path) -> bool {
        self.is_installed(path)
            || [NODES_FOLDER, SCENARIO_FOLDER].iter().any(|alias| Path::new(alias).iter().nth(1) == path.iter().nth(1))
    }

    fn is_installed(&self, path: &Path) -> bool {
        self.installations.is_some() && Installations::covers(path)
    }

    /// The real path, if the whole path is an alias.
    pub(super) fn target(&self, path: &Path) -> Option<PathBuf> {
        if self.is_installed(path) {
            return self.installations.as_ref()?.target(path);
        }
        if path == Path::new(NODES_FOLDER) {
            return Some(self.nodes[0].clone());
        }
        let height = Path::new(SCENARIO_FOLDER).ancestors().position(|alias| alias == path)?;
        self.scenario[0].ancestors().take(height + 1).last().map(Path::to_path_buf)
    }

    /// Whether `..` leads from this real folder to the root, as it does from its alias.
    pub(super) fn is_below_root(&self, real: &Path) -> bool {
        real == self.nodes[0]
    }

    /// Whether a program that names this absolute path uses the folders around the scenario, or knows their real names. `real` is the
    /// file that the path leads to, and `enters` says whether the call opens it or makes it the working directory.
    pub(super) fn escapes_scenario(&self, path: &Path, real: &Path, enters: bool) -> bool {
        let climbs = |rest: &Path| {
            rest.iter()
                .try_fold(0_usize, |depth, part| if part == ".." { depth.checked_sub(1) } else { Some(depth + 1) })
                .is_none()
        };
        // A path that is cut further than the alias is long begins at the root.
        let mut higher =
            self.scenario[0].ancestors().skip(SCENARIO_FOLDER.matches('/').count()).filter(|folder| folder.parent().is_some());
        match path.strip_prefix(SCENARIO_FOLDER) {
            _ if !self.renames_scenario || path.starts_with(NODES_FOLDER) || within(&self.nodes, real).is_some() => false,
            _ if self.is_installed(path) => false,
            Ok(rest) => climbs(rest),
            _ if self.covers(path) && self.target(path).is_some() => enters,
            _ if self.covers(path) || within(&self.scenario, path).is_some() => real.exists(),
            _ => higher.any(|folder| folder.join(path.strip_prefix("/").unwrap_or(path)).exists()) && !real.exists(),
        }
    }

    /// The path by which programs know a real one, if that differs.
    pub(super) fn shown(&self, real: &Path) -> Option<PathBuf> {
        if let Some(alias) = self.installations.as_ref().and_then(|installations| installations.shown(real)) {
            return Some(alias);
        }
        [(NODES_FOLDER, &self.nodes), (SCENARIO_FOLDER, &self.scenario)]
            .into_iter()
            .take(1 + usize::from(self.renames_scenario))
            .find_map(|(alias, folders)| Some(Path::new(alias).iter().chain(within(folders, real)?).collect()))
    }

    /// Rewrites the paths of existing files in an argument or a variable, such as `PATH=/a:/b`.
    pub(super) fn shown_in(&self, text: &[u8]) -> Vec<u8> {
        let shown = |part: &[u8]| {
            let path = Path::new(OsStr::from_bytes(part));
            let shown = self.shown(path).filter(|_| path.exists())?;
            Some(if part.ends_with(b"/") { shown.join("") } else { shown }.into_os_string().into_vec())
        };
        let is_separator = |byte: &u8| b"=:".contains(byte);
        let rewrite = |piece: &[u8]| {
            let (part, separator) = piece.split_at(piece.iter().position(is_separator).unwrap_or(piece.len()));
            [shown(part).as_deref().unwrap_or(part), separator].concat()
        };
        shown(text).unwrap_or_else(|| text.split_inclusive(is_separator).flat_map(rewrite).collect())
    }

    pub(super) fn area_of(&self, real: &Path) -> Area {
        // An installation of Python within the scenario's folder needs its bytecode to start quickly.
        let is_installation = |part: &OsStr| part == "site-packages" || part.as_bytes().starts_with(b"python3.");
        match within(&self.scenario, real) {
            _ if within(&self.nodes, real).is_some() => Area::Node,
            Some(rest) if !rest.iter().any(is_installation) => Area::Scenario,
            _ => Area::Computer,
        }
    }
}

/// The root holds every file, so it keeps its name.
fn within<'p>(folders: &[PathBuf; 2], path: &'p Path) -> Option<&'p Path> {
    folders.iter().rev().filter(|folder| folder.parent().is_some()).find_map(|folder| path.strip_prefix(folder).ok())
}
