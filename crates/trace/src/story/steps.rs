//! Tells any run handler by handler, with the changes of state. Traffic that changes nothing is folded.

use super::faults::fault_sentence;
use super::stalls::stall_sentences;
use super::{Sentence, find_operation, join_names, narrate, result_clause};
use crate::describe::{describe_content, describe_request, describe_state, format_rounded_duration};
use crate::facts::fact_statement;
use crate::node_states::{changes, describe_change, known_until, private_rows};
use crate::program::has_programs;
use crate::states::is_status_change;
use crate::words::{decisive_field, fields_of, omits_fields, without_debug_text};
use crate::{RunInfo, node_name};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::groups::group_in_order;
use quorate_engine::link::DropCause;
use quorate_engine::message::MessagePurpose;
use quorate_engine::state::State;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind as Kind};
use quorate_engine::{NodeId, Time};

const CONTENT_LENGTH_MAX: usize = 60;
/// This many handlers that led to an effect are told with it.
const CAUSES_MAX: usize = 3;

/// The events of one handler.
pub(crate) struct Step<'a> {
    pub(crate) events: &'a [TraceEvent],
    /// The index of the step that sent the message.
    cause: Option<usize>,
    new_states: Vec<String>,
}

pub fn narrate_steps(trace: &Trace, run_info: &RunInfo) -> Vec<Sentence> {
    if trace.state_log().is_none() {
        return narrate(trace, run_info);
    }
    let steps = split_into_steps(trace);
    let at_start = changes(trace).iter().filter(|change| change.event.is_none());
    let at_start =
        group_by_text(at_start.map(|change| (change.node, format!("{:.40}", change.state))).filter(|(_, text)| !text.is_empty()));
    let sentence = |at, text: String| Sentence { at, text: text + "." };
    let mut story = Vec::from_iter(
        at_start.into_iter().map(|(nodes, state)| sentence(trace.selection.from, format!("State of {nodes}: {state}"))),
    );
    let (mut faults, mut position) = (trace.faults.iter().peekable(), 0);
    let describe_fault = |(at, fault): &(Time, _)| Some(sentence(*at, fault_sentence(trace, fault)?));
    let is_told = choose_told(trace, &steps);
    let ends_told_exchange = |step: &Step<'_>| step.cause.is_some_and(|cause| is_told[cause]) && step.ends_exchange(trace);
    let marked = Vec::from_iter(steps.iter().zip(&is_told).map(|(step, is_told)| (step, *is_told || ends_told_exchange(step))));
    for run in marked.chunk_by(|one, next| !one.1 && !next.1) {
        while let Some(fault) = faults.next_if(|fault| trace.events_before_fault(fault) <= position) {
            story.extend(describe_fault(fault));
        }
        position += run.iter().map(|(step, _)| step.events.len()).sum::<usize>();
        story.extend(match run {
            [(step, true)] => step.describe(trace).map(|text| sentence(step.events[0].at, text)),
            _ => fold(trace, run.iter().flat_map(|(step, _)| step.events)),
        });
    }
    story.extend(faults.filter_map(describe_fault));
    story.extend(stall_sentences(trace).into_iter().map(|(at, text)| sentence(at, text)));
    story.extend(trace.operations.iter().filter_map(|operation| Some(result_clause(trace, operation)?.to_sentence())));
    let cut = trace.events.last().filter(|_| trace.omitted_events > 0).map_or(Time::NEVER, |last| last.at + 1);
    story.retain(|sentence| (trace.selection.from..trace.selection.until.min(cut)).contains(&sentence.at));
    story.extend(
        known_until(trace)
            .map(|at| sentence(at, "The trace is full, and lacks changes from here on; --from shows them".to_string())),
    );
    // The sort must keep the order within an instant.
    let mut numbered: Vec<(usize, Sentence)> = story.into_iter().enumerate().collect();
    numbered.compact_sort_by_key(|(index, sentence)| (sentence.at, *index));
    let failures = run_info
        .failures
        .iter()
        .map(|(name, evidence)| sentence(trace.ended, format!("{name} fails: {}", without_debug_text(evidence))));
    numbered.into_iter().map(|(_, sentence)| sentence).chain(failures).collect()
}

