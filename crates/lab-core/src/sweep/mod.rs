//! A sweep runs one scenario over a grid of parameter values and many seeds, and produces one row per run in a fixed order.
//! `grid` defines the points (combinations of values), `manifest` maps rows to runs, and `partitioning` splits the rows into
//! parts (one file each) and assigns the parts to shards (one process each). `columns`, `cells` and `rows` hold the results and
//! their digest; `summary` and `print` summarise them. `judge` gives each point its verdict, from the rows and their `evidence`.
//! `failures` groups the runs that did not hold. `range` and `quantities` handle varied values that are numbers.
//! This module uses no files or threads.

mod cells;
pub(crate) mod checks;
mod column_totals;
pub mod columns;
mod dictionary;
mod evidence;
mod failure_kind;
mod failures;
mod grid;
mod judge;
mod manifest;
mod partitioning;
pub mod point_measures;
pub mod print;
mod quantities;
mod range;
mod rows;
mod shared_runs;
mod stored_checks;
mod stored_notes;
pub mod stored_rows;
pub(crate) mod summary;
pub mod verdicts;

pub use cells::{Cell, Cells};
pub use columns::Column;
pub use dictionary::Dictionary;
pub use evidence::Evidence;
pub use failures::{FailureGroup, FailureGroups};
pub use grid::{Axis, grid, settings};
pub(crate) use grid::{parse_number, value_indices};
pub use judge::{PointJudge, PointVerdict, rows_agree};
pub use manifest::{FORMAT, Manifest, ManifestError};
pub use partitioning::{Partitioning, Shard, format_ranges};
pub use print::{point_verdicts_html, to_markdown, verdicts_html};
pub use quantities::QuantityColumn;
pub use rows::{RowDigest, Rows};
pub use summary::{MetricSummary, PointSummariser, PointSummary};
pub(crate) use verdicts::not_applied_note;
pub use verdicts::{count_verdicts, missing_evidence_note, verdicts_to_csv, verdicts_to_text};

use quorate_engine::outcome::Digest;
use quorate_engine::wire::Wire;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{PhaseProbe, RunFailure, RunReport, simulate};
use quorate_run::stored::notes::presumed_notes;
use quorate_run::value::RunRow;
use quorate_scenario::expect::Expectation;
use quorate_scenario::plan::Plan;
use quorate_scenario::plan::distribution::Distribution;
use shared_runs::SharedRuns;
use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;

/// A sweep that is ready to run.
#[derive(Clone, Debug)]
pub struct Sweep {
    pub manifest: Manifest,
    /// The plan of each point, in grid order.
    plans: Vec<Plan>,
    /// For each point, the indices of the columns that its runs fill, or [`NOT_STORED`].
    column_indices: Vec<Vec<usize>>,
    quantity_columns: Vec<QuantityColumn>,
    /// False if another column has its name, or if the parts that an earlier release began lack it.
    pub(crate) has_caveats_column: bool,
    shared_runs: SharedRuns,
    /// For each point, the runs of its first seeds, if they are known.
    earlier_runs: Vec<Vec<RunRow>>,
    observers: Vec<Arc<dyn RunObserver>>,
}

