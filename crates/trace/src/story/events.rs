//! Builds the clauses about the events of a trace: requests, changes of status and state, facts and messages.

use super::states::StateHistory;
use super::{Clause, find_operation, join_names, steps};
use crate::arrows::{Arrow, collect_arrows};
use crate::describe::{describe_request, format_rounded_duration};
use crate::evidence::violating_facts;
use crate::excerpt::{end_of_handler, handler_of};
use crate::facts::fact_statement;
use crate::node_name;
use crate::twins::acting_name;
use quorate_check::visible::one_line;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::link::DropCause;
use quorate_engine::time::Nanos;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind};
use quorate_engine::{NodeId, OpId, Time};

/// A message is late if its delay exceeds the median delay by this factor.
const LATE_FACTOR: Nanos = 3;

const RARE_FACTS_MAX: usize = 8;

/// The number of messages that the story follows back from a violation or an answer.
const CHAIN_LENGTH_MAX: usize = 4;

/// How far back the story looks for a message that another has overtaken.
const OVERTAKING_EVENTS_MAX: usize = 200;

/// The number of characters for the content of a message.
const CONTENT_LENGTH_MAX: usize = 56;

/// If there is a violation, the events of replicas are limited to its causal past, unless it concerns all nodes.
pub(super) fn event_clauses(trace: &Trace, violation: Option<usize>) -> Vec<Clause> {
    let is_global = violation.is_some_and(|violation| concerns_all_nodes(trace, violation));
    let causal_past = violation.filter(|_| !is_global).map(|violation| trace.causal_past(violation));
    let evidence: Vec<usize> = violating_facts(trace).into_iter().chain(violation).collect();
    let mut fact_counts = ChunkMap::new();
    for event in &trace.events {
        if let TraceEventKind::Fact(fact) = event.kind {
            *fact_counts.entry(trace.fact_story(fact)).or_default() += 1;
        }
    }
    // A check that runs after the end judges the answers, so those take the place of the evidence.
    let is_answer = |index: &usize| matches!(trace.events[*index].kind, TraceEventKind::Send { to, .. } if to.0 >= trace.nodes);
    let outcomes = if violation.is_some() { evidence.clone() } else { (0..trace.events.len()).filter(is_answer).collect() };
    let causes: ChunkSet<usize> = outcomes.into_iter().flat_map(|outcome| handlers_before(trace, outcome)).collect();
    let mut narrator = Narrator {
        causes: &causes,
        fact_counts,
        trace,
        end: violation.map_or(trace.ended, |violation| trace.events[violation].at),
        late_threshold: median_delay(trace).saturating_mul(LATE_FACTOR),
        pending_sends: collect_arrows(trace).iter().filter(|arrow| arrow.is_pending).map(|arrow| arrow.event).collect(),
        states: ChunkMap::new(),
        requested_operations: ChunkSet::new(),
        told_handlers: ChunkSet::new(),
    };
    let mut clauses = Vec::new();
    for index in 0..violation.unwrap_or(trace.events.len()) {
        let event = &trace.events[index];
        // Keep client events even if they are not in the causal past of the violation.
        if causal_past.as_ref().is_none_or(|past| past.contains(&index)) || event.node.0 >= trace.nodes {
            let clause = narrator.clause(index);
            clauses.extend(clause.map(|clause| Clause { is_routine: clause.is_routine && !evidence.contains(&index), ..clause }));
        }
    }
    // The handler of the violation may report its new state last. A check of all states comes before the handler's facts, too.
    let rest_of_handler = violation.map_or(0..0, |violation| violation..end_of_handler(trace, violation));
    let is_told = |kind| matches!(kind, TraceEventKind::Publish(_)) || is_global && matches!(kind, TraceEventKind::Fact(_));
    for index in rest_of_handler.filter(|index| is_told(trace.events[*index].kind)) {
        clauses.extend(narrator.clause(index).map(|clause| Clause { is_routine: false, ..clause }));
    }
    let untold_causes = causes.difference(&narrator.told_handlers).filter_map(|cause| narrator.handler_clause(*cause));
    clauses.extend(untold_causes.map(|clause| Clause { is_routine: violation.is_none(), ..clause }));
    // No fact tells how the states came about, so the story has every handler.
    let is_silent = clauses.iter().all(|clause| !clause.is_routine) && trace.operations.is_empty();
    let handlers = (0..if is_global || is_silent { violation.unwrap_or(trace.events.len()) } else { 0 })
        .filter(|index| !causes.contains(index));
    let last_handler = violation.and_then(|violation| handler_of(trace, violation));
    for index in handlers.filter(|index| !narrator.told_handlers.contains(index) && trace.events[*index].node.0 < trace.nodes) {
        let clause = narrator.handler_clause(index);
        clauses.extend(clause.map(|clause| Clause { is_routine: Some(index) != last_handler, ..clause }));
    }
    clauses
}