/// Groups of nodes, each with its state at the end of the traced period. Fields stand in where nothing is declared.
pub fn describe_final_states(trace: &Trace) -> Vec<(String, String)> {
    let Some(log) = trace.state_log() else { return Vec::new() };
    let has_fields = log.private_stopped_at.or(known_until(trace)).is_none();
    let describe = |node: NodeId, state: &State| {
        let private = log.changes.iter().rev().find(|change| change.node == node).and_then(|change| change.private.as_ref());
        let text = match private.filter(|_| has_fields) {
            _ if !state.is_empty() => format!("{state:.40}"),
            Some(private) => {
                let rows =
                    private_rows(private).into_iter().filter(|(_, text)| !["", "{}", "[]", "None"].contains(&text.as_str()));
                Vec::from_iter(rows.map(|(name, text)| format!("{name}: {text}"))).join("; ")
            }
            None => "not recorded; choose a shorter period with --from".to_string(),
        };
        if text.is_empty() { "nothing".to_string() } else { text }
    };
    group_by_text(
        log.end
            .states
            .iter()
            .map(|(node, state)| (*node, state.as_ref().map_or("down".to_string(), |state| describe(*node, state)))),
    )
}

/// Joins the nodes that have the same text.
fn group_by_text(texts: impl Iterator<Item = (NodeId, String)>) -> Vec<(String, String)> {
    let groups = group_in_order(texts.map(|(node, text)| (text, node.to_string())));
    groups.into_iter().map(|(text, nodes)| (join_names(nodes.into_iter()), text)).collect()
}

/// The event at `start` and its effects, including what a local client or an instant disk does at once.
fn events_of_handler(trace: &Trace, start: usize) -> &[TraceEvent] {
    let first = &trace.events[start];
    let continues = |next: &&TraceEvent| {
        next.at == first.at
            && match next.kind {
                _ if next.node != first.node => next.node.0 >= trace.nodes && matches!(next.kind, Kind::Receive { .. }),
                Kind::Synced(_) => next.cause.is_some_and(|cause| cause as usize >= start),
                Kind::Receive { .. } | Kind::Timer(_) | Kind::Lose { .. } => false,
                kind => !is_status_change(&kind),
            }
    };
    &trace.events[start..=start + trace.events[start + 1..].iter().take_while(continues).count()]
}

pub(crate) fn split_into_steps(trace: &Trace) -> Vec<Step<'_>> {
    let is_declared = changes(trace).iter().any(|change| !change.state.is_empty());
    let summary = |event: &TraceEvent| match event.kind {
        Kind::State(state) if !is_declared => Some(describe_state(trace.state(state))),
        Kind::Publish(digest) if !is_declared => trace.state_text(digest).map(String::from),
        _ => None,
    };
    let (mut steps, mut step_of_event) = (Vec::new(), Vec::new());
    while step_of_event.len() < trace.events.len() {
        let events = events_of_handler(trace, step_of_event.len());
        let cause =
            events[0].cause.filter(|_| !matches!(events[0].kind, Kind::Timer(_))).map(|event| step_of_event[event as usize]);
        step_of_event.resize(step_of_event.len() + events.len(), steps.len());
        steps.push(Step {
            events,
            cause,
            new_states: events.iter().filter_map(summary).filter(|text| !text.is_empty()).collect(),
        });
    }
    for change in changes(trace).iter().filter(|change| !change.state.is_empty()) {
        change
            .event
            .iter()
            .for_each(|event| steps[step_of_event[*event as usize]].new_states.push(describe_change(&change.state)));
    }
    steps
}

