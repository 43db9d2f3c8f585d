//! Summarises the runs of each sweep point (combination of parameter values) in bounded memory. Exact quantiles take several
//! passes over the rows if a point has too many runs to buffer.

use super::column_totals::{ColumnTotals, Ranks};
use super::{Cells, Manifest, Rows};
use quorate_engine::collections::ChunkMap;
use quorate_run::value::{Overloaded, Unanswered};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::statistics::{Interval, LatencyScope, MeanMethod, Quantile};

const QUANTILES: [Quantile; 3] = [Quantile::P50, Quantile::P90, Quantile::P99];
pub(super) const LEVEL: f64 = 0.95;
/// Points with at most this many runs are kept in memory, so that a single pass is enough.
const BUFFERED_RUNS_MAX: u64 = 1 << 15;

/// The verdict counts and metric statistics of all runs at one point.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct PointSummary {
    pub point: u64,
    pub runs: u64,
    pub failed: u64,
    pub undecided: u64,
    pub first_failed_seed: Option<u64>,
    /// The summary of each column; `None` if no run has a value.
    pub metrics: Vec<Option<MetricSummary>>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct MetricSummary {
    /// Number of runs with a value.
    pub values: u64,
    pub mean: f64,
    /// The confidence interval of the mean.
    pub interval: Interval,
    /// The method of `interval`; `None` for a single value or an infinite mean.
    pub method: Option<MeanMethod>,
    /// The sample standard deviation; `None` for a single value or if a value is infinite.
    pub stddev: Option<f64>,
    pub min: f64,
    pub max: f64,
    /// The median, the 90th and the 99th percentile by nearest rank, with their confidence intervals.
    pub quantiles: [(f64, Interval); 3],
}

/// Summarises the rows of one point at a time. Reusing a summariser for the next point keeps its cache of ranks.
#[derive(Clone, Debug)]
pub struct PointSummariser {
    summary: PointSummary,
    columns: Vec<ColumnTotals>,
    /// Whether the values of the point are kept in memory.
    should_buffer: bool,
    is_first_pass: bool,

    /// Cache of the quantile ranks by sample size. Computing them is slow, and most points have the same sample size.
    ranks: ChunkMap<u64, [Ranks; 3]>,
}

impl PointSummariser {
    pub fn new(manifest: &Manifest, point: u64) -> PointSummariser {
        PointSummariser {
            summary: PointSummary { point, ..PointSummary::default() },
            columns: manifest.columns.iter().map(ColumnTotals::new).collect(),
            should_buffer: manifest.seeds <= BUFFERED_RUNS_MAX,
            is_first_pass: true,

            ranks: ChunkMap::new(),
        }
    }

    /// Resets the summariser for another point.
    pub fn start_point(&mut self, manifest: &Manifest, point: u64) {
        let ranks = std::mem::take(&mut self.ranks);
        *self = PointSummariser { ranks, ..PointSummariser::new(manifest, point) };
    }

    /// Adds a block of the point's rows during the first pass. Blocks must be added in row order.
    pub fn add_rows(&mut self, manifest: &Manifest, rows: &Rows) {
        for (index, verdict) in rows.verdicts.iter().enumerate() {
            let (_, seed) = manifest.point_and_seed(rows.first + index as u64);
            self.summary.add_run(seed, *verdict);
        }
        for (totals, column) in self.columns.iter_mut().zip(&rows.values) {
            totals.add_block(column, self.should_buffer);
        }
    }

    /// Adds rows during a later pass. `values[i]` holds the values of the column with index `columns[i]`.
    pub fn add_columns(&mut self, values: &[Cells], columns: &[usize]) {
        for (index, column) in columns.iter().zip(values) {
            self.columns[*index].add_in_later_pass(column);
        }
    }

    /// Ends a pass over the point's rows. Returns the indices of the columns that need another pass. The list is empty once the
    /// summary is complete.
    pub fn end_pass(&mut self) -> Vec<usize> {
        for totals in self.columns.iter_mut().filter(|totals| !totals.is_empty()) {
            if self.is_first_pass {
                let new_ranks = |count: &u64| QUANTILES.map(|quantile| Ranks::of(quantile, *count));
                totals.finish_first_pass(self.ranks.entry(totals.count).or_insert_with_key(new_ranks), self.should_buffer);
            } else {
                totals.end_pass();
            }
        }
        self.is_first_pass = false;
        (0..self.columns.len()).filter(|index| self.columns[*index].needs_pass()).collect()
    }

    /// Returns the summary of the point. Call this only after the last pass.
    pub fn finish(&mut self) -> PointSummary {
        let summarise = |totals: &ColumnTotals| (!totals.is_empty()).then(|| totals.summarise(&self.ranks[&totals.count]));
        PointSummary { metrics: self.columns.iter().map(summarise).collect(), ..self.summary.clone() }
    }
}

impl PointSummary {
    fn add_run(&mut self, seed: u64, verdict: VerdictStatus) {
        self.runs += 1;
        match verdict {
            VerdictStatus::Held => {}
            VerdictStatus::Undecided => self.undecided += 1,
            VerdictStatus::Failed => {
                self.failed += 1;
                self.first_failed_seed.get_or_insert(seed);
            }
        }
    }
}