/// Whether a check of the nodes' states has found the violation. It then comes with a fact that says nothing.
fn concerns_all_nodes(trace: &Trace, violation: usize) -> bool {
    let previous = violation.checked_sub(1).map(|index| trace.events[index].kind);
    matches!(previous, Some(TraceEventKind::Fact(fact)) if trace.fact_story(fact) == Some("") && trace.fact_summary(fact).is_empty())
}

/// The receive events of the chain of messages that led to an event, latest first, and the replica's timer that began it.
fn handlers_before(trace: &Trace, event: usize) -> impl Iterator<Item = usize> + '_ {
    let previous = |handler: &usize| match trace.events[*handler] {
        TraceEvent { kind: TraceEventKind::Receive { .. }, cause, .. } => handler_of(trace, cause? as usize),
        _ => None,
    };
    std::iter::successors(handler_of(trace, event), previous).take(CHAIN_LENGTH_MAX)
}

/// Remembers what the story has told so far.
struct Narrator<'a> {
    /// The handlers that led to the evidence. Only their messages have fields.
    causes: &'a ChunkSet<usize>,
    /// By the story of a kind of fact.
    fact_counts: ChunkMap<Option<&'a str>, usize>,
    trace: &'a Trace,
    end: Time,
    late_threshold: Nanos,
    /// The events whose messages are in TCP connections when the run ends, and so have no known delay.
    pending_sends: ChunkSet<usize>,
    states: ChunkMap<NodeId, StateHistory<'a>>,
    requested_operations: ChunkSet<OpId>,
    /// The events whose handlers the story has mentioned.
    told_handlers: ChunkSet<usize>,
}

