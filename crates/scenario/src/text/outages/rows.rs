//! Reads a table of outages. Each row is an outage with its start and its end or duration, or a change of a node's state.

use super::nodes::parse_word;
use crate::plan::{ColumnUsage, Skipped};
use crate::text::cells::clock::ClockKeys;
use crate::text::cells::columns::{Choices, Column, Measure, Role, missing_column, used_columns};
use crate::text::cells::fields::{Field, read_fields};
use crate::text::cells::numbers::is_missing;
use crate::text::cells::records::{Records, summary_warning};
use crate::text::cells::{Cell, Diagnostic, Repeated, Sheet};
use crate::text::error::ParseResult;
use crate::text::spanned_value::SpannedValue;
use crate::units::quoted;
use quorate_engine::collections::{CompactSort, HashMap};
use quorate_engine::time::Nanos;

/// The end of an outage that has none.
pub(super) const NEVER: Nanos = Nanos::MAX;

const START: usize = 0;
const END: usize = 1;
const DURATION: usize = 2;
const STATE: usize = 3;
const NODE: usize = 4;

#[rustfmt::skip]
static ROLES: [Role; 5] = [
    Role {
        key: "start", measure: Measure::Instant("time-unit"), names: &["start", "starttime", "begin", "from", "at", "since"],
        hints: &[&["start", "started", "starts", "begin", "began", "down", "failed", "failure", "fail", "crash", "crashed"],
            &["created", "opened", "detected"], &["time", "timestamp", "ts", "t", "date", "datetime"], &[]],
        vetoes: &["end", "ended", "up", "until", "resolved", "updated", "recovery", "repair", "duration", "id", "count"],
    },
    Role {
        key: "end", measure: Measure::Instant("time-unit"), names: &["end", "endtime", "stop", "to", "until"],
        hints: &[&["end", "ended", "ends", "stop", "stopped", "finish", "finished", "up", "resolved", "recovered", "restored", "repaired",
            "restarted", "closed"]],
        vetoes: &["id", "count", "reason"],
    },
    Role {
        key: "duration", measure: Measure::Duration("duration-unit"), names: &["duration", "for", "length"],
        hints: &[&["duration", "downtime", "length", "lasted", "ttr", "repair"], &["seconds", "minutes", "hours"]], vetoes: &["id"],
    },
    Role { key: "state", measure: Measure::Text, names: &[], hints: &[&["state", "status", "event", "type", "action"]], vetoes: &["id"] },
    Role {
        key: "node", measure: Measure::Text, names: &["node", "nodeid", "host", "hostname", "machine", "machineid", "server"],
        hints: &[&["node", "nodenum", "host", "machine", "server", "replica", "instance"], &["zone", "region", "site"],
            &["service", "component", "system", "device", "monitor"]],
        vetoes: &["type", "count", "purpose", "status", "state"],
    },
];

const DOWN_WORDS: [&str; 10] =
    ["down", "crash", "crashed", "fail", "failed", "failure", "offline", "outage", "unavailable", "off"];
const UP_WORDS: [&str; 10] =
    ["up", "restart", "restarted", "recover", "recovered", "recovery", "online", "ok", "available", "on"];

/// The times are as recorded.
pub(super) struct Outage {
    /// An index into [`Rows::labels`].
    pub(super) label: usize,
    pub(super) start: Nanos,
    pub(super) end: Nanos,
}

pub(super) struct Rows<'a> {
    pub(super) outages: Vec<Outage>,
    /// The first cell with each name of a node. Empty if every row has the same nodes.
    pub(super) labels: Vec<Cell<'a>>,
    pub(super) columns: ColumnUsage,
    pub(super) skipped: Skipped,
    pub(super) count: usize,
}

/// What the scenario says about the columns.
pub(super) struct OutageChoices {
    columns: Choices,
    /// The states in which a node is down. Empty: the usual ones.
    down_words: Vec<String>,
    has_fixed_nodes: bool,
    /// Whether the scenario says that outages have no end.
    are_endless: bool,
}

