//! Leader election: the nodes elect a leader, and replace the leader when it fails.
//!
//! | protocol | guarantee | assumption for safety |
//! |---|---|---|
//! | [`bully`] | one leader at a time | a node that does not answer in time is down |
//! | [`ring`] | one leader at a time | same as `bully` |
//! | [`lease`] | one leader at a time | clocks drift within a bound |
//! | [`consensus`] | one leader per epoch | none; a deposed leader may still believe that it leads |
//!
//! All four also guarantee that the live nodes agree on a live leader once the network has settled, provided that round trips
//! are shorter than the option `answer-timeout`. A leader sends heartbeats, and a node that misses them starts an election.
//!
//! Each node keeps its role in a [`role::Role`], which reports every change to the simulator as an event, a [`role::Fact`]. The
//! `timeline` module merges these events with a run's crashes and pauses, and `report` derives the checks and metrics.
//!
//! For the check `one-leader`, a paused leader is not running, but leads again as soon as it resumes. A node that answers a
//! client as the leader leads at that instant, even if it steps down in the same instant. A fault that begins after there were
//! two leaders is no excuse. Slow round trips and lost messages are recorded without their times, so they excuse any overlap.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod actions;
pub mod bully;
pub mod clients;
pub mod consensus;
mod family;
pub mod lease;
mod promises;
mod report;
pub mod ring;
pub mod role;
mod synchrony;
mod timeline;
pub mod timing;

pub use family::FAMILY;
use quorate::prelude::*;

pub const BULLY: Protocol = Protocol::on_shared_engine::<bully::BullyNode>();
pub const RING: Protocol = Protocol::on_shared_engine::<ring::RingNode>();
pub const LEASE: Protocol = Protocol::on_shared_engine::<lease::LeaseNode>();
pub const CONSENSUS: Protocol = Protocol::on_shared_engine::<consensus::ConsensusNode>();
