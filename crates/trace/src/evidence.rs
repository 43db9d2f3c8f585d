//! Selects the part of a run that explains its first violation: the contradicting facts and the messages that led to them. A fact
//! is a node's statement about itself, such as "voted in term 4". Its subject is its first field, such as a term or a
//! transaction.

use crate::arrows::Arrow;
use crate::describe::parse_fact;
use crate::excerpt::{CausalHistory, end_of_handler, role_changes};
use crate::program::{self, has_programs};
use crate::stalls::holds_back;
use crate::states;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::fault::Fault;
use quorate_engine::link::DropCause;
use quorate_engine::trace::{InitialState, Trace, TraceEvent, TraceEventKind};
use quorate_engine::{NodeId, NodeSet, OpId, Time};

/// The events that explain a violation.
pub(crate) struct Evidence {
    /// A trace that contains only the selected events.
    pub(crate) trace: Trace,
    /// The index of each selected event in the whole trace.
    pub(crate) event_indices: Vec<usize>,
    /// The number of messages before the violation in the whole trace.
    pub(crate) message_count: usize,
    /// The replicas without selected events.
    pub(crate) uninvolved_nodes: Vec<NodeId>,
}

/// A run with at most this many messages before the violation is shown in full.
const FULL_TRACE_MESSAGES_MAX: usize = 30;

/// The maximum number of selected messages. A fact whose messages would exceed the limit is shown without them.
const SELECTED_MESSAGES_MAX: usize = 60;

const FACTS_MAX: usize = 10;

/// Limits the number of status changes (crashes, restarts, pauses) shown, and separately that of role changes. Above the limit,
/// none are shown, because so many would obscure the violation.
const CHANGES_MAX: usize = 12;

