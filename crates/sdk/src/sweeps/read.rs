//! Reads the rows (runs) of a sweep in order, in blocks. Only a few parts (Parquet files) are in memory at a time.

use super::decoded::{DecodedPart, RecentParts};
use super::folder::Folder;
use super::part::{self, Part, PartError};
use super::{resume_command, scenario_copy, varied_set_args};
use crate::built_in::version::series;
use crate::loading::Loader;
use crate::loading::scenario_file::overrides;
use crate::loading::stored_scenario::StoredScenario;
use crate::resources::spill;
use crate::terminal::{CliError, PathText, print_to_stderr};
use quorate_engine::collections::HashMap;
use quorate_engine::outcome::Digest;
use quorate_lab_core::compare::measured_runs::MeasuredRuns;
use quorate_lab_core::compare::stored::StoredComparisons;
use quorate_lab_core::sweep::stored_rows::StoredBlock;
use quorate_lab_core::sweep::{Cells, Evidence, Manifest, Rows, Sweep, format_ranges};
use quorate_program::folders::TemporaryFolder;
use quorate_run::stored::notes::presumed_notes;
use quorate_run::value::RunNotes;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::experiment::Design;
use quorate_scenario::text::{Override, Source};
use std::fmt::Display;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, LazyLock, OnceLock};

const BLOCK_ROWS_MAX: u64 = 4_096;

/// A complete sweep.
#[derive(Clone)]
pub(crate) struct Results {
    pub(crate) manifest: Manifest,
    pub(crate) loader: Loader,
    pub(crate) folder: Folder,
    /// `None` if the sweep has no cases, or an earlier release began it.
    pub(super) comparisons: Option<Arc<StoredComparisons>>,
    /// `None` if an earlier release began the sweep, or it lasts only as long as this command.
    pub(crate) scenario: Option<Arc<StoredScenario>>,
    pub(super) fresh: Option<Arc<Fresh>>,
    pub(super) recent_parts: Arc<RecentParts>,
    /// The first point with each [text of settings](Results::settings).
    pub(super) point_numbers: Arc<OnceLock<HashMap<String, u64>>>,
}

/// A sweep that this command has just run.
pub(crate) struct Fresh {
    pub(super) sweep: Arc<Sweep>,
    /// The text of its scenario.
    pub(super) text: String,
    /// Holds the sweep, unless the user has named a folder.
    pub(super) _folder: Option<TemporaryFolder>,
}

impl Fresh {
    /// For a sweep in a folder of the user. `text` is that of its scenario.
    pub(crate) fn new(sweep: Sweep, text: &[u8]) -> Fresh {
        Fresh { sweep: Arc::new(sweep), text: String::from_utf8_lossy(text).into_owned(), _folder: None }
    }
}

impl Results {
    /// Opens the folder of a sweep, and checks that all parts exist. Damage is detected only when a part is read.
    ///
    /// # Errors
    /// If there is no sweep, a part is missing, or there is an unrelated Parquet file.
    pub(crate) fn open(loader: &Loader, path: &Path) -> Result<Results, CliError> {
        let results = Results::open_unchecked(loader, path)?;
        results.check_completeness()?;
        let (stored, own) = (&results.manifest.quorate, env!("CARGO_PKG_VERSION"));
        if series(stored) != series(own) {
            let path = path.to_text();
            print_to_stderr(&format!(
                "note: quorate {stored} computed {path}; its runs may differ if version {own} replays them\n"
            ));
        }
        Ok(results)
    }

    /// Like [`Results::open`], but parts may be missing.
    pub(crate) fn open_unchecked(loader: &Loader, path: &Path) -> Result<Results, CliError> {
        let folder = Folder::new(path);
        if !path.is_dir() {
            let error = std::fs::read_dir(path).err().map_or("it is not a folder".to_string(), |error| error.to_string());
            return Err(CliError::System(format!("cannot read the folder {}: {error}", path.to_text())));
        }
        let Some(mut manifest) = folder.manifest()? else {
            return Err(CliError::Input(format!("{}: not a sweep: sweep.json is missing", path.to_text())));
        };
        let comparisons = folder.comparisons(&manifest).map(Arc::new);
        let scenario = folder.sources()?.map(|sources| Arc::new(StoredScenario::new(path, sources, &manifest.quorate)));
        // Printed commands name the copy once the original is gone or has changed.
        if let Some(copy) =
            scenario.as_ref().filter(|copy| !scenario_copy::has_original(&folder, &manifest) && copy.text().is_ok())
        {
            manifest.file = copy.path().to_text();
        }
        let (recent_parts, point_numbers) = (Arc::default(), Arc::default());
        Ok(Results { manifest, loader: loader.clone(), folder, comparisons, scenario, fresh: None, recent_parts, point_numbers })
    }

