//! The measured table of a sweep, with a row for each point, as text, Markdown, CSV and JSON.

use super::keys::unquoted;
use super::measure::{Estimate, describe_methods};
use super::shown::{Shown, Values};
use super::verdicts::culprits;
use crate::escape::csv;
use crate::expect::VerdictStatus;
use crate::metrics::Unit;
use crate::numbers::{format_count, format_value};
use crate::report::grid::Grid;
use crate::report::json::number_json;
use crate::run::Unanswered;
use crate::run::reservations::STARTS_AT_REPLICA;
use crate::sweep::{Manifest, PointVerdict, missing_evidence_note};
use serde_json::{Map, Value, json};

/// Each list has an entry for every point, or is empty if the sweep does not tell.
pub struct PointTable {
    pub(super) manifest: Manifest,
    pub(super) measures: Vec<(Shown, Values)>,
    /// Whether the user has chosen no measures.
    pub(super) is_default: bool,
    pub(super) verdicts: Vec<PointVerdict>,
    pub(super) overloaded: Vec<bool>,
    pub(super) unanswered: Vec<Option<Unanswered>>,
    /// In percent of the answers.
    pub(super) refused: Vec<Option<f64>>,
}

impl PointTable {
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
            remarks.extend(verdict.caveat.map(|caveat| caveat.label().to_string()));
            remarks.extend(verdict.anomalies.iter().map(|check| format!("violates {check}, which is not promised")));
        }
        remarks
    }

    /// The expectations and checks that keep a point from holding.
    fn culprits(&self, point: usize) -> String {
        let judged = self.verdicts.get(point).filter(|judged| judged.verdict != VerdictStatus::Held);
        judged.into_iter().flat_map(culprits).map(|finding| finding.expectation.name.as_str()).collect::<Vec<_>>().join(", ")
    }

    fn describe_verdict(&self, point: usize) -> String {
        let verdict = self.verdicts.get(point).map(|judged| match self.culprits(point) {
            names if names.is_empty() => judged.verdict.name().to_string(),
            names => format!("{}: {names}", judged.verdict.name()),
        });
        verdict.into_iter().chain(self.remarks(point)).collect::<Vec<_>>().join("; ")
    }

    /// The values are aligned on their right, before their intervals.
    fn cells(&self, shown: &Shown, values: &Values) -> Vec<String> {
        let format = |value: f64| format_value(value, shown.unit()) + shown.period();
        let end = |value: f64| if value.is_finite() { format(value) } else { "…".to_string() };
        let numbers: Vec<String> =
            values.estimates.iter().map(|one| one.map_or("-".to_string(), |one| format(one.value))).collect();
        let width = numbers.iter().map(|number| number.chars().count()).max().unwrap_or(0);
        let cell = |(point, number): (usize, &String)| {
            let mut cell = format!("{number:>width$}");
            if let Some(Estimate { interval: Some((low, high)), .. }) = values.estimates[point] {
                cell += &format!(" [{}, {}]", end(low), end(high));
            }
            let runs = self.runs_with_value(values, point);
            if (1..self.manifest.seeds).contains(&runs) {
                cell += &format!(", in {} of {} runs", format_count(runs), format_count(self.manifest.seeds));
            }
            cell
        };
        numbers.iter().enumerate().map(cell).collect()
    }

    fn runs_with_value(&self, values: &Values, point: usize) -> u64 {
        values.estimates[point].map_or(0, |_| self.manifest.seeds - values.without_value.get(point).unwrap_or(&0))
    }

    pub fn grid(&self) -> Grid {
        let headings = self.keys().chain(self.measures.iter().map(|(shown, _)| shown.heading()));
        let mut grid = Grid::new(headings.chain(["verdict".to_string()]).collect());
        let columns: Vec<Vec<String>> = self.measures.iter().map(|(shown, values)| self.cells(shown, values)).collect();
        for point in self.points() {
            let cells = self.settings(point).chain(columns.iter().map(|column| column[point].clone()));
            grid.rows.push(cells.chain([self.describe_verdict(point)]).collect());
        }
        if self.manifest.seeds > 1 {
            let methods = describe_methods(self.measures.iter().flat_map(|(_, values)| &values.estimates).flatten());
            grid.add_note(format!(
                "A metric stands for its mean over the runs. Brackets hold 95 % confidence intervals{methods}."
            ));
        }
        let notes = self.measures.iter().flat_map(|(shown, values)| self.notes_on(shown, values));
        let notes = notes.chain(crate::sweep::not_applied_note(&self.verdicts));
        notes.chain(missing_evidence_note(&self.verdicts).map(str::to_string)).for_each(|note| grid.add_note(note));
        grid
    }

    pub(super) fn notes_on(&self, shown: &Shown, values: &Values) -> Vec<String> {
        let (mut notes, runs) = (Vec::new(), format_count(self.manifest.rows()));
        if values.runs_without_value() > 0 {
            let missing = format_count(values.runs_without_value());
            notes.push(format!("{missing} of {runs} runs have no value for the {}.", shown.name()));
        }
        if values.incomplete_runs > 0 {
            let count = format_count(values.incomplete_runs);
            notes.push(format!("{count} of {runs} runs count for the {} although a metric has no value.", shown.name()));
        }
        let may_compare_protocols = self.keys().any(|key| ["case", "protocol", "protocol.use"].contains(&key.as_str()));
        if let Some(metric @ ("spread()" | "convergence.time")) =
            shown.metric().filter(|_| may_compare_protocols && !self.is_default)
        {
            notes.push(format!("{metric} {STARTS_AT_REPLICA}."));
        }
        if shown.confidence_percent() != 95.0 {
            notes.push(format!("The intervals of {} are at {} %.", shown.name(), shown.confidence_percent()));
        }
        notes
    }

    /// Times are in seconds, and sizes in bytes.
    pub fn to_csv(&self) -> String {
        let names = self.measures.iter().flat_map(|(shown, _)| ["", " low", " high", " runs"].map(|end| shown.heading() + end));
        let mut lines =
            vec![self.keys().chain(names).map(|name| csv(&name)).chain(["verdict,because,remarks".to_string()]).collect()];
        for point in self.points() {
            let mut cells: Vec<String> = self.settings(point).map(|value| csv(&value)).collect();
            for (_, values) in &self.measures {
                let estimate = values.estimates[point];
                let (low, high) = estimate.and_then(|estimate| estimate.interval).unzip();
                cells.extend([estimate.map(|one| one.value), low, high].map(|it| it.map_or(String::new(), |it| it.to_string())));
                cells.push(self.runs_with_value(values, point).to_string());
            }
            cells.push(self.verdicts.get(point).map_or("", |judged| judged.verdict.name()).to_string());
            cells.push(csv(&self.culprits(point)));
            cells.push(csv(&self.remarks(point).join("; ")));
            lines.push(cells);
        }
        lines.iter().map(|cells: &Vec<String>| cells.join(",") + "\n").collect()
    }

    pub fn to_json(&self) -> Value {
        let column = |(shown, _): &(Shown, Values)| {
            let unit = match shown.unit() {
                Unit::Seconds => "s",
                Unit::Bytes => "bytes",
                Unit::Ratio => "ratio",
                Unit::Count => "",
            };
            json!({ "name": shown.heading(), "unit": format!("{unit}{}", shown.period()) })
        };
        let row = |point: usize| {
            let cell = |(shown, values): &(Shown, Values)| {
                let estimate = values.estimates[point];
                let interval = estimate.and_then(|estimate| estimate.interval).map(|(low, high)| [low, high].map(number_json));
                let value = estimate.map(|estimate| number_json(estimate.value));
                (shown.heading(), json!({ "value": value, "interval": interval, "runs": self.runs_with_value(values, point) }))
            };
            json!({
                "vary": self.manifest.settings(point as u64).iter().map(|(key, value)| format!("{key}={value}")).collect::<Value>(),
                "values": self.measures.iter().map(cell).collect::<Map<_, _>>(),
                "verdict": self.verdicts.get(point).map(|judged| judged.verdict.name()),
                "remarks": self.remarks(point),
            })
        };
        json!({ "columns": self.measures.iter().map(column).collect::<Value>(), "rows": self.points().map(row).collect::<Value>() })
    }
}
