//! The measured table of a sweep, with a row for each point, as text, Markdown, CSV and JSON.

use super::keys::unquoted;
use super::measure::describe_methods;
use super::shown::Shown;
use super::unlike::may_change_protocol;
use super::verdicts::culprits;
use crate::sweep::print::place_of;
use crate::sweep::{Manifest, PointVerdict, missing_evidence_note};
use quorate_run::estimate::Estimate;
use quorate_run::report::grid::{Footnotes, Grid};
use quorate_run::report::json::number_json;
use quorate_run::run::reservations::STARTS_AT_REPLICA;
use quorate_run::value::Unanswered;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Unit;
use quorate_scenario::metrics::{self, Twin};
use serde_json::{Map, Value, json};

/// With more footnotes, those of all points are pooled.
const FOOTNOTES_MAX: usize = 12;
/// A default table loses its last columns beyond this width.
const DEFAULT_WIDTH_MAX: usize = 100;

pub(super) type Column = (Shown, Vec<Estimate>);

/// Each list has an entry for every point, or is empty if the sweep does not tell.
pub struct PointTable {
    pub(super) manifest: Manifest,
    pub(super) measures: Vec<Column>,
    /// The further `measures` are headline measures that nobody has asked for. CSV has them last.
    pub(super) leading_count: usize,
    /// The `measures` that a table for people has, by index.
    pub(super) order: Vec<usize>,
    /// They follow those of `order`. CSV and JSON lack them.
    pub(super) of_protocols: Vec<Column>,
    /// Says which options differ between the protocols.
    pub(super) note_on_options: Option<String>,
    /// What to say beside a cost.
    pub(super) unlike_notes: Vec<String>,
    /// Whether the user has chosen no measures.
    pub(super) is_default: bool,
    pub(super) verdicts: Vec<PointVerdict>,
    pub(super) overloaded: Vec<bool>,
    pub(super) unanswered: Vec<Option<Unanswered>>,
    /// In percent of the answers.
    pub(super) refused: Vec<Option<f64>>,
}

impl PointTable {
    pub(super) fn shown_columns(&self) -> Vec<&Column> {
        self.order.iter().map(|index| &self.measures[*index]).chain(&self.of_protocols).collect()
    }

    fn points(&self) -> std::ops::Range<usize> {
        0..self.manifest.points() as usize
    }

    fn keys(&self) -> impl Iterator<Item = String> {
        self.manifest.axes.iter().map(|axis| axis.key.clone())
    }

    fn settings(&self, point: usize) -> impl Iterator<Item = String> {
        self.manifest.settings(point as u64).into_iter().map(|(_, value)| unquoted(value).to_string())
    }

    /// Why the numbers or the verdict of a point say less than they seem to.
    fn remarks(&self, point: usize) -> Vec<String> {
        let mut remarks = Vec::new();
        if self.overloaded.get(point) == Some(&true) {
            remarks.push("overloaded".to_string());
        }
        if let Some(Some(unanswered)) = self.unanswered.get(point) {
            remarks.push(format!("latency omits {} unanswered", unanswered.percentage()));
        }
        if let Some(Some(percent)) = self.refused.get(point) {
            remarks.push(format!("{percent} % refused"));
        }
        if let Some(verdict) = self.verdicts.get(point) {
            remarks.extend(verdict.anomalies.iter().map(|check| format!("violates {check}, which is not promised")));
        }
        remarks
    }

    /// The expectations and checks that keep a point from holding.
    fn culprits(&self, point: usize) -> String {
        let judged = self.verdicts.get(point).filter(|judged| judged.verdict != VerdictStatus::Held);
        judged.into_iter().flat_map(culprits).map(|finding| finding.expectation.name.as_str()).collect::<Vec<_>>().join(", ")
    }

    fn describe_verdict(&self, point: usize) -> Option<String> {
        self.verdicts.get(point).map(|judged| match self.culprits(point) {
            names if names.is_empty() => judged.verdict.name().to_string(),
            names => format!("{}: {names}", judged.verdict.name()),
        })
    }

    fn cells(estimates: &[Estimate]) -> Vec<String> {
        let texts = Vec::from_iter(estimates.iter().map(Estimate::rounded_text));
        let width = texts.iter().map(|[value, _]| value.chars().count()).max().unwrap_or(0);
        texts.iter().map(|[value, rest]| format!("{value:>width$}{rest}")).collect()
    }