/// Sees each run that a sweep simulates, in any order.
pub trait RunObserver: Debug + Send + Sync {
    fn observe(&self, point: u64, run: &RunReport<'_>);
}

/// The column index of a metric that the rows do not have.
const NOT_STORED: usize = usize::MAX;

impl Sweep {
    /// Combines the plans of all points. `plans` has one entry per point of the grid, in grid order. `file` (the scenario's
    /// path) and `set` (the `--set` flags) are only for display. A sweep that is to be kept needs [`Sweep::with_sized_parts`].
    ///
    /// # Errors
    /// Fails if the seed range overflows, there are too many rows, or a varied key has the name of another column.
    pub fn new(
        file: &str,
        set: &[String],
        axes: Vec<Axis>,
        mut plans: Vec<Plan>,
        seeds: u64,
        first_seed: u64,
    ) -> Result<Sweep, String> {
        let point_count = plans.len() as u64;
        assert!(point_count > 0 && seeds > 0, "a sweep needs at least one point and one seed");
        if first_seed.checked_add(seeds - 1).is_none() {
            return Err(format!("--seeds {seeds} with first seed {first_seed} goes beyond the last seed, {}", u64::MAX));
        }
        let rows = point_count.checked_mul(seeds).filter(|rows| *rows <= Partitioning::ROWS_MAX);
        let Some(rows) = rows else {
            return Err(format!(
                "{point_count} points with {seeds} seeds each exceed the limit of {} runs",
                Partitioning::ROWS_MAX
            ));
        };
        // The first seed comes from the command line, so the seeds in the plans must not affect the plan hash.
        plans.iter_mut().for_each(|plan| plan.seed = first_seed);
        let (columns, column_indices) = columns::merge_columns(&plans);
        let is_column = |name: &str| columns::FIXED_COLUMNS.contains(&name) || columns.iter().any(|column| column.name == name);
        if let Some(axis) = axes.iter().find(|axis| is_column(&axis.key)) {
            return Err(format!("--vary {0}: the results already have a column named {0}", axis.key));
        }
        let has_caveats_column =
            !is_column(columns::CAVEATS_COLUMN) && axes.iter().all(|axis| axis.key != columns::CAVEATS_COLUMN);
        // The events of real programs say nothing about their cost, so their parts are as small as possible.
        let events_per_run = if is_slow(&plans) { u64::MAX } else { 0 };
        let quantity_columns = quantities::quantity_columns(&axes);
        let mut manifest = Manifest {
            quorate: env!("CARGO_PKG_VERSION").to_string(),
            plan: Digest(0),
            scenario: plans[0].name.clone(),
            file: file.to_string(),
            set: set.to_vec(),
            axes,
            seeds,
            first_seed,
            columns,
            partitioning: Partitioning::new(rows, events_per_run),
        };
        let hashes: Vec<u64> = plans.iter().map(|plan| identity(plan).to_string().wire_digest()).collect();
        manifest.plan = plan_hash(&manifest, &quantity_columns, &hashes);
        let shared_runs = SharedRuns::new(&manifest, &plans, &hashes);
        Ok(Sweep {
            manifest,
            plans,
            column_indices,
            quantity_columns,
            has_caveats_column,
            shared_runs,
            earlier_runs: Vec::new(),
            observers: Vec::new(),
        })
    }

    /// Limits the work that an interruption loses, by simulating one seed of the first and the last point. Counting events rather
    /// than time gives the same parts on every machine.
    #[must_use]
    pub fn with_sized_parts(mut self) -> Sweep {
        if !is_slow(&self.plans) {
            let events_of = |plan: Option<&Plan>| Some(simulate(plan?, self.manifest.first_seed).ok()?.events);
            let events_per_run = events_of(self.plans.first()).max(events_of(self.plans[1..].last()));
            self.manifest.partitioning = Partitioning::new(self.manifest.rows(), events_per_run.unwrap_or(0));
        }
        self
    }

    /// The sweep takes these runs as they are, instead of simulating them. Each point has those of its first seeds.
    #[must_use]
    pub fn with_earlier_runs(self, mut earlier_runs: Vec<Vec<RunRow>>) -> Sweep {
        assert_eq!(earlier_runs.len(), self.plans.len(), "each point has a list of runs");
        for (plan, runs) in self.plans.iter().zip(&mut earlier_runs) {
            PhaseProbe::adapt_earlier_rows(plan, runs, self.manifest.seeds);
        }
        Sweep { earlier_runs, ..self }
    }

    /// Adapts the sweep to a folder in which another build of quorate began the same runs. The rows then have only the metrics
    /// of `stored`, and only the quantity columns for whose names `has_column` is true.
    ///
    /// # Errors
    /// Fails if the grid or the seeds differ, or if the runs no longer have one of the stored metrics.
    pub fn continuing(mut self, stored: &Manifest, has_column: impl Fn(&str) -> bool) -> Result<Sweep, String> {
        let own = self.manifest;
        if !own.has_grid_of(stored) || (own.seeds, own.first_seed) != (stored.seeds, stored.first_seed) {
            return Err("it has another grid or other seeds".to_string());
        }
        if let Some(column) = stored.columns.iter().find(|column| !own.columns.contains(column)) {
            return Err(format!("its rows have the metric {}, which these runs lack", column.name));
        }
        let stored_index = |column| stored.columns.iter().position(|stored| stored == column).unwrap_or(NOT_STORED);
        let stored_indices: Vec<usize> = own.columns.iter().map(stored_index).collect();
        self.column_indices.iter_mut().flatten().for_each(|index| *index = stored_indices[*index]);
        self.quantity_columns.retain(|column| has_column(&column.name));
        self.has_caveats_column &= has_column(columns::CAVEATS_COLUMN);
        self.manifest = Manifest { file: own.file, set: own.set, ..stored.clone() };
        Ok(self)
    }

