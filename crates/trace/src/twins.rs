//! Tells a node from its twin, the second copy that the byzantine behaviour `twins` starts. A trace has the events of both under
//! the node's id. Stories and diagrams give the twin an id of its own, the name `n0'` and a lane.

use crate::arrows::Arrow;
use crate::node_name;
use quorate_engine::fault::Behaviour;
use quorate_engine::fault::Fault;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind};
use quorate_engine::{NodeId, Time};

/// The ids of twins count down from the greatest id, far above those of replicas and clients.
pub(crate) fn twin_of(node: NodeId) -> NodeId {
    NodeId(u32::MAX - node.0)
}

/// If `node` is the id of a twin, returns the node that it copies.
pub(crate) fn original_of(node: NodeId) -> Option<NodeId> {
    (node.0 > u32::MAX / 2).then(|| twin_of(node))
}

/// The node of an event, or its twin.
pub(crate) fn acting_node(trace: &Trace, event: &TraceEvent) -> NodeId {
    if trace.is_by_twin(event) { twin_of(event.node) } else { event.node }
}

pub(crate) fn acting_name(trace: &Trace, event: &TraceEvent) -> String {
    node_name(trace, acting_node(trace, event))
}

/// The periods in which a node has a twin, as far as they overlap `from..=until`.
pub(crate) fn twin_periods(trace: &Trace, node: NodeId, from: Time, until: Time) -> Vec<(Time, Time)> {
    let (mut periods, mut start) = (Vec::new(), None);
    for (at, fault) in &trace.faults {
        match fault {
            Fault::Byzantine(nodes, Behaviour::Twins(_)) if nodes.contains(node) => {
                start.get_or_insert(*at);
            }
            Fault::Byzantine(nodes, _) | Fault::Honest(nodes) if nodes.contains(node) => {
                periods.extend(start.take().map(|start| (start, *at)));
            }
            _ => {}
        }
    }
    periods.extend(start.map(|start| (start, Time::NEVER)));
    periods.retain(|(start, end)| *start <= until && *end >= from);
    periods
}

/// Adds a lane below each node that has a twin between `from` and `until`.
pub(crate) fn with_twin_lanes(trace: &Trace, lanes: Vec<NodeId>, from: Time, until: Time) -> Vec<NodeId> {
    let twin = |node: NodeId| (!twin_periods(trace, node, from, until).is_empty()).then(|| twin_of(node));
    lanes.into_iter().flat_map(|node| [Some(node), twin(node)]).flatten().collect()
}

/// Moves the ends of an arrow to the lanes of twins. A message that both copies get has two arrows.
pub(crate) fn split_among_twins(trace: &Trace, arrow: &Arrow) -> Vec<Arrow> {
    let event = &trace.events[arrow.event];
    let (TraceEventKind::Send { message, .. } | TraceEventKind::Copy { message, .. }) = event.kind else {
        return vec![arrow.clone()];
    };
    let from = acting_node(trace, event);
    let receivers = [arrow.to, twin_of(arrow.to)].into_iter().zip(trace.receiving_copies(message));
    receivers.filter(|(_, receives)| *receives).map(|(to, _)| Arrow { from, to, ..arrow.clone() }).collect()
}
