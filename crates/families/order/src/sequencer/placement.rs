//! Assigns channels (independently ordered message streams) to sequencers by consistent hashing (Karger et al. 1997) with bounded
//! loads (Mirrokni, Thorup and Zadimoghaddam, "Consistent hashing with bounded loads", SODA 2018). Channels and sequencers have
//! positions on a hash ring, and a channel belongs to the next sequencer with spare capacity. With n sequencers and m channels,
//! no sequencer gets more than ⌈(1+ε)m/n⌉ channels.

use quorate::options::conditions::{Condition, above, is_zero};
use quorate::prelude::*;
use quorate_engine::random::mix;

/// How many points each node has on the hash ring. More points spread the channels more evenly.
const VIRTUAL_NODES_PER_NODE: u64 = 64;

/// The initial assignment of channels to nodes, by consistent hashing with bounded loads.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Placement {
    /// The nodes that store each channel's order, initial sequencer first. No list is empty.
    replicas: Vec<Vec<NodeId>>,
    /// The nodes that deliver each channel's messages, in ascending order. Includes the channel's replicas.
    receivers: Vec<Vec<NodeId>>,
    pub(super) options: PlacementOptions,
}

/// The options that determine a [`Placement`].
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Options)]
#[options(finalize = PlacementOptions::fit_to_node_count)]
pub struct PlacementOptions {
    /// Number of channels. Workload keys map to channels modulo this number.
    #[option(name = "channels", default = 16, range = 1..=4_096)]
    pub channel_count: u32,
    /// Number of nodes that can be sequencers, counted from node 0. The remaining nodes only send and deliver. 0 means all nodes.
    #[option(name = "sequencers", default = 3, range = 0..=4_096)]
    pub sequencer_count: u32,
    /// Number of sequencers that store a channel's order, including the channel's own sequencer.
    #[option(name = "replicas", default = 3, range = 1..=9, when = has_several_sequencers())]
    pub replica_count: u32,
    /// Number of non-sequencer nodes that subscribe to each channel; clients are redirected to one of them. 0 means all nodes.
    #[option(name = "members", default = 0, range = 0..=4_096)]
    pub member_count: u32,
    /// How far a sequencer's load may exceed the average, in percent. This is the ε of consistent hashing with bounded loads.
    #[option(name = "slack", default = 25, range = 0..=1_000, when = has_several_sequencers())]
    pub slack_percent: u32,
    #[option(computed)]
    pub node_count: u32,
}

fn has_several_sequencers() -> Condition {
    above("sequencers", 1).or(is_zero("sequencers"))
}

impl PlacementOptions {
    fn fit_to_node_count(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let node_count = job.setup.nodes;
        self.node_count = node_count;
        self.sequencer_count = if self.sequencer_count == 0 { node_count } else { self.sequencer_count.min(node_count) };
        self.replica_count = self.replica_count.min(self.sequencer_count);
        if self.member_count > 0 && self.sequencer_count == node_count {
            let message =
                format!("all {node_count} nodes are sequencers, so none can be a member; lower `sequencers` or omit `members`");
            return Err(OptionError { field: "members", message });
        }
        Ok(())
    }

    /// Maximum number of channels per sequencer when `sequencer_count` nodes share the load.
    pub(super) fn capacity(&self, sequencer_count: u32) -> u32 {
        let load_with_slack_percent = u64::from(100 + self.slack_percent) * u64::from(self.channel_count);
        u32::try_from(load_with_slack_percent.div_ceil(100 * u64::from(sequencer_count.max(1)))).unwrap_or(u32::MAX)
    }
}

impl Placement {
    pub fn new(options: PlacementOptions) -> Placement {
        let all_nodes: Vec<NodeId> = (0..options.node_count).map(NodeId).collect();
        if options.channel_count == 1 && options.replica_count == options.node_count {
            // With one fully replicated channel, node 0 is the sequencer and the other nodes succeed it in id order.
            return Placement { replicas: vec![all_nodes.clone()], receivers: vec![all_nodes], options };
        }
        let sequencer_ring = build_hash_ring(0..options.sequencer_count);
        let member_ring =
            if options.member_count > 0 { build_hash_ring(options.sequencer_count..options.node_count) } else { ChunkMap::new() };
        let capacity = options.capacity(options.sequencer_count);
        let mut loads = vec![0; options.sequencer_count as usize];
        let (mut replicas, mut receivers) = (Vec::new(), Vec::new());
        for channel in 0..options.channel_count {
            // The first argument of the hash function `mix` is a domain separator: 1 for channels, 2 for nodes.
            let position = mix(1, u64::from(channel));
            let mut channel_replicas = nodes_clockwise(&sequencer_ring, position, options.sequencer_count);
            // The first node with spare capacity becomes the sequencer and moves to the front.
            let sequencer_index = channel_replicas.iter().position(|node| loads[node.index()] < capacity).unwrap_or(0);
            channel_replicas[..=sequencer_index].rotate_right(1);
            loads[channel_replicas[0].index()] += 1;
            channel_replicas.truncate(options.replica_count as usize);
            let subscribers = match options.member_count {
                0 => all_nodes.clone(),
                member_count => nodes_clockwise(&member_ring, position, member_count),
            };
            let channel_receivers: ChunkSet<NodeId> = subscribers.iter().chain(&channel_replicas).copied().collect();
            replicas.push(channel_replicas);
            receivers.push(channel_receivers.into_iter().collect());
        }
        Placement { replicas, receivers, options }
    }