    /// The lines that explain the marks of these columns.
    pub(super) fn footnotes(&self, columns: &[&Column]) -> Vec<String> {
        let (mut of_points, mut pooled) = (Footnotes::default(), Footnotes::default());
        for (shown, estimates) in columns {
            let heading = shown.heading();
            for (estimate, place) in estimates.iter().zip((0..).map(|point| place_of(&self.manifest, point))) {
                let cell = if place.is_empty() { heading.clone() } else { format!("{heading} at {place}") };
                for remark in estimate.remarks() {
                    let is_everywhere = estimates.iter().all(|other| other.remarks().contains(&remark));
                    of_points.add(if is_everywhere { &heading } else { &cell }, remark);
                }
                estimate.caveats.lines().into_iter().for_each(|line| of_points.add(&place, line));
            }
            Estimate::pooled_notes(estimates)
                .into_iter()
                .for_each(|note| pooled.add(&heading, format!("over all points, {note}")));
        }
        Some(of_points.lines()).filter(|lines| lines.len() <= FOOTNOTES_MAX).unwrap_or_else(|| pooled.lines())
    }

    pub fn grid(&self) -> Grid {
        let measures = self.shown_columns();
        let narrower = (1..=measures.len()).rev().map(|count| self.grid_of(&measures[..count], false));
        let mut grids = std::iter::once(self.grid_of(&measures, true)).chain(narrower).peekable();
        loop {
            let grid = grids.next().expect("the last grid is taken");
            if !self.is_default || grid.width() <= DEFAULT_WIDTH_MAX || grids.peek().is_none() {
                return grid;
            }
        }
    }

    /// Unless it `is_roomy`, the remarks on the points are notes, and a column in which all held is one too.
    fn grid_of(&self, measures: &[&Column], is_roomy: bool) -> Grid {
        let headings = self.keys().chain(measures.iter().map(|(shown, _)| shown.heading()));
        let mut grid = Grid::new(headings.chain(["verdict".to_string()]));
        let columns: Vec<Vec<String>> = measures.iter().map(|(_, estimates)| PointTable::cells(estimates)).collect();
        let has_verdicts = is_roomy || self.verdicts.iter().any(|judged| judged.verdict != VerdictStatus::Held);
        let mut remarks = Footnotes::default();
        for point in self.points() {
            let mut verdict = Vec::from_iter(self.describe_verdict(point).filter(|_| has_verdicts));
            match is_roomy {
                true => verdict.extend(self.remarks(point)),
                false => self
                    .remarks(point)
                    .into_iter()
                    .for_each(|remark| remarks.add(&place_of(&self.manifest, point as u64), remark)),
            }
            let cells = self.settings(point).chain(columns.iter().map(|column| column[point].clone()));
            grid.add_row(cells.chain([verdict.join("; ")]));
        }
        let all_held = (!has_verdicts && !self.verdicts.is_empty()).then(|| "All rows held.".to_string());
        all_held.into_iter().chain(remarks.lines()).for_each(|note| grid.add_note(note));
        grid.add_footnotes(self.footnotes(measures));
        if self.manifest.seeds > 1 {
            let methods = describe_methods(measures.iter().flat_map(|(_, estimates)| estimates));
            grid.add_note(format!("Metrics are means, with 95 % confidence intervals{methods}."));
        }
        let mut intervals = measures.iter().flat_map(|(_, estimates)| estimates).filter_map(Estimate::error_bar);
        if intervals.any(|(low, high)| !low.is_finite() || !high.is_finite()) {
            grid.add_note("… in brackets: too few runs have a value to bound that end; try more --seeds.".to_string());
        }
        let notes = measures.iter().flat_map(|(shown, _)| self.notes_on(shown));
        let notes = notes.chain(self.note_on_options.clone()).chain(crate::sweep::not_applied_note(&self.verdicts));
        notes.chain(missing_evidence_note(&self.verdicts).map(str::to_string)).for_each(|note| grid.add_note(note));
        grid.without_empty_columns()
    }

    pub(super) fn notes_on(&self, shown: &Shown) -> Vec<String> {
        let mut notes = Vec::new();
        let may_compare_protocols = self.manifest.axes.iter().any(may_change_protocol);
        if shown.metric() == Some("spread()") && may_compare_protocols && !self.is_default {
            notes.push(format!("spread() {STARTS_AT_REPLICA}."));
        }
        for metric in shown.inputs().iter().filter(|_| shown.metric().is_some()).map(|metric| &*metric.name) {
            let is_measured = |twin: &Twin| self.manifest.columns.iter().any(|column| column.name == twin.headline);
            let is_shown = |twin: &Twin| self.shown_columns().iter().any(|(other, _)| other.metric() == Some(twin.headline));
            let twin = metrics::shared(metric)
                .and_then(|metric| metric.twin)
                .filter(|twin| is_measured(twin) && !(self.is_default && is_shown(twin)));
            notes.extend(twin.map(|twin| twin.describe(metric) + "."));
        }

        if shown.is_cost() {
            notes.extend(self.unlike_notes.iter().cloned());
        }
        if shown.confidence_percent() != 95.0 {
            notes.push(format!("The intervals of {} are at {} %.", shown.name(), shown.confidence_percent()));
        }
        notes
    }

