//! Selects what a diagram shows: an interval around the violation, the first fault or the first operations, and the messages in
//! it that had an effect.

use crate::arrows::Arrow;
use crate::lanes::{LANES_MAX, partition_bars};
use crate::program::{has_programs, is_logged_line, replica_count};
use crate::states::{count_states, is_status_change};
use crate::{LEMMAS, recorded_period};
use quorate_engine::Violation;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::fault::Fault;
use quorate_engine::finding::Finding;
use quorate_engine::link::DropCause;
use quorate_engine::message::MessagePurpose;
use quorate_engine::outcome::Outcome;
use quorate_engine::state_summary::StateSummary;
use quorate_engine::time::Nanos;
use quorate_engine::trace::{EVENTS_MAX, Trace, TraceEvent, TraceEventKind, TraceSelection};
use quorate_engine::{NodeId, NodeSet, Time};

/// The usual maximum number of messages in a diagram. Diagrams of many replicas may have more.
pub(crate) const ARROWS_MAX: usize = 140;

/// The number of messages in a diagram of a period in which nothing remarkable happens.
const STEADY_ARROWS: usize = 60;

/// The typical number of milestones in a diagram, which determines the length of the interval. A milestone is a significant
/// event, such as a fault, a role change or a violation.
const MILESTONES_MAX: usize = 16;

/// Selects what to record of a run for a diagram or page: everything if it fits, otherwise an interval around the violation, the
/// first fault or the first operation.
pub fn selection_for(outcome: &Outcome, findings: &[Finding], nodes: Option<NodeSet>) -> TraceSelection {
    selection_around(outcome, findings, nodes, None)
}

/// The recorded violation that pictures show. A message that left too early may long precede the harm, which reports name first.
pub fn shown_violation<'o>(outcome: &'o Outcome, findings: &[Finding]) -> Option<&'o Violation> {
    let has_harm = findings.iter().any(|finding| finding.is_violated() && finding.check != LEMMAS);
    let violations = outcome.violations.iter().filter(|violation| violation.broken.property != LEMMAS || !has_harm);
    let rank_of = |check| findings.iter().find(|finding| finding.check == check).map_or(0, |finding| finding.kind.rank());
    violations.min_by_key(|violation| rank_of(violation.broken.property))
}

/// Like [`selection_for`], but an interval includes `focus`.
pub fn selection_around(outcome: &Outcome, findings: &[Finding], nodes: Option<NodeSet>, focus: Option<Time>) -> TraceSelection {
    let whole_run = TraceSelection { nodes, ..TraceSelection::default() };
    // Each engine event causes a few trace events, such as a send and a receive.
    let events_max = EVENTS_MAX as u64 / 5;
    if outcome.events <= events_max {
        return whole_run;
    }
    let violation = shown_violation(outcome, findings).map(|violation| violation.at);
    let first_fault = outcome.strikes.iter().filter_map(|strike| strike.first).min();
    let first_operation = outcome.operations.iter().filter_map(|operation| operation.invoked()).min();
    // Estimate how much time fits into the trace, assuming a constant event rate.
    let span_ns = (u128::from(outcome.ended.0) * u128::from(events_max) / u128::from(outcome.events)) as Nanos;
    let from = match violation.filter(|_| focus.is_none()) {
        Some(at) => at.0.saturating_sub(span_ns / 5 * 4),
        None => focus.or(first_fault).or(first_operation).unwrap_or(Time::ZERO).0.saturating_sub(span_ns / 10),
    };
    TraceSelection { from: Time(from), ..whole_run }
}

/// The part of a trace that a diagram shows.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Excerpt {
    pub(crate) from: Time,
    pub(crate) until: Time,
    /// The messages to draw, as indices of the collected arrows.
    pub(crate) arrow_indices: Vec<usize>,
    /// The focus of the interval, such as "the violation". `None` if the excerpt is the whole trace.
    pub(crate) focus_name: Option<&'static str>,
    pub(crate) choice: ArrowChoice,
}

/// Which messages of its period an excerpt has.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum ArrowChoice {
    All,
    /// Those that led to a change.
    Causes,
    /// Those nearest to the focus, besides any causes.
    Nearest,
}