/// Selects the evidence. Returns `None` if the run is short enough to show in full, or if the violation does not involve
/// contradicting facts.
pub(crate) fn select_evidence(trace: &Trace, arrows: &[Arrow]) -> Option<Evidence> {
    if has_programs(trace) {
        return program::focus::select_evidence(trace, arrows);
    }
    let violating_facts = violating_facts(trace);
    let violation = trace.first_violation()?;
    let messages = arrows[..arrows.partition_point(|arrow| arrow.event < violation)].iter().filter(|arrow| !arrow.is_duplicate);
    let message_count = messages.count();
    if violating_facts.len() < 2 || message_count <= FULL_TRACE_MESSAGES_MAX {
        return None;
    }
    let mut selected_events = ChunkSet::from([violation]);
    let operations: ChunkSet<OpId> = violating_facts.iter().filter_map(|fact| trace.events[*fact].operation).collect();
    let mut nodes = ChunkSet::new();
    let mut sent_messages: ChunkSet<u32> = ChunkSet::new();
    let history = CausalHistory::new(trace, arrows);
    let subject = subject_of(trace, violation - 1);
    // One handler may serve several operations. Skip messages that belong to an unrelated operation, or that mention only other
    // subjects of the same type, such as another transaction.
    let is_relevant = |arrow: &Arrow| {
        let event = &trace.events[arrow.event];
        let content = trace.text(event);
        let concerns_other_subject =
            subject.is_some_and(|(type_prefix, name)| content.contains(type_prefix) && !content.contains(name));
        !concerns_other_subject
            && event.operation.is_none_or(|operation| operations.is_empty() || operations.contains(&operation))
    };
    for fact in violating_facts.iter().rev() {
        selected_events.insert(*fact);
        nodes.insert(trace.events[*fact].node);
        let causing_messages: Vec<&Arrow> = history.messages_leading_to(*fact).into_iter().map(|index| &arrows[index]).collect();
        if sent_messages.len() + causing_messages.len() > SELECTED_MESSAGES_MAX {
            continue;
        }
        for arrow in causing_messages.into_iter().filter(|arrow| arrow.event < violation && is_relevant(arrow)) {
            let (TraceEventKind::Send { message, .. } | TraceEventKind::Copy { message, .. }) = trace.events[arrow.event].kind
            else {
                continue;
            };
            selected_events.insert(arrow.event);
            sent_messages.insert(message);
            if arrow.loss.is_none() {
                nodes.insert(arrow.from);
            }
        }
    }
    // Messages to replicas without selected facts or messages had no effect on the violation.
    let is_unrelated = |event_kind: &TraceEventKind| matches!(event_kind, TraceEventKind::Send { to, .. } if !nodes.contains(to) && to.0 < trace.nodes);
    selected_events.retain(|index| !is_unrelated(&trace.events[*index].kind));
    selected_events.extend(restarts_between(trace, &violating_facts));
    let ends_selected_message = |event_kind: &TraceEventKind| match event_kind {
        TraceEventKind::Receive { message, .. } | TraceEventKind::Lose { message, .. } => sent_messages.contains(message),
        _ => false,
    };
    selected_events.extend((0..violation).filter(|index| ends_selected_message(&trace.events[*index].kind)));
    // Also select all crashes, pauses and role changes of these nodes in this interval, unless there are too many.
    let first_selected = *selected_events.first()?;
    let is_in_interval =
        |index: &usize| (first_selected..violation).contains(index) && nodes.contains(&trace.events[*index].node);
    let is_status_change = |index: &usize| states::is_status_change(&trace.events[*index].kind);
    let status_changes: Vec<usize> = (first_selected..violation).filter(is_in_interval).filter(is_status_change).collect();
    let role_changes: Vec<usize> = role_changes(trace).into_iter().filter(is_in_interval).collect();
    let shows_status = status_changes.len() <= CHANGES_MAX;
    // A crash can end a role, so roles are shown only if crashes are. Roles are also omitted if the violation concerns a single
    // transaction or message, because a node's role depends on all other transactions too.
    let shows_roles = shows_status && role_changes.len() <= CHANGES_MAX && subject.is_none();
    // A crash also ends a replicated state.
    let shows_states = shows_status && !states::highlights_roles(trace);
    let mut initial_states = vec![InitialState::default(); trace.initial_states.len()];
    for ((node, shown), actual) in (0..).zip(&mut initial_states).zip(states_before(trace, first_selected)) {
        shown.published = actual.published.filter(|_| shows_states && nodes.contains(&NodeId(node)));
        if shows_status {
            (shown.is_down, shown.is_paused) = (actual.is_down, actual.is_paused);
        }
        if shows_roles {
            shown.summary = actual.summary;
        }
    }
    if shows_status {
        selected_events.extend(status_changes);
    }
    if shows_roles {
        selected_events.extend(role_changes);
    }
    if shows_states {
        let is_change = |event: &TraceEvent| matches!(event.kind, TraceEventKind::Publish(_)) && nodes.contains(&event.node);
        selected_events
            .extend((first_selected..end_of_handler(trace, violation)).filter(|index| is_change(&trace.events[*index])));
    }
    let mut evidence_trace = trace.clone();
    evidence_trace.selection.nodes =
        Some(NodeSet::from_ranges(nodes.iter().filter(|node| node.0 < trace.nodes).map(|node| (node.0, node.0 + 1))));
    evidence_trace.events = selected_events.iter().map(|index| TraceEvent { cause: None, ..trace.events[*index] }).collect();
    evidence_trace.initial_states = initial_states;
    evidence_trace.faults = relevant_partitions(trace, arrows, &selected_events);
    let stalled_arrows = Vec::from_iter(arrows.iter().filter(|arrow| arrow.is_stalled && selected_events.contains(&arrow.event)));
    evidence_trace.stalls.retain(|stall| stalled_arrows.iter().any(|arrow| holds_back(stall, arrow)));
    evidence_trace.operations.retain(|operation| operations.contains(&operation.id));
    let uninvolved_nodes = (0..trace.nodes).map(NodeId).filter(|node| !nodes.contains(node)).collect();
    let event_indices = selected_events.into_iter().collect();
    Some(Evidence { trace: evidence_trace, event_indices, message_count, uninvolved_nodes })
}

/// Returns the event indices of the facts involved in the first violation. The last of them triggered the violation.
pub(crate) fn violating_facts(trace: &Trace) -> Vec<usize> {
    // The violation is recorded directly after the fact.
    let last_fact = trace.first_violation().and_then(|violation| violation.checked_sub(1));
    last_fact.map_or(Vec::new(), |last_fact| related_facts(trace, last_fact))
}

/// Replays the trace to compute the state of each node just before an event.
pub(crate) fn states_before(trace: &Trace, event_index: usize) -> Vec<InitialState> {
    let mut states = trace.initial_states.clone();
    for event in trace.events[..event_index].iter().filter(|event| event.node.0 < trace.nodes) {
        let state = &mut states[event.node.index()];
        match &event.kind {
            TraceEventKind::State(summary) => state.summary = *trace.state(*summary),
            TraceEventKind::Crash => *state = InitialState { is_down: true, ..InitialState::default() },
            TraceEventKind::Publish(digest) => state.published = Some(*digest),
            TraceEventKind::Restart => state.is_down = false,
            TraceEventKind::Pause => state.is_paused = true,
            TraceEventKind::Resume => state.is_paused = false,
            _ => {}
        }
    }
    states
}

/// If a fact's first field is a structured value such as `Tx { … }`, returns its type prefix (`Tx {`) and the whole value.
fn subject_of(trace: &Trace, fact: usize) -> Option<(&str, &str)> {
    let field = *parse_fact(trace.text(&trace.events[fact])).1.first()?;
    let bracket = field.find(['{', '('])?;
    // Strip the field name from `tx: Tx { … }`.
    let name = field[..bracket].find(": ").map_or(field, |colon| &field[colon + 2..]);
    Some((&name[..=name.find(['{', '('])?], name))
}