/// A step is told if it has an effect, leads to one, or handles a message other than a heartbeat from a step with an effect.
pub(crate) fn choose_told(trace: &Trace, steps: &[Step<'_>]) -> Vec<bool> {
    let is_heartbeat = |kind: u16| trace.kinds[usize::from(kind)].role == MessagePurpose::Heartbeat;
    let shows_no_state = steps.iter().all(|step| step.new_states.is_empty() || step.events[0].at == Time::ZERO);
    let is_effect = |event: &TraceEvent| match event.kind {
        Kind::Fact(fact) => fact_statement(trace, event, fact).is_some(),
        Kind::Send { to, kind, .. } => to.0.max(event.node.0) >= trace.nodes || shows_no_state && !is_heartbeat(kind),
        Kind::Crash | Kind::Restart | Kind::Pause | Kind::Resume | Kind::Violation(_) => true,
        _ => false,
    };
    let has_effect: Vec<bool> =
        steps.iter().map(|step| !step.new_states.is_empty() || step.events.iter().any(is_effect)).collect();
    let mut is_told = has_effect.clone();
    for (index, step) in steps.iter().enumerate() {
        let causes = std::iter::successors(step.cause, |cause| steps[*cause].cause).take(CAUSES_MAX);
        causes.filter(|_| has_effect[index]).for_each(|cause| is_told[cause] = true);
        let is_routine = matches!(step.events[0].kind, Kind::Receive { kind, .. } if is_heartbeat(kind));
        is_told[index] |= !is_routine && step.cause.is_some_and(|cause| has_effect[cause]);
    }
    is_told
}

/// Counts the messages that were sent, by kind, and the deliveries, losses and forced writes.
fn fold<'a>(trace: &Trace, events: impl Iterator<Item = &'a TraceEvent>) -> Option<Sentence> {
    let (mut counts, mut period) = (ChunkMap::<&str, u64>::new(), None);
    let (mut delivered, mut lost, mut withdrawn, mut forced) = (0, 0, 0, 0);
    for event in events {
        match event.kind {
            Kind::Send { kind, fate, .. } => {
                *counts.entry(trace.kinds[usize::from(kind)].name).or_default() += 1;
                lost += u64::from(fate.is_err());
            }
            Kind::Receive { .. } if event.node.0 < trace.nodes => delivered += 1,
            Kind::Lose { cause: DropCause::Cancelled, .. } => withdrawn += 1,
            Kind::Lose { .. } => lost += 1,
            Kind::Synced(_) => forced += 1,
            _ => continue,
        }
        period.get_or_insert((event.at, event.at)).1 = event.at;
    }
    let (at, until) = period?;
    let kinds = Vec::from_iter(counts.iter().map(|(kind, count)| format!("{count} {kind}"))).join(", ");
    let mut parts = Vec::from_iter((!kinds.is_empty()).then(|| format!("{kinds} sent")));
    let totals = [
        (delivered, "delivered"),
        (lost, "lost"),
        (withdrawn, "withdrawn"),
        (forced, if forced == 1 { "forced write" } else { "forced writes" }),
    ];
    parts.extend(totals.iter().filter(|(count, _)| *count > 0).map(|(count, words)| format!("{count} {words}")));
    Some(Sentence {
        at,
        text: format!("(Without any change, up to {}: {}.)", format_rounded_duration(until.0), parts.join("; ")),
    })
}

impl Step<'_> {
    /// Whether the step sends nothing, and handles no heartbeat.
    fn ends_exchange(&self, trace: &Trace) -> bool {
        self.events.iter().all(|event| match event.kind {
            Kind::Send { .. } => false,
            Kind::Receive { kind, .. } => trace.kinds[usize::from(kind)].role != MessagePurpose::Heartbeat,
            _ => true,
        })
    }

    /// Clients appear only in the steps of replicas, and by their results.
    fn describe(&self, trace: &Trace) -> Option<String> {
        let first = Some(&self.events[0]).filter(|first| first.node.0 < trace.nodes)?;
        // The facts of a recovery repeat the disk.
        let is_recovery = first.kind == Kind::Restart || first.at == Time::ZERO && describe_input(trace, first).is_none();
        // An instant disk finishes its forced writes within the step.
        let handlers = self.events.chunk_by(|_, next| !matches!(next.kind, Kind::Synced(_)));
        let mut parts = Vec::from_iter(handlers.flat_map(|events| describe_handler(trace, events, is_recovery)));
        parts.extend((!self.new_states.is_empty()).then(|| format!("now has {}", self.new_states.join(", then "))));
        (!parts.is_empty()).then(|| format!("{} {}", first.node, parts.join("; ")))
    }
}

