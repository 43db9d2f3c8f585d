//! Parses files of measured durations, one per line. Either every value has a unit, as in `12.5ms`, or a header such as
//! `latency_ms` or `rtt [us]` states the unit. The file must have a single column, so that the parser never has to guess which
//! column to use.

use super::cells::{self, Cell, parse_rows};
use super::error::ParseResult;
use super::files::IncludedFile;
use crate::units::{self, quoted};
use quorate_engine::latency::Distribution;
use quorate_engine::time::Nanos;

pub(crate) fn parse_samples(file: &IncludedFile<'_>) -> ParseResult<Vec<Nanos>> {
    // Split at any common separator to detect a second column. The fallback, a newline, keeps `12.5 ms` in one cell.
    let separator = |line: &str| [';', '\t', ','].into_iter().find(|separator| line.contains(*separator)).or(Some('\n'));
    let rows = parse_rows(file.text()?, separator).map_err(|(span, message)| file.problem(span, message))?;
    let mut cells = Vec::new();
    for row in &rows {
        let mut filled_cells = row.iter().filter(|cell| !cell.text.is_empty());
        cells.extend(filled_cells.next());
        if let Some(second) = filled_cells.next() {
            let message = "unexpected second column; write one sample per line, with a decimal point, such as 12.5ms";
            return Err(file.problem(second.span.clone(), message));
        }
    }
    let unit = match cells.first() {
        None => return Err(file.problem(0..0, "the file is empty; write one duration per line, such as 12.5ms")),
        Some(first) if starts_like_number(first.text) => None,
        Some(header) => Some(parse_header_unit(header.text).map_err(|message| file.problem(header.span.clone(), message))?),
    };
    let samples = &cells[usize::from(unit.is_some())..];
    if let Some(excess_sample) = samples.get(Distribution::SAMPLES_MAX) {
        let message = format!("too many samples; keep at most {}, for example every tenth one", Distribution::SAMPLES_MAX);
        return Err(file.problem(excess_sample.span.clone(), message));
    }
    let parse =
        |cell: &&Cell<'_>| parse_sample(cell.text, unit.as_deref()).map_err(|message| file.problem(cell.span.clone(), message));
    samples.iter().map(parse).collect()
}

fn starts_like_number(line: &str) -> bool {
    line.starts_with(|c: char| c.is_ascii_digit() || c == '-' || c == '.')
}

/// Extracts the unit from the end of a header, as in `latency_ms` or `rtt [us]`.
fn parse_header_unit(header: &str) -> Result<String, String> {
    let mut words = header.split(|c: char| !c.is_alphanumeric());
    let last_word = words.rfind(|word| !word.is_empty()).unwrap_or_default().to_lowercase();
    match &*last_word {
        "m" => {
            Err(format!("the unit of {} is ambiguous; write latency_ms, or a unit on each line, such as 12.5m", quoted(header)))
        }
        unit if units::nanos_per_unit(unit).is_some() => Ok(last_word),
        _ => Err(format!(
            "{} is neither a duration nor a header with a unit; write 12.5ms, or the header latency_ms above plain numbers",
            quoted(header)
        )),
    }
}

/// Parses one sample. `unit` is the unit from the header, if the file has one.
fn parse_sample(line: &str, unit: Option<&str>) -> Result<Nanos, String> {
    let Some(unit) = unit else { return units::parse_duration(line) };
    let not_a_number = || Err(format!("expected a number in {unit}, as in the header, found {}", quoted(line)));
    cells::parse_duration_in(line, unit).unwrap_or_else(not_a_number)
}
