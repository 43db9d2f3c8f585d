//! Parses files of measured durations, one per line. Either every value has a unit, as in `12.5ms`, or a header such as
//! `latency_ms` or `rtt [us]` states the unit. Apart from an index without a name, the file must have a single column, so that
//! the parser never has to guess which column to use.

use super::cells::numbers::{self, NumberFormat, time_unit, words};
use super::cells::{self, Cell, Diagnostic, Repeated, Shape};
use crate::units::{self, quoted};
use quorate_engine::latency::Distribution;
use quorate_engine::time::Nanos;

const EMPTY_SAMPLE: &str = "this sample is empty, and is skipped; write a value, or remove the row";

pub(super) fn parse_samples(text: &str, warnings: &mut Vec<Diagnostic>) -> Result<Vec<Nanos>, Diagnostic> {
    let (mut unit, mut index_columns) = (None, 0);
    let mut samples: Vec<Cell<'_>> = Vec::new();
    let mut missing = Repeated::default();
    let mut previous_end = 0;
    let separator = cells::for_each_row(text, Shape::Column, warnings, |row| {
        // A spreadsheet writes an empty cell of a single column as an empty line.
        let gap = std::mem::replace(&mut previous_end, row[row.len() - 1].span.end)..row[0].span.start;
        if let Some(offset) = empty_line(&text[gap.clone()]).filter(|_| unit.is_some()) {
            missing.add(|| Diagnostic::new(gap.start + offset..gap.start + offset, EMPTY_SAMPLE));
        }
        let values = if row.len() > index_columns { &row[index_columns..] } else { row };
        let mut filled_cells = values.iter().filter(|cell| !cell.text.is_empty());
        let Some(cell) = filled_cells.next() else {
            missing.add(|| values[0].diagnostic(EMPTY_SAMPLE));
            return Ok(());
        };
        if let Some(second) = filled_cells.next() {
            let message = "unexpected second column; write one sample per line, with a decimal point, such as 12.5ms";
            return Err(second.diagnostic(message));
        }
        if unit.is_none() && samples.is_empty() && !starts_like_number(cell.text) {
            unit = Some(parse_header_unit(cell.text).map_err(|message| cell.diagnostic(message))?);
            index_columns = cells::unnamed_columns(row);
        } else if samples.len() == Distribution::SAMPLES_MAX {
            let maximum = Distribution::SAMPLES_MAX;
            return Err(cell.diagnostic(format!("too many samples; keep at most {maximum}, for example every tenth one")));
        } else {
            samples.push(cell.clone());
        }
        Ok(())
    })?;
    if unit.is_none() && samples.is_empty() {
        return Err(Diagnostic::new(0..0, "the file is empty; write one duration per line, such as 12.5ms"));
    }
    warnings.extend(missing.into_warning());
    if separator.is_none() {
        warnings.extend(two_columns_warning(&samples, unit.is_some()));
    }
    let format = NumberFormat::detect(samples.iter(), separator, warnings)?;
    let parse = |cell: &Cell<'_>| parse_sample(cell.text, unit, &format).map_err(|message| cell.diagnostic(message));
    samples.iter().map(parse).collect()
}

/// Finds an empty line in the text between two rows. One that stands beside a comment is only layout.
fn empty_line(gap: &str) -> Option<usize> {
    let (first, last) = (gap.find('\n')?, gap.rfind('\n')?);
    (first < last && !gap[first..].contains('#')).then_some(first + 1)
}

fn starts_like_number(line: &str) -> bool {
    line.starts_with(|c: char| c.is_ascii_digit() || c == '-' || c == '.')
}

/// Warns if every row has a comma that could also separate two columns: no header shows a single column, or the numbers before
/// the commas count the rows.
fn two_columns_warning(samples: &[Cell<'_>], has_header: bool) -> Option<Diagnostic> {
    let first = samples.first().filter(|_| samples.iter().all(|cell| cell.text.contains(',')))?;
    let is_indexed = samples.len() > 2 && numbers::is_counting(samples.iter().filter_map(|cell| cell.text.split(',').next()));
    let message = format!("{} is read as one number; if the file has two columns, remove the first", quoted(first.text));
    (is_indexed || !has_header).then(|| first.diagnostic(message))
}

/// Extracts the unit from the end of a header, as in `latency_ms` or `rtt [us]`.
fn parse_header_unit(header: &str) -> Result<&'static str, String> {
    let mut words = words(header);
    let last_word = words.next_back().unwrap_or_default();
    let ambiguous =
        || Err(format!("the unit of {} is ambiguous; write latency_ms, or a unit on each line, such as 12.5m", quoted(header)));
    let unit = match time_unit(last_word) {
        _ if last_word.eq_ignore_ascii_case("m") => return ambiguous(),
        _ if last_word.eq_ignore_ascii_case("h") => Some("h"),
        // In `rtt ms eu-us`, the last word is a region.
        Some("us") if header.ends_with("us") && words.clone().any(|word| matches!(time_unit(word), Some("ns" | "ms"))) => {
            return ambiguous();
        }
        // A first line such as `<1 ms` is a sample.
        _ if words.clone().next().is_some() && words.clone().all(numbers::is_digits) => None,
        unit => unit,
    };
    match unit {
        Some(unit) if is_scaled(header, words.next_back().unwrap_or_default()) => {
            Err(format!("the values under {} are not plain {unit}; convert them, and write latency_{unit}", quoted(header)))
        }
        Some(unit) => Ok(unit),
        None => Err(format!(
            "{} is neither a duration nor a header with a unit; write 12.5ms, or the header latency_ms above plain numbers",
            quoted(header)
        )),
    }
}

/// Whether the word before the unit makes it a multiple or a rate, as in `rtt (0.1 ms)`, `x1000 ns` or `requests per s`.
fn is_scaled(header: &str, word: &str) -> bool {
    let is_multiple = match header.rsplit_once(['(', '[']) {
        Some((_, inside)) => {
            let mut factor = words(inside).rev().skip(1).peekable();
            factor.peek().is_some() && factor.all(|word| numbers::is_digits(word.trim_start_matches('x')))
        }
        None => ["10", "100", "1000"].contains(&word.trim_start_matches('x')) && !header.contains('_'),
    };
    let is_rate = word == "per" || ["ops", "req", "requests"].contains(&&*word.to_lowercase()) && header.contains('/');
    is_multiple || is_rate
}

/// Parses one sample. `unit` is the unit from the header, if the file has one.
fn parse_sample(cell: &str, unit: Option<&str>, format: &NumberFormat) -> Result<Nanos, String> {
    let plain = format.normalize(cell);
    numbers::parse_duration_in(&plain, unit).unwrap_or_else(|| match unit {
        Some(unit) => Err(format!("expected a number in {unit}, as in the header, found {}", quoted(cell))),
        None => units::parse_duration(&plain),
    })
}
