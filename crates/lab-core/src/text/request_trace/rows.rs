//! Reads the rows of a trace into columns, one row at a time.

use super::keys::{KeyName, KeyNames};
use super::layout::{Choices, Column, Layout, Role};
use super::values::{is_day, is_time_of_day, parse_compact_date, parse_date, parse_day_and_time, parse_scaled, unit_of_clock};
use crate::text::cells::numbers::{self, MarkExamples, NumberFormat};
use crate::text::cells::{self, Cell, Diagnostic, Repeated, SPACES, Shape};
use crate::units::quoted;
use quorate_engine::time::Nanos;
use quorate_engine::workload::{RecordedOperation, RequestTrace};

/// The rows in the order of the file, with the times as recorded.
pub(super) struct Rows {
    pub(super) trace: RequestTrace,
    /// Whether the times are sums of gaps.
    pub(super) has_gaps: bool,
}

/// Also returns what the keys stand for, unless they are all numbers.
pub(super) fn read_rows<'a>(
    text: &'a str,
    choices: &Choices,
    warnings: &mut Vec<Diagnostic>,
) -> Result<(Rows, Vec<KeyName<'a>>), Diagnostic> {
    if super::is_json_lines(text.as_bytes()) || text.trim_start_matches(['[', ' ', '\r', '\n']).starts_with("{\"") {
        let advice = "convert it to CSV with a header such as time,operation,key";
        return Err(Diagnostic::new(0..0, format!("a trace of requests cannot be JSON or JSON Lines; {advice}")));
    }
    let shape = detect_shape(text);
    let first_rows = cells::first_records(text, shape, 2)?.0;
    let Some(first_row) = first_rows.first() else {
        return Err(Diagnostic::new(0..0, "the file is empty; start with a header such as time,operation,key"));
    };
    let layout = choices.layout(first_row, &first_rows[first_rows.len() - 1], warnings)?;
    let read = |formats: &[NumberFormat], warnings: &mut Vec<Diagnostic>| {
        let mut reader = Reader::new(choices, &layout, formats.to_vec(), first_row.len());
        let mut is_header = layout.has_header;
        let separator = cells::for_each_record(text, shape, warnings, |row| {
            if std::mem::take(&mut is_header) { Ok(()) } else { reader.add_row(row) }
        })?;
        Ok::<_, Diagnostic>((reader, separator))
    };
    let plain_formats = vec![NumberFormat::default(); layout.columns.len()];
    let (mut reader, separator) = read(&plain_formats, warnings)?;
    // Only the whole column shows what a mark in a number such as `1,024` means.
    let detect = |examples: &MarkExamples<'_>| examples.format(separator, warnings);
    let formats: Vec<NumberFormat> = reader.examples.iter().map(detect).collect::<Result<_, _>>()?;
    if formats != plain_formats {
        reader = read(&formats, &mut Vec::new())?.0;
    }
    if reader.trace.row_count == 0 {
        return Err(first_row[0].diagnostic("the trace has no rows to replay"));
    }
    warnings.extend(reader.unsorted.into_warning());
    let mut trace = reader.trace;
    trace.times.shrink_to_fit();
    trace.operations.shrink_to_fit();
    trace.keys.shrink_to_fit();
    trace.sizes.shrink_to_fit();
    trace.service_times.shrink_to_fit();
    Ok((Rows { trace, has_gaps: layout.columns.iter().any(|column| column.role == Role::Gap) }, reader.key_names))
}

/// In a single column, spaces and commas belong to the value, as in `gap (ms)` and `0,5`.
fn detect_shape(text: &str) -> Shape {
    match cells::first_records(text, Shape::Grid, 2) {
        Ok((rows, Some(SPACES))) if rows.iter().any(|row| row.len() == 1) => Shape::Column,
        _ => Shape::Grid,
    }
}

struct Reader<'c, 'a> {
    choices: &'c Choices,
    columns: &'c [Column],
    /// By column.
    formats: Vec<NumberFormat>,
    examples: Vec<MarkExamples<'a>>,
    /// The number of cells in the first row.
    width: usize,
    trace: RequestTrace,
    /// The latest time so far, or the sum of the gaps.
    clock: Nanos,
    /// The unit of times for which nothing states one. The first row decides.
    guessed_unit: Option<Nanos>,
    split_time: Option<[usize; 2]>,
    key_indices: KeyNames<'a>,
    key_names: Vec<KeyName<'a>>,
    unsorted: Repeated,
}

impl<'c, 'a> Reader<'c, 'a> {
    fn new(choices: &'c Choices, layout: &'c Layout, formats: Vec<NumberFormat>, width: usize) -> Reader<'c, 'a> {
        Reader {
            choices,
            columns: &layout.columns,
            examples: formats.iter().map(|_| MarkExamples::default()).collect(),
            formats,
            width,
            trace: RequestTrace::default(),
            clock: 0,
            guessed_unit: None,
            split_time: layout.split_time,
            key_indices: KeyNames::default(),
            key_names: Vec::new(),
            unsorted: Repeated::default(),
        }
    }

