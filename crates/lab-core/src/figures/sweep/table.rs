//! Chooses the columns of a sweep's table, and reads their values at each point.

use super::measure::{Read, SweepMeasure};
use super::point_table::{Column, PointTable};
use super::shown::{Shown, comparison};
use super::source::SweepSource;
use super::unlike;
use super::values::Values;
use crate::sweep::{Manifest, PointVerdict};
use quorate_engine::collections::CompactSort;
use quorate_run::estimate::Estimate;
use quorate_scenario::expect::Expectation;
use quorate_scenario::metrics::LOAD_OPERATIONS_MIN;
use quorate_scenario::metrics::headlines::{COST_MESSAGES, FAILOVER_LEADER, FAILOVER_TIME, IDLE_MESSAGES, PROPAGATION_P50};

/// More columns with intervals rarely fit beside each other.
const DEFAULT_COLUMNS_MAX: usize = 3;
/// The default measures under load, and otherwise. The sweeps of earlier releases have no measurement window.
const CLIENT_MEASURES: &[&str] = &["ops.goodput", "window.latency_p50", "window.latency_p99", "op.latency_p50", "op.latency_p99"];
const REPLICA_MEASURES: &[&str] = &["convergence.time", "messages.total", "bytes.total"];

/// The default columns that come first for people, and last in CSV and JSON. Of each group, the first with a value is shown.
const HEADLINE_COLUMNS: [&[&str]; 3] = [&[COST_MESSAGES, IDLE_MESSAGES], &[PROPAGATION_P50], &[FAILOVER_TIME, FAILOVER_LEADER]];

/// What coordination costs. People get these for a table of protocols, after the bounded values.
const PROTOCOL_COLUMNS: [&str; 5] = [COST_MESSAGES, "cost.syncs", "op.latency_p50", PROPAGATION_P50, FAILOVER_TIME];

/// The plan of a sweep's table.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepTable {
    manifest: Manifest,
    /// Empty if the results decide.
    chosen: Vec<Shown>,
    expectations: Vec<Expectation>,
    /// The expectations whose findings the verdicts must have, beyond those of the scenario.
    pub probes: Vec<Expectation>,
    /// What to say beside a cost.
    unlike_notes: Vec<String>,
    compares_protocols: bool,
    note_on_options: Option<String>,
}

impl SweepTable {
    /// Each of `columns` is a list of measures and expectations, with commas.
    ///
    /// # Errors
    /// Fails if a metric or expectation does not exist.
    pub fn new(source: SweepSource<'_>, columns: &[String]) -> Result<SweepTable, String> {
        let lists = columns.iter().map(|text| source.parse_list("--columns", text));
        let chosen = lists.collect::<Result<Vec<_>, String>>()?.concat();
        let probes = source.probes(chosen.iter());
        let mut unlike_notes =
            if chosen.is_empty() || chosen.iter().any(Shown::is_cost) { unlike::notes(source) } else { Vec::new() };
        if chosen.iter().any(Shown::has_bytes) {
            unlike_notes.extend(unlike::notes_on_bytes(source));
        }
        let protocols = unlike::protocols(source);
        Ok(SweepTable {
            compares_protocols: protocols.len() > 1,
            note_on_options: unlike::note_on_options(source.manifest, &protocols),
            manifest: source.manifest.clone(),
            chosen,
            expectations: source.expectations.to_vec(),
            probes,
            unlike_notes,
        })
    }

    /// `verdicts` are those on all points, or empty if they are unknown.
    ///
    /// # Errors
    /// The first error of `read`.
    pub fn measure<E>(&self, verdicts: &[PointVerdict], read: Read<'_, E>) -> Result<PointTable, E> {
        let (manifest, is_default) = (self.manifest.clone(), self.chosen.is_empty());
        let mut candidates = if is_default { self.default_measures(read)? } else { self.chosen.clone() };
        let leading_count = candidates.len();
        let of_protocols = PROTOCOL_COLUMNS.iter().filter(|_| self.compares_protocols);
        let headlines = HEADLINE_COLUMNS.iter().copied().flatten().chain(of_protocols).filter(|_| is_default);
        candidates
            .extend(headlines.filter_map(|name| SweepMeasure::of_column(&manifest, name)).map(|it| Shown::Measure(Box::new(it))));
        let values = Values::read(&manifest, &Vec::from_iter(&candidates), manifest.points() as usize, verdicts, read)?;
        let Values { estimates, overloaded, mut unanswered, refused } = values;
        let mut measures: Vec<(Shown, Vec<Estimate>)> = candidates.iter().cloned().zip(estimates).collect();
        let headlines = measures.split_off(leading_count);
        if is_default {
            measures.retain(has_any_value);
            measures.truncate(DEFAULT_COLUMNS_MAX);
        }
        let leading_count = measures.len();
        let mut of_protocols = self.columns_of_protocols(&headlines);
        let mut order = self.add_headlines(&mut measures, headlines);
        if !of_protocols.is_empty() {
            order.retain(|index| self.is_bounded(&measures[*index].0));
            of_protocols.retain(|(shown, _)| order.iter().all(|index| measures[*index].0.label() != shown.label()));
        }
        if measures.iter().all(|(shown, _)| shown.latency_scope().is_none()) {
            unanswered.clear();
        }
        let (verdicts, unlike_notes) = (verdicts.to_vec(), self.unlike_notes.clone());
        Ok(PointTable {
            manifest,
            measures,
            leading_count,
            order,
            of_protocols,
            note_on_options: self.note_on_options.clone(),
            is_default,
            verdicts,
            overloaded,
            unanswered,
            refused,
            unlike_notes,
        })
    }

