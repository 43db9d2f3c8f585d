//! Message delivery and ordering, from fire and forget to total order broadcast (Hadzilacos and Toueg 1994; Défago, Schiper and
//! Urbán 2004; Cachin, Guerraoui and Rodrigues 2011). All broadcast protocols share the modules [`checks`] (delivery guarantees),
//! [`request`] (client requests) and `log` (write-ahead log).
//!
//! | protocols | module |
//! |---|---|
//! | one sender, one receiver: fire and forget, at least once, exactly once | [`point_to_point`] |
//! | broadcasts: best effort, reliable, uniform, FIFO, causal, total order by Lamport timestamps | [`broadcast`] |
//! | total order by consensus, by one sequencer, or by a sequencer per channel | [`via_consensus`], [`sequencer`] |
//! | total order by a token ring or a moving sequencer | [`ring`] |
//! | total order by proposed and agreed sequence numbers | [`isis`] |
//! | mutual exclusion | [`mutex`], over [`quorate_harness::links`] |
//! | unique ids | [`ids`] |
//!
//! The failure model is crash-recovery with stable storage. A process logs each delivery before the delivery takes effect. A
//! process is *correct* if it is up at the end of the run and has never lost its disk. A process that loses its disk *withdraws*:
//! it leaves the protocol permanently.
//!
//! All protocols with a disk use group commit. The check `durable-promises` covers messages, acknowledgements, sequence numbers
//! and ids. With `tolerate-reordering`, the wait at a gap starts at a quarter of `heartbeat`. With `candidate-backoff`, the
//! lower of two rival candidates for a sequencer doubles its patience.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub mod broadcast;
pub mod checks;
mod costs;
mod epoch;
mod epoch_lemmas;
mod family;
pub mod ids;
pub mod isis;
mod limits;
mod log;
pub mod mutex;
pub mod point_to_point;
mod promises;
pub mod request;
mod resending;
pub mod ring;
pub mod sequencer;
mod sequencing;
mod state;
mod stored_by_majority;
pub mod via_consensus;

pub use family::FAMILY;

/// Identifies a message by the node that first sent it (`origin`) and by a 1-based counter at that node (`number`).
pub type MessageId = quorate_engine::UpdateId;
