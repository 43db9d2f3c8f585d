//! Decides whether faults at fixed times bias a statistic, because they meet the protocol's timers in the same phase in all seeds.
//!
//! Some runs were repeated with their faults delayed by a part of the timers' period. The mean change of a value estimates what
//! drawing the time would do to its mean. Other repetitions are *controls*, delayed by a whole period. They have the original
//! phase, so a value that changes in them too depends on the time of the fault in some other way.

use super::Measure;
use crate::value::{FixedFaults, RunRow, ShiftedRun};
use quorate_engine::collections::CompactSort;
use quorate_scenario::expect::{Aggregate, Statistic};
use quorate_scenario::statistics::student_interval;
use std::f64::consts::TAU;

pub(crate) const REPETITIONS_MAX: u64 = 100;
/// A statistic is biased if it is off by more than this share of its value with drawn times. The share is estimated, so the limit
/// lies below the tenth that must not be missed.
const BIAS_MIN: f64 = 0.08;
const CHANGES_MIN: usize = 6;
/// The level of confidence for a change if the seeds have similar phases, and if they do not. Then a bias is unlikely, and among
/// many metrics some change by chance.
const LEVEL_IN_PHASE: f64 = 0.95;
const LEVEL_OUT_OF_PHASE: f64 = 0.9999;
/// Rayleigh's statistic of uniform phases exceeds this with a probability of 1 %.
const RAYLEIGH_MIN: f64 = 4.6;
/// The controls explain a change if theirs is at least this share of it. A linear trend gives 2, a step 1, and a phase 0.
const CONTROL_SHARE_MIN: f64 = 0.5;

/// The repeated runs among those of one point.
#[derive(Default)]
pub(crate) struct Repetitions(Vec<Repetition>);

struct Repetition {
    shifted: ShiftedRun,
    /// The original run, and its repetition.
    rows: [RunRow; 2],
}

/// A measure in a run and in its repetition.
struct Change {
    /// The delay as a share of the period.
    delay: f64,
    values: [f64; 2],
}

impl Change {
    fn size(&self) -> f64 {
        self.values[1] - self.values[0]
    }
}

impl Repetitions {
    pub(crate) fn add_run(&mut self, run: &RunRow) {
        let Some(shifted) = run.notes.shifted.as_deref().filter(|_| self.0.len() < REPETITIONS_MAX as usize) else { return };
        let mut original = RunRow { metrics: run.metrics.clone(), slices: run.slices.clone(), ..RunRow::default() };
        original.checks.clone_from(&run.checks);
        original.notes.values.clone_from(&run.notes.values);
        let repeated = shifted.apply_to(original.clone());
        self.0.push(Repetition { shifted: shifted.clone(), rows: [original, repeated] });
    }

    /// Whether a repetition has changed this metric.
    pub(crate) fn affect(&self, metric: &str) -> bool {
        self.0.iter().any(|repetition| repetition.shifted.values.iter().any(|(name, _)| **name == *metric))
    }

    /// The faults, if they bias this statistic of the measure. `value` is that statistic over all runs.
    pub(crate) fn bias(&self, measure: &Measure, statistic: Statistic, value: f64) -> Option<FixedFaults> {
        if !matches!(measure.aggregate, Aggregate::Statistic(_) | Aggregate::Share) || !value.is_finite() {
            return None;
        }
        let changes = self.0.iter().filter_map(|repetition| repetition.change_of(measure));
        let (mut changes, controls): (Vec<Change>, Vec<Change>) = changes.partition(|change| change.delay < 1.0);
        if changes.len() < CHANGES_MIN || controls.is_empty() {
            return None;
        }
        changes.compact_sort_by(|one, other| one.delay.total_cmp(&other.delay));
        let [fixed, drawn] = match statistic {
            Statistic::Mean => [value, value + mean_size(&changes)],
            Statistic::Quantile(quantile) => [0, 1].map(|side| {
                let mut values = Vec::from_iter(changes.iter().map(|change| change.values[side]));
                values.compact_sort_by(f64::total_cmp);
                values[quantile.rank(values.len() as u64).max(1) as usize - 1]
            }),
            Statistic::Min | Statistic::Max | Statistic::StandardDeviation => return None,
        };
        let level = if self.are_in_phase() { LEVEL_IN_PHASE } else { LEVEL_OUT_OF_PHASE };
        let is_large = (fixed - drawn).abs() > BIAS_MIN * drawn.abs();
        (is_large && is_significant(&changes, level) && !explain(&controls, mean_size(&changes))).then(|| self.faults())
    }

    /// Rayleigh's test of whether the phases of the seeds cluster.
    fn are_in_phase(&self) -> bool {
        let angles = self.0.iter().map(|repetition| repetition.shifted.phase_permille as f64 / 1e3 * TAU);
        let [x, y] = [libm::cos, libm::sin].map(|projection| angles.clone().map(projection).sum::<f64>());
        (x * x + y * y) / self.0.len() as f64 > RAYLEIGH_MIN
    }

    /// Those of the run with the median period.
    fn faults(&self) -> FixedFaults {
        let mut all = Vec::from_iter(self.0.iter().map(|repetition| repetition.shifted.faults));
        all.compact_sort_by_key(|faults| faults.period);
        all[all.len() / 2]
    }
}

impl Repetition {
    fn change_of(&self, measure: &Measure) -> Option<Change> {
        let [before, after] = self.rows.each_ref().map(|run| measure.read(run)?.number());
        Some(Change { delay: self.shifted.delay as f64 / self.shifted.faults.period as f64, values: [before?, after?] })
    }
}

fn mean_size(changes: &[Change]) -> f64 {
    changes.iter().map(Change::size).sum::<f64>() / changes.len() as f64
}

/// Whether the mean change differs from 0. The delays ascend and are evenly spread, so what they determine averages out. As usual
/// for a systematic sample, the variance is therefore estimated from successive differences.
fn is_significant(changes: &[Change], level: f64) -> bool {
    let count = changes.len() as f64;
    let steps = changes.array_windows().map(|[one, next]| next.size() - one.size());
    let variance = steps.map(|step| step * step).sum::<f64>() / (2.0 * (count - 1.0));
    let interval = student_interval(mean_size(changes), libm::sqrt(variance / count), count, level);
    interval.low > 0.0 || interval.high < 0.0
}

/// Whether the controls have followed `change` for a good part of the way, and none has gone against it.
fn explain(controls: &[Change], change: f64) -> bool {
    let agree = controls.iter().all(|control| control.size() * change >= 0.0);
    agree && mean_size(controls) / change >= CONTROL_SHARE_MIN
}
