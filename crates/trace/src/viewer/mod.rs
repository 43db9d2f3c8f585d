//! Converts a trace to the JSON that the viewer reads. `viewer/run.js` declares its shape.

mod steps;
mod variables;

use crate::arrows::{Arrow, collect_arrows};
use crate::colours::{ArrowHead, all_arrow_styles, outcome_style};
use crate::diagram::operations::{brief_operation_label, operation_label, stays};
use crate::diagram::{CLIENT_LANES_MAX, describe_run, has_local_clients};
use crate::evidence::{select_evidence, violating_facts};
use crate::excerpt::choose_excerpt;
use crate::facts::fact_label;
use crate::lanes::{ShownReplicas, choose_replicas, order_lanes, partition_bars};
use crate::node_states::role_name;
use crate::program::focus::{labelled_notes, last_answer, named_operations};
use crate::program::{has_programs, typical_delay};
use crate::stalls::{end_of, recorded_stalls};
use crate::states::{highlighted_roles, role_label, state_intervals, state_labels};
use crate::{RunInfo, node_name, recorded_period, with_reported_violations};
use quorate_engine::collections::{ChunkMap, ChunkSet, HashMap};
use quorate_engine::fault::Partition;
use quorate_engine::trace::{Trace, TraceEventKind};
use quorate_engine::{NodeId, Time};
use serde_json::{Value, json};
use steps::Steps;

/// Interns strings, so that rows of numbers can refer to them by index.
#[derive(Default)]
struct TextTable {
    indices: HashMap<String, i64>,
    texts: Vec<String>,
}

impl TextTable {
    fn index_of(&mut self, text: &str) -> i64 {
        self.indices.get(text).copied().unwrap_or_else(|| {
            let index = self.texts.len() as i64;
            self.indices.insert(text.to_string(), index);
            self.texts.push(text.to_string());
            index
        })
    }
}

/// The part of the trace that the page shows when it opens, which is the same as in the SVG diagram.
struct InitialView {
    from: Time,
    until: Time,
    /// The indices of the events that sent the shown messages.
    sends: ChunkSet<usize>,
    /// The indices of the facts that have a label.
    facts: Vec<usize>,
    /// The ids of the operations that explain a failure, if only those are shown.
    operations: Option<Vec<u32>>,
    /// Whether the messages that had no effect are faint.
    fades_messages: bool,
}

impl InitialView {
    fn new(trace: &Trace, all_arrows: &[Arrow], replicas: &ShownReplicas, hides_clients: bool) -> InitialView {
        let evidence = select_evidence(trace, all_arrows);
        let has_lane = |node: &NodeId| if node.0 < trace.nodes { replicas.nodes.contains(node) } else { !hides_clients };
        let is_shown = |arrow: &&Arrow| has_lane(&arrow.from) && has_lane(&arrow.to);
        let (shown_trace, arrows) = match &evidence {
            Some(evidence) => (&evidence.trace, collect_arrows(&evidence.trace)),
            None => (trace, all_arrows.iter().filter(is_shown).cloned().collect()),
        };
        let excerpt = choose_excerpt(shown_trace, &arrows);
        let index_in_trace = |event: usize| evidence.as_ref().map_or(event, |evidence| evidence.event_indices[event]);
        InitialView {
            from: excerpt.from,
            until: excerpt.until,
            fades_messages: evidence.is_none() && !state_labels(trace, excerpt.until).is_empty(),
            sends: excerpt.arrow_indices.iter().map(|index| index_in_trace(arrows[*index].event)).collect(),
            operations: evidence.as_ref().map(|_| shown_trace.operations.iter().map(|operation| operation.id.0).collect()),
            facts: match has_programs(trace) {
                true => labelled_notes(shown_trace, &named_operations(trace)).into_iter().map(index_in_trace).collect(),
                false => violating_facts(trace),
            },
        }
    }
}

