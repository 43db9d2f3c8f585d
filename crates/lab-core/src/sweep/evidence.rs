//! The evidence of a sweep: what judging its points needs beyond the metrics in its rows. For each point, these are the
//! expectations, the checks and the notes of each run and, if an expectation pools them or the scenario has a
//! `[window]`, the latencies of each run.

use super::checks::{Kind, essence};
use super::stored_notes::StoredNotes;
use quorate_engine::collections::ChunkMap;
use quorate_harness::job::Findings;
use quorate_harness::options::OptionValue;
use quorate_run::stored::findings;
use quorate_run::value::{RunNotes, RunRow};
use quorate_scenario::expect::{Expectation, NotApplied};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Latencies, LatencyScope, Unserved};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::fmt::Write;
use std::iter::repeat_n;

/// The evidence of consecutive rows.
#[derive(Clone, Default, Debug)]
pub struct Evidence {
    /// In ascending order of points.
    points: Vec<PointEvidence>,
}

/// The evidence of consecutive rows of one point.
#[derive(Clone, Debug)]
pub(super) struct PointEvidence {
    point: u64,
    pub(super) first_row: u64,
    /// Includes the bounds that do not apply, whose values figures show.
    pub(super) expectations: Vec<Expectation>,
    pub(super) not_applied: Vec<NotApplied>,
    /// The names that the scenario gives the nodes of a program. `None` in the parts of earlier releases, whose outcomes do not
    /// distinguish the kinds of violation.
    pub(super) node_names: Option<Vec<String>>,
    /// The distinct combinations of verdicts. Each keeps the explanations of its first run, because reports quote no later run.
    pub(super) outcomes: Vec<Findings>,
    /// Finds an outcome by its [`essence`] while runs are added.
    outcome_indices: ChunkMap<Vec<(&'static str, Kind, String)>, usize>,
    /// For each run, an index into `outcomes`.
    pub(super) runs: Vec<usize>,
    pub(super) notes: StoredNotes,
    /// Empty unless the latencies are pooled. If no expectation does that, they cover only the measurement window.
    pub(super) latencies: Vec<Latencies>,
}

impl Evidence {
    /// Adds the run of the next row.
    pub(super) fn add_run(&mut self, point: u64, row: u64, plan: &Plan, run: RunRow) {
        if self.points.last().is_none_or(|last| last.point != point) {
            let (outcomes, outcome_indices, runs, notes, latencies) = Default::default();
            let node_names = match plan.options.get("node-names") {
                Some(OptionValue::Words(names)) => Some(names),
                _ => Some(Vec::new()),
            };
            let first_row = row;
            self.points.push(PointEvidence {
                point,
                first_row,
                expectations: plan.measured_expectations(),
                not_applied: plan.not_applied(),
                node_names,
                outcomes,
                outcome_indices,
                runs,
                notes,
                latencies,
            });
        }
        let current = self.points.last_mut().expect("the point was just added");
        let outcome = current.outcome_index(run.checks);
        current.runs.push(outcome);
        current.notes.add_run(run.notes);
        if plan.pools_latencies() {
            current.latencies.push(run.latencies);
        } else if plan.window_margins().is_some() {
            current.latencies.push(Latencies::select(Cow::Owned(run.latencies), LatencyScope::Window).into_owned());
        }
    }

    /// Appends the evidence of the rows that follow.
    pub fn append(&mut self, other: Evidence) {
        for next in other.points {
            let Some(last) = self.points.last_mut().filter(|last| last.point == next.point) else {
                self.points.push(next);
                continue;
            };
            let indices: Vec<usize> = next.outcomes.into_iter().map(|checks| last.outcome_index(checks)).collect();
            last.runs.extend(next.runs.iter().map(|outcome| indices[*outcome]));
            last.notes.append(next.notes);
            last.latencies.extend(next.latencies);
        }
    }

    pub(super) fn of_point(&self, point: u64) -> Option<&PointEvidence> {
        self.points.binary_search_by_key(&point, |evidence| evidence.point).ok().map(|index| &self.points[index])
    }

