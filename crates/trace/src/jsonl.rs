//! Exports a trace as JSON Lines: a header, then one line per event. `docs/traces.md` describes the fields.

use crate::describe::{describe_state, event_name};
use crate::node_states::{known_until, state_json, value_json};
use crate::program::{content, escape_hidden_in_json, logged_line, note, replica_count};
use crate::stalls::recorded_stalls;
use crate::words::named_parts;
use crate::{RunInfo, node_name};
use quorate_engine::collections::ChunkMap;
use quorate_engine::state::log::{StateChange, StateLog};
use quorate_engine::trace::{FAULTS_MAX, Trace, TraceEvent, TraceEventKind};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

pub fn export(trace: &Trace, run_info: &RunInfo) -> String {
    if let Some(log) = trace.state_log() {
        return export_with_values(trace, run_info, log);
    }
    let header = escape_hidden_in_json(trace, header(trace, run_info).to_string());
    std::iter::once(header).chain(event_lines(trace)).map(|line| line + "\n").collect()
}

/// Adds the states, and the contents of messages, as JSON values.
fn export_with_values(trace: &Trace, run_info: &RunInfo, log: &StateLog) -> String {
    let mut header = header(trace, run_info);
    let (at_start, later) = log.changes.split_at(log.changes.partition_point(|change| change.event.is_none()));
    let start_line = |change: &StateChange| with_change(json!({ "node": change.node.to_string(), "at_ns": change.at.0 }), change);
    header["states_at_start"] = at_start.iter().map(start_line).collect();
    header["states_at_end"] =
        log.end.states.iter().map(|(node, state)| (node.to_string(), state.as_ref().map(state_json))).collect();
    header["states_until_ns"] = json!(known_until(trace).map(|at| at.0));
    header["private_until_ns"] = json!(log.private_stopped_at.or(known_until(trace)).map(|at| at.0));
    let mut changes: ChunkMap<Option<u32>, Vec<&StateChange>> = ChunkMap::new();
    later.iter().for_each(|change| changes.entry(change.event).or_default().push(change));
    let lines = trace.events.iter().enumerate().map(|(id, event)| {
        let mut line = Value::from_iter(event_line(trace, id, event).0);
        trace.message_value(event).iter().for_each(|value| line["value"] = value_json(value));
        changes.remove(&Some(id as u32)).into_iter().flatten().fold(line, with_change)
    });
    std::iter::once(header).chain(lines).map(|line| format!("{line}\n")).collect()
}

fn with_change(mut line: Value, change: &StateChange) -> Value {
    change.state.iter().for_each(|(name, value)| line["changes"][name] = value_json(value));
    if let Some(private) = &change.private {
        line["private"] = json!({
            "fields": Value::from_iter(named_parts(&private.fields)),
            "timers_ns": Value::from_iter(private.timers.iter().map(|(name, deadline)| (name, deadline.0))),
            "new_records": private.new_records,
            "records": private.record_count,
            "durable_records": private.durable_count,
        });
    }
    line
}

/// The line of each event, without its line end. These bytes are also the leaves of certificates: a change of their form needs a
/// new version of that format.
pub fn event_lines(trace: &Trace) -> impl Iterator<Item = String> {
    trace.events.iter().enumerate().map(|(id, event)| {
        let line = serde_json::to_string(&event_line(trace, id, event)).expect("the keys are strings");
        escape_hidden_in_json(trace, line)
    })
}

