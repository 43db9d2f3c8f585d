//! Compares any measure between two stored results.

use super::sides::Sides;
use super::{Compared, ComparisonRules, MetricComparison};
use crate::sweep::Evidence;
use quorate_engine::time::seconds;
use quorate_run::estimate::{Measure, StoredNames};
use quorate_run::judge::{NO_IO, RunSet};
use quorate_run::stored::notes::presume_waits;
use quorate_run::value::NoteKind;
use quorate_run::value::{RunNotes, RunRow};
use quorate_scenario::expect::{Aggregate, Formula, MetricRef, Statistic};
use quorate_scenario::metrics::headlines::FAILOVER_LEADER;
use quorate_scenario::metrics::{self, Direction};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::Interval;
use quorate_scenario::statistics::Rigour;
use quorate_scenario::statistics::paired::{Contrast, Side};
use std::sync::Arc;

/// A measure, and the stored values that it needs of each run.
pub struct MeasuredRuns {
    pub(super) measure: Measure,
    pub(super) direction: Direction,
    pub(super) is_censored: bool,
    /// The text that a named measure stands for, without spaces.
    pub(super) definition: String,
    /// The names of the values that [`MeasuredRuns::add_run`] takes.
    pub columns: Vec<Arc<str>>,
    runs: Vec<RunRow>,
}

impl MeasuredRuns {
    /// # Errors
    /// Fails if the text is no measure, or needs something that the runs did not measure.
    pub fn new(text: &str, columns: &[MetricRef], plan: Option<&Plan>) -> Result<MeasuredRuns, String> {
        let measure = StoredNames::new(columns.to_vec()).parse(text, plan).map_err(|refusal| refusal.reason)?;
        Ok(MeasuredRuns::of_measure(measure, columns.iter().map(|column| &*column.name), plan))
    }

