//! Formats events, states and times as text for diagrams and exported files.

use crate::node_name;
use crate::program::{content, has_programs, logged_line, note};
use crate::words::json::Body;
use crate::words::{describe_fields, describe_value, fields_of, without_debug_text};
use quorate_check::visible::one_line;
use quorate_engine::PropertyViolation;
use quorate_engine::state_summary::StateSummary;
use quorate_engine::time::{Nanos, format_duration};
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind, TracedOperation};

/// Describes an event in one line, as a statement about its node: `sends vote to n2: …`.
pub(crate) fn describe_event(trace: &Trace, event: &TraceEvent) -> String {
    let kind_name = |kind: &u16| trace.kinds[usize::from(*kind)].name;
    let text = match &event.kind {
        TraceEventKind::Send { to, kind: message_kind, fate, .. } => {
            let loss = fate.as_ref().err().map_or(String::new(), |cause| format!(", lost: {}", cause.name()));
            let lie = describe_lie(trace, event);
            format!("sends {} to {}{loss}: {}{lie}", kind_name(message_kind), node_name(trace, *to), content(trace, event))
        }
        TraceEventKind::Copy { .. } => "sent a message that the network duplicates".to_string(),
        TraceEventKind::Receive { from, kind: message_kind, .. } => {
            format!("receives {} from {}", kind_name(message_kind), node_name(trace, *from))
        }
        TraceEventKind::Lose { cause, .. } => format!("does not receive a message: {}", cause.name()),
        TraceEventKind::Timer(_) => format!("timer {} fires", trace.text(event)),
        TraceEventKind::Sync(count) => format!("forces {count} records to disk"),
        TraceEventKind::Synced(count) => format!("has {count} records on disk"),
        TraceEventKind::Fact(_) => match logged_line(trace, event) {
            Some(line) => format!("logs: {line}"),
            None => note(trace, event).unwrap_or_else(|| format!("states {}", trace.text(event))),
        },
        TraceEventKind::State(state) => format!("state: {}", describe_state(trace.state(*state))),
        TraceEventKind::Publish(digest) => format!("replicated state {digest:016x}"),
        TraceEventKind::Crash => "crashes".to_string(),
        TraceEventKind::Restart => "restarts".to_string(),
        TraceEventKind::Pause => "is paused".to_string(),
        TraceEventKind::Resume => "resumes".to_string(),
        TraceEventKind::Violation(violation) => {
            let PropertyViolation { property, evidence } = trace.violation(*violation);
            format!("{property} is violated: {evidence}")
        }
    };
    one_line(&if trace.is_by_twin(event) { format!("as its twin, {text}") } else { text }).into_owned()
}

/// The remark that follows the content of a falsified message. Empty for other messages.
pub(crate) fn describe_lie(trace: &Trace, send: &TraceEvent) -> String {
    trace.lie(send).map_or(String::new(), |lie| format!(" (falsified: {lie})"))
}

/// The name of an event's kind in exported files.
pub(crate) fn event_name(event_kind: &TraceEventKind) -> &'static str {
    match event_kind {
        TraceEventKind::Send { .. } => "send",
        TraceEventKind::Copy { .. } => "copy",
        TraceEventKind::Receive { .. } => "receive",
        TraceEventKind::Lose { .. } => "lose",
        TraceEventKind::Timer(_) => "timer",
        TraceEventKind::Sync(_) => "sync",
        TraceEventKind::Synced(_) => "synced",
        TraceEventKind::Fact(_) => "fact",
        TraceEventKind::State(_) => "state",
        TraceEventKind::Publish(_) => "publish",
        TraceEventKind::Crash => "crash",
        TraceEventKind::Restart => "restart",
        TraceEventKind::Pause => "pause",
        TraceEventKind::Resume => "resume",
        TraceEventKind::Violation(_) => "violation",
    }
}

/// Describes a state by its role and values: `leader, term 3`.
pub(crate) fn describe_state(state: &StateSummary) -> String {
    let values = state.values.iter().filter(|(name, _)| !name.is_empty()).map(|(name, value)| format!("{name} {value}"));
    let role = Some(state.role.to_string()).filter(|role| !role.is_empty());
    role.into_iter().chain(values).collect::<Vec<_>>().join(", ")
}

