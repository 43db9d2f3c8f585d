//! Reads the file of a latency matrix. Its first row and first column may name the regions. Its corner, such as `rtt ms`, or the
//! scenario's `figures` key states the kind and unit of the values. An empty cell or `-` marks a missing value.

use super::pairs::PairLayout;
use crate::plan::{ColumnUsage, Region, Skipped};
use crate::text::cells::latencies::{header_unit, names_round_trips};
use crate::text::cells::numbers::{self, NumberFormat, time_unit, words};
use crate::text::cells::records::{Records, is_json};
use crate::text::cells::values::{is_number, is_value};
use crate::text::cells::{self, Cell, ColumnChoice, Diagnostic, SPACES, Sheet, filled, refuse_error_value, trimmed};
use crate::text::regions::{REGIONS_MAX, is_region_per_node, normalize_region_name};
use crate::units::quoted;
use quorate_engine::time::Nanos;

/// The kind and unit of the values.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct ValueFormat {
    /// Whether the values are round-trip times. Each direction takes half.
    pub(super) is_round_trip: bool,
    unit: &'static str,
}

/// The content of a matrix file.
pub(super) struct Measurements {
    pub(super) regions: Vec<String>,
    /// The one-way latencies that were measured, indexed as `[sender][receiver]`.
    pub(super) one_way: Vec<Vec<Vec<Nanos>>>,
    pub(super) format: ValueFormat,
    pub(super) row_count: usize,
    /// `None` unless the file has a row for each pair.
    pub(super) pair_columns: Option<ColumnUsage>,
    pub(super) skipped: Skipped,
    /// A warning if a pair has several rows.
    pub(super) repeats: Option<Diagnostic>,
}

type Row<'a> = Vec<Cell<'a>>;

/// `figures` and `column` are the keys of the scenario, and `regions` are the scenario's regions.
pub(super) fn parse_measurements(
    sheet: Sheet<'_>,
    figures: Option<ValueFormat>,
    column: Option<&ColumnChoice>,
    regions: &[Region],
    warnings: &mut Vec<Diagnostic>,
) -> Result<Measurements, Diagnostic> {
    if is_json(sheet.text) {
        let message = "a matrix cannot be JSON; convert it to CSV with a row for each pair, and the header from,to,rtt_ms";
        return Err(Diagnostic::new(0..0, message));
    }
    let has_latencies = |records: &mut Records<'_>| match PairLayout::detect(records) {
        Some(pairs) => pairs.has_latencies(records, column),
        None => column.is_none() && starts_square(records, figures),
    };
    let records = sheet.records("start with a header such as rtt ms, eu, us", warnings, &has_latencies)?;
    let mut measurements = match (PairLayout::detect(&records), column) {
        (Some(pairs), _) => pairs.read(records, figures, column, warnings)?,
        (None, None) => {
            read_square(&records, figures, regions.len(), warnings).map_err(|error| suggest_pairs(&records, error))?
        }
        (None, Some(_)) => {
            let message =
                "\"column\" needs a file with a row for each pair; remove the key, or start with a header such as from,to,rtt_ms";
            return Err(Diagnostic::new(0..0, message));
        }
    };
    let Measurements { regions: labels, one_way, .. } = &mut measurements;
    match_punctuated_labels(labels, regions);
    let names_regions = regions.iter().all(|region| labels.iter().any(|label| region.matches(label)));
    let is_by_position = is_region_per_node(regions) || numbers::is_counting(labels.iter().map(String::as_str));
    let has_implied_regions = !regions.is_empty() && is_region_per_node(regions);
    if (figures.is_some() || has_implied_regions) && !names_regions && is_by_position {
        if one_way.len() != regions.len() {
            let message =
                format!("expected {} rows, one for each region of the scenario, found {}", regions.len(), one_way.len());
            let advice = is_region_per_node(regions)
                .then(|| format!("; each place is a node, so write nodes = {}, or add [regions]", one_way.len()));
            return Err(Diagnostic::new(0..0, message + &advice.unwrap_or_default()));
        }
        *labels = regions.iter().map(|region| region.name.clone()).collect();
    }
    Ok(measurements)
}

