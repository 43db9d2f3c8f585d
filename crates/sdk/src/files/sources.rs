//! The *sources* of a result folder: its copies of the scenario and of the files that the scenario reads, and the programs that it
//! only names. `sweep.json` and `report.json` list them with their hashes.

use super::hash::Hash;
use super::{Overwrite, beginning, create_folder, foreign_file, write_atomically};
use crate::terminal::{CliError, PathText};
use quorate_engine::collections::ChunkSet;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path};

/// The field of `sweep.json` and `report.json` that lists the sources.
pub(crate) const SOURCES_FIELD: &str = "sources";
/// The name of the folder with the copies, if it is free.
pub(crate) const INPUTS_FOLDER: &str = "inputs";

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Sources {
    /// Its paths lead to the copies.
    pub(crate) scenario: HashedFile,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) data: Vec<HashedFile>,
    /// The files of classes in Python.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) code: Vec<HashedFile>,
    /// The files of programs. They are not copied, so their names lead out of the folder.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) programs: Vec<HashedFile>,
    /// The programs that were found on the `PATH`, by the names of their commands.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) installed: Vec<HashedFile>,
    /// The copy for each path in `--set` and `--vary`. The flags stay as typed, because they name the points.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) paths_in_flags: BTreeMap<String, String>,
    /// For the points whose code a flag names: the overrides that lead from the folder to that code.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) code_in_flags: BTreeMap<u64, Vec<String>>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct HashedFile {
    /// Relative to the result folder, with slashes.
    pub(crate) name: String,
    pub(crate) sha256: Hash,
}

/// How a file differs from its hash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flaw {
    Missing,
    Changed,
    /// git may convert the line ends of a stored folder. That changes no run.
    LineEnds,
}

impl Flaw {
    /// The words that follow the name of the file.
    pub(crate) fn describe(self) -> &'static str {
        match self {
            Flaw::Missing => "is missing",
            Flaw::Changed => "has changed since it was stored",
            Flaw::LineEnds => "has other line ends than when it was stored",
        }
    }
}

impl HashedFile {
    pub(crate) fn of(name: impl Into<String>, content: &[u8]) -> HashedFile {
        HashedFile { name: name.into(), sha256: Hash::of(content) }
    }

    pub(crate) fn flaw(&self, folder: &Path) -> Option<Flaw> {
        read_regular(&folder.join(&self.name)).map_or(Some(Flaw::Missing), |content| self.flaw_of(&content))
    }

    pub(crate) fn flaw_of(&self, content: &[u8]) -> Option<Flaw> {
        if Hash::of(content) == self.sha256 {
            return None;
        }
        let Ok(text) = std::str::from_utf8(content) else { return Some(Flaw::Changed) };
        let with_lf = text.replace("\r\n", "\n");
        let forms = [with_lf.replace('\n', "\r\n"), with_lf];
        Some(if forms.iter().any(|form| Hash::of(form.as_bytes()) == self.sha256) { Flaw::LineEnds } else { Flaw::Changed })
    }
}

/// Returns `None` for anything but a readable, regular file: reading a pipe would block.
pub(crate) fn read_regular(path: &Path) -> Option<Vec<u8>> {
    path.is_file().then(|| fs::read(path).ok()).flatten()
}

/// Whether the name cannot lead out of its folder.
pub(crate) fn is_inside(name: &str) -> bool {
    !name.is_empty() && Path::new(name).components().all(|part| matches!(part, Component::Normal(_)))
}

/// The first of `STEM.EXT`, `STEM-2.EXT` and so on that `is_usable`. `extension` is empty or has its dot.
pub(crate) fn first_name(stem: &str, extension: &str, mut is_usable: impl FnMut(&str) -> bool) -> String {
    let numbered = (2u64..).map(|number| format!("{stem}-{number}{extension}"));
    std::iter::once(format!("{stem}{extension}")).chain(numbered).find(|name| is_usable(name)).expect("the names do not end")
}

/// Whether nothing has this path, not even a broken link.
pub(crate) fn is_free(path: &Path) -> bool {
    fs::symlink_metadata(path).is_err()
}

impl Sources {
    /// Returns `None` if an earlier version wrote the document. `file` is its path.
    pub(crate) fn of_document(document: &Value, file: &Path) -> Result<Option<Sources>, CliError> {
        let Some(field) = document.get(SOURCES_FIELD) else { return Ok(None) };
        let malformed =
            |reason: String| CliError::Input(format!("{}: \"{SOURCES_FIELD}\" is malformed: {reason}", file.to_text()));
        let sources = Sources::deserialize(field).map_err(|error| malformed(error.to_string()))?;
        if let Some(outside) = sources.copies().find(|copy| !is_inside(&copy.name)) {
            return Err(malformed(format!("{} is not within the folder", outside.name)));
        }
        Ok(Some(sources))
    }

    /// The sources that the document `file` lists, if it can be read.
    pub(crate) fn listed_in(file: &Path) -> Option<Sources> {
        let document = serde_json::from_str(&beginning(file, u64::MAX)?).ok()?;
        Sources::of_document(&document, file).ok().flatten()
    }

