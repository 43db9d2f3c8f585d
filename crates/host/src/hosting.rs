//! The computer that all programs of a node see, and what the supervisor observes for the caller.

use std::cell::RefCell;
use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::rc::Rc;

use quorate_collections::{ChunkMap, ChunkSet};

use crate::supervisor;

/// Where portable programs see the scenario's folder. Each `up` stands for one real folder above it, so that the supervisor notices
/// a program that reaches other files of its project by cutting a path.
pub const SCENARIO_FOLDER: &str = "/up/up/up/up/scenario";
/// Where portable programs see the folder that holds those of the nodes.
pub const NODES_FOLDER: &str = "/nodes";
/// The `PATH` of programs with fixed paths.
pub const FIXED_PATH: &str = "/installed/bin";
/// Portable programs do not see the scenario's folders of this name.
pub const BYTECODE_FOLDER: &str = "__pycache__";

/// How the programs of one node are supervised.
#[derive(Clone, Default)]
pub struct Hosting {
    /// With this, programs see one fixed computer, and looking at it changes nothing in the run.
    pub portable: Option<Rc<Portable>>,
    /// The nodes of a run share them.
    pub observations: Rc<RefCell<Observations>>,
}

/// The parts of the fixed computer that the scenario decides.
pub struct Portable {
    /// Absolute, and spelled as in the arguments of programs.
    pub scenario_folder: PathBuf,
    /// Whether programs see that path instead of [`SCENARIO_FOLDER`].
    pub shows_real_folder: bool,
    /// The node's name.
    pub host_name: String,
    /// The name of the programs' user, who need not exist on the real computer.
    pub user: String,
    /// With this, programs find each other in [`FIXED_PATH`], wherever they are installed.
    pub installed: Option<Rc<InstalledPrograms>>,
}

/// The programs on the real `PATH`.
pub struct InstalledPrograms {
    /// Gives the absolute path for a name.
    pub find: fn(&OsStr) -> Option<PathBuf>,
    /// The folders of the real `PATH`.
    pub folders: Vec<PathBuf>,
    /// The programs that the node has looked up, by name.
    pub used: RefCell<ChunkMap<OsString, Installation>>,
}

/// Where a program really is.
#[derive(Clone)]
pub struct Installation {
    /// As on the `PATH`, but in a canonical folder.
    pub program: PathBuf,
    /// The canonical path, which differs if the program is a link.
    pub target: PathBuf,
}

/// What the supervisor has noticed.
#[derive(Default)]
pub struct Observations {
    /// Whether a program has left [`SCENARIO_FOLDER`], so that a file could have two paths. The caller must start the run again.
    pub needs_real_folder: bool,
    /// The real paths that programs have tried to open or execute. `None` unless the caller wants them.
    pub opened: Option<ChunkSet<PathBuf>>,
    /// Each call whose answer was made up, with what the answer was.
    pub made_up: ChunkSet<(String, &'static str)>,
}

/// The properties of the real computer that programs can see, with their values.
pub fn visible_properties(is_portable: bool) -> Vec<(&'static str, String)> {
    supervisor::visible_properties(is_portable)
}
