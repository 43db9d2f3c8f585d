//! Declares the keys of scenario files and table files. `check_keys` validates files against these declarations, and the help,
//! the reference page and the JSON Schema are generated from them.
//!
//! A key that is declared with `required`, `optional` or `defaulted!`, and with its place in a `section!` or `record!`, needs no
//! other code: its parser and its writer follow. A key that is only listed with `key`, as one that depends on other keys is, has a
//! parser in `text` and a writer in `resolved`.
//!
//! The lists of keys are exempt from rustfmt, so that each key takes only one or two lines.

#[macro_use]
pub(crate) mod codecs;
#[macro_use]
pub(crate) mod declared;
#[macro_use]
pub mod section;

#[rustfmt::skip]
mod comparison;
#[rustfmt::skip]
pub mod faults;
#[rustfmt::skip]
pub mod latency;
#[rustfmt::skip]
mod nemesis;
#[rustfmt::skip]
pub(crate) mod network;
#[rustfmt::skip]
mod outages;
#[rustfmt::skip]
pub mod scenario;
#[rustfmt::skip]
mod schedule;
#[rustfmt::skip]
mod table;
#[rustfmt::skip]
mod topology;
#[rustfmt::skip]
pub mod types;
#[rustfmt::skip]
pub mod workload;
pub mod help;

pub use comparison::COMPARISON;
pub use faults::{BEHAVIOUR, FAULT, WHEN};
pub use latency::LATENCY;
pub use nemesis::NEMESIS;
pub use network::{HOSTS, NETWORK, OVERFLOW};
pub use scenario::SCENARIO;
pub use table::{BUG, COLUMN, MUSEUM, ROW, TABLE};
pub use topology::TOPOLOGY;

/// A key of a table, with its type and description.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// The key as written in the file.
    pub name: &'static str,
    /// Whether the key must be present.
    pub required: bool,
    /// The structure of the key's value.
    pub shape: ValueShape,
    pub takes: types::Type,
    /// The help text. Ends with ` Default: …` if the key has a default.
    pub doc: &'static str,
}

