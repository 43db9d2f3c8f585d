//! Chooses the columns of a sweep's table, and reads their values at each point.

use super::measure::{Read, SweepMeasure, overloaded_points, refused_points, totals, unanswered_points};
use super::point_table::PointTable;
use super::shown::{Shown, Values, comparison};
use super::source::SweepSource;
use crate::expect::Expectation;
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
        self.measure(verdicts, read).map(|table| table.to_latex())
    }

    pub(crate) fn measure<E>(
        &self,
        verdicts: &[PointVerdict],
        mut read: impl FnMut(&SweepMeasure) -> Result<Vec<PointSummary>, E>,
    ) -> Result<PointTable, E> {
        let manifest = &self.manifest;
        let count = manifest.points() as usize;
        let is_default = self.chosen.is_empty();
        let mut measures: Vec<(Shown, Values)> = Vec::new();
        for shown in if is_default { self.default_measures(&mut read)? } else { self.chosen.clone() } {
            let values = shown.values(count, manifest, verdicts, &mut read)?;
            if !is_default || (measures.len() < DEFAULT_COLUMNS_MAX && values.estimates.iter().any(Option::is_some)) {
                measures.push((shown, values));
            }
        }
        let unanswered = match measures.iter().find_map(|(shown, _)| shown.latency_metric()) {
            Some(metric) => unanswered_points(manifest, metric, &mut read)?,
            None => Vec::new(),
        };
        let overloaded = overloaded_points(manifest, &mut read)?;
        let refused = refused_points(manifest, &mut read)?;
        Ok(PointTable {
            manifest: manifest.clone(),
            measures,
            is_default,
            verdicts: verdicts.to_vec(),
            overloaded,
            unanswered,
            refused,
        })
    }

    /// The values that the scenario's expectations bound, then the usual measures, which keep their order even if they are expected.
    fn default_measures<E>(&self, read: Read<'_, E>) -> Result<Vec<Shown>, E> {
        let has_load =
            totals(&self.manifest, "ops.ok", read)?.iter().any(|ok| *ok >= LOAD_OPERATIONS_MIN * self.manifest.seeds as f64);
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