/// Returns the indices of the events at which a node gained or lost a highlighted role.
pub(crate) fn role_changes(trace: &Trace) -> Vec<usize> {
    let mut current_roles: Vec<&str> =
        trace.initial_states.iter().map(|initial_state| highlighted_role(&initial_state.summary)).collect();
    let mut changes = Vec::new();
    for (index, event) in trace.events.iter().enumerate() {
        let role = match &event.kind {
            TraceEventKind::State(state) => highlighted_role(trace.state(*state)),
            TraceEventKind::Crash => "",
            _ => continue,
        };
        if std::mem::replace(&mut current_roles[event.node.index()], role) != role {
            changes.push(index);
        }
    }
    changes
}

fn highlighted_role(state: &StateSummary) -> &'static str {
    if state.is_highlighted { state.role } else { "" }
}

/// Returns the sorted times of all milestones: role and status changes, faults and violations, plus operations and state changes
/// if there are few.
fn find_milestones(trace: &Trace, role_changes: &[usize]) -> Vec<Time> {
    // Changes of the replicated state are milestones only if there are few.
    let publish_count = trace.events.iter().filter(|event| matches!(event.kind, TraceEventKind::Publish(_))).count();
    let is_milestone = |event_kind: &TraceEventKind| match event_kind {
        TraceEventKind::Publish(_) => publish_count <= 2 * trace.nodes as usize + 40,
        TraceEventKind::Violation(_) => true,
        other_kind => is_status_change(other_kind),
    };
    let mut times: Vec<Time> = role_changes.iter().map(|index| trace.events[*index].at).collect();
    times.extend(trace.events.iter().filter(|event| is_milestone(&event.kind)).map(|event| event.at));
    times.extend(trace.faults.iter().map(|(at, _)| *at));
    if trace.operations.len() <= 40 {
        times.extend(trace.operations.iter().flat_map(|operation| [Some(operation.invoked), operation.completed]).flatten());
    }
    times.compact_sort();
    times.dedup();
    times
}

/// Returns the first time at or after `after` at which all running replicas have the same state. Falls back to `after`.
fn time_of_agreement(trace: &Trace, after: Time) -> Time {
    let mut states: Vec<Option<u64>> = trace.initial_states.iter().map(|initial_state| initial_state.published).collect();
    let mut replica_counts = count_states(&states);
    for event in &trace.events {
        let state = match event.kind {
            TraceEventKind::Publish(digest) => Some(digest),
            TraceEventKind::Crash => None,
            _ => continue,
        };
        if let Some(previous) = std::mem::replace(&mut states[event.node.index()], state) {
            let count = replica_counts.remove(&previous).unwrap_or(0);
            replica_counts.extend((count > 1).then(|| (previous, count - 1)));
        }
        if let Some(state) = state {
            *replica_counts.entry(state).or_default() += 1;
        }
        if event.at >= after && replica_counts.len() <= 1 {
            return event.at;
        }
    }
    after
}

