//! Repeats some of many runs with later faults, to find the values that depend on the phase in which a fault at a fixed time meets
//! the protocol's timers. [`crate::measure::phase`] draws the conclusion.

use super::request::{id_of_scenario, measure_run};
use super::wanted::WantedMetrics;
use super::{ReportDetail, RunFailure, RunReport, Verify, hangs, launcher};
use crate::estimate::phase::REPETITIONS_MAX;
use crate::value::RunRow;
use crate::value::{FixedFaults, ShiftedRun};
use quorate_engine::outcome::Outcome;
use quorate_engine::periods::PeriodicTimer;
use quorate_engine::time::Nanos;
use quorate_harness::job::Job;
use quorate_scenario::expect::RunResults;
use quorate_scenario::plan::{DataContent, FaultEntry, Plan, Schedule};
use std::borrow::Cow;
use std::f64::consts::GOLDEN_RATIO;
use std::sync::Arc;

/// Fewer seeds could not show a bias.
const SEEDS_MIN: u64 = 8;
/// So many first seeds are repeated. Later ones are only as far as that keeps the share at one in [`SEEDS_PER_REPETITION`].
const FIRST_REPETITIONS: u64 = 20;
const SEEDS_PER_REPETITION: u64 = 10;
/// One repetition in so many is a control, whose faults are later by a whole period.
const REPETITIONS_PER_CONTROL: u64 = 5;
/// A value that changes by a smaller share counts as unchanged, which keeps the stored notes small.
const CHANGE_MIN: f64 = 0.01;

/// Makes the row of one run among many.
pub struct PhaseProbe<'p> {
    plan: &'p Plan,
    /// The position among the repetitions, if the run is repeated.
    number: Option<u64>,
}

impl<'p> PhaseProbe<'p> {
    /// For the run with this index among at most `count`. The choice depends on no other run, so threads and shards agree on it.
    pub fn new(plan: &'p Plan, index: u64, count: u64) -> PhaseProbe<'p> {
        let later = Some(index / SEEDS_PER_REPETITION).filter(|number| (FIRST_REPETITIONS..REPETITIONS_MAX).contains(number));
        let number =
            if index < FIRST_REPETITIONS { Some(index) } else { later.filter(|_| index.is_multiple_of(SEEDS_PER_REPETITION)) };
        PhaseProbe { plan, number: number.filter(|_| count >= SEEDS_MIN && may_hide_phase(plan)) }
    }

    /// Makes the first rows of an earlier set of runs equal to those of a set of `count`, or drops them if they lack their repetitions.
    pub fn adapt_earlier_rows(plan: &Plan, rows: &mut Vec<RunRow>, count: u64) {
        if count < SEEDS_MIN {
            rows.iter_mut().for_each(|row| row.notes.shifted = None);
        } else if (rows.len() as u64) < SEEDS_MIN && may_hide_phase(plan) {
            rows.clear();
        }
    }

    /// Takes the place of [`Plan::for_seed`].
    pub fn plan_for(&self, seed: u64) -> Cow<'p, Plan> {
        let mut plan = self.plan.for_seed(seed);
        if self.number.is_some() {
            plan.to_mut().settings.finds_periods = true;
        }
        plan
    }

    /// Takes the place of [`RunReport::row`], for a run of [`PhaseProbe::plan_for`] with all metrics.
    pub fn row(&self, run: &RunReport<'_>) -> RunRow {
        self.row_with(run, &WantedMetrics::All)
    }

    /// Takes the place of [`super::run_seed_row_with`].
    ///
    /// # Errors
    /// Like [`super::run_seed`].
    pub fn run(&self, seed: u64, wanted: &WantedMetrics) -> Result<RunRow, RunFailure> {
        self.run_observed(seed, wanted, &|_| ())
    }

