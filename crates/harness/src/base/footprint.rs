//! Estimates the memory that the nodes of a protocol need, so that a scenario with too many is refused before it runs.

/// The memory that each node of a protocol needs at least. See [`Registry::with_footprint`](crate::registry::Registry::with_footprint).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Footprint {
    node_bytes: u32,
    peer_bytes: u32,
}

impl Footprint {
    /// The engine's state and events of a node, and a small replica.
    pub const SMALL: Footprint = Footprint::per_node(400);

    /// Each node needs this many bytes, and at least one.
    pub const fn per_node(bytes: u32) -> Footprint {
        Footprint { node_bytes: if bytes == 0 { 1 } else { bytes }, peer_bytes: 0 }
    }

    /// Each node also needs this many bytes for each other node, as state or as messages in flight.
    #[must_use]
    pub const fn and_per_peer(self, bytes: u32) -> Footprint {
        Footprint { peer_bytes: bytes, ..self }
    }

    /// The bytes that this many nodes need together.
    pub fn bytes(self, nodes: u64) -> u128 {
        let nodes = u128::from(nodes);
        nodes.saturating_mul(u128::from(self.node_bytes) + nodes.saturating_sub(1) * u128::from(self.peer_bytes))
    }

    /// The largest number of nodes that fit into this many bytes.
    pub fn nodes_within(self, bytes: u64) -> u64 {
        let with_bit =
            |nodes: u64, bit: u32| Some(nodes | 1 << bit).filter(|more| self.bytes(*more) <= bytes.into()).unwrap_or(nodes);
        (0..u64::BITS).rev().fold(0, with_bit)
    }
}
