//! The keys of table files, which compare measurements with published values, and of museum files, which list published bugs.

use super::{Key, ValueShape, key, types};

/// The top level of a table file.
pub const TABLE: &[Key] = &[
    key("schema", types::FORMAT_VERSION, "Version of the file format, which changes nothing in a table. Default: 2."),
    key("name", types::NAME, "Name of the table, used in commands and file names.").required(),
    key("summary", types::TEXT, "What the table compares, in one sentence.").required(),
    key("source", types::TEXT, "The publication (authors, title, year, figure or section), or the common claim in words.").required(),
    key("basis", types::BASIS, "Where the rows' claimed values come from. Without it, reports call each a claim."),
    key("claimed", types::SOURCE_LABEL, "Older form of `basis`. Default: \"claimed\"."),
    key("note", types::TEXT, "Note for readers of the table, such as a convention it follows."),
    TOPIC, QUESTION, ANSWER, PARAMETERS, SCENARIO, SEEDS, SET, QUICK,
    key("where", types::table("[where]"), "Named expressions for use in `closed`: NAME = \"expression\".").with_shape(ValueShape::Names),
    key("columns", types::table("[[columns]]"), "The cases to compare. Default: one column for each value of a list under [parameters].").tables(COLUMN),
    key("rows", types::table("[[rows]]"), "The quantities to measure.").required().tables(ROW),
];

/// The top level of a museum, which is a table file with `bugs` in place of columns and rows.
pub const MUSEUM: &[Key] = &[
    key("schema", types::FORMAT_VERSION, "Version of the file format, which changes nothing in a table. Default: 2."),
    key("name", types::NAME, "Name of the museum, used in commands and file names.").required(),
    key("summary", types::TEXT, "What the museum shows, in one sentence.").required(),
    key("source", types::TEXT, "Publications that the bugs come from.").required(),
    key("note", types::TEXT, "Note for readers of the museum."),
    QUESTION, ANSWER, SEEDS, SET, QUICK,
    key("bugs", types::table("[[bugs]]"), "The bugs to find.").required().tables(BUG),
];

/// An entry of `[[bugs]]`.
pub const BUG: &[Key] = &[
    key("name", types::TEXT, "Name of the bug.").required(),
    key("source", types::TEXT, "Where the bug was published.").required(),
    key("scenario", types::PATH, "Scenario that finds the bug, relative to this file. Without the bug, every run must pass.").required(),
    key("set", types::table("{ \"KEY\" = value }"), "Scenario overrides that plant the bug, as with --set.").with_shape(ValueShape::Names).required(),
    key("search", types::table("{ \"KEY\" = value }"),
        "Scenario overrides for an exhaustive search, such as its operations and \"explore.timers\". Default: no search.").with_shape(ValueShape::Names),
    key("faults", types::INTEGER, "Number of faults in the smallest known schedule that shows the bug.").required(),
];

/// An entry of `[[columns]]`.
pub const COLUMN: &[Key] = &[key("name", types::TEXT, "Column heading, at most 40 characters. {nodes} stands for the value of that parameter.").required(), SCENARIO, SEEDS, SET,
    key("method", types::SEARCH_METHOD,
        "Method for the rows with `search`. Default: that of quorate search."),
];

/// An entry of `[[rows]]`.
pub const ROW: &[Key] = &[
    key("name", types::TEXT, "Name of the quantity, in words.").required(),
    key("measure", types::TEXT_PER_COLUMN,
        "A metric, a statistic over the seeds such as \"p99(op.latency)\", an expression over metrics, or \"rate(EXPECTATION)\".")
    .required(),
    key("claimed", types::VALUE_PER_COLUMN,
        "Value to compare with, in the unit of the measure, a formula as in `closed`, or \"\" for none."),
    key("basis", types::BASIS, "Where `claimed` or `growth` comes from. Default: the table's basis."),
    key("closed", types::TEXT_PER_COLUMN,
        "Closed-form value as a formula in nodes, options, parameters and [where], or \"\" for none."),
    key("if", types::TEXT, "Condition on the parameters, such as \"n > f\", without which `claimed` and `closed` do not apply."),
    key("tolerance", types::VALUE_PER_COLUMN,
        "Accepted difference: \"exact\", \"3%\" of the claimed value, an amount such as \"10ms\" or 0.2, or \"3 sigma\" of the mean. Default: \"exact\"."),
    key("growth", types::TEXT,
        "Claimed order of growth with the number of nodes: \"1\", \"log n\", \"n\", \"n log n\" or \"n^2\". The report fits the exponent."),
    key("without", types::COLUMN_NAMES, "Names of the columns to skip in this row."),
    key("note", types::TEXT, "Note for readers of this row."),
    key("search", types::table("{ vary = [\"KEY=LOW..HIGH\"], runs = 1000 }"),
        "Tune the scenario for the measure, once for each seed, and show the mean result.").table(&[
        key("vary", types::KEY_RANGES, "Keys to tune, as with quorate search --vary.").required(),
        key("runs", types::INTEGER, "Maximum number of runs of each search.").required(),
        key("goal", types::SEARCH_GOAL, "Whether the measure should be small or large. Default: \"minimise\"."),
    ]),
    SCENARIO, SEEDS, SET,
];

pub(super) const TOPIC: Key = key("topic", types::TEXT, "The subject of a cost table. Lists show the tables with a topic first.");
pub(super) const PARAMETERS: Key = key("parameters", types::table("[parameters]"),
    "The values that --set and --vary replace, such as nodes and latency. A list gives a column for each of its values.")
.with_shape(ValueShape::Names);
pub(super) const QUESTION: Key = key("question", types::TEXT, "The question that the table answers.");
pub(super) const ANSWER: Key = key("answer", types::TEXT, "Short answer to the question. {ROW | COLUMN} is replaced by that cell's value.");
pub(super) const QUICK: Key = key("quick", types::table("{ seeds = 5 }"), "Reduced settings that --quick uses.").table(&[
    key("seeds", types::INTEGER, "Maximum number of seeds per cell. Default: 20."),
    key("runs", types::INTEGER, "Maximum number of runs of each search, in rows with `search`."),
    key("without", types::COLUMN_NAMES, "Names of the columns, rows or bugs to leave out."),
]);
const SCENARIO: Key = key("scenario", types::PATH,
    "Scenario to run, relative to this file. A row's scenario overrides the column's, which overrides the table's.");
const SEEDS: Key = key("seeds", types::INTEGER,
    "Number of seeds to run. A row's number overrides the column's, which overrides the table's. Default: 1.");
const SET: Key = key("set", types::table("{ \"KEY\" = value }"),
    "Scenario keys to override, as with --set. The table's overrides apply first, then the column's, then the row's.")
.with_shape(ValueShape::Names);
