//! Formats the summary of a sweep, with one entry per point (combination of parameter values). `summary.csv` holds every
//! statistic; `summary.md` and the HTML report show a readable selection.

use super::quantities::CsvQuantities;
use super::summary::{MetricSummary, PointSummary};
use super::{Finding, Manifest, PointVerdict, count_verdicts, missing_evidence_note, rows_agree};
use crate::escape;
use crate::expect::NotApplied;
use crate::metrics::unit_name;
use crate::numbers::{format_count, format_value};
use crate::report::html;
use crate::report::text::window::{describe_pooled, omission};
use crate::run::{Overloaded, Unanswered};
use crate::statistics::{Interval, LatencyScope, MeanMethod};

/// Formats one CSV line per point and metric. Missing values and unbounded interval ends become empty cells.
pub fn to_csv(manifest: &Manifest, points: &[PointSummary]) -> String {
    let keys = manifest.axes.iter().map(|axis| axis.key.as_str());
    let statistics = "runs,failed,undecided,first_failed_seed,metric,unit,missing,mean,mean_low,mean_high,\
        stddev,min,p50,p50_low,p50_high,p90,p90_low,p90_high,p99,p99_low,p99_high,max";
    let quantities = CsvQuantities::new(manifest);
    let mut text = keys.map(|key| escape::csv(key) + ",").collect::<String>() + statistics;
    let has_marks = Overloaded::column(manifest).is_some();
    text += if has_marks { ",overloaded" } else { "" };
    text += &(quantities.header() + "\n");
    for point in points {
        let line_end = quantities.cells(point.point) + "\n";
        let settings = manifest.settings(point.point).into_iter().map(|(_, value)| escape::csv(value));
        let first_failed_seed = point.first_failed_seed.map_or(String::new(), |seed| seed.to_string());
        let counts = [point.runs, point.failed, point.undecided].map(|count| count.to_string());
        let line_start = settings.chain(counts).chain([first_failed_seed]).collect::<Vec<String>>().join(",");
        for (column, summary) in manifest.columns.iter().zip(&point.metrics) {
            let missing = point.runs - summary.as_ref().map_or(0, |summary| summary.values);
            text += &format!("{line_start},{},{},{missing}", escape::csv(&column.name), unit_name(column.unit));
            for cell in summary.as_ref().map_or(vec![None; 15], summary_cells) {
                text += &format!(",{}", cell.map_or(String::new(), |value| value.to_string()));
            }
            text.extend(has_marks.then(|| format!(",{}", Overloaded::of_point(manifest, point).is_some())));
            text += &line_end;
        }
    }
    text
}

/// Returns the statistics of a metric in the column order of `summary.csv`.
fn summary_cells(summary: &MetricSummary) -> Vec<Option<f64>> {
    let finite_ends = |interval: Interval| [interval.low, interval.high].map(|end| Some(end).filter(|end| end.is_finite()));
    let mut cells = vec![Some(summary.mean)];
    cells.extend(finite_ends(summary.interval));
    cells.extend([summary.stddev, Some(summary.min)]);
    for (quantile, interval) in summary.quantiles {
        cells.push(Some(quantile));
        cells.extend(finite_ends(interval));
    }
    cells.push(Some(summary.max));
    cells
}

/// A table with one row per point.
struct Table<'m> {
    title: &'m str,
    header: Vec<String>,
    /// The number of leading columns that hold the values of the varied keys. The others hold results.
    key_column_count: usize,
    rows: Vec<Vec<String>>,
}

