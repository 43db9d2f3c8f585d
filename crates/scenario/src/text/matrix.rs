//! Parses `[network.matrix]`, the latencies between regions, given inline, in a file, or by the name of a built-in matrix.

mod built_in;
mod file;
mod missing;
mod pairs;

use super::INCLUDED_BYTES_MAX;
use super::cells::ColumnChoice;
use super::cells::source::FORM_KEYS;
use super::error::ParseResult;
use super::latency::parse_latency;
use super::nodes::Cluster;
use super::regions::{REGIONS_MAX, is_region_name, normalize_region_name};
use super::spanned_value::SpannedValue;
use crate::plan::{DataContent, Direction, DurationRange, Matrix, Reading};
use crate::suggest::{did_you_mean, nearest};
use crate::units::quoted;
pub use built_in::BuiltInMatrix;
use file::{Measurements, ValueFormat, parse_measurements};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;

/// Marks a missing value.
const NO_VALUE: &str = "-";

/// The value of `repeats` that keeps all rows of a pair.
const SAMPLES: &str = "samples";

/// Parses the matrix. A missing value is copied from the opposite direction. `has_fallback` says whether `[network]` has a `latency`.
pub(crate) fn parse_matrix(value: &SpannedValue<'_>, cluster: &Cluster<'_>, has_fallback: bool) -> ParseResult<Matrix> {
    let tail_ratio = value.optional("tail", parse_tail_ratio)?;
    if let Some(key) =
        ["column", "repeats"].into_iter().chain(FORM_KEYS).find_map(|key| value.get(key)).filter(|_| value.get("file").is_none())
    {
        return Err(key.problem("has no effect without \"file\"; remove this key"));
    }
    let mut has_pair_rows = false;
    let (matrix, source) = match (value.get("name"), value.get("file")) {
        (Some(name), _) => (parse_built_in(value, &name, tail_ratio)?, name),
        (None, Some(file)) => {
            let repeats = value.optional("repeats", |repeats| repeats.one_of(["median", SAMPLES]))?;
            if repeats == Some(SAMPLES) && tail_ratio.is_some() {
                return Err(
                    value.problem_at("tail", "samples have their own tail; remove this key, or write repeats = \"median\"")
                );
            }
            let measurements = parse_file(value, &file, repeats, cluster)?;
            has_pair_rows = measurements.pair_columns.is_some();
            (to_matrix(measurements, tail_ratio, repeats == Some(SAMPLES)), file)
        }
        (None, None) => (parse_inline(value, tail_ratio)?, value.require("regions")?),
    };
    check_coverage(&source, &matrix, cluster)?;
    // A built-in matrix lacks at most the latency within a region, which the scenario could not add to it.
    if !has_fallback && value.get("name").is_none() {
        missing::check_pairs(value, &matrix, cluster)?;
    } else if has_pair_rows {
        missing::warn_of_missing_rows(&source, &matrix, cluster);
    }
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
    let names = || matrix.regions.iter().map(String::as_str);
    let suggestion = match nearest(&missing.name, names()).or_else(|| names().find(|name| !is_region_name(name))) {
        Some(name) if !is_region_name(name) => format!("; if it is {}, rename that in the matrix", quoted(name)),
        _ => did_you_mean(&missing.name, names()),
    };
    let problem = value.problem(format!("missing region {}{suggestion}", quoted(&missing.name)));
    Err(problem.with_names("regions in the matrix", &matrix.regions))
}

/// Parses the matrix from a CSV file. Rejects inline keys that would duplicate the file's content.
fn parse_file(
    value: &SpannedValue<'_>,
    file: &SpannedValue<'_>,
    repeats: Option<&'static str>,
    cluster: &Cluster<'_>,
) -> ParseResult<Measurements> {
    if let Some(redundant_value) = ["regions", "one-way", "rtt"].iter().find_map(|key| value.get(key)) {
        return Err(redundant_value.problem("the file already provides this; remove either this key or \"file\""));
    }
    let figures =
        value.optional("figures", |figures| ValueFormat::parse(figures.text()?).map_err(|message| figures.problem(message)))?;
    let column = value.optional("column", ColumnChoice::parse)?;
    file.read_file(value, INCLUDED_BYTES_MAX, |sheet, warnings| {
        let measurements = parse_measurements(sheet, figures, column.as_ref(), cluster.regions, warnings)?;
        warnings.extend(measurements.repeats.clone().filter(|_| repeats.is_none()));
        let reading = summarize(&measurements, repeats.unwrap_or("median"));
        Ok((measurements, reading))
    })
}

fn summarize(measurements: &Measurements, repeats: &'static str) -> Reading {
    let cells = measurements.one_way.iter().flatten();
    let values =
        if repeats == SAMPLES { cells.flatten().copied().collect() } else { cells.filter_map(|cell| median(cell)).collect() };
    let content = DataContent::Matrix {
        regions: measurements.regions.len(),
        direction: if measurements.format.is_round_trip { Direction::RoundTrip } else { Direction::OneWay },
        range: DurationRange::of(values),
        repeats: measurements.repeats.as_ref().map(|_| repeats),
    };
    let columns = measurements.pair_columns.clone().unwrap_or_default();
    Reading { rows: measurements.row_count, columns, skipped: measurements.skipped.clone(), content }
}

fn median(values: &[u64]) -> Option<u64> {
    DurationRange::of(values.to_vec()).map(|range| range.median)
}

fn parse_built_in(value: &SpannedValue<'_>, name: &SpannedValue<'_>, tail_ratio: Option<f64>) -> ParseResult<Matrix> {
    if let Some(regions) = value.get("regions") {
        return Err(regions.problem("to choose among the regions of a built-in matrix, move this key to the top level"));
    }
    if let Some(redundant_value) = ["file", "figures", "one-way", "rtt"].iter().find_map(|key| value.get(key)) {
        return Err(redundant_value.problem("the built-in matrix has its own values; remove either this key or \"name\""));
    }
    Ok(to_matrix(BuiltInMatrix::parse(name)?.measurements(), tail_ratio, false))
}

fn to_matrix(measurements: Measurements, tail_ratio: Option<f64>, keeps_samples: bool) -> Matrix {
    let to_latency = |values: Vec<u64>| match values.len() {
        2.. if keeps_samples => Some(Distribution::empirical(values)),
        _ => median(&values).map(|ns| measured_latency(ns, tail_ratio)),
    };
    let one_way = measurements.one_way.into_iter().map(|row| row.into_iter().map(to_latency).collect()).collect();
    Matrix { regions: measurements.regions, one_way: fill_from_reverse_direction(one_way) }
}

/// Fills each missing value with the latency of the reverse direction.
fn fill_from_reverse_direction(cells: Vec<Vec<Option<Distribution>>>) -> Vec<Vec<Option<Distribution>>> {
    let indices = 0..cells.len();
    let cell = |from: usize, to: usize| cells[from][to].clone().or_else(|| cells[to][from].clone());
    indices.clone().map(|from| indices.clone().map(|to| cell(from, to)).collect()).collect()
}

fn parse_region_names(value: &SpannedValue<'_>) -> ParseResult<Vec<String>> {
    let items = value.list().ok_or_else(|| value.problem("expected a list of regions, such as [\"eu\", \"us\"]"))?;
    if items.len() > REGIONS_MAX {
        return Err(value.problem(format!("too many regions: {}; write at most {REGIONS_MAX}", items.len())));
    }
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
