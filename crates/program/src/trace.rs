//! Rewrites the trace that the engine recorded, so that it shows a run as the programs see it. Each service that was used becomes a
//! node, with an id between those of the programs and those of the clients.

use crate::cluster::Shared;
use crate::events::{NodeFact, Route};
use crate::node::Node;
use crate::own::describe_body;
use crate::services::Service;
use crate::workloads::{Request, Response, history_adapter};
use quorate_check::visible::is_hidden;
use quorate_engine::collections::ChunkMap;
use quorate_engine::ledger::CLIENT_KINDS;
use quorate_engine::outcome::Outcome;
use quorate_engine::random::{Purpose, RandomStreams};
use quorate_engine::setup::Setup;
use quorate_engine::state_summary::StateSummary;
use quorate_engine::trace::programs::{ProgramDetails, sent_message, stated_fact};
use quorate_engine::trace::{
    InitialState, OperationTexts, ProgramNames, Trace, TraceEvent, TraceEventKind, TraceSelection, list_briefly,
};
use quorate_engine::{MessageKind, NodeId, NodeSet};
use quorate_harness::history;

/// A recording has room for this many times the selected number of events, so that lines of standard error displace no others.
const RECORDING_FACTOR: usize = 5;
/// Lines and notes end where [`Trace::text`] cuts their facts.
const LINE_WIDTH_MAX: usize = 392;
const NOTE_WIDTH_MAX: usize = 393;

/// What the engine must record for [`rewrite`].
pub(crate) fn with_room_for_logs(selection: &TraceSelection) -> TraceSelection {
    TraceSelection { events_max: selection.events_max.saturating_mul(RECORDING_FACTOR), ..selection.clone() }
}

/// Describes operations in the words of their requests and replies, or else as histories do.
pub(crate) fn describe_operations(workload: &str, calls: &[(Request, Option<Response>)]) -> Vec<OperationTexts> {
    let describe = |((request_text, answer_text), (request, response)): (OperationTexts, &(Request, Option<Response>))| {
        if let (true, Some(Response::Body(body))) = (request.is_own, response) {
            return (describe_body(&request.body), Some(describe_body(&serde_json::from_str(body).unwrap_or_default())));
        }
        (
            describe_request(request).unwrap_or(request_text),
            response.as_ref().and_then(|response| describe_response(request, response)).or(answer_text),
        )
    };
    history::describe_operations(&history_adapter(workload), calls).into_iter().zip(calls).map(describe).collect()
}

fn describe_request(request: &Request) -> Option<String> {
    let (body, key) = (&request.body, &request.body["key"]);
    Some(match request.kind() {
        _ if request.is_own => describe_body(body),
        "generate" => "generate".to_string(),
        "broadcast" => format!("broadcast {}", body["message"]),
        "add" => format!("add {}", body.get("delta")?),
        "read" => format!("read key {}", body.get("key")?),
        "write" => format!("write {} to key {key}", body["value"]),
        "cas" => format!("cas key {key} from {} to {}", body["from"], body["to"]),
        "send" => format!("send {} to log {}", body["msg"], key.as_str()?),
        "txn" => format!("txn {}", body["txn"]),
        "enqueue" => format!("enqueue {}", body["element"]),
        "dequeue" => if request.is_drain { "dequeue until empty" } else { "dequeue" }.to_string(),
        kind @ ("acquire" | "release") => format!("{kind} lock {key}"),
        "renew" => format!("renew the lease of key {key}"),
        "lookup" => format!("look up the lease of key {key}"),
        "events" => "new events".to_string(),
        _ => return None,
    })
}

/// An empty text stands for a reply without a value.
fn describe_response(request: &Request, response: &Response) -> Option<String> {
    let list = |field: &str| response.field(field).as_array().map(|items| format!("[{}]", list_briefly(items)));
    match (response, response.field("type").as_str()) {
        (Response::Mismatch, _) if request.kind() == "acquire" => Some("error 22 (taken)".to_string()),
        (_, Some("error")) if request.kind() == "release" => Some(format!("error {} (not held)", response.field("code"))),
        (Response::Absent | Response::Mismatch, _) => Some(format!("{response:?}")),
        (Response::Polled(messages), _) => {
            Some(format!("[{}]", list_briefly(messages.iter().map(|polled| format!("{polled:?}")))))
        }
        (_, Some("read_ok")) => list("messages").or_else(|| list("value")),
        (_, Some("cas_ok")) => Some(String::new()),
        (_, Some("send_ok")) => Some(format!("offset {}", response.field("offset"))),
        (_, Some("dequeue_ok")) => list("drained"),
        (_, Some("acquire_ok")) => {
            Some(response.field("token").as_i64().map(|token| format!("token {token}")).unwrap_or_default())
        }
        (_, Some("write_ok")) => response.field("revision").as_i64().map(|revision| format!("revision {revision}")),
        (_, Some("events_ok")) => list("events").or_else(|| Some("[]".to_string())),
        (_, Some("txn_ok")) => Some(response.field("txn").to_string()),
        _ => None,
    }
}