impl Narrator<'_> {
    fn clause(&mut self, index: usize) -> Option<Clause> {
        let (trace, event) = (self.trace, &self.trace.events[index]);
        let standalone = |sentence: String| Clause::standalone(event.at, index + 1, sentence);
        let about_node =
            |statement: &str| Clause { subjects: vec![acting_name(trace, event)], ..standalone(statement.to_string()) };
        let about_message = |to: NodeId, fate: String| {
            let (message, from, to) = (describe_message(trace, event), acting_name(trace, event), node_name(trace, to));
            Clause { is_routine: true, ..standalone(format!("The message {message} from {from} to {to} is {fate}")) }
        };
        Some(match &event.kind {
            TraceEventKind::Crash => {
                self.states.entry(event.node).or_default().forget_elements();
                about_node(" crashes")
            }
            TraceEventKind::Restart => about_node(" restarts"),
            TraceEventKind::Pause => about_node(" pauses"),
            TraceEventKind::Resume => about_node(" resumes"),
            TraceEventKind::Send { to, fate, .. } if event.node.0 >= trace.nodes => {
                let is_lost = matches!(fate, Err(cause) if is_loss_on_link(*cause));
                let sentence = self.request_sentence(event, *to) + if is_lost { ", but the request is lost" } else { "" };
                Clause { operation: event.operation, ..standalone(sentence) }
            }
            TraceEventKind::Send { to, fate: Err(cause), .. } if is_loss_on_link(*cause) => {
                Clause { is_loss: true, ..about_message(*to, "lost".to_string()) }
            }
            TraceEventKind::Send { to, fate: Ok(arrives), .. }
                if !self.pending_sends.contains(&index)
                    && to.0 < trace.nodes
                    && *arrives >= self.end
                    && arrives.since(event.at) > self.late_threshold =>
            {
                about_message(*to, format!("late: it takes {}", format_rounded_duration(arrives.since(event.at))))
            }
            TraceEventKind::Send { to, fate: Ok(_), .. } => about_message(*to, format!("falsified: {}", trace.lie(event)?)),
            // Skip the facts that nodes state at startup.
            TraceEventKind::Fact(_) if event.at == Time::ZERO && event.cause.is_none() => return None,
            TraceEventKind::Fact(fact) => {
                let clause = about_node(&fact_statement(trace, event, *fact)?);
                let has_rare_fact = self.fact_counts.get(&trace.fact_story(*fact)).is_some_and(|count| *count <= RARE_FACTS_MAX);
                Clause { cause: self.describe_cause(index), is_routine: true, has_rare_fact, ..clause }
            }
            TraceEventKind::Publish(digest) => {
                let clause = about_node(&self.state_statement(index, *digest)?);
                Clause { cause: self.describe_cause(index), is_routine: true, ..clause }
            }
            _ => return None,
        })
    }

    /// Tells of a node's new state, if it is the last state in its handler.
    fn state_statement(&mut self, index: usize, digest: u64) -> Option<String> {
        let (trace, event) = (self.trace, &self.trace.events[index]);
        if trace.events[index + 1..end_of_handler(trace, index)]
            .iter()
            .any(|next| matches!(next.kind, TraceEventKind::Publish(_)))
        {
            return None;
        }
        let is_from_peer = handler_of(trace, index).is_some_and(|handler| sender_of(trace, handler).is_some());
        self.states.entry(event.node).or_default().change_to(trace.state_text(digest)?, is_from_peer)
    }

    /// Returns an opening phrase that names the peer message which triggered an event. The phrase is empty if there was no such
    /// message, or if the story has just named it.
    fn describe_cause(&mut self, index: usize) -> String {
        let handler = handler_of(self.trace, index);
        let describe = |handler| Some((handler, self.describe_receipt(handler, self.causes.contains(&handler))?));
        let Some((receive, message)) = handler.and_then(describe) else { return String::new() };
        if self.told_handlers.insert(receive) { format!("After {message}, ") } else { String::new() }
    }

    fn handler_clause(&self, index: usize) -> Option<Clause> {
        let event = Some(&self.trace.events[index]).filter(|event| event.node.0 < self.trace.nodes)?;
        let node = acting_name(self.trace, event);
        let sentence = match event.kind {
            TraceEventKind::Timer(_) => format!("The timer {} of {node} fires", one_line(self.trace.text(event))),
            _ => format!("{node} receives {}", self.describe_receipt(index, true)?),
        };
        Some(Clause::standalone(event.at, index + 1, sentence))
    }

    /// Describes the message of another replica that an event receives: `vote (term 2) from n1, sent 5 ms earlier`.
    fn describe_receipt(&self, receive: usize, has_fields: bool) -> Option<String> {
        let trace = self.trace;
        let (from, event) = (sender_of(trace, receive)?, &trace.events[receive]);
        let mut send = &trace.events[event.cause? as usize];
        let mut remarks = Vec::new();
        if let TraceEventKind::Copy { .. } = send.kind {
            send = &trace.events[send.cause? as usize];
            remarks.push("duplicated by the network".to_string());
        }
        remarks.extend(trace.lie(send).map(|lie| format!("falsified ({lie})")));
        let from = if trace.is_by_twin(send) { acting_name(trace, send) } else { from.to_string() };
        let is_overtaken = |earlier: &&TraceEvent| {
            let is_pending = matches!(earlier.kind, TraceEventKind::Send { to, fate: Ok(arrives), .. } if to == event.node && arrives > event.at);
            is_pending && earlier.node == send.node && earlier.at < send.at
        };
        let overtaken = trace.events[..receive].iter().rev().take(OVERTAKING_EVENTS_MAX).find(is_overtaken);
        remarks.extend(overtaken.map(|earlier| format!("which overtook {}", describe_message(trace, earlier))));
        let overtaking = self.causes.contains(&receive).then(|| self.untold_overtaking(receive, send)).flatten();
        remarks.extend(overtaking.map(|later| format!("overtaken by {}", describe_message(trace, later))));
        let age = event.at.since(send.at);
        remarks.extend((age > self.late_threshold).then(|| format!("sent {} earlier", format_rounded_duration(age))));
        let remarks = if remarks.is_empty() { String::new() } else { format!(", {}", join_names(remarks.into_iter())) };
        // A message with a remark may be the cause of it all.
        let message = if has_fields || !remarks.is_empty() { describe_message(trace, send) } else { name_message(trace, send) };
        Some(format!("{message} from {from}{remarks}"))
    }

    /// A later message of the same sender that arrived before this one, and whose arrival the story does not tell.
    fn untold_overtaking(&self, receive: usize, send: &TraceEvent) -> Option<&TraceEvent> {
        let events = &self.trace.events;
        let is_receipt = |index: &usize| events[*index].node == events[receive].node && sender_of(self.trace, *index).is_some();
        let is_untold = |index: &usize| !self.told_handlers.contains(index) && !self.causes.contains(index);
        let receipts = (0..receive).rev().take(OVERTAKING_EVENTS_MAX).filter(is_receipt).filter(is_untold);
        let mut sends = receipts.filter_map(|index| Some(&events[events[index].cause? as usize]));
        sends.find(|later| matches!(later.kind, TraceEventKind::Send { .. }) && later.node == send.node && later.at > send.at)
    }

    fn request_sentence(&mut self, event: &TraceEvent, to: NodeId) -> String {
        let (client, to) = (node_name(self.trace, event.node), node_name(self.trace, to));
        let Some(operation) = event.operation.and_then(|id| find_operation(self.trace, id)) else {
            return format!("{client} asks {to}");
        };
        let id = operation.id;
        match self.requested_operations.insert(id) {
            true => format!("{client} asks {to}: {} (operation {})", describe_request(operation), id.0),
            false => format!("{client} retries operation {} at {to}", id.0),
        }
    }
}

