//! Metrics of liveness, and the conditions of a run under which protocols promise it.

use crate::blocks::machine::Request;
use crate::jobs::job::Report;
use crate::jobs::metric_info::MetricInfo;
use crate::judging::judge::{Finding, ServesObject};
use crate::judging::measurements::limits::after_last_fault;
use crate::judging::measurements::measured::{add_notes, notes_of};
use crate::judging::run_view::RunView;
use quorate_engine::fault::Fault;
use quorate_engine::link::DropCause;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::setup::{Link, Setup};
use quorate_engine::{Actor, Time};

pub const UNANSWERED_OPERATIONS: MetricInfo =
    MetricInfo::count("consensus.unserved", "Operations that started after the last fault and never got a response");

/// The name of the metric for the longest unavailability, which exposes planted mistakes (deliberate bugs) that delay responses.
pub const LONGEST_GAP: &str = "availability.longest_gap";

/// The name and value of [`UNANSWERED_OPERATIONS`]. Ignores admin commands (`Request::Change`). A refusal counts as a response.
pub fn unanswered_metric<A: ServesObject>(view: &RunView<'_, A>, report: &Report) -> (&'static str, f64) {
    (UNANSWERED_OPERATIONS.name, count_unanswered(view, report, |request, _| !matches!(request, Request::Change(_))))
}

/// Notes if [`UNANSWERED_OPERATIONS`] is 0 only because no operation followed the last fault.
pub(crate) fn qualify_unanswered(report: &mut Report) {
    let name = UNANSWERED_OPERATIONS.name;
    let count = report.metrics.iter().find(|(metric, _)| *metric == name).map(|(_, count)| *count);
    add_notes(report, name, notes_of(after_last_fault(count, &report.outcome)));
}

/// Counts the operations that satisfy `is_counted`, started after the last fault, and never got a response.
pub fn count_unanswered<A: Actor>(
    view: &RunView<'_, A>,
    report: &Report,
    is_counted: fn(&A::Request, &OperationOutcome) -> bool,
) -> f64 {
    let outcome = &report.outcome;
    let last_fault_time = outcome.faults().last_disruption().unwrap_or(Time::ZERO);
    let counted_operations = outcome.operations.iter().zip(view.client_calls).filter(|(operation, (request, _))| {
        operation.invoked().is_some_and(|time| time >= last_fault_time) && is_counted(request, operation)
    });
    counted_operations.filter(|(operation, _)| operation.status == OperationStatus::Unknown).count() as f64
}

/// A protocol that repeats its messages must make progress on links that lose up to this share of them.
pub const TOLERATED_LOSS: f64 = 0.2;

/// The reason why progress may take any time, if some links lose more than `tolerated_loss` of their messages, but not all.
pub fn lossy_links(setup: &Setup, tolerated_loss: f64) -> Option<&'static str> {
    // However rarely a packet is lost, a long enough message never arrives.
    let loses_packets = setup.network.loses_packets;
    let tolerated =
        |link: &Link| if loses_packets && link.packets.is_some() && !link.transport.is_tcp() { 0.0 } else { tolerated_loss };
    let is_lossy = |link: &Link| link.loss.to_f64() > tolerated(link) || link.bursts.is_some() || link.corruption.is_some();
    setup
        .network
        .links
        .iter()
        .filter(|link| !link.loss.is_always())
        .any(is_lossy)
        .then_some("the links lose too many messages to tell slow from stuck; lower their loss")
}

/// Whether a delay, a slowdown or the loss of messages lasts until the end of the run, with or without a fault.
pub fn is_hindered_until_end(outcome: &Outcome) -> bool {
    // Without a fault, only the links' own loss or delay makes TCP repeat a segment.
    let repairs_loss =
        outcome.faults().last_fault().is_none() && outcome.ledger.transport.is_some_and(|tcp| tcp.resent_bytes > 0);
    outcome.faults().hindrance().is_some() || baseline_loss(outcome) > 0.0 || repairs_loss
}

/// Judges a deadline that assumes a timely network, in a run whose lost or late messages may have broken that assumption. If the loss
/// or delay lasts, the check is undecided: nothing has prevented progress, and nothing has shown it.
pub fn unless_delayed(finding: Finding, is_hindered_until_end: bool, broken_assumption: Option<impl ToString>) -> Finding {
    if !is_hindered_until_end {
        return finding.unless(broken_assumption);
    }
    let remedy = "so the run cannot tell slow from stuck; weaken the loss or delay, or let it end";
    finding.unless_in_doubt(broken_assumption.map(|reason| format!("{}, {remedy}", reason.to_string())))
}

/// The share of the messages between replicas that were lost although no fault affected them.
pub fn baseline_loss(outcome: &Outcome) -> f64 {
    let counts = outcome.ledger.between_replicas();
    let drops = DropCause::ALL.into_iter().zip(counts.dropped);
    let lost: u64 = drops.filter(|(cause, _)| cause.is_of_network()).map(|(_, count)| count).sum();
    let degradations = outcome.strikes.iter().filter(|record| matches!(record.planned.fault, Fault::Degrade(..)));
    lost.saturating_sub(degradations.map(|record| record.messages_lost).sum()) as f64 / counts.sent.max(1) as f64
}

/// The most by which a clock could run fast or slow up to the time `until`, in parts per billion.
pub fn drift_ppb_max(setup: &Setup, outcome: &Outcome, until: Time) -> i64 {
    let usual = setup.clocks.iter().flat_map(|clocks| clocks.nodes.iter()).map(|node| setup.usual_drift(node));
    let wander_ppb = setup.clocks.iter().filter_map(|clocks| Some(clocks.wander?.amplitude_ppb)).max().unwrap_or(0);
    usual.chain(outcome.faults().injected_drifts(until)).map(i64::abs).max().unwrap_or(0) + wander_ppb
}
