//! Compares the runs at two points, which may belong to different results.

use super::earlier_comparisons::{keep_stored_verdicts, stored_failures};
use super::read::Results;
use super::request::key_of;
use super::stored_result::{Column, Row, StoredResult};
use super::varied_set_args;
use crate::loading::Loader;
use crate::terminal::CliError;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_lab_core::compare::gate::LEADER_RECOVERY;
use quorate_lab_core::compare::measured_runs::MeasuredRuns;
use quorate_lab_core::compare::relative::{self, Pair, Terms};
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_lab_core::sweep::{Axis, PointVerdict};
use quorate_run::value::RunNotes;
use quorate_run::value::Unanswered;
use quorate_scenario::expect::MetricRef;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::expect::relative::RelativeBound;
use quorate_scenario::metrics::Unit;
use quorate_scenario::metrics::stored::meaning_of;
use quorate_scenario::plan::Plan;
use std::cell::OnceCell;

/// The runs before and after, paired by their seeds.
pub(crate) struct PairedRuns<'a> {
    loader: &'a Loader,
    /// Each result with the settings of its point.
    sides: [(&'a StoredResult, String); 2],
    pub(crate) rows: [Vec<Row>; 2],
    pub(crate) pairs: Vec<Pair>,
    plans: OnceCell<[Option<Plan>; 2]>,
    /// The columns of each side that have been read ahead.
    columns: [ChunkMap<String, Column>; 2],
}

/// A check that no run before violates, and the seeds that violate it after.
pub(crate) struct NewViolation {
    pub(crate) check: String,
    pub(crate) seeds: Vec<u64>,
}

impl<'a> PairedRuns<'a> {
    pub(crate) fn new(loader: &'a Loader, sides: [(&'a StoredResult, String); 2]) -> Result<PairedRuns<'a>, CliError> {
        let [before, after] = sides.each_ref().map(|(result, point)| result.rows(point));
        let rows = [before?, after?];
        let index_after: ChunkMap<u64, usize> = rows[1].iter().enumerate().map(|(index, row)| (row.seed, index)).collect();
        let pairs = rows[0].iter().enumerate().filter_map(|(index, row)| Some((row.seed, [index, *index_after.get(&row.seed)?])));
        Ok(PairedRuns { loader, sides, pairs: pairs.collect(), rows, plans: OnceCell::new(), columns: Default::default() })
    }

    /// Reads all metrics in one pass, which is faster if many are needed.
    pub(crate) fn with_all_columns(mut self) -> Result<PairedRuns<'a>, CliError> {
        for ((result, point), columns) in self.sides.iter().zip(&mut self.columns) {
            let names = result.columns();
            let values = result.read_columns(point, (0..names.len()).collect())?;
            *columns = names.into_iter().zip(values).collect();
        }
        Ok(self)
    }

    pub(crate) fn results(&self) -> [&StoredResult; 2] {
        self.sides.each_ref().map(|(result, _)| *result)
    }

    /// The scenarios, where they can still be read.
    pub(crate) fn plans(&self) -> &[Option<Plan>; 2] {
        self.plans.get_or_init(|| self.sides.each_ref().map(|(result, point)| result.plan(self.loader, point)))
    }

    pub(crate) fn are_identical(&self) -> bool {
        self.pairs.iter().all(|(_, [before, after])| self.rows[0][*before].digest == self.rows[1][*after].digest)
    }

    pub(crate) fn indices(&self, side: usize) -> Vec<usize> {
        self.pairs.iter().map(|(_, indices)| indices[side]).collect()
    }

    /// Whether an earlier release has stored just one of the sides, and measured this in another way.
    pub(crate) fn is_redefined(&self, text: &str) -> bool {
        let is_outdated = |row: &Row| row.notes.as_ref().is_some_and(RunNotes::has_earlier_definition);
        let [before, after] = self.rows.each_ref().map(|rows| rows.iter().any(is_outdated));
        let measures = || Some([self.measure(0, text).ok()?, self.measure(1, text).ok()?]);
        before != after && measures().is_some_and(|sides| MeasuredRuns::are_defined_differently(sides.each_ref()))
    }

    /// The means of a metric over the paired runs. `None` for a side without a value, and for both if they define it differently.
    pub(crate) fn means(&self, metric: &str) -> [Option<f64>; 2] {
        let is_redefined = self.is_redefined(metric);
        [0, 1].map(|side| {
            let column = self.column(side, metric).ok().filter(|_| !is_redefined)?;
            let values = Vec::from_iter(self.indices(side).into_iter().filter_map(|index| column[index]));
            (!values.is_empty()).then(|| quorate_scenario::statistics::mean(&values))
        })
    }

    fn column(&self, side: usize, metric: &str) -> Result<Column, CliError> {
        let (result, point) = &self.sides[side];
        self.columns[side].get(metric).cloned().map_or_else(|| result.column(point, metric), Ok)
    }

    /// The unanswered operations of the paired runs of a side, if their share is large.
    pub(crate) fn unanswered(&self, side: usize) -> Result<Option<Unanswered>, CliError> {
        if !Unanswered::METRICS.iter().all(|name| self.sides[side].0.columns().iter().any(|column| column == name)) {
            return Ok(None);
        }
        let total =
            |name| self.column(side, name).map(|values| self.indices(side).iter().filter_map(|index| values[*index]).sum());
        let [unknown, ok, refused] = Unanswered::METRICS.map(total);
        Ok(Unanswered::from_totals([unknown?, ok?, refused?]))
    }

    /// The name and the text of each entry of `[expect]` that applies to a side.
    pub(crate) fn expectations(&self, side: usize) -> Result<Vec<[String; 2]>, CliError> {
        let (result, point) = &self.sides[side];
        let mut entries = result.expectations(point)?;
        entries.extend(
            self.plans()[side]
                .iter()
                .flat_map(|plan| &plan.relative_bounds)
                .map(|bound| [bound.name.clone(), bound.text.clone()]),
        );
        Ok(entries)
    }

    /// Whether the measure counts rounds, and those of the two scenarios differ in their length.
    pub(crate) fn counts_unequal_rounds(&self, measure: &str) -> bool {
        let length = |side: usize| self.plans()[side].as_ref().map(|plan| plan.round_length(self.pairs[0].0));
        measure.contains("convergence.rounds") && length(0).zip(length(1)).is_some_and(|(before, after)| before != after)
    }

    pub(crate) fn new_violations(&self) -> Vec<NewViolation> {
        let after = || self.pairs.iter().map(|(_, [_, index])| &self.rows[1][*index]);
        let violated = after().flat_map(Row::checks).filter(|(_, standing)| *standing == VerdictStatus::Failed);
        let violation = |check: &'static str| {
            let seeds = after().filter(|row| row.may_violate(check)).map(|row| row.seed).collect();
            (!self.rows[0].iter().any(|row| row.may_violate(check))).then(|| NewViolation { check: check.to_string(), seeds })
        };
        ChunkSet::from_iter(violated.map(|(check, _)| check)).into_iter().filter_map(violation).collect()
    }

    /// The declaration of a column before the change.
    pub(crate) fn declaration(&self, name: &str) -> MetricRef {
        let declared = self.sides[0].0.declaration(self.loader, name, self.plans()[0].as_ref());
        declared.unwrap_or_else(|| MetricRef::stored(name, Unit::Count, meaning_of(name, None)))
    }

    pub(crate) fn measure(&self, side: usize, text: &str) -> Result<MeasuredRuns, CliError> {
        let (result, point) = &self.sides[side];
        result.measure(self.loader, point, &self.rows[side], self.plans()[side].as_ref(), text, &|name| self.column(side, name))
    }

    /// See [`MeasuredRuns::count_kept_leaders`].
    pub(crate) fn count_kept_leaders(&self, sides: &mut [MeasuredRuns; 2]) {
        for (side, runs) in sides.iter_mut().enumerate().filter(|(_, runs)| runs.needs_leaders()) {
            self.column(side, LEADER_RECOVERY).iter().for_each(|recoveries| runs.count_kept_leaders(recoveries));
        }
    }

    /// A measure that one side lacks leaves the comparison undecided.
    pub(crate) fn judge(&self, bound: &RelativeBound, terms: Terms) -> Result<ComparisonVerdict, CliError> {
        let mut sides = match (self.measure(0, &bound.reference_measure), self.measure(1, &bound.measure)?) {
            (Err(CliError::Input(reason)), _) => {
                return Ok(relative::undecided(bound, format!("no value before: {}", reason.lines().next().unwrap_or_default())));
            }
            (before, after) => [before?, after],
        };
        if self.is_redefined(&bound.reference_measure) {
            return Ok(relative::undecided(
                bound,
                "an earlier release measured the base in another way; store it again".to_string(),
            ));
        }
        if terms.is_against_base {
            self.count_kept_leaders(&mut sides);
        }
        let mut verdict = relative::judge(bound, sides.each_ref(), &self.pairs, self.are_identical(), terms);
        for (side, name) in ["before", "after"].into_iter().enumerate().filter(|_| sides[1].omits_unanswered()) {
            verdict.remarks.extend(self.unanswered(side)?.map(|share| format!("the latency {name} {share}")));
        }
        if self.counts_unequal_rounds(&bound.measure) {
            verdict.remarks.push("the rounds differ in length; compare convergence.time instead".to_string());
        }
        Ok(verdict)
    }
}

