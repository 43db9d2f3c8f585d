//! The keys of table files, which compare measurements with published values, and of museum files, which list published bugs.

use super::{Key, ValueShape, key};

/// The top level of a table file.
pub const TABLE: &[Key] = &[
    key("schema", "1", "Version of the file format.").required(),
    key("name", "a-z, 0-9 and -", "Name of the table, used in commands and file names.").required(),
    key("summary", "text", "What the table compares, in one sentence.").required(),
    key("source", "text", "Source of the published values: authors, title, year, and the figure or section.").required(),
    key("claimed", "\"claimed\" or \"published\"", "Label for the source's values in the report. Default: \"claimed\"."),
    key("note", "text", "Note for readers of the table, such as a convention it follows."),
    QUESTION, ANSWER, SCENARIO, SEEDS, SET, QUICK,
    key("where", "[where]", "Named expressions for use in `closed`: NAME = \"expression\".").with_shape(ValueShape::Names),
    key("columns", "[[columns]]", "The cases to compare.").required().tables(COLUMN),
    key("rows", "[[rows]]", "The quantities to measure.").required().tables(ROW),
];

/// The top level of a museum, which is a table file with `bugs` in place of columns and rows.
pub const MUSEUM: &[Key] = &[
    key("schema", "1", "Version of the file format.").required(),
    key("name", "a-z, 0-9 and -", "Name of the museum, used in commands and file names.").required(),
    key("summary", "text", "What the museum shows, in one sentence.").required(),
    key("source", "text", "Publications that the bugs come from.").required(),
    key("note", "text", "Note for readers of the museum."),
    QUESTION, ANSWER, SEEDS, SET, QUICK,
    key("bugs", "[[bugs]]", "The bugs to find.").required().tables(BUG),
];

/// An entry of `[[bugs]]`.
pub const BUG: &[Key] = &[
    key("name", "text", "Name of the bug.").required(),
    key("source", "text", "Where the bug was published.").required(),
    key("scenario", "path", "Scenario that finds the bug, relative to this file. Without the bug, every run must pass.").required(),
    key("set", "{ \"KEY\" = value }", "Scenario overrides that plant the bug, as with --set.").with_shape(ValueShape::Names).required(),
    key("faults", "whole number", "Number of faults in the smallest known schedule that shows the bug.").required(),
];

/// An entry of `[[columns]]`.
pub const COLUMN: &[Key] = &[key("name", "text", "Column heading, at most 40 characters.").required(), SCENARIO, SEEDS, SET,
    key("method", "\"racing\", \"annealing\", \"genetic\", \"swarm\", \"ants\", \"random\" or \"grid\"",
        "Method for the rows with `search`. Default: that of quorate search."),
];

/// An entry of `[[rows]]`.
pub const ROW: &[Key] = &[
    key("name", "text", "Name of the quantity, in words.").required(),
    key("measure", "text",
        "A metric, a statistic over the seeds such as \"p99(op.latency)\", an expression over metrics, or \"rate(EXPECTATION)\".")
    .required(),
    key("claimed", "one value, or a list of one for each column",
        "Value that the source states, in the unit of the measure, or \"\" for none."),
    key("closed", "one text, or a list of one for each column",
        "Closed-form value as a formula in nodes, options, parameters and [where], or \"\" for none."),
    key("tolerance", "one value, or a list of one for each column",
        "Accepted difference: \"exact\", \"3%\" of the claimed value, an amount such as \"10ms\" or 0.2, or \"3 sigma\" of the mean. Default: \"exact\"."),
    key("growth", "text",
        "Claimed order of growth with the number of nodes: \"1\", \"log n\", \"n\", \"n log n\" or \"n^2\". The report fits the exponent."),
    key("without", "[\"n = 100\", …]", "Names of the columns to skip in this row."),
    key("note", "text", "Note for readers of this row."),
    key("search", "{ vary = [\"KEY=LOW..HIGH\"], runs = 1000 }",
        "Tune the scenario for the measure, once for each seed, and show the mean result.").table(&[
        key("vary", "[\"KEY=LOW..HIGH\", …]", "Keys to tune, as with quorate search --vary.").required(),
        key("runs", "whole number", "Maximum number of runs of each search.").required(),
        key("goal", "\"minimise\" or \"maximise\"", "Whether the measure should be small or large. Default: \"minimise\"."),
    ]),
    SCENARIO, SEEDS, SET,
];

pub(super) const QUESTION: Key = key("question", "text", "The question that the table answers.");
pub(super) const ANSWER: Key = key("answer", "text", "One-sentence answer to the question. {ROW | COLUMN} is replaced by that cell's value.");
pub(super) const QUICK: Key = key("quick", "{ seeds = 5 }", "Reduced settings that --quick uses.").table(&[
    key("seeds", "whole number", "Maximum number of seeds per cell. Default: 20."),
    key("runs", "whole number", "Maximum number of runs of each search, in rows with `search`."),
    key("without", "[\"n = 100\", …]", "Names of the columns, rows or bugs to leave out."),
]);
const SCENARIO: Key = key("scenario", "path",
    "Scenario to run, relative to this file. A row's scenario overrides the column's, which overrides the table's.");
const SEEDS: Key = key("seeds", "whole number",
    "Number of seeds to run. A row's number overrides the column's, which overrides the table's. Default: 1.");
const SET: Key = key("set", "{ \"KEY\" = value }",
    "Scenario keys to override, as with --set. The table's overrides apply first, then the column's, then the row's.")
.with_shape(ValueShape::Names);
