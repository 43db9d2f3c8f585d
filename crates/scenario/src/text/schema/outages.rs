//! Declares the keys of `outages`.

use super::{Key, ValueShape, key, types};

pub(super) const OUTAGES: &[Key] = &[
    key("file", types::TRACE_ROWS, "Table with an outage in each row, or a change of a node's state.").required().with_shape(ValueShape::File),
    key("node", types::COLUMN, "Column with the node: its number, a region, or any name. Default: by the header."),
    key("start", types::COLUMN, "Column with the time or date at which the outage starts, or the state changes. Default: by the header."),
    key("end", types::OPTIONAL_COLUMN, "Column with the time or date at which the node returns. If a cell is empty, it never does. Default: by the header."),
    key("duration", types::OPTIONAL_COLUMN, "Column with the duration of the outage, instead of `end`. Default: by the header."),
    key("state", types::OPTIONAL_COLUMN, "Column that says whether the node is down or up. Default: by the header."),
    key("down", types::FILE_WORDS, "The states in which a node is down. All others mean up. Default: down, failed, offline and the like."),
    key("names", types::FILE_WORDS,
        "The file's name for each node, from node 0 on. Rows with other names are left out. Default: all names, sorted, unless they are nodes or regions."),
    key("nodes", types::SET, "The nodes that every row takes down, instead of `node`."),
    key("time-unit", types::TEXT, "Unit of the starts and ends, such as \"ms\" or \"d\". Default: by the header, or by the first time."),
    key("duration-unit", types::TEXT, "Unit of the durations, such as \"min\". Default: by the header."),
    DATE_ORDER,
    SEPARATOR,
    STRICT,
    key("origin", types::TRACE_ORIGIN, "Recorded time at which the run starts. Default: zero, or the first start if that is a date."),
    key("speed", types::NUMBER, "Factor by which the outages pass faster than recorded. Default: as recorded."),
];

pub(super) const DATE_ORDER: Key =
    key("date-order", types::DATE_ORDER, "Meaning of a date such as 01/02/24. Default: the only one in which all days of the file exist.");

pub(super) const SEPARATOR: Key =
    key("separator", types::SEPARATOR, "What separates the cells of a row. Default: whatever gives the columns that the scenario needs.");

pub(super) const STRICT: Key = key("strict", types::FLAG,
    "Whether a line that starts with # is a row. If false, a comment may also follow the cells of a row. Default: only if it has the form of the other rows.");