impl<'m> Table<'m> {
    fn new(
        manifest: &'m Manifest,
        title: &'m str,
        result_headers: &[&str],
        points: &[PointSummary],
        row: impl Fn(&PointSummary) -> Vec<String>,
    ) -> Table<'m> {
        let keys = manifest.axes.iter().map(|axis| axis.key.as_str());
        let settings = |point: &PointSummary| manifest.settings(point.point).into_iter().map(|(_, value)| value.to_string());
        Table {
            title,
            header: keys.chain(result_headers.iter().copied()).map(str::to_string).collect(),
            key_column_count: manifest.axes.len(),
            rows: points.iter().map(|point| settings(point).chain(row(point)).collect()).collect(),
        }
    }

    fn of_verdicts(manifest: &'m Manifest, points: &[PointSummary]) -> Table<'m> {
        let verdicts = |point: &PointSummary| {
            let first_failed_seed = point.first_failed_seed.map_or("-".to_string(), |seed| seed.to_string());
            vec![format_count(point.runs), format_count(point.failed), format_count(point.undecided), first_failed_seed]
        };
        Table::new(manifest, "Runs", &["runs", "failed", "undecided", "first failed seed"], points, verdicts)
            .with_overload(manifest, points)
    }

    /// Has a row for each finding at each point, and one for a point without findings.
    fn of_findings(manifest: &'m Manifest, verdicts: &[PointVerdict]) -> Table<'m> {
        let headers = ["point", "name", "expected", "verdict", "observed"];
        let mut table = Table::new(manifest, "Verdicts", &headers, &[], |_| Vec::new());
        table.key_column_count = table.header.len();
        for point in verdicts {
            let settings = manifest.settings(point.point).into_iter().map(|(_, value)| value);
            let findings = point.findings.iter().map(|Finding { expectation, verdict, .. }| {
                [expectation.name.as_str(), expectation.text.trim(), verdict.standing.name(), &verdict.observed]
            });
            let verdict = point.qualified_verdict();
            let not_applied = point.not_applied.iter().map(|entry| [&entry.name, &entry.text, NotApplied::LABEL, &entry.reason]);
            let is_empty = point.findings.is_empty() && point.not_applied.is_empty();
            for cells in findings.chain(not_applied).chain(is_empty.then_some([""; 4])) {
                table.rows.push(settings.clone().chain([verdict.as_str()]).chain(cells).map(str::to_string).collect());
            }
        }
        table
    }

    /// Returns `None` if no point has pooled latencies.
    fn of_pooled_latencies(manifest: &'m Manifest, points: &[PointSummary], verdicts: &[PointVerdict]) -> Option<Table<'m>> {
        verdicts.iter().find(|point| point.window_latencies.is_some())?;
        let row = |point: &PointSummary| {
            let PointVerdict { window_latencies, window_unanswered, .. } = &verdicts[point.point as usize];
            let describe = |latencies| describe_pooled(latencies) + &omission(*window_unanswered);
            vec![window_latencies.as_ref().map_or_else(|| "-".to_string(), describe)]
        };
        Some(Table::new(manifest, "Pooled latencies", &["window.latency"], points, row).with_overload(manifest, points))
    }

    /// Adds a column, unless it would be empty.
    fn with_column(mut self, header: &str, points: &[PointSummary], cell: impl Fn(&PointSummary) -> Option<String>) -> Table<'m> {
        if points.iter().any(|point| cell(point).is_some()) {
            self.header.push(header.to_string());
            self.rows.iter_mut().zip(points).for_each(|(row, point)| row.push(cell(point).unwrap_or_default()));
        }
        self
    }

    fn with_overload(self, manifest: &Manifest, points: &[PointSummary]) -> Table<'m> {
        self.with_column("overloaded", points, |point| Overloaded::of_point(manifest, point).map(Overloaded::counts))
    }

    /// Tabulates one metric by point. Returns `None` if the metric is missing or 0 at every point.
    fn of_metric(manifest: &'m Manifest, index: usize, points: &[PointSummary]) -> Option<Table<'m>> {
        let column = &manifest.columns[index];
        let summary_of = |point: &PointSummary| point.metrics[index].clone();
        if points.iter().all(|point| summary_of(point).is_none_or(|summary| summary.min == 0.0 && summary.max == 0.0)) {
            return None;
        }
        let row = |point: &PointSummary| {
            let Some(summary) = summary_of(point) else {
                return [vec!["0".to_string()], vec![String::new(); 7]].concat();
            };
            let format_cell = |number: f64| format_value(number, column.unit);
            let with_interval = |value: f64, interval: Interval| match (interval.low, interval.high) {
                (low, high) if low == high => format_cell(value),
                (low, high) => {
                    format!("{} ({} to {})", format_cell(value), format_end(low, format_cell), format_end(high, format_cell))
                }
            };
            let mean = match summary.method() {
                Some(MeanMethod::EqualValues) => format_cell(summary.mean),
                method => with_interval(summary.mean, summary.interval) + method.map_or("", MeanMethod::mark),
            };
            let mut row = vec![format_count(summary.values), mean];
            row.push(summary.stddev.map_or("-".to_string(), format_cell));
            row.push(format_cell(summary.min));
            row.extend(summary.quantiles.iter().map(|(quantile, interval)| with_interval(*quantile, *interval)));
            row.push(format_cell(summary.max));
            row
        };
        let table =
            Table::new(manifest, &column.name, &["runs", "mean", "stddev", "min", "p50", "p90", "p99", "max"], points, row);
        let scope = Unanswered::affects(&column.name).then(|| LatencyScope::of_metric(&column.name));
        let unanswered = |point: &PointSummary| Unanswered::of_point_in(scope?, manifest, point).map(Unanswered::percentage);
        Some(table.with_column("unanswered, not included", points, unanswered).with_overload(manifest, points))
    }

    fn to_markdown(&self) -> String {
        let line = |cells: &[String]| {
            format!("| {} |\n", cells.iter().map(|cell| escape::markdown(cell)).collect::<Vec<_>>().join(" | "))
        };
        let mut text = format!("\n## {}\n\n{}", escape::markdown(self.title), line(&self.header));
        text +=
            &format!("|{}{}\n", "---|".repeat(self.key_column_count), "---:|".repeat(self.header.len() - self.key_column_count));
        text + &self.rows.iter().map(|row| line(row)).collect::<String>()
    }
}

/// Formats one end of an interval, using `..` for infinity.
fn format_end(end: f64, format_cell: impl Fn(f64) -> String) -> String {
    if end.is_finite() { format_cell(end) } else { "..".to_string() }
}

const INTERVALS_NOTE: &str = "Parentheses show 95 % confidence intervals (order statistics for quantiles; Student's t for means, unless \
    another method is named or all runs agree); `?` marks a rough interval, from too few runs, and `..` an unbounded end.";

/// Formats a Markdown document with the failed runs of all points, followed by a table for each metric that has a nonzero value.
pub fn to_markdown(manifest: &Manifest, points: &[PointSummary], digest: &str) -> String {
    format_markdown(manifest, points, digest, &Table::of_verdicts(manifest, points).to_markdown())
}

/// Like [`to_markdown`], but starts with the verdict on each point and expectation. `verdicts` is empty if they are unknown.
pub fn to_markdown_with_verdicts(
    manifest: &Manifest,
    points: &[PointSummary],
    verdicts: &[PointVerdict],
    digest: &str,
) -> String {
    let mut text = missing_evidence_note(verdicts).map_or(String::new(), |note| format!("\n{note}\n"));
    if !verdicts.is_empty() {
        text += &format!("\nPoints: {}.\n{}", count_verdicts(verdicts), Table::of_findings(manifest, verdicts).to_markdown());
    }
    if rows_agree(points, verdicts) {
        text += &Table::of_verdicts(manifest, points).to_markdown();
    }
    text.extend(Table::of_pooled_latencies(manifest, points, verdicts).map(|table| table.to_markdown()));
    format_markdown(manifest, points, digest, &text)
}

fn format_markdown(manifest: &Manifest, points: &[PointSummary], digest: &str, verdicts: &str) -> String {
    let runs = format_count(manifest.rows());
    let mut text = format!("# {}\n\n{runs} runs: {} points, ", manifest.scenario, format_count(manifest.points()));
    let last_seed = manifest.first_seed + (manifest.seeds - 1);
    text += &format!("seeds {} to {last_seed} each. Digest {digest}.\n", manifest.first_seed);
    for set in &manifest.set {
        text += &format!("Set: {}.\n", escape::markdown_code(set));
    }
    text += verdicts;
    for index in 0..manifest.columns.len() {
        text += &Table::of_metric(manifest, index, points).map_or_else(String::new, |table| table.to_markdown());
    }
    text + &format!(
        "\n{INTERVALS_NOTE} Metrics that are 0 or missing at every point are omitted here, but included in `summary.csv`.\n"
    )
}

/// Renders an HTML table with the number of failed and undecided runs at each point.
pub fn verdicts_html(manifest: &Manifest, points: &[PointSummary]) -> String {
    let Table { header, rows, .. } = Table::of_verdicts(manifest, points);
    html::table(Some(&header), &[&rows])
}

/// Renders an HTML table with the verdict on each point and expectation.
pub fn point_verdicts_html(manifest: &Manifest, verdicts: &[PointVerdict]) -> String {
    let Table { header, rows, .. } = Table::of_findings(manifest, verdicts);
    let cells = |tag: &str, row: &[String]| -> String {
        row.iter().map(|cell| format!("<{tag}>{}</{tag}>", html::escape_markup(cell))).collect()
    };
    // The style sheet colours a row by its verdict, which is the second cell from the end.
    let rows: String =
        rows.iter().map(|row| format!("<tr class=\"{}\">{}</tr>\n", row[row.len() - 2], cells("td", row))).collect();
    format!("<table><thead><tr>{}</tr></thead>\n<tbody>{rows}</tbody></table>\n", cells("th", &header))
}

/// Renders a collapsible table for each metric that has a nonzero value. The metrics named in `open` start expanded.
pub fn metrics_html(manifest: &Manifest, points: &[PointSummary], open: &[&str]) -> String {
    let metric = |index| {
        let Table { title, header, rows, .. } = Table::of_metric(manifest, index, points)?;
        let open = if open.contains(&title) { " open" } else { "" };
        let (title, table) = (html::escape_markup(title), html::table(Some(&header), &[&rows]));
        Some(format!("<details{open}><summary>{title}</summary>{table}</details>\n"))
    };
    let metrics: String = (0..manifest.columns.len()).filter_map(metric).collect();
    format!("{metrics}<p>{}</p>\n", html::escape_markup(&INTERVALS_NOTE.replace('`', "")))
}
