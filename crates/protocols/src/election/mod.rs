//! Leader election: the nodes elect a leader, and elect another when it fails.
//!
//! | protocol | guarantee | assumption for safety |
//! |---|---|---|
//! | [`bully`] | one leader at a time | a node that does not answer in time is down |
//! | [`ring`] | one leader at a time | same as `bully` |
//! | [`lease`] | one leader at a time | clocks drift within a bound |
//! | [`consensus`] | one leader per epoch | none; a deposed leader may not know it yet |
//!
//! All four also guarantee that the live nodes agree on a live leader once the network has settled, if round trips are
//! shorter than the answer timeout. A leader sends heartbeats to all nodes, and a node that misses them starts an election.
//!
//! Each node keeps its role in a [`role::Role`], which reports every change to the simulator as a [`role::Fact`]. `timeline`
//! combines these facts with the crashes and pauses of a run, and `report` derives checks and metrics from the result.

pub mod bully;
pub mod clients;
pub mod consensus;
mod lasting_faults;
pub mod lease;
mod report;
pub mod ring;
pub mod role;
mod synchrony;
mod timeline;
pub mod timing;

use quorate::prelude::*;

pub const BULLY: Protocol = Protocol::erased::<bully::BullyNode>();
pub const RING: Protocol = Protocol::erased::<ring::RingNode>();
pub const LEASE: Protocol = Protocol::erased::<lease::LeaseNode>();
pub const CONSENSUS: Protocol = Protocol::erased::<consensus::ConsensusNode>();

const FAMILY: &str = "election";
