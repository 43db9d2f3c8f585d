//! Consistent hashing (Karger et al., "Consistent hashing and random trees", STOC 1997), with the virtual nodes and preference
//! lists of Dynamo (DeCandia et al., SOSP 2007).

use quorate_engine::collections::{ChunkSet, CompactSort};
use quorate_engine::random::mix;
use quorate_engine::{NodeId, Sink, Wire};
use std::sync::Arc;

/// Assigns keys to nodes, so that few keys move when a node joins or leaves. Each node has several positions (*virtual nodes*) on
/// a circle, and a key belongs to the node with the next position. Positions depend only on the node, so all replicas that know
/// the same members agree. Clones share their memory: build a large ring once, in the protocol's options.
///
/// ```
/// # use quorate_harness::prelude::*;
/// let mut ring = HashRing::new((0..10).map(NodeId), 16);
/// let replicas: Vec<NodeId> = ring.successors(42).take(3).collect();
/// ring.remove(replicas[0]);
/// assert_eq!(ring.owner(42), Some(replicas[1]));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct HashRing {
    /// Sorted.
    positions: Arc<Vec<(u64, NodeId)>>,
}

impl HashRing {
    /// A ring on which each node has `virtual_nodes` positions.
    pub fn new(nodes: impl IntoIterator<Item = NodeId>, virtual_nodes: u32) -> HashRing {
        let mut positions: Vec<_> = nodes.into_iter().flat_map(|node| positions_of(node, virtual_nodes)).collect();
        positions.sort_unstable();
        positions.dedup();
        HashRing { positions: Arc::new(positions) }
    }

    /// Adds a node, or changes its number of positions. Its share of the keys is proportional to that number, on average.
    pub fn insert(&mut self, node: NodeId, virtual_nodes: u32) {
        self.remove(node);
        let positions = Arc::make_mut(&mut self.positions);
        positions.extend(positions_of(node, virtual_nodes));
        positions.compact_sort();
    }

    /// Removes a node. Its keys go to their next successors.
    pub fn remove(&mut self, node: NodeId) {
        Arc::make_mut(&mut self.positions).retain(|(_, other)| *other != node);
    }

    /// The node that a key belongs to, or `None` if the ring is empty.
    pub fn owner(&self, key: u64) -> Option<NodeId> {
        self.clockwise_from(key).next()
    }

    /// All nodes, each once, starting with the owner of the key. The first N are the key's preference list.
    pub fn successors(&self, key: u64) -> impl Iterator<Item = NodeId> {
        let mut seen = ChunkSet::new();
        self.clockwise_from(key).filter(move |node| seen.insert(*node))
    }

    fn clockwise_from(&self, key: u64) -> impl Iterator<Item = NodeId> {
        let key_position = mix(u64::MAX, key);
        let (before, after) = self.positions.split_at(self.positions.partition_point(|(position, _)| *position < key_position));
        after.iter().chain(before).map(|(_, node)| *node)
    }
}

fn positions_of(node: NodeId, count: u32) -> impl Iterator<Item = (u64, NodeId)> {
    (0..count).map(move |index| (mix(node.0.into(), index.into()), node))
}

impl Wire for HashRing {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.positions.len() as u32);
        self.positions.iter().for_each(|position| position.encode(sink));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_keys_of_a_new_node_move() {
        let before = HashRing::new((0..9).map(NodeId), 100);
        let mut after = before.clone();
        after.insert(NodeId(9), 100);
        assert_eq!(after, HashRing::new((0..10).rev().map(NodeId), 100));
        for key in 0..1_000 {
            assert!(after.successors(key).filter(|node| *node != NodeId(9)).eq(before.successors(key)), "key {key}");
            assert_eq!(after.successors(key).count(), 10);
        }
        after.remove(NodeId(9));
        assert_eq!((after, HashRing::default().owner(1)), (before, None));
    }

    /// With v positions for each node, a node's share has a relative variance of about 1 / v. Counting k keys for each node adds 1 / k.
    #[test]
    fn shares_vary_as_those_of_random_positions() {
        const NODES: usize = 1_000;
        for virtual_nodes in [4, 16, 64] {
            let ring = HashRing::new((0..NODES as u32).map(NodeId), virtual_nodes);
            let mut counts = [0.0; NODES];
            (0..200 * NODES as u64).for_each(|key| counts[ring.owner(key).unwrap().0 as usize] += 1.0 / 200.0);
            let variance = counts.iter().map(|share: &f64| (share - 1.0) * (share - 1.0)).sum::<f64>() / NODES as f64;
            let expected = 1.0 / f64::from(virtual_nodes) + 1.0 / 200.0;
            // 4.9 standard errors, which is the level 1e-6, of the variance of 1,000 gamma variates of shape 4.
            assert!((variance / expected - 1.0).abs() < 0.29, "{virtual_nodes} virtual nodes: {variance}, expected {expected}");
        }
    }
}