/// Splits the `Debug` output of a fact (a node's statement about itself) into its variant name and its top-level fields.
/// `Voted { term: 10, granted: true }` yields `Voted` and the fields `term: 10` and `granted: true`.
pub(crate) fn parse_fact(fact: &str) -> (&str, Vec<&str>) {
    let Some(kind_end) = fact.find(['(', '{']) else { return (fact.trim(), Vec::new()) };
    let (mut fields, mut depth, mut field_start) = (Vec::new(), 0, kind_end + 1);
    for (index, character) in fact.char_indices().skip_while(|(at, _)| *at <= kind_end) {
        match character {
            '(' | '{' | '[' => depth += 1,
            ')' | '}' | ']' if depth > 0 => depth -= 1,
            ')' | '}' | ',' if depth == 0 => {
                fields.push(fact[field_start..index].trim());
                field_start = index + 1;
            }
            _ => {}
        }
    }
    fields.retain(|field| !field.is_empty());
    (fact[..kind_end].trim(), fields)
}

/// Describes the content of a message in at most `length_max` characters, without the flags that its kind already names.
pub(crate) fn describe_content(trace: &Trace, send: &TraceEvent, length_max: usize) -> String {
    let TraceEventKind::Send { kind, .. } = send.kind else { return String::new() };
    if has_programs(trace) {
        return Body::parse(content(trace, send)).describe(length_max);
    }
    let kind = trace.kinds[usize::from(kind)].name.replace('-', " ");
    let fields = describe_fields(&fields_of(trace, send), length_max);
    let is_in_kind = |field: &str| field.contains(char::is_alphabetic) && kind.contains(field);
    fields.split(", ").filter(|field| !is_in_kind(field)).collect::<Vec<_>>().join(", ")
}

/// Puts the evidence of a failure into words, on one line. That of a program may quote its output, which must stay as it is.
pub(crate) fn describe_evidence(trace: &Trace, evidence: &str) -> String {
    if has_programs(trace) { one_line(evidence).into_owned() } else { without_debug_text(evidence) }
}

/// Describes an operation's request, such as `write 5`.
pub fn describe_request(operation: &TracedOperation) -> String {
    match operation.request.starts_with(char::is_uppercase) {
        true => describe_value(&operation.request),
        false => one_line(&operation.request).into_owned(),
    }
}

/// Describes the value that an operation returned, if any.
pub(crate) fn describe_answer(operation: &TracedOperation) -> Option<String> {
    let answer = operation.response.as_deref().filter(|answer| !["", "Done"].contains(answer))?;
    Some(if answer.starts_with(char::is_uppercase) {
        describe_value(answer).trim_end().to_string()
    } else {
        one_line(answer).into_owned()
    })
}

/// Shortens a text to at most `length_max` characters.
pub(crate) fn shorten(text: &str, length_max: usize) -> String {
    match text.char_indices().nth(length_max) {
        None => text.to_string(),
        Some(_) => text.chars().take(length_max.saturating_sub(1)).chain(['…']).collect(),
    }
}

/// Formats a duration with three significant digits.
pub(crate) fn format_rounded_duration(nanos: Nanos) -> String {
    if nanos == 0 {
        return "0 s".to_string();
    }
    let precision = 10u64.pow(nanos.ilog10().saturating_sub(2));
    separate_unit(&format_duration((nanos + precision / 2) / precision * precision))
}

/// Formats a period with three significant digits, or with as many as it takes to tell its ends apart.
pub(crate) fn format_period(from: Nanos, until: Nanos) -> String {
    let [rounded_from, rounded_until] = [from, until].map(format_rounded_duration);
    if rounded_from != rounded_until || from >= until {
        return format!("{rounded_from} to {rounded_until}");
    }
    let precision = 10u64.pow((until - from).ilog10().saturating_sub(1));
    let [from, until] = [from, until].map(|nanos| separate_unit(&format_duration(nanos / precision * precision)));
    format!("{from} to {until}")
}

/// Adds a space before the unit, and spells "us" with µ: `12.5us` becomes `12.5 µs`.
pub(crate) fn separate_unit(text: &str) -> String {
    let unit_start = text.find(|letter: char| letter.is_alphabetic()).unwrap_or(text.len());
    format!("{} {}", &text[..unit_start], text[unit_start..].replace("us", "µs"))
}