    /// Like [`PhaseProbe::run`]. `observe` gets the report, which lacks the verdicts on expectations.
    ///
    /// # Errors
    /// Like [`super::run_seed`].
    pub fn run_observed(
        &self,
        seed: u64,
        wanted: &WantedMetrics,
        observe: &dyn Fn(&RunReport<'_>),
    ) -> Result<RunRow, RunFailure> {
        let plan = self.plan_for(seed);
        let run = super::run_for_row(&plan, seed, wanted)?;
        observe(&run);
        Ok(self.row_with(&run, wanted))
    }

    fn row_with(&self, run: &RunReport<'_>, wanted: &WantedMetrics) -> RunRow {
        let mut row = run.row();
        let number = self.number.filter(|_| !hangs::is_fatal_hang(self.plan, &row));
        row.notes.shifted = number.and_then(|number| self.repeat(number, run, wanted)).map(Box::new);
        row
    }

    /// `None` if the run has no periodic timer, or the repetition cannot be completed.
    fn repeat(&self, number: u64, run: &RunReport<'_>, wanted: &WantedMetrics) -> Option<ShiftedRun> {
        let (faults, phase) = fixed_faults(self.plan, &run.outcome)?;
        let delay = delay_of(number, faults.period);
        let mut plan = self.plan.with_later_faults(run.seed, delay);
        // Nobody reads the verdicts of the repetition.
        let measures_no_check = plan.slices.iter().all(|slice| slice.check().is_none());
        plan.only_measures |= measures_no_check;
        plan.settings.skips_invariants = measures_no_check;
        // A class then takes this for a repetition, in which it neither prints nor writes files.
        plan.settings.scenario_id = plan.checksum_of_class().map(|_| id_of_scenario(run.plan));
        // A launcher is faster, but parses the scenario again. That is valid if all faults have moved, and none beyond the run.
        let ends_in_time = |entry: &FaultEntry| entry.at.0 + entry.duration.unwrap_or(0) < plan.duration;
        let is_valid = faults.count == plan.faults.len() as u64 && plan.faults.iter().all(ends_in_time);
        let launch = |job: &Job<'_>| if is_valid { launcher::launch(&plan, job) } else { (plan.protocol.run)(job) };
        // The idle traffic does not depend on when a fault struck.
        let idle_run = run.outcome.headlines.as_ref().and_then(|headlines| headlines.continuation.as_deref());
        let later = measure_run(&plan, run.seed, Verify::IfExpected, ReportDetail::Metrics, wanted, idle_run, launch).ok()?;
        if later.ending().violated.is_some() || later.outcome.cut_short.is_some() {
            return None;
        }
        let names = later.metrics.iter().map(|(name, _)| *name).chain(plan.slices.iter().map(|slice| &*slice.name));
        let changed = names.filter(|name| has_changed(run.metric(name), later.metric(name)));
        let values = changed.map(|name| (Arc::from(name), later.metric(name).map(|value| with_digits(value, 4))));
        Some(ShiftedRun::new(faults, phase, delay, values))
    }
}

/// Real programs take too long. Recorded outages and schedules have no time that the user could draw, and `draw` varies the timers.
fn may_hide_phase(plan: &Plan) -> bool {
    let has_outages = plan.data_files.0.iter().any(|file| matches!(file.reading.content, DataContent::Outages { .. }));
    let is_recorded = has_outages || plan.schedule != Schedule::default();
    let has_programs = plan.protocol.starts_programs || plan.protocol.is_opaque;
    plan.fixed_fault_times().next().is_some() && plan.draws.is_none() && !is_recorded && !has_programs
}

/// The plan's faults with a fixed time, and their phase in this run. `None` unless the run has found a periodic timer.
pub(crate) fn fixed_faults(plan: &Plan, outcome: &Outcome) -> Option<(FixedFaults, f64)> {
    let first = plan.fixed_fault_times().min()?;
    // The other half is for the reaction to the fault.
    let period_max = plan.duration.saturating_sub(first.0) / 2;
    let (period, phase) = common_period(&outcome.periodic_timers, period_max)?;
    Some((FixedFaults { first, count: plan.fixed_fault_times().count() as u64, period }, phase))
}

/// The time over which to draw a fault: the longest period of a timer that sends, or the multiple of it that covers all others.
/// Also returns the phase of that timer, from 0 to 1.
fn common_period(timers: &[PeriodicTimer], period_max: Nanos) -> Option<(Nanos, f64)> {
    let timers = timers.iter().filter(|timer| timer.period <= period_max);
    let leading = timers.clone().max_by_key(|timer| (timer.sends, timer.period))?;
    let longest = timers.map(|timer| timer.period).max()?;
    // Neither the drift of a clock nor a little jitter adds a period.
    let multiple = (longest - longest / 20).div_ceil(leading.period);
    let period = with_digits(leading.period as f64, 3) as Nanos * multiple;
    Some((period, leading.phase as f64 / leading.period as f64))
}

fn delay_of(number: u64, period: Nanos) -> Nanos {
    if (number + 1).is_multiple_of(REPETITIONS_PER_CONTROL) {
        return period;
    }
    // The multiples of the golden ratio spread evenly over a period, however many of them there are.
    let position = number - number / REPETITIONS_PER_CONTROL;
    ((0.5 + position as f64 * GOLDEN_RATIO).fract() * period as f64) as Nanos
}

fn has_changed(before: Option<f64>, after: Option<f64>) -> bool {
    match before.zip(after) {
        Some((before, after)) => (after - before).abs() > CHANGE_MIN * before.abs(),
        None => before != after,
    }
}

/// Rounds to so many significant digits. JSON then has a short number, which it reads back exactly.
fn with_digits(value: f64, digits: i32) -> f64 {
    if !value.is_normal() {
        return value;
    }
    let exponent = libm::floor(libm::log10(value.abs())) + 1.0 - f64::from(digits);
    let scale = libm::pow(10.0, exponent.abs());
    if exponent < 0.0 { libm::round(value * scale) / scale } else { libm::round(value / scale) * scale }
}
