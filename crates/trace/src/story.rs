//! Narrates a small run in plain sentences: faults, operations, lost or late messages, and facts. A fact is a node's statement
//! about itself; its sentence is derived from the fact's doc comment (its summary).

use crate::describe::{describe_request, format_rounded_duration, humanize_debug, parse_fact};
use crate::{RunInfo, node_name};
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::id::NodeSet;
use quorate_engine::ledger::DropCause;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::time::{Nanos, format_duration};
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind, TracedOperation};
use quorate_engine::{NodeId, Time};
use std::collections::BTreeSet;

/// A sentence of the story, and when it happens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sentence {
    pub at: Time,
    pub text: String,
}

/// A message is late if its delay exceeds the median delay by this factor.
const LATE_FACTOR: Nanos = 3;

/// Narrates a run up to its first violation.
pub fn narrate(trace: &Trace, run_info: &RunInfo) -> Vec<Sentence> {
    let violation = trace.first_violation();
    let end = violation.map_or(trace.ended, |index| trace.events[index].at);
    let mut clauses = event_clauses(trace, violation);
    clauses.extend(
        trace.faults.iter().filter_map(|(at, fault)| Some(Clause::standalone(*at, 0, fault_sentence(fault, trace.nodes)?))),
    );
    clauses.extend(trace.operations.iter().filter_map(|operation| result_clause(trace, operation)));
    clauses.retain(|clause| clause.at <= end);
    clauses.sort_by_key(|clause| (clause.at, clause.order));
    let mut sentences: Vec<Sentence> = merge_clauses(clauses).iter().map(Clause::to_sentence).collect();
    let mut failures = run_info.failures.clone();
    failures.dedup();
    sentences.extend(
        failures
            .into_iter()
            .map(|(property, evidence)| Sentence { at: end, text: format!("{property} is violated: {evidence}.") }),
    );
    abbreviate_long_numbers(&mut sentences);
    sentences
}

/// A statement in the story. Clauses are merged before they become sentences.
struct Clause {
    at: Time,
    /// Breaks ties within an instant: faults come first, then events by index, then the results of operations.
    order: usize,
    /// An opening phrase that names the triggering message, such as `After vote from n1, `. May be empty.
    cause: String,
    /// The nodes that the statement is about. Empty if the statement is already a whole sentence.
    subjects: Vec<String>,
    /// The text that follows the subjects. It begins with a space, `:` or `'s`.
    statement: String,
}

impl Clause {
    fn standalone(at: Time, order: usize, sentence: String) -> Clause {
        Clause { at, order, cause: String::new(), subjects: Vec::new(), statement: sentence }
    }

    fn to_sentence(&self) -> Sentence {
        Sentence { at: self.at, text: format!("{}{}{}.", self.cause, join_names(&self.subjects), self.statement) }
    }
}

/// Merges simultaneous clauses: identical statements by several nodes, and consecutive statements by one node.
fn merge_clauses(clauses: Vec<Clause>) -> Vec<Clause> {
    let mut merged: Vec<Clause> = Vec::new();
    for clause in clauses {
        if let Some(last) = merged.last_mut().filter(|last| {
            !clause.subjects.is_empty() && clause.cause.is_empty() && (last.at, &last.subjects) == (clause.at, &clause.subjects)
        }) {
            last.statement += &as_continuation(&clause.statement);
            continue;
        }
        let has_same_statement = |other: &&mut Clause| {
            !clause.subjects.is_empty() && (&other.cause, &other.statement) == (&clause.cause, &clause.statement)
        };
        let mut simultaneous = merged.iter_mut().rev().take_while(|other| other.at == clause.at);
        match simultaneous.find(has_same_statement) {
            Some(other) => other.subjects.extend(clause.subjects),
            None => merged.push(clause),
        }
    }
    merged
}

/// Rewrites a statement so that it can be appended to another statement about the same node.
fn as_continuation(statement: &str) -> String {
    match statement.strip_prefix("'s") {
        Some(property) => format!("; its{property}"),
        None => format!(";{}", statement.trim_start_matches(':')),
    }
}

/// Joins names as an English list: `n1`, `n1 and n2`, `n1, n2 and n3`.
fn join_names(names: &[String]) -> String {
    match names {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        names => names.concat(),
    }
}