    /// Leaves the column with this index empty in all rows that are yet to run.
    ///
    /// # Errors
    /// Fails if an expectation needs the column.
    pub fn leave_empty(&mut self, column: usize) -> Result<(), String> {
        let name = &self.manifest.columns[column].name;
        let mut expected = self.plans.iter().flat_map(|plan| &plan.expectations).filter_map(Expectation::reading);
        if expected.any(|metric| metric.needs(name)) {
            return Err(format!("an expectation needs {name}"));
        }
        self.column_indices.iter_mut().flatten().filter(|index| **index == column).for_each(|index| *index = NOT_STORED);
        Ok(())
    }

    /// The columns that follow the metrics in a part.
    pub fn quantity_columns(&self) -> &[QuantityColumn] {
        &self.quantity_columns
    }

    /// The plan of each point, in grid order.
    pub fn plans(&self) -> &[Plan] {
        &self.plans
    }

    /// Makes the runs of a point measure these for its observers. That changes no row.
    pub fn set_distributions(&mut self, point: u64, distributions: Vec<Distribution>) {
        self.plans[point as usize].distributions = distributions;
    }

    pub fn add_observer(&mut self, observer: Arc<dyn RunObserver>) {
        self.observers.push(observer);
    }

    /// Runs the simulation for a row.
    ///
    /// # Errors
    /// Fails in the same cases as [`quorate_run::run::run_seed`].
    pub fn run(&self, row: u64) -> Result<RunRow, RunFailure> {
        let (point, seed) = self.manifest.point_and_seed(row);
        let seed_index = seed - self.manifest.first_seed;
        if let Some(run) = self.earlier_runs.get(point as usize).and_then(|runs| runs.get(seed_index as usize)) {
            return Ok(run.clone());
        }
        let probe = PhaseProbe::new(&self.plans[point as usize], seed_index, self.manifest.seeds);
        let observe = |run: &RunReport<'_>| self.observers.iter().for_each(|observer| observer.observe(point, run));
        self.shared_runs.get_or_run(point, seed_index, || probe.run_observed(seed, &WantedMetrics::All, &observe))
    }

    /// The runs behind some rows, which have all columns. `None` if the evidence is not theirs.
    pub fn stored_runs(&self, rows: &Rows, evidence: &Evidence) -> Option<Vec<RunRow>> {
        (0..rows.len()).map(|index| self.stored_run(rows, index, evidence)).collect()
    }

    /// The inverse of [`Sweep::run_rows_through`], for one of `rows`, which have all columns. A violation has the evidence of the
    /// first one of its kind.
    fn stored_run(&self, rows: &Rows, index: usize, evidence: &Evidence) -> Option<RunRow> {
        let row = rows.first + index as u64;
        let (point, seed) = self.manifest.point_and_seed(row);
        let (plan, checks) = (&self.plans[point as usize], evidence.checks(point, row)?);
        let mut values = self.column_indices[point as usize].iter().map(|column| rows.values.get(*column)?.value(index));
        Some(RunRow {
            seed,
            digest: rows.digests[index],
            verdict: rows.verdicts[index],
            checks: checks.clone(),
            notes: evidence.notes(point, row).unwrap_or_else(|| presumed_notes(Some(plan))),
            metrics: quorate_scenario::metrics::for_protocol(plan.protocol.0)
                .map(|metric| metric.name)
                .zip(&mut values)
                .collect(),
            slices: plan.slices.iter().map(|slice| slice.name.clone()).zip(values).collect(),
            latencies: evidence.latencies(point, row).filter(|_| plan.pools_latencies()).cloned().unwrap_or_default(),
        })
    }

    /// Like [`Sweep::stored_runs`], with all that storing the runs again needs.
    pub fn whole_stored_runs(&self, rows: &Rows, evidence: &Evidence) -> Option<Vec<RunRow>> {
        let mut runs = self.stored_runs(rows, evidence)?;
        for (run, row) in runs.iter_mut().zip(rows.first..) {
            let (point, _) = self.manifest.point_and_seed(row);
            run.latencies = evidence.latencies(point, row).cloned().unwrap_or_default();
        }
        Some(runs)
    }

    /// The cells of the column of caveats, unless the parts lack it: for each point, the distinct ones and the index of each run's.
    pub fn caveat_cells<'e>(&self, evidence: &'e Evidence) -> Option<Vec<(Vec<String>, &'e [usize])>> {
        self.has_caveats_column.then(|| evidence.caveat_names().collect())
    }

    /// Runs a block of rows in order.
    ///
    /// # Errors
    /// Stops at the first row for which [`Sweep::run`] fails, and returns that row's number with the failure.
    pub fn run_rows(&self, range: Range<u64>) -> Result<Rows, (u64, RunFailure)> {
        self.run_rows_through(range, |row, result| result.map_err(|failure| (row, failure))).map(|(rows, _)| rows)
    }

