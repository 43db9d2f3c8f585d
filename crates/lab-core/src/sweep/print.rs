//! Formats the summary of a sweep, with one entry per point (combination of parameter values). `summary.csv` holds every
//! statistic; `summary.md` and the HTML report show a readable selection.

use super::quantities::CsvQuantities;
use super::summary::{MetricSummary, PointSummary};
use super::{Manifest, PointVerdict, count_verdicts, missing_evidence_note, rows_agree};
use quorate_run::estimate::{Distribution, Estimate, Statistics};
use quorate_run::judge::ExpectationResult;
use quorate_run::report::grid::{Footnotes, Grid, csv_line, finite_cell};
use quorate_run::report::html;
use quorate_run::report::text::window::{describe_pooled, omission};
use quorate_run::value::MARK;
use quorate_run::value::{Overloaded, Unanswered};
use quorate_scenario::escape;
use quorate_scenario::expect::NotApplied;
use quorate_scenario::metrics::unit_name;
use quorate_scenario::numbers::{format_count, format_value};
use quorate_scenario::statistics::{Interval, MeanMethod};

/// The columns of `summary.csv` between the keys and `overloaded`.
const CSV_FIELDS: &str = "runs,failed,undecided,first_failed_seed,metric,unit,missing,mean,mean_low,mean_high,\
    stddev,min,p50,p50_low,p50_high,p90,p90_low,p90_high,p99,p99_low,p99_high,max";
/// The last columns, which need the notes of the runs.
const NOTED_FIELDS: [&str; 3] = ["unfinished", "exceeds", "caveats"];

/// Formats one CSV line per point and metric. Missing values and unbounded interval ends become empty cells. What the runs have
/// noted is missing if `verdicts` is empty.
pub fn to_csv(manifest: &Manifest, points: &[PointSummary], verdicts: &[PointVerdict]) -> String {
    let quantities = CsvQuantities::new(manifest);
    let has_overload = manifest.columns.iter().any(|column| column.name == Overloaded::METRIC);
    let headings = manifest
        .axes
        .iter()
        .map(|axis| axis.key.as_str())
        .chain(CSV_FIELDS.split(','))
        .chain(has_overload.then_some("overloaded"));
    let mut text =
        csv_line(headings.chain(quantities.headings()).chain(NOTED_FIELDS.into_iter().filter(|_| !verdicts.is_empty())));
    for (index, point) in points.iter().enumerate() {
        let mut start = settings(manifest, point.point);
        start.extend([point.runs, point.failed, point.undecided].map(|count| count.to_string()));
        start.push(point.first_failed_seed.map_or(String::new(), |seed| seed.to_string()));
        let mut end = Vec::from_iter(has_overload.then(|| point.overloaded(manifest).is_some().to_string()));
        end.extend(quantities.cells(point.point));
        let caveats = verdicts.get(index).map(|verdict| verdict.caveats.short_lines());
        for (column, summary) in manifest.columns.iter().zip(&point.metrics) {
            let missing = (point.runs - summary.as_ref().map_or(0, |summary| summary.values)).to_string();
            let distribution = verdicts.get(index).and_then(|verdict| verdict.distribution_of(&column.name));
            // The summary counts only the listed numbers.
            let is_misleading =
                |it: &&Distribution| it.mean.coverage.never > 0 || it.mean.differs_from(summary.as_ref().map(|it| it.mean));
            let statistics = match distribution.filter(is_misleading) {
                Some(distribution) => distribution_cells(distribution),
                None => summary.as_ref().map(summary_cells).unwrap_or_default(),
            };
            let [exceeds, unfinished, _] = match distribution {
                Some(Distribution { ranks: [.., max], .. }) => max.csv_fields(),
                None => ["", "0", ""].map(String::from),
            };
            let bias = distribution.and_then(|distribution| distribution.mean.coverage.remark_on_phase());
            let caveats = caveats.as_ref().map(|caveats| [bias.as_slice(), caveats].concat().join("; "));
            let cells = start.iter().map(String::as_str).chain([column.name.as_str(), unit_name(column.unit), &missing]);
            let cells = cells.chain(statistics.iter().chain(&end).map(String::as_str));
            text += &csv_line(cells.chain(caveats.iter().flat_map(|caveats| [unfinished.as_str(), &exceeds, caveats])));
        }
    }
    text
}