/// Makes the offset and drift of each clock the initial state of its node, because a program shows no other.
pub(crate) fn add_clocks(trace: &mut Trace, setup: &Setup) {
    // The engine draws a clock's offset and drift from these lanes.
    let (key, [offset_lane, drift_lane]) = (RandomStreams::from_seed(setup.seed).stream(Purpose::Clock), [0, 1]);
    for (group, node) in setup.clocks.iter().flat_map(|group| group.nodes.iter().map(move |node| (group, node))) {
        let (offset, drift) = (group.offset_ns.draw(key, node.0, offset_lane), group.drift_ppb.draw(key, node.0, drift_lane));
        let values = [
            (if offset < 0 { "clock behind (ns)" } else { "clock ahead (ns)" }, offset.unsigned_abs()),
            (if drift < 0 { "clock slower (ppb)" } else { "clock faster (ppb)" }, drift.unsigned_abs()),
        ];
        trace.initial_states[node.index()].summary = StateSummary::without_role(values.into_iter().filter(|(_, size)| *size > 0));
        ProgramDetails::of_mut(trace).clocks.insert(node, (offset, drift));
    }
}

/// `outcome` is that of the report, and `selection` is what the caller asked for.
pub(crate) fn rewrite(trace: &mut Trace, shared: &Shared, outcome: &Outcome, selection: TraceSelection) {
    replace_kinds(trace, shared.kind_slots.len(), outcome.ledger.kinds());
    (trace.selection, trace.ended) = (selection, outcome.ended);
    limit_events(trace);
    *ProgramDetails::of_mut(trace) = details(trace);
    let is_used = |service: &Service| trace.events.iter().any(|event| route(trace, event).service() == Some(*service));
    let services: Vec<Service> = Service::ALL.into_iter().filter(is_used).collect();
    let first_service = add_nodes(trace, services.len() as u32);
    move_to_services(trace, |service| {
        NodeId(first_service + services.iter().position(|other| *other == service).expect("the service is used") as u32)
    });
    // ShiViz cannot read a host with a space or a quote.
    let is_unfit = |letter: char| is_hidden(letter) || letter.is_whitespace() || matches!(letter, '"' | '\\');
    let names = shared.options.node_names.iter().map(|name| name.replace(is_unfit, "_"));
    let names = names.chain(services.iter().map(|service| service.name().to_string())).collect();
    trace.set_program_names(ProgramNames {
        names,
        service_count: services.len() as u32,
        has_machines: shared.options.has_machines,
    });
}

/// The kinds of clients follow those of the nodes, of which the unused ones are gone.
fn replace_kinds(trace: &mut Trace, slot_count: usize, kinds: &[MessageKind]) {
    for event in &mut trace.events {
        if let TraceEventKind::Send { kind, .. } | TraceEventKind::Receive { kind, .. } = &mut event.kind
            && usize::from(*kind) >= slot_count
        {
            *kind = (usize::from(*kind) - slot_count + kinds.len() - CLIENT_KINDS.len()) as u16;
        }
    }
    trace.kinds = kinds.to_vec();
}

/// Keeps as many other events as were selected, and the last half as many lines of standard error among them. Drops the facts
/// that repeat a neighbouring event: a violation, a reply or a request to a service.
fn limit_events(trace: &mut Trace) {
    use NodeFact::{Acknowledged, AskedService, Broke, Logged, Probed};
    let (events, events_max) = (&trace.events, trace.selection.events_max);
    let is_line = |event| matches!(stated_fact::<Node>(trace, event), Some(Logged(_)));
    let is_repetition =
        |event| matches!(stated_fact::<Node>(trace, event), Some(Broke(_) | Acknowledged | AskedService | Probed(_)));
    let is_counted = |index: &usize| !is_line(&events[*index]) && !is_repetition(&events[*index]);
    let end = (0..events.len()).filter(is_counted).nth(events_max).unwrap_or(events.len());
    let last_dropped_line = (0..end).rev().filter(|index| is_line(&events[*index])).nth(events_max / 2);
    let (mut kept, mut new_indices) = (Vec::with_capacity(end), Vec::with_capacity(end));
    let mut omitted_count = events.len() - end;
    for (index, event) in events[..end].iter().enumerate() {
        // A fact causes no event, so every cause has a new index.
        new_indices.push(kept.len() as u32);
        if Some(index) <= last_dropped_line && is_line(event) {
            omitted_count += 1;
        } else if !is_repetition(event) {
            kept.push(TraceEvent { cause: event.cause.map(|cause| new_indices[cause as usize]), ..*event });
        }
    }
    trace.events = kept;
    trace.omitted_events += omitted_count as u64;
}

