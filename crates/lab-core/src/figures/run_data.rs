//! Extracts the data that figures need from a run. The extract is small enough to keep thousands of runs in memory.

use super::availability::Availability;
use super::distribution::{DistributionFigure, Reading, RunReadings, Samples, Shape, Variable};
use super::operations::{self, Operation, few_operations};
use super::{Chart, Group, availability, convergence};
use quorate_engine::convergence::{SpreadStep, UpdateCoverage};
use quorate_engine::outcome::{Digest, Outcome};
use quorate_engine::time::{Nanos, Time};
use quorate_run::report::text::curve;
use quorate_run::run::{RunReport, latencies};
use quorate_scenario::events::has_unseen_updates;
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::Kind;
use quorate_scenario::monitoring::fault_periods::{FaultPeriods, fault_periods};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::Latencies;

/// With fewer operations, their latencies say little.
const OPERATIONS_MIN: u64 = 20;
/// With fewer steps, a spread is no curve.
const SPREAD_STEPS_MIN: usize = 10;

#[derive(Clone, PartialEq, Debug)]
pub struct RunData {
    pub digest: Digest,
    pub(super) seed: u64,
    pub(super) ended: Time,
    pub(super) node_count: u32,
    /// `None` if the run has no update, or has not seen it arrive.
    pub(super) spread: Option<Spread>,
    /// Whether the spread of an update is what the run is about.
    is_about_spread: bool,
    /// Whether the replicas expose their state to the simulator, so that it can detect convergence.
    pub(super) has_replicated_state: bool,
    /// The time from the last update until all replicas agreed and stayed in agreement.
    pub(super) convergence_time: Option<Nanos>,
    pub(super) latencies: Latencies,
    pub(super) is_overloaded: bool,
    pub(super) availability: Availability,
    /// Empty if the run has many operations.
    pub(super) operations: Vec<Operation>,
    pub(super) faults: FaultPeriods,
}

pub type RunGroup = Group<Vec<RunData>>;

/// The progress of one update through the replicas.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Spread {
    pub(super) updated_at: Time,
    /// Times since the update, in ascending order, each with the share of the live replicas that held it from then on.
    pub(super) shares: Vec<(Nanos, f64)>,
}

impl Spread {
    fn of(outcome: &Outcome) -> Option<Spread> {
        let (updates, curves) = (&outcome.convergence.updates, &outcome.convergence.recent_spreads);
        let recent = &updates[updates.len().checked_sub(curves.len())?..];
        let update = curve::update_to_show(recent).filter(|_| !has_unseen_updates(outcome))?;
        let steps = &curves[recent.iter().position(|other| other.update == update.update)?];
        let share =
            |step: &SpreadStep| (step.at.since(update.at), f64::from(step.holder_count) / f64::from(step.live_count.max(1)));
        let mut shares = Vec::from_iter(steps.iter().map(share));
        shares.dedup_by_key(|(_, share)| *share);
        Some(Spread { updated_at: update.at, shares })
    }