/// Whether the second row has latencies after at most one label, and the first row is as wide.
fn starts_square(records: &Records<'_>, figures: Option<ValueFormat>) -> bool {
    let (first, second) = (records.first_row(), records.sample());
    let is_latency = |cell: &Cell<'_>| is_number(cell.text) || numbers::is_missing(cell.text);
    let first_latency = second.iter().rposition(|cell| !is_latency(cell)).map_or(0, |label| label + 1);
    let has_latencies = first_latency < second.len() && first_latency <= cells::unnamed_columns(second) + 1;
    if first.iter().all(is_latency) {
        return figures.is_some() && has_latencies && (second.len() > 1 || records.first_rows().len() == 1);
    }
    // R writes no corner, and spaces split `rtt ms`.
    let width_min = trimmed(second).len() - first_latency.min(1);
    let width_max = second.len() + usize::from(first_latency > 0 && records.separator == Some(SPACES));
    let is_as_wide = (width_min..=width_max).contains(&trimmed(first).len()) || first.len() == second.len();
    let is_title =
        filled(first).count() == 1 && second.len() > 2 || first.iter().any(|cell| is_value(cell.text) && !is_latency(cell));
    has_latencies && second.len() > 1 && is_as_wide && !is_title
}

/// Rows of three cells that begin with two addresses are rather pairs than a square.
fn suggest_pairs(records: &Records<'_>, mut error: Diagnostic) -> Diagnostic {
    let is_place = |cell: &Cell<'_>| !numbers::is_missing(cell.text) && cell.text.matches(['.', ':']).count() > 1;
    let is_pair = |row: &Row<'_>| row.len() == 3 && row[..2].iter().all(is_place);
    if records.first_rows().iter().take(2).all(is_pair) {
        error.message += "; if each row is a pair of places, add the header from, to, rtt_ms";
    }
    error
}

fn read_square(
    records: &Records<'_>,
    figures: Option<ValueFormat>,
    region_count: usize,
    warnings: &mut Vec<Diagnostic>,
) -> Result<Measurements, Diagnostic> {
    let rows = read_rows(records, warnings)?;
    let (first_row, other_rows) = rows.split_first().expect("a table has a row");
    let header = trimmed(first_row);
    let (format, table) = match figures {
        None => (parse_corner(&header[0])?, Table::with_row_labels(&header[1..], other_rows)?),
        Some(format) => (format, Table::detect(&rows, format, region_count)?),
    };
    let numbers = NumberFormat::detect(table.rows.iter().copied().flatten(), records.separator, warnings)?;
    let parse_row = |row: &&[Cell<'_>]| row.iter().map(|cell| format.parse_value(cell, &numbers).map(Vec::from_iter)).collect();
    let one_way: Vec<_> = table.rows.iter().map(parse_row).collect::<Result<_, _>>()?;
    let (regions, skipped) = (table.labels, records.skipped());
    Ok(Measurements { regions, row_count: one_way.len(), one_way, format, pair_columns: None, skipped, repeats: None })
}

fn read_rows<'a>(records: &Records<'a>, warnings: &mut Vec<Diagnostic>) -> Result<Vec<Row<'a>>, Diagnostic> {
    let mut rows: Vec<Row<'a>> = Vec::new();
    records.for_each_row(warnings, |row| {
        // Labels add a row and a column.
        if rows.len() > REGIONS_MAX || trimmed(row).len() > REGIONS_MAX + 1 {
            return Err(row[0].diagnostic(format!("too many regions; keep at most {REGIONS_MAX} rows and columns of values")));
        }
        row.iter().try_for_each(refuse_error_value)?;
        rows.push(row[..row.len().min(REGIONS_MAX + 1)].to_vec());
        Ok(())
    })?;
    let margin = rows.iter().map(|row| cells::unnamed_columns(row)).min().unwrap_or(0);
    // Without labels, an empty first column holds missing values.
    if rows.last().is_some_and(|row| is_name(&row[margin])) {
        rows.iter_mut().for_each(|row| drop(row.drain(..margin)));
    }
    // If spaces separate the cells, they also split `rtt ms`.
    if let Some(header) = rows.first_mut().filter(|header| records.separator == Some(SPACES) && header.len() > 2) {
        let corner = cells::joined(records.text(), &header[..2]);
        if ValueFormat::parse(header[0].text).is_err() && ValueFormat::parse(corner.text).is_ok() {
            header.splice(..2, [corner]);
        }
    }
    Ok(rows)
}

