//! Continues a sweep that another build of quorate began. That build may have had fewer metrics and another hash of the same plan,
//! and its results may differ. The sweep therefore keeps the columns of the folder, and first repeats some of the stored runs.
//! A sweep of a real program always does so, because the program may have changed.

use super::folder::Folder;
use super::part::Part;
use super::scenario_copy;
use crate::built_in::library;
use crate::built_in::version::series;
use crate::loading::Loader;
use crate::loading::programs::code_of;
use crate::loading::resolved_paths::forget_places;
use crate::loading::stored_scenario::StoredScenario;
use crate::terminal::{CliError, PathText, print_to_stderr, program, shell_quoted};
use quorate_engine::collections::ChunkSet;
use quorate_lab_core::corrections::{Change, Correction};
use quorate_lab_core::sweep::{Manifest, Rows, Sweep};
use quorate_scenario::plan::Plan;
use rayon::prelude::*;
use std::path::Path;

/// The most stored runs that are repeated. They are spread evenly over the stored rows.
const REPEATED_RUNS_MAX: u64 = 16;

/// The position of one of `count` samples among `total` runs. The samples include the first run and the last.
pub(crate) fn evenly_spread(index: u64, count: u64, total: u64) -> u64 {
    assert!(index < count && count <= total, "there is no sample {index} of {count} among {total} runs");
    (u128::from(index) * u128::from(total - 1) / u128::from((count - 1).max(1))) as u64
}

/// A sweep of the same scenario, grid and seeds as the requested one, begun by another build.
pub(crate) struct Earlier<'f> {
    folder: &'f Folder,
    pub(crate) manifest: Manifest,
    /// The version and commit of that build.
    build: String,
    /// The name of the user's code, if the sweep runs any.
    outside_code: Option<&'static str>,
    /// The plans of the folder's copy, if a built-in scenario had other expectations in that build. They judge all rows.
    plans: Option<Vec<Plan>>,
}

