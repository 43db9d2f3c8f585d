//! Finds the columns of a trace and their units, from the keys of the scenario and from the header.

use super::OPERATION_WORDS;
use super::values::{is_day, is_time_of_day};
use crate::text::cells::numbers::{time_unit, words};
use crate::text::cells::{Cell, ColumnChoice, Diagnostic};
use crate::text::error::ParseResult;
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::Content;
use crate::units::{self, quoted};
use quorate_engine::time::SECOND;
use quorate_engine::workload::RecordedOperation;

/// What a column holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Time,
    Gap,
    Operation,
    Key,
    Size,
    ServiceTime,
}

/// Each role with its key in the scenario, and the names that a header may give it, in lower case and without a unit.
const ROLES: [(Role, &str, &[&str]); 6] = [
    (
        Role::Time,
        "time",
        &["time", "timestamp", "ts", "t", "at", "date", "datetime", "arrival", "arrivaltime", "start", "starttime"],
    ),
    (Role::Gap, "gap", &["gap", "interval", "interarrival", "interarrivaltime", "iat"]),
    (Role::Operation, "operation", &["operation", "op", "opcode", "method", "command", "cmd", "type"]),
    (Role::Key, "key", &["key", "object", "objectid", "objid", "block", "lbn", "lba", "offset", "url", "path"]),
    (Role::Size, "size", &["size", "valuesize", "objectsize", "objsize", "bytes", "length"]),
    (Role::ServiceTime, "service-time", &["servicetime", "service", "processingtime"]),
];

impl Role {
    pub(super) fn key(self) -> &'static str {
        ROLES[self as usize].1
    }

    /// The key that states the unit, if the column holds numbers.
    pub(super) fn unit_key(self) -> Option<&'static str> {
        match self {
            Role::Time | Role::Gap => Some("time-unit"),
            Role::Size => Some("size-unit"),
            Role::ServiceTime => Some("service-unit"),
            Role::Operation | Role::Key => None,
        }
    }

    /// The nanoseconds or bytes of a unit of this column.
    pub(super) fn unit(self, word: &str) -> Option<u64> {
        let word = word.to_lowercase();
        let factor = match (self, &*word) {
            (Role::Operation | Role::Key, _) => None,
            (Role::Size, "byte" | "bytes") => Some(1),
            (Role::Size, _) => {
                let symbol =
                    ["B", "KB", "MB", "GB", "KiB", "MiB", "GiB"].into_iter().find(|unit| unit.eq_ignore_ascii_case(&word));
                units::bytes_per_unit(symbol?)
            }
            (_, "min" | "minute" | "minutes") => Some(i128::from(60 * SECOND)),
            (_, "h" | "hour" | "hours") => Some(i128::from(3_600 * SECOND)),
            _ => units::nanos_per_unit(time_unit(&word)?),
        };
        factor.map(|factor| factor as u64)
    }

    /// Whether a header has one of the usual names of this role. A plain `service` is more likely to name one.
    fn is_named_by(self, header: &str) -> bool {
        let mut words = header_words(header);
        let has_unit = words.len() > 1 && words.last().is_some_and(|word| self.unit(word).is_some());
        words.truncate(words.len() - usize::from(has_unit));
        let name = words.concat();
        ROLES[self as usize].2.contains(&&*name) && (has_unit || name != "service")
    }
}

/// Splits `serviceTimeMs` as well as `service_time (ms)` into words in lower case.
fn header_words(header: &str) -> Vec<String> {
    let mut spaced = String::new();
    for character in header.replace("iB", "ib").replace("kB", "kb").chars() {
        if character.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(character);
    }
    words(&spaced).map(str::to_lowercase).collect()
}

enum Choice {
    /// The header decides.
    Automatic,
    Unused,
    Column(ColumnChoice),
}

/// What the scenario says about the columns.
pub(super) struct Choices {
    /// By role: the column, and its unit.
    columns: Vec<(Choice, Option<u64>)>,
    /// The scenario's words for operations, with `None` for rows to skip.
    words: Vec<(String, Option<RecordedOperation>)>,
    is_timed: bool,
}

pub(super) struct Column {
    pub(super) role: Role,
    pub(super) index: usize,
    /// In nanoseconds or bytes, if the scenario or the header states it.
    pub(super) unit: Option<u64>,
}

pub(super) struct Layout {
    pub(super) has_header: bool,
    /// In the order of their roles.
    pub(super) columns: Vec<Column>,
    /// The indices of the day and of the time of day, if the time takes two columns.
    pub(super) split_time: Option<[usize; 2]>,
}

