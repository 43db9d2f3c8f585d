//! Formats the verdicts on the points of a sweep as text, CSV and JSON.

use super::quantities::{CsvQuantities, quantities_json};
use super::{Manifest, PointVerdict};
use quorate_engine::collections::ChunkMap;
use quorate_run::estimate::Estimate;
use quorate_run::judge::ExpectationResult;
use quorate_run::report::grid::{Grid, csv_line, finite_cell};
use quorate_run::report::json::pooled_latencies_json;
use quorate_run::report::text::window::{describe_pooled, omission};
use quorate_run::value::MARK;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::{NotApplied, VerdictStatus};
use quorate_scenario::numbers::count_with_noun;
use serde_json::{Value, json};

/// The text lists at most this many points. If there are more, it omits those that held without overload.
const LISTED_POINTS_MAX: usize = 100;

/// Counts the points by verdict: `3 held, 1 failed, 0 undecided`.
pub fn count_verdicts(verdicts: &[PointVerdict]) -> String {
    let count = |status: VerdictStatus| verdicts.iter().filter(|point| point.verdict == status).count();
    let statuses = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided];
    statuses.map(|status| format!("{} {}", count(status), status.name())).join(", ")
}

/// Says what the verdicts lack if an earlier release wrote the sweep. `verdicts` is empty if its scenario cannot be read either.
pub fn missing_evidence_note(verdicts: &[PointVerdict]) -> Option<&'static str> {
    if verdicts.is_empty() {
        return Some(
            "An earlier release wrote this sweep, and its scenario cannot be read, so the points have no verdicts. \
             Each run was judged alone, which decides no rate or statistic.",
        );
    }
    verdicts.iter().any(|point| point.lacks_evidence).then_some(
        "An earlier release wrote this sweep without the verdicts of checks. The expectations were read from the scenario.",
    )
}

/// Names the expectations that do not apply at all points, in a sentence.
pub(crate) fn not_applied_note(verdicts: &[PointVerdict]) -> Option<String> {
    let mut counts: Vec<(&str, u64)> = Vec::new();
    for entry in verdicts.iter().flat_map(|point| &point.not_applied) {
        match counts.iter_mut().find(|(name, _)| *name == entry.name) {
            Some((_, count)) => *count += 1,
            None => counts.push((&entry.name, 1)),
        }
    }
    let describe = |(name, count): &(&str, u64)| format!("expect.{} at {}", one_line(name), count_with_noun(*count, "point"));
    (!counts.is_empty()).then(|| format!("Not applied: {}.", counts.iter().map(describe).collect::<Vec<_>>().join(", ")))
}

/// Lists each point with the verdicts on its expectations.
pub fn verdicts_to_text(manifest: &Manifest, verdicts: &[PointVerdict]) -> String {
    let is_listed = |point: &&PointVerdict| {
        verdicts.len() <= LISTED_POINTS_MAX
            || point.verdict != VerdictStatus::Held
            || point.overloaded.is_some()
            || !point.caveats.is_empty()
    };
    let listed: Vec<&PointVerdict> = verdicts.iter().filter(is_listed).take(LISTED_POINTS_MAX).collect();
    let mut text = String::new();
    for point in &listed {
        let settings: Vec<String> = manifest.settings(point.point).iter().map(|(key, value)| format!("{key}={value}")).collect();
        let name = if settings.is_empty() { manifest.scenario.clone() } else { settings.join(" ") };
        let overloaded = point.overloaded.map_or_else(String::new, |overloaded| format!(", {overloaded}"));
        text += &format!("{}: {}{overloaded}\n", one_line(&name), point.qualified_verdict());
        if let Some(latencies) = &point.window_latencies {
            text += &format!("  window.latency {}{}\n", describe_pooled(latencies), omission(point.window_unanswered));
        }
        for ExpectationResult { expectation, verdict, .. } in &point.findings {
            text +=
                &format!("  {:9}  {}: {}\n", verdict.standing.name(), one_line(&expectation.name), one_line(&verdict.observed));
        }
        text.extend(
            point.not_applied.iter().map(|entry| format!("  {}  {}: {entry}\n", NotApplied::LABEL, one_line(&entry.name))),
        );
        text.extend(point.caveats.lines().iter().map(|line| format!("  {MARK} {}\n", one_line(line))));
    }
    if listed.len() < verdicts.len() {
        text += &format!("verdicts.csv has {} more\n", count_with_noun((verdicts.len() - listed.len()) as u64, "point"));
        text.extend(not_applied_note(verdicts).map(|note| note + "\n"));
    }
    text
}