    /// Empty unless the rows have several protocols, and a cost.
    fn columns_of_protocols(&self, candidates: &[Column]) -> Vec<Column> {
        let says_something =
            |estimates: &[Estimate]| estimates.iter().any(|it| it.statistics.value.is_some_and(|value| value != 0.0));
        let column =
            |name: &str| candidates.iter().find(|(shown, estimates)| shown.metric() == Some(name) && says_something(estimates));
        let is_comparison = self.compares_protocols && column(COST_MESSAGES).is_some();
        PROTOCOL_COLUMNS.into_iter().filter(|_| is_comparison).filter_map(column).cloned().collect()
    }

    fn is_bounded(&self, shown: &Shown) -> bool {
        let bounds = |expectation: &Expectation| Shown::of_subject(&self.manifest, expectation).label() == shown.label();
        self.expectations.iter().filter(|expectation| comparison(expectation).is_some()).any(bounds)
    }

    /// Appends the headline columns that say something. Returns the indices of the columns that people get, in their order.
    fn add_headlines(&self, measures: &mut Vec<Column>, mut headlines: Vec<Column>) -> Vec<usize> {
        let leading_count = measures.len();
        let has_value = |estimates: &[Estimate]| estimates.iter().any(|it| it.statistics.value.is_some_and(|value| value != 0.0));
        headlines.retain(|(_, estimates)| has_value(estimates));
        for group in HEADLINE_COLUMNS {
            let first = headlines.iter().find(|(shown, _)| shown.metric().is_some_and(|metric| group.contains(&metric)));
            let is_new = |(shown, _): &&Column| measures.iter().all(|(listed, _)| listed.metric() != shown.metric());
            let added = first.filter(is_new).cloned();
            measures.extend(added);
        }
        let is_bounded = |index: &usize| self.is_bounded(&measures[*index].0);
        let has_cost = measures.iter().any(|(shown, _)| shown.metric() == Some(COST_MESSAGES)) && self.chosen.is_empty();
        let is_replaced =
            |index: &usize| has_cost && measures[*index].0.metric().is_some_and(|name| REPLICA_MEASURES.contains(&name));
        if measures.len() == leading_count && !has_cost {
            return (0..leading_count).collect();
        }
        let (bounded, usual): (Vec<usize>, Vec<usize>) = (0..leading_count).partition(is_bounded);
        bounded
            .into_iter()
            .chain(leading_count..measures.len())
            .chain(usual.into_iter().filter(|index| !is_replaced(index)))
            .collect()
    }

    /// The values that the scenario's expectations bound, then the usual measures, which keep their order even if they are expected.
    fn default_measures<E>(&self, read: Read<'_, E>) -> Result<Vec<Shown>, E> {
        let answered = read(&Vec::from_iter(&SweepMeasure::of_column(&self.manifest, "ops.ok")))?;
        let has_load = answered.iter().flatten().any(|ok| ok.statistics.value >= Some(LOAD_OPERATIONS_MIN));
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

/// A measure that no run has finished tells no point from another.
fn has_any_value((shown, estimates): &Column) -> bool {
    let has_finished_run = |estimate: &Estimate| estimate.coverage.never + estimate.coverage.undefined < estimate.coverage.runs;
    let is_bounded = matches!(shown, Shown::Expectation(_));
    estimates.iter().any(|estimate| estimate.statistics.value.is_some() && (is_bounded || has_finished_run(estimate)))
}
