//! The statements about replicated states, in the words of `Actor::describe_state`.

use super::join_names;
use crate::excerpt::end_of_handler;
use crate::states::highlights_roles;
use quorate_engine::NodeId;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::trace::{Trace, TraceEventKind};

/// The states that a node has had so far.
#[derive(Default)]
pub(super) struct StateHistory<'a> {
    current: Option<&'a str>,
    /// Whether the node has crashed since it had `current`.
    has_crashed: bool,
    /// The elements of the earlier states, if those are sets.
    earlier_elements: ChunkSet<&'a str>,
}

impl<'a> StateHistory<'a> {
    /// Elements that a crash loses were not removed, so their return is no news.
    pub(super) fn forget_elements(&mut self) {
        self.has_crashed = true;
        self.earlier_elements.clear();
    }

    /// Records the node's next state, and returns a statement unless the node had no state or the same. `is_from_peer` says
    /// whether a message of another replica caused the change.
    pub(super) fn change_to(&mut self, state: &'a str, is_from_peer: bool) -> Option<String> {
        let has_crashed = std::mem::take(&mut self.has_crashed);
        let previous = self.current.replace(state).filter(|previous| *previous != state)?;
        let previous_elements = if has_crashed { Vec::new() } else { elements(previous) };
        let is_back = |element: &&str| self.earlier_elements.contains(element) && !previous_elements.contains(element);
        let returned = join_names(elements(state).into_iter().filter(is_back).map(|element| format!("element {element}")));
        self.earlier_elements.extend(previous_elements);
        Some(match is_from_peer && !returned.is_empty() {
            true => format!(" now has {state}: {returned} came back"),
            false => format!(" now has {state}"),
        })
    }
}

/// The elements of a state such as `{0, 3}`. Empty for other states, and for a set that is cut short.
fn elements(state: &str) -> Vec<&str> {
    let inner = state.strip_prefix('{').and_then(|state| state.strip_suffix('}')).unwrap_or("");
    let elements: Vec<&str> = inner.split(", ").collect();
    if elements.iter().any(|element| element.is_empty() || element.contains(' ')) { Vec::new() } else { elements }
}

/// Lists the states of the running replicas after the handler of an event or at the end, if they differ. Returns `None` for a
/// protocol with leaders, whose followers normally lag.
pub(super) fn describe_disagreement(trace: &Trace, event: Option<usize>) -> Option<String> {
    const STATES_MAX: usize = 6;
    if highlights_roles(trace) || (event.is_none() && trace.omitted_events > 0) {
        return None;
    }
    let elements_of = |digest: Option<u64>| digest.and_then(|digest| trace.state_text(digest)).map_or(Vec::new(), elements);
    let mut digests: Vec<Option<u64>> = trace.initial_states.iter().map(|state| state.published).collect();
    // The node that last dropped each element from its set.
    let mut removers: ChunkMap<&str, NodeId> = ChunkMap::new();
    for event in &trace.events[..event.map_or(trace.events.len(), |event| end_of_handler(trace, event))] {
        match event.kind {
            TraceEventKind::Publish(digest) => {
                let (before, after) = (elements_of(digests[event.node.index()].replace(digest)), elements_of(Some(digest)));
                if !after.is_empty() || trace.state_text(digest) == Some("{}") {
                    removers.extend(before.into_iter().filter(|old| !after.contains(old)).map(|old| (old, event.node)));
                }
            }
            TraceEventKind::Crash => digests[event.node.index()] = None,
            _ => {}
        }
    }
    let mut nodes_by_digest: ChunkMap<u64, Vec<NodeId>> = ChunkMap::new();
    for (node, digest) in (0..).zip(&digests).filter_map(|(node, digest)| Some((NodeId(node), (*digest)?))) {
        nodes_by_digest.entry(digest).or_default().push(node);
    }
    let mut groups: Vec<(Vec<NodeId>, &str)> =
        nodes_by_digest.into_iter().map(|(digest, nodes)| Some((nodes, trace.state_text(digest)?))).collect::<Option<_>>()?;
    groups.compact_sort();
    if !(2..=STATES_MAX).contains(&groups.len()) {
        return None;
    }
    let list = |nodes: &[NodeId]| join_names(nodes.iter().map(NodeId::to_string));
    let describe = |(nodes, state): &(Vec<NodeId>, &str)| {
        format!("{} {} {state}", list(nodes), if nodes.len() == 1 { "has" } else { "have" })
    };
    let mut text = format!("In the end {}", groups.iter().map(describe).collect::<Vec<_>>().join("; "));
    if groups.iter().all(|(_, state)| *state == groups[0].1) {
        text += ", but their metadata differ";
    }
    let describe_survivor = |(element, remover): (&str, NodeId)| {
        let (holders, _) = groups.iter().find(|(_, state)| elements(state).contains(&element))?;
        let is_gone = !elements_of(digests[remover.index()]).contains(&element);
        is_gone.then(|| format!(". Element {element}, which {remover} removed, survives at {}", list(holders)))
    };
    text.extend(removers.into_iter().find_map(describe_survivor));
    Some(text)
}
