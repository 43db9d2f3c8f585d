//! Computes the intervals in which a node keeps its role, its replicated state, or its status (running, paused or down).

use quorate_engine::trace::{InitialState, StateSummary, Trace, TraceEventKind};
use quorate_engine::{NodeId, Time};
use std::collections::BTreeMap;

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
        if (next_state.role, next_state.is_highlighted) != (current_roles[index].0.role, current_roles[index].0.is_highlighted) {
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
    matches!(state.values[0].0, "term" | "round" | "view" | "epoch")
}

/// Maps the digest of each replicated state to a letter and a colour. The map is empty if there are too many states to
/// distinguish, or if the diagram highlights roles instead.
pub(crate) fn state_labels(trace: &Trace, until: Time) -> BTreeMap<u64, (String, &'static str)> {
    const COLOURS: [&str; 6] = ["#56b4e9", "#e69f00", "#cc79a7", "#0072b2", "#d55e00", "#b8a900"];
    let mut final_states: BTreeMap<NodeId, u64> = BTreeMap::new();
    let mut digests: Vec<u64> = Vec::new();
    for (node, initial_state) in (0..).zip(&trace.initial_states) {
        final_states.extend(initial_state.published.map(|digest| (NodeId(node), digest)));
    }
    let mut add_digest = |digest: u64| {
        if !digests.contains(&digest) && digests.len() < 40 {
            digests.push(digest);
        }
    };
    final_states.values().for_each(|digest| add_digest(*digest));
    for event in trace.events.iter().filter(|event| event.at <= until) {
        if let TraceEventKind::Publish(digest) = event.kind {
            add_digest(digest);
            final_states.insert(event.node, digest);
        }
    }
    let is_highlighted =
        |kind: &TraceEventKind| matches!(kind, TraceEventKind::State(state) if trace.state(*state).is_highlighted);
    let highlights_roles = trace.events.iter().any(|event| is_highlighted(&event.kind));
    if highlights_roles || digests.len() < 2 || digests.len() > if trace.nodes > 12 { 8 } else { 20 } {
        return BTreeMap::new();
    }
    let mut final_counts: BTreeMap<u64, usize> = BTreeMap::new();
    final_states.values().for_each(|digest| *final_counts.entry(*digest).or_default() += 1);
    let shared_states = final_counts.into_iter().filter(|(_, count)| *count > 1);
    let most_common = shared_states.max_by_key(|(_, count)| *count).map(|(digest, _)| digest);
    // Use grey for the first state, and green for the state that most replicas have at the end.
    let colour = |index: usize, digest: u64| match index {
        0 => "#9aa5b1",
        _ if Some(digest) == most_common => "#007a5a",
        _ => COLOURS[(index - 1) % COLOURS.len()],
    };
    let letter = |index: usize| char::from(b'A' + index as u8).to_string();
    digests.into_iter().enumerate().map(|(index, digest)| (digest, (letter(index), colour(index, digest)))).collect()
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

/// Splits the time from `start` to `end` at each change of the node's status or replicated state.
pub(crate) fn state_intervals(trace: &Trace, node: NodeId, start: Time, end: Time) -> Vec<StateInterval> {
    let initial_state = trace.initial_states.get(node.index()).copied().unwrap_or_default();
    let InitialState { is_down, is_paused, published: state, .. } = initial_state;
    let mut current = StateInterval { from: start, until: end, is_down, is_paused, state };
    let mut intervals = Vec::new();
    for event in trace.events.iter().filter(|event| event.node == node) {
        let mut next = StateInterval { from: event.at.max(start).min(end), ..current };
        match event.kind {
            TraceEventKind::Crash => (next.is_down, next.is_paused, next.state) = (true, false, None),
            TraceEventKind::Restart => next.is_down = false,
            TraceEventKind::Pause => next.is_paused = true,
            TraceEventKind::Resume => next.is_paused = false,
            TraceEventKind::Publish(digest) => next.state = Some(digest),
            _ => continue,
        }
        if next.from > current.from {
            intervals.push(StateInterval { until: next.from, ..current });
        }
        current = next;
    }
    intervals.push(current);
    intervals
}
