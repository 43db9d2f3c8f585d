//! The keys of comparisons: table files whose rows are mechanisms (protocols with options) and whose columns are quantities.

use super::table::{ANSWER, PARAMETERS, QUESTION, QUICK, TOPIC};
use super::{Key, ValueShape, key, types};

/// The top level of a comparison.
pub const COMPARISON: &[Key] = &[
    key("schema", types::FORMAT_VERSION, "Version of the file format, which changes nothing in a table. Default: 2."),
    key("name", types::NAME, "Name of the table, used in commands and file names.").required(),
    key("summary", types::TEXT, "What the table compares, in one sentence.").required(),
    key("source", types::TEXT, "Source of the claims, such as a paper.").required(),
    key("note", types::TEXT, "Note for readers of the table. Each line is a paragraph."),
    TOPIC, QUESTION, ANSWER, PARAMETERS, QUICK, SET,
    key("seeds", types::INTEGER, "Number of seeds for each experiment. Default: 1."),
    key("from", types::TEXT, "Name or path of another comparison from which to import mechanisms, networks, guarantees and prices."),
    key("compare", types::MECHANISM_NAMES, "Mechanisms to compare, one per row. Default: all that this file declares."),
    NODES, PRICES,
    key("changes", types::INTEGER, "Number of state changes per month, used to compute costs in dollars. Default: 1000000."),
    key("quantities", types::table("[[quantities]]"), "Quantities to measure, one per column.").required().tables(QUANTITY),
    key("claims", types::table("[[claims]]"), "Claims to test against the measurements.").tables(CLAIM),
    key("mechanisms", types::table("[[mechanisms]]"), "Protocols with their options.").tables(MECHANISM),
    key("networks", types::table("[[networks]]"), "Networks to run on. The first is the default.").tables(NETWORK),
    key("guarantees", types::table("[[guarantees]]"), "Names for sets of checks, ordered from strongest to weakest.").tables(GUARANTEE),
];

const QUANTITY: &[Key] = &[
    key("name", types::TEXT, "Column heading, at most 40 characters. {nodes} stands for the value of that parameter.").required(),
    key("shows", types::TEXT, "What the cells measure, such as \"messages\", \"time\", \"minority-writes\" or \"guarantee\".").required(),
    key("section", types::TEXT, "Starts a new block of columns with this heading."),
    key("network", types::TEXT, "Name of the network to run on."),
    key("beside", types::EXTRA_COLUMN, "Adds a column next to this one, with the closed-form or the claimed values."),
    key("in", types::QUANTITY_NAMES, "For \"beaten-by\": names of the quantities by which mechanisms are compared."),
    NODES, PRICES, SET,
];

const CLAIM: &[Key] = &[
    key("says", types::TEXT, "The claim in words.").required(),
    key("about", types::QUANTITY_NAME_OR_NAMES, "Names of the quantities that the claim concerns.").required(),
    key("values", types::table("{ \"MECHANISM\" = value }"), "Claimed numbers, formulas or words: one value for all quantities, or a list with one per quantity.")
    .with_shape(ValueShape::Names),
    key("ascending", types::MECHANISM_NAMES, "Mechanisms in the claimed order of increasing cost."),
    key("factor", types::NUMBER, "With `values`: the factor by which a measurement may differ, by default 1.25. With `ascending`: the minimum ratio between neighbours."),
];

const MECHANISM: &[Key] = &[
    key("protocol", types::TEXT, "Name of the protocol.").required(),
    key("name", types::TEXT, "Name of the row. Default: the name of the protocol."),
    key("options", types::table("{ OPTION = value }"), "Options of the protocol.").with_shape(ValueShape::Names),
    key("operation", types::OPERATION_KIND, "The operations that change the state. Default: \"updates\"."),
    key("reads", types::FLAG, "Whether the protocol serves reads. Default: true."),
    key("write-once", types::FLAG, "Whether each change needs a new key. Default: false."),
    key("periodic", types::FLAG, "Whether changes spread in periodic rounds, which run even when nothing changes. Default: false."),
    key("replicas", types::INTEGER, "Number of replicas, if it differs from the table's `nodes`."),
    key("nodes-before", types::INTEGER, "Extra nodes without clients, numbered before the replicas, such as lock servers. Default: 0."),
    key("nodes-after", types::INTEGER, "Extra nodes without clients, numbered after the replicas, such as a view server. Default: 0."),
    key("closed", types::table("{ QUANTITY = \"formula\" }"), "Closed-form costs as formulas in n, keyed by the quantity's `shows`.").with_shape(ValueShape::Names),
    key("seeds", types::INTEGER, "Number of seeds for measuring the cost of a change, if the cost varies."),
    SET,
];

const NETWORK: &[Key] = &[
    key("name", types::TEXT, "Name of the network.").required(),
    key("scenario", types::PATH, "Scenario with the latencies and disks, relative to this file.").required(),
    key("regions", types::NETWORK_REGION_NAMES, "Regions or zones to which the nodes are assigned round robin."),
    SET,
];

const GUARANTEE: &[Key] = &[
    key("name", types::TEXT, "Name that the cells show.").required(),
    key("checks", types::CHECK_NAMES, "Checks of the protocol, or of histories, that must all hold.").required(),
    key("protocols", types::PROTOCOL_NAMES, "Protocols for which these checks imply the guarantee. Default: all."),
    key("liar", types::FLAG, "Whether the checks must also hold while node 0 equivocates. Default: false."),
];

const NODES: Key = key("nodes", types::INTEGER, "Number of replicas. A quantity's value overrides the table's value. Default: 5.");
const PRICES: Key = key("prices", types::PATH, "Price file, relative to this file. A quantity's file overrides the table's file.");
const SET: Key = key("set", types::table("{ \"KEY\" = value }"), "Scenario keys to override, as with --set.").with_shape(ValueShape::Names);