/// Formats one CSV line per point and finding. A point without findings has a line too.
pub fn verdicts_to_csv(manifest: &Manifest, verdicts: &[PointVerdict]) -> String {
    let quantities = CsvQuantities::new(manifest);
    let keys = manifest.axes.iter().map(|axis| axis.key.as_str());
    let headings = keys.chain(["point_verdict", "expectation", "text", "verdict", "value", "low", "high", "observed"]);
    let mut grid = Grid::new(headings.chain(quantities.headings()).chain(Estimate::CSV_FIELDS).chain(["caveats"]));
    for point in verdicts {
        let mut add_row = |cells: [&str; 7], estimate: Option<&Estimate>| {
            let settings = manifest.settings(point.point).into_iter().map(|(_, value)| value);
            let cells =
                settings.chain([point.verdict.name()]).chain(cells).map(String::from).chain(quantities.cells(point.point));
            let caveats = estimate.map_or_else(|| point.caveats.lines(), Estimate::notes).join("; ");
            grid.add_row(cells.chain(estimate.map(Estimate::csv_fields).unwrap_or_default()).chain([caveats]));
        };
        if point.findings.is_empty() && point.not_applied.is_empty() {
            add_row([""; 7], None);
        }
        for ExpectationResult { expectation, is_declared, verdict, estimate } in &point.findings {
            let name = if *is_declared { expectation.name.as_str() } else { "" };
            let value = estimate.as_ref().map_or_else(|| finite_cell(verdict.value), Estimate::csv_value);
            let interval = estimate.as_ref().map_or(verdict.interval, |estimate| estimate.of_all_runs().interval);
            let [low, high] = [interval.map(|ends| ends.low), interval.map(|ends| ends.high)].map(finite_cell);
            add_row(
                [name, &expectation.text, verdict.standing.name(), &value, &low, &high, &verdict.observed],
                estimate.as_ref(),
            );
        }
        point
            .not_applied
            .iter()
            .for_each(|entry| add_row([&entry.name, &entry.text, NotApplied::LABEL, "", "", "", &entry.reason], None));
    }
    grid.to_csv()
}

/// A line of `verdicts.csv` about an expectation that applies.
pub struct ListedVerdict {
    pub point: u64,
    pub name: String,
    pub text: String,
    pub standing: VerdictStatus,
    pub observed: String,
}

/// Reads what any version has written with [`verdicts_to_csv`].
pub fn verdicts_from_csv(manifest: &Manifest, csv: &str) -> Vec<ListedVerdict> {
    let settings = |point| csv_line(manifest.settings(point).into_iter().map(|(_, value)| value));
    let points: ChunkMap<String, u64> = (0..manifest.points()).map(|point| (settings(point), point)).collect();
    let parse = |line: &str| {
        let cells = split_cells(line);
        let (settings, [_, name, text, verdict, _, _, _, observed, ..]) = cells.split_at_checked(manifest.axes.len())? else {
            return None;
        };
        let statuses = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided];
        Some(ListedVerdict {
            point: *points.get(&csv_line(settings))?,
            name: name.clone(),
            text: text.clone(),
            standing: statuses.into_iter().find(|status| status.name() == verdict)?,
            observed: observed.clone(),
        })
    };
    csv.lines().skip(1).filter_map(parse).filter(|listed| !listed.name.is_empty()).collect()
}

/// The inverse of [`csv_line`], except that a `'` before a formula stays.
fn split_cells(line: &str) -> Vec<String> {
    let (mut cells, mut cell, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut characters = line.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => cell.push('"'),
            '"' => is_quoted = !is_quoted,
            ',' if !is_quoted => cells.push(std::mem::take(&mut cell)),
            _ => cell.push(character),
        }
    }
    cells.push(cell);
    cells
}

impl PointVerdict {
    /// The expectations have the same fields as in the report of `quorate run --seeds`.
    pub fn to_json(&self, manifest: &Manifest) -> Value {
        let finding_json = |finding: &ExpectationResult| {
            let mut entry = finding.to_json(manifest.first_seed);
            // In a sweep, the estimate follows the interval.
            entry.as_object_mut().and_then(|keys| keys.shift_insert(6, "estimate".to_string(), keys["estimate"].clone()));
            entry
        };
        let findings = |is_declared: bool| {
            self.findings.iter().filter(|finding| finding.is_declared == is_declared).map(finding_json).collect::<Value>()
        };
        let mut point = json!({
            "vary": manifest.settings(self.point).iter().map(|(key, value)| format!("{key}={value}")).collect::<Value>(),
            "quantities": quantities_json(manifest, self.point),
            "verdict": self.verdict.name(),
            "first_failed_seed": self.first_failed_seed,
            "anomalies": self.anomalies,
            "expectations": findings(true),
            "checks": findings(false),
            "caveats": self.caveats.to_json(),
            "overloaded": self.overloaded.is_some(),
            "window": self.window_latencies.as_ref().map(pooled_latencies_json),
        });
        NotApplied::add_to_json(&self.not_applied, &mut point);
        point
    }
}
