//! Reads the times, durations and sizes in the columns of a table, one row at a time.

use super::clock::{Clock, SERIAL_EPOCH, unit_of_clock};
use super::columns::{Column, Measure};
use super::dates::{is_day, is_time_of_day, parse_compact_date, parse_date, parse_day_and_time, parse_midnight, parse_span};
use super::numbers::{self, MarkExamples, NumberFormat, parse_scaled};
use super::records::{Records, cell_at};
use super::{Cell, Diagnostic, refuse_error_value};
use crate::units::quoted;
use quorate_engine::time::{Nanos, SECOND};

/// A column, with what its cells have shown so far.
pub(crate) struct Field<'a> {
    column: Column,
    clock: Clock,
    format: NumberFormat,
    examples: MarkExamples<'a>,
}

/// Folds the records into a state. `add_row` gets a field for each of the `columns`.
pub(crate) fn read_fields<'a, State: Default, const COUNT: usize>(
    records: &Records<'a>,
    columns: &[Option<Column>; COUNT],
    clock: Clock,
    warnings: &mut Vec<Diagnostic>,
    add_row: impl Fn(&mut State, &mut [Option<Field<'a>>; COUNT], &[Cell<'a>]) -> Result<(), Diagnostic>,
) -> Result<State, Diagnostic> {
    let new_fields = || {
        columns.map(|column| {
            Some(Field { column: column?, clock, format: NumberFormat::default(), examples: MarkExamples::default() })
        })
    };
    let read = |fields: &mut [Option<Field<'a>>; COUNT], warnings: &mut Vec<Diagnostic>| {
        let mut state = State::default();
        records.for_each(warnings, |row| add_row(&mut state, fields, row)).map(|()| state)
    };
    let (mut plain_fields, mut fields) = (new_fields(), new_fields());
    let state = read(&mut plain_fields, warnings)?;
    // Only the whole column shows what a mark in a number such as `1,024` means.
    for (field, plain) in fields.iter_mut().flatten().zip(plain_fields.iter().flatten()) {
        field.format = plain.examples.format(records.separator, warnings)?;
    }
    if fields.iter().flatten().all(|field| field.format == NumberFormat::default()) {
        return Ok(state);
    }
    drop(state);
    read(&mut fields, &mut Vec::new())
}

impl<'a> Field<'a> {
    pub(crate) fn cell(&self, row: &[Cell<'a>]) -> Cell<'a> {
        cell_at(row, self.column.index)
    }

    /// The cell, which must not be empty.
    pub(crate) fn require(&self, row: &[Cell<'a>]) -> Result<Cell<'a>, Diagnostic> {
        match self.cell(row) {
            cell if cell.text.is_empty() => {
                Err(cell.diagnostic(format!("the {} is missing; write it, or remove the row", self.column.role.key)))
            }
            cell => refuse_error_value(&cell).map(|()| cell),
        }
    }

    /// The start of a day that has no time of day beside it.
    pub(crate) fn day(&self, row: &[Cell<'a>]) -> Option<Nanos> {
        let text = self.cell(row).text;
        let may_be_day = self.column.split_time.is_none() && !numbers::is_digits(text);
        may_be_day.then(|| parse_midnight(text, self.clock.order))?
    }

    /// Parses a date, or a number of some unit.
    pub(crate) fn time(&mut self, row: &[Cell<'a>]) -> Result<Nanos, Diagnostic> {
        let cell = self.require(row)?;
        if let Some([day, time]) = self.column.split_time.map(|indices| indices.map(|index| cell_at(row, index).text)) {
            return parse_day_and_time(day, time, self.clock.order).ok_or_else(|| {
                let (day, time) = (quoted(day), quoted(time));
                cell.diagnostic(format!("cannot read {day} and {time} as the time; write them as 2023-11-16 and 18:15:46.68"))
            });
        }
        let has_no_unit = self.column.unit.or(self.clock.unit).is_none();
        if let Some(date) =
            parse_date(cell.text, self.clock.order).or_else(|| has_no_unit.then(|| parse_compact_date(cell.text))?)
        {
            return Ok(date);
        }
        self.clock.unit = self.clock.unit.or_else(|| unit_of_clock(cell.text));
        let span = || parse_span(cell.text).filter(|_| !is_time_of_day(cell.text));
        let time = self.parse_number(&cell, self.clock.unit).or_else(|error| span().ok_or(error)).map_err(|error| {
            let advice = "put a date such as 2023-11-16 and a time of day such as 18:15:46.68 in one cell, or side by side";
            match is_time_of_day(cell.text) || !numbers::is_digits(cell.text) && is_day(cell.text) {
                true => cell.diagnostic(format!("{} is only a part of the time; {advice}", quoted(cell.text))),
                false => error,
            }
        })?;
        // A spreadsheet keeps milliseconds, and its decimals of a day are only near them.
        let millisecond = SECOND / 1_000;
        Ok(match self.clock.has_serial_dates {
            true => time.saturating_sub(SERIAL_EPOCH).saturating_add(millisecond / 2) / millisecond * millisecond,
            false => time,
        })
    }

    /// Parses a duration in nanoseconds, or a size in bytes.
    pub(crate) fn number(&mut self, row: &[Cell<'a>]) -> Result<u64, Diagnostic> {
        let cell = self.require(row)?;
        match self.column.role.measure {
            Measure::Size(_) => self.parse_number(&cell, Some(1)),
            _ => self.parse_number(&cell, None).or_else(|error| parse_span(cell.text).ok_or(error)),
        }
    }

    /// The unit is the cell's own, or else that of the column, or else `default_unit`.
    fn parse_number(&mut self, cell: &Cell<'a>, default_unit: Option<u64>) -> Result<u64, Diagnostic> {
        let Column { role, unit, .. } = self.column;
        self.examples.add(cell);
        let (number, own_unit) = numbers::split_unit(cell.text);
        let invalid = || {
            let example = match role.measure {
                Measure::Instant(_) => "a number, or a date such as 2023-11-16 18:15:46.68",
                _ => "a number that is not negative",
            };
            cell.diagnostic(format!("cannot read {} as the {}; write {example}", quoted(cell.text), role.key))
        };
        let unit = match own_unit {
            "" if numbers::starts_with_digit(number) => unit.or(default_unit).ok_or_else(|| {
                let key = role.measure.unit_key().unwrap_or_default();
                cell.diagnostic(format!(
                    "the unit of this {} is unknown; add a key such as {key} = \"ms\" beside \"file\"",
                    role.key
                ))
            })?,
            _ => role.measure.unit(own_unit).ok_or_else(invalid)?,
        };
        let plain = (self.format == NumberFormat::default()).then(|| parse_scaled(number, unit)).flatten();
        let normalized = || parse_scaled(&numbers::expand_exponent(&self.format.normalize(number))?, unit);
        plain.or_else(normalized).ok_or_else(invalid)
    }
}