    /// Fails if a part is missing, or if the folder contains a Parquet file that is not a part.
    fn check_completeness(&self) -> Result<(), CliError> {
        let Results { manifest, loader, folder, .. } = self;
        if let Some(unrelated_file) = folder.unrelated_files(manifest)?.first() {
            let bytes = std::fs::read(unrelated_file).map_err(|error| CliError::io("read", unrelated_file, &error))?;
            // No part has the number `u64::MAX`, so `open` always fails, and its error explains what the file is.
            let reason = match part::open(manifest, u64::MAX, bytes) {
                Err(error) if error != PartError::Damaged => error.describe(),
                _ => "the file does not belong to this sweep".to_string(),
            };
            return Err(CliError::Input(format!("{}: {reason}; move it elsewhere", unrelated_file.to_text())));
        }
        let missing: Vec<u64> = (0..manifest.partitioning.parts()).filter(|part| !folder.part_path(*part).exists()).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let (count, parts, rerun_command) =
            (missing.len(), manifest.partitioning.parts(), resume_command(loader, manifest, &folder.path));
        Err(CliError::Input(format!(
            "{}: {count} of {parts} parts are missing: {}\nto run them here: {rerun_command}\nto list the incomplete shards: {rerun_command} --missing N",
            folder.path.to_text(),
            format_ranges(missing),
        )))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.folder.path
    }

    /// `None` unless this command has just run the sweep.
    pub(crate) fn fresh_sweep(&self) -> Option<&Sweep> {
        self.fresh.as_ref().map(|fresh| &*fresh.sweep)
    }

    /// The settings of a point, such as `nodes=3 network.loss=0.1`.
    pub(super) fn settings(&self, point: u64) -> String {
        varied_set_args(&self.manifest, point).join(" ")
    }

    /// The point with these [settings](Results::settings), or else the first.
    pub(super) fn point_number(&self, settings: &str) -> u64 {
        let numbers = || (0..self.manifest.points()).rev().map(|point| (self.settings(point), point)).collect();
        self.point_numbers.get_or_init(numbers).get(settings).copied().unwrap_or(0)
    }

    /// The scenario at a point, if it can still be read.
    pub(crate) fn plan(&self, point: u64) -> Option<Plan> {
        match &self.fresh {
            Some(fresh) => fresh.sweep.plans().get(point as usize).cloned(),
            None => self.load_plan(point).ok(),
        }
    }

    /// Loads the scenario at a point from the copies in the folder, or says why it cannot.
    pub(crate) fn load_plan(&self, point: u64) -> Result<Plan, CliError> {
        scenario_copy::plan(&self.loader, &self.folder, self.scenario.as_deref(), &self.manifest, point)
    }

    /// The text that ran, if it can still be read.
    pub(crate) fn scenario_text(&self) -> Option<String> {
        match &self.fresh {
            Some(fresh) => Some(fresh.text.clone()),
            None => self
                .scenario
                .as_ref()
                .and_then(|copy| copy.text().ok())
                .or_else(|| scenario_copy::text(&self.folder, &self.manifest)),
        }
    }

    pub(super) fn design(&self) -> Option<Design> {
        self.design_with(&[])
    }

    fn design_with(&self, overrides: &[Override]) -> Option<Design> {
        Design::of(&Source { name: String::new(), bytes: self.scenario_text()?.as_bytes() }, overrides).ok()
    }

    /// The columns in the scenario's `[experiment]`, after the sweep's overrides.
    pub(crate) fn written_columns(&self) -> Vec<String> {
        self.design_with(&overrides(&self.manifest.set).unwrap_or_default()).unwrap_or_default().columns
    }

    /// The columns that the sweep has printed.
    pub(crate) fn chosen_columns(&self) -> Vec<String> {
        self.folder.columns_of_flags().unwrap_or_else(|| self.written_columns())
    }

    /// A measure that a stored comparison reads at a point.
    pub(super) fn stored_measure(&self, point: u64, text: &str) -> Option<MeasuredRuns> {
        self.comparisons.as_ref()?.measured_runs(&self.manifest, point, text)
    }

    /// Creates a reader at row 0. `columns` are indices into the manifest's columns.
    pub(crate) fn reader(&self, columns: Vec<usize>) -> Reader<'_> {
        Reader { results: self, columns, row: 0, part: None, assumed_notes: None }
    }

    /// Reads a part, and fails if it is missing or damaged.
    pub(crate) fn part(&self, part: u64) -> Result<Part, CliError> {
        let Results { manifest, loader, folder, .. } = self;
        folder.read_part(manifest, part)?.map_err(|error| {
            let hint = if error == PartError::Missing { "run this again" } else { "delete it and run this again" };
            let (path, command) = (folder.part_path(part), resume_command(loader, manifest, &folder.path));
            CliError::Input(format!("{}: {}; {hint}: {command}", path.to_text(), error.describe()))
        })
    }

    fn unreadable_part(&self, part: u64, error: &impl Display) -> CliError {
        CliError::Input(format!("{}: cannot read the file: {error}", self.folder.part_path(part).to_text()))
    }
}

