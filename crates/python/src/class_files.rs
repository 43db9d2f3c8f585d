//! The files that a class needs, as `_inputs.py` lists them.

use serde::Deserialize;
use std::path::PathBuf;

/// Paths are absolute and without `..`, unless a field says otherwise.
#[derive(Deserialize)]
pub struct ClassFiles {
    /// The working directory of the class.
    pub folder: PathBuf,
    pub class_file: PathBuf,
    /// Empty if the scenario names only the file.
    pub class_name: String,
    pub invariants: Option<PathBuf>,
    /// The file of each of the user's modules, with the relative path at which an import looks for it.
    pub modules: Vec<(PathBuf, PathBuf)>,
    /// The other files that the import has read, or that the code names for reading.
    pub data: Vec<PathBuf>,
}