    /// Rotates each channel's replicas so that `node` comes first, if it is one of them.
    pub(super) fn with_first_sequencer(mut self, node: Option<NodeId>) -> Placement {
        for replicas in &mut self.replicas {
            let index = replicas.iter().position(|replica| Some(*replica) == node).unwrap_or(0);
            replicas.rotate_left(index);
        }
        self
    }

    pub fn channel_count(&self) -> u32 {
        self.replicas.len() as u32
    }

    /// The nodes that store the channel's order, initial sequencer first.
    pub fn replicas(&self, channel: u32) -> &[NodeId] {
        &self.replicas[channel as usize]
    }

    /// The nodes that deliver the channel's messages, in ascending order.
    pub fn receivers(&self, channel: u32) -> &[NodeId] {
        &self.receivers[channel as usize]
    }

    pub fn sequencers(&self) -> impl Iterator<Item = NodeId> {
        (0..self.options.sequencer_count).map(NodeId)
    }

    pub fn may_sequence(&self, node: NodeId) -> bool {
        node.0 < self.options.sequencer_count
    }

    /// Whether every node delivers the messages of every channel.
    pub fn all_nodes_deliver(&self) -> bool {
        self.options.member_count == 0
    }

    pub fn is_receiver(&self, channel: u32, node: NodeId) -> bool {
        let receivers = self.receivers(channel);
        // If all nodes receive the channel, a node is its own index.
        receivers.get(node.index()) == Some(&node) || receivers.binary_search(&node).is_ok()
    }
}

/// Builds a hash ring that maps the position of each virtual node to its owner.
fn build_hash_ring(nodes: std::ops::Range<u32>) -> ChunkMap<u64, NodeId> {
    let positions = |node: u32| (0..VIRTUAL_NODES_PER_NODE).map(move |point| mix(2, u64::from(node) << 32 | point));
    nodes.flat_map(|node| positions(node).map(move |position| (position, NodeId(node)))).collect()
}

/// Walks the ring clockwise from `position` and returns up to `nodes_max` distinct nodes.
fn nodes_clockwise(ring: &ChunkMap<u64, NodeId>, position: u64, nodes_max: u32) -> Vec<NodeId> {
    let mut seen = ChunkSet::new();
    let clockwise = ring.range(position..).chain(ring.range(..position)).map(|(_, node)| *node);
    clockwise.filter(|node| seen.insert(*node)).take(nodes_max as usize).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONS: PlacementOptions = PlacementOptions {
        channel_count: 256,
        sequencer_count: 16,
        replica_count: 3,
        member_count: 4,
        slack_percent: 25,
        node_count: 48,
    };

    #[test]
    fn no_sequencer_exceeds_its_capacity() {
        for (channel_count, sequencer_count) in [(1, 1), (7, 3), (256, 16), (1_000, 7)] {
            let placement = Placement::new(PlacementOptions { channel_count, sequencer_count, ..OPTIONS });
            let mut loads = vec![0; sequencer_count as usize];
            (0..channel_count).for_each(|channel| loads[placement.replicas(channel)[0].index()] += 1);
            let capacity = placement.options.capacity(sequencer_count);
            assert!(loads.iter().all(|load| *load <= capacity), "{channel_count} channels overload a sequencer: {loads:?}");
            assert_eq!(capacity, (channel_count * 5).div_ceil(sequencer_count * 4));
        }
    }

    #[test]
    fn replicas_of_a_channel_are_distinct_and_are_receivers() {
        let placement = Placement::new(OPTIONS);
        for channel in 0..OPTIONS.channel_count {
            let replicas = placement.replicas(channel);
            assert!(replicas.len() == 3 && replicas.iter().all(|node| node.0 < 16 && placement.is_receiver(channel, *node)));
            assert!(replicas[0] != replicas[1] && replicas[1] != replicas[2] && replicas[0] != replicas[2]);
            assert_eq!(placement.receivers(channel).len(), 7);
        }
        let without_members = Placement::new(PlacementOptions { member_count: 0, ..OPTIONS });
        assert_eq!(without_members.receivers(9).len(), 48);
    }

    #[test]
    fn removing_a_sequencer_moves_few_other_channels() {
        let (original, reduced) = (Placement::new(OPTIONS), Placement::new(PlacementOptions { sequencer_count: 15, ..OPTIONS }));
        let owners = (0..OPTIONS.channel_count).map(|channel| (original.replicas(channel)[0], reduced.replicas(channel)[0]));
        let moved = owners.filter(|(before, after)| before.0 != 15 && before != after).count();
        assert!(moved < 60, "{moved} of 256 channels moved although their sequencer was not removed");
    }
}
