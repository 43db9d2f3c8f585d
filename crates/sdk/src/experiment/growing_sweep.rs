//! Runs a sweep with more and more seeds, and each seed once.

use crate::files::create_folder;
use crate::loading::Loader;
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::run_until_halt;
use crate::sweeps::work::{Halt, Halts};
use crate::terminal::CliError;
use quorate_engine::Wire;
use quorate_lab_core::sweep::{Manifest, Sweep};
use quorate_run::value::RunRow;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Names a folder in which runs outlast the command. Whoever sets it vouches that the code under test stays the same.
const KEPT_RUNS: &str = "QUORATE_KEPT_RUNS";

pub(super) struct GrowingSweep<'a> {
    loader: &'a Loader,
    request: &'a SweepRequest,
    sweep: &'a Arc<Sweep>,
    threads: Option<u16>,
    longest: Option<Results>,
}

impl<'a> GrowingSweep<'a> {
    pub(super) fn new(loader: &'a Loader, request: &'a SweepRequest, sweep: &'a Arc<Sweep>, threads: Option<u16>) -> Self {
        GrowingSweep { loader, request, sweep, threads, longest: None }
    }

    /// `out` keeps the runs as the folder of a sweep.
    pub(super) fn run(&mut self, seeds: u64, out: Option<&Path>, halts: Halts) -> Result<Result<Results, Halt>, CliError> {
        let kept = self.kept_folder()?;
        if self.longest.is_none() {
            self.longest = kept.as_deref().and_then(|folder| Results::open(self.loader, folder).ok());
        }
        let sweep = match &self.longest {
            Some(earlier) => Arc::new(self.with_seeds(seeds)?.with_earlier_runs(self.read(earlier, seeds)?)),
            None if seeds == self.sweep.manifest.seeds => self.sweep.clone(),
            None => Arc::new(self.with_seeds(seeds)?),
        };
        let outcome = run_until_halt(self.loader, self.request, sweep, self.threads, out, halts)?;
        if let Ok(results) = &outcome
            && self.longest.as_ref().is_none_or(|earlier| earlier.manifest.seeds < seeds)
        {
            kept.iter().try_for_each(|folder| replace_files(results.path(), folder))?;
            self.longest = Some(results.clone());
        }
        Ok(outcome)
    }

    fn with_seeds(&self, seeds: u64) -> Result<Sweep, CliError> {
        let Manifest { file, set, axes, first_seed, .. } = &self.sweep.manifest;
        Sweep::new(file, set, axes.clone(), self.sweep.plans().to_vec(), seeds, *first_seed).map_err(CliError::Input)
    }

    /// Its name stands for all that decides the runs, but the code and the number of seeds.
    fn kept_folder(&self) -> Result<Option<PathBuf>, CliError> {
        let Some(root) = std::env::var_os(KEPT_RUNS).filter(|root| !root.is_empty()) else { return Ok(None) };
        let Manifest { plan, file, .. } = self.with_seeds(1)?.manifest;
        Ok(Some(Path::new(&root).join(format!("{plan}-{:016x}", file.wire_digest()))))
    }

    /// The runs of each point, with at most so many seeds.
    fn read(&self, earlier: &Results, seeds: u64) -> Result<Vec<Vec<RunRow>>, CliError> {
        let sweep = self.with_seeds(earlier.manifest.seeds)?;
        let mut reader = earlier.reader((0..earlier.manifest.columns.len()).collect());
        let read_point = |point| {
            let (rows, mut runs) = (earlier.manifest.rows_of(point), Vec::new());
            reader.seek(rows.start);
            while let Some(block) = reader.next(rows.end.min(rows.start + seeds))? {
                let stored = reader.evidence()?.and_then(|evidence| sweep.whole_stored_runs(&block, evidence));
                runs.extend(
                    stored.ok_or_else(|| CliError::System("the kept runs lack the verdicts of their checks".to_string()))?,
                );
            }
            Ok(runs)
        };
        (0..earlier.manifest.points()).map(read_point).collect()
    }
}

/// Makes `to`, which belongs to this module, a copy of the files in `from`.
fn replace_files(from: &Path, to: &Path) -> Result<(), CliError> {
    if to.exists() {
        std::fs::remove_dir_all(to).map_err(|error| CliError::io("replace", to, &error))?;
    }
    create_folder(to)?;
    let copy = || {
        for entry in std::fs::read_dir(from)? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                std::fs::copy(entry.path(), to.join(entry.file_name()))?;
            }
        }
        Ok(())
    };
    copy().map_err(|error| CliError::io("write", to, &error))
}
