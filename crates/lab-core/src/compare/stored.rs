//! The comparisons between the cases of a sweep, as `sweep.json` stores them. Judging them needs no scenario and no program.

use super::measured_runs::MeasuredRuns;
use crate::sweep::{Axis, Manifest, Sweep};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_run::estimate::Measure;
use quorate_scenario::expect::RelativeBound;
use serde_json::{Map, Value, json};

pub struct StoredComparisons {
    /// Most points share their entry with others.
    distinct: Vec<Entry>,
    /// For each point, an index into `distinct`.
    points: Vec<usize>,
}

struct Entry {
    bounds: Vec<RelativeBound>,
    /// What the comparisons of any point read from the runs of this one, by its text.
    measures: Vec<(String, Measure)>,
}

impl StoredComparisons {
    /// `None` if the sweep has no cases.
    pub fn to_json(sweep: &Sweep) -> Option<Value> {
        let manifest = &sweep.manifest;
        if !manifest.axes.iter().any(Axis::is_named) {
            return None;
        }
        let all_bounds = sweep.plans().iter().flat_map(|plan| &plan.relative_bounds);
        // The setting of each case that a comparison refers to, with the measure that it reads there.
        let references: ChunkSet<((&str, &str), &str)> = all_bounds
            .filter_map(|bound| Some(((bound.axis.as_str(), bound.reference_case.as_deref()?), bound.reference_measure.as_str())))
            .collect();
        let (mut distinct, mut indices, mut points) = (Vec::new(), ChunkMap::new(), Vec::new());
        for (point, plan) in (0..).zip(sweep.plans()) {
            let settings = manifest.settings(point);
            let bounds = plan.relative_bounds.iter().filter(|bound| bound.reference_case.is_some());
            let referred = references.iter().filter(|(reference, _)| settings.contains(reference)).map(|(_, text)| *text);
            let columns = Vec::from_iter(manifest.columns.iter().map(|column| column.metric_in(plan)));
            let store = |text: &str| {
                Some((text.to_string(), MeasuredRuns::new(text, &columns, Some(plan)).ok()?.measure.to_stored(plan)))
            };
            let measures: Map<String, Value> =
                bounds.clone().map(|bound| bound.measure.as_str()).chain(referred).filter_map(store).collect();
            let entry = json!({ "bounds": bounds.map(RelativeBound::to_stored).collect::<Value>(), "measures": measures });
            points.push(*indices.entry(entry.to_string()).or_insert_with(|| {
                distinct.push(entry);
                distinct.len() - 1
            }));
        }
        Some(json!({ "distinct": distinct, "points": points }))
    }

    /// `None` unless these are the comparisons of all points of the sweep.
    pub fn from_json(stored: &Value, manifest: &Manifest) -> Option<StoredComparisons> {
        let distinct: Vec<Entry> = stored["distinct"].as_array()?.iter().map(Entry::from_json).collect::<Option<_>>()?;
        let index = |index: &Value| usize::try_from(index.as_u64()?).ok().filter(|index| *index < distinct.len());
        let points: Vec<usize> = stored["points"].as_array()?.iter().map(index).collect::<Option<_>>()?;
        (points.len() as u64 == manifest.points()).then_some(StoredComparisons { distinct, points })
    }

    fn entry(&self, point: u64) -> &Entry {
        &self.distinct[self.points[point as usize]]
    }

    /// The comparisons that bound a point.
    pub fn bounds(&self, point: u64) -> &[RelativeBound] {
        &self.entry(point).bounds
    }

    /// Like [`MeasuredRuns::new`]. `None` unless a comparison reads this measure at the point.
    pub fn measured_runs(&self, manifest: &Manifest, point: u64, text: &str) -> Option<MeasuredRuns> {
        let (_, measure) = self.entry(point).measures.iter().find(|(known, _)| known == text)?;
        Some(MeasuredRuns::of_measure(measure.clone(), manifest.columns.iter().map(|column| column.name.as_str()), None))
    }
}

impl Entry {
    fn from_json(stored: &Value) -> Option<Entry> {
        let measure = |(text, measure): (&String, &Value)| Some((text.clone(), Measure::from_stored(measure)?));
        Some(Entry {
            bounds: stored["bounds"].as_array()?.iter().map(RelativeBound::from_stored).collect::<Option<_>>()?,
            measures: stored["measures"].as_object()?.iter().map(measure).collect::<Option<_>>()?,
        })
    }
}