pub(crate) fn choose_excerpt(trace: &Trace, arrows: &[Arrow]) -> Excerpt {
    let is_activity = |kind: &TraceEventKind| !matches!(kind, TraceEventKind::State(_) | TraceEventKind::Publish(_));
    let drawn_events = || trace.events.iter().filter(|event| !is_logged_line(trace, event));
    let first_event = drawn_events().find(|event| is_activity(&event.kind)).map(|event| event.at);
    // Programs may be silent until well after a fault that explains their failure.
    let first_fault = trace.faults.first().map(|(at, _)| *at).filter(|_| has_programs(trace) && arrows.len() <= ARROWS_MAX);
    let first_operation = trace.operations.first().map(|operation| operation.invoked);
    let first_activity = first_event.into_iter().chain(first_operation).chain(first_fault).min();
    let start = trace.selection.from.max(first_activity.unwrap_or(Time::ZERO).min(trace.ended));
    let last_time = drawn_events().next_back().map_or(start, |event| event.at.max(start));
    // The evidence about programs ends with an operation, which may lie beyond the recorded events.
    let is_evidence = has_programs(trace) && trace.selection.until != Time::NEVER;
    let completions =
        trace.operations.iter().filter(|_| is_evidence).map(|operation| operation.completed.unwrap_or(operation.invoked));
    let last_time = completions.filter(|at| *at < trace.selection.until).fold(last_time, Time::max);
    let role_changes = role_changes(trace);
    let milestones = find_milestones(trace, &role_changes);
    let violation_time = trace.first_violation().map(|index| trace.events[index].at);
    let recorded = start..=if trace.omitted_events > 0 { last_time } else { trace.ended };
    let is_harmful = |fault: &Fault| !matches!(fault, Fault::Heal(_) | Fault::Mend(_) | Fault::Restart(_) | Fault::Resume(_));
    let fault_time = trace.faults.iter().find(|(at, fault)| is_harmful(fault) && recorded.contains(at)).map(|(at, _)| *at);
    let operation_time = trace.operations.iter().map(|operation| operation.invoked).filter(|at| recorded.contains(at)).min();
    // Returns the time of the milestone that comes `count` places after the first milestone at or after `at`.
    let milestone_after = |at: Time, count: usize| {
        let first = milestones.partition_point(|milestone| *milestone < at);
        milestones.get(first + count).or(milestones.last()).map_or(at, |milestone| at.max(*milestone))
    };
    let milestone_count = MILESTONES_MAX.max(3 * trace.nodes as usize);
    let shows_all = trace.selection.until != Time::NEVER || arrows.len() <= ARROWS_MAX;
    let (from, until, focus_name) = match (violation_time, fault_time, operation_time) {
        (Some(at), _, _) if shows_all && trace.selection.until == Time::NEVER => (
            end_of_idle_start(trace, arrows, &role_changes).map_or(start, |end| end.clamp(start.min(at), at)),
            at,
            Some("the violation"),
        ),
        _ if shows_all && trace.selection.until == Time::NEVER && trace.omitted_events > 0 => {
            (start, last_time, Some("the start of the recording"))
        }
        _ if shows_all => match start_of_idle_end(trace, arrows, &milestones) {
            Some(end) => (start, end.max(start), Some("the changes of state")),
            None => (start, last_time, None),
        },
        (Some(at), _, _) => {
            let milestones_before = milestones.partition_point(|milestone| *milestone <= at);
            (milestones[milestones_before.saturating_sub(MILESTONES_MAX)], at, Some("the violation"))
        }
        (None, Some(at), _) => {
            // Extend the interval until the replicas agree again after the partition heals. If no role ever changes, start two
            // milestones earlier, to show the situation before the fault.
            let partition_end =
                partition_bars(trace, at, trace.ended).first().map(|bar| bar.until).filter(|until| *until < trace.ended);
            let first_shown =
                milestones.partition_point(|milestone| *milestone < at).saturating_sub(usize::from(role_changes.is_empty()) * 2);
            (
                milestones[first_shown],
                milestone_after(at, milestone_count)
                    .max(partition_end.map_or(at, |end| time_of_agreement(trace, end).max(milestone_after(end, 0)))),
                Some("the first fault"),
            )
        }
        (None, None, Some(at)) => (at, milestone_after(at, milestone_count), Some("the first operations")),
        (None, None, _) => {
            let end = arrows.get(ARROWS_MAX).map_or(last_time, |arrow| arrow.sent_at);
            (start, start_of_idle_end(trace, arrows, &milestones).map_or(end, |idle| idle.max(start).min(end)), Some("the start"))
        }
    };
    let until = until.min(*recorded.end());
    let (from, until) =
        if shows_all || violation_time.is_some() { (from, until) } else { widen_quiet_period(arrows, from, until) };
    let (selected, choice) = select_arrows(trace, arrows, from, until, &role_changes);
    // The messages nearest to the start are a prefix. A longer period would look silent after them.
    let is_prefix = choice == ArrowChoice::Nearest && !shows_all && violation_time.is_none();
    let until = if is_prefix { from } else { until };
    // Extend the interval to contain the selected messages entirely.
    let from = selected.iter().map(|index| arrows[*index].sent_at).min().map_or(from, |first| first.min(from));
    // A stall may outlast the recording, after which the nodes would look silent.
    let end_of = |arrow: &Arrow| match arrow {
        Arrow { is_pending: true, .. } => arrow.sent_at,
        Arrow { is_stalled: true, .. } => arrow.ended_at.min(recorded_period(trace).1),
        _ => arrow.ended_at,
    };
    let until = match violation_time.filter(|at| *at == until) {
        Some(at) => at,
        None => selected.iter().map(|index| end_of(&arrows[*index])).max().map_or(until, |last| last.max(until)).min(trace.ended),
    };
    Excerpt { from, until: until.max(from), arrow_indices: selected, focus_name, choice }
}

