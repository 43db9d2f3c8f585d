//! Parses files of measured durations: a single column, one column of a table, or the output of `ping`. Either every value has a
//! unit, as in `12.5ms`, or a header such as `latency_ms` or the key `unit` states it.

use super::INCLUDED_BYTES_MAX;
use super::cells::latencies::{find_latencies, header_unit, names_latency, names_round_trips};
use super::cells::numbers::{self, NumberFormat, is_missing, starts_like_number, time_unit};
use super::cells::records::{Records, cell_at, is_json, summary_warning};
use super::cells::{self, Cell, ColumnChoice, Diagnostic, Repeated, SPACES, Shape, Sheet, ping};
use super::error::ParseResult;
use super::schema::latency::ROUND_TRIP;
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::plan::{ColumnUsage, DataContent, Direction, DurationRange, Reading};
use crate::units::{self, quoted};
use quorate_engine::latency::Distribution;
use quorate_engine::time::Nanos;

const EMPTY_SAMPLE: &str = "this sample is empty, and is skipped; write a value, or remove the row";

/// The cells of the samples in a file.
#[derive(Default)]
struct Samples<'a> {
    cells: Vec<Cell<'a>>,
    header: Option<Cell<'a>>,
    /// That of the header or the scenario.
    unit: Option<&'static str>,
    separator: Option<char>,
    columns: ColumnUsage,
    is_ping: bool,
}

/// The keys beside `file`.
struct Keys {
    column: Option<ColumnChoice>,
    unit: Option<&'static str>,
    /// `None`: as the file says.
    is_round_trip: Option<bool>,
    states_round_trip: bool,
    /// Whether the samples are the one-way latencies of links. A service, for example, may well take a round trip.
    is_of_links: bool,
}

/// Parses `{ file = … }` of an empirical distribution.
pub(super) fn parse_sample_file(options: &SpannedValue<'_>) -> ParseResult<Vec<Nanos>> {
    let parse_unit =
        |unit: &SpannedValue<'_>| time_unit(unit.text()?).map_or_else(|| unit.one_of(["ns", "us", "ms", "s", "m", "h"]), Ok);
    let keys = Keys {
        column: options.optional("column", ColumnChoice::parse)?,
        unit: options.optional("unit", parse_unit)?,
        is_round_trip: ROUND_TRIP.read(options)?,
        states_round_trip: options.states(ROUND_TRIP.key.name),
        is_of_links: options.path.starts_with("network."),
    };
    options.require("file")?.read_file(options, INCLUDED_BYTES_MAX, |sheet, warnings| read_samples(sheet, &keys, warnings))
}

/// Parses `round-trip`. `None` stands for "auto".
pub(super) fn parse_round_trip(value: &SpannedValue<'_>) -> ParseResult<Option<bool>> {
    match &value.node.content {
        Content::Boolean(flag) => Ok(Some(*flag)),
        Content::Text(text) if text == "auto" => Ok(None),
        _ => Err(value.problem(format!("expected true, false or \"auto\", found {}", value.describe()))),
    }
}

fn read_samples(sheet: Sheet<'_>, keys: &Keys, warnings: &mut Vec<Diagnostic>) -> Result<(Vec<Nanos>, Reading), Diagnostic> {
    let text = sheet.text;
    let parse = |samples: Result<_, Diagnostic>, warnings: &mut Vec<Diagnostic>| parse_values(samples?, keys, warnings);
    let table = || Records::of_table(sheet, "latency_ms");
    if keys.column.is_some() || is_json(text) {
        return parse(read_table(table()?, keys, warnings), warnings);
    }
    parse(read_column(sheet, keys, warnings), warnings).or_else(|mut error| {
        warnings.clear();
        if let Some(cells) = ping::read_round_trips(text, warnings) {
            return parse(Ok(Samples { cells, unit: Some("ms"), is_ping: true, ..Samples::default() }), warnings);
        }
        // Two numbers around a comma may also be one.
        let has_columns = |records: &Records<'_>| match records.columns().count() {
            0 | 1 => false,
            _ if records.separator == Some(SPACES) && records.sample().len() < records.columns().count() => false,
            2 => records.separator != Some(',') || records.first_row().iter().any(|cell| !starts_like_number(cell.text)),
            _ => true,
        };
        if text.get(error.span.clone()).and_then(|cell| cell.split_once(',')).is_some_and(|(_, rest)| rest.contains('.')) {
            error.message += "; if these are two columns, add column = 2";
        }
        let records = table().ok().filter(has_columns).ok_or(error);
        let samples = parse(records.and_then(|records| read_table(records, keys, warnings)), warnings);
        samples.map_err(|error| ping::unreadable_reply(text).unwrap_or(error))
    })
}