fn parse_corner(corner: &Cell<'_>) -> Result<ValueFormat, Diagnostic> {
    if corner.text.is_empty() {
        let message = "the kind and unit of the values are missing; write \"rtt ms\" or \"one-way ms\" into this empty cell, or \
                       add figures = \"rtt ms\" to the scenario";
        return Err(corner.diagnostic(message));
    }
    let has_no_header = numbers::starts_with_digit(corner.text);
    let alternative = if has_no_header { ", or add figures = \"rtt ms\" to the scenario if the file has no header" } else { "" };
    ValueFormat::of_header(corner.text).map_err(|message| corner.diagnostic(message + alternative))
}

pub(super) fn is_name(cell: &Cell<'_>) -> bool {
    let (number, unit) = numbers::split_unit(cell.text);
    let is_value = numbers::starts_with_digit(number) && (unit.is_empty() || time_unit(unit).is_some());
    cell.text.contains(char::is_alphabetic) && !is_value && !["nan", "na", "n/a"].contains(&&*cell.text.to_lowercase())
}

/// A square of values, with the rows in the order of the columns.
struct Table<'r, 'a> {
    /// The normalised names of the columns. Empty if the file has only values.
    labels: Vec<String>,
    rows: Vec<&'r [Cell<'a>]>,
}

impl<'r, 'a> Table<'r, 'a> {
    /// Finds out which labels a file has whose format the scenario states.
    fn detect(rows: &'r [Row<'a>], format: ValueFormat, region_count: usize) -> Result<Table<'r, 'a>, Diagnostic> {
        let (header, body) = (trimmed(&rows[0]), &rows[1..]);
        let (corner, names) = (&header[0], &header[1..]);
        let is_counting = |cells: &[Cell<'_>]| numbers::is_counting(cells.iter().map(|cell| cell.text));
        let has_names = !names.is_empty() && names.iter().all(is_name);
        // A row of numbers is a header only if more than its content speaks for that.
        let has_extra_row = body.len() == region_count;
        let has_numbered_rows = || body.iter().map(|row| row[0].text).eq(names.iter().map(|cell| cell.text));
        if header.len() == body.len() && (has_names && is_name(corner) || has_extra_row && is_counting(header)) {
            // R writes no corner, and pandas writes no first column with `index=False`.
            return match is_name(&body[0][0]) {
                true => Table::with_row_labels(header, body),
                false => Table::in_order(parse_labels(header)?, body, 0),
            };
        }
        let has_filled_diagonal = body.first().and_then(|row| row.get(1)).is_some_and(|cell| !cell.text.is_empty());
        let has_corner = is_name(corner) || corner.text.is_empty() && (has_extra_row || has_filled_diagonal);
        if has_names || has_corner && is_counting(names) && has_numbered_rows() {
            format.check_corner(corner)?;
            return Table::with_row_labels(names, body);
        }
        match rows.iter().all(|row| is_name(&row[0])) {
            true => Table::in_order(parse_labels(rows.iter().map(|row| &row[0]))?, rows, 1),
            false => Table::in_order(Vec::new(), rows, 0),
        }
    }

    /// Takes the rows as they come. Their values begin at the column `first`.
    fn in_order(labels: Vec<String>, rows: &'r [Row<'a>], first: usize) -> Result<Table<'r, 'a>, Diagnostic> {
        let rows = rows.iter().map(|row| values(row, first, rows.len(), "as many as there are rows"));
        Ok(Table { labels, rows: rows.collect::<Result<_, _>>()? })
    }

    /// Orders the rows by the labels in their first cells.
    fn with_row_labels(header: &[Cell<'a>], rows: &'r [Row<'a>]) -> Result<Table<'r, 'a>, Diagnostic> {
        let labels = parse_labels(header)?;
        let mut ordered = vec![None; labels.len()];
        for row in rows {
            let (name, label) = (&row[0], normalize_region_name(row[0].text));
            let Some(index) = labels.iter().position(|other| *other == label) else {
                return Err(name.diagnostic(format!(
                    "unknown region {}; the header lists {}",
                    quoted(name.text),
                    labels.join(", ")
                )));
            };
            if ordered[index].replace(values(row, 1, labels.len(), "one for each region in the header")?).is_some() {
                return Err(name.diagnostic(format!("duplicate row {}; remove one", quoted(name.text))));
            }
        }
        if let Some(missing_row) = ordered.iter().position(Option::is_none) {
            let message = format!("missing row {}; add it, with empty cells for unknown values", quoted(&labels[missing_row]));
            return Err(Diagnostic::new(0..0, message));
        }
        Ok(Table { labels, rows: ordered.into_iter().flatten().collect() })
    }
}

/// Returns the `count` cells from the column `first` on. Fails if the row has fewer, or more that are not empty.
fn values<'r, 'a>(row: &'r [Cell<'a>], first: usize, count: usize, reason: &str) -> Result<&'r [Cell<'a>], Diagnostic> {
    let found = row.len().min(trimmed(row).len().max(first + count)) - first;
    if found != count {
        return Err(row[0].diagnostic(format!("expected {count} values, {reason}, found {found}")));
    }
    Ok(&row[first..first + count])
}