/// The statistics of a metric in the order of [`CSV_FIELDS`].
fn summary_cells(summary: &MetricSummary) -> [String; 15] {
    let with_ends =
        |(value, Interval { low, high }): (f64, Interval)| [value.to_string(), finite_cell(Some(low)), finite_cell(Some(high))];
    let mean =
        with_ends((summary.mean, summary.interval)).into_iter().chain([finite_cell(summary.stddev), summary.min.to_string()]);
    let mut cells = mean.chain(summary.quantiles.into_iter().flat_map(with_ends)).chain([summary.max.to_string()]);
    std::array::from_fn(|_| cells.next().unwrap_or_default())
}

/// Like [`summary_cells`], with the unfinished runs ranked above every number.
fn distribution_cells(Distribution { mean, ranks: [min, p50, p90, p99, max], .. }: &Distribution) -> [String; 15] {
    let with_ends = |estimate: &Estimate| {
        let interval = estimate.of_all_runs().interval;
        [estimate.csv_value(), finite_cell(interval.map(|ends| ends.low)), finite_cell(interval.map(|ends| ends.high))]
    };
    let Statistics { standard_error, count, .. } = mean.of_all_runs();
    let stddev = finite_cell(standard_error.map(|error| error * libm::sqrt(count as f64)));
    let quantiles = [p50, p90, p99].into_iter().flat_map(with_ends);
    let mut cells = with_ends(mean).into_iter().chain([stddev, min.csv_value()]).chain(quantiles).chain([max.csv_value()]);
    std::array::from_fn(|_| cells.next().unwrap_or_default())
}

fn settings(manifest: &Manifest, point: u64) -> Vec<String> {
    manifest.settings(point).into_iter().map(|(_, value)| value.to_string()).collect()
}

/// How a footnote names a point.
pub(crate) fn place_of(manifest: &Manifest, point: u64) -> String {
    manifest.settings(point).iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ")
}

/// A grid with a row for each point: its settings, its results, and whether it is overloaded.
fn grid_of_points(
    manifest: &Manifest,
    headings: &[&str],
    points: &[PointSummary],
    mut results: impl FnMut(&PointSummary) -> Vec<String>,
) -> Grid {
    let keys = manifest.axes.iter().map(|axis| axis.key.as_str());
    let mut grid = Grid::new(keys.chain(headings.iter().copied()).chain(["overloaded"]));
    for point in points {
        let overloaded = point.overloaded(manifest).map(Overloaded::counts).unwrap_or_default();
        grid.add_row(settings(manifest, point.point).into_iter().chain(results(point)).chain([overloaded]));
    }
    grid.with_numbers_in(manifest.axes.len()..=manifest.axes.len() + headings.len()).without_empty_columns()
}

fn grid_of_runs(manifest: &Manifest, points: &[PointSummary]) -> Grid {
    grid_of_points(manifest, &["runs", "failed", "undecided", "first failed seed"], points, |point| {
        let first_failed_seed = point.first_failed_seed.map_or("-".to_string(), |seed| seed.to_string());
        vec![format_count(point.runs), format_count(point.failed), format_count(point.undecided), first_failed_seed]
    })
}

