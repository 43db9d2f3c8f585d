//! Options of the Riak-style counters: the size of the ring, the replication factor, and the read and write quorums.

use super::monitor::Rule;
use quorate::costs::Cost;
use quorate::job::Job;
use quorate::options::OptionError;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate_derive::{Options, Variant};
use quorate_engine::random::mix;
use quorate_engine::time::Nanos;
use quorate_engine::{NodeId, OpId};

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::resolve_and_validate)]
pub struct Options {
    /// Number of partitions in the hash ring. Partitions are assigned to nodes round-robin.
    #[option(default = 64, range = 1..=1_024)]
    pub ring_size: u32,
    /// Replication factor: the number of vnodes (virtual nodes) that store each key, all on different nodes.
    #[option(name = "n-val", default = 3, range = 1..=100, when = above("ring-size", 1))]
    pub replication_factor: u32,
    /// Write quorum: the number of vnodes that must store an increment before it is acknowledged. 1 needs no coordination.
    #[option(name = "w", default = 1, range = 1..=100)]
    pub write_quorum: u32,
    /// Read quorum: the number of vnodes whose states a read merges before it returns.
    #[option(name = "r", default = 1, range = 1..=100)]
    pub read_quorum: u32,
    /// Interval between anti-entropy exchanges, in which a node compares its counters with those of a random peer.
    #[option(name = "interval", default = "1s")]
    pub anti_entropy_interval: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(computed)]
    pub node_count: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A vnode that lost its disk keeps its old actor id and counts from zero again. Other vnodes drop its new increments as
    /// duplicates.
    #[variant(caught_by = Rule::UniqueActors)]
    #[exempt(worlds = "no disk is lost", search = "no disk is lost")]
    ActorIdReuse,
    /// Read repair also writes to the vnodes that are up to date.
    #[variant(caught_by = Cost::Messages.name())]
    RepairsAll,
}

impl Options {
    /// Fills in `node_count`, and rejects a read or write quorum that exceeds the number of vnodes per key.
    fn resolve_and_validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.node_count = job.setup.nodes;
        let vnode_count = self.replication_factor.min(self.node_count).min(self.ring_size);
        for (field, quorum) in [("w", self.write_quorum), ("r", self.read_quorum)] {
            if quorum > vnode_count {
                let message = format!("the quorum {quorum} exceeds the number of vnodes per key; use at most {vnode_count}");
                return Err(OptionError { field, message });
            }
        }
        Ok(())
    }

    /// The nodes that store a key: the first `replication_factor` distinct partition owners after the key's position on the ring.
    pub fn preference_list(&self, key: u32) -> Vec<NodeId> {
        let first_partition = self.first_partition(key);
        let mut preference_list = Vec::with_capacity(self.replication_factor as usize);
        for step in 0..self.ring_size {
            if preference_list.len() == self.replication_factor.min(self.node_count) as usize {
                break;
            }
            // A node owns several partitions, so skip an owner that is already in the list.
            let owner = NodeId((first_partition + step) % self.ring_size % self.node_count);
            if !preference_list.contains(&owner) {
                preference_list.push(owner);
            }
        }
        preference_list
    }

    fn first_partition(&self, key: u32) -> u32 {
        (mix(0, u64::from(key)) % u64::from(self.ring_size)) as u32
    }

    /// Whether `node` is in the key's preference list.
    pub(super) fn stores(&self, node: NodeId, key: u32) -> bool {
        let first_partition = self.first_partition(key);
        if self.ring_size - first_partition < self.replication_factor {
            return self.preference_list(key).contains(&node);
        }
        // Up to the end of the ring, consecutive partitions have consecutive owners.
        let first_owner = first_partition % self.node_count;
        node.0 < self.node_count && (node.0 + self.node_count - first_owner) % self.node_count < self.replication_factor
    }

    /// The node to which an increment is forwarded. The choice is deterministic, so that retries reach the same vnode.
    pub(super) fn forward_target(&self, request_id: OpId, key: u32) -> NodeId {
        let preference_list = self.preference_list(key);
        preference_list[request_id.index() % preference_list.len()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preference_lists_have_distinct_nodes_and_spread_evenly() {
        let options = Options {
            ring_size: 64,
            replication_factor: 3,
            write_quorum: 1,
            read_quorum: 1,
            anti_entropy_interval: 1,
            adaptive_resend: false,
            node_count: 5,
            mistake: None,
        };
        let mut keys_by_first_node = [0; 5];
        for key in 0..10_000 {
            let preference_list = options.preference_list(key);
            let distinct_nodes = quorate_engine::collections::ChunkSet::from_iter(&preference_list);
            assert_eq!((preference_list.len(), distinct_nodes.len()), (3, 3), "{key}: {preference_list:?}");
            for node in (0..6).map(NodeId) {
                assert_eq!(options.stores(node, key), preference_list.contains(&node), "{node}, {key}");
            }
            keys_by_first_node[preference_list[0].index()] += 1;
        }
        assert!(keys_by_first_node.iter().all(|keys| (1_500..2_500).contains(keys)), "{keys_by_first_node:?}");
        assert_eq!(Options { node_count: 2, ..options }.preference_list(7).len(), 2);
    }
}
