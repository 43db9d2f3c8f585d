//! Formats the summary of a sweep as a LaTeX table, with a row for each point and a column for each chosen measure.

use super::keys::describe_value;
use super::measure::{Estimate, Read, SweepMeasure, overloaded_points, totals, unanswered_points};
use super::shown::{Shown, comparison};
use super::verdicts::name_with_culprits;
use crate::expect::{Expectation, VerdictStatus};
use crate::figures::{format_seed_count, labels};
use crate::metrics::Unit;
use crate::report::latex::{Column, Document, Tabular, Text};
use crate::report::text::numbers::{format_count, time_unit};
use crate::sweep::{Manifest, PointSummary, PointVerdict, missing_evidence_note};

/// More columns with intervals rarely fit beside each other.
const DEFAULT_COLUMNS_MAX: usize = 3;
/// The default measures if clients ran, and otherwise. The sweeps of earlier releases have no measurement window.
const CLIENT_MEASURES: &[&str] = &["ops.goodput", "window.latency_p50", "window.latency_p99", "op.latency_p50", "op.latency_p99"];
const REPLICA_MEASURES: &[&str] = &["convergence.time", "messages.total", "bytes.total"];

/// The plan of a sweep's table.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepTable {
    manifest: Manifest,
    /// Empty if the results decide.
    chosen: Vec<Shown>,
    expectations: Vec<Expectation>,
}

impl SweepTable {
    /// Each of `columns` is a list of measures and expectations, with commas.
    ///
    /// # Errors
    /// Fails if a metric or expectation does not exist.
    pub fn new(manifest: &Manifest, columns: &[String], expectations: &[Expectation]) -> Result<SweepTable, String> {
        let lists = columns.iter().map(|text| Shown::parse_list(manifest, "--columns", text, expectations));
        let chosen = lists.collect::<Result<Vec<_>, String>>()?.concat();
        Ok(SweepTable { manifest: manifest.clone(), chosen, expectations: expectations.to_vec() })
    }

    /// Formats the table, which needs the package `booktabs`. `verdicts` are those on all points, or empty if they are unknown.
    /// `read` summarises a measure at all points.
    ///
    /// # Errors
    /// The first error of `read`.
    pub fn to_latex<E>(
        &self,
        verdicts: &[PointVerdict],
        mut read: impl FnMut(&SweepMeasure) -> Result<Vec<PointSummary>, E>,
    ) -> Result<String, E> {
        let manifest = &self.manifest;
        let count = manifest.points() as usize;
        let overloaded = overloaded_points(manifest, &mut read)?;
        let (mut columns, mut notes) = (self.key_columns(&overloaded), Vec::new());
        let key_count = columns.len();
        let candidates = if self.chosen.is_empty() { self.default_measures(&mut read)? } else { self.chosen.clone() };
        let mut measures = Vec::new();
        for shown in candidates {
            if self.chosen.is_empty() && measures.len() == DEFAULT_COLUMNS_MAX {
                break;
            }
            let values = shown.values(count, manifest.seeds, verdicts, &mut read)?;
            if self.chosen.is_empty() && values.estimates.iter().all(Option::is_none) {
                continue;
            }
            if values.runs_without_value > 0 {
                let [missing, runs] = [values.runs_without_value, manifest.rows()].map(format_count);
                notes.push(format!("{missing} of {runs} runs have no value for the {}.", shown.name()));
            }
            if shown.confidence_percent() != 95.0 {
                notes.push(format!("The intervals of {} are at {} %.", shown.name(), shown.confidence_percent()));
            }
            columns.push(measure_column(&shown, &values.estimates));
            measures.push(shown);
        }
        if let Some(metric) = measures.iter().find_map(Shown::latency_metric) {
            let shares = unanswered_points(manifest, metric, &mut read)?;
            let shares = shares.iter().map(|share| share.map(|share| Text::quantity(&share.percentage())).unwrap_or_default());
            let column = Column::new("no answer", true, shares);
            if !column.is_empty() {
                columns.push(column);
                notes.push("Latencies exclude operations with no answer, whose share is given where it is large.".to_string());
            }
        }
        if verdicts.iter().any(|point| !point.findings.is_empty()) {
            columns.push(Column::new("verdict", false, verdicts.iter().map(|point| Text::plain(point.verdict.name()))));
            notes.extend(describe_culprits(verdicts));
        }
        notes.extend(
            overloaded.contains(&true).then(|| "† Overloaded: the backlog grows in at least half of the runs.".to_string()),
        );
        notes.extend(missing_evidence_note(verdicts).map(str::to_string));
        notes.extend((!manifest.set.is_empty()).then(|| format!("With {}.", manifest.set.join(", "))));
        let names = measures.iter().map(Shown::name).collect::<Vec<_>>().join("; ");
        let seeds = format_seed_count(manifest.seeds);
        notes.insert(0, format!("Columns: {names}. Brackets hold 95 % confidence intervals."));
        // A gap separates the values of the first key.
        let group_length = manifest.axes.first().map_or(1, |axis| count / axis.values.len());
        let headings = (0..count).step_by(group_length).filter(|_| group_length > 1).map(|row| (row, String::new())).collect();
        let tabulars = vec![Tabular { title: None, columns, key_count, headings }];
        let caption = format!("Scenario {}, {seeds} per row.", manifest.scenario);
        Ok(Document { name: manifest.scenario.clone(), caption, tabulars, notes }.to_latex())
    }

