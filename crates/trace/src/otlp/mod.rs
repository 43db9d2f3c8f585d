//! Exports each operation as an OpenTelemetry trace, in the JSON encoding of OTLP. The root span is the operation as its client
//! saw it. Each message and each forced write is a span below the one that caused it.

mod causes;
mod requests;

use crate::describe::{describe_answer, describe_content, describe_event, describe_request, shorten};
use crate::program::escape_hidden_in_json;
use crate::{RunInfo, node_name};
use causes::Steps;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Digest;
use quorate_engine::random::mix;
use quorate_engine::time::SECOND;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind, TracedOperation};
use quorate_engine::{NodeId, Roles, Time};
pub use requests::REQUEST_BYTES_MAX;
use requests::Requests;
use serde_json::{Value, json};

/// 2020-01-01 00:00 UTC in Unix time. OTLP cannot tell a time of 0 from a missing one.
pub const DEFAULT_EPOCH: u32 = 1_577_836_800;

// Values of OTLP's `SpanKind` and `StatusCode`, and W3C's trace flag.
const KIND_INTERNAL: u8 = 1;
const KIND_CLIENT: u8 = 3;
const KIND_CONSUMER: u8 = 5;
const STATUS_ERROR: u8 = 2;
const FLAG_SAMPLED: u8 = 1;

const CONTENT_LENGTH_MAX: usize = 200;

// These bound a span and its resource, so that both fit into a request even if all their characters need escapes.
const TEXT_LENGTH_MAX: usize = 1 << 16;
const EVENT_BYTES_MAX: usize = 1 << 20;

struct Span {
    name: String,
    kind: u8,
    node: NodeId,
    start: Time,
    end: Time,
    attributes: Vec<(&'static str, String)>,
    error: Option<String>,
}

struct Exporter<'t> {
    trace: &'t Trace,
    steps: Steps<'t>,
    /// Distinguishes the ids of this export from those of others.
    key: u64,
    epoch: u32,
}

/// Returns `ExportTraceServiceRequest`s below [`REQUEST_BYTES_MAX`], each as a line, or none if the trace has no event of an
/// operation. The run starts at the Unix time `epoch`, in seconds. That time and the run's `digest` determine the ids.
pub fn export(trace: &Trace, run_info: &RunInfo, roles: &Roles, digest: Digest, epoch: u32) -> Vec<String> {
    let key = mix(digest.0 as u64, epoch.into());
    let exporter = Exporter { trace, steps: Steps::of(trace), key, epoch };
    let resource_of = |node| escape_hidden_in_json(trace, resource_json(trace, run_info, roles, node).to_string());
    let mut requests = Requests::new(REQUEST_BYTES_MAX, &resource_of);
    for operation in &trace.operations {
        requests.add_trace(exporter.spans_of(operation));
    }
    requests.finish()
}