/// Reads a file with a single column, apart from an index without a name.
fn read_column<'a>(sheet: Sheet<'a>, keys: &Keys, warnings: &mut Vec<Diagnostic>) -> Result<Samples<'a>, Diagnostic> {
    let (mut samples, mut index_columns) = (Samples { unit: keys.unit, ..Samples::default() }, 0);
    let (mut missing, mut previous_end) = (Repeated::default(), 0);
    samples.separator = cells::for_each_row(sheet, Shape::Column, warnings, |row| {
        // A spreadsheet writes an empty cell of a single column as an empty line.
        let gap = std::mem::replace(&mut previous_end, row[row.len() - 1].span.end)..row[0].span.start;
        if let Some(offset) = empty_line(&sheet.text[gap.clone()]).filter(|_| samples.header.is_some()) {
            missing.add(|| Diagnostic::new(gap.start + offset..gap.start + offset, EMPTY_SAMPLE));
        }
        let values = if row.len() > index_columns { &row[index_columns..] } else { row };
        let mut filled_cells = values.iter().filter(|cell| !cell.text.is_empty());
        let cell = filled_cells.next().unwrap_or(&values[0]);
        if let Some(second) = filled_cells.next() {
            let advice = "add column = its name or number, or write one sample per line, with a decimal point, such as 12.5ms";
            return Err(second.diagnostic(format!("unexpected second column; {advice}")));
        }
        if is_missing(cell.text) {
            missing.add(|| cell.diagnostic(EMPTY_SAMPLE));
        } else if samples.header.is_none() && samples.cells.is_empty() && !starts_like_number(cell.text) {
            samples.set_header(cell)?;
            if samples.unit.is_none() && !names_latency(cell.text) || cell.text.starts_with(['<', '>']) && keys.unit.is_some() {
                let advice = "write 12.5ms, or the header latency_ms above plain numbers, or add unit = \"ms\"";
                return Err(
                    cell.diagnostic(format!("{} is neither a duration nor a header with a unit; {advice}", quoted(cell.text)))
                );
            }
            index_columns = cells::unnamed_columns(row);
        } else if samples.header.as_ref().is_none_or(|header| header.text != cell.text) {
            samples.add(cell)?;
        }
        Ok(())
    })?;
    if samples.header.is_none() && samples.cells.is_empty() {
        return Err(Diagnostic::new(0..0, "the file is empty; write one duration per line, such as 12.5ms"));
    }
    warnings.extend(missing.into_warning());
    if samples.separator.is_none() {
        warnings.extend(two_columns_warning(&samples.cells, samples.header.is_some()));
    }
    samples.columns.used.extend(samples.header.iter().map(|header| ("latency", header.text.to_string())));
    Ok(samples)
}

fn read_table<'a>(mut records: Records<'a>, keys: &Keys, warnings: &mut Vec<Diagnostic>) -> Result<Samples<'a>, Diagnostic> {
    records.has_header = matches!(keys.column, Some(ColumnChoice::Name(_))) || records.starts_with_names();
    let index = find_latencies(&records, keys.column.as_ref(), &[])?;
    let columns = records.usage(&[("latency", index)]);
    let mut samples = Samples { unit: keys.unit, separator: records.separator, columns, ..Samples::default() };
    if records.has_header {
        samples.set_header(&records.first_row()[index])?;
    }
    let (mut missing, mut summaries) = (Repeated::default(), Repeated::default());
    records.for_each(warnings, |row| {
        match (cell_at(row, index), summary_warning(row)) {
            (_, Some(warning)) => summaries.add(|| warning),
            (_, None) if index >= row.len() && row[row.len() - 1].text.starts_with('"') => {
                return Err(row[0].diagnostic("this row ends within quotes"));
            }
            (cell, _) if is_missing(cell.text) => missing.add(|| cell.diagnostic(EMPTY_SAMPLE)),
            (cell, _) if !starts_like_number(cell.text) => {
                let advice = "leave the cell empty if there is no value";
                return Err(cell.diagnostic(format!("expected a number, found {}; {advice}", quoted(cell.text))));
            }
            (cell, _) => samples.add(&cell)?,
        }
        Ok(())
    })?;
    warnings.extend([missing, summaries].into_iter().filter_map(Repeated::into_warning));
    Ok(samples)
}