    /// The values that the scenario's expectations bound, then the usual measures of other metrics.
    fn default_measures<E>(&self, read: Read<'_, E>) -> Result<Vec<Shown>, E> {
        let has_clients = totals(&self.manifest, "messages.client", read)?.iter().any(|total| *total > 0.0);
        let usual = if has_clients { CLIENT_MEASURES } else { REPLICA_MEASURES };
        let usual = usual.iter().filter_map(|text| Shown::parse(&self.manifest, "", text, &[]).ok());
        let bounded = self.expectations.iter().filter(|expectation| comparison(expectation).is_some());
        let mut measures: Vec<Shown> = Vec::new();
        for shown in bounded.map(|expectation| Shown::of_subject(&self.manifest, expectation)).chain(usual) {
            if measures.iter().all(|listed| listed.label() != shown.label()) {
                measures.push(shown);
            }
        }
        Ok(measures)
    }

    /// One column for each varied key, or one with the scenario's name. The last marks the overloaded points.
    fn key_columns(&self, overloaded: &[bool]) -> Vec<Column> {
        let manifest = &self.manifest;
        let column = |(index, axis): (usize, &crate::sweep::Axis)| {
            let is_numeric = super::keys::amounts(axis).is_some();
            let text = if is_numeric { Text::quantity } else { Text::plain };
            let cells = (0..manifest.points()).map(|point| text(&describe_value(&axis.key, manifest.settings(point)[index].1)));
            let label = labels::short_label(&axis.key);
            let is_unique = manifest.axes.iter().filter(|other| labels::short_label(&other.key) == label).count() == 1;
            Column::new(if is_unique { &label } else { &axis.key }, is_numeric, cells)
        };
        let mut columns: Vec<Column> = manifest.axes.iter().enumerate().map(column).collect();
        if columns.is_empty() {
            columns.push(Column::new("scenario", false, [Text::plain(&manifest.scenario)]));
        }
        let cells = columns.last_mut().into_iter().flat_map(|column| &mut column.cells);
        for (cell, _) in cells.zip(overloaded).filter(|(_, is_overloaded)| **is_overloaded) {
            *cell = std::mem::take(cell).then(&Text::dagger());
        }
        columns
    }
}

/// Names the expectations and checks behind the verdicts that are not `held`.
fn describe_culprits(verdicts: &[PointVerdict]) -> Option<String> {
    let mut names: Vec<String> =
        verdicts.iter().filter(|point| point.verdict != VerdictStatus::Held).map(name_with_culprits).collect();
    names.sort();
    names.dedup();
    (!names.is_empty()).then(|| format!("Expectations and checks {}.", names.join("; ")))
}

/// Typesets the values in one unit, which suits their median, each followed by its interval.
fn measure_column(shown: &Shown, estimates: &[Option<Estimate>]) -> Column {
    let magnitudes = estimates.iter().flatten().map(|estimate| estimate.value.abs());
    let mut magnitudes: Vec<f64> = magnitudes.filter(|value| value.is_finite() && *value > 0.0).collect();
    magnitudes.sort_by(f64::total_cmp);
    let typical = magnitudes.get(magnitudes.len().saturating_sub(1) / 2).copied().unwrap_or(1.0);
    let (factor, unit) = match shown.unit() {
        Unit::Seconds => time_unit(typical),
        Unit::Bytes => [(1e-9, "GB"), (1e-6, "MB"), (1e-3, "kB")]
            .into_iter()
            .find(|(factor, _)| typical * factor >= 1.0)
            .unwrap_or((1.0, "B")),
        Unit::Ratio => (100.0, "%"),
        Unit::Count => (1.0, ""),
    };
    let unit = match (shown.per_second(), unit) {
        (None, "us") => "µs".to_string(),
        (None, unit) => unit.to_string(),
        (Some(""), "") => "1/s".to_string(),
        (Some(counted), "") => format!("{counted}/s"),
        (Some(_), unit) => format!("{unit}/s"),
    };
    let is_whole = shown.unit() == Unit::Count && magnitudes.iter().all(|value| *value == libm::trunc(*value));
    // Three significant digits for the typical value, and at least two for each.
    let format = |estimate: &Estimate, number: f64| {
        let places = decimal_places(typical * factor, 3).max(decimal_places(estimate.value * factor, 2));
        let places = if is_whole && (number == estimate.value || estimate.value.abs() >= 10.0) { 0 } else { places };
        number.is_finite().then(|| format!("{:.places$}", number * factor))
    };
    let interval = |estimate: &Option<Estimate>| {
        let (estimate, (low, high)) = estimate.as_ref().and_then(|estimate| Some((estimate, estimate.interval?)))?;
        Some(Text::plain("\u{a0}").then(&Text::interval(format(estimate, low), format(estimate, high))))
    };
    let intervals: Vec<Text> = estimates.iter().map(|estimate| interval(estimate).unwrap_or_default()).collect();
    let interval_width = Text::width_max(&intervals);
    let cell = |(estimate, interval): (&Option<Estimate>, &Text)| {
        let value = estimate.as_ref().map(|estimate| format(estimate, estimate.value).unwrap_or_else(|| "infinite".to_string()));
        Text::quantity(value.as_deref().unwrap_or("–")).then(&interval.padded_to(interval_width))
    };
    let header = if unit.is_empty() { shown.label() } else { format!("{} ({unit})", shown.label()) };
    Column::new(&header, true, estimates.iter().zip(&intervals).map(cell))
}

/// The number of decimal places that show this many significant digits of a value.
fn decimal_places(value: f64, digits: i32) -> usize {
    if value == 0.0 || !value.is_finite() {
        return 0;
    }
    (digits - 1 - libm::floor(libm::log10(value.abs()) + 1e-9) as i32).clamp(0, 12) as usize
}
