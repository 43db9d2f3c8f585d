//! Builds the clauses about a run of real programs: operations, crashes, notes, and the last lines of standard error before a
//! failure. [`super::program_messages`] adds those about messages.

use super::program_messages::{describe_message, loss_phrase, message_clauses};
use super::{Clause, join_names};
use crate::arrows::{Arrow, collect_arrows};
use crate::describe::{describe_answer, describe_request, shorten};
use crate::node_name;
use crate::program::focus::{failure_point, named_operations};
use crate::program::{describe_clocks, is_service, logged_line, note};
use quorate_check::visible::one_line;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::trace::{Trace, TraceEventKind, TracedOperation};
use quorate_engine::{NodeId, OpId, Time};
use std::cmp::Reverse;

/// How many lines of standard error a story quotes.
const LINES_MAX: usize = 12;
/// If there are more, how many it quotes from each node of the evidence.
const LAST_LINES_MAX: usize = 2;
const LINE_LENGTH_MAX: usize = 100;

pub(super) fn program_clauses(trace: &Trace) -> Vec<Clause> {
    let (arrows, named) = (collect_arrows(trace), named_operations(trace));
    let mut clauses = message_clauses(trace, &arrows, &named);
    clauses.extend(node_clauses(trace));
    // The evidence of a violation has its own quotes.
    if trace.first_violation().is_none() {
        clauses.extend(log_clauses(trace, &named));
    }
    clauses.extend(clock_clause(trace));
    let requests = add_request_clauses(trace, &arrows, &named, &mut clauses);
    add_result_clauses(trace, &named, &requests, &ChunkMap::new(), &mut clauses);
    clauses
}

pub(super) fn clock_clause(trace: &Trace) -> Option<Clause> {
    describe_clocks(trace).map(|sentence| Clause::standalone(Time::ZERO, 0, sentence))
}

/// Changes of status, and notes. The notes about the answers of services are told with those answers.
pub(super) fn node_clauses(trace: &Trace) -> impl Iterator<Item = Clause> {
    trace.events.iter().enumerate().filter_map(|(index, event)| {
        let statement = match event.kind {
            TraceEventKind::Crash => " crashes (memory is lost, synced files survive)".to_string(),
            TraceEventKind::Restart => " restarts".to_string(),
            TraceEventKind::Pause => " pauses".to_string(),
            TraceEventKind::Resume => " resumes".to_string(),
            _ if event.cause.is_some_and(|cause| is_service(trace, trace.events[cause as usize].node)) => return None,
            _ => {
                let sentence = format!("{} {}", node_name(trace, event.node), note(trace, event)?);
                return Some(Clause::standalone(event.at, index + 1, sentence));
            }
        };
        Some(Clause { subjects: vec![node_name(trace, event.node)], ..Clause::standalone(event.at, index + 1, statement) })
    })
}

/// Quotes the distinct lines of standard error before the failure if they are few, and else the last ones of the named operations'
/// nodes. Skips copies of messages, which many libraries log.
fn log_clauses(trace: &Trace, named: &[&TracedOperation]) -> Vec<Clause> {
    let end = failure_point(trace, named).map_or(trace.ended, |(at, _)| at);
    // For each node and line, its last event and its count.
    let mut lines: ChunkMap<(NodeId, String), (usize, usize)> = ChunkMap::new();
    for (index, event) in trace.events.iter().enumerate().take_while(|(_, event)| event.at <= end) {
        let is_message = |line: &str| ["src", "dest", "body"].iter().all(|key| line.contains(key));
        if let Some(line) = logged_line(trace, event).filter(|line| !line.trim().is_empty() && !is_message(line)) {
            let (last, count) = lines.entry((event.node, line)).or_default();
            (*last, *count) = (index, *count + 1);
        }
    }
    let mut lines: Vec<_> = lines.into_iter().collect();
    lines.compact_sort_by_key(|(_, (index, _))| Reverse(*index));
    if lines.len() > LINES_MAX {
        let mut counts: ChunkMap<NodeId, usize> = named.iter().map(|operation| (operation.to, 0)).collect();
        lines.retain(|((node, _), _)| {
            counts.get_mut(node).is_some_and(|count| std::mem::replace(count, *count + 1) < LAST_LINES_MAX)
        });
    }
    let quote = |((node, line), (index, count)): ((NodeId, String), (usize, usize))| {
        let (node, line) = (node_name(trace, node), shorten(one_line(&line).trim(), LINE_LENGTH_MAX));
        let times = if count > 1 { format!(" ({count} times so far)") } else { String::new() };
        Clause::standalone(trace.events[index].at, index + 1, format!("{node} logs \"{line}\"{times}"))
    };
    lines.into_iter().take(LINES_MAX).map(quote).collect()
}

/// Marks the clause as one that a long story may leave out, unless the evidence names its operation.
pub(super) fn operation_clause(named: &[&TracedOperation], operation: &TracedOperation, clause: Clause) -> Clause {
    let is_evidence = named.iter().any(|other| other.id == operation.id);
    Clause { operation: (!is_evidence).then_some(operation.id), ..clause }
}

pub(super) fn request_sentence(trace: &Trace, operation: &TracedOperation, to: NodeId) -> String {
    let (client, to) = (node_name(trace, NodeId(trace.nodes + operation.client)), node_name(trace, to));
    format!("{client} asks {to}: {} (operation {})", describe_request(operation), operation.id.0)
}