pub fn viewer_data(trace: &Trace, run_info: &RunInfo) -> Value {
    let trace = &*with_reported_violations(trace, run_info);
    let arrows = collect_arrows(trace);
    let replicas = choose_replicas(trace, &arrows);
    let clients = client_lanes(trace, &arrows);
    let opening = InitialView::new(trace, &arrows, &replicas, clients.is_empty());
    let (start, end) = recorded_period(trace);
    let first_partition = partition_bars(trace, opening.from, opening.until).into_iter().next();
    let lanes = order_lanes(trace, &clients, &replicas.nodes, first_partition.as_ref(), opening.from);
    let (title, mut about) = describe_run(trace, run_info);
    about.extend(replicas.note.iter().map(|note| format!(" {note}.")));

    let mut texts = TextTable::default();
    let steps = Steps::new(trace, start..=end, &mut texts);
    let partitions = partition_bars(trace, start, Time::NEVER).into_iter().map(|bar| {
        let sides = bar.partition.sets().into_iter().map(|side| lanes.iter().filter(|node| side.contains(**node)));
        json!({
            "from": bar.from.0, "until": bar.until.0, "text": format!("{:#}", bar.partition),
            "sides": Vec::from_iter(sides.map(|side| Vec::from_iter(side.map(|node| node.0)))),
            "isOneWay": matches!(bar.partition, Partition::OneWay(..)),
        })
    });
    // A local client's bar follows its request from replica to replica.
    let operations = trace.operations.iter().flat_map(|operation| {
        let (client, end) = (NodeId(trace.nodes + operation.client), trace.end_of(operation).unwrap_or(trace.ended));
        let stays = if clients.contains(&client) { vec![(client, operation.invoked, end)] } else { stays(trace, operation, end) };
        let longest = stays.iter().copied().max_by_key(|(_, from, until)| until.since(*from));
        stays.into_iter().map(move |stay @ (node, from, until)| {
            json!({
                "id": operation.id.0, "node": node.0, "from": from.0, "until": until.0, "colour": outcome_style(operation.status).0,
                "text": operation_label(trace, operation, ![client, operation.to].contains(&node)), "hasLabel": Some(stay) == longest,
                "briefText": brief_operation_label(trace, operation),
            })
        })
    });
    let roles = highlighted_roles(trace, start, end).into_iter().filter(|(node, ..)| replicas.nodes.contains(node));
    let roles = roles.map(|(node, state, from, until)| {
        json!({ "node": node.0, "from": from.0, "until": until.0, "text": role_label(&state), "role": state.role })
    });
    let kinds = trace.kinds.iter().zip(all_arrow_styles(trace, &arrows)).map(|(kind, style)| {
        json!({
            "name": kind.name, "colour": style.colour, "textColour": style.text_colour, "dashes": style.dashes.split('"').nth(1),
            "isHollow": style.head != ArrowHead::Filled, "isOpen": style.head == ArrowHead::Open,
        })
    });
    let facts =
        opening.facts.iter().filter_map(|index| Some((steps.of_event[*index], fact_label(trace, &trace.events[*index])?)));
    let mut data = json!({
        "title": title, "about": about, "replicas": trace.nodes, "programNames": trace.program_names().map(|names| &names.names),
        "start": start.0, "end": end.0, "isPartial": start > Time::ZERO || end < trace.ended,
        "typicalDelay": typical_delay(trace, &arrows),
        "lanes": Vec::from_iter(lanes.iter().map(|node| json!({ "node": node.0, "name": node_name(trace, *node), "role": role_name(trace, *node) }))),
        "kinds": Vec::from_iter(kinds),
        "opening": { "from": opening.from.0, "until": opening.until.0, "operations": opening.operations },
        "facts": Vec::from_iter(facts),
        "violations": violations(trace, run_info, &steps),
    });
    // `json!` would copy these.
    data["partitions"] = partitions.collect();
    data["operations"] = operations.collect();
    data["roles"] = roles.collect();
    data["stretches"] = stretches(trace, &lanes, start, end, opening.until).into();
    data["messages"] = steps.message_rows(trace, &arrows, &opening, &mut texts).into();
    add_stalls(&mut data, trace, &arrows);
    data["recordings"] = vec![variables::recording(trace, &replicas.nodes, &steps)].into();
    data["steps"] = steps.rows.into();
    data["texts"] = texts.texts.into();
    data
}

/// The first recorded step that violates each check. The evidence against real programs is complete with an answer.
fn violations(trace: &Trace, run_info: &RunInfo, steps: &Steps) -> Vec<Value> {
    let answer = has_programs(trace).then(|| last_answer(trace, &named_operations(trace))).flatten();
    let of_programs = run_info.failures.first().map(|(name, _)| name.as_str()).zip(answer);
    let monitored = trace.events.iter().enumerate().filter_map(|(index, event)| match event.kind {
        TraceEventKind::Violation(violation) => Some((trace.violation(violation).property, index)),
        _ => None,
    });
    let mut seen = ChunkSet::new();
    let firsts = monitored.filter(|(check, _)| seen.insert(*check));
    let entry = |check: &str, index: usize| {
        let event = &trace.events[index];
        json!({ "check": check, "at": event.at.0, "node": event.node.0, "step": steps.of_event[index] })
    };
    let of_programs = of_programs.map(|(check, index)| entry(check, index));
    of_programs.into_iter().chain(firsts.map(|(check, index)| entry(check, index))).collect()
}