/// The time after which nothing changes any more, if most messages are heartbeats and polls after it. A node that stays down makes
/// them worth seeing.
fn start_of_idle_end(trace: &Trace, arrows: &[Arrow], milestones: &[Time]) -> Option<Time> {
    let log =
        trace.state_log().filter(|log| log.stopped_at.is_none() && log.end.states.iter().all(|(_, state)| state.is_some()))?;
    let last_change = log.changes.iter().rfind(|change| change.event.is_some() && !change.state.is_empty())?.at;
    let is_routine =
        |arrow: &&Arrow| matches!(trace.kinds[arrow.kind].role, MessagePurpose::Heartbeat | MessagePurpose::Recovery);
    let end = arrows
        .iter()
        .filter(|arrow| !is_routine(arrow))
        .map(|arrow| arrow.ended_at)
        .chain(milestones.last().copied())
        .fold(last_change, Time::max);
    (trace.selection.until == Time::NEVER && 2 * arrows.iter().filter(|arrow| arrow.sent_at > end).count() > arrows.len())
        .then_some(end)
}

/// The time of the first operation, fault, role change or message with an effect. Earlier messages are idle background traffic.
/// Returns `None` if the effects of messages are unknown.
fn end_of_idle_start(trace: &Trace, arrows: &[Arrow], role_changes: &[usize]) -> Option<Time> {
    let first_effect = arrows.iter().find(|arrow| arrow.had_effect)?.sent_at;
    let first_operation = trace.operations.iter().map(|operation| operation.invoked).min()?;
    let first_role_change = role_changes.first().map(|index| trace.events[*index].at);
    [first_effect, first_operation].into_iter().chain(first_role_change).chain(trace.faults.first().map(|(at, _)| *at)).min()
}

/// Widens a period with hardly any messages to the next ones, or to the last ones if none follow. A run that is steady after its
/// first operation or fault has no milestones that could end the period.
fn widen_quiet_period(arrows: &[Arrow], from: Time, until: Time) -> (Time, Time) {
    let first = arrows.partition_point(|arrow| arrow.sent_at < from);
    if arrows.partition_point(|arrow| arrow.sent_at <= until) >= first + ARROWS_MIN {
        return (from, until);
    }
    let end = arrows.len().min(first + STEADY_ARROWS);
    let shown = &arrows[end.saturating_sub(STEADY_ARROWS)..end];
    shown.iter().fold((from, until), |(from, until), arrow| (from.min(arrow.sent_at), until.max(arrow.sent_at)))
}

