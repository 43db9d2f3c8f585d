//! Chooses the columns of a sweep's table, and reads their values at each point.

use super::measure::{Read, SweepMeasure, from_summaries};
use super::point_table::PointTable;
use super::shown::{Shown, comparison};
use super::source::SweepSource;
use super::values::Values;
use crate::expect::Expectation;
use crate::measure::Estimate;
use crate::metrics::LOAD_OPERATIONS_MIN;
use crate::sweep::{Manifest, PointSummary, PointVerdict};
use quorate_engine::collections::CompactSort;

/// More columns with intervals rarely fit beside each other.
const DEFAULT_COLUMNS_MAX: usize = 3;
/// The default measures under load, and otherwise. The sweeps of earlier releases have no measurement window.
const CLIENT_MEASURES: &[&str] = &["ops.goodput", "window.latency_p50", "window.latency_p99", "op.latency_p50", "op.latency_p99"];
const REPLICA_MEASURES: &[&str] = &["convergence.time", "messages.total", "bytes.total"];

/// The plan of a sweep's table.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepTable {
    manifest: Manifest,
    /// Empty if the results decide.
    chosen: Vec<Shown>,
    expectations: Vec<Expectation>,
    /// See [`SweepSource::probes`].
    pub(crate) probes: Vec<Expectation>,
}

impl SweepTable {
    /// Each of `columns` is a list of measures and expectations, with commas.
    ///
    /// # Errors
    /// Fails if a metric or expectation does not exist.
    pub fn new(manifest: &Manifest, columns: &[String], expectations: &[Expectation]) -> Result<SweepTable, String> {
        SweepTable::with_source(SweepSource::without_plans(manifest, expectations), columns)
    }

    pub(crate) fn with_source(source: SweepSource<'_>, columns: &[String]) -> Result<SweepTable, String> {
        let lists = columns.iter().map(|text| source.parse_list("--columns", text));
        let chosen = lists.collect::<Result<Vec<_>, String>>()?.concat();
        let probes = source.probes(chosen.iter());
        Ok(SweepTable { manifest: source.manifest.clone(), chosen, expectations: source.expectations.to_vec(), probes })
    }

    /// Formats the table, which needs the package `booktabs`. `verdicts` are those on all points, or empty if they are unknown.
    /// `read` summarises a measure at all points.
    ///
    /// # Errors
    /// The first error of `read`.
    pub fn to_latex<E>(
        &self,
        verdicts: &[PointVerdict],
        read: impl FnMut(&SweepMeasure) -> Result<Vec<PointSummary>, E>,
    ) -> Result<String, E> {
        self.measure(verdicts, &mut from_summaries(read)).map(|table| table.to_latex())
    }

    pub(crate) fn measure<E>(&self, verdicts: &[PointVerdict], read: Read<'_, E>) -> Result<PointTable, E> {
        let (manifest, is_default) = (self.manifest.clone(), self.chosen.is_empty());
        let candidates = if is_default { self.default_measures(read)? } else { self.chosen.clone() };
        let values = Values::read(&manifest, &Vec::from_iter(&candidates), manifest.points() as usize, verdicts, read)?;
        let Values { estimates, overloaded, mut unanswered, refused } = values;
        let mut measures: Vec<(Shown, Vec<Estimate>)> = candidates.into_iter().zip(estimates).collect();
        if is_default {
            measures.retain(|(_, estimates)| estimates.iter().any(|estimate| estimate.released.value.is_some()));
            measures.truncate(DEFAULT_COLUMNS_MAX);
        }
        if measures.iter().all(|(shown, _)| shown.latency_metric().is_none()) {
            unanswered.clear();
        }
        Ok(PointTable { manifest, measures, is_default, verdicts: verdicts.to_vec(), overloaded, unanswered, refused })
    }

    /// The values that the scenario's expectations bound, then the usual measures, which keep their order even if they are expected.
    fn default_measures<E>(&self, read: Read<'_, E>) -> Result<Vec<Shown>, E> {
        let answered = read(&Vec::from_iter(&SweepMeasure::of_column(&self.manifest, "ops.ok")))?;
        let has_load = answered.iter().flatten().any(|ok| ok.released.value >= Some(LOAD_OPERATIONS_MIN));
        let usual = if has_load { CLIENT_MEASURES } else { REPLICA_MEASURES };
        let usual: Vec<Shown> =
            usual.iter().filter_map(|text| SweepSource::without_plans(&self.manifest, &[]).parse("", text).ok()).collect();
        let bounded = self.expectations.iter().filter(|expectation| comparison(expectation).is_some());
        let mut measures: Vec<Shown> = Vec::new();
        for shown in bounded.map(|expectation| Shown::of_subject(&self.manifest, expectation)).chain(usual.clone()) {
            if measures.iter().all(|listed| listed.label() != shown.label()) {
                measures.push(shown);
            }
        }
        let leading = measures.len().min(DEFAULT_COLUMNS_MAX);
        measures[..leading].compact_sort_by_key(|shown| usual.iter().position(|other| other.label() == shown.label()));
        Ok(measures)
    }
}