/// For each two consecutive facts of the same node, returns the node's last crash and last restart between them.
fn restarts_between(trace: &Trace, facts: &[usize]) -> ChunkSet<usize> {
    let mut restarts = ChunkSet::new();
    for (index, fact) in facts.iter().enumerate() {
        let node = trace.events[*fact].node;
        let Some(next_fact) = facts[index + 1..].iter().find(|next| trace.events[**next].node == node) else { continue };
        for event_kind in [TraceEventKind::Crash, TraceEventKind::Restart] {
            let is_match = |index: &usize| trace.events[*index].node == node && trace.events[*index].kind == event_kind;
            restarts.extend((*fact..*next_fact).rev().find(is_match));
        }
    }
    restarts
}

/// Returns the faults that start and heal each partition that dropped or stalled a selected message.
fn relevant_partitions(trace: &Trace, arrows: &[Arrow], selected_events: &ChunkSet<usize>) -> Vec<(Time, Fault)> {
    let is_blocked =
        |arrow: &&Arrow| (arrow.is_stalled || arrow.loss == Some(DropCause::Partition)) && selected_events.contains(&arrow.event);
    let blocked_arrows: Vec<&Arrow> = arrows.iter().filter(is_blocked).collect();
    let mut relevant_changes = ChunkSet::new();
    let mut open_partitions = ChunkMap::new();
    // A sentinel `Heal` closes all partitions that are still open at the end.
    for (at, fault) in trace.faults.iter().chain([&(Time::NEVER, Fault::Heal(u32::MAX))]) {
        match fault {
            Fault::Partition(id, partition) => {
                open_partitions.insert(*id, (*at, partition));
            }
            Fault::Heal(id) => {
                let healed_ids: Vec<u32> = if *at == Time::NEVER { open_partitions.keys().copied().collect() } else { vec![*id] };
                for id in healed_ids {
                    let Some((from, partition)) = open_partitions.remove(&id) else { continue };
                    let is_blocked_by_partition = |arrow: &&Arrow| {
                        let [sender, receiver] = [arrow.from, arrow.to].map(|node| partition.containing_sets(node));
                        if arrow.is_stalled {
                            // Blocked acknowledgements also stall a connection.
                            let blocks = partition.blocks(sender, receiver) || partition.blocks(receiver, sender);
                            return blocks && from <= arrow.ended_at && arrow.sent_at < *at;
                        }
                        (from..*at).contains(&arrow.ended_at) && partition.blocks(sender, receiver)
                    };
                    if blocked_arrows.iter().any(is_blocked_by_partition) {
                        relevant_changes.insert((from, id));
                        relevant_changes.insert((*at, id));
                    }
                }
            }
            _ => {}
        }
    }
    let is_shown = |(at, fault): &&(Time, Fault)| match fault {
        Fault::Partition(id, _) | Fault::Heal(id) => relevant_changes.contains(&(*at, *id)),
        _ => false,
    };
    trace.faults.iter().filter(is_shown).cloned().collect()
}

/// Returns the indices of the fact at event `last` and of earlier facts with the same subject, in ascending order. If there are
/// too many, facts of the same kind take priority.
fn related_facts(trace: &Trace, last: usize) -> Vec<usize> {
    let TraceEventKind::Fact(_) = trace.events[last].kind else { return Vec::new() };
    let (kind, subject) = parse_fact(trace.text(&trace.events[last]));
    let Some(subject) = subject.first() else { return Vec::new() };
    // A plain number cannot relate different kinds of facts: it may be a term in one and an index in another.
    let is_structured = subject.contains(['{', '(']);
    let (mut same_kind, mut other_kinds) = (vec![last], Vec::new());
    // Maps (node, fact text) to the fact's position in `same_kind` or `other_kinds`.
    let mut positions: ChunkMap<(NodeId, &str), usize> = ChunkMap::new();
    for index in (0..last).rev() {
        let event = &trace.events[index];
        let TraceEventKind::Fact(_) = event.kind else { continue };
        let text = trace.text(event);
        let (other_kind, fields) = parse_fact(text);
        if fields.first() != Some(subject) || (other_kind != kind && !is_structured) {
            continue;
        }
        let group = if other_kind == kind { &mut same_kind } else { &mut other_kinds };
        match positions.get(&(event.node, text)) {
            // A node may repeat a fact after a restart. Keep the earliest statement.
            Some(position) if is_structured => group[*position] = index,
            Some(_) => {}
            None => {
                positions.insert((event.node, text), group.len());
                group.push(index);
            }
        }
    }
    same_kind.truncate(FACTS_MAX);
    same_kind.extend(other_kinds.into_iter().take(FACTS_MAX - same_kind.len()));
    same_kind.compact_sort();
    same_kind
}
