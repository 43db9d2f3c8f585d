//! Relates the stalls of TCP connections to the periods and messages of a trace.

use crate::arrows::Arrow;
use crate::describe::format_rounded_duration;
use quorate_engine::collections::ChunkMap;
use quorate_engine::link::DropCause;
use quorate_engine::trace::{Stall, Trace};
use quorate_engine::{NodeId, Time};

/// [`Time::NEVER`] if the stall outlasts the run.
pub(crate) fn end_of(stall: &Stall) -> Time {
    stall.until.unwrap_or(Time::NEVER)
}

pub(crate) fn stalls_during(trace: &Trace, from: Time, until: Time) -> impl Iterator<Item = &Stall> {
    trace.stalls.iter().filter(move |stall| stall.since <= until && end_of(stall) > from)
}

/// The stalls in the recorded period, which ends early if the trace is full.
pub(crate) fn recorded_stalls(trace: &Trace) -> impl Iterator<Item = &Stall> {
    let (start, end) = crate::recorded_period(trace);
    stalls_during(trace, start, end)
}

/// Whether the message waits during the stall. One that arrives before its end has only lost its acknowledgement.
pub(crate) fn holds_back(stall: &Stall, arrow: &Arrow) -> bool {
    let is_withdrawn = arrow.loss == Some(DropCause::Cancelled);
    let waits = arrow.is_pending || arrow.ended_at >= if is_withdrawn { stall.since } else { end_of(stall) };
    (stall.from, stall.to) == (arrow.from, arrow.to) && arrow.sent_at < end_of(stall) && waits
}

/// Sets [`Arrow::is_stalled`].
pub(crate) fn mark_stalled(trace: &Trace, arrows: &mut [Arrow]) {
    let mut by_connection: ChunkMap<(NodeId, NodeId), Vec<&Stall>> = ChunkMap::new();
    for stall in &trace.stalls {
        by_connection.entry((stall.from, stall.to)).or_default().push(stall);
    }
    for arrow in arrows {
        let Some(stalls) = by_connection.get(&(arrow.from, arrow.to)) else { continue };
        let next = stalls.get(stalls.partition_point(|stall| end_of(stall) <= arrow.sent_at));
        arrow.is_stalled = next.is_some_and(|stall| holds_back(stall, arrow));
    }
}

/// As in `from 1.02 s until 2.57 s`.
pub(crate) fn describe_period(stall: &Stall) -> String {
    let until = stall.until.map_or("the end of the run".to_string(), |at| format_rounded_duration(at.0));
    format!("from {} until {until}", format_rounded_duration(stall.since.0))
}
