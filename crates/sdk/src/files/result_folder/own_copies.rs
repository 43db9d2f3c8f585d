//! Tells the copies of an earlier result, which a new one replaces, from the user's files of the same names.

use super::REPORT_FILE;
use crate::files::foreign_file;
use crate::files::sources::{Sources, is_free};
use crate::terminal::CliError;
use std::fs;
use std::path::Path;

pub(super) struct OwnCopies<'f> {
    folder: &'f Path,
    /// The scenario and the folder of inputs, unless the user has changed something in them, and so made them theirs.
    entries: Vec<String>,
}

/// The names that the copies take directly within the result folder.
fn entries_of(sources: &Sources) -> impl Iterator<Item = String> {
    [sources.scenario.name.as_str()].into_iter().chain(sources.inputs_folder()).map(String::from)
}

impl<'f> OwnCopies<'f> {
    pub(super) fn of(folder: &'f Path) -> OwnCopies<'f> {
        let Some(sources) = Sources::listed_in(&folder.join(REPORT_FILE)) else {
            return OwnCopies { folder, entries: Vec::new() };
        };
        let entries = entries_of(&sources).filter(|name| has_only_copies(folder, Path::new(name), &sources)).collect();
        OwnCopies { folder, entries }
    }

    pub(super) fn may_replace(&self, name: &str) -> bool {
        self.entries.iter().any(|own| own == name) || is_free(&self.folder.join(name))
    }

    /// These entries and those of `new`. Fails if one of the latter would replace a file of the user.
    pub(super) fn entries_with(mut self, new: &Sources) -> Result<Vec<String>, CliError> {
        for name in entries_of(new) {
            if !self.may_replace(&name) {
                return Err(foreign_file(&self.folder.join(name)));
            }
            if !self.entries.contains(&name) {
                self.entries.push(name);
            }
        }
        Ok(self.entries)
    }
}

/// Whether `name` is an unchanged copy, or a folder with nothing else.
fn has_only_copies(folder: &Path, name: &Path, sources: &Sources) -> bool {
    let path = folder.join(name);
    match fs::symlink_metadata(&path) {
        Ok(entry) if entry.is_file() => sources.copies().any(|copy| Path::new(&copy.name) == name && copy.flaw(folder).is_none()),
        Ok(entry) if entry.is_dir() => fs::read_dir(path).is_ok_and(|mut entries| {
            entries.all(|inner| inner.is_ok_and(|inner| has_only_copies(folder, &name.join(inner.file_name()), sources)))
        }),
        _ => false,
    }
}
