//! What is special about a trace of real programs: its last nodes may be services, its messages are JSON, and its facts are lines
//! of standard error and notes. Programs report no states, so [`novelty`] and [`focus`] find what matters from the messages alone.

pub(crate) mod focus;
pub(crate) mod novelty;

use crate::arrows::Arrow;
use crate::describe::format_rounded_duration;
use crate::node_name;
use quorate_check::visible::{is_hidden, one_line};
use quorate_engine::NodeId;
use quorate_engine::collections::CompactSort;
use quorate_engine::time::{MICROSECOND, Nanos};
use quorate_engine::trace::programs::ProgramDetails;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind};

pub(crate) fn has_programs(trace: &Trace) -> bool {
    trace.program_names().is_some()
}

pub(crate) fn has_machines(trace: &Trace) -> bool {
    trace.program_names().is_some_and(|names| names.has_machines)
}

/// The number of nodes that are not services.
pub(crate) fn replica_count(trace: &Trace) -> u32 {
    trace.nodes - trace.program_names().map_or(0, |names| names.service_count)
}

pub(crate) fn is_service(trace: &Trace, node: NodeId) -> bool {
    (replica_count(trace)..trace.nodes).contains(&node.0)
}

/// The median delay of the delivered messages that involve no client, but at least about the time that a handler takes.
pub(crate) fn typical_delay(trace: &Trace, arrows: &[Arrow]) -> Nanos {
    let delivered = arrows.iter().filter(|arrow| arrow.has_usual_delay() && arrow.from.0.max(arrow.to.0) < trace.nodes);
    let mut delays: Vec<Nanos> = delivered.map(|arrow| arrow.ended_at.since(arrow.sent_at)).collect();
    delays.compact_sort();
    delays.get(delays.len() / 2).copied().unwrap_or(0).max(100 * MICROSECOND)
}

/// The duration from which gaps between events all have the same width in a diagram.
pub(crate) fn widest_gap(trace: &Trace, arrows: &[Arrow]) -> Nanos {
    typical_delay(trace, arrows).saturating_mul(3)
}

/// Says how the clocks of the first nodes deviate from true time. These are the only initial states that programs have.
pub(crate) fn describe_clocks(trace: &Trace) -> Option<String> {
    const NODES_MAX: usize = 6;
    let describe = |(node, &(offset_ns, drift_ppb)): (&NodeId, &(i64, i64))| {
        let (side, pace) = (if offset_ns < 0 { "behind" } else { "ahead" }, if drift_ppb < 0 { "slower" } else { "faster" });
        let offset = (offset_ns != 0).then(|| format!("is {} {side}", format_rounded_duration(offset_ns.unsigned_abs())));
        let drift = (drift_ppb != 0).then(|| format!("runs {} ppm {pace}", drift_ppb.unsigned_abs() as f64 / 1e3));
        let deviations: Vec<String> = offset.into_iter().chain(drift).collect();
        (!deviations.is_empty()).then(|| format!("of {} {}", node_name(trace, *node), deviations.join(" and ")))
    };
    let mut clocks = ProgramDetails::of(trace).clocks.iter().filter_map(describe);
    let told = clocks.by_ref().take(NODES_MAX).collect::<Vec<_>>().join("; that ");
    let rest = if clocks.next().is_some() { "; further clocks deviate too" } else { "" };
    (!told.is_empty()).then(|| format!("At the start, the clock {told}{rest}"))
}

/// The content of a sent message. The recorded text of a message to or from a service has its route before the body.
pub(crate) fn content<'t>(trace: &'t Trace, send: &TraceEvent) -> &'t str {
    let TraceEventKind::Send { message, .. } = send.kind else { return trace.text(send) };
    &trace.text(send)[ProgramDetails::of(trace).body_starts.get(&message).copied().unwrap_or(0)..]
}

/// The line of standard error, if the event is one. It may contain any character.
pub(crate) fn logged_line(trace: &Trace, event: &TraceEvent) -> Option<String> {
    let TraceEventKind::Fact(fact) = event.kind else { return None };
    ProgramDetails::of(trace).logged_lines.get(&fact).cloned()
}

pub(crate) fn is_logged_line(trace: &Trace, event: &TraceEvent) -> bool {
    matches!(event.kind, TraceEventKind::Fact(fact) if ProgramDetails::of(trace).logged_lines.contains_key(&fact))
}

/// The words of a note, such as that of a stale answer. They follow the node's name.
pub(crate) fn note(trace: &Trace, event: &TraceEvent) -> Option<String> {
    let TraceEventKind::Fact(fact) = event.kind else { return None };
    ProgramDetails::of(trace).notes.get(&fact).map(|words| one_line(words).into_owned())
}

/// In the JSON export of programs, writes the characters that a terminal would interpret as escapes. The values stay the same.
pub(crate) fn escape_hidden_in_json(trace: &Trace, document: String) -> String {
    let is_escaped = |letter: char| letter != '\n' && is_hidden(letter);
    if !has_programs(trace) || !document.contains(is_escaped) {
        return document;
    }
    let mut result = String::with_capacity(document.len() + 16);
    for letter in document.chars() {
        if is_escaped(letter) { result += &format!("\\u{:04x}", u32::from(letter)) } else { result.push(letter) }
    }
    result
}