/// Judges the comparisons that bound a point by the other cases with the same settings. Leaves out those whose case did not run.
pub(crate) fn compare_cases(results: &Results, point: u64) -> Result<Vec<ComparisonVerdict>, CliError> {
    judge_bounds(results, point, &bounds_at(results, point).unwrap_or_default())
}

/// `None` if the sweep has not stored them, and its scenario cannot be loaded.
fn bounds_at(results: &Results, point: u64) -> Option<Vec<RelativeBound>> {
    let axes = &results.manifest.axes;
    if !axes.iter().any(Axis::is_named) {
        return Some(Vec::new());
    }
    let mut bounds = match &results.comparisons {
        Some(stored) => stored.bounds(point).to_vec(),
        None => results.plan(point)?.relative_bounds,
    };
    let has_run = |key: &str, case: &String| axes.iter().any(|axis| axis.key == key && axis.values.contains(case));
    bounds.retain(|bound| bound.reference_case.as_ref().is_some_and(|case| has_run(&bound.axis, case)));
    Some(bounds)
}

fn judge_bounds(results: &Results, point: u64, bounds: &[RelativeBound]) -> Result<Vec<ComparisonVerdict>, CliError> {
    if bounds.is_empty() {
        return Ok(Vec::new());
    }
    let (stored, settings) = (StoredResult::Sweep(Box::new(results.clone())), varied_set_args(&results.manifest, point));
    let mut verdicts = Vec::new();
    for bound in bounds {
        let case = bound.reference_case.as_ref().expect("the bound refers to a case");
        let in_reference = |set: &String| if key_of(set) == bound.axis { format!("{}={case}", bound.axis) } else { set.clone() };
        let reference: Vec<String> = settings.iter().map(in_reference).collect();
        let runs = PairedRuns::new(&results.loader, [(&stored, reference.join(" ")), (&stored, settings.join(" "))])?;
        let mut verdict = runs.judge(bound, Terms::default())?;
        verdict.point.clone_from(&settings);
        verdicts.push(verdict);
    }
    Ok(verdicts)
}

/// Counts the comparisons among the expectations of each point, and returns them.
pub(crate) fn add_comparisons(results: &Results, points: &mut [PointVerdict]) -> Result<Vec<ComparisonVerdict>, CliError> {
    let Some(bounds) = points.iter().map(|point| bounds_at(results, point.point)).collect::<Option<Vec<_>>>() else {
        keep_stored_verdicts(results, points);
        return Ok(Vec::new());
    };
    let failures = if bounds.iter().all(Vec::is_empty) { Vec::new() } else { stored_failures(results) };
    let mut all = Vec::new();
    for (point, bounds) in points.iter_mut().zip(bounds) {
        for comparison in judge_bounds(results, point.point, &bounds)? {
            match failures.iter().find(|failure| failure.point == point.point && failure.name == comparison.bound.name) {
                Some(failure) if comparison.verdict != VerdictStatus::Failed => {
                    point.add_comparison(&failure.name, &failure.text, failure.standing, failure.observed.clone());
                }
                _ => {
                    comparison.add_to(point);
                    all.push(comparison);
                }
            }
        }
    }
    Ok(all)
}