/// Has a row for each finding at each point, and one for a point without findings.
fn grid_of_findings(manifest: &Manifest, verdicts: &[PointVerdict]) -> Grid {
    let keys = manifest.axes.iter().map(|axis| axis.key.as_str());
    let (mut grid, mut footnotes) =
        (Grid::new(keys.chain(["point", "name", "expected", "verdict", "observed"])), Footnotes::default());
    grid.verdict_column = Some(manifest.axes.len() + 3);
    for point in verdicts {
        let settings = manifest.settings(point.point).into_iter().map(|(_, value)| value);
        let findings = point.findings.iter().map(|ExpectationResult { expectation, verdict, .. }| {
            [expectation.name.as_str(), expectation.text.trim(), verdict.standing.name(), &verdict.observed]
        });
        let verdict = point.qualified_verdict();
        let not_applied = point.not_applied.iter().map(|entry| [&entry.name, &entry.text, NotApplied::LABEL, &entry.reason]);
        let is_empty = point.findings.is_empty() && point.not_applied.is_empty();
        for cells in findings.chain(not_applied).chain(is_empty.then_some([""; 4])) {
            grid.add_row(settings.clone().chain([verdict.as_str()]).chain(cells));
        }
        point.caveats.lines().into_iter().for_each(|line| footnotes.add(&place_of(manifest, point.point), line));
    }
    grid.add_footnotes(footnotes.lines());
    grid
}

/// Returns `None` if no point has pooled latencies.
fn grid_of_pooled_latencies(manifest: &Manifest, points: &[PointSummary], verdicts: &[PointVerdict]) -> Option<Grid> {
    verdicts.iter().find(|point| point.window_latencies.is_some())?;
    Some(grid_of_points(manifest, &["window.latency"], points, |point| {
        let verdict @ PointVerdict { window_latencies, window_unanswered, .. } = &verdicts[point.point as usize];
        let describe = |latencies| describe_pooled(latencies) + verdict.mark() + &omission(*window_unanswered);
        vec![window_latencies.as_ref().map_or_else(|| "-".to_string(), describe)]
    }))
}

/// Tabulates one metric by point. Returns `None` if the metric is missing or 0 at every point. `verdicts` may be empty.
fn grid_of_metric(manifest: &Manifest, index: usize, points: &[PointSummary], verdicts: &[PointVerdict]) -> Option<Grid> {
    let column = &manifest.columns[index];
    if points.iter().all(|point| point.metrics[index].as_ref().is_none_or(|summary| summary.min == 0.0 && summary.max == 0.0)) {
        return None;
    }
    let format = |number: f64| format_value(number, column.unit);
    let in_parentheses = |Interval { low, high }: Interval| match low == high {
        true => String::new(),
        false => format!(" ({} to {})", format_end(low, format), format_end(high, format)),
    };
    let scope = column.meaning.latency_scope();
    let mut footnotes = Footnotes::default();
    let headings = ["runs", "mean", "stddev", "min", "p50", "p90", "p99", "max", "unanswered, not included"];
    let mut grid = grid_of_points(manifest, &headings, points, |point| {
        let (summary, verdict) = (point.metrics[index].as_ref(), verdicts.get(point.point as usize));
        let distribution = verdict.and_then(|verdict| verdict.distribution_of(&column.name));
        let mark = if distribution.is_some() { MARK } else { verdict.map_or("", PointVerdict::mark) };
        let mut row = vec![String::new(); headings.len()];
        row[0] = format_count(summary.map_or(0, |summary| summary.values));
        if let Some(summary) = summary {
            row[1] = format(summary.mean) + mark;
            if summary.method != Some(MeanMethod::EqualValues) {
                row[1] += &(in_parentheses(summary.interval) + summary.method.map_or("", MeanMethod::mark));
            }
            row[2] = summary.stddev.map_or("-".to_string(), format);
            (row[3], row[7]) = (format(summary.min), format(summary.max));
            row.splice(4..7, summary.quantiles.map(|(quantile, interval)| format(quantile) + &in_parentheses(interval)));
        }
        if let Some(distribution) = distribution {
            let cell = |estimate: &Estimate| {
                estimate.value_text(format) + &estimate.statistics.interval.map(in_parentheses).unwrap_or_default()
            };
            row.splice(3..8, distribution.ranks.iter().map(cell));
            if distribution.mean.differs_from(summary.map(|summary| summary.mean)) {
                (row[1], row[2]) = (distribution.mean.value_text(format) + mark, String::new());
            }
            footnotes.add(&place_of(manifest, point.point), distribution.remark());
        }
        row[8] = scope.and_then(|scope| point.unanswered(scope, manifest)).map(Unanswered::percentage).unwrap_or_default();
        row
    });
    grid.add_footnotes(footnotes.lines());
    Some(grid)
}

