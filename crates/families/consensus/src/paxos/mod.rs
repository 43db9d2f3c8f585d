//! Paxos (Lamport, "The part-time parliament", ACM TOCS 1998; "Paxos made simple", 2001). A majority of acceptors chooses a
//! single value, despite competing proposers and nodes that crash and recover.
//!
//! | "Paxos made simple" | implementation |
//! |---|---|
//! | proposal number (§2.2) | [`ballot::Ballot`] |
//! | acceptor and its invariant P1a (§2.2) | [`acceptor::Acceptor`] |
//! | one instance (§2) | [`single`]: one instance per key |
//! | a sequence of instances (§3) | [`multi`]: one instance per log slot |
//! | safety requirements (§2.1) | [`monitor`] |
//! | P1a and P2c (§2.2), step by step | [`crate::ballot_lemmas`] |
//! | "a majority of acceptors" (§2.2) | module `quorums`: a majority, unless options set the size for a phase |
//! | stable storage (§2.5) | log records; a node replies only after its records are durable |
//!
//! A node that has lost any durable record stops participating permanently, because it may have forgotten a promise for any
//! ballot in any instance.

pub mod acceptor;
pub mod ballot;
pub mod durable;
mod initial;
pub mod monitor;
pub mod multi;
pub mod options;
mod quorums;
pub mod single;
mod state;
