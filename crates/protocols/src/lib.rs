//! The built-in protocols and their registry. Each protocol has a module inside its family's module, and an entry in
//! [`PROTOCOLS`]. Other crates use protocols only through the registry. Protocols do no I/O and have no random number generator:
//! all input, including randomness, comes from the `Context` that the simulator passes to each handler.

pub mod byzantine;
pub mod commit;
pub mod consensus;
pub mod crdt;
pub mod election;
pub mod epidemic;
mod footprints;
pub mod local;
pub mod locks;
mod measurements;
pub mod order;
pub mod patterns;
pub mod replication;
mod retransmission;
pub mod sorted_map;

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub use quorate_harness::objects::register as registers;
pub use quorate_harness::options;
use quorate_harness::{history, run as harness};
use registry::Protocol;

/// The registry of the built-in protocols.
pub mod registry {
    pub use quorate_harness::registry::*;

    /// A registry with all built-in protocols. Callers can add their own protocols to it.
    pub fn builtin() -> Registry {
        let add_footprint =
            |registry: Registry, protocol| registry.with_footprint(protocol, crate::footprints::footprint(protocol));
        protocols().iter().fold(Registry::new().and(protocols()), add_footprint)
    }

    /// All built-in protocols, in the order in which `quorate list` shows them.
    pub fn protocols() -> &'static [Protocol] {
        crate::PROTOCOLS
    }

    /// Finds a built-in protocol by its name.
    pub fn find(name: &str) -> Option<&'static Protocol> {
        protocols().iter().find(|protocol| protocol.name == name)
    }
}

#[cfg(not(test))]
pub static PROTOCOLS: &[Protocol] = &[
    local::PROTOCOL,
    epidemic::gossip::PROTOCOL,
    epidemic::rumor::PROTOCOL,
    epidemic::flooding::PROTOCOL,
    crdt::G_COUNTER,
    crdt::PN_COUNTER,
    crdt::BOUNDED_COUNTER,
    crdt::RESETTABLE_COUNTER,
    crdt::EVENT_LOG,
    crdt::READ_ADD_WRITE,
    crdt::LWW_REGISTER,
    crdt::MV_REGISTER,
    crdt::G_SET,
    crdt::TWO_PHASE_SET,
    crdt::OR_SET,
    crdt::REMOVE_WINS_SET,
    crdt::OR_MAP,
    crdt::SHOPPING_CART,
    crdt::TEXT,
    crdt::REPLICATED_TREE,
    crdt::hybrid::PROTOCOL,
    crdt::payments::PROTOCOL,
    crdt::riak::PROTOCOL,
    replication::register::PROTOCOL,
    replication::primary_backup::PROTOCOL,
    commit::two_phase::PROTOCOL,
    commit::three_phase::PROTOCOL,
    commit::paxos_commit::PROTOCOL,
    consensus::paxos::single::PROTOCOL,
    consensus::paxos::multi::PROTOCOL,
    consensus::raft::PROTOCOL,
    byzantine::PBFT,
    byzantine::HOTSTUFF,
    byzantine::CHAINED_HOTSTUFF,
    election::BULLY,
    election::RING,
    election::LEASE,
    election::CONSENSUS,
    locks::LEASE_LOCK,
    locks::REPLICATED_LOCK,
    locks::RAFT_LOCK,
    locks::REDLOCK,
    order::point_to_point::PROTOCOL,
    order::broadcast::BEST_EFFORT,
    order::broadcast::RELIABLE,
    order::broadcast::UNIFORM,
    order::broadcast::FIFO,
    order::broadcast::CAUSAL,
    order::broadcast::LAMPORT,
    order::via_consensus::PROTOCOL,
    order::sequencer::FIXED,
    order::sequencer::PER_CHANNEL,
    order::ring::TOKEN_RING,
    order::ring::MOVING_SEQUENCER,
    order::mutex::LAMPORT,
    order::mutex::RICART_AGRAWALA,
    order::mutex::SUZUKI_KASAMI,
    order::mutex::MAEKAWA,
    order::ids::PROTOCOL,
    patterns::coordination::PROTOCOL,
    patterns::chatty::PROTOCOL,
    patterns::sync::PROTOCOL,
];

/// The unit tests of this crate do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
pub static PROTOCOLS: &[Protocol] = &[];
