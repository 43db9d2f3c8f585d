//! Finds the column of each role in a table, and its unit: from the keys of the scenario, by the usual names, or by a guess.

use super::dates::{is_date, is_day, is_time_of_day};
use super::numbers::{header_words, is_missing, starts_like_number, starts_with_digit, time_unit};
use super::records::{Records, cell_at};
use super::values::is_value;
use super::{Cell, ColumnChoice, Diagnostic};
use crate::text::error::ParseResult;
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::Content;
use crate::units::{self, quoted};
use quorate_engine::time::{Nanos, SECOND};

pub(super) const DAY: Nanos = 86_400 * SECOND;

/// The type of the values in a column. That of numbers has the key that states their unit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Measure {
    Text,
    Instant(&'static str),
    Duration(&'static str),
    Size(&'static str),
}

/// What a column means to the reader of a table. All words are in lower case.
pub(crate) struct Role {
    /// The key of the scenario that chooses the column.
    pub(crate) key: &'static str,
    pub(crate) measure: Measure,
    /// The usual headers, without a unit and without separators.
    pub(crate) names: &'static [&'static str],
    /// Words of other headers that suggest the role, with the more telling groups first. An empty group stands for any dates.
    pub(crate) hints: &'static [&'static [&'static str]],
    /// Words that refute a guess.
    pub(crate) vetoes: &'static [&'static str],
}

impl Measure {
    pub(crate) fn unit_key(self) -> Option<&'static str> {
        match self {
            Measure::Text => None,
            Measure::Instant(key) | Measure::Duration(key) | Measure::Size(key) => Some(key),
        }
    }

    /// The nanoseconds or bytes of a unit.
    pub(super) fn unit(self, word: &str) -> Option<u64> {
        self.usual_unit(word).or(match (self, &*word.to_lowercase()) {
            (Measure::Text | Measure::Size(_), _) => None,
            (_, "mins") => Some(60 * SECOND),
            (_, "hr" | "hrs") => Some(3_600 * SECOND),
            (_, "d" | "day" | "days") => Some(DAY),
            _ => None,
        })
    }

    /// The units that a header states without a guess.
    fn usual_unit(self, word: &str) -> Option<u64> {
        let word = word.to_lowercase();
        let factor = match (self, &*word) {
            (Measure::Text, _) => None,
            (Measure::Size(_), "byte" | "bytes") => Some(1),
            (Measure::Size(_), _) => {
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

    /// Parses a unit such as `ms`, or a multiple such as `100ns`.
    fn parse_unit(self, value: &SpannedValue<'_>) -> ParseResult<u64> {
        match (value.text().ok().and_then(|word| self.unit(word)), self) {
            (Some(unit), _) => Ok(unit),
            (None, Measure::Size(_)) => {
                value.bytes().and_then(|bytes| if bytes > 0 { Ok(bytes) } else { Err(value.problem("must be above 0")) })
            }
            (None, _) => value.positive_duration(),
        }
    }

    fn fits(self, text: &str) -> bool {
        match self {
            Measure::Text => true,
            Measure::Instant(_) => starts_with_digit(text) || is_date(text) || is_day(text),
            Measure::Duration(_) | Measure::Size(_) => starts_with_digit(text) && !is_date(text),
        }
    }
}

impl Role {
    /// Whether a header has one of the usual names. A plain `service` is more likely to name one than its time.
    pub(crate) fn is_named_by(&self, header: &str) -> bool {
        let mut words = header_words(header);
        let has_unit = words.len() > 1 && words.last().is_some_and(|word| self.measure.usual_unit(word).is_some());
        words.truncate(words.len() - usize::from(has_unit));
        let name = words.concat();
        self.names.contains(&&*name) && (has_unit || name != "service")
    }

    /// The columns that are not `taken`, and whose headers and first values suggest the role.
    pub(crate) fn guesses(&self, records: &Records<'_>, taken: &[usize]) -> Vec<usize> {
        let is_suggested = |index: usize, hints: &[&str]| {
            let words = header_words(records.header(index));
            let has_any = |wanted: &[&str]| words.iter().chain([&words.concat()]).any(|word| wanted.contains(&word.as_str()));
            let first = records.first_values(index).map(|cell| cell.text).find(|text| !is_missing(text));
            let has_dates = || first.is_some_and(is_date) || find_split_time(records.sample(), index).is_some();
            let has_hint = if hints.is_empty() { has_dates() } else { has_any(hints) };
            has_hint && !has_any(self.vetoes) && first.is_none_or(|text| self.measure.fits(text))
        };
        let free = records.columns().filter(|index| !taken.contains(index));
        let mut groups = self.hints.iter().map(|hints| Vec::from_iter(free.clone().filter(|index| is_suggested(*index, hints))));
        self.without_second_part(groups.find(|found| !found.is_empty()).unwrap_or_default(), records)
    }

    /// A date and a time of day that stand side by side count once.
    fn without_second_part(&self, mut found: Vec<usize>, records: &Records<'_>) -> Vec<usize> {
        if let (Some(&first), Measure::Instant(_)) = (found.first(), self.measure) {
            let parts = find_split_time(records.sample(), first);
            found.retain(|index| *index == first || parts.is_none_or(|parts| !parts.contains(index)));
        }
        found
    }
}

/// The indices of a day and a time of day that stand side by side in the row, if `index` is one of them.
pub(crate) fn find_split_time(row: &[Cell<'_>], index: usize) -> Option<[usize; 2]> {
    let text = |index: usize| row.get(index).map_or("", |cell| cell.text);
    let pairs = [index + 1, index.saturating_sub(1)].into_iter().flat_map(|other| [[index, other], [other, index]]);
    pairs.into_iter().find(|[day, time]| is_day(text(*day)) && is_time_of_day(text(*time)))
}

#[derive(Clone, Copy)]
pub(crate) struct Column {
    pub(crate) role: &'static Role,
    pub(crate) index: usize,
    /// In nanoseconds or bytes, if the scenario or the header states it.
    pub(crate) unit: Option<u64>,
    /// Whether the unit is a word for days. Stored runs with `24h` do not round a spreadsheet's dates.
    pub(super) counts_days: bool,
    /// The indices of the day and of the time of day, if a time takes two columns.
    pub(crate) split_time: Option<[usize; 2]>,
}

/// The role and the index of each column of the file that these columns use.
pub(crate) fn used_columns(columns: &[Option<Column>]) -> Vec<(&'static str, usize)> {
    let indices = |column: &Column| column.split_time.map_or(vec![column.index], Vec::from);
    columns.iter().flatten().flat_map(|column| indices(column).into_iter().map(|index| (column.role.key, index))).collect()
}

/// Whether the first record has what each column needs.
fn has_first_values(columns: &[Option<Column>], records: &Records<'_>) -> bool {
    let Some(row) = records.first_record() else { return false };
    columns.iter().flatten().enumerate().all(|(position, column)| {
        let text = cell_at(row, column.index).text;
        match column.role.measure {
            Measure::Text => !text.is_empty(),
            Measure::Instant(_) if column.split_time.is_none() && is_time_of_day(text) => false,
            // The first role says when something happens. An end or a size may be missing.
            _ => is_value(text) || position > 0 && column.index < row.len() && (is_missing(text) || text == "NaT"),
        }
    })
}

pub(crate) fn used_indices(columns: &[Option<Column>]) -> Vec<usize> {
    used_columns(columns).into_iter().map(|(_, index)| index).collect()
}

enum Choice {
    /// The header decides.
    Automatic,
    Unused,
    Column(ColumnChoice),
}

/// What the scenario says about the columns. Methods take a role by its position.
pub(crate) struct Choices {
    roles: &'static [Role],
    /// By role: the column, and its unit.
    choices: Vec<(Choice, Option<u64>)>,
    /// Whether `time-unit` is a word for days.
    counts_days: bool,
    /// The name of the scenario's table in messages, such as "the trace".
    table: &'static str,
}

impl Choices {
    pub(in crate::text) fn parse(value: &SpannedValue<'_>, roles: &'static [Role], table: &'static str) -> ParseResult<Choices> {
        let parse = |role: &Role| {
            let choice = match value.get(role.key) {
                None => Choice::Automatic,
                Some(choice) if matches!(choice.node.content, Content::Boolean(false)) => Choice::Unused,
                Some(choice) => Choice::Column(ColumnChoice::parse(&choice)?),
            };
            let unit = role.measure.unit_key().and_then(|key| value.get(key));
            Ok((choice, unit.map(|unit| role.measure.parse_unit(&unit)).transpose()?))
        };
        let counts_days = value.get("time-unit").is_some_and(|unit| unit.text().is_ok_and(|word| word.contains(['d', 'D'])));
        Ok(Choices { roles, counts_days, choices: roles.iter().map(parse).collect::<ParseResult<_>>()?, table })
    }

    pub(crate) fn is_chosen(&self, role: usize) -> bool {
        matches!(self.choices[role].0, Choice::Column(_))
    }

    pub(crate) fn is_automatic(&self, role: usize) -> bool {
        matches!(self.choices[role].0, Choice::Automatic)
    }

    pub(crate) fn has_numbers(&self) -> bool {
        self.choices.iter().any(|(choice, _)| matches!(choice, Choice::Column(ColumnChoice::Number(_))))
    }

    /// Leaves the role without a column, unless the scenario has chosen one.
    pub(crate) fn turn_off(&mut self, role: usize) {
        if self.is_automatic(role) {
            self.choices[role].0 = Choice::Unused;
        }
    }

    pub(crate) fn has_header(&self, records: &Records<'_>, may_guess: bool) -> bool {
        let row = records.first_row();
        let speaks_for_header = |(position, role): (usize, &Role)| {
            role.measure != Measure::Text && self.is_chosen(position) || row.iter().any(|cell| role.is_named_by(cell.text))
        };
        records.is_log()
            || records.starts_with_column_numbers()
            || self.choices.iter().any(|(choice, _)| matches!(choice, Choice::Column(ColumnChoice::Name(_))))
            || !row.iter().any(|cell| starts_like_number(cell.text)) && self.roles.iter().enumerate().any(speaks_for_header)
            || may_guess && !self.has_numbers() && records.starts_with_names()
    }

    /// Whether these columns show that the table has been read with the right separator, and from the right row.
    pub(crate) fn confirms(&self, columns: &[Option<Column>], records: &Records<'_>) -> bool {
        let is_known = |(role, column): (usize, &Option<Column>)| {
            column.is_some_and(|column| self.is_chosen(role) || column.role.is_named_by(records.header(column.index)))
        };
        has_first_values(columns, records) && (!records.needs_usual_names || columns.iter().enumerate().any(is_known))
    }

    /// The column that the scenario has chosen for the role, or else the one with a usual name that has no other role.
    pub(crate) fn find(&self, role: usize, records: &Records<'_>, may_guess: bool) -> Result<Option<Column>, Diagnostic> {
        let found = match &self.choices[role].0 {
            Choice::Column(choice) => vec![choice.find(records.first_row(), self.roles[role].key)?],
            Choice::Unused => Vec::new(),
            Choice::Automatic => {
                let is_chosen = |index: usize| {
                    let mut choices = self.choices.iter();
                    choices.any(|(choice, _)| matches!(choice, Choice::Column(choice) if choice.find(records.first_row(), "") == Ok(index)))
                };
                let is_named = |index: &usize| self.roles[role].is_named_by(records.header(*index)) && !is_chosen(*index);
                self.roles[role].without_second_part(records.columns().filter(is_named).collect(), records)
            }
        };
        self.only(role, &found, records, may_guess)
    }

    /// The guesses for a role about which the scenario is silent, and which has none of the `columns` yet.
    pub(crate) fn guesses(&self, role: usize, records: &Records<'_>, columns: &[Option<Column>]) -> Vec<usize> {
        let is_open = self.is_automatic(role) && columns[role].is_none();
        if is_open { self.roles[role].guesses(records, &used_indices(columns)) } else { Vec::new() }
    }

    /// Makes a column of the one index in `found`. Fails if there are several.
    pub(crate) fn only(
        &self,
        role: usize,
        found: &[usize],
        records: &Records<'_>,
        may_guess: bool,
    ) -> Result<Option<Column>, Diagnostic> {
        let (unit, role) = (self.choices[role].1, &self.roles[role]);
        let is_instant = matches!(role.measure, Measure::Instant(_));
        let index = match *found {
            [] => return Ok(None),
            [only] => only,
            [first, second, ..] => {
                let (key, table, one, other) = (role.key, self.table, records.choice(first), records.choice(second));
                let mut message =
                    format!("both {one} and {other} may be the {key}; add {key} = {one} or {key} = {other} to {table}");
                if is_instant {
                    message += ". If they are parts of one time, write them side by side, as 2023-11-16 and 18:15:46.68";
                }
                return Err(records.first_row()[second].diagnostic(message));
            }
        };
        let last_word = header_words(records.header(index)).pop().unwrap_or_default();
        let header_unit = role.measure.usual_unit(&last_word);
        if let Some(key) =
            role.measure.unit_key().filter(|_| header_unit.zip(unit).is_some_and(|(first, second)| first != second))
        {
            let header = &records.first_row()[index];
            return Err(header.diagnostic(format!("{} contradicts {key}; correct one of them", quoted(header.text))));
        }
        let may_count_days = self.counts_days || unit.is_none();
        let unit = unit.or(header_unit).or(role.measure.unit(&last_word).filter(|_| may_guess));
        // A time of day between two days, as of a start and an end, belongs to the first.
        let after_day = records
            .sample()
            .get(..=index)
            .filter(|_| may_guess && is_time_of_day(records.sample().get(index).map_or("", |cell| cell.text)));
        let split_time = after_day.and_then(|cells| find_split_time(cells, index)).or(find_split_time(records.sample(), index));
        let split_time = split_time.filter(|_| is_instant);
        Ok(Some(Column { role, index, unit, counts_days: may_count_days && unit == Some(DAY), split_time }))
    }

    /// Fails if the scenario states the unit of a column that is missing, or if a part of a time has a second role.
    pub(crate) fn check(&self, columns: &[Option<Column>], records: &Records<'_>) -> Result<(), Diagnostic> {
        let found = columns.iter().flatten();
        let is_part_of_time =
            |index: usize| found.clone().any(|time| time.split_time.is_some_and(|parts| parts.contains(&index)));
        if let Some(column) = found.clone().find(|column| column.split_time.is_none() && is_part_of_time(column.index)) {
            let advice = "the date and the time of day count as two columns";
            let message = format!("this is a part of the time, and cannot be the {}; {advice}", column.role.key);
            return Err(records.sample()[column.index].diagnostic(message));
        }
        let is_missing = |role: &Role| found.clone().all(|column| column.role.measure.unit_key() != role.measure.unit_key());
        let mut roles = self.roles.iter().zip(&self.choices);
        roles
            .find(|(role, (_, unit))| unit.is_some() && is_missing(role))
            .map_or(Ok(()), |(role, _)| Err(missing_column(role, records)))
    }
}

pub(crate) fn missing_column(role: &Role, records: &Records<'_>) -> Diagnostic {
    let key = role.key;
    records.first_row()[0].diagnostic(format!("the scenario describes a column of the {key}; add {key} = its name or number"))
}