fn describe_handler(trace: &Trace, events: &[TraceEvent], is_recovery: bool) -> Vec<String> {
    let mut parts = Vec::from_iter(describe_input(trace, &events[0]));
    let mut facts = Vec::from_iter(events.iter().filter_map(|event| match event.kind {
        Kind::Fact(fact) if !is_recovery => Some(fact_statement(trace, event, fact)?.trim_start_matches([':', ' ']).to_string()),
        _ => None,
    }));
    if facts.len() > 4 {
        facts.splice(2..facts.len() - 1, [format!("took {} more steps", facts.len() - 3)]);
    }
    parts.extend(facts);
    let sends = events.iter().filter_map(|event| describe_send(trace, event));
    parts.extend(group_by_text(sends).into_iter().map(|(receivers, message)| format!("sent {receivers} {message}")));
    parts.extend(events.iter().filter_map(|event| match event.kind {
        Kind::Violation(violation) => Some(format!("violated {}", trace.violation(violation).property)),
        _ => None,
    }));
    parts
}

pub(crate) fn describe_input(trace: &Trace, event: &TraceEvent) -> Option<String> {
    Some(match event.kind {
        Kind::Receive { from, kind, .. } => {
            match event.operation.filter(|_| from.0 >= trace.nodes).and_then(|id| find_operation(trace, id)) {
                Some(operation) => format!("got operation {} ({})", operation.id.0, describe_request(operation)),
                None => format!("got {} from {}", trace.kinds[usize::from(kind)].name, node_name(trace, from)),
            }
        }
        Kind::Lose { cause, .. } => {
            let send = &trace.events[event.cause? as usize];
            let reason = match cause {
                DropCause::Reset => "connection reset",
                DropCause::Cancelled => "withdrawn by its sender",
                _ => cause.name(),
            };
            format!("missed {} from {} ({reason})", describe_send(trace, send)?.1, node_name(trace, send.node))
        }
        Kind::Timer(_) => format!("ran its timer {}", trace.text(event)),
        Kind::Synced(_) => "finished a forced write".to_string(),
        Kind::Crash => "crashed".to_string(),
        Kind::Restart => "restarted".to_string(),
        Kind::Pause => "paused".to_string(),
        Kind::Resume => "resumed".to_string(),
        _ => return None,
    })
}

/// The content of a message, beginning with the field that decides.
pub(crate) fn describe_message(trace: &Trace, send: &TraceEvent, length_max: usize) -> String {
    let content = describe_content(trace, send, length_max);
    let decisive = decisive_field(&fields_of(trace, send)).filter(|field| !content.contains(field));
    Vec::from_iter(decisive.into_iter().chain((!content.is_empty()).then_some(content))).join(", ")
}

fn describe_send(trace: &Trace, event: &TraceEvent) -> Option<(NodeId, String)> {
    let Kind::Send { to, kind, fate, .. } = event.kind else { return None };
    let fields = describe_message(trace, event, CONTENT_LENGTH_MAX);
    let is_partial = !has_programs(trace) && omits_fields(&fields_of(trace, event), CONTENT_LENGTH_MAX);
    let fields = if fields.is_empty() { fields } else { format!(" ({fields}{})", if is_partial { ", …" } else { "" }) };
    let loss = match fate {
        Ok(_) => String::new(),
        Err(DropCause::Loss) => ", which was lost".to_string(),
        Err(cause) => format!(", which was lost ({})", cause.name()),
    };
    (to.0 < trace.nodes).then(|| (to, format!("{}{fields}{loss}", trace.kinds[usize::from(kind)].name)))
}