impl Exporter<'_> {
    /// Each span as JSON, with its node.
    fn spans_of(&self, operation: &TracedOperation) -> Vec<(NodeId, String)> {
        let tree = self.steps.tree(operation);
        let spans: Vec<Span> = tree.iter().map(|(step, _)| self.step_span(*step)).collect();
        let Some(last_end) = spans.iter().map(|span| span.end).max() else { return Vec::new() };
        // W3C Trace Context forbids ids of 0.
        let key = mix(self.key, operation.id.0.into()).max(1);
        let trace_id = format!("{:016x}{key:016x}", mix(key, self.key));
        let span_id = |step: Option<usize>| format!("{:016x}", mix(key, step.map_or(0, |step| step as u64 + 1)).max(1));
        let root_ids = json!({ "traceId": trace_id, "spanId": span_id(None) });
        let mut texts = vec![self.span_text(root_ids, self.root_span(operation, last_end))];
        for ((step, parent), span) in tree.into_iter().zip(spans) {
            let mut fields = json!({ "traceId": trace_id, "spanId": span_id(Some(step)), "parentSpanId": span_id(parent) });
            if let Some(notes) = self.steps.notes.get(&step) {
                set_events(&mut fields, notes.iter().map(|note| self.event_json(&self.trace.events[*note])));
            }
            texts.push(self.span_text(fields, span));
        }
        texts
    }

    /// An operation without a response ends with its last step.
    fn root_span(&self, operation: &TracedOperation, last_end: Time) -> Span {
        let request = describe_request(operation);
        let name = request.split(' ').next().filter(|word| !word.is_empty()).unwrap_or("operation").to_string();
        let mut attributes = vec![("quorate.operation", operation.id.0.to_string()), ("quorate.request", request)];
        attributes.extend(describe_answer(operation).map(|answer| ("quorate.response", answer)));
        let (start, end) = (operation.invoked, self.trace.end_of(operation).unwrap_or(last_end));
        let error = (operation.status != OperationStatus::Ok).then(|| operation.status.name().to_string());
        Span { name, kind: KIND_CLIENT, node: NodeId(self.trace.nodes + operation.client), start, end, attributes, error }
    }

    fn step_span(&self, step: usize) -> Span {
        let (trace, first) = (self.trace, &self.trace.events[step]);
        let last = self.steps.ends.get(&step).map(|end| &trace.events[*end]);
        let (start, end) = (first.at, last.unwrap_or(first).at);
        let error = match last.unwrap_or(first).kind {
            TraceEventKind::Send { fate: Err(cause), .. } | TraceEventKind::Lose { cause, .. } => {
                Some(format!("lost: {}", cause.name()))
            }
            TraceEventKind::Crash => Some("interrupted by a crash".to_string()),
            _ => None,
        };
        let mut attributes =
            Vec::from_iter((last.is_none() && error.is_none()).then(|| ("quorate.unfinished", true.to_string())));
        let (original, suffix) = match (first.kind, first.cause) {
            (TraceEventKind::Copy { .. }, Some(send)) => (&trace.events[send as usize], " (duplicate)"),
            _ => (first, ""),
        };
        let TraceEventKind::Send { to, kind, .. } = original.kind else {
            return Span { name: "fsync".to_string(), kind: KIND_INTERNAL, node: first.node, start, end, attributes, error };
        };
        attributes.push(("quorate.sender", node_name(trace, first.node)));
        attributes.push(("quorate.content", describe_content(trace, original, CONTENT_LENGTH_MAX)));
        let name = format!("{}{suffix}", trace.kinds[usize::from(kind)].name);
        Span { name, kind: KIND_CONSUMER, node: to, start, end, attributes, error }
    }

    fn span_text(&self, mut fields: Value, span: Span) -> (NodeId, String) {
        fields["flags"] = FLAG_SAMPLED.into();
        fields["name"] = shorten(&span.name, TEXT_LENGTH_MAX).into();
        fields["kind"] = span.kind.into();
        fields["startTimeUnixNano"] = self.unix_nanos(span.start);
        fields["endTimeUnixNano"] = self.unix_nanos(span.end);
        fields["attributes"] = attributes_json(&span.attributes);
        if let Some(message) = span.error {
            fields["status"] = json!({ "code": STATUS_ERROR, "message": message });
        }
        (span.node, escape_hidden_in_json(self.trace, fields.to_string()))
    }

    fn event_json(&self, event: &TraceEvent) -> Value {
        json!({ "timeUnixNano": self.unix_nanos(event.at), "name": shorten(&describe_event(self.trace, event), TEXT_LENGTH_MAX) })
    }

    /// OTLP writes integers of 64 bits as text.
    fn unix_nanos(&self, at: Time) -> Value {
        at.0.saturating_add(u64::from(self.epoch) * SECOND).to_string().into()
    }
}

fn resource_json(trace: &Trace, run_info: &RunInfo, roles: &Roles, node: NodeId) -> Value {
    let name = node_name(trace, node);
    let service = if node.0 >= trace.nodes { "client" } else { roles.role_of(node).unwrap_or(&name) };
    let attributes = [
        ("service.name", service.to_string()),
        ("service.namespace", run_info.name.clone()),
        ("service.instance.id", name),
        ("quorate.protocol", run_info.protocol.clone()),
        ("quorate.seed", run_info.seed.to_string()),
    ];
    json!({ "attributes": attributes_json(&attributes) })
}

fn attributes_json(attributes: &[(&str, String)]) -> Value {
    let attribute =
        |(key, value): &(&str, String)| json!({ "key": key, "value": { "stringValue": shorten(value, TEXT_LENGTH_MAX) } });
    attributes.iter().map(attribute).collect()
}

/// Keeps the first events, and counts the others as OTLP provides.
fn set_events(span: &mut Value, events: impl ExactSizeIterator<Item = Value>) {
    let count = events.len();
    let mut bytes = 0;
    let fits = |event: &Value| {
        bytes += event.to_string().len();
        bytes <= EVENT_BYTES_MAX
    };
    let kept: Vec<Value> = events.take_while(fits).collect();
    if kept.len() < count {
        span["droppedEventsCount"] = (count - kept.len()).into();
    }
    span["events"] = kept.into();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_counts_the_events_that_it_drops() {
        let mut span = json!({});
        set_events(&mut span, std::iter::repeat_n(json!("x".repeat(EVENT_BYTES_MAX / 4)), 10));
        assert_eq!(span["events"].as_array().map(Vec::len), Some(3));
        assert_eq!(span["droppedEventsCount"], 7);
    }
}
