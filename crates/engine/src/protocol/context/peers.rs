//! The replicas that a handler can address.

use crate::base::id::NodeId;

/// The neighbours of a replica, or all other replicas, in ascending order.
#[derive(Clone, Copy, Debug)]
pub struct Peers<'a> {
    pub(super) node: NodeId,
    pub(super) nodes: u32,
    /// `None` if the peers are all other replicas.
    pub(super) neighbours: Option<&'a [NodeId]>,
}

impl<'a> Peers<'a> {
    /// The number of peers.
    #[inline]
    pub fn len(self) -> u32 {
        self.neighbours.map_or(self.nodes - 1, |neighbours| neighbours.len() as u32)
    }

    /// Whether there are no peers.
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// The peer at `index`, which must be below [`Peers::len`].
    #[inline]
    pub fn get(self, index: u32) -> NodeId {
        debug_assert!(index < self.len(), "peer index {index} is out of range for {} peers", self.len());
        match self.neighbours {
            None => NodeId(index + u32::from(index >= self.node.0)),
            Some(neighbours) => neighbours[index as usize],
        }
    }

    /// Iterates over the peers.
    pub fn iter(self) -> impl Iterator<Item = NodeId> + use<'a> {
        (0..self.len()).map(move |index| self.get(index))
    }
}