/// If the event receives a message of another replica, returns that replica.
fn sender_of(trace: &Trace, event: usize) -> Option<NodeId> {
    let TraceEventKind::Receive { from, .. } = trace.events[event].kind else { return None };
    (from.0 < trace.nodes && from != trace.events[event].node).then_some(from)
}

fn name_message(trace: &Trace, send: &TraceEvent) -> String {
    let TraceEventKind::Send { kind, .. } = send.kind else { return "a message".to_string() };
    trace.kinds[usize::from(kind)].name.to_string()
}

/// Describes a message by its kind and content: `prepare (ballot 3 of n1)`.
fn describe_message(trace: &Trace, send: &TraceEvent) -> String {
    let (name, content) = (name_message(trace, send), steps::describe_message(trace, send, CONTENT_LENGTH_MAX));
    if content.is_empty() { name } else { format!("{name} ({content})") }
}

/// The median delay of the delivered messages between replicas, apart from stalls.
pub(super) fn median_delay(trace: &Trace) -> Nanos {
    let delay = |event: &TraceEvent| match &event.kind {
        TraceEventKind::Send { to, fate: Ok(arrives), .. } if to.0.max(event.node.0) < trace.nodes && event.node != *to => {
            Some(arrives.since(event.at))
        }
        _ => None,
    };
    let is_held = |arrow: &&Arrow| arrow.is_stalled || arrow.is_pending;
    let held: ChunkSet<usize> = collect_arrows(trace).iter().filter(is_held).map(|arrow| arrow.event).collect();
    let events = trace.events.iter().enumerate().filter(|(index, _)| !held.contains(index));
    let mut delays: Vec<Nanos> = events.filter_map(|(_, event)| delay(event)).collect();
    delays.compact_sort();
    delays.get(delays.len() / 2).copied().unwrap_or(0)
}

/// Whether the link itself dropped the message. Drops caused by partitions and crashes are not narrated, because those faults
/// already are.
fn is_loss_on_link(cause: DropCause) -> bool {
    matches!(cause, DropCause::Loss | DropCause::Queue | DropCause::Corrupt)
}
