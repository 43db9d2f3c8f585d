//! What the crates above must know about the protocol whose nodes are real programs. Its runs are slow, and its kinds of message
//! are known only at run time.

pub use crate::compat::hosted::{BODIES, MACHINE, bodies, is_hosted};
use crate::registry::CheckInfo;
use quorate_engine::collections::ChunkSet;
use std::sync::{Mutex, PoisonError};

/// The family of that protocol.
pub const FAMILY: &str = "hosted";

// The names of its options.
pub const COMMAND: &str = "command";
pub const FOLDER: &str = "folder";
pub const WORKLOAD: &str = "workload";
pub const REAL_TIME: &str = "real-time";
#[doc(hidden)]
pub const PROBE: &str = "probe";
#[doc(hidden)]
pub const PROBE_EVERY: &str = "probe-every";
/// The metric that counts the messages which probes have caused.
#[doc(hidden)]
pub const PROBE_MESSAGES: &str = "probes.messages";
/// The option that makes a table of `[protocol]` a protocol in Python, and names its file and class.
#[doc(hidden)]
pub const PYTHON: &str = "python";
/// The key of the named tables with the scenario's own checks.
#[doc(hidden)]
pub const CHECK: &str = "check";
/// The key of the named tables with the scenario's own operations.
#[doc(hidden)]
pub const OPERATION: &str = "operation";

/// An operation with this key has the first of the [`bodies`], one with the next key the second, and so on.
#[doc(hidden)]
pub const FIRST_BODY_KEY: u32 = 0xF000_0000;

/// The checks that a hang violates: of a class in Python, and of a program.
pub const HANDLERS_RETURN: &str = "handlers-return";
pub const YIELDS: &str = "yields";

/// The checks of a protocol in Python whose violation ends the run.
#[doc(hidden)]
pub const PYTHON_CONDUCT: [CheckInfo; 2] = [
    CheckInfo::new("no-exceptions", "no handler raises an exception"),
    CheckInfo::new(HANDLERS_RETURN, "every handler returns within the class's handler_limit, in real time"),
];

/// The summary of a check that a scenario declares.
#[doc(hidden)]
pub const OWN_CHECK: &str = "a check of the scenario's own";

/// Gives the name of a kind of message the lifetime of a declared one. Each distinct name is stored once.
pub fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<ChunkSet<&str>> = Mutex::new(ChunkSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names.get(name).copied().unwrap_or_else(|| {
        let name = &*String::leak(name.to_string());
        names.insert(name);
        name
    })
}
