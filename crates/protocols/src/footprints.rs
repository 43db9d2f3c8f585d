//! The memory that the nodes of the built-in protocols need, which limits their number. The figures are rounded down from the peak
//! memory of `quorate validate` with 100,000 nodes, or with 1,000 and 2,000 where it grows quadratically.

use quorate_harness::registry::{Footprint, Protocol};

pub(crate) fn footprint(protocol: &Protocol) -> Footprint {
    let node_bytes = match (protocol.family, protocol.name) {
        (_, "paxos") => 2_000,
        (_, "payments" | "riak-counter" | "register" | "delivery" | "ricart-agrawala" | "maekawa" | "unique-ids") => 500,
        ("crdt" | "byzantine", _) => 1_200,
        ("consensus" | "commit" | "replication" | "order", _) => 800,
        ("locks" | "election", _) => 500,
        _ => return Footprint::SMALL,
    };
    let peer_bytes = match protocol.name {
        // The replicas of PBFT keep little for a peer, but each sends to all others.
        "raft" | "pbft" => 36,
        "lamport-mutex" => 24,
        "consensus-broadcast" | "hybrid-counter" => 16,
        "hotstuff" | "chained-hotstuff" | "suzuki-kasami" => 8,
        "fixed-sequencer" | "sequencer-per-channel" => 4,
        _ => 0,
    };
    Footprint::per_node(node_bytes).and_per_peer(peer_bytes)
}