impl PointSummary {
    /// Pools the operations of the point. Returns `None` if the share is small.
    pub(crate) fn unanswered(&self, scope: LatencyScope, manifest: &Manifest) -> Option<Unanswered> {
        let total = |summary: &MetricSummary| summary.mean * summary.values as f64;
        Unanswered::in_scope(scope, |name| self.metric_named(name, manifest).map_or(0.0, total))
    }

    /// Returns `None` unless the point is overloaded as a whole. The sweeps of earlier releases lack that metric.
    pub(crate) fn overloaded(&self, manifest: &Manifest) -> Option<Overloaded> {
        let summary = self.metric_named(Overloaded::METRIC, manifest)?;
        Overloaded::from_mean(summary.mean, summary.values).filter(|overloaded| overloaded.is_typical())
    }

    fn metric_named(&self, name: &str, manifest: &Manifest) -> Option<&MetricSummary> {
        self.metrics[manifest.columns.iter().position(|column| column.name == name)?].as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::outcome::Digest;
    use quorate_engine::random::mix;
    use quorate_scenario::metrics::Unit;
    use quorate_scenario::statistics::{Summary, Support, quantile_interval, sorted, standard_error};

    /// Summarises the second of two points in blocks of 1,000 rows, and returns the number of passes.
    fn summarise(values: &[Option<f64>]) -> (PointSummary, u32) {
        let manifest = Manifest::example(&["nodes=3,5"], values.len() as u64, 10, &[Unit::Seconds]);
        let mut summariser = PointSummariser::new(&manifest, 0);
        summariser.start_point(&manifest, 1);
        let (mut passes, mut pending_columns) = (0, Vec::new());
        loop {
            let mut first = manifest.rows_of(1).start;
            for block in values.chunks(1_000) {
                let verdicts = (0..block.len()).map(|index| match (first + index as u64) % 100 {
                    7 => VerdictStatus::Failed,
                    8 | 9 => VerdictStatus::Undecided,
                    _ => VerdictStatus::Held,
                });
                let rows = Rows {
                    first,
                    digests: vec![Digest(0); block.len()],
                    verdicts: verdicts.collect(),
                    values: vec![block.iter().copied().collect()],
                };
                match pending_columns.as_slice() {
                    [] => summariser.add_rows(&manifest, &rows),
                    columns => summariser.add_columns(&rows.values, columns),
                }
                first += block.len() as u64;
            }
            passes += 1;
            pending_columns = summariser.end_pass();
            if pending_columns.is_empty() {
                return (summariser.finish(), passes);
            }
        }
    }

    #[test]
    fn summaries_equal_those_of_all_values_in_memory() {
        for (count, passes_max) in
            [(1, 1), (2, 1), (100, 1), (3_000, 1), (BUFFERED_RUNS_MAX, 1), (BUFFERED_RUNS_MAX + 1, 3), (200_000, 3)]
        {
            let values: Vec<Option<f64>> =
                (0..count).map(|index| (index % 5 > 0 || count < 3).then(|| (mix(index, 9) >> 11) as f64 / 1e12)).collect();
            let (summary, passes) = summarise(&values);
            assert!(passes <= passes_max, "{count}: {passes} passes");
            let present: Vec<f64> = values.iter().copied().flatten().collect();
            let (expected, ordered) = (Summary::of(&present, Support::NonNegative).unwrap(), sorted(&present));
            let metric = summary.metrics[0].clone().unwrap();
            assert_eq!((summary.runs, metric.values), (count, expected.count));
            assert_eq!((metric.mean, metric.min, metric.max), (expected.mean, expected.min, expected.max), "{count}");
            assert_eq!(metric.quantiles.map(|quantile| quantile.0), [expected.p50, expected.p90, expected.p99], "{count}");
            let intervals = QUANTILES.map(|quantile| quantile_interval(&ordered, quantile, 0.95));
            assert_eq!(metric.quantiles.map(|quantile| quantile.1), intervals);
            let stddev = standard_error(&present).map(|stddev| stddev * (present.len() as f64).sqrt());
            assert_eq!(metric.stddev.is_some(), stddev.is_some());
            let near = |one: f64, other: f64| one == other || (one - other).abs() <= 1e-12 * one.abs();
            assert!(near(metric.stddev.unwrap_or(0.0), stddev.unwrap_or(0.0)), "{count}");
            assert!(near(metric.interval.low, expected.ci95.low) && near(metric.interval.high, expected.ci95.high), "{count}");
        }
    }

    #[test]
    fn verdicts_are_counted_once_despite_several_passes() {
        let (summary, passes) = summarise(&vec![Some(1.5); 50_000]);
        assert_eq!((summary.failed, summary.undecided, summary.first_failed_seed), (500, 1_000, Some(17)));
        assert_eq!(passes, 1, "few distinct values need only one pass");
        let counts: Vec<_> = (0..50_000).map(|index| Some((index % 200) as f64)).collect();
        assert_eq!(summarise(&counts).1, 1);
        let metric = summary.metrics[0].clone().unwrap();
        assert_eq!((metric.mean, metric.stddev, metric.interval.high), (1.5, Some(0.0), f64::INFINITY));
        assert_eq!(summarise(&[None; 20]).0.metrics, [None]);
        let infinite = summarise(&[Some(1.0), Some(f64::INFINITY), None]).0.metrics[0].clone().unwrap();
        assert_eq!((infinite.mean, infinite.stddev, infinite.interval), (f64::INFINITY, None, Interval::UNBOUNDED));
        assert_eq!((infinite.quantiles[0].0, infinite.max), (1.0, f64::INFINITY));
    }
}