    pub(super) fn of_measure<'c>(measure: Measure, columns: impl Iterator<Item = &'c str>, plan: Option<&Plan>) -> MeasuredRuns {
        let columns = columns.filter(|name| measure.needs(name)).map(Arc::from).collect();
        let is_censored = measure.inputs.iter().any(|input| input.meaning.is_wait);
        let direction = measure.formula.direction();
        let named = measure.formula.metric().and_then(|metric| formula_of(metric, plan));
        let definition = named.unwrap_or(&measure.formula).text.replace(' ', "");
        MeasuredRuns { measure, direction, is_censored, definition, columns, runs: Vec::new() }
    }

    /// Takes the seed and the notes of each run, and a list of values for each of [`MeasuredRuns::columns`]. `presumed` stands in for
    /// the notes that a result lacks.
    pub fn add_runs<'n>(
        &mut self,
        runs: impl Iterator<Item = (u64, Option<&'n RunNotes>)>,
        values: &[Vec<Option<f64>>],
        presumed: &RunNotes,
    ) {
        let is_wait = |name: &str| self.measure.inputs.iter().any(|input| *input.name == *name && input.meaning.is_wait);
        let waits = self.columns.iter().zip(values).filter(|(name, values)| is_wait(name) && values.iter().any(Option::is_some));
        let waits = Vec::from_iter(waits.map(|(name, _)| &**name));
        for (index, (seed, notes)) in runs.enumerate() {
            let slices = self.columns.iter().cloned().zip(values.iter().map(|values| values[index])).collect();
            let mut run = RunRow { seed, slices, notes: notes.unwrap_or(presumed).clone(), ..RunRow::default() };
            if notes.is_none() {
                presume_waits(&mut run, waits.iter().copied());
            }
            self.runs.push(run);
        }
    }

    pub fn needs_leaders(&self) -> bool {
        self.measure.needs(FAILOVER_LEADER)
    }

    /// A run that kept its leader has no `failover.leader`, but was without one for no time. `recoveries` has the `leader.recovery`
    /// of each run, which tells such a run from one that never had a leader.
    pub fn count_kept_leaders(&mut self, recoveries: &[Option<f64>]) {
        assert_eq!(recoveries.len(), self.runs.len(), "each run has one entry");
        for (run, recovery) in self.runs.iter_mut().zip(recoveries) {
            let has_leader = recovery.is_some() && run.notes.unfinished(FAILOVER_LEADER).is_none();
            for (_, time) in run.slices.iter_mut().filter(|(name, _)| has_leader && &**name == FAILOVER_LEADER) {
                if time.is_none() {
                    *time = Some(0.0);
                    run.notes.make_exact(FAILOVER_LEADER);
                }
            }
        }
    }

    pub fn needs_latencies(&self) -> bool {
        matches!(self.measure.aggregate, Aggregate::Pooled(..))
    }

    /// Adds the latencies of the run with this index, which is this row of a sweep.
    pub fn add_latencies(&mut self, index: usize, evidence: &Evidence, point: u64, row: u64) {
        self.runs[index].latencies = evidence.latencies(point, row).cloned().unwrap_or_default();
    }

    /// Whether the run with this index has no value of the measure, or of one of its metrics.
    pub fn lacks_value(&self, index: usize) -> bool {
        self.value(index).is_none() || self.measure.lacks_input(&self.runs[index])
    }

    /// The statistic over the runs with these indices, and its interval. An extreme is about just these runs.
    pub(super) fn side(&self, indices: impl Iterator<Item = usize>, level: f64) -> Option<Side> {
        let statistics = self.set_of(indices).statistics(0, Rigour::decisive(level), None).expect(NO_IO);
        let (value, interval) = (statistics.value?, statistics.interval.unwrap_or(Interval::UNBOUNDED));
        let is_extreme = matches!(self.measure.statistic(), Statistic::Min | Statistic::Max);
        Some(if is_extreme { Side::exact(value) } else { Side { value, interval } })
    }

    fn set_of(&self, indices: impl Iterator<Item = usize>) -> RunSet<'static> {
        RunSet::in_memory(&[], Some(&self.measure), indices.map(|index| &self.runs[index]))
    }

    /// The estimates over the pairs of runs with these indices.
    pub fn sides(sides: [&MeasuredRuns; 2], pairs: impl Iterator<Item = [usize; 2]> + Clone) -> Sides {
        Sides([0, 1].map(|side| sides[side].set_of(pairs.clone().map(|pair| pair[side])).estimate(0).expect(NO_IO)))
    }

    /// Whether the measure times only the operations that were answered.
    pub fn omits_unanswered(&self) -> bool {
        self.measure.latency_scope.is_some()
    }

    pub(super) fn value(&self, index: usize) -> Option<f64> {
        self.measure.number_in(&self.runs[index])
    }

    pub(super) fn is_unfinished(&self, index: usize) -> bool {
        self.measure.read(&self.runs[index]).is_some_and(metrics::Value::is_unfinished)
    }

    /// Whether an earlier release has stored just one of the sides, and measured this in another way.
    pub fn are_defined_differently(sides: [&MeasuredRuns; 2]) -> bool {
        let [before, after] = sides.map(|side| side.runs.iter().any(|run| side.measure.is_outdated_in(&run.notes)));
        before != after
    }

    /// The mean of the times by which the runs' values may be too high.
    pub(super) fn mean_resolution(&self) -> f64 {
        let Some(metric) = self.measure.formula.metric() else { return 0.0 };
        let notes = self.runs.iter().flat_map(|run| run.notes.notes_of(&metric.name));
        let resolutions = notes.filter(|note| note.kind == NoteKind::UpperBound).filter_map(|note| note.time);
        resolutions.map(seconds).sum::<f64>() / self.runs.len().max(1) as f64
    }

    /// Compares the pairs of runs with these indices, before and after a change.
    ///
    /// # Errors
    /// Fails if the two scenarios give the name different kinds of meaning.
    pub fn compare(
        sides: [&MeasuredRuns; 2],
        pairs: &[[usize; 2]],
        name: &str,
        rules: &ComparisonRules,
    ) -> Result<MetricComparison, String> {
        let [measure, other] = sides.map(|side| &side.measure);
        if (measure.aggregate, measure.dimension) != (other.aggregate, other.dimension) {
            return Err(format!("{name} has another unit or statistic in each result"));
        }
        let [before, after] = sides.map(|side| &side.definition);
        if before != after {
            return Err(format!(
                "{name} is {before} in one result, and {after} in the other; choose what to compare with --metric"
            ));
        }
        let values = [0, 1].map(|side| pairs.iter().map(|pair| sides[side].value(pair[side])).collect::<Vec<_>>());
        let estimate = |side: usize| {
            let complete = (0..pairs.len()).filter(|index| values.iter().all(|values| values[*index].is_some()));
            sides[side].side(complete.map(|index| pairs[index][side]), rules.level())
        };
        let pooled = match measure.aggregate {
            Aggregate::Statistic(_) | Aggregate::Share => None,
            _ => estimate(0).zip(estimate(1)).map(|sides| Contrast::Estimates { sides: sides.into(), correlation: 0.0 }),
        };
        let direction = rules.direction(name, sides[0].direction);
        let is_censored = direction == Direction::LowerIsBetter && sides[0].is_censored;
        let metric = Compared { name, unit: measure.unit, direction, is_censored, statistic: measure.statistic() };
        Ok(rules.compare_values(metric, [&values[0], &values[1]], pooled))
    }
}

fn formula_of<'p>(metric: &MetricRef, plan: Option<&'p Plan>) -> Option<&'p Formula> {
    plan?.derived_metrics.iter().find(|derived| derived.metric == *metric).map(|derived| &derived.formula)
}