impl OutageChoices {
    pub(super) fn parse(value: &SpannedValue<'_>) -> ParseResult<OutageChoices> {
        let mut columns = Choices::parse(value, &ROLES, "\"outages\"")?;
        let (are_endless, has_fixed_nodes) =
            (!columns.is_automatic(END) && !columns.is_chosen(END), value.get("nodes").is_some());
        if columns.is_chosen(END) && columns.is_chosen(DURATION) {
            return Err(value.problem_at("duration", "an outage has either an end or a duration; remove \"end\" or \"duration\""));
        }
        if columns.is_chosen(DURATION) || value.get("duration-unit").is_some() {
            columns.turn_off(END);
        }
        if has_fixed_nodes {
            columns.turn_off(NODE);
        }
        let down_words =
            value.get("down").iter().flat_map(SpannedValue::items).map(|word| parse_word(&word)).collect::<ParseResult<_>>()?;
        Ok(OutageChoices { columns, down_words, has_fixed_nodes, are_endless })
    }

    fn is_down(&self, word: &str) -> Option<bool> {
        let is_among = |words: &[&str]| words.iter().any(|other| other.eq_ignore_ascii_case(word));
        match self.down_words.is_empty() {
            true => (is_among(&DOWN_WORDS) || is_among(&UP_WORDS)).then(|| is_among(&DOWN_WORDS)),
            false => Some(self.down_words.iter().any(|other| other.eq_ignore_ascii_case(word))),
        }
    }

    fn find_columns(&self, records: &mut Records<'_>) -> Result<[Option<Column>; 5], Diagnostic> {
        records.has_header = self.columns.has_header(records, true) || records.starts_with_names();
        let mut columns = [None; 5];
        for (role, column) in columns.iter_mut().enumerate() {
            *column = self.columns.find(role, records, true)?;
        }
        // The guess of the end comes first, because any time may be the start.
        for role in [END, START, DURATION, STATE, NODE] {
            let has_ends = columns[END].or(columns[DURATION]).is_some();
            let mut found = self.columns.guesses(role, records, &columns);
            found.retain(|index| {
                let has_state = |is_down| records.first_values(*index).any(|cell| self.is_down(cell.text) == Some(is_down));
                match role {
                    END | DURATION => !has_ends,
                    // Beside ends, a state matters only if some rows are no outages.
                    STATE if has_ends => has_state(true) && has_state(false),
                    STATE => has_state(true) || has_state(false),
                    _ => true,
                }
            });
            columns[role] = columns[role].or(self.columns.only(role, &found, records, true)?);
        }
        if columns[END].is_some() {
            columns[DURATION] = None;
        }
        self.columns.check(&columns, records)?;
        let problem = match columns {
            [.., None, _] if !self.down_words.is_empty() => return Err(missing_column(&ROLES[STATE], records)),
            [None, ..] => "the starts of the outages; add start = its name or number",
            [_, None, None, None, _] if !self.are_endless => {
                "the ends of the outages; add end, duration or state = its name or number, or end = false if nodes never return"
            }
            [.., None] if !self.has_fixed_nodes => {
                "nodes; add node = its name or number, or a key such as nodes = 0 for those that every row takes down"
            }
            _ => return Ok(columns),
        };
        Err(records.first_row()[0].diagnostic(format!("no column is known to have {problem}")))
    }
}

pub(super) fn read_rows<'a>(
    sheet: Sheet<'a>,
    choices: &OutageChoices,
    clock_keys: &ClockKeys,
    warnings: &mut Vec<Diagnostic>,
) -> Result<Rows<'a>, Diagnostic> {
    let fits = |records: &mut Records<'a>| {
        choices.find_columns(records).is_ok_and(|columns| choices.columns.confirms(&columns, records))
    };
    let mut records = sheet.records("start with a header such as node,start,end", warnings, &fits)?;
    let columns = choices.find_columns(&mut records)?;
    let clock = clock_keys.detect(&records, &columns, true, warnings)?;
    let mut reader = read_fields(&records, &columns, clock, warnings, |reader: &mut Reader<'a>, fields, row| {
        reader.add_row(choices, fields, row)
    })?;
    reader.close_outages();
    let Reader { outages, labels, count, empty, endless, summaries, has_time_of_day, .. } = reader;
    if outages.is_empty() {
        return Err(records.first_row()[0].diagnostic("the file has no outages to replay"));
    }
    warnings.extend([empty, endless, summaries].into_iter().filter_map(Repeated::into_warning));
    if let Some(start) = columns[START].filter(|_| !has_time_of_day) {
        let message = "no start has a time of day, so all outages start at midnight; write one such as 18:15 beside each date";
        warnings.push(records.first_row()[start.index].diagnostic(message));
    }
    Ok(Rows { outages, labels, columns: records.usage(&used_columns(&columns)), skipped: records.skipped(), count })
}

