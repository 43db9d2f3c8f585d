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
use quorate_engine::trace::{InitialState, Trace, TraceEvent, TraceEventKind};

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
    let delivered = arrows.iter().filter(|arrow| arrow.loss.is_none() && arrow.from.0.max(arrow.to.0) < trace.nodes);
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
    let describe_value = |(name, size): (&str, u64)| match name.strip_prefix("clock ")?.split_once(' ')? {
        (direction, "(ns)") => Some(format!("is {} {direction}", format_rounded_duration(size))),
        (direction, _) => Some(format!("runs {} ppm {direction}", size as f64 / 1e3)),
    };
    let describe = |(node, state): (u32, &InitialState)| {
        let deviations: Vec<String> = state.summary.values.into_iter().filter_map(describe_value).collect();
        (!deviations.is_empty()).then(|| format!("of {} {}", node_name(trace, NodeId(node)), deviations.join(" and ")))
    };
    let mut clocks = (0..).zip(&trace.initial_states).filter(|_| has_programs(trace)).filter_map(describe);
    let told = clocks.by_ref().take(NODES_MAX).collect::<Vec<_>>().join("; that ");
    let rest = if clocks.next().is_some() { "; further clocks deviate too" } else { "" };
    (!told.is_empty()).then(|| format!("At the start, the clock {told}{rest}"))
}

/// The content of a sent message. The recorded text of a message to or from a service has its route before the body.
pub(crate) fn content<'t>(trace: &'t Trace, send: &TraceEvent) -> &'t str {
    let text = trace.text(send);
    match send.kind {
        TraceEventKind::Send { to, .. } if is_service(trace, to) || is_service(trace, send.node) => {
            text.split_once(": ").map_or(text, |(_route, body)| body)
        }
        _ => text,
    }
}

/// The line of standard error, if the event is one. It may contain any character.
pub(crate) fn logged_line(trace: &Trace, event: &TraceEvent) -> Option<String> {
    fact_text(trace, event, "Logged").map(unescape)
}

pub(crate) fn is_logged_line(trace: &Trace, event: &TraceEvent) -> bool {
    fact_text(trace, event, "Logged").is_some()
}

/// The words of a note, such as that of a stale answer. They follow the node's name.
pub(crate) fn note(trace: &Trace, event: &TraceEvent) -> Option<String> {
    fact_text(trace, event, "Noted").map(|text| one_line(&unescape(text)).into_owned())
}

/// The text between the quotes of a fact such as `Logged("…")`. The end of a long one is missing.
fn fact_text<'t>(trace: &'t Trace, event: &TraceEvent, variant: &str) -> Option<&'t str> {
    if !has_programs(trace) || !matches!(event.kind, TraceEventKind::Fact(_)) {
        return None;
    }
    let text = trace.text(event).strip_prefix(variant)?.strip_prefix("(\"")?;
    Some(text.strip_suffix("\")").unwrap_or(text))
}

/// Undoes the escapes of a string's `Debug` text. An escape that is cut off becomes `…`.
fn unescape(text: &str) -> String {
    let (mut result, mut letters) = (String::with_capacity(text.len()), text.chars());
    while let Some(letter) = letters.next() {
        result.push(match (letter == '\\').then(|| letters.next()) {
            None => letter,
            Some(Some('n')) => '\n',
            Some(Some('r')) => '\r',
            Some(Some('t')) => '\t',
            Some(Some('0')) => '\0',
            Some(Some('u')) => {
                let digits: String = letters.by_ref().skip(1).take_while(|digit| *digit != '}').collect();
                u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32).unwrap_or('…')
            }
            Some(other) => other.unwrap_or('…'),
        });
    }
    result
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_are_undone_wherever_the_text_is_cut() {
        let line = "a \"b\" 'c' \\n\t\r\0\u{1b}[31m é\u{301} \u{202e}";
        let quoted = format!("{line:?}");
        let escaped = &quoted[1..quoted.len() - 1];
        assert_eq!(unescape(escaped), line);
        for (end, _) in escaped.char_indices() {
            let cut = unescape(&format!("{}…", &escaped[..end]));
            assert!(line.starts_with(cut.strip_suffix('…').expect("the cut is marked")), "{cut:?}");
        }
    }
}