    fn add_row(&mut self, row: &[Cell<'a>]) -> Result<(), Diagnostic> {
        if let Some(extra) = cells::trimmed(row).get(self.width) {
            let message =
                format!("the first row has only {} cells; put a cell that contains the separator in quotes", self.width);
            return Err(extra.diagnostic(message));
        }
        let end = row[row.len() - 1].span.end;
        let missing = Cell { text: "", span: end..end };
        let (mut time, mut is_read) = (None, false);
        for (position, column) in self.columns.iter().enumerate() {
            let cell = row.get(column.index).unwrap_or(&missing);
            match column.role {
                // Many traces have no size for a request that carries no value.
                Role::Size if is_read && ["", "-"].contains(&cell.text) => self.trace.sizes.push(0),
                role if cell.text.is_empty() => {
                    return Err(cell.diagnostic(format!("the {} is missing; write it, or remove the row", role.key())));
                }
                Role::Time => time = Some(self.time(position, cell, row)?),
                Role::Gap => {
                    self.clock = self.clock.saturating_add(self.number(position, cell, None)?);
                    time = Some(self.clock);
                }
                Role::Operation => match self.choices.meaning(cell.text).ok_or_else(|| unknown_operation(cell))? {
                    Some(operation) => {
                        is_read = operation != RecordedOperation::Update;
                        self.trace.operations.push(operation);
                    }
                    None => return Ok(()),
                },
                Role::Key => self.key_indices.push(cell.text, &mut self.trace.keys, &mut self.key_names),
                Role::Size => {
                    let size = u32::try_from(self.number(position, cell, Some(1))?);
                    self.trace.sizes.push(size.map_err(|_| cell.diagnostic("this size is too large; write less than 4 GiB"))?);
                }
                Role::ServiceTime => {
                    let service_time = self.number(position, cell, None)?;
                    self.trace.service_times.push(service_time);
                }
            }
        }
        self.trace.times.extend(time);
        self.trace.row_count += 1;
        Ok(())
    }

    fn time(&mut self, position: usize, cell: &Cell<'a>, row: &[Cell<'a>]) -> Result<Nanos, Diagnostic> {
        let has_no_unit = self.columns[position].unit.or(self.guessed_unit).is_none();
        let date = match self.split_time.map(|indices| indices.map(|index| row.get(index).map_or("", |cell| cell.text))) {
            Some([day, time]) => Some(parse_day_and_time(day, time).ok_or_else(|| {
                let (day, time) = (quoted(day), quoted(time));
                cell.diagnostic(format!("cannot read {day} and {time} as the time; write them as 2023-11-16 and 18:15:46.68"))
            })?),
            None => parse_date(cell.text).or_else(|| has_no_unit.then(|| parse_compact_date(cell.text))?),
        };
        let time = match date {
            Some(date) => date,
            None if is_time_of_day(cell.text) || cell.text.contains(['-', '/']) && is_day(cell.text) => {
                let advice = "put a date such as 2023-11-16 and a time of day such as 18:15:46.68 in one cell, or side by side";
                return Err(cell.diagnostic(format!("{} is only a part of the time; {advice}", quoted(cell.text))));
            }
            None => {
                self.guessed_unit = self.guessed_unit.or_else(|| unit_of_clock(cell.text));
                self.number(position, cell, self.guessed_unit)?
            }
        };
        if time < self.clock {
            self.unsorted.add(|| cell.diagnostic("this row is earlier than one before it, and is replayed at its time"));
        }
        self.clock = self.clock.max(time);
        Ok(time)
    }

    /// Parses a number of nanoseconds or bytes. Its unit is the cell's own, or else that of the column, or else `default_unit`.
    fn number(&mut self, position: usize, cell: &Cell<'a>, default_unit: Option<u64>) -> Result<u64, Diagnostic> {
        let Column { role, unit, .. } = self.columns[position];
        self.examples[position].add(cell);
        let (number, own_unit) = numbers::split_unit(cell.text);
        let invalid = || {
            let example = match role {
                Role::Time => "a number, or a date such as 2023-11-16 18:15:46.68",
                _ => "a number that is not negative",
            };
            cell.diagnostic(format!("cannot read {} as the {}; write {example}", quoted(cell.text), role.key()))
        };
        let unit = match own_unit {
            "" if numbers::starts_with_digit(number) => unit.or(default_unit).ok_or_else(|| {
                let key = role.unit_key().unwrap_or_default();
                cell.diagnostic(format!(
                    "the unit of this {} is unknown; add a key such as {key} = \"ms\" to the trace",
                    role.key()
                ))
            })?,
            _ => role.unit(own_unit).ok_or_else(invalid)?,
        };
        let is_plain = self.formats[position] == NumberFormat::default();
        let plain = is_plain.then(|| parse_scaled(number, unit)).flatten();
        let normalized = || parse_scaled(&numbers::expand_exponent(&self.formats[position].normalize(number))?, unit);
        plain.or_else(normalized).ok_or_else(invalid)
    }
}

fn unknown_operation(cell: &Cell<'_>) -> Diagnostic {
    let word = quoted(cell.text);
    cell.diagnostic(format!(
        "unknown operation {word}; add reads = [{word}] to the trace, or list it in updates, removes or skip"
    ))
}