    /// Times are in seconds, and sizes in bytes.
    pub fn to_csv(&self) -> String {
        const VALUE_FIELDS: [&str; 4] = ["", "low", "high", "runs"];
        let (leading, added) = self.measures.split_at(self.leading_count);
        let headings = |columns: &[Column], ends: &[&str]| {
            let of_column = |(shown, _): &Column| {
                Vec::from_iter(ends.iter().map(|end| format!("{} {end}", shown.heading()).trim_end().to_string()))
            };
            columns.iter().flat_map(of_column).collect::<Vec<_>>()
        };
        let mut names: Vec<String> = self.keys().chain(headings(leading, &VALUE_FIELDS)).collect();
        names.extend(["verdict", "because", "remarks"].map(String::from));
        names.extend(headings(leading, &Estimate::CSV_FIELDS));
        names.push("caveats".to_string());
        names.extend(headings(added, &[&VALUE_FIELDS[..], &Estimate::CSV_FIELDS].concat()));
        let mut grid = Grid::new(names);
        for point in self.points() {
            let mut cells: Vec<String> = self.settings(point).collect();
            cells.extend(leading.iter().flat_map(|(_, estimates)| value_cells(&estimates[point])));
            cells.push(self.verdicts.get(point).map_or("", |judged| judged.verdict.name()).to_string());
            cells.extend([self.culprits(point), self.remarks(point).join("; ")]);
            cells.extend(leading.iter().flat_map(|(_, estimates)| estimates[point].csv_fields()));
            cells.push(self.caveats(point));
            for (_, estimates) in added {
                cells.extend(value_cells(&estimates[point]).into_iter().chain(estimates[point].csv_fields()));
            }
            grid.add_row(cells);
        }
        grid.to_csv()
    }

    fn caveats(&self, point: usize) -> String {
        let mut caveats = Footnotes::default();
        for (shown, estimates) in &self.measures {
            estimates[point].remarks().into_iter().for_each(|remark| caveats.add(&shown.heading(), remark));
            estimates[point].caveats.lines().into_iter().for_each(|line| caveats.add("", line));
        }
        caveats.lines().join("; ")
    }

    pub fn to_json(&self) -> Value {
        let column = |(shown, _): &(Shown, Vec<Estimate>)| {
            let unit = match shown.unit() {
                Unit::Seconds => "s",
                Unit::Bytes => "bytes",
                Unit::Ratio => "ratio",
                Unit::Count => "",
            };
            json!({ "name": shown.heading(), "unit": format!("{unit}{}", shown.period()) })
        };
        let row = |point: usize| {
            let cell = |(shown, estimates): &Column| {
                let estimate = &estimates[point];
                let statistics = estimate.of_all_runs();
                let interval = statistics.error_bar(estimate.support).map(|(low, high)| [low, high].map(number_json));
                let (value, runs) = (statistics.value.map(number_json), statistics.value.map_or(0, |_| statistics.count));
                (shown.heading(), json!({ "value": value, "interval": interval, "runs": runs, "estimate": estimate.to_json() }))
            };
            json!({
                "vary": self.manifest.settings(point as u64).iter().map(|(key, value)| format!("{key}={value}")).collect::<Value>(),
                "values": self.measures.iter().map(cell).collect::<Map<_, _>>(),
                "verdict": self.verdicts.get(point).map(|judged| judged.verdict.name()),
                "remarks": self.remarks(point),
            })
        };
        let (columns, rows): (Value, Value) = (self.measures.iter().map(column).collect(), self.points().map(row).collect());
        let unlike_notes = if self.measures.iter().any(|(shown, _)| shown.is_cost()) { &self.unlike_notes[..] } else { &[] };
        json!({ "columns": columns, "rows": rows, "not_alike": unlike_notes })
    }
}

/// The value, the ends of its interval, and its runs.
fn value_cells(estimate: &Estimate) -> [String; 4] {
    let statistics = estimate.of_all_runs();
    let (low, high) = statistics.error_bar(estimate.support).unzip();
    let text = |number: Option<f64>| number.map_or(String::new(), |number| number.to_string());
    [estimate.csv_value(), text(low), text(high), statistics.value.map_or(0, |_| statistics.count).to_string()]
}