/// Inserts nodes before the clients, and returns the id of the first.
fn add_nodes(trace: &mut Trace, count: u32) -> u32 {
    let first = trace.nodes;
    let shift = |node: &mut NodeId| node.0 += if node.0 >= first { count } else { 0 };
    for event in &mut trace.events {
        shift(&mut event.node);
        if let TraceEventKind::Send { to: peer, .. } | TraceEventKind::Receive { from: peer, .. } = &mut event.kind {
            shift(peer);
        }
    }
    trace.nodes += count;
    trace.initial_states.resize(trace.nodes as usize, InitialState::default());
    if let Some(nodes) = &mut trace.selection.nodes {
        *nodes = nodes.union(&NodeSet::range(first, first + count));
    }
    first
}

fn route(trace: &Trace, event: &TraceEvent) -> Route {
    sent_message::<Node>(trace, event).map_or(Route::ToPeer, |packet| packet.route)
}

fn details(trace: &Trace) -> ProgramDetails {
    let mut details = ProgramDetails::default();
    for event in &trace.events {
        match (event.kind, stated_fact::<Node>(trace, event)) {
            (TraceEventKind::Fact(fact), Some(NodeFact::Logged(line))) => {
                details.logged_lines.insert(fact, shorten(line, LINE_WIDTH_MAX));
            }
            (TraceEventKind::Fact(fact), Some(NodeFact::Noted(words))) => {
                details.notes.insert(fact, shorten(words, NOTE_WIDTH_MAX));
            }
            (TraceEventKind::Send { message, .. }, _) if route(trace, event).service().is_some() => {
                details.body_starts.insert(message, route(trace, event).label().len());
            }
            _ => {}
        }
    }
    details
}

/// A character that needs an escape within double quotes has the width of that escape.
fn shorten(text: &str, width_max: usize) -> String {
    let mut width = 0;
    let excess = text.find(|letter: char| {
        width += if letter == '\'' { 1 } else { letter.escape_debug().len() };
        width > width_max
    });
    excess.map_or_else(|| text.to_string(), |end| format!("{}…", &text[..end]))
}

/// Moves one end of each message between a node and a service from the node to the service.
fn move_to_services(trace: &mut Trace, id_of: impl Fn(Service) -> NodeId) {
    // For each node and client, the cause of its last effect or the message that it received since.
    let mut current_causes = ChunkMap::new();
    for index in 0..trace.events.len() {
        let mut event = trace.events[index];
        let cause = event.cause.map(|cause| trace.events[cause as usize]);
        match (route(trace, &event), &mut event.kind, cause.map(|cause| (cause.node, cause.kind))) {
            (Route::FromService(service, _), ..) => event.node = id_of(service),
            (Route::ToService(service, _), TraceEventKind::Send { to, .. }, _) => *to = id_of(service),
            (_, TraceEventKind::Receive { from, .. }, Some((sender, TraceEventKind::Send { to, .. }))) => {
                (*from, event.node) = (sender, to);
            }
            (_, TraceEventKind::Lose { .. }, Some((_, TraceEventKind::Send { to, .. }))) => event.node = to,
            _ => {}
        }
        // The engine takes a request that reaches a service for an input of the node, and so for the cause of its next effects.
        // Only the note about the answer, which directly follows, is such an effect.
        let follows_service =
            cause.is_some_and(|cause| matches!(cause.kind, TraceEventKind::Receive { .. }) && cause.node != event.node);
        let is_note = matches!(event.kind, TraceEventKind::Fact(_)) && event.cause.map(|cause| cause as usize + 1) == Some(index);
        match event.kind {
            TraceEventKind::Receive { .. } => drop(current_causes.insert(event.node, Some(index as u32))),
            TraceEventKind::Send { .. } | TraceEventKind::Fact(_) | TraceEventKind::Violation(_) if !is_note => {
                let current_cause = current_causes.entry(event.node).or_default();
                event.cause = if follows_service { *current_cause } else { event.cause };
                *current_cause = event.cause;
            }
            _ => {}
        }
        // Requests and responses know their operation. All other events inherit it.
        if !matches!(event.kind, TraceEventKind::Send { to, .. } if to.0.max(event.node.0) >= trace.nodes) {
            event.operation = event.cause.and_then(|cause| trace.events[cause as usize].operation);
        }
        trace.events[index] = event;
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_line_is_cut_before_the_first_character_whose_escape_does_not_fit() {
        let line = "é'\"\u{1b}b";
        for (width, expected) in [(0, "…"), (2, "é'…"), (3, "é'…"), (9, "é'\"…"), (10, "é'\"\u{1b}…"), (11, line)] {
            assert_eq!(super::shorten(line, width), expected);
        }
    }
}
