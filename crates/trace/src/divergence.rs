//! Finds the first event at which two supposedly identical runs diverge.

use crate::describe::describe_event;
use crate::node_name;
use quorate_engine::Time;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind};

/// Describes the first difference between two traces; `None` if they have the same events.
pub fn first_difference(first: &Trace, second: &Trace) -> Option<(Time, String)> {
    let index = (0..first.events.len().max(second.events.len())).find(|&index| {
        let (first_event, second_event) = (first.events.get(index), second.events.get(index));
        !first_event
            .zip(second_event)
            .is_some_and(|(first_event, second_event)| is_same_event(first, first_event, second, second_event))
    })?;
    let describe = |trace: &Trace| match trace.events.get(index) {
        Some(event) => format!("{} {}", node_name(trace, event.node), describe_event(trace, event)),
        None => "there are no more events".to_string(),
    };
    let at = first.events.get(index).or(second.events.get(index)).map_or(first.ended, |event| event.at);
    Some((at, format!("in the first run, {}; in the second, {}", describe(first), describe(second))))
}

/// Compares two events, including the texts and states that they reference in their own traces.
fn is_same_event(first: &Trace, first_event: &TraceEvent, second: &Trace, second_event: &TraceEvent) -> bool {
    let has_same_details = match (&first_event.kind, &second_event.kind) {
        (TraceEventKind::State(first_state), TraceEventKind::State(second_state)) => {
            first.state(*first_state) == second.state(*second_state)
        }
        (TraceEventKind::Violation(first_violation), TraceEventKind::Violation(second_violation)) => {
            first.violation(*first_violation) == second.violation(*second_violation)
        }
        _ => first.text(first_event) == second.text(second_event),
    };
    first_event == second_event && has_same_details
}
