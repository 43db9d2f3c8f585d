//! Shortens the opening of a story: the routine before the first fault, request, loss or piece of evidence.

use super::Clause;
use super::events::median_delay;
use crate::excerpt::{end_of_handler, handler_of};
use quorate_engine::message::MessagePurpose;
use quorate_engine::time::Nanos;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind};

/// An opening has settled if a pause of this many message delays follows it.
const PAUSE_DELAYS_MIN: Nanos = 10;

/// Drops its heartbeats. Of an election that has settled, only the winner remains. The clauses are in order.
pub(super) fn shorten(trace: &Trace, clauses: &mut Vec<Clause>) {
    let length = clauses.iter().take_while(|clause| clause.is_routine && !clause.is_loss).count();
    let rest = clauses.split_off(length);
    clauses.retain(|clause| !is_about_heartbeat(trace, clause.order - 1));
    let pause = clauses.last().zip(rest.first()).map(|(last, next)| next.at.since(last.at));
    let has_settled = pause > Some(median_delay(trace).saturating_mul(PAUSE_DELAYS_MIN));
    let is_of_winner = |clause: &Clause| takes_office(trace, clause.order - 1);
    if has_settled && clauses.iter().any(is_of_winner) {
        clauses.retain(is_of_winner);
        clauses.dedup_by_key(|clause| clause.at);
        clauses.iter_mut().for_each(|clause| clause.cause.clear());
    }
    clauses.extend(rest);
}

/// Whether the event sends or receives a heartbeat, or is an effect of receiving one.
fn is_about_heartbeat(trace: &Trace, event: usize) -> bool {
    let is_heartbeat = |index: usize| match trace.events[index].kind {
        TraceEventKind::Receive { kind, .. } | TraceEventKind::Send { kind, .. } => {
            trace.kinds[usize::from(kind)].role == MessagePurpose::Heartbeat
        }
        _ => false,
    };
    is_heartbeat(event) || handler_of(trace, event).is_some_and(is_heartbeat)
}

/// Whether the handler of the event gives its node a role that stands out, such as that of the leader.
fn takes_office(trace: &Trace, event: usize) -> bool {
    let is_in_office = |event: &TraceEvent| match event.kind {
        TraceEventKind::State(state) => Some(trace.state(state).is_highlighted),
        _ => None,
    };
    let of_node = |other: &&TraceEvent| other.node == trace.events[event].node;
    let before = trace.events[..event].iter().rev().filter(of_node).find_map(is_in_office);
    let after = trace.events[event..end_of_handler(trace, event)].iter().rev().find_map(is_in_office);
    after == Some(true) && before != Some(true)
}