fn section(title: &str, grid: &Grid) -> String {
    format!("\n## {}\n\n{}", escape::markdown(title), grid.to_markdown())
}

/// Formats one end of an interval, using `..` for infinity.
fn format_end(end: f64, format_cell: impl Fn(f64) -> String) -> String {
    if end.is_finite() { format_cell(end) } else { "..".to_string() }
}

const INTERVALS_NOTE: &str = "Parentheses show 95 % confidence intervals (order statistics for quantiles; Student's t for means, unless \
    another method is named or all runs agree); `?` marks a rough interval, from too few runs, and `..` an unbounded end.";

/// Formats a Markdown document with the verdicts and the failed runs of all points, followed by a table for each metric that has a
/// nonzero value. `verdicts` is empty if they are unknown.
pub fn to_markdown(manifest: &Manifest, points: &[PointSummary], verdicts: &[PointVerdict], digest: &str) -> String {
    let runs = format_count(manifest.rows());
    let mut text = format!("# {}\n\n{runs} runs: {} points, ", manifest.scenario, format_count(manifest.points()));
    let last_seed = manifest.first_seed + (manifest.seeds - 1);
    text += &format!("seeds {} to {last_seed} each. Digest {digest}.\n", manifest.first_seed);
    for set in &manifest.set {
        text += &format!("Set: {}.\n", escape::markdown_code(set));
    }
    text.extend(missing_evidence_note(verdicts).map(|note| format!("\n{note}\n")));
    if !verdicts.is_empty() {
        text +=
            &format!("\nPoints: {}.\n{}", count_verdicts(verdicts), section("Verdicts", &grid_of_findings(manifest, verdicts)));
    }
    if rows_agree(points, verdicts) {
        text += &section("Runs", &grid_of_runs(manifest, points));
    }
    text.extend(grid_of_pooled_latencies(manifest, points, verdicts).map(|grid| section("Pooled latencies", &grid)));
    for (index, column) in manifest.columns.iter().enumerate() {
        text.extend(grid_of_metric(manifest, index, points, verdicts).map(|grid| section(&column.name, &grid)));
    }
    text + &format!(
        "\n{INTERVALS_NOTE} Metrics that are 0 or missing at every point are omitted here, but included in `summary.csv`.\n"
    )
}

/// Renders an HTML table with the number of failed and undecided runs at each point.
pub fn verdicts_html(manifest: &Manifest, points: &[PointSummary]) -> String {
    grid_of_runs(manifest, points).to_html()
}

/// Renders an HTML table with the verdict on each point and expectation.
pub fn point_verdicts_html(manifest: &Manifest, verdicts: &[PointVerdict]) -> String {
    grid_of_findings(manifest, verdicts).to_html()
}

/// Renders a collapsible table for each metric that has a nonzero value. The metrics named in `open` start expanded.
/// The tables have what the runs have noted, unless `verdicts` is empty.
pub fn metrics_html(manifest: &Manifest, points: &[PointSummary], verdicts: &[PointVerdict], open: &[&str]) -> String {
    let metric = |index: usize| {
        let (title, table) = (&manifest.columns[index].name, grid_of_metric(manifest, index, points, verdicts)?.to_html());
        let open = if open.contains(&title.as_str()) { " open" } else { "" };
        let title = html::escape_markup(title);
        Some(format!("<details{open}><summary>{title}</summary>{table}</details>\n"))
    };
    let metrics: String = (0..manifest.columns.len()).filter_map(metric).collect();
    format!("{metrics}<p>{}</p>\n", html::escape_markup(&INTERVALS_NOTE.replace('`', "")))
}