    pub(crate) fn to_json(&self) -> Value {
        serde_json::to_value(self).expect("all keys are strings or numbers")
    }

    /// The copies other than the scenario.
    pub(crate) fn inputs(&self) -> impl Iterator<Item = &HashedFile> {
        self.data.iter().chain(&self.code)
    }

    pub(crate) fn copies(&self) -> impl Iterator<Item = &HashedFile> {
        std::iter::once(&self.scenario).chain(self.inputs())
    }

    /// The folder that has the inputs, if there are any.
    pub(crate) fn inputs_folder(&self) -> Option<&str> {
        self.inputs().next()?.name.split('/').next()
    }

    /// Fails if an input is missing or has changed, so that no run and no import uses it.
    pub(crate) fn require_inputs(&self, folder: &Path) -> Result<(), CliError> {
        self.inputs().try_for_each(|input| match input.flaw(folder) {
            None | Some(Flaw::LineEnds) => Ok(()),
            Some(flaw) => Err(CliError::Input(format!("{} {}; restore it", folder.join(&input.name).to_text(), flaw.describe()))),
        })
    }

    /// Removes the unchanged copies that `later` does not list, and the folders that they leave empty.
    pub(crate) fn remove_unless_in(&self, later: &Sources, folder: &Path) {
        let kept: ChunkSet<String> = later.copies().map(|copy| copy.name.to_lowercase()).collect();
        for copy in self.copies().filter(|copy| !kept.contains(&copy.name.to_lowercase()) && copy.flaw(folder).is_none()) {
            // What cannot be removed does no harm.
            drop(fs::remove_file(folder.join(&copy.name)));
            let parents = Path::new(&copy.name).ancestors().skip(1).filter(|parent| !parent.as_os_str().is_empty());
            parents.for_each(|parent| drop(fs::remove_dir(folder.join(parent))));
        }
    }
}

/// Whether the file is a copy that `document` lists in one of the folders above it, for which `is_searched` holds.
pub(crate) fn is_copy(file: &Path, document: &str, is_searched: impl Fn(&Path) -> bool) -> bool {
    // The name of the first step down from the result folder rules out most files without reading anything.
    let may_be_copy = |name: &Path| ["scenario", INPUTS_FOLDER].iter().any(|stem| name.to_string_lossy().starts_with(stem));
    file.ancestors().skip(1).filter(|folder| is_searched(folder)).any(|folder| {
        let name = file.strip_prefix(folder).expect("the folder is an ancestor");
        let sources = may_be_copy(name).then(|| Sources::listed_in(&folder.join(document))).flatten();
        sources.is_some_and(|sources| sources.copies().any(|copy| Path::new(&copy.name) == name))
    })
}

/// Sources with their contents, ready to be written.
pub(crate) struct Copies {
    pub(crate) sources: Sources,
    pub(crate) text: String,
    /// In the order of [`Sources::inputs`].
    pub(crate) contents: Vec<Vec<u8>>,
}

impl Copies {
    /// Each copy with its content.
    pub(crate) fn files(&self) -> impl Iterator<Item = (&HashedFile, &[u8])> {
        self.sources.copies().zip(std::iter::once(self.text.as_bytes()).chain(self.contents.iter().map(Vec::as_slice)))
    }

    /// Gives the copy of the scenario the first name that `is_usable`.
    pub(crate) fn name_scenario(&mut self, mut is_usable: impl FnMut(&str, &str) -> bool) {
        let extension = if self.text.trim_start_matches('\u{feff}').trim_start().starts_with('{') { ".json" } else { ".toml" };
        self.sources.scenario.name = first_name("scenario", extension, |name| is_usable(name, &self.text));
    }

    /// Writes the copies that the folder lacks. Replaces only the unchanged copies of `earlier`, and otherwise writes nothing.
    /// Several processes may write the same copies at once.
    pub(crate) fn write(&self, folder: &Path, earlier: Option<&Sources>) -> Result<(), CliError> {
        let mut outdated = Vec::new();
        for (copy, content) in self.files() {
            let path = folder.join(&copy.name);
            // Another process may create the file at any moment, so its absence is tested first.
            if !is_free(&path) {
                let Some(present) = read_regular(&path) else { return Err(foreign_file(&path)) };
                if present == content {
                    continue;
                }
                let stored = earlier.into_iter().flat_map(Sources::copies).find(|stored| stored.name == copy.name);
                let stored = stored.ok_or_else(|| foreign_file(&path))?;
                if stored.flaw_of(&present) == Some(Flaw::Changed) {
                    let problem = Flaw::Changed.describe();
                    return Err(CliError::Input(format!("{} {problem}; move it, and run this again", path.to_text())));
                }
            }
            outdated.push((path, content));
        }
        for (path, content) in outdated {
            create_folder(path.parent().expect("a copy is within the folder"))?;
            write_atomically(&path, content, Overwrite::Always).map_err(|error| CliError::io("write", &path, &error))?;
        }
        Ok(())
    }
}