fn list_nodes(nodes: &NodeSet) -> String {
    join_names(&nodes.iter().map(|node| node.to_string()).collect::<Vec<_>>())
}

/// Builds clauses for client requests, status changes, facts, and lost or late messages. If there is a violation, replica events
/// are limited to its causal past.
fn event_clauses(trace: &Trace, violation: Option<usize>) -> Vec<Clause> {
    let causal_past: BTreeSet<usize> =
        violation.map_or_else(|| (0..trace.events.len()).collect(), |violation| trace.causal_past(violation));
    let end = violation.map_or(trace.ended, |violation| trace.events[violation].at);
    let late_threshold = median_delay(trace).saturating_mul(LATE_FACTOR);
    let mut clauses: Vec<Clause> = Vec::new();
    // The (node, time, cause) of the previous fact. Facts from the same handler share a sentence.
    let mut last_handler = None;
    for index in 0..violation.unwrap_or(trace.events.len()) {
        let event = &trace.events[index];
        // Keep client events even if they are not in the causal past of the violation.
        if !causal_past.contains(&index) && event.node.0 < trace.nodes {
            continue;
        }
        let name = node_name(trace, event.node);
        let order = index + 1;
        let node_clause = |verb: &str| Clause {
            at: event.at,
            order,
            cause: String::new(),
            subjects: vec![name.clone()],
            statement: verb.to_string(),
        };
        let clause = match &event.kind {
            TraceEventKind::Crash => node_clause(" crashes"),
            TraceEventKind::Restart => node_clause(" restarts"),
            TraceEventKind::Pause => node_clause(" pauses"),
            TraceEventKind::Resume => node_clause(" resumes"),
            TraceEventKind::Send { to, fate, .. } if event.node.0 >= trace.nodes => {
                let is_lost = matches!(fate, Err(cause) if is_loss_on_link(*cause));
                Clause::standalone(
                    event.at,
                    order,
                    request_sentence(trace, index, *to) + if is_lost { ", but the request is lost" } else { "" },
                )
            }
            TraceEventKind::Send { to, kind, fate: Err(cause), .. } if is_loss_on_link(*cause) => {
                let kind = trace.kinds[usize::from(*kind)].name;
                Clause::standalone(
                    event.at,
                    order,
                    format!("The message {kind} from {name} to {} is lost", node_name(trace, *to)),
                )
            }
            TraceEventKind::Send { to, kind, fate: Ok(arrives), .. }
                if to.0 < trace.nodes && *arrives >= end && arrives.since(event.at) > late_threshold =>
            {
                let kind = trace.kinds[usize::from(*kind)].name;
                let duration = format_rounded_duration(arrives.since(event.at));
                let sentence =
                    format!("The message {kind} from {name} to {} is late: it takes {duration}", node_name(trace, *to));
                Clause::standalone(event.at, order, sentence)
            }
            // Skip the facts that nodes state at startup.
            TraceEventKind::Fact(_) if event.at == Time::ZERO && event.cause.is_none() => continue,
            TraceEventKind::Fact(fact) => {
                let statement = fact_statement(trace, event, *fact);
                let handler = Some((event.node, event.at, event.cause));
                if last_handler == handler
                    && let Some(clause) = clauses.last_mut().filter(|clause| !clause.subjects.is_empty())
                {
                    clause.statement += &as_continuation(&statement);
                    continue;
                }
                last_handler = handler;
                Clause { cause: describe_cause(trace, event, late_threshold), ..node_clause(&statement) }
            }
            _ => continue,
        };
        clauses.push(clause);
    }
    clauses
}

/// The median delay of the delivered messages that were sent to replicas.
fn median_delay(trace: &Trace) -> Nanos {
    let delay = |event: &TraceEvent| match &event.kind {
        TraceEventKind::Send { to, fate: Ok(arrives), .. } if to.0 < trace.nodes && event.node != *to => {
            Some(arrives.since(event.at))
        }
        _ => None,
    };
    let mut delays: Vec<Nanos> = trace.events.iter().filter_map(delay).collect();
    delays.sort_unstable();
    delays.get(delays.len() / 2).copied().unwrap_or(0)
}

