//! Reads the rows of a trace into columns, one row at a time.

use super::layout::{Choices, Column, Layout, Role};
use super::values::{parse_date, parse_scaled, unit_of_clock};
use crate::text::cells::numbers::{self, MarkExamples, NumberFormat};
use crate::text::cells::{self, Cell, Diagnostic, Repeated, SPACES, Shape};
use crate::units::quoted;
use quorate_engine::collections::HashMap;
use quorate_engine::time::Nanos;
use quorate_engine::workload::{RecordedOperation, RequestTrace};

/// The rows in the order of the file, with the times as recorded.
pub(super) struct Rows {
    pub(super) trace: RequestTrace,
    /// Whether the times are sums of gaps.
    pub(super) has_gaps: bool,
}

pub(super) fn read_rows(text: &str, choices: &Choices, warnings: &mut Vec<Diagnostic>) -> Result<Rows, Diagnostic> {
    let shape = detect_shape(text);
    let Some(first_row) = cells::first_records(text, shape, 1)?.0.pop() else {
        return Err(Diagnostic::new(0..0, "the file is empty; start with a header such as time,operation,key"));
    };
    let layout = choices.layout(&first_row, warnings)?;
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
    Ok(Rows { trace, has_gaps: layout.columns.iter().any(|column| column.role == Role::Gap) })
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
    key_numbers: KeyNumbers<'a>,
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
            key_numbers: KeyNumbers::default(),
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
                Role::Time => time = Some(self.time(position, cell)?),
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
                Role::Key => self.key_numbers.push(cell.text, &mut self.trace.keys),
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

    fn time(&mut self, position: usize, cell: &Cell<'a>) -> Result<Nanos, Diagnostic> {
        let time = match parse_date(cell.text) {
            Some(date) => date,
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

/// Keeps keys that are all 32-bit numbers. Otherwise it numbers the keys from 0, in the order of their first rows.
#[derive(Default)]
struct KeyNumbers<'a> {
    is_renumbering: bool,
    of_numbers: HashMap<u32, u32>,
    of_texts: HashMap<&'a str, u32>,
}

impl<'a> KeyNumbers<'a> {
    fn push(&mut self, text: &'a str, keys: &mut Vec<u32>) {
        // `07` and `+7` are other keys than `7`.
        let number = text.parse::<u32>().ok().filter(|_| text == "0" || !text.starts_with(['0', '+']));
        if number.is_none() && !std::mem::replace(&mut self.is_renumbering, true) {
            keys.iter_mut().for_each(|key| *key = self.renumber(*key));
        }
        let next = self.count();
        keys.push(match number {
            Some(number) if self.is_renumbering => self.renumber(number),
            Some(number) => number,
            None => *self.of_texts.entry(text).or_insert(next),
        });
    }

    fn renumber(&mut self, number: u32) -> u32 {
        let next = self.count();
        *self.of_numbers.entry(number).or_insert(next)
    }

    fn count(&self) -> u32 {
        (self.of_numbers.len() + self.of_texts.len()) as u32
    }
}
