//! The nemesis patterns for partitions of different shapes and for flapping links. An episode is one occurrence of a pattern.

use super::draws::{self, EpisodeDraws};
use super::planned_fault::FaultEffect;
use super::{PatternGenerator, TargetNodes, add_duration};
use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::RandomDuration;
use crate::config::fault::Partition;

/// The shape of a partition. Several shapes come from Jepsen's nemeses (K. Kingsbury, github.com/jepsen-io/jepsen).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PartitionShape {
    /// Splits the target nodes in half. The first half shrinks if the limit on unavailable nodes requires it.
    Halves,
    /// Cuts off [`super::FaultKind::node_count`] nodes from all others.
    Isolate,
    /// Like `Isolate`, but drops only the nodes' outgoing or only their incoming messages, chosen at random.
    OneWay,
    /// Two halves, and one node that can reach both.
    Bridge,
    /// Each node reaches only its nearest neighbours on a ring, so every node sees a different bare majority. A ring of more than
    /// [`RING_MAX`] nodes is divided into 32 slices, and the nodes of a slice see the same majority.
    RingOfMajorities,
    /// Two nodes cannot reach each other, but all others can reach both.
    Partial,
    /// A region is cut off from all others.
    Region,
}

/// The largest ring in which each node is its own slice. The engine supports 64 partition classes (groups of nodes that are on
/// the same sides of every partition), and the clients may need a class of their own.
pub const RING_MAX: u64 = 63;

/// The number of slices of a ring with more than [`RING_MAX`] nodes.
const SLICE_COUNT: usize = 32;

impl PartitionShape {
    pub const ALL: [PartitionShape; 7] = {
        use PartitionShape::*;
        [Halves, Isolate, OneWay, Bridge, RingOfMajorities, Partial, Region]
    };

    /// The name in scenario files.
    pub fn name(self) -> &'static str {
        match self {
            PartitionShape::Halves => "halves",
            PartitionShape::Isolate => "isolate",
            PartitionShape::OneWay => "one-way",
            PartitionShape::Bridge => "bridge",
            PartitionShape::RingOfMajorities => "ring-of-majorities",
            PartitionShape::Partial => "partial",
            PartitionShape::Region => "region",
        }
    }

    /// The minimum number of nodes that this shape requires.
    pub fn nodes_min(self) -> u64 {
        match self {
            PartitionShape::Isolate | PartitionShape::OneWay | PartitionShape::Region => 1,
            PartitionShape::Halves | PartitionShape::Partial => 2,
            PartitionShape::Bridge => 3,
            // With three nodes, a node's two ring neighbours are all the other nodes, so nothing would be partitioned.
            PartitionShape::RingOfMajorities => 4,
        }
    }
}

/// A partition whose nodes have been chosen. Admission may still shrink it to respect the limit on unavailable nodes.
#[derive(Clone, Debug)]
pub(super) enum PlannedPartition {
    Halves(Vec<NodeId>),
    Isolate(Vec<NodeId>),
    DropOutgoing(Vec<NodeId>),
    DropIncoming(Vec<NodeId>),
    /// The first node reaches both halves of the others.
    Bridge(Vec<NodeId>),
    Ring(Vec<NodeId>),
    Pair(NodeId, NodeId),
    Region(NodeSet),
}

impl PlannedPartition {
    /// Builds the partition, shrinking halves and isolated sets to `max_isolated` nodes. Returns `None` if a side would be empty.
    pub(super) fn partition(&self, node_count: u32, max_isolated: u64) -> Option<Partition> {
        let max_isolated = usize::try_from(max_isolated).unwrap_or(usize::MAX);
        let isolate = |nodes: &[NodeId]| node_set(&nodes[..nodes.len().min(max_isolated)]);
        let all_except = |nodes: &NodeSet| NodeSet::range(0, node_count).without(nodes);
        let (groups, one_way) = match self {
            PlannedPartition::Halves(nodes) => {
                let (first_half, _) = nodes.split_at(nodes.len() / 2);
                let smaller_half = &first_half[..first_half.len().min(max_isolated)];
                (vec![node_set(smaller_half), node_set(&nodes[smaller_half.len()..])], None)
            }
            PlannedPartition::Isolate(nodes) => {
                let isolated = isolate(nodes);
                let others = all_except(&isolated);
                (vec![isolated, others], None)
            }
            PlannedPartition::DropOutgoing(nodes) | PlannedPartition::DropIncoming(nodes) => {
                let isolated = isolate(nodes);
                let others = all_except(&isolated);
                let drops_outgoing = matches!(self, PlannedPartition::DropOutgoing(_));
                (
                    vec![isolated.clone(), others.clone()],
                    Some(if drops_outgoing { (isolated, others) } else { (others, isolated) }),
                )
            }
            PlannedPartition::Bridge(nodes) => {
                let (bridge, others) = nodes.split_first()?;
                let (first_half, second_half) = others.split_at(others.len() / 2);
                let with_bridge = |half: &[NodeId]| node_set(&[half, &[*bridge]].concat());
                (vec![with_bridge(first_half), with_bridge(second_half)], None)
            }
            PlannedPartition::Ring(nodes) => (ring_groups(nodes), None),
            PlannedPartition::Pair(one, other) => (vec![NodeSet::one(*one), NodeSet::one(*other)], None),
            PlannedPartition::Region(nodes) => (vec![nodes.clone(), all_except(nodes)], None),
        };
        let has_empty_side = groups.iter().any(NodeSet::is_empty);
        (!has_empty_side).then(|| one_way.map_or(Partition::Groups(groups), |(from, to)| Partition::OneWay(from, to)))
    }
}

