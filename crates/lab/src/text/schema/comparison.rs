//! The keys of comparisons: table files whose rows are mechanisms and whose columns are quantities.

use super::table::{ANSWER, QUESTION, QUICK};
use super::{Key, ValueShape, key};

/// The top level of a comparison.
pub const COMPARISON: &[Key] = &[
    key("schema", "1", "Version of the file format.").required(),
    key("name", "a-z, 0-9 and -", "Name of the table, used in commands and file names.").required(),
    key("summary", "text", "What the table compares, in one sentence.").required(),
    key("source", "text", "Where the claims come from.").required(),
    key("note", "text", "Note for readers of the table. Each line is a paragraph."),
    QUESTION, ANSWER, QUICK, SET,
    key("seeds", "whole number", "Number of seeds for each experiment. Default: 1."),
    key("from", "text", "Name or path of a comparison whose mechanisms, networks, guarantees and prices this one may use."),
    key("compare", "[\"Raft\", …]", "Names of the mechanisms in the rows. Default: those that this file declares."),
    NODES, PRICES,
    key("changes", "whole number", "Changes in a month, for dollars. Default: 1000000."),
    key("quantities", "[[quantities]]", "The columns.").required().tables(QUANTITY),
    key("claims", "[[claims]]", "Statements to judge by the measurements.").tables(CLAIM),
    key("mechanisms", "[[mechanisms]]", "Protocols with their options.").tables(MECHANISM),
    key("networks", "[[networks]]", "Networks to run on. The first is the default.").tables(NETWORK),
    key("guarantees", "[[guarantees]]", "Names for sets of checks, the strongest first.").tables(GUARANTEE),
];

const QUANTITY: &[Key] = &[
    key("name", "text", "Heading, at most 40 characters.").required(),
    key("shows", "text", "What the cells measure, such as \"messages\", \"time\", \"minority-writes\" or \"guarantee\".").required(),
    key("section", "text", "Heading of a block of columns that begins with this one."),
    key("network", "text", "Name of the network to run on."),
    key("beside", "\"closed\" or \"claimed\"", "Adds a column with the closed forms, or with the claimed values."),
    key("in", "[\"time\", …]", "For \"beaten-by\": names of the quantities in which mechanisms compete."),
    NODES, PRICES, SET,
];

const CLAIM: &[Key] = &[
    key("says", "text", "The claim in words.").required(),
    key("about", "text or [\"time\", …]", "Names of the quantities that it is about.").required(),
    key("values", "{ \"MECHANISM\" = value }", "Claimed numbers, formulas or words: one for all quantities, or a list of one for each.")
    .with_shape(ValueShape::Names),
    key("ascending", "[\"Raft\", …]", "Mechanisms of which each is claimed to cost more than the one before."),
    key("factor", "number", "With values: the factor by which a measurement may be off, by default 1.25. With ascending: the least factor of a step."),
];

const MECHANISM: &[Key] = &[
    key("protocol", "text", "Name of the protocol.").required(),
    key("name", "text", "Name of the row. Default: the name of the protocol."),
    key("options", "{ OPTION = value }", "Options of the protocol.").with_shape(ValueShape::Names),
    key("operation", "\"updates\", \"transactions\", \"edits\" or \"moves\"", "The operations that change the state. Default: \"updates\"."),
    key("reads", "true or false", "Whether the protocol serves reads. Default: true."),
    key("write-once", "true or false", "Whether each change needs a new key. Default: false."),
    key("periodic", "true or false", "Whether changes travel in rounds that also run when nothing changes. Default: false."),
    key("replicas", "whole number", "Number of replicas, if it does not follow the table's."),
    key("nodes-before", "whole number", "Nodes without clients before the replicas, such as lock servers. Default: 0."),
    key("nodes-after", "whole number", "Nodes without clients after the replicas, such as a view server. Default: 0."),
    key("closed", "{ QUANTITY = \"formula\" }", "Closed forms over n, by the value of `shows`.").with_shape(ValueShape::Names),
    key("seeds", "whole number", "Number of seeds for the cost of a change, if that varies."),
    SET,
];

const NETWORK: &[Key] = &[
    key("name", "text", "Name of the network.").required(),
    key("scenario", "path", "Scenario with the latencies and disks, relative to this file.").required(),
    key("regions", "[\"ireland\", …]", "Regions or zones over which the nodes are spread in turn."),
    SET,
];

const GUARANTEE: &[Key] = &[
    key("name", "text", "The word for the cells.").required(),
    key("checks", "[\"converges\", …]", "Checks of the protocol, or of histories, that must all hold.").required(),
    key("protocols", "[\"raft\", …]", "The protocols for which the checks have this meaning. Default: all."),
    key("liar", "true or false", "Whether the checks must also hold while node 0 equivocates. Default: false."),
];

const NODES: Key = key("nodes", "whole number", "Number of replicas. A quantity's number overrides the table's. Default: 5.");
const PRICES: Key = key("prices", "path", "Price file, relative to this file. A quantity's file overrides the table's.");
const SET: Key = key("set", "{ \"KEY\" = value }", "Keys of the scenarios to change, as with --set.").with_shape(ValueShape::Names);