    pub fn checks(&self, point: u64, row: u64) -> Option<&Findings> {
        let evidence = self.of_point(point)?;
        evidence.outcomes.get(evidence.outcome_of(row)?)
    }

    /// `None` if an earlier release stored the row.
    pub fn notes(&self, point: u64, row: u64) -> Option<RunNotes> {
        let evidence = self.of_point(point)?;
        evidence.notes.of_run(evidence.index_of(row)?)
    }

    /// The [`RunNotes::caveat_names`] of all rows: the distinct ones of each point, with the index of each of its runs.
    pub(crate) fn caveat_names(&self) -> impl Iterator<Item = (Vec<String>, &[usize])> {
        self.points.iter().map(|point| (point.notes.shapes.iter().map(RunNotes::caveat_names).collect(), &point.notes.runs[..]))
    }

    /// The latencies of a row's run, if they are stored.
    pub(crate) fn latencies(&self, point: u64, row: u64) -> Option<&Latencies> {
        let evidence = self.of_point(point)?;
        evidence.latencies.get(row.checked_sub(evidence.first_row)? as usize)
    }

    /// Whether the expectation of this name applies at a point.
    pub fn is_applied(&self, point: u64, name: &str) -> bool {
        self.of_point(point).is_none_or(|evidence| evidence.not_applied.iter().all(|entry| entry.name != name))
    }

    /// The expectations at a point, also those that do not apply. `None` if none of the rows belongs to the point.
    pub fn expectations(&self, point: u64) -> Option<&[Expectation]> {
        self.of_point(point).map(|evidence| &evidence.expectations[..])
    }

    /// Encodes the evidence as JSON. The bytes do not depend on how the rows were divided into blocks.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.points.iter().map(PointEvidence::to_json).collect::<Value>().to_string().into_bytes()
    }

    /// The inverse of [`Evidence::to_bytes`]. Returns `None` unless the bytes hold the evidence of exactly `row_count` rows.
    pub fn from_bytes(bytes: &[u8], row_count: usize) -> Option<Evidence> {
        let mut rows_left = row_count;
        let document: Value = serde_json::from_slice(bytes).ok()?;
        let points = parse_list(&document, |point| PointEvidence::from_json(point, &mut rows_left))?;
        (rows_left == 0).then_some(Evidence { points })
    }
}

impl PointEvidence {
    /// The index in `outcomes` of a row's run.
    pub(super) fn outcome_of(&self, row: u64) -> Option<usize> {
        self.index_of(row).map(|index| self.runs[index])
    }

    /// The position of a row among `runs`.
    pub(super) fn index_of(&self, row: u64) -> Option<usize> {
        Some(row.checked_sub(self.first_row)? as usize).filter(|index| *index < self.runs.len())
    }

    fn outcome_index(&mut self, checks: Findings) -> usize {
        let names = self.node_names.as_deref().unwrap_or_default();
        // Most runs have the outcome of the run before, which spares them the look-up.
        if let Some(previous) =
            self.runs.last().filter(|index| essence(&self.outcomes[**index], names).eq(essence(&checks, names)))
        {
            return *previous;
        }
        let key = essence(&checks, names).map(|(name, kind, reason)| (name, kind, reason.to_string())).collect();
        *self.outcome_indices.entry(key).or_insert_with(|| {
            self.outcomes.push(checks);
            self.outcomes.len() - 1
        })
    }

    fn to_json(&self) -> Value {
        let mut stored = json!({
            "point": self.point,
            "first_row": self.first_row,
            "expectations": self.expectations.iter().map(Expectation::to_stored).collect::<Value>(),
            "node_names": self.node_names,
            "outcomes": self.outcomes.iter().map(findings::to_json).collect::<Value>(),
            "runs": format_repetitions(&self.runs),
            "notes": self.notes.to_json(),
            "latencies": self.latencies.iter().map(latencies_json).collect::<Value>(),
        });
        NotApplied::add_to_json(&self.not_applied, &mut stored);
        stored
    }

