//! The key `draw` of a scenario.

use quorate_harness::registry::Registry;
use serde_json::Value;

/// The keys that the seeds of a scenario draw.
#[derive(Debug)]
pub struct Draws {
    /// Those whose values follow from their declarations, by their paths.
    pub keys: Vec<String>,
    /// Those whose values the scenario lists.
    pub listed: Vec<(String, Vec<Value>)>,
    pub registry: Registry,
}

impl Draws {
    /// The names of all keys.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.keys.iter().chain(self.listed.iter().map(|(key, _)| key)).map(String::as_str)
    }
}

impl PartialEq for Draws {
    fn eq(&self, other: &Draws) -> bool {
        self.keys == other.keys && self.listed == other.listed
    }
}

impl Eq for Draws {}

/// A value that a seed has drawn.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DrawnValue {
    /// The key in the scenario, such as `protocol.raft.heartbeat`.
    pub key: String,
    /// The value in this run, as a scenario in JSON has it.
    pub value: Value,
    /// The value in a run without draws. Null if there is none.
    pub instead_of: Value,
}

impl DrawnValue {
    pub fn new(key: &str, value: Value, instead_of: Value) -> DrawnValue {
        DrawnValue { key: key.to_string(), value, instead_of }
    }
}
