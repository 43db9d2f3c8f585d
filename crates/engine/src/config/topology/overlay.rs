//! Temporary topology changes. For each pair of nodes, the most recent active change decides whether the pair is linked. If no
//! change is active, the original topology decides.

use crate::base::collections::ChunkMap;
use crate::base::id::NodeId;
use crate::config::setup::NetworkChange;
use crate::config::topology::Graph;

#[derive(Clone, Debug, Default)]
pub(crate) struct TopologyOverlay {
    /// The pairs that each active change affects, keyed by the change's id.
    pairs_by_change: ChunkMap<u32, Vec<Pair>>,
    /// The pairs that at least one active change affects.
    changes: ChunkMap<Pair, PairHistory>,
}

/// Whether the original topology links a pair, and the pair's active changes as (id, is linked), oldest first.
type PairHistory = (bool, Vec<(u32, bool)>);
/// Two node ids, the lower id first.
type Pair = (u32, u32);

impl TopologyOverlay {
    /// Applies a change and returns (links to add, links to remove).
    pub(crate) fn apply(&mut self, graph: &Graph, change: &NetworkChange) -> (Vec<Pair>, Vec<Pair>) {
        let affected = match change {
            NetworkChange::Links(id, linked, pairs) => self.set_links(graph, *id, *linked, pairs),
            NetworkChange::Undo(id) => self.undo(*id),
            NetworkChange::Attach(nodes, to) => {
                // Earlier changes of these nodes' links no longer apply.
                self.changes.retain(|(a, b), _| !nodes.contains(NodeId(*a)) && !nodes.contains(NodeId(*b)));
                let (mut added, mut removed) = (Vec::new(), Vec::new());
                for node in nodes.iter() {
                    removed.extend(graph.neighbours(node).iter().map(|other| (node.0, other.0)));
                    added.extend(to.iter().filter(|other| *other != node).map(|other| (node.0, other.0)));
                }
                return (added, removed);
            }
            NetworkChange::Move(..) => Vec::new(),
        };
        let is_linked = |pair: &Pair| {
            let (original, changes) = &self.changes[pair];
            changes.last().map_or(*original, |(_, linked)| *linked)
        };
        let (add, remove) = affected.into_iter().partition(is_linked);
        self.changes.retain(|_, (_, changes)| !changes.is_empty());
        (add, remove)
    }

    /// Records a change that links or unlinks `pairs`, and returns them normalised.
    fn set_links(&mut self, graph: &Graph, id: u32, linked: bool, pairs: &[Pair]) -> Vec<Pair> {
        let pairs: Vec<Pair> = pairs.iter().map(|&(a, b)| (a.min(b), a.max(b))).collect();
        for &(a, b) in &pairs {
            let original_state = || (graph.has_edge(NodeId(a), NodeId(b)), Vec::new());
            self.changes.entry((a, b)).or_insert_with(original_state).1.push((id, linked));
        }
        self.pairs_by_change.insert(id, pairs.clone());
        pairs
    }

    /// Removes a change and returns the affected pairs, skipping pairs that [`NetworkChange::Attach`] has already reset.
    fn undo(&mut self, id: u32) -> Vec<Pair> {
        let mut pairs = self.pairs_by_change.remove(&id).unwrap_or_default();
        pairs.retain(|pair| match self.changes.get_mut(pair) {
            Some((_, changes)) => {
                let count_before = changes.len();
                changes.retain(|(other, _)| *other != id);
                changes.len() != count_before
            }
            None => false,
        });
        pairs
    }
}
