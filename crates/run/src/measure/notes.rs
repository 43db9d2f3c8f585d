//! The notes of a run: its caveats, and the readings and marks of single values.

use super::caveats::{CaveatKind, Concern, RunCaveat};
use super::phase::ShiftedRun;
use super::untested::Untested;
use quorate_engine::setup::StopCondition;
use quorate_scenario::expect::Censoring;
use quorate_scenario::metrics::headlines::{HEADLINES, is_headline};
use quorate_scenario::omissions::{self, Limit, Omission};
use quorate_scenario::plan::Plan;
use quorate_scenario::reading::Reading;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// Empty for a run in which nothing is amiss.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct RunNotes {
    /// Only some of many runs are repeated with later faults.
    pub shifted: Option<Box<ShiftedRun>>,
    /// At most one of each kind.
    pub caveats: Vec<RunCaveat>,
    /// These replace the listed values.
    pub readings: Vec<(Arc<str>, Reading)>,
    pub omissions: Vec<(Arc<str>, Omission)>,
    /// The values that bounds judge in place of the listed ones, in the order of the names.
    pub censored: Vec<(Arc<str>, Censoring)>,
    pub untested: Vec<Untested>,
    /// Whether the notes were not stored. The declaration of a metric then has to say why a value is missing.
    pub are_unknown: bool,
}

impl RunNotes {
    pub fn unknown() -> RunNotes {
        RunNotes { are_unknown: true, ..RunNotes::default() }
    }

    /// The notes of a run that an earlier release has stored. They name only the caveats that such a run can have had. `plan` is
    /// `None` if the scenario can no longer be read.
    pub fn of_earlier_release(plan: Option<&Plan>) -> RunNotes {
        let has_faults = |plan: &Plan| {
            !plan.timeline.is_empty()
                || !plan.network.changes.is_empty()
                || !plan.settings.steps.is_empty()
                || plan.has_fixed_nemesis()
        };
        let possible = [
            (CaveatKind::UnknownEffects, plan.is_none_or(has_faults)),
            (CaveatKind::UnknownEnd, plan.is_none_or(|plan| plan.until == StopCondition::Converged)),
        ];
        let caveats = possible.into_iter().filter(|(_, is_possible)| *is_possible).map(|(kind, _)| RunCaveat::plain(kind));
        RunNotes { caveats: caveats.collect(), ..RunNotes::unknown() }
    }

    pub fn reading(&self, name: &str) -> Option<Reading> {
        self.readings.iter().find(|(metric, _)| **metric == *name).map(|(_, reading)| *reading)
    }

    pub fn omissions_of(&self, name: &str) -> impl Iterator<Item = Omission> {
        self.omissions.iter().filter(move |(metric, _)| **metric == *name).map(|(_, omission)| *omission)
    }

    pub fn has_limit(&self, name: &str, limit: Limit) -> bool {
        self.omissions_of(name).any(|omission| omission == Omission::Limit(limit))
    }

    pub fn has_earlier_definition(&self) -> bool {
        self.omissions.iter().any(|(_, omission)| *omission == Omission::Limit(Limit::EarlierDefinition))
    }

    /// The metrics that have a reading or a mark, perhaps several times.
    pub fn noted_metrics(&self) -> impl Iterator<Item = &Arc<str>> {
        self.readings.iter().map(|(name, _)| name).chain(self.omissions.iter().map(|(name, _)| name))
    }

    /// The metrics that later faults have changed.
    pub fn shifted_metrics(&self) -> impl Iterator<Item = &Arc<str>> {
        self.shifted.iter().flat_map(|shifted| shifted.metrics())
    }

    /// Moves the marks of each metric up to its first, which is their order in JSON.
    pub fn group_marks(&mut self) {
        for index in 1..self.omissions.len() {
            let (earlier, later) = self.omissions.split_at(index);
            if let Some(previous) = earlier.iter().rposition(|(name, _)| *name == later[0].0) {
                self.omissions[previous + 1..=index].rotate_right(1);
            }
        }
    }

