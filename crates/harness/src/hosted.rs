//! What the crates above must know about the protocol whose nodes are real programs. Its runs are slow, and its kinds of message
//! are known only at run time.

use crate::options::{OptionValue, Values};
use crate::registry::{CheckInfo, Protocol};
use quorate_engine::collections::ChunkSet;
use std::sync::{Mutex, PoisonError};

/// The family of that protocol.
pub const FAMILY: &str = "hosted";

// The names of its options.
pub const COMMAND: &str = "command";
pub const FOLDER: &str = "folder";
pub const WORKLOAD: &str = "workload";
pub const REAL_TIME: &str = "real-time";
/// The option that makes a table of `[protocol]` a protocol in Python, and names its file and class.
#[doc(hidden)]
pub const PYTHON: &str = "python";
/// The key of the named tables with the scenario's own checks.
#[doc(hidden)]
pub const CHECK: &str = "check";
/// The key of the named tables with the scenario's own operations.
#[doc(hidden)]
pub const OPERATION: &str = "operation";

/// The entry of [`Values`] with the list of all bodies of requests that the workload spells out. It is no option.
#[doc(hidden)]
pub const BODIES: &str = "the bodies";
/// An operation with this key has the first of the [`BODIES`], one with the next key the second, and so on.
#[doc(hidden)]
pub const FIRST_BODY_KEY: u32 = 0xF000_0000;

/// The bodies of requests that the workload spells out.
#[doc(hidden)]
pub fn bodies(options: &Values) -> Vec<serde_json::Value> {
    match options.get(BODIES) {
        Some(OptionValue::Data(serde_json::Value::Array(bodies))) => bodies,
        _ => Vec::new(),
    }
}

/// The [`crate::options::OptionError::field`] of an error that is the machine's fault, not the scenario's. The released
/// [`crate::registry::JobError`] cannot get a variant for it.
pub const MACHINE: &str = "the machine";

/// The checks of a protocol in Python whose violation ends the run.
#[doc(hidden)]
pub const PYTHON_CONDUCT: [CheckInfo; 2] = [
    CheckInfo::new("no-exceptions", "no handler raises an exception"),
    CheckInfo::new("handlers-return", "every handler returns within the class's handler_limit, in real time"),
];

/// Our own crates ask [`Protocol::capabilities`] instead.
pub fn is_hosted(protocol: &Protocol) -> bool {
    protocol.family == FAMILY
}

/// The summary of a check that a scenario declares.
#[doc(hidden)]
pub const OWN_CHECK: &str = "a check of the scenario's own";

/// The protocol with the checks that the scenario declares among its `checks`. Each distinct result is stored once.
#[doc(hidden)]
pub fn with_own_checks(protocol: &'static Protocol, options: &Values) -> &'static Protocol {
    static EXTENDED: Mutex<Vec<&Protocol>> = Mutex::new(Vec::new());
    if !protocol.capabilities().options_define_test {
        return protocol;
    }
    let mut checks: Vec<CheckInfo> = protocol.checks.iter().filter(|check| check.summary != OWN_CHECK).copied().collect();
    for name in options.table_names(CHECK) {
        if checks.iter().all(|check| check.name != name) {
            checks.push(CheckInfo::new(name, OWN_CHECK));
        }
    }
    let is_wanted = |known: &&Protocol| {
        known.name == protocol.name && known.checks.iter().map(|check| check.name).eq(checks.iter().map(|check| check.name))
    };
    let mut extended = EXTENDED.lock().unwrap_or_else(PoisonError::into_inner);
    extended.iter().copied().chain([protocol]).find(is_wanted).unwrap_or_else(|| {
        extended.push(Box::leak(Box::new(Protocol { checks: checks.leak(), ..*protocol })));
        extended[extended.len() - 1]
    })
}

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