    /// The share of the live replicas that hold the update `at` ns after it.
    pub(super) fn share_at(&self, at: Nanos) -> f64 {
        self.shares[..self.shares.partition_point(|(since, _)| *since <= at)].last().map_or(0.0, |(_, share)| *share)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FigureKind {
    /// The number of replicas that hold the last update, and of runs that have converged, over time.
    Convergence,
    /// The cumulative distribution of the latencies of all operations.
    Latency,
    /// The fraction of operations that are answered over time, together with the faults.
    Availability,
}

impl RunData {
    pub fn of(report: &RunReport<'_>) -> RunData {
        let outcome = report.whole();
        let convergence = &outcome.convergence;
        let (spread, latencies) = (Spread::of(outcome), latencies(outcome));
        let changes_by_round = |update: &UpdateCoverage| update.by_round.chunk_by(u32::eq).count();
        let takes_rounds = curve::update_to_show(&convergence.updates).is_some_and(|update| changes_by_round(update) > 2);
        let is_long = |spread: &Spread| spread.shares.len() >= SPREAD_STEPS_MIN && latencies.count() < OPERATIONS_MIN;
        RunData {
            digest: outcome.digest,
            seed: report.seed,
            ended: outcome.ended,
            node_count: report.plan.nodes,
            is_about_spread: spread.as_ref().is_some_and(|spread| takes_rounds || is_long(spread)),
            spread,
            has_replicated_state: convergence.replicated,
            convergence_time: convergence.time,
            latencies,
            is_overloaded: report.metric(super::OVERLOADED_METRIC) == Some(1.0),
            availability: Availability::of(outcome, report.plan.duration),
            operations: few_operations(outcome),
            faults: fault_periods(outcome, outcome.ended),
        }
    }
}

/// Draws a figure with one line per group. The runs of a group are in seed order, and there is at least one.
///
/// # Errors
/// Fails if the runs have no data for this kind of figure.
pub fn draw(kind: FigureKind, plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    match kind {
        FigureKind::Convergence => convergence::draw(plan, groups),
        FigureKind::Latency => draw_latencies(plan, groups),
        FigureKind::Availability => availability::draw(plan, groups),
    }
}

fn draw_latencies(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    let figure = DistributionFigure {
        shape: Shape::Cumulative,
        scenario: plan.name.clone(),
        variables: vec![Variable::of_operations()],
        has_panel_for_each_measure: false,
    };
    let pool = |Group { place, runs }: &RunGroup| {
        let mut samples = Samples::default();
        for RunData { latencies, is_overloaded, .. } in runs {
            let readings = vec![Reading::WithinRun(latencies.clone())];
            figure.add_run(&mut samples, RunReadings { readings, is_overloaded: *is_overloaded });
        }
        Group { place: place.clone(), runs: samples }
    };
    figure.draw(&Vec::from_iter(groups.iter().map(pool)))
}

/// Draws the figure of [`default_kind`], unless a single run's availability would say nothing: then it draws each operation if
/// there are few, or the distribution of their latencies if nothing failed.
/// `names` describes the operations that the run of a seed sent.
///
/// # Errors
/// Fails if the runs have neither operations nor updates.
pub fn draw_with_operation_names(plan: &Plan, groups: &[RunGroup], names: &dyn Fn(u64) -> Vec<String>) -> Result<Chart, String> {
    let kind = default_kind(plan, &groups[0].runs);
    let kind = match (groups, &groups[0].runs[..], kind) {
        ([_], [run], FigureKind::Availability) if !run.operations.is_empty() => return Ok(operations::draw(plan, run, names)),
        ([_], [run], FigureKind::Availability) if run.faults.is_empty() && run.availability.is_complete() => FigureKind::Latency,
        _ => kind,
    };
    draw(kind, plan, groups)
}

/// Chooses the default figure. For several runs, uses the first expectation about convergence or latency. For one run, shows
/// convergence if an update spread gradually and the run had few operations or no faults; otherwise shows availability.
pub fn default_kind(plan: &Plan, runs: &[RunData]) -> FigureKind {
    let answered_max = runs.iter().map(|run| run.latencies.count()).max().unwrap_or(0);
    let has_gradual_spread = runs.iter().any(|run| run.is_about_spread);
    if let [run] = runs {
        let shows_convergence = has_gradual_spread && (answered_max < OPERATIONS_MIN || run.faults.is_empty());
        return if shows_convergence { FigureKind::Convergence } else { FigureKind::Availability };
    }
    let mut metrics = plan.measured_expectations().into_iter().flat_map(|expectation| expectation.claim.inputs());
    let expected_kind = metrics.find_map(|metric| match metric.meaning.kind {
        Kind::Convergence if has_gradual_spread => Some(FigureKind::Convergence),
        Kind::Latency if answered_max > 0 => Some(FigureKind::Latency),
        _ => None,
    });
    expected_kind.unwrap_or(if has_gradual_spread || answered_max == 0 { FigureKind::Convergence } else { FigureKind::Latency })
}
