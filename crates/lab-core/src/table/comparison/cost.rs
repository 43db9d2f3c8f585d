//! Measures the messages, bytes, forced writes and time that a protocol needs for one change of its state.
//!
//! A run's *ledger* counts its messages and forced writes. A run is a prefix of every longer run with the same seed, so the
//! difference between the ledgers of two truncated runs is the traffic of the period between their ends. The cost of the change
//! is the traffic in a window after the change, minus the traffic in an idle window before it.

use super::probe::{CHANGE_GAP_MS, WINDOW_MS, scaled};
use super::{Mechanism, QuantityKind, TRAFFIC_CLASSES};
use crate::table::counted::{CountedMessages, MeasuredPart};
use crate::why::bill::{BillSubject, ConvergenceStart};
use quorate_engine::OpId;
use quorate_engine::ledger::Ledger;
use quorate_engine::message::MessagePurpose;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, Time, format_duration, seconds};
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunFailure, Verify, run_seed_with_detail, simulate};
use quorate_run::value::RunRow;
use quorate_scenario::plan::Plan;

/// One metric name for each of the [`TRAFFIC_CLASSES`].
type ClassMetrics = [&'static str; TRAFFIC_CLASSES.len()];
/// All bytes that are attributed to the change.
pub(super) const CHANGE_BYTES: ClassMetrics = ["change.in-zone", "change.in-region", "change.between-regions"];
/// The bytes that the change adds to the idle traffic. Less than [`CHANGE_BYTES`] only if changes travel in periodic rounds.
pub(super) const ADDED_BYTES: ClassMetrics = ["added.in-zone", "added.in-region", "added.between-regions"];
pub(super) const IDLE_BYTES_PER_SECOND: ClassMetrics = ["idle.in-zone", "idle.in-region", "idle.between-regions"];

/// The messages between nodes and the forced writes in some period.
#[derive(Clone)]
struct Traffic {
    /// One entry for each kind of message and link class.
    flows: Vec<Flow>,
    forced_writes: u64,
}

#[derive(Clone, Copy)]
struct Flow {
    kind: &'static str,
    /// An index into [`TRAFFIC_CLASSES`].
    class: usize,
    messages: u64,
    bytes: u64,
}

impl Traffic {
    fn of(ledger: &Ledger) -> Traffic {
        let mut flows = Vec::new();
        for (index, kind) in ledger.kinds().iter().enumerate().filter(|(_, kind)| kind.role != MessagePurpose::Client) {
            for (class, counts) in ledger.of(index).filter(|(class, _)| class.joins_replicas()) {
                // Special links have their own classes, which have no price. Count them as the first class, in-zone.
                let class = TRAFFIC_CLASSES.iter().position(|name| *name == ledger.name(class)).unwrap_or(0);
                flows.push(Flow { kind: kind.name, class, messages: counts.sent, bytes: counts.bytes });
            }
        }
        Traffic { flows, forced_writes: ledger.forced_writes }
    }

    /// Subtracts each flow separately, saturating at zero, so that a change gets no credit for postponing a heartbeat.
    fn minus(&self, other: &Traffic) -> Traffic {
        let subtract = |(flow, other): (&Flow, &Flow)| Flow {
            kind: flow.kind,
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

/// Runs the cost experiment for one seed. The result has no metrics if the change did not succeed within [`WINDOW_MS`].
pub(super) fn run(plan: &Plan, seed: u64, mechanism: &Mechanism) -> Result<RunRow, RunFailure> {
    let report = run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All)?;
    let metrics = measure(plan, seed, mechanism, &report.outcome)?;
    Ok(RunRow { metrics: metrics.into_iter().map(|(name, value)| (name, Some(value))).collect(), ..report.row() })
}

fn last_operation(outcome: &Outcome) -> OpId {
    OpId(outcome.operations.len() as u32 - 1)
}

/// The measured operation of a run, and the traffic around it.
struct Change {
    invoked: Time,
    completed: Time,
    delays: u16,
    converged_at: Option<Time>,
    idle: Traffic,
    added: Traffic,
    /// The traffic for which the change is charged, and the end of its period.
    cost: Option<(Traffic, Time)>,
}

impl Change {
    fn of(plan: &Plan, seed: u64, mechanism: &Mechanism, outcome: &Outcome) -> Result<Option<Change>, RunFailure> {
        let Some(change) = outcome.operations.last().filter(|change| change.status == OperationStatus::Ok) else {
            return Ok(None);
        };
        let (invoked, completed) = change.invoked().zip(change.completed()).expect("a successful operation has both times");
        let window = scaled(plan, WINDOW_MS);
        // The first change is only a warm-up. The second one follows it after another gap, unless the run has ended by then.
        let is_second_change = invoked.0 >= 2 * scaled(plan, CHANGE_GAP_MS);
        if !is_second_change || completed.since(invoked) >= window {
            return Ok(None);
        }
        let traffic_until =
            |duration: Nanos| simulate(&Plan { duration, ..plan.clone() }, seed).map(|run| Traffic::of(&run.ledger));
        let start = invoked.0 - 1;
        let before = traffic_until(start)?;
        let idle = before.minus(&traffic_until(start - window)?);
        let added = traffic_until(start + window)?.minus(&before).minus(&idle);
        let convergence = &outcome.convergence;
        let converged_at =
            convergence.since.filter(|since| convergence.replicated && !convergence.updates.is_empty() && *since >= invoked);
        // In a periodic mechanism a change adds no messages, so charge it for all rounds until every replica has it.
        let cost = match (mechanism.is_periodic, converged_at) {
            (false, _) => Some((added.clone(), Time(start + window))),
            (true, Some(since)) => Some((traffic_until(since.0)?.minus(&before), since)),
            (true, None) => None,
        };
        Ok(Some(Change {
            invoked,
            completed,
            delays: outcome.delays_of(last_operation(outcome)),
            converged_at,
            idle,
            added,
            cost,
        }))
    }
}

fn measure(plan: &Plan, seed: u64, mechanism: &Mechanism, outcome: &Outcome) -> Result<Vec<(&'static str, f64)>, RunFailure> {
    let Some(Change { invoked, completed, delays, converged_at, idle, added, cost }) =
        Change::of(plan, seed, mechanism, outcome)?
    else {
        return Ok(Vec::new());
    };
    let window = scaled(plan, WINDOW_MS);
    let update = outcome.convergence.updates.last().filter(|_| outcome.convergence.replicated);
    let mut metrics = vec![
        (QuantityKind::MessageDelays.name(), f64::from(delays)),
        (QuantityKind::Latency.name(), seconds(completed.since(invoked))),
        (QuantityKind::IdleMessages.name(), idle.messages() / seconds(window)),
    ];
    metrics.extend(converged_at.map(|since| (QuantityKind::ConvergenceTime.name(), seconds(since.since(invoked)))));
    metrics.extend(update.map(|update| (QuantityKind::Copies.name(), f64::from(update.holders))));
    metrics.extend(ADDED_BYTES.into_iter().zip(added.bytes_by_class()));
    metrics.extend(IDLE_BYTES_PER_SECOND.into_iter().zip(idle.bytes_by_class().map(|bytes| bytes / seconds(window))));
    metrics.push((QuantityKind::ForcedWrites.name(), added.forced_writes as f64));

    let Some((cost, _)) = cost else { return Ok(metrics) };
    metrics.push((QuantityKind::Messages.name(), cost.messages()));
    metrics.push((QuantityKind::Bytes.name(), cost.bytes_by_class().iter().sum()));
    metrics.extend(CHANGE_BYTES.into_iter().zip(cost.bytes_by_class()));
    Ok(metrics)
}

pub(super) fn measured_part(
    plan: &Plan,
    seed: u64,
    mechanism: &Mechanism,
    quantity: QuantityKind,
) -> Result<Option<MeasuredPart>, RunFailure> {
    let outcome = simulate(plan, seed)?;
    let Some(change) = Change::of(plan, seed, mechanism, &outcome)? else { return Ok(None) };
    let operation = last_operation(&outcome);
    let counted = |traffic: &Traffic, period| {
        let kinds = traffic.flows.chunk_by(|one, other| one.kind == other.kind).map(|flows| {
            (flows[0].kind, flows.iter().map(|flow| flow.messages).sum(), flows.iter().map(|flow| flow.bytes).sum())
        });
        let shows_bytes = matches!(quantity, QuantityKind::Bytes | QuantityKind::MonthlyChangePrice);
        MeasuredPart::Messages(CountedMessages {
            period,
            kinds: kinds.collect(),
            operation: Some(operation),
            shows_bytes,
            divisor: None,
        })
    };
    Ok(match quantity {
        QuantityKind::Messages | QuantityKind::Bytes | QuantityKind::MonthlyChangePrice => {
            change.cost.map(|(cost, until)| counted(&cost, (change.invoked, until)))
        }
        QuantityKind::Latency | QuantityKind::MessageDelays => Some(MeasuredPart::Path(BillSubject::operation(operation))),
        QuantityKind::ConvergenceTime => {
            change.converged_at.map(|_| MeasuredPart::Path(BillSubject::convergence(ConvergenceStart::Invocation)))
        }
        _ => None,
    })
}

/// A measure that has the value of `quantity` in the run with this seed, for a reader who runs the scenario.
pub(super) fn measure_of_run(
    plan: &Plan,
    seed: u64,
    mechanism: &Mechanism,
    quantity: QuantityKind,
) -> Result<Option<String>, RunFailure> {
    let outcome = simulate(plan, seed)?;
    let Some(change) = Change::of(plan, seed, mechanism, &outcome)? else { return Ok(None) };
    let (start, window) = (change.invoked.0, scaled(plan, WINDOW_MS));
    let during = |from: Nanos, until: Nanos| format!("during = {}..{}", format_duration(from), format_duration(until));
    let (before, after, since) = (during(start - window, start), during(start, start + window), during(start, plan.duration));
    let traffic = |function: &str, (cost, until): (Traffic, Time)| {
        let mut kinds: Vec<&str> = cost.flows.iter().filter(|flow| flow.bytes > 0).map(|flow| flow.kind).collect();
        kinds.dedup();
        let kinds = kinds.join(" or ");
        match mechanism.is_periodic {
            true => format!("{function}({})", during(start, until.0 + 1)),
            false if kinds.is_empty() => format!("{function}({after}) - {function}({before})"),
            false => format!("{function}(kind = {kinds}, {after}) - {function}(kind = {kinds}, {before})"),
        }
    };
    Ok(match quantity {
        QuantityKind::Messages => change.cost.map(|cost| traffic("messages", cost)),
        QuantityKind::Bytes => change.cost.map(|cost| traffic("bytes", cost)),
        QuantityKind::ForcedWrites => Some(format!("max(forced_writes({after}) - forced_writes({before}), 0)")),
        QuantityKind::IdleMessages => Some(format!("messages({before}) / {}", format_duration(window))),
        QuantityKind::Latency => Some(format!("latency(operations({since}))")),
        QuantityKind::ConvergenceTime => Some(format!("spread({since}, since = request)")),
        QuantityKind::MessageDelays => {
            // No measure selects the delays of one operation, so this takes those of the others out of the mean.
            let answered = outcome.operations.iter().zip(0..).filter(|(operation, _)| operation.completed().is_some());
            let delays: Vec<u32> = answered.map(|(_, index)| outcome.delays_of(OpId(index)).into()).collect();
            Some(format!("{} * op.delays - {}", delays.len(), delays.iter().sum::<u32>() - u32::from(change.delays)))
        }
        _ => None,
    })
}