/// Returns an opening phrase that names the peer message which triggered `event`, or an empty string if there was none.
fn describe_cause(trace: &Trace, event: &TraceEvent, late_threshold: Nanos) -> String {
    let cause_of = |event: &TraceEvent| event.cause.map(|cause| &trace.events[cause as usize]);
    let mut cause = cause_of(event);
    // Look through any disk writes between the message and the event.
    while let Some(write) = cause.filter(|cause| matches!(cause.kind, TraceEventKind::Sync(_) | TraceEventKind::Synced(_))) {
        cause = cause_of(write);
    }
    let Some(cause) = cause else { return String::new() };
    let TraceEventKind::Receive { from, kind, .. } = &cause.kind else { return String::new() };
    if from.0 >= trace.nodes || *from == event.node {
        return String::new();
    }
    let kind = trace.kinds[usize::from(*kind)].name;
    let age = cause.cause.map_or(0, |sending| cause.at.since(trace.events[sending as usize].at));
    let age = if age > late_threshold { format!(", sent {} earlier", format_rounded_duration(age)) } else { String::new() };
    format!("After {kind} from {}{age}, ", node_name(trace, *from))
}

/// A fact's summary that begins with one of these nouns, as in "The leader …", is about the node that stated the fact.
const NODE_NOUNS: &str = "server node leader follower process participant coordinator proposer acceptor replica worker vnode primary backup sender candidate";

/// Turns a fact into a predicate that can follow the node's name, such as ` voted in a term (term 2, candidate n0)`.
fn fact_statement(trace: &Trace, event: &TraceEvent, fact: u32) -> String {
    let summary = first_sentence(trace.fact_summary(fact));
    let (mut kind, mut fields) = parse_fact(trace.text(event));
    // Unwrap a wrapper variant: describe `Step(Promised { … })` as `Promised { … }`.
    if summary.is_empty() && fields.len() == 1 && fields[0].starts_with(|letter: char| letter.is_ascii_uppercase()) {
        (kind, fields) = parse_fact(fields[0]);
    }
    let fields: Vec<String> =
        fields.iter().filter(|field| !field.contains("digest")).map(|field| describe_field(field)).collect();
    let fields = fields.join(", ");
    let mut words = summary.splitn(3, ' ');
    let [article, noun, rest] = std::array::from_fn(|_| words.next().unwrap_or(""));
    let is_subject =
        ["A", "An", "The", "This"].contains(&article) && NODE_NOUNS.split(' ').any(|role| role == noun.trim_end_matches("'s"));
    let statement = match article {
        "" => format!(": {}", humanize_debug(kind)),
        "It" => format!(" {noun} {rest}"),
        _ if is_subject && noun.ends_with("'s") => format!("'s {rest}"),
        _ if is_subject => format!(" {rest}"),
        _ => format!(": {summary}"),
    };
    if fields.is_empty() { statement } else { format!("{statement} ({fields})") }
}

/// Returns the first sentence of a doc comment, without its full stop and without an explanation after a colon.
fn first_sentence(comment: &str) -> &str {
    let sentence = comment.split_once(". ").map_or(comment, |(first, _)| first).trim_end_matches('.');
    sentence.split_once(": ").map_or(sentence, |(first, _)| first)
}

/// Formats a field as words: `candidate n1` for `candidate: NodeId(1)`, and `ballot round 2` for `ballot: Ballot { round: 2 }`.
fn describe_field(field: &str) -> String {
    let text = humanize_debug(&field.replace("NodeId(", "(n")).replace('_', " ");
    let mut words: Vec<&str> = text.split(' ').collect();
    words.dedup();
    words.join(" ")
}

/// Replaces long numeric ids by `#1`, `#2` and so on, in order of first appearance.
fn abbreviate_long_numbers(sentences: &mut [Sentence]) {
    const DIGITS_MIN: usize = 12;
    let mut seen_numbers: Vec<String> = Vec::new();
    for sentence in sentences {
        let mut text = String::new();
        let mut rest = sentence.text.as_str();
        while let Some(start) = rest.find(|letter: char| letter.is_ascii_digit()) {
            let length = rest[start..].find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len() - start);
            let (before, number, after) = (&rest[..start], &rest[start..start + length], &rest[start + length..]);
            text += before;
            if length < DIGITS_MIN {
                text += number;
            } else {
                let index = seen_numbers.iter().position(|other| other == number).unwrap_or(seen_numbers.len());
                if index == seen_numbers.len() {
                    seen_numbers.push(number.to_string());
                }
                text += &format!("#{}", index + 1);
            }
            rest = after;
        }
        sentence.text = text + rest;
    }
}