impl<'f> Earlier<'f> {
    /// Returns `None` if the folder has no sweep, or one of a built-in protocol that this build began.
    ///
    /// # Errors
    /// If another build began a different sweep in the folder.
    pub(crate) fn find(loader: &Loader, folder: &'f Folder, sweep: &Sweep) -> Result<Option<Earlier<'f>>, CliError> {
        let outside_code = sweep.plans().iter().find(|plan| plan.protocol.has_outside_code).map(code_of);
        let build = folder.other_build().or_else(|| outside_code.map(|_| crate::built_in::version::version_text().to_string()));
        let Some((manifest, build)) = folder.manifest()?.zip(build) else { return Ok(None) };
        let mut plans = None;
        if manifest.plan != sweep.manifest.plan {
            let comparable = Manifest { columns: manifest.columns.clone(), plan: manifest.plan, ..sweep.manifest.clone() };
            let mut differences = comparable.differences(&manifest);
            // The first release kept no copy; there only the repeated runs can show a difference.
            if differences.is_empty() && scenario_copy::exists(&folder.path) {
                let is_built_in = manifest.file == sweep.manifest.file && library::is_built_in(Path::new(&manifest.file));
                match plans_of_copy(loader, folder, &manifest, sweep) {
                    Some(copies) if are_equal(&copies, sweep.plans(), &[]) => {}
                    Some(copies) if is_built_in && are_equal(&copies, sweep.plans(), &["expect"]) => plans = Some(copies),
                    _ => differences.push("the content of the scenario".to_string()),
                }
            }
            // An edit that changes one run in a hundred would pass the comparison of a few stored runs.
            if differences.is_empty() && sweep.plans().iter().any(|plan| plan.checksum_of_class().is_some()) {
                differences.push("the code of the class, or the version of quorate".to_string());
            }
            if !differences.is_empty() {
                return Err(folder.another_sweep(&differences));
            }
        }
        Ok(Some(Earlier { folder, manifest, build, outside_code, plans }))
    }

    /// Returns the sweep with the columns and parts of the folder. `adds_runs` says whether any part is left to run.
    ///
    /// # Errors
    /// If the stored rows may differ from those of `sweep`, or if runs would be added to those of another series of versions.
    pub(crate) fn resume(&self, sweep: Sweep, adds_runs: bool, pool: &rayon::ThreadPool) -> Result<Sweep, CliError> {
        if adds_runs && series(&self.manifest.quorate) != series(&sweep.manifest.quorate) {
            return Err(self.refusal(&format!("this is version {}, whose results may differ", sweep.manifest.quorate)));
        }
        let sweep = match (&self.plans, &sweep.manifest) {
            (Some(plans), Manifest { file, set, axes, seeds, first_seed, .. }) => {
                Sweep::new(file, set, axes.clone(), plans.clone(), *seeds, *first_seed)
                    .map_err(|reason| self.refusal(&reason))?
                    .with_sized_parts()
            }
            (None, _) => sweep,
        };
        let has_same_hash = self.manifest.plan == sweep.manifest.plan;
        if has_same_hash && !adds_runs && self.outside_code.is_none() {
            return sweep.continuing(&self.manifest, |_| true).map_err(|reason| self.refusal(&reason));
        }
        let samples = self.samples()?;
        if samples.is_empty() && !has_same_hash {
            return Err(self.refusal("it has no stored run to compare with those of this build"));
        }
        let first_part = samples.first().map(|row| self.part_of(*row)).transpose()?.flatten();
        let has_column = |name: &str| first_part.as_ref().is_none_or(|part| part.has_column(name));
        let mut sweep = sweep.continuing(&self.manifest, has_column).map_err(|reason| self.refusal(&reason))?;
        let changes: Vec<_> = pool.install(|| samples.par_iter().map(|row| self.changed_columns(&sweep, *row)).collect());
        let mut changed: ChunkSet<usize> = changes.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect();
        // The samples may happen to have the same values under both definitions.
        let is_outdated = |metric: &str| {
            let (version, plan) = (Some(self.manifest.quorate.as_str()), &sweep.plans()[0]);
            let corrections = Correction::behind(&[Change::Metric(metric)], version, plan, plan.seed);
            first_part.is_some() && corrections.iter().any(|correction| correction.redefines_values())
        };
        let columns = self.manifest.columns.iter().enumerate();
        changed.extend(columns.filter(|(_, column)| is_outdated(&column.name)).map(|(index, _)| index));
        // The runs are the same, so the definition of these metrics has changed. A column must not mix two definitions.
        for column in changed {
            let change =
                format!("this build computes other values of {} than the stored ones", self.manifest.columns[column].name);
            if adds_runs {
                sweep.leave_empty(column).map_err(|reason| self.refusal(&format!("{change}, and {reason}")))?;
            }
            let consequence = if adds_runs { "the added rows leave it empty" } else { "the summaries show the stored ones" };
            print_to_stderr(&format!("warning: {change}; {consequence}\n"));
        }
        if adds_runs && self.folder.other_build().is_some() {
            print_to_stderr(&format!(
                "note: quorate {} began {}. This build repeated {} of the stored runs with the same digests, and adds rows with \
                 the same columns.\n",
                self.build,
                self.folder.path.to_text(),
                samples.len()
            ));
        }
        Ok(sweep)
    }

    /// Chooses the rows to repeat, all in intact parts.
    fn samples(&self) -> Result<Vec<u64>, CliError> {
        let partitioning = self.manifest.partitioning;
        let parts = (0..partitioning.parts()).filter(|part| self.folder.part_path(*part).exists());
        let stored: Vec<_> = parts.map(|part| partitioning.rows_of(part)).collect();
        // Only the last part is shorter than the others.
        let stored_rows: u64 = stored.iter().map(|rows| rows.end - rows.start).sum();
        let count = stored_rows.min(REPEATED_RUNS_MAX);
        let positions = (0..count).map(|index| evenly_spread(index, count, stored_rows));
        let row = |position: u64| {
            stored[(position / partitioning.rows_per_part) as usize].start + position % partitioning.rows_per_part
        };
        let mut samples = Vec::new();
        for row in positions.map(row) {
            samples.extend(self.part_of(row)?.map(|_| row));
        }
        Ok(samples)
    }

    fn part_of(&self, row: u64) -> Result<Option<Part>, CliError> {
        Ok(self.folder.read_part(&self.manifest, self.manifest.partitioning.part_of(row))?.ok())
    }

    fn stored_row(&self, row: u64) -> Result<Rows, CliError> {
        let number = self.manifest.partitioning.part_of(row);
        let first = self.manifest.partitioning.rows_of(number).start;
        let columns: Vec<usize> = (0..self.manifest.columns.len()).collect();
        let read = |part: Part| {
            let mut rows = part.read(&self.manifest, first, &columns).ok()?;
            rows.values((row - first) as usize).and_then(|_| rows.next(1)).ok()
        };
        let unreadable = || CliError::Input(format!("{}: cannot read the file", self.folder.part_path(number).to_text()));
        self.part_of(row)?.and_then(read).ok_or_else(unreadable)
    }

    /// Repeats the run of a row, and returns the indices of the metrics that differ from the stored row.
    ///
    /// # Errors
    /// If the run itself or its verdict differs.
    fn changed_columns(&self, sweep: &Sweep, row: u64) -> Result<Vec<usize>, CliError> {
        let stored = self.stored_row(row)?;
        let change = match sweep.run_rows(row..row + 1) {
            Err((_, failure)) => format!("fails ({failure})"),
            Ok(repeated) if repeated.digests != stored.digests => "has another digest".to_string(),
            Ok(repeated) if repeated.verdicts != stored.verdicts => "has another verdict".to_string(),
            Ok(repeated) => {
                return Ok((0..stored.values.len())
                    .filter(|column| repeated.values[*column] != stored.values[*column])
                    .collect());
            }
        };
        let (point, seed) = self.manifest.point_and_seed(row);
        let settings: String =
            super::varied_set_args(&self.manifest, point).iter().map(|setting| format!(", {setting}")).collect();
        if let Some(code) = self.outside_code {
            let path = self.folder.path.to_text();
            return Err(CliError::Input(format!(
                "cannot continue {path}: a stored run (seed {seed}{settings}) now {change}, so {code} has changed, has another \
                 environment, or does not repeat; choose another folder with --out"
            )));
        }
        let cause = "quorate, the scenario or a file that it refers to has changed";
        Err(self.refusal(&format!("a stored run (seed {seed}{settings}) now {change}, so {cause}")))
    }

    fn refusal(&self, reason: &str) -> CliError {
        let path = self.folder.path.to_text();
        CliError::Input(format!(
            "cannot continue {path}, which quorate {} began: {reason}\n\
             finish it with that build, or choose another folder with --out; to read a complete sweep: {} merge {}",
            self.build,
            program(),
            shell_quoted(&path)
        ))
    }
}

/// The plan of each point, from the folder's copy of the scenario.
fn plans_of_copy(loader: &Loader, folder: &Folder, stored: &Manifest, sweep: &Sweep) -> Option<Vec<Plan>> {
    // The stored path may no longer lead to the files that the scenario refers to.
    let stored = Manifest { file: sweep.manifest.file.clone(), ..stored.clone() };
    let copy = folder.sources().ok()?.map(|sources| StoredScenario::new(&folder.path, sources, &stored.quorate));
    (0..stored.points()).map(|point| scenario_copy::plan(loader, folder, copy.as_ref(), &stored, point).ok()).collect()
}

/// Whether the plans are equal apart from their seeds, their summaries, the places of their files and the `ignored` keys.
fn are_equal(copies: &[Plan], plans: &[Plan], ignored: &[&str]) -> bool {
    let content = |plan: &Plan| {
        let mut scenario = plan.to_json();
        forget_places(&mut scenario);
        ["seed", "summary"].iter().chain(ignored).for_each(|key| scenario[*key] = serde_json::Value::Null);
        (scenario, plan.relative_bounds.clone())
    };
    copies.iter().map(content).eq(plans.iter().map(content))
}
