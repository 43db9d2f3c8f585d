//! Reads and writes the folder of a sweep: a manifest, and numbered parts, which are Parquet files with consecutive rows. Several
//! processes may share the folder. Files are written atomically.

use super::part::{self, Part, PartError};
use super::request::SweepRequest;
use super::scenario_copy;
use crate::files::sources::{self, Copies, Flaw, INPUTS_FOLDER, SOURCES_FIELD, Sources, first_name, is_free, read_regular};
use crate::files::{Overwrite, beginning, create_folder, foreign_file, refuse_foreign, write_atomically};
use crate::loading::originals::Originals;
use crate::terminal::{CliError, PathText};
use quorate_engine::collections::CompactSort;
use quorate_lab_core::compare::stored::StoredComparisons;
use quorate_lab_core::sweep::{Manifest, ManifestError, Sweep};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The manifest, which describes the sweep.
pub(crate) const MANIFEST_FILE: &str = "sweep.json";
/// The field of the manifest that has the arguments of `--columns`.
const TABULATED_FIELD: &str = "tabulated";
/// The field of the manifest that has the comparisons between cases.
pub(crate) const COMPARISONS_FIELD: &str = "comparisons";
pub(super) const VERDICTS_FILE: &str = "verdicts.csv";
/// The summaries of a complete sweep, each with words that every version writes into it.
const SUMMARIES: [(&str, &str); 3] =
    [(VERDICTS_FILE, "point_verdict,expectation,"), ("summary.csv", "runs,failed,undecided,"), ("summary.md", " each. Digest ")];

#[derive(Clone, Debug)]
pub(crate) struct Folder {
    pub(crate) path: PathBuf,
}

impl Folder {
    pub(crate) fn new(path: &Path) -> Folder {
        Folder { path: path.to_path_buf() }
    }

    fn manifest_path(&self) -> PathBuf {
        self.path.join(MANIFEST_FILE)
    }

    pub(crate) fn part_path(&self, part: u64) -> PathBuf {
        self.path.join(part_name(part))
    }

