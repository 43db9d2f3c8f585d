//! Reads the states of nodes from a trace, for all formats.

use crate::describe::{format_rounded_duration, shorten};
use crate::words::named_parts;
use quorate_engine::collections::ChunkMap;
use quorate_engine::state::log::{PrivateState, StateChange};
use quorate_engine::state::{Datum, State};
use quorate_engine::trace::Trace;
use quorate_engine::{NodeId, Time};
use serde_json::{Value, json};

const FIELD_LENGTH_MAX: usize = 300;

pub(crate) fn changes(trace: &Trace) -> &[StateChange] {
    trace.state_log().map_or(&[], |log| &log.changes)
}

/// From when the trace lacks changes of declared state.
pub(crate) fn known_until(trace: &Trace) -> Option<Time> {
    trace.state_log()?.stopped_at.or(trace.events.last().filter(|_| trace.omitted_events > 0).map(|last| last.at))
}

/// The declared states after the events up to `at`. A node that is down keeps its last one.
pub(crate) fn states_at(trace: &Trace, at: Time) -> ChunkMap<NodeId, State> {
    let mut states: ChunkMap<NodeId, State> = ChunkMap::new();
    for change in changes(trace).iter().filter(|change| change.at <= at && !change.state.is_empty()) {
        let state = states.entry(change.node).or_default();
        *state = change.state.iter().fold(std::mem::take(state), |state, (name, value)| state.with(name, value.clone()));
    }
    states
}

pub(crate) fn role_name(trace: &Trace, node: NodeId) -> Option<&str> {
    trace.state_log()?.roles.iter().find(|(_, nodes)| nodes.contains(node)).map(|(name, _)| name.as_str())
}

/// Unlike the text of a state, this includes the variables that have become empty.
pub(crate) fn describe_change(changed: &State) -> String {
    Vec::from_iter(changed.iter().map(|(name, value)| format!("{name} {value:.12}"))).join(", ")
}

/// The name and the text of each field, of the timers, and of the disk.
pub(crate) fn private_rows(private: &PrivateState) -> Vec<(String, String)> {
    let timers = private.timers.iter().map(|(name, deadline)| format!("{name} at {}", format_rounded_duration(deadline.0)));
    let disk =
        (private.record_count > 0).then(|| format!("{} of {} records are durable", private.durable_count, private.record_count));
    let mut rows = named_parts(&private.fields);
    rows.push(("armed timers".to_string(), Vec::from_iter(timers).join(", ")));
    rows.push(("its disk".to_string(), disk.unwrap_or_default()));
    rows.into_iter().map(|(name, text)| (name, shorten(&text, FIELD_LENGTH_MAX))).collect()
}

pub(crate) fn state_json(state: &State) -> Value {
    state.iter().map(|(name, value)| (name, value_json(value))).collect()
}

pub(crate) fn value_json(value: &Datum) -> Value {
    match value {
        Datum::Null | Datum::Opaque => Value::Null,
        Datum::Bool(flag) => json!(flag),
        Datum::Integer(number) => serde_json::Number::from_i128(*number).map_or_else(|| json!(number.to_string()), Value::Number),
        Datum::Float(number) => json!(number),
        Datum::List(items) => items.iter().map(value_json).collect(),
        Datum::Map(entries) => entries.iter().map(|(key, value)| (key.to_string(), value_json(value))).collect(),
        Datum::Record(fields) => fields.iter().map(|(name, value)| (*name, value_json(value))).collect(),
        Datum::Variant(name, content) if **content != Datum::Null => json!({ *name: value_json(content) }),
        text => json!(text.to_string()),
    }
}