    /// Like [`Sweep::run_rows`], but passes each row's result through `inspect`, and also returns what [`PointJudge`] needs.
    ///
    /// # Errors
    /// Stops at the first error of `inspect`.
    pub fn run_rows_through<E>(
        &self,
        range: Range<u64>,
        inspect: impl Fn(u64, Result<RunRow, RunFailure>) -> Result<RunRow, E>,
    ) -> Result<(Rows, Evidence), E> {
        let mut evidence = Evidence::default();
        let (count, width) = ((range.end - range.start) as usize, self.manifest.columns.len());
        let mut rows = Rows::empty(range.start, 0);
        rows.reserve(count);
        // Each run evicts the block from the L1 cache, so the cells are first stored by row, where they take few cache lines.
        // Columns that a run's protocol does not have stay empty.
        let mut table = vec![Cell::MISSING; count * width];
        for (index, row) in range.enumerate() {
            let result = inspect(row, self.run(row))?;
            let (point, _) = self.manifest.point_and_seed(row);
            let (cells, indices) = (&mut table[index * width..][..width], &self.column_indices[point as usize][..]);
            result.values().zip(indices).for_each(|(value, index)| {
                if let Some(cell) = cells.get_mut(*index) {
                    *cell = Cell::new(value);
                }
            });
            rows.digests.push(result.digest);
            rows.verdicts.push(result.verdict);
            evidence.add_run(point, row, &self.plans[point as usize], result);
        }
        rows.values = cells::transpose(&table, width);
        Ok((rows, evidence))
    }
}

fn is_slow(plans: &[Plan]) -> bool {
    plans.iter().any(|plan| plan.protocol.is_slow)
}

/// Hashes everything that determines the rows. The hash ignores the file's path and whether a value came from the file or from
/// `--set`.
fn plan_hash(manifest: &Manifest, quantity_columns: &[QuantityColumn], plan_hashes: &[u64]) -> Digest {
    let axes: Vec<(&str, &[String])> = manifest.axes.iter().map(|axis| (axis.key.as_str(), axis.values.as_slice())).collect();
    let metrics = manifest.columns.iter().map(|column| column.name.as_str());
    let columns: Vec<&str> = metrics.chain(quantity_columns.iter().map(|column| column.name.as_str())).collect();
    let grid =
        serde_json::json!({ "vary": axes, "seeds": manifest.seeds, "first_seed": manifest.first_seed, "columns": columns });
    rows::combine_hashes(std::iter::once(grid.to_string().wire_digest()).chain(plan_hashes.iter().copied()))
}

