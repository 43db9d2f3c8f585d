//! Determines which nodes have a line (a lane) in the diagram, and in which order.

use crate::arrows::Arrow;
use crate::twins::original_of;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::trace::{Trace, TraceEventKind};
use quorate_engine::{NodeId, NodeSet, Time};

/// The maximum number of replicas that have a lane. More lines could not be told apart.
pub(crate) const LANES_MAX: usize = 300;

/// The replicas that have a lane.
pub(crate) struct ShownReplicas {
    pub(crate) nodes: ChunkSet<NodeId>,
    /// Says so if [`LANES_MAX`] left replicas out.
    pub(crate) note: Option<String>,
}

/// Chooses the replicas that have a lane. If too many are selected, prefers those of the first violation, crashes and operations,
/// then the ends of the first messages that had an effect, and then the ends of any messages.
pub(crate) fn choose_replicas(trace: &Trace, arrows: &[Arrow]) -> ShownReplicas {
    let selected = trace.selection.nodes.clone().unwrap_or_else(|| NodeSet::range(0, trace.nodes));
    let is_selected = |node: &NodeId| node.0 < trace.nodes && selected.contains(*node);
    if selected.len() <= LANES_MAX as u64 {
        return ShownReplicas { nodes: selected.iter().filter(is_selected).collect(), note: None };
    }
    let ends = |arrow: &Arrow| [arrow.from, arrow.to];
    let violating_node = trace.first_violation().map(|index| trace.events[index].node);
    let to_violating_node = arrows.iter().rev().filter(|arrow| Some(arrow.to) == violating_node).flat_map(ends);
    let crashed = trace.events.iter().filter(|event| event.kind == TraceEventKind::Crash).map(|event| event.node);
    let candidates = (violating_node.into_iter().chain(to_violating_node.take(LANES_MAX / 10)))
        .chain(crashed.take(LANES_MAX / 10))
        .chain(trace.operations.iter().map(|operation| operation.to).take(LANES_MAX / 10))
        .chain(arrows.iter().filter(|arrow| arrow.had_effect).flat_map(ends))
        .chain(arrows.iter().flat_map(ends))
        .chain(selected.iter());
    let mut nodes = ChunkSet::new();
    for node in candidates.filter(is_selected) {
        if nodes.insert(node) && nodes.len() == LANES_MAX {
            break;
        }
    }
    let note = format!(
        "A diagram has at most {LANES_MAX} nodes, so it shows {LANES_MAX} of {} and the messages among them; --nodes chooses others",
        selected.len()
    );
    ShownReplicas { nodes, note: Some(note) }
}

/// A partition, drawn as a bar between the lines of its sides.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct PartitionBar {
    pub(crate) from: Time,
    pub(crate) until: Time,
    pub(crate) partition: Partition,
}

/// Returns the partitions that are in effect at any time between `from` and `until`.
pub(crate) fn partition_bars(trace: &Trace, from: Time, until: Time) -> Vec<PartitionBar> {
    let mut bars: Vec<(u32, PartitionBar)> = Vec::new();
    for (at, fault) in &trace.faults {
        match fault {
            Fault::Partition(id, partition) => {
                bars.push((*id, PartitionBar { from: *at, until: Time::NEVER, partition: partition.clone() }));
            }
            Fault::Heal(id) => {
                let open_bars = bars.iter_mut().filter(|(open_id, bar)| open_id == id && bar.until == Time::NEVER);
                open_bars.for_each(|(_, bar)| bar.until = *at);
            }
            _ => {}
        }
    }
    bars.into_iter().map(|(_, bar)| bar).filter(|bar| bar.from < until && bar.until > from).collect()
}

/// Orders the lanes: clients first, then replicas. Replicas are grouped by their side of the first partition, so that a bar can
/// separate the sides. With many nodes, each group is sorted by the time of the first state change.
pub(crate) fn order_lanes(
    trace: &Trace,
    clients: &ChunkSet<NodeId>,
    replicas: &ChunkSet<NodeId>,
    first_partition: Option<&PartitionBar>,
    from: Time,
) -> Vec<NodeId> {
    let mut first_changes: ChunkMap<NodeId, usize> = ChunkMap::new();
    if trace.nodes > 30 {
        for (index, event) in trace.events.iter().enumerate().filter(|(_, event)| event.at >= from) {
            if matches!(event.kind, TraceEventKind::Publish(_)) && event.cause.is_some() {
                first_changes.entry(event.node).or_insert(index);
            }
        }
    }
    let side = |node: NodeId| match first_partition.map(|bar| &bar.partition) {
        Some(Partition::Groups(groups)) => groups.iter().position(|group| group.contains(node)).unwrap_or(groups.len()),
        Some(Partition::OneWay(from, _)) => usize::from(!from.contains(node)),
        None => 0,
    };
    let mut replicas: Vec<NodeId> = replicas.iter().copied().collect();
    replicas.compact_sort_by_key(|node| (side(*node), first_changes.get(node).copied().unwrap_or(usize::MAX), *node));
    clients.iter().copied().chain(replicas).collect()
}

/// Returns the lanes that have a bar of this partition directly above them. Returns `None` if the sides are interleaved, so that
/// bars cannot separate them. Only the first `node_count` nodes have a side.
pub(crate) fn bar_lanes(bar: &PartitionBar, lanes: &[NodeId], node_count: u32) -> Option<Vec<usize>> {
    let sides_of = |node: NodeId| match original_of(node).unwrap_or(node) {
        node if node.0 < node_count => bar.partition.containing_sets(node),
        _ => 0,
    };
    let first_replica = lanes.iter().position(|node| node.0 < node_count)?;
    let mut bar_positions = Vec::new();
    for lane in (first_replica + 1..lanes.len()).filter(|lane| lanes[*lane].0 < node_count) {
        let (sides_above, sides_below) = (sides_of(lanes[lane - 1]), sides_of(lanes[lane]));
        if sides_above != sides_below
            && (bar.partition.blocks(sides_above, sides_below) || bar.partition.blocks(sides_below, sides_above))
        {
            bar_positions.push(lane);
        }
    }
    let side_count = bar.partition.sets().len();
    (!bar_positions.is_empty() && bar_positions.len() < side_count).then_some(bar_positions)
}