    /// Visits the counts and times of the marks, in which runs differ even if their marks are the same.
    pub fn for_each_number(&mut self, mut visit: impl FnMut(&mut u64)) {
        for (_, omission) in &mut self.omissions {
            match omission {
                Omission::UpperBound(resolution) => visit(resolution),
                Omission::UnfinishedWaits { count, total, oldest } => {
                    [count, total].into_iter().chain(oldest).for_each(&mut visit)
                }
                Omission::Share(share) => [&mut share.count, &mut share.total].into_iter().for_each(&mut visit),
                Omission::Limit(_) => {}
            }
        }
        for (_, censoring) in &mut self.censored {
            censoring.for_each_number(&mut visit);
        }
    }

    /// The kinds of the caveats, between spaces.
    pub fn caveat_names(&self) -> String {
        let kinds = self.caveats.iter().map(|caveat| caveat.kind).filter(|kind| kind.concerns(Concern::ANY));
        kinds.map(CaveatKind::name).collect::<Vec<_>>().join(" ")
    }

    /// Adds the fields `caveats`, `qualifiers` and `value_caveats` to the object of a run, and `censored`, `untested` and
    /// `later_faults` if it has any.
    pub fn add_to_json(&self, run: &mut Value) {
        if self.are_unknown {
            return;
        }
        run["caveats"] =
            self.caveats.iter().map(|caveat| json!({ "kind": caveat.kind.name(), "detail": caveat.detail })).collect();
        let (mut qualifiers, mut lists) = (Map::new(), Map::new());
        qualifiers.extend(self.readings.iter().map(|(name, reading)| (name.to_string(), reading.to_json())));
        for (name, omission) in &self.omissions {
            qualifiers.entry(&**name).or_insert_with(|| omissions::to_json(*omission));
            lists.entry(&**name).or_insert_with(|| self.omissions_of(name).map(omissions::to_json).collect());
        }
        run["qualifiers"] = qualifiers.into();
        run["value_caveats"] = lists.into();
        if !self.censored.is_empty() {
            run["censored"] = self.censored.iter().map(|(name, censoring)| (name.to_string(), censoring.to_json())).collect();
        }
        if !self.untested.is_empty() {
            run["untested"] = self.untested.iter().map(Untested::to_json).collect();
        }
        if let Some(shifted) = &self.shifted {
            run["later_faults"] = shifted.to_json();
        }
    }

    /// Reads the fields of [`RunNotes::add_to_json`]. Returns `None` if they are missing or malformed.
    pub fn from_json(run: &Value) -> Option<RunNotes> {
        let caveat = |stored: &Value| {
            Some(RunCaveat {
                kind: CaveatKind::from_name(stored["kind"].as_str()?)?,
                detail: stored["detail"].as_str()?.to_string(),
            })
        };
        let caveats = run["caveats"].as_array()?.iter().map(caveat).collect::<Option<_>>()?;
        let mut notes = RunNotes { caveats, ..RunNotes::default() };
        let lists = run["value_caveats"].as_object();
        for (name, stored) in run["qualifiers"].as_object()? {
            match Reading::from_json(stored) {
                Some(reading) => notes.readings.push((name.as_str().into(), reading)),
                None if lists.is_some() || is_headline(name) => {}
                None => notes.omissions.push((name.as_str().into(), omissions::from_json(stored)?)),
            }
        }
        // The release that stored no lists had other headline measures.
        let outdated = HEADLINES.iter().filter(|_| lists.is_none());
        notes.omissions.extend(outdated.map(|metric| (metric.name.into(), Omission::Limit(Limit::EarlierDefinition))));
        for (name, list) in lists.into_iter().flatten() {
            for stored in list.as_array()? {
                notes.omissions.push((name.as_str().into(), omissions::from_json(stored)?));
            }
        }
        for (name, stored) in run["censored"].as_object().into_iter().flatten() {
            notes.censored.push((name.as_str().into(), Censoring::from_json(stored)?));
        }
        for stored in run["untested"].as_array().into_iter().flatten() {
            notes.untested.push(Untested::from_json(stored)?);
        }
        if let Some(stored) = run.get("later_faults") {
            notes.shifted = Some(Box::new(ShiftedRun::from_json(stored)?));
        }
        Some(notes)
    }
}
