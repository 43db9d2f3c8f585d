//! Parses `[network.matrix]`, the latencies between regions, given inline or in a CSV file. The file's header states the kind
//! and unit of the values, followed by the regions: `rtt ms, eu, us`. Every other row starts with its region. If the file has no
//! header, the scenario's `figures` key states the kind and unit. An empty cell or `-` marks a missing value.

use super::cells::{self, Cell};
use super::error::ParseResult;
use super::files::IncludedFile;
use super::latency::parse_latency;
use super::nodes::Cluster;
use super::regions::normalize_region_name;
use super::spanned_value::SpannedValue;
use crate::plan::Matrix;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;

/// Marks a missing value.
const NO_VALUE: &str = "-";

/// Parses the matrix. A missing value is copied from the opposite direction.
pub(crate) fn parse_matrix(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<Matrix> {
    let tail_ratio = value.optional("tail", parse_tail_ratio)?;
    let (matrix, source) = match value.get("file") {
        Some(file) => (parse_file(value, &file.included()?, tail_ratio, cluster)?, file),
        None => (parse_inline(value, tail_ratio)?, value.require("regions")?),
    };
    check_coverage(&source, &matrix, cluster)?;
    Ok(matrix)
}

/// Parses a matrix that is written in the scenario. `tail_ratio` is the ratio of the 99th percentile to the median.
fn parse_inline(value: &SpannedValue<'_>, tail_ratio: Option<f64>) -> ParseResult<Matrix> {
    let names = parse_region_names(&value.require("regions")?)?;
    let (rows, is_round_trip) = match (value.get("one-way"), value.get("rtt")) {
        (Some(rows), None) => (rows, false),
        (None, Some(rows)) => (rows, true),
        _ => return Err(value.problem("needs either one-way = [[…]] or rtt = [[…]]")),
    };
    let mut one_way = Vec::new();
    for row in require_square(&rows, names.len())? {
        let cells = row.into_iter().map(|cell| parse_cell_latency(&cell, is_round_trip, tail_ratio));
        one_way.push(cells.collect::<Result<Vec<_>, _>>()?);
    }
    Ok(Matrix { regions: names, one_way: fill_from_reverse_direction(one_way) })
}

/// Fails unless every node is in a region and the matrix covers every region. The matrix may list additional regions.
fn check_coverage(value: &SpannedValue<'_>, matrix: &Matrix, cluster: &Cluster<'_>) -> ParseResult<()> {
    let regions = cluster.regions;
    if regions.is_empty() {
        return Err(value.problem("a matrix needs regions; add [regions]"));
    }
    let in_regions = NodeSet::from_ranges(regions.iter().flat_map(|region| region.nodes.ranges()).copied());
    let unassigned = cluster.all_nodes().without(&in_regions);
    if !unassigned.is_empty() {
        return Err(value.problem(format!("no region contains the nodes {unassigned}; add them under [regions]")));
    }
    let Some(missing) = regions.iter().find(|region| !matrix.regions.iter().any(|name| region.matches(name))) else {
        return Ok(());
    };
    let suggestion = did_you_mean(&missing.name, matrix.regions.iter().map(String::as_str));
    let problem = value.problem(format!("missing region {}{suggestion}", quoted(&missing.name)));
    Err(problem.with_names("regions in the matrix", &matrix.regions))
}

/// Parses the matrix from a CSV file. Rejects inline keys that would duplicate the file's content.
fn parse_file(
    value: &SpannedValue<'_>,
    file: &IncludedFile<'_>,
    tail_ratio: Option<f64>,
    cluster: &Cluster<'_>,
) -> ParseResult<Matrix> {
    if let Some(redundant_value) = ["regions", "one-way", "rtt"].iter().find_map(|key| value.get(key)) {
        return Err(redundant_value.problem("the file already provides this; remove either this key or \"file\""));
    }
    let text = file.text()?;
    // Detect the separator once, from the first line: later lines may contain decimal commas.
    let separator = detect_separator(text);
    let rows = cells::parse_rows(text, |_| separator).map_err(|(span, message)| file.problem(span, message))?;
    if let Some(format_value) = value.get("figures") {
        let format = ValueFormat::parse(format_value.text()?, separator).map_err(|message| format_value.problem(message))?;
        return parse_file_without_header(file, &rows, &format, tail_ratio, cluster);
    }
    let Some((header, rows)) = rows.split_first() else {
        return Err(file.problem(0..0, "the file is empty; start with a header such as rtt ms, eu, us"));
    };
    let format = ValueFormat::parse(header[0].text, separator).map_err(|message| {
        let has_no_header = header[0].text.starts_with(|c: char| c.is_ascii_digit());
        let alternative =
            if has_no_header { ", or add figures = \"rtt ms\" to the scenario if the file has no header" } else { "" };
        file.problem(header[0].span.clone(), message + alternative)
    })?;
    let column_count = trimmed_length(header);
    let regions = parse_header_regions(file, &header[1..column_count])?;
    let mut one_way = vec![None; regions.len()];
    for row in rows {
        let name = &row[0];
        let Some(index) = regions.iter().position(|region| *region == normalize_region_name(name.text)) else {
            let message = format!("unknown region {}; the header lists {}", quoted(name.text), regions.join(", "));
            return Err(file.problem(name.span.clone(), message));
        };
        if row.len() < column_count || trimmed_length(row) > column_count {
            let value_count = row.len().min(trimmed_length(row).max(column_count)) - 1;
            let message = format!("expected {} values, one for each region in the header, found {value_count}", regions.len());
            return Err(file.problem(name.span.clone(), message));
        }
        if one_way[index].replace(format.parse_row(file, &row[1..column_count], tail_ratio)?).is_some() {
            return Err(file.problem(name.span.clone(), format!("duplicate row {}; remove one", quoted(name.text))));
        }
    }
    if let Some(missing_row) = one_way.iter().position(Option::is_none) {
        let message = format!("missing row {}; add it, with empty cells for unknown values", quoted(&regions[missing_row]));
        return Err(file.problem(0..0, message));
    }
    let one_way = one_way.into_iter().flatten().collect();
    Ok(Matrix { regions, one_way: fill_from_reverse_direction(one_way) })
}

fn parse_header_regions(file: &IncludedFile<'_>, cells: &[Cell<'_>]) -> ParseResult<Vec<String>> {
    let mut regions: Vec<String> = Vec::new();
    for cell in cells {
        let name = normalize_region_name(cell.text);
        if regions.contains(&name) {
            return Err(file.problem(cell.span.clone(), format!("duplicate region {}; remove one", quoted(cell.text))));
        }
        regions.push(name);
    }
    Ok(regions)
}

