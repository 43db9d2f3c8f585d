//! Computes the intervals in which a node keeps its role, its replicated state, or its status (running, paused or down).

use crate::describe::shorten;
use quorate_engine::collections::ChunkMap;
use quorate_engine::state_summary::StateSummary;
use quorate_engine::trace::{InitialState, Trace, TraceEventKind};
use quorate_engine::{NodeId, Time};

/// Returns the intervals in which a node had a highlighted role, such as leader, as (node, state, from, until).
pub(crate) fn highlighted_roles(trace: &Trace, start: Time, end: Time) -> Vec<(NodeId, StateSummary, Time, Time)> {
    let mut current_roles: Vec<(StateSummary, Time)> =
        trace.initial_states.iter().map(|initial_state| (initial_state.summary, start)).collect();
    let mut role_intervals = Vec::new();
    let mut end_interval = |node: usize, (state, from): (StateSummary, Time), until: Time| {
        let (from, until) = (from.max(start), until.min(end));
        if state.is_highlighted && from < until {
            role_intervals.push((NodeId(node as u32), state, from, until));
        }
    };
    for event in &trace.events {
        let index = event.node.index();
        let next_state = match &event.kind {
            TraceEventKind::State(state) => *trace.state(*state),
            TraceEventKind::Crash => StateSummary::default(),
            _ => continue,
        };
        let band = |state: &StateSummary| (state.role, state.is_highlighted, has_epoch(state).then_some(state.values[0].1));
        if band(&next_state) != band(&current_roles[index].0) {
            end_interval(index, current_roles[index], event.at);
            current_roles[index] = (next_state, event.at);
        }
    }
    for (node, state) in current_roles.into_iter().enumerate() {
        end_interval(node, state, end);
    }
    role_intervals
}

/// The label of a role, with its epoch if it has one: `leader, term 3`.
pub(crate) fn role_label(state: &StateSummary) -> String {
    match state.values[0] {
        (name, number) if has_epoch(state) => format!("{}, {name} {number}", state.role),
        _ => state.role.to_string(),
    }
}

/// Whether the role has an epoch number, such as a leader's term or a primary's view.
pub(crate) fn has_epoch(state: &StateSummary) -> bool {
    matches!(state.values[0].0, "term" | "round" | "view" | "epoch" | "ballot")
}

/// Maps the digest of each replicated state to a label and a colour. The label is the state's description, or a letter if the
/// protocol describes no state. The map is empty if there are too many states to
/// distinguish, or if the diagram highlights roles instead.
pub(crate) fn state_labels(trace: &Trace, until: Time) -> ChunkMap<u64, (String, &'static str)> {
    const LABEL_LENGTH_MAX: usize = 36;
    const COLOURS: [&str; 6] = ["#56b4e9", "#e69f00", "#cc79a7", "#0072b2", "#d55e00", "#b8a900"];
    if highlights_roles(trace) {
        return ChunkMap::new();
    }
    let mut final_states: Vec<Option<u64>> = trace.initial_states.iter().map(|initial_state| initial_state.published).collect();
    let mut digests: Vec<u64> = Vec::new();
    let mut add_digest = |digest: u64| {
        if !digests.contains(&digest) && digests.len() < 40 {
            digests.push(digest);
        }
    };
    final_states.iter().flatten().for_each(|digest| add_digest(*digest));
    for event in trace.events.iter().filter(|event| event.at <= until) {
        if let TraceEventKind::Publish(digest) = event.kind {
            add_digest(digest);
            final_states[event.node.index()] = Some(digest);
        }
    }
    if digests.len() < 2 || digests.len() > if trace.nodes > 12 { 8 } else { 20 } {
        return ChunkMap::new();
    }
    let shared_states = count_states(&final_states).into_iter().filter(|(_, count)| *count > 1);
    let most_common = shared_states.max_by_key(|(_, count)| *count).map(|(digest, _)| digest);
    // Use grey for the first state, and green for the state that most replicas have at the end.
    let colour = |index: usize, digest: u64| match index {
        0 => "#9aa5b1",
        _ if Some(digest) == most_common => "#007a5a",
        _ => COLOURS[(index - 1) % COLOURS.len()],
    };
    let has_descriptions = digests.iter().any(|digest| trace.state_text(*digest).is_some());
    let label = |index: usize, digest: u64| match has_descriptions {
        true => shorten(trace.state_text(digest).unwrap_or(""), LABEL_LENGTH_MAX),
        false => char::from(b'A' + index as u8).to_string(),
    };
    digests.into_iter().enumerate().map(|(index, digest)| (digest, (label(index, digest), colour(index, digest)))).collect()
}

/// Counts the replicas in each state.
pub(crate) fn count_states(states: &[Option<u64>]) -> ChunkMap<u64, usize> {
    let mut counts = ChunkMap::new();
    states.iter().flatten().for_each(|digest| *counts.entry(*digest).or_default() += 1);
    counts
}

/// Whether a node has a highlighted role during the trace.
pub(crate) fn highlights_roles(trace: &Trace) -> bool {
    trace.initial_states.iter().any(|state| state.summary.is_highlighted)
        || trace
            .events
            .iter()
            .any(|event| matches!(event.kind, TraceEventKind::State(state) if trace.state(state).is_highlighted))
}

/// Whether the event is a crash, restart, pause or resume.
pub(crate) fn is_status_change(event_kind: &TraceEventKind) -> bool {
    use TraceEventKind::{Crash, Pause, Restart, Resume};
    matches!(event_kind, Crash | Restart | Pause | Resume)
}

/// An interval in which a node's replicated state and status do not change.
pub(crate) struct StateInterval {
    pub(crate) from: Time,
    pub(crate) until: Time,
    pub(crate) is_down: bool,
    pub(crate) is_paused: bool,
    /// The digest of the replicated state, if the node has reported one.
    pub(crate) state: Option<u64>,
}

/// Splits the time from `start` to `end` at each change of a node's status or replicated state.
pub(crate) fn state_intervals(trace: &Trace, nodes: &[NodeId], start: Time, end: Time) -> ChunkMap<NodeId, Vec<StateInterval>> {
    let first_interval = |node: NodeId| {
        let initial_state = trace.initial_states.get(node.index()).copied().unwrap_or_default();
        let InitialState { is_down, is_paused, published: state, .. } = initial_state;
        StateInterval { from: start, until: end, is_down, is_paused, state }
    };
    let mut intervals_by_node: ChunkMap<NodeId, _> = nodes.iter().map(|node| (*node, vec![first_interval(*node)])).collect();
    let is_change = |kind: &TraceEventKind| is_status_change(kind) || matches!(kind, TraceEventKind::Publish(_));
    for event in trace.events.iter().filter(|event| is_change(&event.kind) && event.at <= end) {
        let Some(intervals) = intervals_by_node.get_mut(&event.node) else { continue };
        let current = intervals.pop().expect("each node has an interval");
        let mut next = StateInterval { from: event.at.max(start), ..current };
        match event.kind {
            TraceEventKind::Crash => (next.is_down, next.is_paused, next.state) = (true, false, None),
            TraceEventKind::Restart => next.is_down = false,
            TraceEventKind::Publish(digest) => next.state = Some(digest),
            kind => next.is_paused = kind == TraceEventKind::Pause,
        }
        if next.from > current.from {
            intervals.push(StateInterval { until: next.from, ..current });
        }
        intervals.push(next);
    }
    intervals_by_node
}
