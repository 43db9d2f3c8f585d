//! What the crates above must know about the protocol whose nodes are real programs. Its runs are slow, and its kinds of message
//! are known only at run time.

use crate::registry::Protocol;
use quorate_engine::collections::ChunkSet;
use std::sync::{Mutex, PoisonError};

/// The family of that protocol.
pub const FAMILY: &str = "hosted";

// The names of its options.
pub const COMMAND: &str = "command";
pub const FOLDER: &str = "folder";
pub const WORKLOAD: &str = "workload";
pub const REAL_TIME: &str = "real-time";

/// The [`crate::options::OptionError::field`] of an error that is the machine's fault, not the scenario's.
pub const MACHINE: &str = "the machine";

pub fn is_hosted(protocol: &Protocol) -> bool {
    protocol.family == FAMILY
}

/// Gives the name of a kind of message the lifetime of a declared one. Each distinct name is stored once.
pub fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<ChunkSet<&str>> = Mutex::new(ChunkSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name).copied().unwrap_or_else(|| String::leak(name.to_string()));
    names.insert(name);
    name
}