/// Selects the messages to draw. If too many are in the interval, prefers those that affected their receivers. If roles changed,
/// prefers those that led to a role change, to the violation or to one of a few answers, and those that a partition dropped.
fn select_arrows(trace: &Trace, arrows: &[Arrow], from: Time, until: Time, role_changes: &[usize]) -> (Vec<usize>, ArrowChoice) {
    // Messages after a violation did not cause it.
    let last_event = trace.first_violation().filter(|index| trace.events[*index].at == until).unwrap_or(trace.events.len());
    let arrows = &arrows[..arrows.partition_point(|arrow| arrow.event < last_event)];
    let in_interval: Vec<usize> =
        (0..arrows.len()).filter(|index| arrows[*index].ended_at >= from && arrows[*index].sent_at <= until).collect();
    // Use a lower limit if there is a violation, because unrelated messages obscure its causes.
    if in_interval.len() <= if trace.first_violation().is_some() { 5 * ARROWS_MIN } else { ARROWS_MAX } {
        return (in_interval, ArrowChoice::All);
    }
    let limit = ARROWS_MAX.max(LANES_MAX.min(trace.nodes as usize) * 3 / 2);
    let with_effect: Vec<usize> = in_interval.iter().copied().filter(|index| arrows[*index].had_effect).collect();
    if role_changes.is_empty() && (3..=limit).contains(&with_effect.len()) {
        // If most messages of a kind have an effect, the others stand out, like one that is held back.
        let mut balances = vec![0i64; trace.kinds.len()];
        in_interval.iter().for_each(|index| balances[arrows[*index].kind] += if arrows[*index].had_effect { 1 } else { -1 });
        let is_telling = |index: &usize| arrows[*index].had_effect || balances[arrows[*index].kind] > 0;
        let telling: Vec<usize> = in_interval.iter().copied().filter(is_telling).collect();
        return (if telling.len() <= ARROWS_MAX / 4 { telling } else { with_effect }, ArrowChoice::Causes);
    }
    let mut selected = select_partition_arrows(trace, arrows, from, until);
    let is_answer = |index: &usize| {
        let event = &trace.events[*index];
        (from..=until).contains(&event.at) && matches!(event.kind, TraceEventKind::Send { to, .. } if to.0 >= trace.nodes)
    };
    let answers: Vec<usize> = (0..last_event).filter(is_answer).take(ANSWERS_MAX + 1).collect();
    let answers = if answers.len() > ANSWERS_MAX || has_programs(trace) { Vec::new() } else { answers };
    let focus_events = trace.first_violation().into_iter().chain(role_changes.iter().copied()).chain(answers);
    let history = CausalHistory::new(trace, arrows);
    for event in focus_events.filter(|event| (from..=until).contains(&trace.events[*event].at)) {
        if selected.len() < ARROWS_MAX {
            selected.extend(history.messages_leading_to(event));
        }
    }
    let has_enough_causes = selected.len() >= ARROWS_MIN;
    if !has_enough_causes {
        let focus = trace.first_violation().map_or(from, |index| trace.events[index].at);
        // Add the messages nearest in time to the violation or to the start of the interval.
        let mut nearest = in_interval;
        nearest
            .compact_sort_by_key(|index| (arrows[*index].sent_at.since(focus).max(focus.since(arrows[*index].sent_at)), *index));
        selected.extend(nearest.into_iter().take(if trace.first_violation().is_some() { 3 * ARROWS_MIN } else { STEADY_ARROWS }));
    }
    (selected.into_iter().collect(), if has_enough_causes { ArrowChoice::Causes } else { ArrowChoice::Nearest })
}

/// Up to this many answers to clients, a diagram has the messages that led to each.
const ANSWERS_MAX: usize = 6;

/// If fewer messages than this are selected, nearby unrelated messages are added as context.
const ARROWS_MIN: usize = 12;

/// For each partition, selects the first dropped or stalled message per pair of nodes, and the first messages that get through after it
/// heals.
fn select_partition_arrows(trace: &Trace, arrows: &[Arrow], from: Time, until: Time) -> ChunkSet<usize> {
    let mut selected = ChunkSet::new();
    for bar in partition_bars(trace, from, until) {
        let crosses_partition = |arrow: &Arrow| {
            // Clients and services belong to neither side of a partition.
            let side =
                |node| if NodeId::index(node) < replica_count(trace) as usize { bar.partition.containing_sets(node) } else { 0 };
            bar.partition.blocks(side(arrow.from), side(arrow.to))
        };
        let (mut lost_pairs, mut delivered_pairs) = (ChunkSet::new(), ChunkSet::new());
        for (index, arrow) in arrows.iter().enumerate().filter(|(_, arrow)| crosses_partition(arrow)) {
            let pair = (arrow.from, arrow.to);
            let is_first_of_pair = match arrow.loss {
                Some(DropCause::Partition) if arrow.ended_at >= bar.from => {
                    lost_pairs.len() < ARROWS_MIN && lost_pairs.insert(pair)
                }
                _ if arrow.is_stalled && arrow.sent_at < bar.until && arrow.ended_at >= bar.from => {
                    lost_pairs.len() < ARROWS_MIN && lost_pairs.insert(pair)
                }
                None if arrow.sent_at >= bar.until => {
                    arrow.had_effect && delivered_pairs.len() < ARROWS_MIN / 2 && delivered_pairs.insert(pair)
                }
                _ => false,
            };
            if is_first_of_pair && selected.len() < ARROWS_MAX / 2 {
                selected.insert(index);
            }
        }
    }
    selected
}

