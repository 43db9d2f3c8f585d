//! Stores the results of consecutive seeds by column, until they are summarised. Exact quantiles need every value, but most
//! metrics and verdicts are the same in all runs, and those are stored only once.

use super::multi_run::{NumberedRun, summarise_runs};
use super::{MultiRunReport, SeedResult};
use crate::expect::{RunResults, StoppingRule};
use crate::plan::Plan;
use crate::statistics::Latencies;
use quorate_check::Verdict;
use quorate_engine::outcome::Digest;
use std::borrow::Cow;
use std::sync::Arc;

/// How many of the most recently stored verdict lists to search for a duplicate before storing a new list.
const DEDUP_WINDOW: usize = 16;

/// The results of consecutive seeds of one plan.
#[derive(Debug, Default)]
pub struct ResultColumns {
    first_seed: u64,
    digests: Vec<Digest>,
    metrics: Vec<(&'static str, Column)>,
    /// Filtered message counts, such as `messages(kind = append)`.
    slices: Vec<(Arc<str>, Column)>,
    /// The verdicts on all checks of a run. Runs with equal verdicts share a list.
    check_lists: Vec<Vec<(&'static str, Verdict)>>,
    /// For each run, the index of its verdicts in `check_lists`.
    check_list_indices: Vec<usize>,
    latencies: Vec<Latencies>,
}

/// The values of one metric. NaN stands for a missing value; no metric is ever NaN.
#[derive(Debug)]
enum Column {
    Constant(f64),
    Varying(Vec<f64>),
}

impl Column {
    fn new(value: Option<f64>) -> Column {
        Column::Constant(value.unwrap_or(f64::NAN))
    }

    /// Appends a value to a column of `length` values.
    fn push(&mut self, length: usize, value: Option<f64>) {
        let value = value.unwrap_or(f64::NAN);
        match self {
            Column::Constant(constant) if constant.to_bits() == value.to_bits() => {}
            Column::Constant(constant) => {
                *self = Column::Varying(std::iter::repeat_n(*constant, length).chain([value]).collect())
            }
            Column::Varying(values) => values.push(value),
        }
    }

    fn get(&self, index: usize) -> Option<f64> {
        let value = match self {
            Column::Constant(constant) => *constant,
            Column::Varying(values) => values[index],
        };
        (!value.is_nan()).then_some(value)
    }
}

impl ResultColumns {
    /// Adds the result of the next seed.
    ///
    /// # Panics
    /// If the seed does not follow the previous one.
    pub fn push(&mut self, run: SeedResult) {
        let length = self.digests.len();
        if length == 0 {
            self.first_seed = run.seed;
            self.metrics = run.metrics.iter().map(|(name, value)| (*name, Column::new(*value))).collect();
            self.slices = run.slices.iter().map(|(name, value)| (name.clone(), Column::new(*value))).collect();
        }
        assert_eq!(run.seed, self.first_seed + length as u64, "the seeds must be consecutive");
        self.digests.push(run.digest);
        self.metrics.iter_mut().zip(run.metrics).for_each(|((_, column), (_, value))| column.push(length, value));
        self.slices.iter_mut().zip(run.slices).for_each(|((_, column), (_, value))| column.push(length, value));
        let list_count = self.check_lists.len();
        let duplicate_index = (0..list_count).rev().take(DEDUP_WINDOW).find(|index| self.check_lists[*index] == run.checks);
        if duplicate_index.is_none() {
            self.check_lists.push(run.checks);
        }
        self.check_list_indices.push(duplicate_index.unwrap_or(list_count));
        self.latencies.push(run.latencies);
    }

    /// Gives the same report as [`super::summarise`].
    ///
    /// # Panics
    /// If there are no results.
    pub fn summarise<'p>(&self, plan: &'p Plan, rule: StoppingRule) -> MultiRunReport<'p> {
        let rows: Vec<Row<'_>> = (0..self.digests.len()).map(|index| Row { columns: self, index }).collect();
        summarise_runs(plan, &rows, rule)
    }
}

/// The result of one seed within the columns.
struct Row<'c> {
    columns: &'c ResultColumns,
    index: usize,
}

impl RunResults for Row<'_> {
    fn metric(&self, name: &str) -> Option<f64> {
        let ResultColumns { metrics, slices, .. } = self.columns;
        let metric = metrics.iter().find(|(metric, _)| *metric == name).map(|(_, column)| column);
        metric.or_else(|| slices.iter().find(|(slice, _)| **slice == *name).map(|(_, column)| column))?.get(self.index)
    }

    fn check(&self, name: &str) -> Option<&Verdict> {
        self.checks().iter().find(|(check, _)| *check == name).map(|(_, verdict)| verdict)
    }

    fn latencies(&self) -> Cow<'_, Latencies> {
        Cow::Borrowed(self.stored_latencies())
    }
}

impl NumberedRun for Row<'_> {
    fn seed(&self) -> u64 {
        self.columns.first_seed + self.index as u64
    }

    fn digest(&self) -> Digest {
        self.columns.digests[self.index]
    }

    fn checks(&self) -> &[(&'static str, Verdict)] {
        &self.columns.check_lists[self.columns.check_list_indices[self.index]]
    }

    fn metric_at(&self, index: usize) -> Option<f64> {
        self.columns.metrics[index].1.get(self.index)
    }

    fn slice_at(&self, index: usize) -> Option<f64> {
        self.columns.slices[index].1.get(self.index)
    }

    fn stored_latencies(&self) -> &Latencies {
        &self.columns.latencies[self.index]
    }
}
