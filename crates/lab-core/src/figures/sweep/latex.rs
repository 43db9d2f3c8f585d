//! Typesets the table of a sweep for LaTeX.

use super::keys::describe_value;
use super::measure::describe_methods;
use super::point_table::PointTable;
use super::shown::Shown;
use super::source::ADDED_MEASURE;
use super::verdicts::culprits;
use crate::figures::{format_seed_count, labels};
use crate::sweep::{PointVerdict, missing_evidence_note};
use quorate_engine::collections::{ChunkSet, CompactSort};
use quorate_run::estimate::Estimate;
use quorate_run::report::latex::{Column, Document, Tabular, Text};
use quorate_run::value::MARK;
use quorate_run::value::Unanswered;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::time_unit;

impl PointTable {
    pub fn to_latex(&self) -> String {
        let PointTable { manifest, verdicts, .. } = self;
        let shown_columns = self.shown_columns();
        let (count, mut measures) = (manifest.points() as usize, &shown_columns[..]);
        let marks = marks(self);
        let signs =
            |point: usize| marks.iter().filter(|mark| mark.points.contains(&point)).map(|mark| mark.sign).collect::<String>();
        let mut columns = self.key_columns();
        columns.extend((!marks.is_empty()).then(|| Column::new("", false, (0..count).map(|point| Text::plain(&signs(point))))));
        let key_count = columns.len();
        columns.extend(measures.iter().map(|(shown, estimates)| measure_column(shown, estimates)));
        // A gap separates the values of the first key.
        let group_length = manifest.axes.first().map_or(1, |axis| count / axis.values.len());
        let headings = (0..count).step_by(group_length).filter(|_| group_length > 1).map(|row| (row, String::new())).collect();
        let mut tabular = Tabular { title: None, columns, key_count, headings };
        while self.is_default && measures.len() > 1 && !tabular.fits_page() {
            measures = &measures[..measures.len() - 1];
            tabular.columns.pop();
        }
        let mut notes = self.describe_measures(measures);
        notes.extend(marks.iter().map(|mark| format!("{} {}", mark.sign, mark.meaning)));
        let has_held = |point: &PointVerdict| point.verdict == VerdictStatus::Held && !point.findings.is_empty();
        let all_held = (!verdicts.is_empty() && verdicts.iter().all(has_held)).then(|| "All expectations held.".to_string());
        notes.extend(crate::sweep::not_applied_note(verdicts).or(all_held));
        notes.extend(missing_evidence_note(verdicts).map(str::to_string));
        let settings: Vec<&str> = manifest.set.iter().map(String::as_str).filter(|set| !set.starts_with(ADDED_MEASURE)).collect();
        notes.extend((!settings.is_empty()).then(|| format!("With {}.", settings.join(", "))));
        let caption = format!("Scenario {}, {} per row.", manifest.scenario, format_seed_count(manifest.seeds));
        Document { name: manifest.scenario.clone(), caption, tabulars: vec![tabular], notes }.to_latex()
    }

    fn describe_measures(&self, measures: &[&(Shown, Vec<Estimate>)]) -> Vec<String> {
        let names = measures.iter().map(|(shown, _)| shown.name()).collect::<Vec<_>>().join("; ");
        let exception = describe_methods(measures.iter().flat_map(|(_, estimates)| estimates));
        let mut notes = vec![format!("Columns: {names}. Brackets hold 95 % confidence intervals{exception}.")];
        for note in measures.iter().flat_map(|(shown, _)| self.notes_on(shown)) {
            if !notes.contains(&note) {
                notes.push(note);
            }
        }
        notes.extend(self.footnotes(measures).iter().map(|line| format!("{MARK} {line}.")));
        notes
    }

    /// One column for each varied key, or one with the scenario's name.
    fn key_columns(&self) -> Vec<Column> {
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
        columns
    }
}

/// A sign beside some rows, which a note explains.
struct Mark {
    sign: char,
    points: ChunkSet<usize>,
    meaning: String,
}

/// Returns the marks that any point needs.
fn marks(PointTable { overloaded, unanswered, refused, verdicts, .. }: &PointTable) -> Vec<Mark> {
    let mut shares: Vec<Unanswered> = unanswered.iter().flatten().copied().collect();
    shares.compact_sort_by(|one, other| one.share().total_cmp(&other.share()));
    let mut extremes: Vec<String> = shares.first().into_iter().chain(shares.last()).map(|share| share.percentage()).collect();
    extremes.dedup();
    let verdict_mark = |sign: char, status: VerdictStatus| {
        let points: ChunkSet<usize> = (0..verdicts.len()).filter(|point| verdicts[*point].verdict == status).collect();
        let names: ChunkSet<&str> = points
            .iter()
            .flat_map(|point| culprits(&verdicts[*point]))
            .map(|finding| finding.expectation.name.as_str())
            .collect();
        Mark { sign, points, meaning: format!("{}: {}.", labels::capitalise(status.name()), Vec::from_iter(names).join(", ")) }
    };
    let mut marks = vec![
        Mark {
            sign: '†',
            points: (0..overloaded.len()).filter(|point| overloaded[*point]).collect(),
            meaning: "Overloaded: the backlog grows in at least half of the runs.".to_string(),
        },
        Mark {
            sign: '‡',
            points: (0..unanswered.len()).filter(|point| unanswered[*point].is_some()).collect(),
            meaning: format!("Latency excludes unanswered operations: {}.", extremes.join(" to ")),
        },
        Mark {
            sign: '§',
            points: (0..refused.len()).filter(|point| refused[*point].is_some()).collect(),
            meaning: format!("Up to {} % of the answers are refusals.", refused.iter().flatten().copied().fold(0.0, f64::max)),
        },
        verdict_mark('×', VerdictStatus::Failed),
        verdict_mark('?', VerdictStatus::Undecided),
    ];
    marks.retain(|mark| !mark.points.is_empty());
    marks
}

/// Typesets the values in one unit, which suits their median, each followed by its interval.
fn measure_column(shown: &Shown, estimates: &[Estimate]) -> Column {
    let number_of = |estimate: &Estimate| estimate.number().or(estimate.coverage.exceeded);
    let magnitudes = estimates.iter().filter_map(number_of).map(f64::abs);
    let mut magnitudes: Vec<f64> = magnitudes.filter(|value| value.is_finite() && *value > 0.0).collect();
    magnitudes.compact_sort_by(f64::total_cmp);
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
        let value = number_of(estimate).unwrap_or(0.0);
        let places = decimal_places(typical * factor, 3).max(decimal_places(value * factor, 2));
        let places = if is_whole && (number == value || value.abs() >= 10.0) { 0 } else { places };
        number.is_finite().then(|| format!("{:.places$}", number * factor))
    };
    let interval = |estimate: &Estimate| {
        let bar = estimate
            .of_all_runs()
            .error_bar(estimate.support)
            .map(|(low, high)| Text::interval(format(estimate, low), format(estimate, high)));
        let suffix = Text::plain(&estimate.suffix().replace(' ', "\u{a0}"));
        bar.map_or(suffix.clone(), |bar| suffix.then(&Text::plain("\u{a0}")).then(&bar))
    };
    let intervals: Vec<Text> = estimates.iter().map(interval).collect();
    let interval_width = Text::width_max(&intervals);
    let cell = |(estimate, interval): (&Estimate, &Text)| {
        let value = estimate
            .of_all_runs()
            .value
            .map(|_| estimate.value_text(|number| format(estimate, number).unwrap_or("infinite".to_string())));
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
