//! Copies what nodes write and read to the standard error of this process while they run.

use crate::cluster::Shared;
use quorate_check::visible::one_line;
use quorate_engine::collections::ChunkSet;
use std::io::Write;
use std::sync::{Mutex, PoisonError};

/// What to copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Logging {
    /// The nodes' standard error.
    Errors = 1,
    /// The messages that nodes send.
    Sends = 2,
    /// The messages that nodes receive.
    Receipts = 4,
}

/// `at` is the node's monotonic clock.
pub(crate) fn log(logging: Logging, shared: &Shared, at: u64, node_name: &str, line: &str) {
    if shared.options.logging.contains(&logging) {
        let verb = match logging {
            Logging::Errors => "logs",
            Logging::Sends => "sends",
            Logging::Receipts => "receives",
        };
        print_note(&format!("seed {} {:.6}s {node_name} {verb} {}\n", shared.seed, at as f64 / 1e9, one_line(line.trim_end())));
    }
}

/// Ignores errors, because a closed standard error must not change the run.
pub(crate) fn print_note(text: &str) {
    drop(std::io::stderr().write_all(text.as_bytes()));
}

/// Prints only the first note about each topic, however many runs there are.
pub(crate) fn print_note_once(topic: &str, text: &str) {
    static TOLD: Mutex<ChunkSet<String>> = Mutex::new(ChunkSet::new());
    if TOLD.lock().unwrap_or_else(PoisonError::into_inner).insert(topic.to_string()) {
        print_note(text);
    }
}