fn parse_labels<'c, 'a: 'c>(cells: impl IntoIterator<Item = &'c Cell<'a>>) -> Result<Vec<String>, Diagnostic> {
    let mut labels: Vec<String> = Vec::new();
    for cell in cells {
        let name = normalize_region_name(cell.text);
        if labels.contains(&name) {
            return Err(cell.diagnostic(format!("duplicate region {}; remove one", quoted(cell.text))));
        }
        labels.push(name);
    }
    Ok(labels)
}

/// Renames a label such as `n.-california` to the scenario's `n-california`, because a scenario cannot write the punctuation.
fn match_punctuated_labels(labels: &mut [String], regions: &[Region]) {
    for index in 0..labels.len() {
        let plain = words(&labels[index]).collect::<Vec<_>>().join("-");
        let is_missing = |region: &Region| region.matches(&plain) && !labels.iter().any(|label| region.matches(label));
        if !labels[index].contains('/') && regions.iter().any(is_missing) {
            labels[index] = plain;
        }
    }
}

impl ValueFormat {
    /// Parses a text such as `rtt ms` or `One-way latency (µs)`.
    pub(super) fn parse(text: &str) -> Result<ValueFormat, String> {
        let lowercase = text.to_lowercase();
        let words: Vec<&str> =
            words(&lowercase).filter(|word| !["in", "latency", "delay", "time"].contains(word)).take(4).collect();
        let format = |is_round_trip, unit| Some(ValueFormat { is_round_trip, unit: time_unit(unit)? });
        let format = match words[..] {
            ["rtt", unit] | ["round", "trip", unit] => format(true, unit),
            ["one", "way", unit] => format(false, unit),
            _ => None,
        };
        format.ok_or_else(|| {
            format!("cannot read {} as the kind and unit of the values; write \"rtt ms\" or \"one-way ms\"", quoted(text))
        })
    }

    /// Like [`ValueFormat::parse`], but a header may have further words, as in `avg_rtt_ms`.
    pub(super) fn of_header(text: &str) -> Result<ValueFormat, String> {
        let stated = || Some(ValueFormat { is_round_trip: names_round_trips(text)?, unit: header_unit(text).ok()?? });
        ValueFormat::parse(text).or_else(|message| stated().ok_or(message))
    }

    /// Fails if the corner of the file names another kind or unit than the scenario.
    pub(super) fn check_corner(self, corner: &Cell<'_>) -> Result<(), Diagnostic> {
        let contradicts = |word: &str| match word {
            "rtt" | "trip" => !self.is_round_trip,
            "way" | "oneway" => self.is_round_trip,
            "m" | "min" | "minutes" => true,
            _ => time_unit(word).is_some_and(|unit| unit != self.unit),
        };
        if !words(&corner.text.to_lowercase()).any(contradicts) {
            return Ok(());
        }
        let (kind, unit) = (if self.is_round_trip { "rtt" } else { "one-way" }, self.unit);
        Err(corner.diagnostic(format!("{} contradicts figures = \"{kind} {unit}\"; correct one of them", quoted(corner.text))))
    }

    /// Returns the one-way latency, or `None` for a missing value. The cell may state its own unit, as in `0.9 ms`.
    pub(super) fn parse_value(self, cell: &Cell<'_>, format: &NumberFormat) -> Result<Option<Nanos>, Diagnostic> {
        if numbers::is_missing(cell.text) {
            return Ok(None);
        }
        match numbers::parse_duration_in(&format.normalize(cell.text), Some(self.unit)) {
            Some(Ok(nanos)) => Ok(Some(if self.is_round_trip { nanos / 2 } else { nanos })),
            _ => Err(cell.diagnostic(format!(
                "expected a number in {}, found {}; leave the cell empty if there is no value",
                self.unit,
                quoted(cell.text)
            ))),
        }
    }
}