/// Parses a file that contains only values. Its rows and columns correspond to the scenario's regions, in order.
fn parse_file_without_header(
    file: &IncludedFile<'_>,
    rows: &[Vec<Cell<'_>>],
    format: &ValueFormat,
    tail_ratio: Option<f64>,
    cluster: &Cluster<'_>,
) -> ParseResult<Matrix> {
    let regions: Vec<String> = cluster.regions.iter().map(|region| region.name.clone()).collect();
    let mut one_way = Vec::new();
    for row in rows {
        if row.len() < rows.len() || trimmed_length(row) > rows.len() {
            let message = format!("expected {} values, as many as there are rows, found {}", rows.len(), row.len());
            return Err(file.problem(row[0].span.clone(), message));
        }
        one_way.push(format.parse_row(file, &row[..rows.len()], tail_ratio)?);
    }
    if one_way.len() != regions.len() {
        let message = format!("expected {} rows, one for each region of the scenario, found {}", regions.len(), rows.len());
        return Err(file.problem(0..0, message));
    }
    Ok(Matrix { regions, one_way: fill_from_reverse_direction(one_way) })
}

/// Returns the length of a row, ignoring the trailing empty cells that spreadsheets add.
fn trimmed_length(row: &[Cell<'_>]) -> usize {
    1 + row.iter().rposition(|cell| !cell.text.is_empty()).unwrap_or(0)
}

/// Infers the cell separator from the first line that is neither blank nor a comment. `None` means whitespace.
fn detect_separator(text: &str) -> Option<char> {
    let first_line = text.lines().find(|line| !line.trim().is_empty() && !line.trim_start().starts_with('#')).unwrap_or_default();
    // Semicolons and tabs take precedence, because commas may be decimal commas. A tab after a comma is only alignment.
    let is_separator = |c: &char| first_line.contains(*c) && !(*c == '\t' && first_line.contains(",\t"));
    let separator = [';', '\t', ','].into_iter().find(is_separator);
    // Split at whitespace only if the line starts with a number, because a header may contain spaces within a cell.
    separator.or((!first_line.starts_with(|c: char| c.is_ascii_digit())).then_some(','))
}

/// The kind, unit and number format of the values in a CSV matrix.
struct ValueFormat {
    /// Whether the values are round-trip times. Each direction takes half.
    is_round_trip: bool,
    unit: &'static str,
    /// Whether a comma in a cell is a decimal point.
    has_decimal_comma: bool,
}

impl ValueFormat {
    /// Parses the first cell of the header, such as `rtt ms`.
    fn parse(header: &str, separator: Option<char>) -> Result<ValueFormat, String> {
        let lowercase = header.to_lowercase();
        let (kind, unit) = lowercase.split_once([' ', '_']).unwrap_or((&lowercase, ""));
        let unit = cells::CELL_UNITS.into_iter().find(|known| *known == unit.trim_matches([' ', '(', ')', '[', ']']));
        match (kind, unit) {
            ("rtt" | "one-way", Some(unit)) => {
                Ok(ValueFormat { is_round_trip: kind == "rtt", unit, has_decimal_comma: separator != Some(',') })
            }
            _ => Err(format!(
                "cannot read {} as the kind and unit of the values; write \"rtt ms\" or \"one-way ms\"",
                quoted(header)
            )),
        }
    }

    fn parse_row(
        &self,
        file: &IncludedFile<'_>,
        cells: &[Cell<'_>],
        tail_ratio: Option<f64>,
    ) -> ParseResult<Vec<Option<Distribution>>> {
        let parse_cell =
            |cell: &Cell<'_>| self.parse_value(cell.text, tail_ratio).map_err(|message| file.problem(cell.span.clone(), message));
        cells.iter().map(parse_cell).collect()
    }

    /// Parses a cell, which may state its own unit, as in `0.9 ms`. Returns `None` for a missing value.
    fn parse_value(&self, cell: &str, tail_ratio: Option<f64>) -> Result<Option<Distribution>, String> {
        if cell.is_empty() || cell == NO_VALUE {
            return Ok(None);
        }
        let cell = if self.has_decimal_comma { cell.replace(',', ".") } else { cell.to_string() };
        let nanos = cells::parse_duration_in(&cell, self.unit).and_then(Result::ok);
        let nanos = nanos.ok_or_else(|| {
            format!("expected a number in {1}, found {0}; leave the cell empty if there is no value", quoted(&cell), self.unit)
        })?;
        Ok(Some(measured_latency(if self.is_round_trip { nanos / 2 } else { nanos }, tail_ratio)))
    }
}

/// Fills each missing value with the latency of the reverse direction.
fn fill_from_reverse_direction(cells: Vec<Vec<Option<Distribution>>>) -> Vec<Vec<Option<Distribution>>> {
    let indices = 0..cells.len();
    let cell = |from: usize, to: usize| cells[from][to].clone().or_else(|| cells[to][from].clone());
    indices.clone().map(|from| indices.clone().map(|to| cell(from, to)).collect()).collect()
}

fn parse_region_names(value: &SpannedValue<'_>) -> ParseResult<Vec<String>> {
    let items = value.list().ok_or_else(|| value.problem("expected a list of regions, such as [\"eu\", \"us\"]"))?;
    let mut names: Vec<String> = Vec::new();
    for item in &items {
        let name = normalize_region_name(item.text()?);
        if names.contains(&name) {
            return Err(item.problem(format!("duplicate region {}; remove one", quoted(&name))));
        }
        names.push(name);
    }
    Ok(names)
}

/// Parses the ratio of the 99th percentile to the median.
fn parse_tail_ratio(value: &SpannedValue<'_>) -> ParseResult<f64> {
    match value.number()? {
        ratio if (1.0..=1e3).contains(&ratio) => Ok(ratio),
        _ => Err(value.problem(format!(
            "{} is out of range; write the ratio of the 99th percentile to the median, from 1 to 1000",
            value.describe()
        ))),
    }
}

/// Returns the cells row by row. Fails unless the value is a `size` × `size` matrix.
fn require_square<'a>(value: &SpannedValue<'a>, size: usize) -> ParseResult<Vec<Vec<SpannedValue<'a>>>> {
    let rows = value.list().unwrap_or_default();
    if rows.len() != size {
        return Err(value.problem(format!("expected {size} rows, one for each region, found {}", rows.len())));
    }
    let mut cells = Vec::new();
    for row in rows {
        match row.list() {
            Some(list) if list.len() == size => cells.push(list),
            list => {
                let cell_count = list.map_or(0, |list| list.len());
                return Err(row.problem(format!("expected {size} latencies, one for each region, found {cell_count}")));
            }
        }
    }
    Ok(cells)
}

/// Parses a cell of an inline matrix. Returns `None` for a missing value.
fn parse_cell_latency(
    cell: &SpannedValue<'_>,
    is_round_trip: bool,
    tail_ratio: Option<f64>,
) -> ParseResult<Option<Distribution>> {
    if matches!(&cell.node.content, super::tree::Content::Text(text) if text == NO_VALUE) {
        return Ok(None);
    }
    if is_round_trip || !cell.is_table() {
        let nanos = cell.duration()?;
        return Ok(Some(measured_latency(if is_round_trip { nanos / 2 } else { nanos }, tail_ratio)));
    }
    match tail_ratio {
        Some(_) => Err(cell.problem("\"tail\" applies to plain durations only; write a duration, or remove \"tail\"")),
        None => parse_latency(cell).map(Some),
    }
}

/// Converts a measurement to a constant latency or, given a `tail_ratio`, to a lognormal latency with that median.
fn measured_latency(ns: u64, tail_ratio: Option<f64>) -> Distribution {
    match tail_ratio {
        Some(tail_ratio) if ns > 0 => {
            Distribution::Lognormal { median_ns: ns, p99_ns: ((ns as f64 * tail_ratio) as u64).max(ns) }
        }
        _ => Distribution::Constant { ns },
    }
}
