//! The keys of comparisons: table files whose rows are mechanisms (protocols with options) and whose columns are quantities.

use super::table::{ANSWER, QUESTION, QUICK};
use super::{Key, ValueShape, key};

/// The top level of a comparison.
pub const COMPARISON: &[Key] = &[
    key("schema", "1", "Version of the file format.").required(),
    key("name", "a-z, 0-9 and -", "Name of the table, used in commands and file names.").required(),
    key("summary", "text", "What the table compares, in one sentence.").required(),
    key("source", "text", "Source of the claims, such as a paper.").required(),
    key("note", "text", "Note for readers of the table. Each line is a paragraph."),
    QUESTION, ANSWER, QUICK, SET,
    key("seeds", "whole number", "Number of seeds for each experiment. Default: 1."),
    key("from", "text", "Name or path of another comparison from which to import mechanisms, networks, guarantees and prices."),
    key("compare", "[\"Raft\", …]", "Mechanisms to compare, one per row. Default: all that this file declares."),
    NODES, PRICES,
    key("changes", "whole number", "Number of state changes per month, used to compute costs in dollars. Default: 1000000."),
    key("quantities", "[[quantities]]", "Quantities to measure, one per column.").required().tables(QUANTITY),
    key("claims", "[[claims]]", "Claims to test against the measurements.").tables(CLAIM),
    key("mechanisms", "[[mechanisms]]", "Protocols with their options.").tables(MECHANISM),
    key("networks", "[[networks]]", "Networks to run on. The first is the default.").tables(NETWORK),
    key("guarantees", "[[guarantees]]", "Names for sets of checks, ordered from strongest to weakest.").tables(GUARANTEE),
];

const QUANTITY: &[Key] = &[
    key("name", "text", "Column heading, at most 40 characters.").required(),
    key("shows", "text", "What the cells measure, such as \"messages\", \"time\", \"minority-writes\" or \"guarantee\".").required(),
    key("section", "text", "Starts a new block of columns with this heading."),
    key("network", "text", "Name of the network to run on."),
    key("beside", "\"closed\" or \"claimed\"", "Adds a column next to this one, with the closed-form or the claimed values."),
    key("in", "[\"time\", …]", "For \"beaten-by\": names of the quantities by which mechanisms are compared."),
    NODES, PRICES, SET,
];

const CLAIM: &[Key] = &[
    key("says", "text", "The claim in words.").required(),
    key("about", "text or [\"time\", …]", "Names of the quantities that the claim concerns.").required(),
    key("values", "{ \"MECHANISM\" = value }", "Claimed numbers, formulas or words: one value for all quantities, or a list with one per quantity.")
    .with_shape(ValueShape::Names),
    key("ascending", "[\"Raft\", …]", "Mechanisms in the claimed order of increasing cost."),
    key("factor", "number", "With `values`: the factor by which a measurement may differ, by default 1.25. With `ascending`: the minimum ratio between neighbours."),
];

const MECHANISM: &[Key] = &[
    key("protocol", "text", "Name of the protocol.").required(),
    key("name", "text", "Name of the row. Default: the name of the protocol."),
    key("options", "{ OPTION = value }", "Options of the protocol.").with_shape(ValueShape::Names),
    key("operation", "\"updates\", \"transactions\", \"edits\" or \"moves\"", "The operations that change the state. Default: \"updates\"."),
    key("reads", "true or false", "Whether the protocol serves reads. Default: true."),
    key("write-once", "true or false", "Whether each change needs a new key. Default: false."),
    key("periodic", "true or false", "Whether changes spread in periodic rounds, which run even when nothing changes. Default: false."),
    key("replicas", "whole number", "Number of replicas, if it differs from the table's `nodes`."),
    key("nodes-before", "whole number", "Extra nodes without clients, numbered before the replicas, such as lock servers. Default: 0."),
    key("nodes-after", "whole number", "Extra nodes without clients, numbered after the replicas, such as a view server. Default: 0."),
    key("closed", "{ QUANTITY = \"formula\" }", "Closed-form costs as formulas in n, keyed by the quantity's `shows`.").with_shape(ValueShape::Names),
    key("seeds", "whole number", "Number of seeds for measuring the cost of a change, if the cost varies."),
    SET,
];

const NETWORK: &[Key] = &[
    key("name", "text", "Name of the network.").required(),
    key("scenario", "path", "Scenario with the latencies and disks, relative to this file.").required(),
    key("regions", "[\"ireland\", …]", "Regions or zones to which the nodes are assigned round robin."),
    SET,
];

const GUARANTEE: &[Key] = &[
    key("name", "text", "Name that the cells show.").required(),
    key("checks", "[\"converges\", …]", "Checks of the protocol, or of histories, that must all hold.").required(),
    key("protocols", "[\"raft\", …]", "Protocols for which these checks imply the guarantee. Default: all."),
    key("liar", "true or false", "Whether the checks must also hold while node 0 equivocates. Default: false."),
];

const NODES: Key = key("nodes", "whole number", "Number of replicas. A quantity's value overrides the table's value. Default: 5.");
const PRICES: Key = key("prices", "path", "Price file, relative to this file. A quantity's file overrides the table's file.");
const SET: Key = key("set", "{ \"KEY\" = value }", "Scenario keys to override, as with --set.").with_shape(ValueShape::Names);