/// The shape of the value under a key.
#[derive(Clone, Copy, Debug)]
pub enum ValueShape {
    /// A value that the section's parser validates.
    Value,
    /// The path of a file. The path is relative to the scenario, or to the working directory if it comes from `--set`.
    File,
    /// A table of these keys.
    Table(&'static [Key]),
    /// A list of tables of these keys.
    Tables(&'static [Key]),
    /// One table of these keys, or a list of them.
    TableOrTables(&'static [Key]),
    /// A plain value, or a table of these keys.
    ValueOrTable(&'static [Key]),
    /// The name of a protocol, or a table of that name with the protocol's options.
    Protocol,
    /// A list of rows, whose cells are plain values or tables of these keys.
    Rows(&'static [Key]),
    /// A table with user-defined keys.
    Names,
}

/// Declares an optional key with a plain value. The builder methods of [`Key`] make the key required or change its shape.
pub(super) const fn key(name: &'static str, takes: types::Type, doc: &'static str) -> Key {
    Key { name, required: false, shape: ValueShape::Value, takes, doc }
}

impl Key {
    pub(super) const fn required(self) -> Key {
        Key { required: true, ..self }
    }

    pub(super) const fn with_shape(self, shape: ValueShape) -> Key {
        Key { shape, ..self }
    }

    const fn table(self, keys: &'static [Key]) -> Key {
        self.with_shape(ValueShape::Table(keys))
    }

    const fn tables(self, keys: &'static [Key]) -> Key {
        self.with_shape(ValueShape::Tables(keys))
    }

    const fn table_or_tables(self, keys: &'static [Key]) -> Key {
        self.with_shape(ValueShape::TableOrTables(keys))
    }

    const fn value_or_table(self, keys: &'static [Key]) -> Key {
        self.with_shape(ValueShape::ValueOrTable(keys))
    }
}

/// Whether `10%` and `0.1` differ for the key of an override. For a set of nodes, `100%` is all nodes, and `1` is one.
pub fn needs_percent_sign(path: &str) -> bool {
    let names: Vec<&str> = path.trim().split(['.', '[']).filter(|name| name.starts_with(char::is_alphabetic)).collect();
    let names = if let ["cases", _, names @ ..] | ["axes", _, _, names @ ..] = &names[..] { names } else { &names };
    let mut keys = SCENARIO;
    let declared =
        names.iter().map_while(|name| keys.iter().find(|key| key.name == *name).inspect(|key| keys = help::child_keys(key)));
    match declared.last() {
        None | Some(Key { shape: ValueShape::Protocol, .. }) => path.contains("percent"),
        Some(Key { name: "parameters", .. }) => false,
        Some(key) => {
            key.name == "ppm"
                || [types::PROBABILITY, types::NUMBER, types::FACTOR].iter().all(|number| number.text != key.takes.text)
        }
    }
}

/// Keys reserved for a later version, as `(table kind, key)`. They get a better message than "unknown key". The top level has the
/// kind "".
pub(crate) const PLANNED: &[(&str, &str)] = &[("", "monitors")];

/// The paths of keys that stored files may set, and that no longer have an effect.
pub(crate) const RETIRED: &[&str] = &[
    "ci.gate",
    "protocol.hybrid-counter.keep-retry-timer",
    "protocol.multi-paxos.postpone-once",
    "protocol.raft.learners-ask",
    "protocol.speculation.release-locks",
];

/// Keys that users often try but that do not exist, as `(table kind, key, advice)`.
const ALTERNATIVES: &[(&str, &str, &str)] = &[
    ("", "leader", "write first-leader = NODE or a region"),
    ("", "value-size", "this is a key of [workload]"),
    ("", "seeds", "write --seeds 100 on the command line, or seeds = 100 under [ci] for quorate check"),
    ("", "crash", "write it in an entry of [[faults]], with at = \"5s\""),
    ("", "partition", "write it in an entry of [[faults]], with at = \"5s\""),
    ("", "rate", "write it in an entry of [[workload.clients]]"),
    ("network", "rtt", "latency is one way, so write half of the round trip: latency = \"100ms / 2\""),
    ("network", "jitter", "write latency = { uniform = [\"8ms\", \"12ms\"] }"),
    ("network", "mtu", "write packets = { payload = \"1460B\", header = \"40B\" }"),
    ("network", "partition", "write it in an entry of [[faults]], with at = \"5s\""),
    ("latency", "min", "write { uniform = [\"1ms\", \"10ms\"] }"),
    ("latency", "max", "write { uniform = [\"1ms\", \"10ms\"] }"),
    ("nemesis", "until", "write the time without faults at the end of the run, such as quiet = \"duration - 20s\""),
    ("clients", "for", "write the time at which the clients stop, such as until = \"20s\""),
    ("clients", "duration", "write the time at which the clients stop, such as until = \"20s\""),
    ("clients", "reads", "write mix = { reads = \"90%\", updates = \"10%\" }"),
    (
        "operations",
        "rate",
        "for a steady load, replace this table by [[workload.clients]] with rate = \"5/s\" and mix = { updates = 1 }",
    ),
    (
        "operations",
        "think",
        "for a closed loop, replace this table by [[workload.clients]] with think = \"10ms\" and mix = { updates = 1 }",
    ),
    ("clients", "zipf", "write keys = { count = 1000, zipf = 0.99 }"),
    ("fault", "type", "the fault is a key, such as crash = 1 or partition = { isolate = 1 }"),
    ("fault", "kind", "the fault is a key, such as crash = 1 or partition = { isolate = 1 }"),
    ("fault", "node", "the nodes are the value of the fault, such as crash = 1"),
    ("fault", "nodes", "the nodes are the value of the fault, such as crash = [1, 2] or slow = { nodes = 1, factor = 10 }"),
    ("fault", "every", "faults repeat under [nemesis], as in crash = { every = \"10s\", lasts = \"2s\" }"),
    ("fault", "outage", "write crash = \"region:eu\" for a region, or crash = \"all\""),
    ("fault", "churn", "random churn is a key of [nemesis]; see quorate describe nemesis.churn"),
    ("fault", "isolate", "write partition = { isolate = SET }"),
    ("fault", "bridge", "write partition = { bridge = NODE }"),
    (
        "fault",
        "flapping",
        "write partition = { groups = [SET, SET], flapping = { down = \"300ms\", up = \"200ms\" } }, and \"for\"",
    ),
    ("fault", "latency", "write degrade = { between = [SET, SET], delay = \"50ms\" }"),
    ("fault", "loss", "write degrade = { between = [SET, SET], loss = 0.1 }"),
    ("fault", "kill", "write crash = SET"),
    ("degrade", "latency", "write delay = \"50ms\" for an additional delay"),
];

/// Returns advice on what to write instead of the unknown key `name`, if the mistake is a common one.
pub(crate) fn alternative(table_kind: &str, name: &str) -> Option<&'static str> {
    ALTERNATIVES.iter().find(|(kind, key, _)| *kind == table_kind && *key == name).map(|(.., advice)| *advice)
}