/// Returns the index of each operation's first clause.
fn add_request_clauses(
    trace: &Trace,
    arrows: &[Arrow],
    named: &[&TracedOperation],
    clauses: &mut Vec<Clause>,
) -> ChunkMap<OpId, usize> {
    let operations: ChunkMap<OpId, &TracedOperation> =
        trace.operations.iter().map(|operation| (operation.id, operation)).collect();
    // For each operation, the index of its first clause and its last request.
    let mut requests: ChunkMap<OpId, (usize, &str)> = ChunkMap::new();
    let overlaps = overlaps(trace);
    for arrow in arrows.iter().filter(|arrow| arrow.from.0.max(arrow.to.0) >= trace.nodes && !arrow.is_duplicate) {
        let event = &trace.events[arrow.event];
        let Some(operation) = event.operation.and_then(|id| operations.get(&id)) else { continue };
        let (id, from, to, body) = (operation.id, node_name(trace, arrow.from), node_name(trace, arrow.to), trace.text(event));
        let loss = arrow.loss.map(|cause| loss_phrase(trace, arrow, cause));
        let mut clause = operation_clause(named, operation, Clause::standalone(event.at, arrow.event + 1, String::new()));
        if arrow.from.0 < trace.nodes {
            let sentence = |loss| format!("The answer of {from} to operation {} is {loss}", id.0);
            clauses.extend(loss.map(|loss| Clause { statement: sentence(loss), ..clause }));
            continue;
        }
        let (first_clause, last_body) = requests.entry(id).or_insert((clauses.len(), body));
        clause.statement = if *first_clause == clauses.len() {
            request_sentence(trace, operation, arrow.to)
        } else if std::mem::replace(last_body, body) == body {
            format!("{from} retries operation {} at {to}", id.0)
        } else {
            clause.is_routine = true;
            format!("{from} continues operation {} with {}", id.0, describe_message(trace, arrow))
        };
        if let Some(earlier) = overlaps.get(&arrow.event) {
            let ids = join_names(earlier.iter().map(|id| id.0.to_string()));
            let noun = if earlier.len() == 1 { "operation" } else { "operations" };
            clause.statement += &format!(", while {to} is still handling {noun} {ids}");
        }
        clause.statement.extend(loss.map(|loss| format!(", but the request is {loss}")));
        clauses.push(clause);
    }
    requests.into_iter().map(|(id, (index, _))| (id, index)).collect()
}

/// Tells each result, in the sentence of its request if the story has nothing between them. `errors` has those with which
/// operations have ended, if no note tells them.
pub(super) fn add_result_clauses(
    trace: &Trace,
    named: &[&TracedOperation],
    requests: &ChunkMap<OpId, usize>,
    errors: &ChunkMap<OpId, String>,
    clauses: &mut Vec<Clause>,
) {
    let ends = trace.operations.iter().filter_map(|operation| operation.completed);
    let mut times: Vec<_> =
        clauses.iter().map(|clause| clause.at).chain(trace.faults.iter().map(|(at, _)| *at)).chain(ends).collect();
    times.compact_sort();
    for operation in &trace.operations {
        let Some(completed) = operation.completed else { continue };
        let (client, id) = (node_name(trace, NodeId(trace.nodes + operation.client)), operation.id.0);
        let error = errors.get(&operation.id).map_or(String::new(), |error| format!(", with {}", error.trim_end_matches('.')));
        let result = match (operation.status, describe_answer(operation)) {
            (OperationStatus::Ok, Some(answer)) => format!("returns {answer}"),
            (OperationStatus::Ok, None) => "is done".to_string(),
            (OperationStatus::Refused, _) => format!("has definitely failed{error}"),
            _ if !error.is_empty() => format!("has an unknown outcome{error}"),
            _ => {
                let sentence = format!("{client} does not learn whether operation {id} took effect");
                clauses.push(operation_clause(named, operation, Clause::standalone(completed, usize::MAX, sentence)));
                continue;
            }
        };
        let time_count = times.partition_point(|at| *at <= completed) - times.partition_point(|at| *at < operation.invoked);
        match requests.get(&operation.id).filter(|_| time_count == 2) {
            Some(request) => clauses[*request].statement += &format!("; it {result}"),
            None => {
                let sentence = format!("{client} learns that operation {id} {result}");
                clauses.push(operation_clause(named, operation, Clause::standalone(completed, usize::MAX, sentence)));
            }
        }
    }
}

/// Maps the event of a request to the operations that its node has received but not yet answered when it arrives.
fn overlaps(trace: &Trace) -> ChunkMap<usize, Vec<OpId>> {
    let (mut open, mut overlaps) = (ChunkMap::<NodeId, ChunkSet<OpId>>::new(), ChunkMap::new());
    let completions: ChunkMap<OpId, _> =
        trace.operations.iter().filter_map(|operation| Some((operation.id, operation.completed?))).collect();
    for event in &trace.events {
        let open = open.entry(event.node).or_default();
        match (event.kind, event.operation) {
            (TraceEventKind::Crash, _) => open.clear(),
            (TraceEventKind::Send { to, .. }, Some(id)) if to.0 >= trace.nodes => drop(open.remove(&id)),
            (TraceEventKind::Receive { from, .. }, Some(id)) if from.0 >= trace.nodes => {
                // A node may never answer an operation that its client has given up.
                open.retain(|other| *other != id && completions.get(other).is_none_or(|at| *at > event.at));
                let request = event.cause.filter(|_| !open.is_empty());
                overlaps.extend(request.map(|request| (request as usize, open.iter().copied().collect())));
                open.insert(id);
            }
            _ => {}
        }
    }
    overlaps
}