/// Adds the stalls, and the indices of the messages that wait in one or never arrive. Omits empty lists.
fn add_stalls(data: &mut Value, trace: &Trace, arrows: &[Arrow]) {
    let stalls = recorded_stalls(trace)
        .map(|stall| json!({ "sender": stall.from.0, "receiver": stall.to.0, "from": stall.since.0, "until": end_of(stall).0 }));
    let indices = |applies: fn(&Arrow) -> bool| -> Vec<Value> {
        (0..arrows.len()).filter(|index| applies(&arrows[*index])).map(Value::from).collect()
    };
    let lists = [
        ("stalls", stalls.collect()),
        ("stalledMessages", indices(|arrow| arrow.is_stalled)),
        ("pendingMessages", indices(|arrow| arrow.is_pending)),
    ];
    for (key, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
        data[key] = list.into();
    }
}

/// A further entry for the `recordings` of [`viewer_data`], from a trace of the same events with the states of other periods.
pub fn further_recording(trace: &Trace, run_info: &RunInfo) -> Value {
    let trace = &*with_reported_violations(trace, run_info);
    let (start, end) = recorded_period(trace);
    let replicas = choose_replicas(trace, &collect_arrows(trace));
    variables::recording(trace, &replicas.nodes, &Steps::new(trace, start..=end, &mut TextTable::default()))
}

/// The instants of the opening view for whose states the budget of the trace did not suffice.
pub fn instants_without_states(trace: &Trace, run_info: &RunInfo) -> ChunkSet<Time> {
    let Some(known_until) = trace.state_log().and_then(|log| log.private_stopped_at.or(log.stopped_at)) else {
        return ChunkSet::new();
    };
    let trace = &*with_reported_violations(trace, run_info);
    let arrows = collect_arrows(trace);
    let opening = InitialView::new(trace, &arrows, &choose_replicas(trace, &arrows), client_lanes(trace, &arrows).is_empty());
    let ends =
        arrows.iter().filter(|arrow| opening.sends.contains(&arrow.event)).flat_map(|arrow| [arrow.sent_at, arrow.ended_at]);
    let marks = opening.facts.iter().copied().chain(trace.first_violation()).map(|event| trace.events[event].at);
    let faults = trace.faults.iter().map(|(at, _)| *at).filter(|at| (opening.from..=opening.until).contains(at));
    ends.chain(marks).chain(faults).filter(|at| *at >= known_until).collect()
}

/// Empty if the operations are drawn at their replicas.
fn client_lanes(trace: &Trace, arrows: &[Arrow]) -> ChunkSet<NodeId> {
    let clients: ChunkSet<NodeId> = trace.operations.iter().map(|operation| NodeId(trace.nodes + operation.client)).collect();
    if has_local_clients(trace, arrows) || clients.len() > CLIENT_LANES_MAX { ChunkSet::new() } else { clients }
}

/// The parts of the nodes' lines that are not plain: while a node is down or paused, or has a replicated state with a colour.
fn stretches(trace: &Trace, lanes: &[NodeId], start: Time, end: Time, opening_end: Time) -> Vec<Value> {
    let labels = Some(state_labels(trace, end)).filter(|labels| !labels.is_empty());
    let labels: ChunkMap<_, _> = labels.unwrap_or_else(|| state_labels(trace, opening_end));
    let mut stretches = Vec::new();
    for (node, intervals) in state_intervals(trace, lanes, start, end) {
        for (index, interval) in intervals.iter().enumerate() {
            let label = interval.state.and_then(|state| labels.get(&state));
            let status = [(interval.is_down, "down"), (interval.is_paused, "paused"), (label.is_some(), "up")];
            let Some((_, status)) = status.into_iter().find(|(applies, _)| *applies) else { continue };
            stretches.push(json!({
                "node": node.0, "from": interval.from.0, "until": intervals.get(index + 1).map_or(Time::NEVER, |next| next.from).0,
                "status": status, "text": label.map_or("", |(text, _)| text), "colour": label.map_or("", |(_, colour)| colour),
            }));
        }
    }
    stretches
}
