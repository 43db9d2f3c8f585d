//! Tells when TCP connections are stalled.

use super::join_names;
use crate::node_name;
use crate::stalls::{describe_period, recorded_stalls};
use quorate_engine::Time;
use quorate_engine::trace::Trace;

/// The simultaneous stalls of one sender share a sentence. A stall that precedes the trace is told at its start.
pub(super) fn stall_sentences(trace: &Trace) -> Vec<(Time, String)> {
    let stalls = Vec::from_iter(recorded_stalls(trace));
    let groups = stalls.chunk_by(|one, next| (one.from, one.since, one.until) == (next.from, next.since, next.until));
    let sentences = groups.map(|group| {
        let (first, receivers) = (group[0], join_names(group.iter().map(|stall| node_name(trace, stall.to))));
        let (noun, verb) = if group.len() == 1 { ("connection", "is") } else { ("connections", "are") };
        let (sender, period) = (node_name(trace, first.from), describe_period(first));
        (first.since.max(trace.selection.from), format!("The {noun} from {sender} to {receivers} {verb} stalled {period}"))
    });
    sentences.collect()
}