/// A class in Python counts with its checksum, and not with the way to its folder.
fn identity(plan: &Plan) -> serde_json::Value {
    let mut document = plan.to_json();
    if let Some(checksum) = plan.checksum_of_class() {
        document["protocol"][plan.protocol.name][quorate_harness::hosted::FOLDER] = checksum.into();
    }
    for bound in &plan.relative_bounds {
        document["expect"][&bound.name] = bound.text.clone().into();
    }
    document
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_run::run::{Verify, run_seed};
    use quorate_scenario::expect::VerdictStatus;
    use quorate_scenario::scenario::parse_with;
    use quorate_scenario::text::{Files, Override, Source};

    fn sweep(text: &str, vary: &str, set: &[(&str, &str)], seeds: u64, first: u64) -> Sweep {
        let source = Source { name: "x.toml".to_string(), bytes: text.as_bytes() };
        let axes = vec![Axis::parse(vary).unwrap()];
        let plan = |value: &String| {
            let change = |(key, value): (&str, &str)| Override { key: key.to_string(), value: value.to_string() };
            let overrides: Vec<_> = set.iter().copied().chain([(axes[0].key.as_str(), value.as_str())]).map(change).collect();
            parse_with(&quorate_protocols::registry::builtin(), &source, &overrides, &Files::default()).unwrap()
        };
        let plans = axes[0].values.iter().map(plan).collect();
        Sweep::new("x.toml", &[], axes, plans, seeds, first).unwrap().with_sized_parts()
    }

    const TEXT: &str = "schema = 1\nname = \"x\"\nseed = 4\nduration = \"1s\"\nnodes = 3\n[protocol.gossip]\nfanout = 1\n\
        [workload.updates]\nat = \"0s\"\nfrom = 0\n";

    #[test]
    fn the_plan_hash_changes_only_if_the_rows_do() {
        let hash =
            |text: &str, vary: &str, set: &[(&str, &str)], seeds, first| sweep(text, vary, set, seeds, first).manifest.plan;
        let plan = hash(TEXT, "nodes=3,4", &[], 5, 1);
        // Texts that differ only in the seed, comments or explicit defaults have the same hash.
        assert_eq!(hash(&TEXT.replace("seed = 4", "seed = 9"), "nodes=3,4", &[], 5, 1), plan);
        assert_eq!(hash(&format!("# a comment\n{TEXT}"), "nodes=3,4", &[("network.loss", "0")], 5, 1), plan);
        let others = [
            hash(TEXT, "nodes=4,3", &[], 5, 1),
            hash(TEXT, "nodes=3,5", &[], 5, 1),
            hash(TEXT, "nodes=3,4", &[], 6, 1),
            hash(TEXT, "nodes=3,4", &[], 5, 2),
            hash(TEXT, "nodes=3,4", &[("network.loss", "0.1")], 5, 1),
            hash(&TEXT.replace("1s", "2s"), "nodes=3,4", &[], 5, 1),
        ];
        assert!(!others.contains(&plan), "{others:?}");
    }

    #[test]
    fn a_row_holds_the_run_of_its_point_and_seed() {
        let sweep = sweep(TEXT, "nodes=3,4", &[], 5, 10);
        let rows = sweep.run_rows(3..8).unwrap();
        for (index, row) in (3..8).enumerate() {
            let result = sweep.run(row).unwrap();
            assert_eq!((result.seed, result.digest, result.verdict), (10 + row % 5, rows.digests[index], rows.verdicts[index]));
            let values = rows.values.iter().map(|column| column.clone().into_iter().nth(index).unwrap());
            assert!(values.eq(result.values()), "row {row}");
        }
        let index = sweep.manifest.columns.iter().position(|column| column.name == "messages.total").unwrap();
        let messages: Vec<f64> = rows.values[index].clone().into_iter().flatten().collect();
        // Each node sends to one other node per round, so more nodes send more messages.
        assert!(messages[2] > messages[1] && rows.len() == 5, "{messages:?}");
    }

    #[test]
    fn a_case_runs_once_if_the_varied_option_is_of_another() {
        let text = format!("{TEXT}[cases]\na = {{}}\nb.protocol = 'g-counter'");
        let source = Source { name: "x.toml".to_string(), bytes: text.as_bytes() };
        let axes = ["protocol.gossip.fanout=1,2", "case=a,b"].map(|axis| Axis::parse(axis).unwrap()).to_vec();
        let plan = |point| {
            let sets = settings(&axes, point).into_iter().map(|(key, value)| Override { key: key.into(), value: value.into() });
            parse_with(&quorate_protocols::registry::builtin(), &source, &Vec::from_iter(sets), &Files::default()).unwrap()
        };
        let sweep = Sweep::new("x.toml", &[], axes.clone(), (0..4).map(plan).collect(), 1, 1).unwrap();
        let runner_of =
            |point| sweep.shared_runs.get_or_run(point, 0, || Ok(RunRow { seed: point, ..RunRow::default() })).unwrap().seed;
        assert_eq!([0, 1, 2, 3].map(runner_of), [0, 1, 2, 1]);
    }

    #[test]
    fn columns_that_a_run_does_not_have_are_empty() {
        let mut sweep = sweep(TEXT, "nodes=3,4", &[], 2, 1);
        // Give one metric of the second point a column of its own, as if that point had another protocol.
        let added = sweep.manifest.columns.len();
        let moved = sweep.manifest.columns.iter().position(|column| column.name == "messages.total").unwrap();
        sweep.manifest.columns.push(sweep.manifest.columns[moved].clone());
        sweep.column_indices[1][moved] = added;
        let rows = sweep.run_rows(0..4).unwrap();
        let is_present = |column: usize| rows.values[column].clone().into_iter().map(|value| value.is_some()).collect::<Vec<_>>();
        assert_eq!([is_present(moved), is_present(added)], [[true, true, false, false], [false, false, true, true]]);
    }

    #[test]
    fn a_row_verdict_ignores_expectations_that_need_several_runs() {
        let verdict = |expected: &str| {
            let text = format!(
                "{TEXT}[expect]\nmost = \"rate(converges) >= 90%\"\nspread = \"stddev(convergence.time) <= 1s\"\n{expected}"
            );
            let sweep = sweep(&text, "nodes=3,4", &[], 5, 1);
            (run_seed(&sweep.plans[0], 1, Verify::IfExpected).unwrap().verdict, sweep.run(0).unwrap().verdict)
        };
        assert_eq!(verdict(""), (VerdictStatus::Held, VerdictStatus::Held));
        assert_eq!(verdict("none = \"messages.total <= 1\"\n"), (VerdictStatus::Failed, VerdictStatus::Failed));
    }
}