/// Reads the rows of a sweep, starting at any row.
pub(crate) struct Reader<'r> {
    results: &'r Results,
    columns: Vec<usize>,
    row: u64,
    part: Option<Arc<DecodedPart>>,
    /// A point, and what stands in for the notes that an earlier release did not store there.
    assumed_notes: Option<(u64, RunNotes)>,
}

impl Reader<'_> {
    pub(crate) fn seek(&mut self, row: u64) {
        self.row = row;
    }

    /// Reads the next block of rows, all from the same point and part. Returns `None` once the reader reaches row `end`.
    pub(crate) fn next(&mut self, end: u64) -> Result<Option<Rows>, CliError> {
        self.read_block(end, DecodedPart::rows)
    }

    /// Like [`Reader::next`], but returns only the metrics, by column, which is faster.
    pub(crate) fn values(&mut self, end: u64) -> Result<Option<Vec<Cells>>, CliError> {
        self.read_block(end, DecodedPart::values)
    }

    /// Opens the part of the next row, unless it is open.
    pub(crate) fn open_part(&mut self) -> Result<(), CliError> {
        let manifest = &self.results.manifest;
        let index = manifest.partitioning.part_of(self.row);
        if self.part.as_ref().is_some_and(|open| open.index == index) {
            return Ok(());
        }
        // A reader that passes through the sweep will not return, and so needs only one part in memory.
        if let Some(previous) = self.part.take().filter(|previous| previous.index + 1 == index) {
            self.results.recent_parts.forget(previous.index);
        }
        let read = || self.results.part(index).map(|file| DecodedPart::new(manifest, index, file));
        self.part = Some(self.results.recent_parts.get(index, read)?);
        Ok(())
    }

    /// The evidence of the open part, which is that of the last block. `None` if an earlier release wrote the part.
    pub(crate) fn evidence(&self) -> Result<Option<&Evidence>, CliError> {
        let Some(open) = &self.part else { return Ok(None) };
        open.evidence().map_err(|error| self.results.unreadable_part(open.index, &error))
    }

    /// Adds to the last block what turns its rows back into runs.
    pub(crate) fn stored<'b>(&'b mut self, rows: &'b Rows) -> Result<StoredBlock<'b>, CliError> {
        static UNUSED: LazyLock<RunNotes> = LazyLock::new(RunNotes::default);
        let (point, _) = self.results.manifest.point_and_seed(rows.first);
        let has_notes = self.evidence()?.is_some_and(|evidence| evidence.notes(point, rows.first).is_some());
        if !has_notes && self.assumed_notes.as_ref().is_none_or(|(known, _)| *known != point) {
            self.assumed_notes = Some((point, presumed_notes(self.results.plan(point).as_ref())));
        }
        let evidence = self.evidence()?;
        let assumed_notes = self.assumed_notes.as_ref().map_or(&*UNUSED, |(_, notes)| notes);
        Ok(StoredBlock { rows, columns: &self.columns, evidence, assumed_notes })
    }

    /// Passes the rows of a point to `add`, whose errors are those of a temporary file.
    pub(crate) fn read_point(
        &mut self,
        point: u64,
        mut add: impl FnMut(StoredBlock<'_>) -> io::Result<()>,
    ) -> Result<(), CliError> {
        let rows = self.results.manifest.rows_of(point);
        self.seek(rows.start);
        while let Some(block) = self.next(rows.end)? {
            add(self.stored(&block)?).map_err(spill::error)?;
        }
        Ok(())
    }

    /// Reads up to the end of the point, of the part or of the block, whichever comes first. Opens the part if necessary.
    fn read_block<T>(
        &mut self,
        end: u64,
        read: impl Fn(&DecodedPart, &Manifest, &[usize], Range<u64>) -> Result<T, String>,
    ) -> Result<Option<T>, CliError> {
        let manifest = &self.results.manifest;
        if self.row >= end {
            return Ok(None);
        }
        let (point, _) = manifest.point_and_seed(self.row);
        let current_part = manifest.partitioning.part_of(self.row);
        let end = end
            .min(manifest.rows_of(point).end)
            .min(manifest.partitioning.rows_of(current_part).end)
            .min(self.row + BLOCK_ROWS_MAX);
        self.open_part()?;
        let part = self.part.as_ref().expect("the part was just opened");
        let block = read(part, manifest, &self.columns, self.row..end)
            .map_err(|error| self.results.unreadable_part(current_part, &error))?;
        self.row = end;
        Ok(Some(block))
    }

    /// Fails if the rows of the current part do not have the digest in its metadata.
    pub(crate) fn check_digest(&self, digest: Digest) -> Result<(), CliError> {
        match &self.part {
            Some(open) if open.file.digest != digest.to_string() => {
                Err(self.results.unreadable_part(open.index, &"the rows do not match the stored digest"))
            }
            _ => Ok(()),
        }
    }
}