#[derive(Default)]
struct Reader<'a> {
    outages: Vec<Outage>,
    /// The label and the time of each row that brings a node up.
    returns: Vec<(usize, Nanos)>,
    labels: Vec<Cell<'a>>,
    label_indices: HashMap<&'a str, usize>,
    count: usize,
    empty: Repeated,
    endless: Repeated,
    has_time_of_day: bool,
    summaries: Repeated,
}

impl<'a> Reader<'a> {
    fn add_row(
        &mut self,
        choices: &OutageChoices,
        fields: &mut [Option<Field<'a>>; 5],
        row: &[Cell<'a>],
    ) -> Result<(), Diagnostic> {
        let [Some(starts), ends, durations, states, nodes] = fields else { unreachable!("outages have a column of starts") };
        if let Some(warning) = summary_warning(row) {
            self.summaries.add(|| warning);
            return Ok(());
        }
        self.count += 1;
        let label = nodes.as_ref().map(|field| field.require(row)).transpose()?.map_or(0, |cell| self.label_index(cell));
        let time = |field: &mut Field<'a>| field.day(row).map_or_else(|| field.time(row), Ok);
        let start = time(starts)?;
        self.has_time_of_day |= starts.day(row).is_none();
        if let Some(field) = states {
            let cell = field.require(row)?;
            if !choices.is_down(cell.text).ok_or_else(|| unknown_state(&cell))? {
                self.returns.extend((ends.is_none() && durations.is_none()).then_some((label, start)));
                return Ok(());
            }
        }
        let has_value = |field: &Field<'a>| !is_missing(field.cell(row).text) && field.cell(row).text != "NaT";
        let end = match (ends, durations) {
            (Some(field), _) if has_value(field) => time(field)?,
            (_, Some(field)) if has_value(field) => start.saturating_add(field.number(row)?),
            (Some(field), _) | (_, Some(field)) => {
                self.endless.add(|| field.cell(row).diagnostic("this outage has no end, so its node never returns"));
                NEVER
            }
            (None, None) => NEVER,
        };
        if end < start {
            return Err(starts
                .cell(row)
                .diagnostic("this outage ends before it starts; correct the row, or choose other columns"));
        } else if end == start {
            self.empty.add(|| starts.cell(row).diagnostic("this outage takes no time, and is skipped"));
        } else {
            self.outages.push(Outage { label, start, end });
        }
        Ok(())
    }

    fn label_index(&mut self, cell: Cell<'a>) -> usize {
        *self.label_indices.entry(cell.text).or_insert_with(|| {
            self.labels.push(cell);
            self.labels.len() - 1
        })
    }

    /// Ends each outage at the next row that brings its node up.
    fn close_outages(&mut self) {
        self.returns.compact_sort_by_key(|entry| *entry);
        for outage in &mut self.outages {
            let next = self.returns.get(self.returns.partition_point(|entry| *entry < (outage.label, outage.start)));
            outage.end = next.filter(|(label, _)| *label == outage.label).map_or(outage.end, |(_, time)| *time);
        }
    }
}

fn unknown_state(cell: &Cell<'_>) -> Diagnostic {
    let word = quoted(cell.text);
    cell.diagnostic(format!(
        "unknown state {word}; add down = […] with all states in which a node is down, and the others mean up"
    ))
}
