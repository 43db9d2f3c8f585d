//! Extracts the data that figures need from a run. The extract is small enough to keep thousands of runs in memory.

use super::availability::Availability;
use super::operations::{self, Operation, few_operations};
use super::{Chart, availability, convergence, latency};
use quorate_engine::outcome::Digest;
use quorate_engine::time::{Nanos, Time};
use quorate_run::report::access::OperationCounts;
use quorate_run::report::text::curve;
use quorate_run::run::{RunReport, latencies};
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::Trait;
use quorate_scenario::monitoring::fault_periods::{FaultPeriods, fault_periods};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::Latencies;

#[derive(Clone, PartialEq, Debug)]
pub struct RunData {
    pub digest: Digest,
    pub(super) seed: u64,
    pub(super) ended: Time,
    pub(super) spread: Option<Spread>,
    /// Whether the replicas expose their state to the simulator, so that it can detect convergence.
    pub(super) has_replicated_state: bool,
    /// The time from the last update until all replicas agreed and stayed in agreement.
    pub(super) convergence_time: Option<Nanos>,
    pub(super) latencies: Latencies,
    /// The number of operations that `latencies` omits.
    pub(super) unanswered_count: u64,
    pub(super) is_overloaded: bool,
    pub(super) availability: Availability,
    /// Empty if the run has many operations.
    pub(super) operations: Vec<Operation>,
    pub(super) faults: FaultPeriods,
}

/// The name and the runs of one line in a figure. The name is empty if the figure has only one group.
pub type RunGroup = (String, Vec<RunData>);

/// The progress of one update through the replicas.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Spread {
    pub(super) updated_at: Time,
    /// The time between two counts of the replicas that hold the update.
    pub(super) round: Nanos,
    /// `(time since the update, count)` for each count that differs from the one before.
    pub(super) holders: Vec<(Nanos, u32)>,
}

impl Spread {
    /// The number of holders `at` ns after the update: exact at the end of a round, and linear in between.
    pub(super) fn holders_at(&self, at: Nanos) -> f64 {
        let counted = |at: Nanos| f64::from(self.holders[self.holders.partition_point(|(since, _)| *since <= at) - 1].1);
        let (before, after) = (counted(at), counted(at.next_multiple_of(self.round)));
        before + (after - before) * (at % self.round) as f64 / self.round as f64
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FigureKind {
    /// The number of replicas that hold the last update, and of runs that have converged, over time.
    Convergence,
    /// The cumulative distribution of the latencies of all operations.
    Latency,
    /// The latency of operations by percentile.
    Percentiles,
    /// The fraction of operations that are answered over time, together with the faults.
    Availability,
}

impl RunData {
    pub fn of(report: &RunReport<'_>) -> RunData {
        let outcome = &report.outcome;
        let convergence = &outcome.convergence;
        let round = report.plan.round_length(report.seed);
        let update = curve::update_to_show(convergence).filter(|update| !update.by_round.is_empty());
        let spread = update.map(|update| {
            let mut holders: Vec<(Nanos, u32)> = (0..).map(|index| round * index).zip(update.by_round.iter().copied()).collect();
            holders.dedup_by_key(|(_, count)| *count);
            Spread { updated_at: update.at, round, holders }
        });
        RunData {
            digest: outcome.digest,
            seed: report.seed,
            ended: outcome.ended,
            spread,
            has_replicated_state: convergence.replicated,
            convergence_time: convergence.time,
            latencies: latencies(outcome),
            unanswered_count: OperationCounts::of(&outcome.operations).unknown,
            is_overloaded: report.metric(super::OVERLOADED_METRIC) == Some(1.0),
            availability: Availability::of(outcome, report.plan.duration),
            operations: few_operations(outcome),
            faults: fault_periods(outcome, outcome.ended),
        }
    }

    /// Whether the update took several rounds to spread, so that there is a curve to draw.
    pub(super) fn has_gradual_spread(&self) -> bool {
        self.spread.as_ref().is_some_and(|spread| spread.holders.len() > 2)
    }
}

/// Draws a figure with one line per group. The runs of a group are in seed order, and there is at least one.
///
/// # Errors
/// Fails if the runs have no data for this kind of figure.
pub fn draw(kind: FigureKind, plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    match kind {
        FigureKind::Convergence => convergence::draw(plan, groups),
        FigureKind::Latency => latency::draw_distribution(plan, groups),
        FigureKind::Percentiles => latency::draw_percentiles(plan, groups),
        FigureKind::Availability => availability::draw(plan, groups),
    }
}

/// Draws the figure of [`default_kind`], unless a single run's availability would say nothing: then it draws each operation if
/// there are few, or the distribution of their latencies if nothing failed.
/// `names` describes the operations that the run of a seed sent.
///
/// # Errors
/// Fails if the runs have neither operations nor updates.
pub fn draw_with_operation_names(plan: &Plan, groups: &[RunGroup], names: &dyn Fn(u64) -> Vec<String>) -> Result<Chart, String> {
    let kind = default_kind(plan, &groups[0].1);
    let kind = match (groups, &groups[0].1[..], kind) {
        ([_], [run], FigureKind::Availability) if !run.operations.is_empty() => return Ok(operations::draw(plan, run, names)),
        ([_], [run], FigureKind::Availability) if run.faults.is_empty() && run.availability.is_complete() => FigureKind::Latency,
        _ => kind,
    };
    draw(kind, plan, groups)
}

/// Chooses the default figure. For several runs, uses the first expectation about convergence or latency. For one run, shows
/// convergence if an update spread over several rounds and the run had few operations or no faults; otherwise shows availability.
pub fn default_kind(plan: &Plan, runs: &[RunData]) -> FigureKind {
    let answered_max = runs.iter().map(|run| run.latencies.count()).max().unwrap_or(0);
    let has_gradual_spread = runs.iter().any(RunData::has_gradual_spread);
    if let [run] = runs {
        let shows_convergence = has_gradual_spread && (answered_max < 20 || run.faults.is_empty());
        return if shows_convergence { FigureKind::Convergence } else { FigureKind::Availability };
    }
    let mut metrics = plan.measured_expectations().into_iter().flat_map(|expectation| expectation.claim.inputs());
    let expected_kind = metrics.find_map(|metric| match &*metric.name {
        name if Trait::Convergence.is_of(name) && has_gradual_spread => Some(FigureKind::Convergence),
        name if Trait::OperationLatency.is_of(name) && answered_max > 0 => Some(FigureKind::Latency),
        _ => None,
    });
    expected_kind.unwrap_or(if has_gradual_spread || answered_max == 0 { FigureKind::Convergence } else { FigureKind::Latency })
}