/// The indices of a day and a time of day that stand side by side in the row, if `index` is one of them.
fn find_split_time(row: &[Cell<'_>], index: usize) -> Option<[usize; 2]> {
    let text = |index: usize| row.get(index).map_or("", |cell| cell.text);
    let pairs = [index + 1, index.saturating_sub(1)].into_iter().flat_map(|other| [[index, other], [other, index]]);
    pairs.into_iter().find(|[day, time]| is_day(text(*day)) && is_time_of_day(text(*time)))
}

impl Choices {
    pub(super) fn parse(trace: &SpannedValue<'_>, is_timed: bool) -> ParseResult<Choices> {
        let is_chosen = |key| trace.get(key).is_some_and(|value| !matches!(value.node.content, Content::Boolean(false)));
        if is_chosen("time") && is_chosen("gap") {
            return Err(trace.problem_at("gap", "a trace has either times or gaps; remove \"time\" or \"gap\""));
        }
        let mut columns = Vec::new();
        for (role, key, _) in ROLES {
            let has_other_pace = !is_timed || is_chosen("time") || is_chosen("gap");
            let choice = match trace.get(key) {
                Some(value) if is_chosen(key) => Choice::Column(ColumnChoice::parse(&value)?),
                None if !(has_other_pace && matches!(role, Role::Time | Role::Gap)) => Choice::Automatic,
                _ => Choice::Unused,
            };
            let unit = role.unit_key().and_then(|key| trace.get(key)).map(|unit| parse_unit(&unit, role)).transpose()?;
            columns.push((choice, unit));
        }
        let mut words: Vec<(String, _)> = Vec::new();
        let meanings = OPERATION_WORDS.map(|(operation, _)| Some(operation)).into_iter().chain([None]);
        for (key, meaning) in ["reads", "updates", "removes", "skip"].into_iter().zip(meanings) {
            for item in trace.get(key).iter().flat_map(SpannedValue::items) {
                let word = item.text()?;
                if words.iter().any(|(other, _)| other.eq_ignore_ascii_case(word)) {
                    return Err(item.problem(format!("{} is listed twice; remove one", quoted(word))));
                }
                words.push((word.to_string(), meaning));
            }
        }
        Ok(Choices { columns, words, is_timed })
    }

    /// The operation that a word stands for, or `Some(None)` if its rows are skipped.
    pub(super) fn meaning(&self, word: &str) -> Option<Option<RecordedOperation>> {
        let own = self.words.iter().find(|(own, _)| own.eq_ignore_ascii_case(word)).map(|(_, meaning)| *meaning);
        let usual = || OPERATION_WORDS.iter().find(|(_, usual)| usual.iter().any(|usual| usual.eq_ignore_ascii_case(word)));
        own.or_else(|| usual().map(|(operation, _)| Some(*operation)))
    }

    /// Finds the columns, given the first row of the file and a `sample` of its requests.
    pub(super) fn layout(
        &self,
        first_row: &[Cell<'_>],
        sample: &[Cell<'_>],
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Layout, Diagnostic> {
        let has_header = self.is_header(first_row);
        let mut columns: Vec<Column> = Vec::new();
        for ((role, ..), (choice, unit)) in ROLES.into_iter().zip(&self.columns) {
            let has_times = columns.first().is_some_and(|column| column.role == Role::Time);
            let index = match choice {
                Choice::Column(choice) => Some(choice.find(first_row, role.key())?),
                Choice::Automatic if has_header && !(role == Role::Gap && has_times) => {
                    self.find_by_name(role, first_row, sample)?
                }
                _ => None,
            };
            let Some(index) = index else { continue };
            let header = &first_row[index];
            let header_unit = header_words(header.text).last().filter(|_| has_header).and_then(|word| role.unit(word));
            if let Some(key) = role.unit_key().filter(|_| header_unit.zip(*unit).is_some_and(|(first, second)| first != second)) {
                return Err(header.diagnostic(format!("{} contradicts {key}; correct one of them", quoted(header.text))));
            }
            columns.push(Column { role, index, unit: unit.or(header_unit) });
        }
        self.check_complete(&columns, first_row, sample)?;
        let split_time =
            columns.first().filter(|column| column.role == Role::Time).and_then(|time| find_split_time(sample, time.index));
        let is_part_of_time = |index: usize| split_time.is_some_and(|indices| indices.contains(&index));
        if let Some(column) = columns.iter().find(|column| column.role != Role::Time && is_part_of_time(column.index)) {
            let advice = "the date and the time of day count as two columns";
            let message = format!("this is a part of the time, and cannot be the {}; {advice}", column.role.key());
            return Err(sample[column.index].diagnostic(message));
        }
        let is_ignored = |(index, cell): &(usize, &Cell<'_>)| {
            let is_times = !self.is_timed && (Role::Time.is_named_by(cell.text) || Role::Gap.is_named_by(cell.text));
            !cell.text.is_empty() && !is_times && !is_part_of_time(*index) && columns.iter().all(|column| column.index != *index)
        };
        let ignored: Vec<String> = first_row.iter().enumerate().filter(is_ignored).map(|(_, cell)| quoted(cell.text)).collect();
        let has_choices =
            self.columns[if self.is_timed { 0 } else { 2 }..].iter().any(|(choice, _)| !matches!(choice, Choice::Automatic));
        if !ignored.is_empty() && !has_choices {
            let advice = "to use one, name it as the trace's operation, key, size or service-time";
            warnings.push(first_row[0].diagnostic(format!("these columns are ignored: {}; {advice}", ignored.join(", "))));
        }
        Ok(Layout { has_header, columns, split_time })
    }

    fn is_header(&self, row: &[Cell<'_>]) -> bool {
        let is_number =
            |cell: &Cell<'_>| cell.text.starts_with(|first: char| first.is_ascii_digit() || first == '-' || first == '.');
        let roles = || ROLES.iter().map(|(role, ..)| *role).zip(&self.columns);
        let speaks_for_header = |(role, (choice, _)): (Role, &(Choice, _))| {
            role.unit_key().is_some() && matches!(choice, Choice::Column(_)) || row.iter().any(|cell| role.is_named_by(cell.text))
        };
        roles().any(|(_, (choice, _))| matches!(choice, Choice::Column(ColumnChoice::Name(_))))
            || !row.iter().any(is_number) && roles().any(speaks_for_header)
    }

    /// Leaves out the columns that the scenario has chosen for another role.
    fn find_by_name(&self, role: Role, header: &[Cell<'_>], sample: &[Cell<'_>]) -> Result<Option<usize>, Diagnostic> {
        let is_chosen = |index: usize| {
            self.columns
                .iter()
                .any(|(choice, _)| matches!(choice, Choice::Column(choice) if choice.find(header, "") == Ok(index)))
        };
        let mut found = (0..header.len()).filter(|index| role.is_named_by(header[*index].text) && !is_chosen(*index));
        let first = found.next();
        let split_time = first.filter(|_| role == Role::Time).and_then(|first| find_split_time(sample, first));
        match (first, found.find(|index| split_time.is_none_or(|indices| !indices.contains(index)))) {
            (Some(first), Some(second)) => {
                let (key, first_name, second_name) = (role.key(), quoted(header[first].text), quoted(header[second].text));
                let mut message = format!(
                    "both {first_name} and {second_name} may be the {key}; add {key} = {first_name} or {key} = {second_name} to the trace"
                );
                if role == Role::Time {
                    message += ". If they are parts of one time, write them side by side, as 2023-11-16 and 18:15:46.68";
                }
                Err(header[second].diagnostic(message))
            }
            (only, _) => Ok(only),
        }
    }

    /// Fails if the pace is missing, or if a key of the scenario describes a column that the trace lacks.
    fn check_complete(&self, columns: &[Column], first_row: &[Cell<'_>], sample: &[Cell<'_>]) -> Result<(), Diagnostic> {
        let first_cell = &first_row[0];
        let has = |key: &str| columns.iter().any(|column| column.role.unit_key() == Some(key) || column.role.key() == key);
        if self.is_timed && !has("time-unit") {
            let advice = match (0..sample.len()).find_map(|index| find_split_time(sample, index)) {
                Some([day, time]) => format!(
                    "add time = {0} to the trace for the date in column {0} and the time of day in column {1}, and choose its key or \
                     other columns by number too",
                    day + 1,
                    time + 1
                ),
                None => "choose its columns by name or number, as in trace = { file = \"…\", time = 1, key = 2 }, or give its clients \
                         a \"rate\". A time is a number or a date such as 2023-11-16 18:15:46.68; convert any other form"
                    .to_string(),
            };
            return Err(first_cell.diagnostic(format!("the trace has no column of times; {advice}")));
        }
        let with_unit = ROLES.iter().zip(&self.columns).filter(|(_, (_, unit))| unit.is_some());
        let mut described = with_unit.filter_map(|((role, key, _), _)| Some((role.unit_key()?, *key)));
        let missing = described.find(|(unit_key, _)| !has(unit_key)).map(|(_, key)| key);
        match missing.or((!self.words.is_empty() && !has("operation")).then_some("operation")) {
            Some(key) => {
                Err(first_cell
                    .diagnostic(format!("the scenario describes a column of the {key}; add {key} = its name or number")))
            }
            None => Ok(()),
        }
    }
}

/// Parses a unit such as `ms`, or a multiple such as `100ns`.
fn parse_unit(value: &SpannedValue<'_>, role: Role) -> ParseResult<u64> {
    match (value.text().ok().and_then(|word| role.unit(word)), role) {
        (Some(unit), _) => Ok(unit),
        (None, Role::Size) => {
            value.bytes().and_then(|bytes| if bytes > 0 { Ok(bytes) } else { Err(value.problem("must be above 0")) })
        }
        (None, _) => value.positive_duration(),
    }
}
