//! Measures what one change costs.
//!
//! A run is a prefix of every longer run with the same seed, so the ledgers of runs that are cut short give the traffic of any
//! period. The cost of the change is the traffic of the period after it, less that of the idle period before it.

use super::probe::WINDOW_MS;
use super::{Mechanism, QuantityKind, TRAFFIC_CLASSES};
use crate::plan::Plan;
use crate::run::{ReportDetail, RunFailure, SeedResult, Verify, run_seed_with_detail, simulate};
use quorate_engine::actor::MessagePurpose;
use quorate_engine::ledger::Ledger;
use quorate_engine::outcome::{OperationStatus, Outcome};
use quorate_engine::time::{MILLISECOND, Nanos, seconds};

/// Names for the bytes in each of the [`TRAFFIC_CLASSES`].
type ClassMetrics = [&'static str; TRAFFIC_CLASSES.len()];
/// All bytes that are attributed to the change.
pub(super) const CHANGE_BYTES: ClassMetrics = ["change.in-zone", "change.in-region", "change.between-regions"];
/// The bytes that the change adds to the idle traffic. Less than [`CHANGE_BYTES`] only for periodic mechanisms.
pub(super) const ADDED_BYTES: ClassMetrics = ["added.in-zone", "added.in-region", "added.between-regions"];
pub(super) const IDLE_BYTES_PER_SECOND: ClassMetrics = ["idle.in-zone", "idle.in-region", "idle.between-regions"];

/// What nodes sent each other and forced to disk.
struct Traffic {
    /// One entry for each kind of message and link class.
    flows: Vec<Flow>,
    forced_writes: u64,
}

#[derive(Clone, Copy)]
struct Flow {
    /// An index into [`TRAFFIC_CLASSES`].
    class: usize,
    messages: u64,
    bytes: u64,
}

impl Traffic {
    fn of(ledger: &Ledger) -> Traffic {
        let mut flows = Vec::new();
        for (index, _) in ledger.kinds().iter().enumerate().filter(|(_, kind)| kind.purpose != MessagePurpose::Client) {
            for (class, counts) in ledger.of(index).filter(|(class, _)| class.joins_replicas()) {
                // Special links have classes of their own, which no price list knows.
                let class = TRAFFIC_CLASSES.iter().position(|name| *name == ledger.name(class)).unwrap_or(0);
                flows.push(Flow { class, messages: counts.sent, bytes: counts.bytes });
            }
        }
        Traffic { flows, forced_writes: ledger.forced_writes }
    }

    /// Subtracts flow by flow and stops at zero: a change that postpones a heartbeat has not become cheaper.
    fn minus(&self, other: &Traffic) -> Traffic {
        let subtract = |(flow, other): (&Flow, &Flow)| Flow {
            class: flow.class,
            messages: flow.messages.saturating_sub(other.messages),
            bytes: flow.bytes.saturating_sub(other.bytes),
        };
        let flows = self.flows.iter().zip(&other.flows).map(subtract).collect();
        Traffic { flows, forced_writes: self.forced_writes.saturating_sub(other.forced_writes) }
    }

    fn messages(&self) -> f64 {
        self.flows.iter().map(|flow| flow.messages).sum::<u64>() as f64
    }

    fn bytes_by_class(&self) -> [f64; TRAFFIC_CLASSES.len()] {
        std::array::from_fn(|class| {
            self.flows.iter().filter(|flow| flow.class == class).map(|flow| flow.bytes).sum::<u64>() as f64
        })
    }
}

/// Runs the probe of costs. The result has no metrics if the change did not succeed in time.
pub(super) fn run(plan: &Plan, seed: u64, mechanism: &Mechanism) -> Result<SeedResult, RunFailure> {
    let report = run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::Metrics)?;
    let metrics = measure(plan, seed, mechanism, &report.outcome)?;
    Ok(SeedResult { metrics: metrics.into_iter().map(|(name, value)| (name, Some(value))).collect(), ..report.brief() })
}

fn measure(plan: &Plan, seed: u64, mechanism: &Mechanism, outcome: &Outcome) -> Result<Vec<(&'static str, f64)>, RunFailure> {
    let window = Nanos::from(WINDOW_MS) * MILLISECOND;
    let Some(change) = outcome.operations.last().filter(|change| change.status == OperationStatus::Ok) else {
        return Ok(Vec::new());
    };
    let (invoked, completed) = change.invoked().zip(change.completed()).expect("a successful operation has both times");
    // The first change does not count: without a second one, the first was never answered.
    let is_second = invoked.0 > plan.duration / 2;
    if !is_second || completed.since(invoked) >= window {
        return Ok(Vec::new());
    }
    let traffic_until = |duration: Nanos| simulate(&Plan { duration, ..plan.clone() }, seed).map(|run| Traffic::of(&run.ledger));
    let start = invoked.0 - 1;
    let before = traffic_until(start)?;
    let idle = before.minus(&traffic_until(start - window)?);
    let added = traffic_until(start + window)?.minus(&before).minus(&idle);

    let convergence = &outcome.convergence;
    let update = convergence.updates.last().filter(|_| convergence.replicated);
    let converged = update.and(convergence.since).filter(|since| *since >= invoked);
    let mut metrics = vec![
        (QuantityKind::Delays.name(), f64::from(change.delays)),
        (QuantityKind::Time.name(), seconds(completed.since(invoked))),
        (QuantityKind::IdleMessages.name(), idle.messages() / seconds(window)),
    ];
    metrics.extend(converged.map(|since| (QuantityKind::TimeToAll.name(), seconds(since.since(invoked)))));
    metrics.extend(update.map(|update| (QuantityKind::Copies.name(), f64::from(update.holders))));
    metrics.extend(ADDED_BYTES.into_iter().zip(added.bytes_by_class()));
    metrics.extend(IDLE_BYTES_PER_SECOND.into_iter().zip(idle.bytes_by_class().map(|bytes| bytes / seconds(window))));
    metrics.push((QuantityKind::ForcedWrites.name(), added.forced_writes as f64));

    // A change adds no message to periodic rounds, so it is charged with all rounds until every replica has it.
    let cost = match (mechanism.is_periodic, converged) {
        (false, _) => added,
        (true, Some(since)) => traffic_until(since.0)?.minus(&before),
        (true, None) => return Ok(metrics),
    };
    metrics.push((QuantityKind::Messages.name(), cost.messages()));
    metrics.push((QuantityKind::Bytes.name(), cost.bytes_by_class().iter().sum()));
    metrics.extend(CHANGE_BYTES.into_iter().zip(cost.bytes_by_class()));
    Ok(metrics)
}
