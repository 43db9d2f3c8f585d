//! Agreement without a leader: by weighted votes, by coins, by polls of random peers, and by pheromone trails.
//!
//! | protocol | result | guarantee |
//! |---|---|---|
//! | [`WEIGHTED_VOTING`] | a value for each motion | one value, while the liars weigh less than the overlap of two quorums |
//! | [`BEN_OR`] | a bit for each instance | one value always, and a decision with probability 1 |
//! | [`OPINION_DYNAMICS`] | one bit | with Snowball, one value with high probability |
//! | [`ANT_ROUTING`] | a route to each destination | no loops, and a route once the network has settled |
//!
//! With `adaptive-resend`, the proposer of a motion repeats it only when the votes are overdue, judging by its earlier motions.
//! It skips at most three periods of `resend` in a row.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod ants;
mod ben_or;
mod clients;
mod family;
mod opinion;
mod resend;
mod verdicts;
mod weighted;

pub use family::FAMILY;
use quorate::prelude::*;

pub const WEIGHTED_VOTING: Protocol = Protocol::on_shared_engine::<weighted::Voter>();
pub const BEN_OR: Protocol = Protocol::on_shared_engine::<ben_or::Process>();
pub const OPINION_DYNAMICS: Protocol = Protocol::on_shared_engine::<opinion::Peer>();
pub const ANT_ROUTING: Protocol = Protocol::on_shared_engine::<ants::Router>();