impl<'a> Samples<'a> {
    fn set_header(&mut self, header: &Cell<'a>) -> Result<(), Diagnostic> {
        let unit = match header_unit(header.text) {
            Ok(unit) if unit.zip(self.unit).is_some_and(|(own, stated)| own != stated) => {
                Err(format!("{} contradicts unit; correct one of them", quoted(header.text)))
            }
            unit => unit,
        };
        self.unit = unit.map_err(|message| header.diagnostic(message))?.or(self.unit);
        self.header = Some(header.clone());
        Ok(())
    }

    fn add(&mut self, cell: &Cell<'a>) -> Result<(), Diagnostic> {
        if self.cells.len() == Distribution::SAMPLES_MAX {
            let maximum = Distribution::SAMPLES_MAX;
            return Err(cell.diagnostic(format!("too many samples; keep at most {maximum}, for example every tenth one")));
        }
        self.cells.push(cell.clone());
        Ok(())
    }

    /// How links use the samples. `None` if they are no latencies of links, and stay whole.
    fn direction(&self, keys: &Keys) -> Option<Direction> {
        let names_round_trips = self.header.as_ref().is_some_and(|header| names_round_trips(header.text) == Some(true));
        match keys.is_round_trip {
            Some(true) => Some(Direction::RoundTrip),
            _ if !keys.is_of_links => None,
            _ if !names_round_trips && !self.is_ping => Some(Direction::OneWay),
            // The output of ping has always been halved, unless the user said otherwise.
            Some(false) if keys.states_round_trip || names_round_trips => Some(Direction::RoundTripAsOneWay),
            _ => Some(Direction::RoundTrip),
        }
    }
}

fn parse_values(samples: Samples<'_>, keys: &Keys, warnings: &mut Vec<Diagnostic>) -> Result<(Vec<Nanos>, Reading), Diagnostic> {
    // `ping` groups no thousands.
    let format = if samples.is_ping {
        NumberFormat::default()
    } else {
        NumberFormat::detect(samples.cells.iter(), samples.separator, warnings)?
    };
    let direction = samples.direction(keys);
    let parse = |cell: &Cell<'_>| {
        let nanos = parse_sample(cell.text, samples.unit, &format).map_err(|message| cell.diagnostic(message))?;
        Ok(if direction == Some(Direction::RoundTrip) { nanos / 2 } else { nanos })
    };
    let values: Vec<Nanos> = samples.cells.iter().map(parse).collect::<Result<_, _>>()?;
    let range =
        DurationRange::of(values.clone()).ok_or_else(|| Diagnostic::new(0..0, "the file has no samples; write at least one"))?;
    let reading = Reading { rows: values.len(), columns: samples.columns, content: DataContent::Samples { direction, range } };
    Ok((values, reading))
}

/// Finds an empty line in the text between two rows. One that stands beside a comment is only layout.
fn empty_line(gap: &str) -> Option<usize> {
    let (first, last) = (gap.find('\n')?, gap.rfind('\n')?);
    (first < last && !gap[first..].contains('#')).then_some(first + 1)
}

/// Warns if every row has a comma that could also separate two columns: no header shows a single column, or the numbers before
/// the commas count the rows.
fn two_columns_warning(samples: &[Cell<'_>], has_header: bool) -> Option<Diagnostic> {
    let first = samples.first().filter(|_| samples.iter().all(|cell| cell.text.contains(',')))?;
    let is_indexed = samples.len() > 2 && numbers::is_counting(samples.iter().filter_map(|cell| cell.text.split(',').next()));
    let advice = if has_header { "remove the first" } else { "add column = 1 or 2" };
    let message = format!("{} is read as one number; if the file has two columns, {advice}", quoted(first.text));
    (is_indexed || !has_header).then(|| first.diagnostic(message))
}

/// Parses one sample. `unit` is that of plain numbers.
fn parse_sample(cell: &str, unit: Option<&str>, format: &NumberFormat) -> Result<Nanos, String> {
    let plain = format.normalize(cell);
    numbers::parse_duration_in(&plain, unit).unwrap_or_else(|| match unit {
        Some(unit) => Err(format!("expected a number in {unit}, found {}", quoted(cell))),
        None if numbers::expand_exponent(&plain).is_some() => {
            Err(format!("{} has no unit; add a key such as unit = \"ms\" beside \"file\", or write \"{cell}ms\"", quoted(cell)))
        }
        None => units::parse_duration(&plain),
    })
}
