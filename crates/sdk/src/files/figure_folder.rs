//! The subfolder `figures` of a result folder. It may also hold the user's files, so it lists the hashes of those that quorate wrote.

use super::sources::{Flaw, HashedFile, is_free, is_inside, read_regular};
use super::{Overwrite, create_folder, write_atomically};
use crate::terminal::{CliError, PathText, json_text};
use std::fs;
use std::path::{Path, PathBuf};

pub(crate) const FIGURES_FOLDER: &str = "figures";
const LIST_FILE: &str = ".quorate-figures";

/// The names of a figure and of its data.
pub(crate) fn file_names(figure: &str) -> [String; 2] {
    ["svg", "csv"].map(|extension| format!("{figure}.{extension}"))
}

pub(crate) struct FigureFolder {
    pub(crate) path: PathBuf,
    /// After an interruption, a name may have two hashes.
    pub(crate) written: Vec<HashedFile>,
}

impl FigureFolder {
    pub(crate) fn of(result_folder: &Path) -> FigureFolder {
        let path = result_folder.join(FIGURES_FOLDER);
        let list = read_regular(&path.join(LIST_FILE)).and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let mut written: Vec<HashedFile> = list.unwrap_or_default();
        written.retain(|file| is_inside(&file.name));
        FigureFolder { path, written }
    }

    /// Whether quorate has written the file, and nobody has changed it.
    pub(crate) fn is_own(&self, name: &str) -> bool {
        let is_intact = |file: &HashedFile| matches!(file.flaw(&self.path), None | Some(Flaw::LineEnds));
        self.written.iter().any(|file| file.name == name && is_intact(file))
    }

    /// Fails if a file of this name would replace one of the user.
    pub(crate) fn refuse_foreign(&self, name: &str) -> Result<(), CliError> {
        let path = if is_free(&self.path) || self.path.is_dir() { self.path.join(name) } else { self.path.clone() };
        if is_free(&path) || self.is_own(name) {
            return Ok(());
        }
        let problem = "is in the way of a figure, and is not as quorate wrote it";
        Err(CliError::Input(format!("{} {problem}; move it, or rename the figure", path.to_text())))
    }

    /// Writes these files, each a name and a content, and removes the other ones that quorate has written, unless they are `kept`.
    pub(crate) fn replace(self, files: &[(String, String)], kept: &[String]) -> Result<(), CliError> {
        if files.is_empty() && self.written.is_empty() {
            return Ok(());
        }
        files.iter().try_for_each(|(name, _)| self.refuse_foreign(name))?;
        create_folder(&self.path)?;
        let mut listed: Vec<HashedFile> = files.iter().map(|(name, content)| HashedFile::of(name, content.as_bytes())).collect();
        // At each moment, the list has the present content of each file.
        self.write_list(&[&self.written[..], &listed].concat())?;
        files.iter().try_for_each(|(name, content)| self.write(name, content))?;
        for earlier in self.written.iter().filter(|earlier| files.iter().all(|(name, _)| *name != earlier.name)) {
            let path = self.path.join(&earlier.name);
            if kept.contains(&earlier.name) {
                listed.push(earlier.clone());
            } else if self.is_own(&earlier.name) {
                fs::remove_file(&path).map_err(|error| CliError::io("remove", &path, &error))?;
            }
        }
        if listed.is_empty() {
            // The folder stays if it has files of the user.
            drop(fs::remove_file(self.path.join(LIST_FILE)).and_then(|()| fs::remove_dir(&self.path)));
            return Ok(());
        }
        self.write_list(&listed)
    }

    fn write_list(&self, files: &[HashedFile]) -> Result<(), CliError> {
        self.write(LIST_FILE, &json_text(&serde_json::to_value(files).expect("all keys are strings")))
    }

    fn write(&self, name: &str, content: &str) -> Result<(), CliError> {
        let path = self.path.join(name);
        write_atomically(&path, content.as_bytes(), Overwrite::Always).map_err(|error| CliError::io("write", &path, &error))
    }
}