    fn from_json(stored: &Value, rows_left: &mut usize) -> Option<PointEvidence> {
        let outcomes = parse_list(&stored["outcomes"], findings::from_json)?;
        let runs = parse_repetitions(&stored["runs"], outcomes.len(), *rows_left)?;
        *rows_left -= runs.len();
        let notes =
            stored.get("notes").map_or(Some(StoredNotes::default()), |notes| StoredNotes::from_json(notes, runs.len()))?;
        Some(PointEvidence {
            point: stored["point"].as_u64()?,
            first_row: stored["first_row"].as_u64()?,
            expectations: parse_list(&stored["expectations"], Expectation::from_stored)?,
            not_applied: stored.get("not_applied").map_or(Some(Vec::new()), |list| parse_list(list, NotApplied::from_json))?,
            node_names: parse_list(&stored["node_names"], |name| name.as_str().map(str::to_string)),
            outcomes,
            outcome_indices: ChunkMap::new(),
            runs,
            notes,
            latencies: parse_list(&stored["latencies"], parse_latencies)?,
        })
    }
}

/// One histogram, or a list of that of the run and that of its measurement window.
fn latencies_json(latencies: &Latencies) -> Value {
    let all = histogram_json(latencies);
    latencies.narrower_window().map_or_else(|| all.clone(), |window| json!([all, histogram_json(window)]))
}

fn histogram_json(latencies: &Latencies) -> Value {
    let answered = format_pairs(latencies.counts());
    let Some(unserved) = latencies.unserved() else { return answered.into() };
    json!({
        "answered": answered,
        "refused_while_down": format_pairs(unserved.refused_while_down.counts()),
        "abandoned": unserved.abandoned_count,
        "in_flight": format_pairs(unserved.in_flight.counts()),
    })
}

fn parse_latencies(stored: &Value) -> Option<Latencies> {
    if stored.is_array() {
        Some(parse_histogram(&stored[0])?.with_window(parse_histogram(&stored[1])?))
    } else {
        parse_histogram(stored)
    }
}

fn parse_histogram(stored: &Value) -> Option<Latencies> {
    let parse = |counts: &Value| Some(Latencies::from_counts(parse_pairs(counts)?.into_iter()));
    if stored.is_string() {
        return parse(stored);
    }
    let unserved = Unserved {
        refused_while_down: parse(&stored["refused_while_down"])?,
        abandoned_count: stored["abandoned"].as_u64()?,
        in_flight: parse(&stored["in_flight"])?,
    };
    Some(parse(&stored["answered"])?.with_unserved(unserved))
}

pub(super) fn parse_list<T>(list: &Value, parse: impl FnMut(&Value) -> Option<T>) -> Option<Vec<T>> {
    list.as_array()?.iter().map(parse).collect()
}

/// Formats each index with the number of its consecutive occurrences.
pub(super) fn format_repetitions(indices: &[usize]) -> String {
    format_pairs(indices.chunk_by(usize::eq).map(|same| (same[0] as u64, same.len() as u64)))
}

/// Returns `None` unless there are at most `count_max` indices, all below `end`.
pub(super) fn parse_repetitions(stored: &Value, end: usize, count_max: usize) -> Option<Vec<usize>> {
    let mut indices = Vec::new();
    for (index, count) in parse_pairs(stored)? {
        if index >= end as u64 || count > (count_max - indices.len()) as u64 {
            return None;
        }
        indices.extend(repeat_n(index as usize, count as usize));
    }
    Some(indices)
}

/// Formats pairs as one string, `1:20 3:4`, which takes a tenth of the memory of a JSON list.
fn format_pairs(pairs: impl Iterator<Item = (u64, u64)>) -> String {
    let mut text = String::new();
    for (value, count) in pairs {
        let separator = if text.is_empty() { "" } else { " " };
        write!(text, "{separator}{value}:{count}").expect("writing to a string succeeds");
    }
    text
}

fn parse_pairs(text: &Value) -> Option<Vec<(u64, u64)>> {
    let parse_pair = |pair: &str| pair.split_once(':').and_then(|(value, count)| value.parse().ok().zip(count.parse().ok()));
    text.as_str()?.split_ascii_whitespace().map(parse_pair).collect()
}
