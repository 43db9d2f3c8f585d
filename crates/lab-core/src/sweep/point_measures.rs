//! Estimates measures over the stored runs of one point.

use super::stored_rows::{RowCursor, StoredBlock};
use super::{Manifest, PointVerdict};
use quorate_run::estimate::columns::SpillFile;
use quorate_run::estimate::{Estimate, Measure};
use quorate_run::judge::RunSet;
use quorate_run::value::RunRow;
use quorate_scenario::expect::{Statistic, VerdictStatus};

use std::io;

/// A pseudo-metric: 1 for a run that failed, and otherwise 0.
pub(crate) const FAILED: &str = "failed";

/// What to measure at one point.
pub struct PointMeasures {
    pub(crate) point: u64,
    pub measures: Vec<Measure>,
    /// The values of the varied keys, which a formula reads like metrics.
    pub(crate) keys: Vec<(&'static str, Option<f64>)>,
}

/// Takes the rows of one point in order, in bounded memory.
pub struct PointEstimator {
    runs: RunSet<'static>,
    cursor: RowCursor,
    measure_count: usize,
}

impl PointMeasures {
    /// The metrics that some run of the point has qualified, or that may be biased. `None` if there are none.
    pub fn qualified_in(manifest: &Manifest, verdict: &PointVerdict) -> Option<PointMeasures> {
        let is_named = |name: &str| verdict.qualified_metrics.contains(name) || verdict.shifted_metrics.contains(name);
        let columns = manifest.columns.iter().filter(|column| is_named(&column.name));
        let measures = Vec::from_iter(columns.map(|column| Measure::of_metric(Statistic::Mean, &column.metric())));
        (!measures.is_empty()).then_some(PointMeasures { point: verdict.point, measures, keys: Vec::new() })
    }

    pub fn point(&self) -> u64 {
        self.point
    }

    /// The indices of the columns that any of these read.
    pub fn columns(manifest: &Manifest, all: impl Iterator<Item = PointMeasures>) -> Vec<usize> {
        let mut distinct: Vec<Measure> = Vec::new();
        for measure in all.flat_map(|point| point.measures) {
            if distinct.iter().all(|known| known.inputs != measure.inputs || known.aggregate != measure.aggregate) {
                distinct.push(measure);
            }
        }
        (0..manifest.columns.len())
            .filter(|index| distinct.iter().any(|measure| measure.needs(&manifest.columns[*index].name)))
            .collect()
    }

    /// Keeps about `memory_bytes` of values in memory, and writes the rest to `file`.
    pub fn into_estimator(self, manifest: &Manifest, memory_bytes: usize, file: impl SpillFile + 'static) -> PointEstimator {
        let (mut runs, measure_count) = (RunSet::new(&[], memory_bytes, Box::new(file)), self.measures.len());
        self.measures.into_iter().for_each(|measure| runs.add_measure(measure));
        let mut cursor = RowCursor::new(manifest, self.point, |name| runs.needs(name));
        let keys = self.keys.into_iter().filter(|(name, _)| runs.needs(name));
        cursor.run.metrics = runs.needs(FAILED).then_some((FAILED, None)).into_iter().chain(keys).collect();
        PointEstimator { runs, cursor, measure_count }
    }
}

impl PointEstimator {
    /// `inspect` also gets each run.
    pub fn add_block(&mut self, block: StoredBlock<'_>, mut inspect: impl FnMut(&RunRow)) -> io::Result<()> {
        self.cursor.visit(block, |run, _| {
            if let Some((FAILED, failed)) = run.metrics.first_mut() {
                *failed = Some(f64::from(run.verdict == VerdictStatus::Failed));
            }
            inspect(run);
            self.runs.add_run(run)
        })
    }

    pub fn values(&self) -> io::Result<Vec<Estimate>> {
        (0..self.measure_count).map(|index| self.runs.estimate(index)).collect()
    }

    /// Completes the verdict of [`PointMeasures::qualified_in`].
    pub fn add_distributions_to(&self, verdict: &mut PointVerdict) -> io::Result<()> {
        verdict.distributions = self.runs.distributions()?;
        verdict.distributions.retain(|distribution| {
            let is_qualified = verdict.qualified_metrics.contains(distribution.name.as_str());
            distribution.is_biased() || is_qualified && !distribution.remark().is_empty()
        });
        Ok(())
    }
}