/// Whether the link itself dropped the message. Drops caused by partitions and crashes are not narrated, because those faults
/// already are.
fn is_loss_on_link(cause: DropCause) -> bool {
    matches!(cause, DropCause::Loss | DropCause::Queue | DropCause::Corrupt)
}

/// Describes the client request that the event at `index` sends.
fn request_sentence(trace: &Trace, index: usize, to: NodeId) -> String {
    let event = &trace.events[index];
    let (client, to) = (node_name(trace, event.node), node_name(trace, to));
    let Some(operation) = event.operation.and_then(|id| trace.operations.iter().find(|operation| operation.id == id)) else {
        return format!("{client} asks {to}");
    };
    let is_repeated = trace.events[..index].iter().any(|other| other.node == event.node && other.operation == event.operation);
    let number = operation.id.0;
    match is_repeated {
        true => format!("{client} retries operation {number} at {to}"),
        false => format!("{client} asks {to}: {} (operation {number})", describe_request(operation)),
    }
}

/// Describes the result that the client received, or returns `None` if it received none.
fn result_clause(trace: &Trace, operation: &TracedOperation) -> Option<Clause> {
    let client = node_name(trace, NodeId(trace.nodes + operation.client));
    let result = match (operation.status, &operation.response) {
        (OperationStatus::Ok, Some(response)) if !response.is_empty() => format!("returns {response}"),
        (OperationStatus::Ok, _) => "is done".to_string(),
        (OperationStatus::Refused, _) => "is refused".to_string(),
        _ => return None,
    };
    let sentence = format!("{client} learns that operation {} {result}", operation.id.0);
    Some(Clause::standalone(operation.completed?, usize::MAX, sentence))
}

/// Describes a fault. Returns `None` for crashes, restarts, pauses and resumes, which are narrated from their trace events.
fn fault_sentence(fault: &Fault, nodes: u32) -> Option<String> {
    Some(match fault {
        Fault::Partition(_, Partition::Groups(groups)) => match &groups[..] {
            [one, other] if one.len() + other.len() == u64::from(nodes) && one.without(other) == *one => {
                let (smaller_side, larger_side) = if one.len() <= other.len() { (one, other) } else { (other, one) };
                format!("A partition cuts {} off from {}", list_nodes(smaller_side), list_nodes(larger_side))
            }
            groups => {
                let sides: Vec<String> = groups.iter().map(|group| format!("{{{}}}", list_nodes(group))).collect();
                format!("A partition leaves only these groups connected: {}", sides.join(", "))
            }
        },
        Fault::Partition(_, Partition::OneWay(from, to)) => {
            format!("Messages from {} to {} no longer arrive", list_nodes(from), list_nodes(to))
        }
        Fault::Heal(_) => "The partition heals".to_string(),
        Fault::Crash(..) | Fault::Restart(_) | Fault::Pause(_) | Fault::Resume(_) => return None,
        Fault::Leave(nodes) => format!("The disks of {} are removed with their nodes", list_nodes(nodes)),
        Fault::Join(nodes) => format!("New disks and nodes replace {}", list_nodes(nodes)),
        Fault::Wipe(nodes) => format!("The disks of {} are erased", list_nodes(nodes)),
        Fault::ClockJump(nodes, by_ns) => {
            let direction = if *by_ns < 0 { "back" } else { "ahead" };
            format!("The wall clocks of {} jump {direction} by {}", list_nodes(nodes), format_duration(by_ns.unsigned_abs()))
        }
        Fault::Drift(nodes, ppb) => {
            let direction = if *ppb < 0 { "slower" } else { "faster" };
            format!("The clocks of {} run {} % {direction}", list_nodes(nodes), ppb.unsigned_abs() as f64 / 1e7)
        }
        Fault::UsualDrift(nodes) => format!("The clocks of {} return to their normal rate", list_nodes(nodes)),
        fault => format!("Fault: {fault}"),
    })
}
