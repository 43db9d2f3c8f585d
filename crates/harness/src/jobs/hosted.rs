//! What the crates above must know about the protocol whose nodes are real programs. Its runs are slow, and its kinds of message
//! are known only at run time.

use crate::jobs::check_info::{CheckInfo, CheckKind};
use quorate_engine::LeaderQuorum;
use quorate_engine::collections::ChunkSet;
use std::sync::{Mutex, PoisonError};

// The names of its options.
pub const COMMAND: &str = "command";
pub const FOLDER: &str = "folder";
pub const WORKLOAD: &str = "workload";
pub const REAL_TIME: &str = "real-time";
pub const PROBE: &str = "probe";
pub const PROBE_EVERY: &str = "probe-every";
/// The metric that counts the messages which probes have caused.
pub const PROBE_MESSAGES: &str = "probes.messages";
/// The option that makes a table of `[protocol]` a protocol in Python, and names its file and class.
pub const PYTHON: &str = "python";
/// The option of a class in Python that names the file with the scenario's invariants.
pub const INVARIANTS: &str = "invariants";
/// The key of the named tables with the scenario's own checks.
pub const CHECK: &str = "check";
/// The key of the named tables with the scenario's own operations.
pub const OPERATION: &str = "operation";

/// The key of the bodies of all requests in the evidence of a recorded run.
pub const BODIES: &str = "the bodies";

/// The checks that a hang violates: of a class in Python, and of a program.
pub const HANDLERS_RETURN: &str = "handlers-return";
pub const YIELDS: &str = "yields";

/// The checks of a protocol in Python whose violation ends the run.
pub const PYTHON_CONDUCT: [CheckInfo; 2] = [
    CheckInfo::new("no-exceptions", "no handler raises an exception").of_kind(CheckKind::Conduct),
    CheckInfo::new(HANDLERS_RETURN, "every handler returns within the class's handler_limit, in real time")
        .of_kind(CheckKind::Conduct),
];

/// The summary of a check that a scenario declares.
pub const OWN_CHECK: &str = "a check of the scenario's own";

/// Parses the bodies of requests that the settings of a run have.
pub fn parse_bodies(texts: &[String]) -> Vec<serde_json::Value> {
    texts.iter().map(|text| serde_json::from_str(text).expect("a body is JSON")).collect()
}

/// The quorum that a class or an option names. Both have validated the name.
pub fn leader_quorum_named(name: &str) -> LeaderQuorum {
    match name {
        "unknown" => LeaderQuorum::Unknown,
        "majority" => LeaderQuorum::Majority,
        "none" => LeaderQuorum::NotNeeded,
        _ => unreachable!("{name} is no quorum of a leader"),
    }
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
