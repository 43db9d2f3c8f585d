//! Parses files of measured durations: a single column, one column of a table, or the output of `ping`. Either every value has a
//! unit, as in `12.5ms`, or a header such as `latency_ms` or the key `unit` states it.

use super::INCLUDED_BYTES_MAX;
use super::cells::dates::parse_span;
use super::cells::latencies::{find_latencies, header_unit, names_latency, names_round_trips};
use super::cells::numbers::{self, NumberFormat, is_missing, starts_like_number, time_unit};
use super::cells::records::{Records, cell_at, is_json, summary_warning};
use super::cells::values::is_number;
use super::cells::{Cell, ColumnChoice, Diagnostic, Repeated, Sheet, joined, ping};
use super::error::ParseResult;
use super::schema::latency::ROUND_TRIP;
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::plan::{ColumnUsage, DataContent, Direction, DurationRange, Reading, Skipped};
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
    skipped: Skipped,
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
    let may_be_ping = keys.column.is_none() && !is_json(sheet.text);
    if let Some(cells) = may_be_ping.then(|| ping::read_round_trips(sheet.text, warnings)).flatten() {
        return parse_values(Samples { cells, unit: Some("ms"), is_ping: true, ..Samples::default() }, keys, warnings);
    }
    let advice = "write one duration per line, such as 12.5ms";
    let records = sheet.records(advice, warnings, &|records| has_samples(records, keys))?;
    let values = read_table(records, keys, warnings).and_then(|samples| parse_values(samples, keys, warnings));
    values.map_err(|error| ping::unreadable_reply(sheet.text).filter(|_| may_be_ping).unwrap_or(error))
}

/// Decides whether the table has a header, and returns the column of the samples.
fn find_column(records: &mut Records<'_>, keys: &Keys) -> Result<usize, Diagnostic> {
    let has_names = records.starts_with_names() && !records.first_row().iter().all(|cell| is_missing(cell.text));
    records.has_header = matches!(keys.column, Some(ColumnChoice::Name(_))) || has_names;
    match (&keys.column, &Vec::from_iter(records.columns())[..]) {
        (None, [only]) => Ok(*only),
        _ => find_latencies(records, keys.column.as_ref(), &[]),
    }
}

fn is_named(header: &str) -> bool {
    names_latency(header) || header_unit(header) != Ok(None)
}

/// Whether the table begins with a sample whose unit is known.
fn has_samples(records: &mut Records<'_>, keys: &Keys) -> bool {
    let Ok(index) = find_column(records, keys) else { return false };
    let first_row = joined(records.text(), records.first_row());
    // `12,5 ms` is one number, unless the scenario counts columns.
    if keys.column.is_none() && records.separator == Some(',') && is_number(first_row.text) {
        return false;
    }
    let Some(first) = records.first_values(index).find(|cell| !is_missing(cell.text)) else { return false };
    let has_own_unit = !numbers::split_unit(first.text).1.is_empty();
    let is_known = match records.has_header {
        true if records.needs_usual_names => is_named(records.header(index)) || keys.column.is_some(),
        true => is_named(records.header(index)) || keys.unit.is_some() || has_own_unit && records.columns().count() > 1,
        false => keys.unit.is_some() || has_own_unit,
    };
    is_known && is_number(first.text)
}

fn read_table<'a>(mut records: Records<'a>, keys: &Keys, warnings: &mut Vec<Diagnostic>) -> Result<Samples<'a>, Diagnostic> {
    let index = find_column(&mut records, keys)?;
    let is_single_column = records.columns().count() == 1;
    let columns =
        if is_single_column && !records.has_header { ColumnUsage::default() } else { records.usage(&[("latency", index)]) };
    let mut samples = Samples { unit: keys.unit, separator: records.separator, columns, ..Samples::default() };
    if records.has_header {
        let header = &records.first_row()[index];
        samples.set_header(header)?;
        let is_unknown = samples.unit.is_none() && !names_latency(header.text) && keys.column.is_none();
        if is_single_column && (is_unknown || header.text.starts_with(['<', '>'])) {
            let advice = "write 12.5ms, or the header latency_ms above plain numbers, or add unit = \"ms\"";
            return Err(
                header.diagnostic(format!("{} is neither a duration nor a header with a unit; {advice}", quoted(header.text)))
            );
        }
    }
    let (mut missing, mut summaries) = (Repeated::default(), Repeated::default());
    records.for_each(warnings, |row| {
        match (cell_at(row, index), summary_warning(row)) {
            (_, Some(warning)) => summaries.add(|| warning),
            (cell, _) if is_missing(cell.text) => missing.add(|| cell.diagnostic(EMPTY_SAMPLE)),
            (cell, _) if !starts_like_number(cell.text) && !is_single_column => {
                let advice = "leave the cell empty if there is no value";
                return Err(cell.diagnostic(format!("expected a number, found {}; {advice}", quoted(cell.text))));
            }
            (cell, _) => samples.add(&cell)?,
        }
        Ok(())
    })?;
    warnings.extend([missing, summaries].into_iter().filter_map(Repeated::into_warning));
    if records.separator.is_none() {
        warnings.extend(two_columns_warning(&samples.cells, records.has_header));
    }
    Ok(Samples { skipped: records.skipped(), ..samples })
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
    let content = DataContent::Samples { direction, range };
    let reading = Reading { rows: values.len(), columns: samples.columns, skipped: samples.skipped, content };
    Ok((values, reading))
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
    // pandas writes `0 days 00:00:00.012500`.
    if let Some(span) = cell.contains(" days ").then(|| parse_span(cell)).flatten() {
        return Ok(span);
    }
    let plain = format.normalize(cell);
    numbers::parse_duration_in(&plain, unit).unwrap_or_else(|| match unit {
        Some(unit) => Err(format!("expected a number in {unit}, found {}", quoted(cell))),
        None if numbers::expand_exponent(&plain).is_some() => {
            Err(format!("{} has no unit; add a key such as unit = \"ms\" beside \"file\", or write \"{cell}ms\"", quoted(cell)))
        }
        None => units::parse_duration(&plain),
    })
}
