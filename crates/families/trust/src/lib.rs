//! Trust among nodes that may attack each other.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod channel;
mod chsh;
mod coordinator;
mod family;
mod judging;
mod reputation;
mod requests;
mod sharing;
mod streams;
mod transparency;

pub use chsh::CHSH;
pub use coordinator::GLOBAL_COORDINATOR;
pub use family::FAMILY;
use quorate::prelude::*;

pub const SECURE_CHANNEL: Protocol = Protocol::on_shared_engine::<channel::Node>();
pub const TRANSPARENCY_LOG: Protocol = Protocol::on_shared_engine::<transparency::Node>();
pub const SECRET_SHARING: Protocol = Protocol::on_shared_engine::<sharing::Node>();
pub const REPUTATION: Protocol = Protocol::on_shared_engine::<reputation::Peer>();