/// The fields of an object, in order. A `Value` would hash and copy each key, which takes longer than writing the line.
struct Line(Vec<(&'static str, Value)>);

impl Serialize for Line {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

/// Builds the first line, which describes the run, its faults and its operations.
fn header(trace: &Trace, run_info: &RunInfo) -> Value {
    let RunInfo { name, summary, protocol, seed, failures } = run_info;
    let failures: Vec<Value> = failures.iter().map(|(check, evidence)| json!({ "check": check, "found": evidence })).collect();
    let operations = trace.operations.iter().map(|operation| {
        json!({
            "id": operation.id.0,
            "client": operation.client,
            "to": node_name(trace, operation.to),
            "request": operation.request,
            "answer": operation.response,
            "invoked_ns": operation.invoked.0,
            "completed_ns": operation.completed.map(|at| at.0),
            "outcome": operation.status.name(),
        })
    });
    let mut header = json!({
        "trace": 1,
        "scenario": name,
        "summary": summary,
        "protocol": protocol,
        "seed": seed,
        "nodes": replica_count(trace),
        "ended_ns": trace.ended.0,
        "events": trace.events.len(),
        "left_out": trace.omitted_events,
        "failures": failures,
        "faults": trace.faults.iter().map(|(at, fault)| json!({ "at_ns": at.0, "fault": fault.to_string() })).collect::<Vec<_>>(),
        "operations": operations.collect::<Vec<_>>(),
    });
    if trace.faults.len() >= FAULTS_MAX {
        header["faults_cut_off"] = true.into();
    }
    let stalls = Vec::from_iter(recorded_stalls(trace).map(|stall| {
        let [from, to] = [stall.from, stall.to].map(|node| node_name(trace, node));
        json!({ "from": from, "to": to, "since_ns": stall.since.0, "until_ns": stall.until.map(|at| at.0) })
    }));
    if !stalls.is_empty() {
        header["stalls"] = stalls.into();
    }
    if let Some(program_names) = trace.program_names() {
        header["services"] = json!(program_names.names[replica_count(trace) as usize..]);
    }
    header
}

/// Builds the line of an event, with only the fields that apply to its kind.
fn event_line(trace: &Trace, id: usize, event: &TraceEvent) -> Line {
    let mut fields = Vec::with_capacity(12);
    let mut insert = |key, value: Value| fields.push((key, value));
    let logged = matches!(event.kind, TraceEventKind::Fact(_)).then(|| logged_line(trace, event)).flatten();
    insert("id", json!(id));
    insert("at_ns", json!(event.at.0));
    insert("node", json!(node_name(trace, event.node)));
    insert("event", json!(if logged.is_some() { "log" } else { event_name(&event.kind) }));
    let kind_name = |kind: &u16| json!(trace.kinds[usize::from(*kind)].name);
    match &event.kind {
        TraceEventKind::Send { message, to, kind: message_kind, fate, .. } => {
            insert("message", json!(message));
            insert("to", json!(node_name(trace, *to)));
            insert("kind", kind_name(message_kind));
            match fate {
                Ok(arrives) => insert("arrives_ns", json!(arrives.0)),
                Err(cause) => insert("lost", json!(cause.name())),
            }
            insert("content", json!(content(trace, event)));
            if let Some(lie) = trace.lie(event) {
                insert("falsified", json!(lie));
            }
        }
        TraceEventKind::Copy { message, copy_of: original_message, arrives } => {
            insert("message", json!(message));
            insert("of", json!(original_message));
            insert("arrives_ns", json!(arrives.0));
        }
        TraceEventKind::Receive { message, from, kind: message_kind } => {
            insert("message", json!(message));
            insert("from", json!(node_name(trace, *from)));
            insert("kind", kind_name(message_kind));
        }
        TraceEventKind::Lose { message, cause } => {
            insert("message", json!(message));
            insert("lost", json!(cause.name()));
        }
        TraceEventKind::Timer(_) => insert("timer", json!(trace.text(event))),
        TraceEventKind::Fact(_) => match logged {
            Some(line) => insert("line", json!(line)),
            None => insert("fact", json!(note(trace, event).as_deref().unwrap_or(trace.text(event)))),
        },
        TraceEventKind::State(state) => insert("state", json!(describe_state(trace.state(*state)))),
        TraceEventKind::Publish(digest) => insert("digest", json!(format!("{digest:016x}"))),
        TraceEventKind::Violation(violation) => {
            let violation = trace.violation(*violation);
            insert("check", json!(violation.property));
            insert("evidence", json!(violation.evidence));
        }
        TraceEventKind::Sync(count) | TraceEventKind::Synced(count) => insert("records", json!(count)),
        TraceEventKind::Crash | TraceEventKind::Restart | TraceEventKind::Pause | TraceEventKind::Resume => {}
    }
    if trace.is_by_twin(event) {
        insert("twin", json!(true));
    }
    if let Some(cause) = event.cause {
        insert("cause", json!(cause));
    }
    if let Some(operation) = event.operation {
        insert("operation", json!(operation.0));
    }
    Line(fields)
}
