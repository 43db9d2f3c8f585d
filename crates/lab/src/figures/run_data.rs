//! Extracts the data that figures need from a run. The extract is small enough to keep thousands of runs in memory.

use super::availability::Availability;
use super::{Figure, availability, convergence, latency};
use crate::plan::Plan;
use crate::report::fault_totals::ends_another_fault;
use crate::report::text::curve;
use crate::run::sides::applied_faults;
use crate::run::{RunReport, latencies};
use crate::statistics::Latencies;
use quorate_engine::fault::Fault;
use quorate_engine::id::NodeSet;
use quorate_engine::outcome::{Digest, Outcome};
use quorate_engine::time::{Nanos, Time};

#[derive(Clone, PartialEq, Debug)]
pub struct RunData {
    pub digest: Digest,
    pub(super) ended: Time,
    pub(super) spread: Option<Spread>,
    /// Whether the replicas expose their state to the simulator, so that it can detect convergence.
    pub(super) has_replicated_state: bool,
    /// The time from the last update until all replicas agreed and stayed in agreement.
    pub(super) convergence_time: Option<Nanos>,
    pub(super) latencies: Latencies,
    pub(super) availability: Availability,
    pub(super) faults: FaultPeriods,
}

/// The name and the runs of one line in a figure. The name is empty if the figure has only one group.
pub type RunGroup = (String, Vec<RunData>);

/// For each kind of fault, the periods in which it was active.
pub(super) type FaultPeriods = Vec<(&'static str, Vec<(Time, Time)>)>;

/// The progress of one update through the replicas.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Spread {
    pub(super) updated_at: Time,
    /// `(time since the update, number of replicas that hold it)` for each change of that number.
    pub(super) holders: Vec<(Nanos, u32)>,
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
            Spread { updated_at: update.at, holders }
        });
        RunData {
            digest: outcome.digest,
            ended: outcome.ended,
            spread,
            has_replicated_state: convergence.replicated,
            convergence_time: convergence.time,
            latencies: latencies(outcome),
            availability: Availability::of(outcome, report.plan.duration),
            faults: fault_periods(outcome, report.plan.nodes),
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
pub fn draw(kind: FigureKind, plan: &Plan, groups: &[RunGroup]) -> Result<Figure, String> {
    match kind {
        FigureKind::Convergence => convergence::draw(plan, groups),
        FigureKind::Latency => latency::draw_distribution(plan, groups),
        FigureKind::Percentiles => latency::draw_percentiles(plan, groups),
        FigureKind::Availability => availability::draw(plan, groups),
    }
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
    let metrics = plan.expectations.iter().filter_map(|expectation| expectation.claim.metric());
    let expected_kind = metrics.map(|metric| &*metric.name).find_map(|name| match name {
        _ if name.starts_with("convergence.") && has_gradual_spread => Some(FigureKind::Convergence),
        _ if name.starts_with("op.latency") && answered_max > 0 => Some(FigureKind::Latency),
        _ => None,
    });
    expected_kind.unwrap_or(if has_gradual_spread || answered_max == 0 { FigureKind::Convergence } else { FigureKind::Latency })
}

struct ActiveFaults {
    kind: &'static str,
    since: Time,
    /// The affected nodes. This is empty for partitions and degradations, which are tracked by ID in `fault_ids` instead.
    nodes: NodeSet,
    fault_ids: Vec<u32>,
}

/// Returns the active periods of each kind of fault, with the kinds in order of first appearance.
fn fault_periods(outcome: &Outcome, nodes: u32) -> FaultPeriods {
    let mut periods = FaultPeriods::new();
    let mut active: Vec<ActiveFaults> = Vec::new();
    for (at, fault) in &applied_faults(nodes, outcome, |_| true) {
        let fault_id = match fault {
            Fault::Partition(fault_id, _) | Fault::Heal(fault_id) | Fault::Degrade(fault_id, _) | Fault::Mend(fault_id) => {
                Some(*fault_id)
            }
            _ => None,
        };
        let affected = fault.affected_nodes().cloned().unwrap_or_default();
        if let Some(kind) = ended_kind(fault) {
            let Some(index) = active.iter().position(|faults| faults.kind == kind) else { continue };
            active[index].nodes = active[index].nodes.without(&affected);
            active[index].fault_ids.retain(|other| Some(*other) != fault_id);
            if active[index].nodes.is_empty() && active[index].fault_ids.is_empty() {
                add_period(&mut periods, kind, active.remove(index).since, *at);
            }
            continue;
        }
        add_period(&mut periods, fault.name(), *at, *at);
        if !is_persistent(fault) {
            continue;
        }
        let index = active.iter().position(|faults| faults.kind == fault.name()).unwrap_or_else(|| {
            active.push(ActiveFaults { kind: fault.name(), since: *at, nodes: NodeSet::default(), fault_ids: Vec::new() });
            active.len() - 1
        });
        active[index].nodes = active[index].nodes.union(&affected);
        active[index].fault_ids.extend(fault_id);
    }
    active.iter().for_each(|faults| add_period(&mut periods, faults.kind, faults.since, outcome.ended));
    periods
}

/// Adds a period, merging it into the previous period of the same kind if they overlap.
fn add_period(periods: &mut FaultPeriods, kind: &'static str, from: Time, to: Time) {
    let Some((_, existing)) = periods.iter_mut().find(|(name, _)| *name == kind) else {
        return periods.push((kind, vec![(from, to)]));
    };
    match existing.last_mut() {
        Some(last) if from <= last.1 => last.1 = last.1.max(to),
        _ => existing.push((from, to)),
    }
}

/// Whether the fault stays active until another event ends it.
fn is_persistent(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Partition(..)
            | Fault::Crash(..)
            | Fault::Pause(_)
            | Fault::Leave(_)
            | Fault::Slow(..)
            | Fault::Degrade(..)
            | Fault::SlowDisk(..)
            | Fault::FullDisk(_)
            | Fault::Byzantine(..)
            | Fault::Drift(..)
    )
}

/// If `fault` is a repair, such as a restart, returns the name of the kind of fault that it ends.
fn ended_kind(fault: &Fault) -> Option<&'static str> {
    Some(match fault {
        Fault::Join(_) => "leave",
        fault if !ends_another_fault(fault) => return None,
        Fault::Heal(_) => "partition",
        Fault::Restart(_) => "crash",
        Fault::Resume(_) => "pause",
        Fault::Mend(_) => "degrade",
        Fault::RoomOnDisk(_) => "full-disk",
        Fault::Honest(_) => "byzantine",
        Fault::UsualDrift(_) => "drift",
        // The remaining repairs, such as the end of a slowdown, have the same name as the fault that they end.
        other => other.name(),
    })
}