/// Returns overlapping groups of consecutive ring slices, one group starting at each slice. Two slices can communicate if they
/// share a group, that is, if they are fewer than `group_length` slices apart.
fn ring_groups(nodes: &[NodeId]) -> Vec<NodeSet> {
    let slice_count = if nodes.len() as u64 <= RING_MAX { nodes.len() } else { SLICE_COUNT };
    // A slice reaches `group_length - 1` slices on either side. With 4 or more slices, that is a majority but not the whole ring.
    let group_length = (slice_count / 2 + 2).div_ceil(2);
    let slice = |index: usize| &nodes[index * nodes.len() / slice_count..(index + 1) * nodes.len() / slice_count];
    (0..slice_count)
        .map(|start| (start..start + group_length).flat_map(|index| slice(index % slice_count)).copied().collect())
        .collect()
}

fn node_set(nodes: &[NodeId]) -> NodeSet {
    nodes.iter().copied().collect()
}

/// In each episode, plans a partition with a shape chosen at random from `shapes`.
pub(super) fn generate(generator: &mut PatternGenerator<'_>, shapes: &[PartitionShape]) {
    generator.for_each_episode(|generator, draws, start, end| {
        let shape = *draws.pick(draws::SHAPE_LANE, shapes);
        if let Some(partition) = plan_partition(generator, draws, shape) {
            generator.plan(start, end, FaultEffect::Partition(partition));
        }
    });
}

/// Chooses the nodes of a partition. Returns `None` if the shape needs more nodes than are available.
fn plan_partition(generator: &PatternGenerator<'_>, draws: EpisodeDraws, shape: PartitionShape) -> Option<PlannedPartition> {
    let candidate_count = match &generator.kind.targets {
        TargetNodes::Nodes(nodes) => nodes.len(),
        TargetNodes::LastToState(_) => u64::from(generator.context.node_count),
    };
    if candidate_count < shape.nodes_min() {
        return None;
    }
    let affected_nodes = || draws.choose_nodes(&generator.candidates(), generator.kind.node_count);
    let shuffled_nodes = || random_order(generator, draws, u32::MAX);
    Some(match shape {
        PartitionShape::Halves => PlannedPartition::Halves(shuffled_nodes()),
        PartitionShape::Isolate => PlannedPartition::Isolate(affected_nodes()),
        PartitionShape::OneWay if draws.below(draws::SIDE_LANE, 2) == 0 => PlannedPartition::DropOutgoing(affected_nodes()),
        PartitionShape::OneWay => PlannedPartition::DropIncoming(affected_nodes()),
        PartitionShape::Bridge => PlannedPartition::Bridge(shuffled_nodes()),
        PartitionShape::RingOfMajorities => PlannedPartition::Ring(shuffled_nodes()),
        PartitionShape::Partial => plan_pair(generator, draws)?,
        PartitionShape::Region => PlannedPartition::Region(random_region(generator, draws)?.clone()),
    })
}

/// Chooses `count` nodes in random order. A dynamic target (a node looked up during the run) is node 0 and always comes first.
fn random_order(generator: &PatternGenerator<'_>, draws: EpisodeDraws, count: u32) -> Vec<NodeId> {
    match &generator.kind.targets {
        TargetNodes::Nodes(nodes) => draws.choose_nodes(nodes, count),
        TargetNodes::LastToState(_) => {
            let others = draws.choose_nodes(&NodeSet::range(1, generator.context.node_count), count - 1);
            [NodeId(0)].into_iter().chain(others).collect()
        }
    }
}

fn plan_pair(generator: &PatternGenerator<'_>, draws: EpisodeDraws) -> Option<PlannedPartition> {
    match random_order(generator, draws, 2)[..] {
        [one, other] => Some(PlannedPartition::Pair(one, other)),
        _ => None,
    }
}

/// Chooses a random non-empty region.
pub(super) fn random_region<'a>(generator: &PatternGenerator<'a>, draws: EpisodeDraws) -> Option<&'a NodeSet> {
    let regions: Vec<&NodeSet> = generator.context.regions.iter().filter(|region| !region.is_empty()).collect();
    (!regions.is_empty()).then(|| *draws.pick(draws::SIDE_LANE, &regions))
}

/// In each episode, the link between two random nodes repeatedly fails and recovers.
pub(super) fn flapping_link(generator: &mut PatternGenerator<'_>, downtime: &RandomDuration, uptime: &RandomDuration) {
    generator.for_each_episode(|generator, draws, start, end| {
        let Some(partition) = plan_pair(generator, draws) else { return };
        let mut fails_at = start;
        for repetition in 0.. {
            if fails_at >= end {
                break;
            }
            let first_lane = draws::FIRST_REPETITION_LANE + 2 * repetition;
            let restored_at = add_duration(fails_at, downtime.sample(draws.lane(first_lane))).min(end);
            generator.plan_repetition(fails_at, restored_at, repetition, FaultEffect::Partition(partition.clone()));
            fails_at = add_duration(restored_at, uptime.sample(draws.lane(first_lane + 1)));
        }
    });
}