/// An index for finding the messages that led to an event, back to the initial timer or request. The result also includes the
/// other messages that the same handlers sent, and the replies to them. If a handler waits for a disk write, the code that runs
/// after the write counts as the same handler.
pub(crate) struct CausalHistory<'a> {
    trace: &'a Trace,
    arrows: &'a [Arrow],
    /// Maps the index of a handled event to the arrows that its handler sent.
    sent_by_handler: ChunkMap<usize, Vec<usize>>,
    /// Maps a message id to the index of its receive event.
    receive_events: ChunkMap<u32, usize>,
}

impl<'a> CausalHistory<'a> {
    pub(crate) fn new(trace: &'a Trace, arrows: &'a [Arrow]) -> CausalHistory<'a> {
        let mut history = CausalHistory { trace, arrows, sent_by_handler: ChunkMap::new(), receive_events: ChunkMap::new() };
        for (index, event) in trace.events.iter().enumerate() {
            if let TraceEventKind::Receive { message, .. } = event.kind {
                history.receive_events.insert(message, index);
            }
        }
        for (index, arrow) in arrows.iter().enumerate().filter(|(_, arrow)| !arrow.is_duplicate) {
            if let Some(handler) = handler_of(trace, arrow.event) {
                history.sent_by_handler.entry(handler).or_default().push(index);
            }
        }
        history
    }

    /// Returns the indices of the arrows that led to an event, following the causal chain back at most five handlers.
    pub(crate) fn messages_leading_to(&self, event: usize) -> ChunkSet<usize> {
        const HANDLERS_MAX: usize = 5;
        let mut messages = ChunkSet::new();
        let mut next_handler = handler_of(self.trace, event);
        for _ in 0..HANDLERS_MAX {
            let Some(handler) = next_handler else { break };
            for index in self.sent_by_handler.get(&handler).into_iter().flatten() {
                messages.insert(*index);
                let TraceEventKind::Send { message, .. } = self.trace.events[self.arrows[*index].event].kind else { continue };
                let replies =
                    self.receive_events.get(&message).and_then(|handler| self.sent_by_handler.get(handler)).into_iter().flatten();
                messages.extend(replies.filter(|reply| self.arrows[**reply].to == self.arrows[*index].from));
            }
            // Continue with the handler that sent the message.
            let TraceEventKind::Receive { .. } = self.trace.events[handler].kind else { break };
            let Some(send_event) = self.trace.events[handler].cause else { break };
            let index = self.arrows.partition_point(|arrow| arrow.event < send_event as usize);
            messages.extend(self.arrows.get(index).filter(|arrow| arrow.event == send_event as usize).map(|_| index));
            next_handler = handler_of(self.trace, send_event as usize);
        }
        messages
    }
}

/// Returns the index of the event whose handler produced `event`, looking through disk writes. Many protocols act only when the
/// write is complete. For a duplicate of a message, looks through the original.
pub(crate) fn handler_of(trace: &Trace, event: usize) -> Option<usize> {
    let mut cause = trace.events[event].cause? as usize;
    while let TraceEventKind::Sync(_) | TraceEventKind::Synced(_) | TraceEventKind::Send { .. } = trace.events[cause].kind {
        cause = trace.events[cause].cause? as usize;
    }
    Some(cause)
}

/// Returns the index after the last effect of the handler that produced `event`.
pub(crate) fn end_of_handler(trace: &Trace, event: usize) -> usize {
    let handler = |event: &TraceEvent| (event.node, event.at, event.cause);
    let is_effect =
        |next: &&TraceEvent| handler(next) == handler(&trace.events[event]) || matches!(next.kind, TraceEventKind::Copy { .. });
    event + trace.events[event..].iter().take_while(is_effect).count()
}