    /// Reads the manifest, or returns `None` if the folder has none.
    pub(crate) fn manifest(&self) -> Result<Option<Manifest>, CliError> {
        let path = self.manifest_path();
        let bytes = match fs::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(CliError::io("read", &path, &error)),
        };
        let document: serde_json::Value = serde_json::from_slice(&bytes)
            .map_err(|error| CliError::Input(format!("{}: the file is damaged: {error}; {RERUN_HINT}", path.to_text())))?;
        let input_error = |problem: String| CliError::Input(format!("{}: {problem}", path.to_text()));
        if !["quorate", "plan", "rows_per_part"].iter().any(|key| document.get(key).is_some()) {
            return Err(input_error("it does not describe a sweep of quorate; choose another folder".to_string()));
        }
        Manifest::from_json(&document).map(Some).map_err(|error| match error {
            ManifestError::Version(problem) => input_error(format!("{problem}; use that version, or another folder")),
            ManifestError::Malformed(problem) => input_error(format!("{problem}; {RERUN_HINT}")),
        })
    }

    pub(crate) fn manifest_document(&self) -> Option<serde_json::Value> {
        serde_json::from_str(&beginning(&self.manifest_path(), u64::MAX)?).ok()
    }

    /// `None` if there is no manifest, or an earlier version wrote it.
    pub(super) fn sources(&self) -> Result<Option<Sources>, CliError> {
        self.manifest_document().map_or(Ok(None), |document| Sources::of_document(&document, &self.manifest_path()))
    }

    /// The checksum of the scenario's text, if the manifest has one.
    pub(super) fn scenario_checksum(&self) -> Option<u32> {
        self.manifest_document()?[scenario_copy::CHECKSUM_FIELD].as_u64()?.try_into().ok()
    }

    pub(super) fn comparisons(&self, manifest: &Manifest) -> Option<StoredComparisons> {
        StoredComparisons::from_json(self.manifest_document()?.get(COMPARISONS_FIELD)?, manifest)
    }

    pub(super) fn columns_of_flags(&self) -> Option<Vec<String>> {
        serde_json::from_value(self.manifest_document()?.get(TABULATED_FIELD)?.clone()).ok()
    }

    /// Keeps the `--columns` of a claimed sweep for its report. Shards take no such flag, so no two processes write at once.
    pub(crate) fn store_columns(&self, request: &SweepRequest) -> Result<(), CliError> {
        let Some(mut document) = self.manifest_document().filter(|_| request.has_columns_flag) else { return Ok(()) };
        document[TABULATED_FIELD] = request.columns.clone().into();
        self.write_text(MANIFEST_FILE, &crate::terminal::json_text(&document)).map(drop)
    }

    /// The verdicts of the last merge.
    pub(super) fn verdicts_csv(&self) -> Option<String> {
        beginning(&self.path.join(VERDICTS_FILE), u64::MAX)
    }

    /// The version and commit of the build that began the sweep, unless it is this build.
    pub(super) fn other_build(&self) -> Option<String> {
        let stored = self.manifest_document()?;
        let own = crate::built_in::version::with_commit(serde_json::json!({ "quorate": env!("CARGO_PKG_VERSION") }));
        if ["quorate", "commit"].iter().all(|key| stored.get(key) == own.get(key)) {
            return None;
        }
        let commit = stored["commit"].as_str().map_or(String::new(), |commit| format!(" (commit {commit:.10})"));
        Some(format!("{}{commit}", stored["quorate"].as_str()?))
    }

    /// Creates the folder and writes the manifest, unless the folder already holds the same sweep. Then stores copies of the
    /// `originals`, which replace those of an earlier command.
    /// `manifest` is that of `sweep`, or of the same runs as another build began them.
    ///
    /// # Errors
    /// If the folder contains another sweep, if the sweep would replace or adopt a file that quorate did not write, or if the folder
    /// cannot be written.
    pub(crate) fn claim(&self, sweep: &Sweep, manifest: &Manifest, originals: Option<&Originals<'_>>) -> Result<(), CliError> {
        create_folder(&self.path)?;
        if self.manifest()?.is_none() {
            match self.start_sweep(sweep, originals) {
                Ok(copies) => return copies.map_or(Ok(()), |copies| copies.write(&self.path, None)),
                Err(error) if self.manifest()?.is_none() => return Err(error),
                // Another shard has started the sweep meanwhile. It writes the manifest before any other file.
                Err(_) => {}
            }
        }
        let existing =
            self.manifest()?.ok_or_else(|| CliError::io("read", &self.manifest_path(), &ErrorKind::NotFound.into()))?;
        self.check_same_sweep(manifest, &existing)?;
        self.refuse_foreign_summaries()?;
        originals.map_or(Ok(()), |originals| self.renew_copies(&sweep.manifest, originals))
    }

    /// Makes the copies under the names of the `earlier` ones, or else under names that are free.
    fn copy(&self, originals: &Originals<'_>, earlier: Option<&Sources>) -> Result<Copies, CliError> {
        let free_name = || first_name(INPUTS_FOLDER, "", |name| is_free(&self.path.join(name)));
        let inputs = earlier.and_then(Sources::inputs_folder).map_or_else(free_name, String::from);
        let (mut copies, _) = originals.copy(&self.path, &inputs)?;
        copies.name_scenario(|name, text| {
            let path = self.path.join(name);
            // The user may edit the original, so it cannot serve as its own copy.
            let is_original = || path.canonicalize().ok() == originals.file.canonicalize().ok();
            let is_equal_copy = || read_regular(&path).is_some_and(|present| present == text.as_bytes()) && !is_original();
            earlier.is_some_and(|earlier| earlier.scenario.name == name) || is_free(&path) || earlier.is_none() && is_equal_copy()
        });
        Ok(copies)
    }

    /// Follows edits that leave the rows as they are, such as those of a figure. `manifest` must have the stored hash.
    fn renew_copies(&self, manifest: &Manifest, originals: &Originals<'_>) -> Result<(), CliError> {
        let earlier = self.sources()?;
        let mut copies = self.copy(originals, earlier.as_ref())?;
        if let Some(earlier) = &earlier {
            self.refuse_changed_code(earlier, &copies)?;
            // Shards may find other builds of an interpreter. Resuming compares their runs.
            copies.sources.installed.clone_from(&earlier.installed);
        }
        copies.write(&self.path, earlier.as_ref())?;
        let stored = self.manifest_document().unwrap_or_default();
        let (mut document, own) = (stored.clone(), manifest.to_json());
        // The text gives the rows only together with its own flags.
        ["set", "vary"].into_iter().for_each(|field| document[field] = own[field].clone());
        document[SOURCES_FIELD] = copies.sources.to_json();
        if document != stored {
            document["file"] = own["file"].clone();
            document[scenario_copy::CHECKSUM_FIELD] =
                scenario_copy::checksum(&String::from_utf8_lossy(&originals.texts.bytes)).into();
            self.write_text(MANIFEST_FILE, &crate::terminal::json_text(&document))?;
        }
        earlier.iter().for_each(|earlier| earlier.remove_unless_in(&copies.sources, &self.path));
        Ok(())
    }

    /// The hash of a sweep covers its data and the modules that a class has imported, but no other file of a class or a program.
    fn refuse_changed_code(&self, earlier: &Sources, copies: &Copies) -> Result<(), CliError> {
        let changed_class = copies.files().find_map(|(copy, content)| {
            let stored = earlier.code.iter().find(|stored| stored.name == copy.name)?;
            (stored.flaw_of(content) == Some(Flaw::Changed))
                .then(|| format!("the code of the class has changed, in {}", copy.name))
        });
        let changed_program = copies.sources.programs.iter().find_map(|file| {
            let stored = earlier.programs.iter().find(|stored| stored.name == file.name)?;
            (stored != file).then(|| format!("the program has changed, in {}", file.name))
        });
        changed_class.or(changed_program).map_or(Ok(()), |change| Err(self.another_sweep(&[change])))
    }

    /// Fails if a summary would replace a file that quorate did not write.
    pub(super) fn refuse_foreign_summaries(&self) -> Result<(), CliError> {
        SUMMARIES.iter().try_for_each(|(name, words)| refuse_foreign(&self.path.join(name), 1 << 16, |text| text.contains(words)))
    }

    /// Fails if a folder without a manifest has a file that the sweep would replace or take for its own.
    fn refuse_foreign_files(&self, manifest: &Manifest, scenario: Option<&str>) -> Result<(), CliError> {
        self.refuse_foreign_summaries()?;
        // The user may have deleted a damaged manifest. Then an intact part shows that the folder belongs to this sweep.
        let parts: Vec<u64> = self.file_names()?.iter().filter_map(|name| part_number(name)).collect();
        let is_own = |part: &u64| self.read_part(manifest, *part).is_ok_and(|part| !matches!(part, Err(PartError::Damaged)));
        match parts.first() {
            Some(first) if !parts.iter().any(is_own) => Err(foreign_file(&self.part_path(*first))),
            Some(_) => Ok(()),
            None => {
                let refuse = |name: &&str| refuse_foreign(&self.path.join(name), u64::MAX, |text| Some(text) == scenario);
                scenario_copy::FILES.iter().try_for_each(refuse)
            }
        }
    }

    /// Writes the manifest, and returns the copies that it lists.
    fn start_sweep(&self, sweep: &Sweep, originals: Option<&Originals<'_>>) -> Result<Option<Copies>, CliError> {
        let manifest = &sweep.manifest;
        let text = originals.map(|originals| String::from_utf8_lossy(&originals.texts.bytes));
        self.refuse_foreign_files(manifest, text.as_deref())?;
        let mut document = crate::built_in::version::with_commit(manifest.to_json());
        let copies = originals.map(|originals| self.copy(originals, None)).transpose()?;
        if let Some((text, copies)) = text.zip(copies.as_ref()) {
            document[scenario_copy::CHECKSUM_FIELD] = scenario_copy::checksum(&text).into();
            document[SOURCES_FIELD] = copies.sources.to_json();
        }
        if let Some(comparisons) = StoredComparisons::to_json(sweep) {
            document[COMPARISONS_FIELD] = comparisons;
        }
        let text = crate::terminal::json_text(&document);
        let written = write_atomically(&self.manifest_path(), text.as_bytes(), Overwrite::Never);
        written.map(|()| copies).map_err(|error| CliError::io("write", &self.manifest_path(), &error))
    }

    /// Fails if the folder contains a different sweep.
    pub(crate) fn check_same_sweep(&self, manifest: &Manifest, existing: &Manifest) -> Result<(), CliError> {
        if existing.plan == manifest.plan {
            return Ok(());
        }
        Err(self.another_sweep(&manifest.differences(existing)))
    }

    pub(super) fn another_sweep(&self, differences: &[String]) -> CliError {
        let (path, differences) = (self.path.to_text(), differences.join("; "));
        CliError::Input(format!("{path} contains another sweep: {differences}\nchoose another folder with --out"))
    }

    /// Reads a part and verifies its checksum. The outer error is an I/O failure, and the inner error is a missing or invalid
    /// part.
    pub(crate) fn read_part(&self, manifest: &Manifest, part: u64) -> Result<Result<Part, PartError>, CliError> {
        let path = self.part_path(part);
        match fs::read(&path) {
            Ok(bytes) => Ok(part::open(manifest, part, bytes)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Err(PartError::Missing)),
            Err(error) => Err(CliError::io("read", &path, &error)),
        }
    }

    pub(crate) fn write_part(&self, part: u64, bytes: &[u8]) -> Result<(), CliError> {
        let path = self.part_path(part);
        write_atomically(&path, bytes, Overwrite::Always).map_err(|error| CliError::io("write", &path, &error))
    }

    /// Writes a text file, and returns its path.
    pub(crate) fn write_text(&self, name: &str, text: &str) -> Result<PathBuf, CliError> {
        let path = self.path.join(name);
        write_atomically(&path, text.as_bytes(), Overwrite::Always).map_err(|error| CliError::io("write", &path, &error))?;
        Ok(path)
    }

    /// The names of all files in the folder, sorted.
    fn file_names(&self) -> Result<Vec<String>, CliError> {
        let io_error = |error| CliError::io("read the folder", &self.path, &error);
        let entries = fs::read_dir(&self.path).map_err(io_error)?;
        let names = entries.map(|entry| entry.map(|entry| entry.file_name().to_string_lossy().into_owned()));
        let mut names = names.collect::<std::io::Result<Vec<String>>>().map_err(io_error)?;
        names.compact_sort();
        Ok(names)
    }

    /// Lists Parquet files that do not belong to this sweep. Tools that read the whole folder would wrongly include them.
    pub(crate) fn unrelated_files(&self, manifest: &Manifest) -> Result<Vec<PathBuf>, CliError> {
        let is_part = |name: &String| part_number(name).is_some_and(|number| number < manifest.partitioning.parts());
        let names = self.file_names()?.into_iter().filter(|name| name.ends_with(".parquet") && !is_part(name));
        Ok(names.map(|name| self.path.join(name)).collect())
    }
}

/// Whether the file is a part of the sweep in its folder, by its name.
pub(crate) fn owns(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let is_fixed_name =
        name == MANIFEST_FILE || scenario_copy::FILES.contains(&&*name) || SUMMARIES.iter().any(|(own, _)| name == *own);
    (is_fixed_name || part_number(&name).is_some()) && file.with_file_name(MANIFEST_FILE).exists()
        || sources::is_copy(file, MANIFEST_FILE, |_| true)
}

fn part_number(name: &str) -> Option<u64> {
    let number = name.strip_prefix("part-")?.strip_suffix(".parquet")?.parse().ok()?;
    (name == part_name(number)).then_some(number)
}

const RERUN_HINT: &str = "delete it and run the same sweep again; complete parts are kept";

pub(crate) fn part_name(part: u64) -> String {
    format!("part-{part:05}.parquet")
}
