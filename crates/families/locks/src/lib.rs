//! Locks as leases that expire (Gray and Cheriton, "Leases", SOSP 1989), and the resource that they protect. The model is that of
//! Kleppmann, "How to do distributed locking", 2016: a holder acquires a lock, reads a counter from the resource, works, writes
//! the counter back, and releases the lock. Each step is a message, so a pause or a late message can separate any two steps.
//!
//! | protocol | servers | fencing tokens |
//! |---|---|---|
//! | `lease-lock` | one, which logs each grant | increasing |
//! | `replicated-lock` | a primary that replicates grants asynchronously to backups | increasing until a failover |
//! | `raft-lock` | a Raft cluster | increasing |
//! | `redlock` | independent, without disks; a majority must grant | random |
//!
//! The first nodes are the lock servers (module `servers`), and the last node is the protected resource (`resource`). A node that
//! receives a client's update runs the steps above as the lock holder (`holder`), and may renew its lease (`renewal`). The module
//! `checks` verifies the guarantees of each protocol, and `report` counts anomalies, including those that the protocol allows.
//!
//! A holder measures its lease from the moment it sent its request. Servers handle a renewal like a grant, and a holder that
//! gets no answer asks all servers, so its lease can survive a failover. For `mutual-exclusion`, a lease ends with its release,
//! the holder's crash, or its expiry on the holder's clock. A node that accesses the resource without a valid lease also counts
//! as a holder, except in the write that ends its work.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod actions;
mod checks;
mod clocks;
mod declarations;
pub mod fact;
mod family;
mod faults;
mod holder;
mod lease_uses;
mod lemmas;
pub mod message;
pub mod node;
mod observations;
pub mod options;
mod promises;
mod renewal;
mod report;
mod resource;
mod servers;

pub use family::FAMILY;
use quorate::prelude::Protocol;

pub const LEASE_LOCK: Protocol = without_elected_fact(Protocol::on_shared_engine::<declarations::LeaseLock>());
pub const REPLICATED_LOCK: Protocol = Protocol::on_shared_engine::<declarations::ReplicatedLock>();
pub const RAFT_LOCK: Protocol = Protocol::on_shared_engine::<declarations::RaftLock>();
pub const REDLOCK: Protocol = without_elected_fact(Protocol::on_shared_engine::<declarations::Redlock>());

/// Removes the fact `elected` from the declaration of a service that has no elections. Reports measure the time without a leader
/// for any protocol that declares such a fact.
const fn without_elected_fact(protocol: Protocol) -> Protocol {
    let (facts, last) = protocol.facts.split_at(protocol.facts.len() - 1);
    assert!(last[0].leads, "`Elected` must be the last named fact");
    Protocol { facts, ..protocol }
}
