//! Determines which nodes have a line (a lane) in the diagram, and in which order.

use quorate_engine::fault::{Fault, Partition};
use quorate_engine::trace::{Trace, TraceEventKind};
use quorate_engine::{NodeId, Time};
use std::collections::{BTreeMap, BTreeSet};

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
/// separate the sides. With `has_many_nodes`, each group is sorted by the time of the first state change.
pub(crate) fn order_lanes(
    trace: &Trace,
    clients: &BTreeSet<NodeId>,
    first_partition: Option<&PartitionBar>,
    has_many_nodes: bool,
    from: Time,
) -> Vec<NodeId> {
    let mut first_changes: BTreeMap<NodeId, usize> = BTreeMap::new();
    if has_many_nodes {
        for (index, event) in trace.events.iter().enumerate().filter(|(_, event)| event.at >= from) {
            if matches!(event.kind, TraceEventKind::Publish(_)) {
                first_changes.entry(event.node).or_insert(index);
            }
        }
    }
    let side = |node: NodeId| match first_partition.map(|bar| &bar.partition) {
        Some(Partition::Groups(groups)) => groups.iter().position(|group| group.contains(node)).unwrap_or(groups.len()),
        Some(Partition::OneWay(from, _)) => usize::from(!from.contains(node)),
        None => 0,
    };
    let selected = trace.selection.nodes.as_ref();
    let mut replicas: Vec<NodeId> = (0..trace.nodes).map(NodeId).collect();
    replicas.retain(|node| selected.is_none_or(|nodes| nodes.contains(*node)));
    replicas.sort_by_key(|node| (side(*node), first_changes.get(node).copied().unwrap_or(usize::MAX), *node));
    clients.iter().copied().chain(replicas).collect()
}

/// Returns the lanes that have a bar of this partition directly above them. Returns `None` if the sides are interleaved, so that
/// bars cannot separate them.
pub(crate) fn bar_lanes(bar: &PartitionBar, lanes: &[NodeId], node_count: u32) -> Option<Vec<usize>> {
    let sides_of = |node: NodeId| if node.0 < node_count { bar.partition.containing_sets(node) } else { 0 };
    let first_replica = lanes.iter().position(|node| node.0 < node_count)?;
    let mut bar_positions = Vec::new();
    for lane in first_replica + 1..lanes.len() {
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
