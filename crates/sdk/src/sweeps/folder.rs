//! Reads and writes the folder of a sweep: a manifest, and numbered parts, which are Parquet files with consecutive rows. Several
//! processes may share the folder. Files are written atomically.

use super::part::{self, Part, PartError};
use super::scenario_copy;
use crate::files::{Overwrite, beginning, create_folder, foreign_file, refuse_foreign, write_atomically};
use crate::terminal::{CliError, PathText};
use quorate_engine::collections::CompactSort;
use quorate_lab_core::compare::stored::StoredComparisons;
use quorate_lab_core::sweep::{Manifest, ManifestError, Sweep};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The manifest, which describes the sweep.
const MANIFEST_FILE: &str = "sweep.json";
/// The field of the manifest that has the comparisons between cases.
const COMPARISONS_FIELD: &str = "comparisons";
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

    fn manifest_document(&self) -> Option<serde_json::Value> {
        serde_json::from_str(&beginning(&self.manifest_path(), u64::MAX)?).ok()
    }

    /// The checksum of the scenario's text, if the manifest has one.
    pub(super) fn scenario_checksum(&self) -> Option<u32> {
        self.manifest_document()?[scenario_copy::CHECKSUM_FIELD].as_u64()?.try_into().ok()
    }

    pub(super) fn comparisons(&self, manifest: &Manifest) -> Option<StoredComparisons> {
        StoredComparisons::from_json(self.manifest_document()?.get(COMPARISONS_FIELD)?, manifest)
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

    /// Creates the folder and writes the manifest and the text of the scenario, unless the folder already holds the same sweep.
    /// `manifest` is that of `sweep`, or of the same runs as another build began them.
    ///
    /// # Errors
    /// If the folder contains another sweep, if the sweep would replace or adopt a file that quorate did not write, or if the folder
    /// cannot be written.
    pub(crate) fn claim(&self, sweep: &Sweep, manifest: &Manifest, scenario: Option<&str>) -> Result<(), CliError> {
        create_folder(&self.path)?;
        match self.manifest()? {
            Some(existing) => {
                self.check_same_sweep(manifest, &existing)?;
                self.update_labels(&existing, &sweep.manifest)?;
            }
            None => self.start_sweep(sweep, scenario)?,
        }
        self.refuse_foreign_summaries()?;
        let has_copy = scenario_copy::exists(&self.path);
        let is_original = |text: &&str| self.scenario_checksum().is_none_or(|stored| stored == scenario_copy::checksum(text));
        match scenario.filter(|_| !has_copy).filter(is_original) {
            Some(text) => self.write_text(scenario_copy::file_name(text), text).map(drop),
            None => Ok(()),
        }
    }

    /// Labels change no row, so the folder takes those of the latest command.
    fn update_labels(&self, existing: &Manifest, latest: &Manifest) -> Result<(), CliError> {
        let is_outdated = existing.has_grid_of(latest) && existing.axes != latest.axes;
        let Some(mut document) = is_outdated.then(|| self.manifest_document()).flatten() else { return Ok(()) };
        document["vary"] = latest.to_json()["vary"].take();
        self.write_text(MANIFEST_FILE, &crate::terminal::json_text(&document)).map(drop)
    }

    /// Fails if a summary would replace a file that quorate did not write.
    pub(super) fn refuse_foreign_summaries(&self) -> Result<(), CliError> {
        SUMMARIES.iter().try_for_each(|(name, words)| refuse_foreign(&self.path.join(name), 1 << 16, |text| text.contains(words)))
    }

    /// Fails if a folder without a manifest has a file that the sweep would replace or take for its own.
    fn refuse_foreign_files(&self, manifest: &Manifest, scenario: Option<&str>) -> Result<(), CliError> {
        self.refuse_foreign_summaries()?;
        for name in scenario_copy::FILES {
            refuse_foreign(&self.path.join(name), u64::MAX, |text| Some(text) == scenario)?;
        }
        // The user may have deleted a damaged manifest. Then an intact part shows that the folder belongs to this sweep.
        let parts: Vec<u64> = self.file_names()?.iter().filter_map(|name| part_number(name)).collect();
        let is_own = |part: &u64| self.read_part(manifest, *part).is_ok_and(|part| !matches!(part, Err(PartError::Damaged)));
        match parts.first() {
            Some(first) if !parts.iter().any(is_own) => Err(foreign_file(&self.part_path(*first))),
            _ => Ok(()),
        }
    }

    fn start_sweep(&self, sweep: &Sweep, scenario: Option<&str>) -> Result<(), CliError> {
        let manifest = &sweep.manifest;
        self.refuse_foreign_files(manifest, scenario)?;
        let mut document = crate::built_in::version::with_commit(manifest.to_json());
        if let Some(text) = scenario {
            document[scenario_copy::CHECKSUM_FIELD] = scenario_copy::checksum(text).into();
        }
        if let Some(comparisons) = StoredComparisons::to_json(sweep) {
            document[COMPARISONS_FIELD] = comparisons;
        }
        let text = crate::terminal::json_text(&document);
        match write_atomically(&self.manifest_path(), text.as_bytes(), Overwrite::Never) {
            // Another shard created the manifest concurrently.
            Err(error) if error.kind() == ErrorKind::AlreadyExists => match self.manifest()? {
                Some(existing) => self.check_same_sweep(manifest, &existing),
                None => Err(CliError::io("write", &self.manifest_path(), &error)),
            },
            result => result.map_err(|error| CliError::io("write", &self.manifest_path(), &error)),
        }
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
}

fn part_number(name: &str) -> Option<u64> {
    let number = name.strip_prefix("part-")?.strip_suffix(".parquet")?.parse().ok()?;
    (name == part_name(number)).then_some(number)
}

const RERUN_HINT: &str = "delete it and run the same sweep again; complete parts are kept";

fn part_name(part: u64) -> String {
    format!("part-{part:05}.parquet")
}
