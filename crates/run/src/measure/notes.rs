//! The notes of a run: its caveats, which concern all its values, and the qualifiers of single values.

use super::caveats::{CaveatKind, RunCaveat};
use crate::plan::Plan;
use crate::reading::Qualifier;
use quorate_engine::internal::NamedStep;
use quorate_engine::setup::StopCondition;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// Empty for a run in which nothing is amiss.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct RunNotes {
    /// At most one of each kind.
    pub caveats: Vec<RunCaveat>,
    pub qualifiers: Vec<(Arc<str>, Qualifier)>,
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
                || !NamedStep::all(plan.settings()).is_empty()
                || plan.has_fixed_nemesis()
        };
        let possible = [
            (CaveatKind::UnknownEffects, plan.is_none_or(has_faults)),
            (CaveatKind::UnknownEnd, plan.is_none_or(|plan| plan.until == StopCondition::Converged)),
        ];
        let caveats = possible.into_iter().filter(|(_, is_possible)| *is_possible).map(|(kind, _)| RunCaveat::plain(kind));
        RunNotes { caveats: caveats.collect(), ..RunNotes::unknown() }
    }

    pub fn qualifier(&self, name: &str) -> Option<Qualifier> {
        self.qualifiers.iter().find(|(qualified, _)| **qualified == *name).map(|(_, qualifier)| *qualifier)
    }

    /// The kinds of the caveats that concern every value, between spaces.
    pub fn caveat_names(&self) -> String {
        let kinds = self.caveats.iter().map(|caveat| caveat.kind).filter(|kind| kind.concerns(false));
        kinds.map(CaveatKind::name).collect::<Vec<_>>().join(" ")
    }

    /// Adds the fields `caveats` and `qualifiers` to the object of a run.
    pub fn add_to_json(&self, run: &mut Value) {
        if self.are_unknown {
            return;
        }
        run["caveats"] =
            self.caveats.iter().map(|caveat| json!({ "kind": caveat.kind.name(), "detail": caveat.detail })).collect();
        let qualifiers = self.qualifiers.iter().map(|(name, qualifier)| (name.to_string(), qualifier.to_json()));
        run["qualifiers"] = qualifiers.collect::<Map<_, _>>().into();
    }

    /// Reads the fields of [`RunNotes::add_to_json`]. Returns `None` if they are missing or malformed.
    pub fn from_json(run: &Value) -> Option<RunNotes> {
        let caveat = |stored: &Value| {
            Some(RunCaveat {
                kind: CaveatKind::from_name(stored["kind"].as_str()?)?,
                detail: stored["detail"].as_str()?.to_string(),
            })
        };
        let qualifier = |(name, stored): (&String, &Value)| Some((Arc::from(name.as_str()), Qualifier::from_json(stored)?));
        Some(RunNotes {
            caveats: run["caveats"].as_array()?.iter().map(caveat).collect::<Option<_>>()?,
            qualifiers: run["qualifiers"].as_object()?.iter().map(qualifier).collect::<Option<_>>()?,
            are_unknown: false,
        })
    }
}

#[easy_ext::ext(PlanNotesExt)]
pub impl Plan {
    /// Whether every seed is meant to get random faults. A swarm draws some runs without any.
    fn has_fixed_nemesis(&self) -> bool {
        self.nemesis.as_ref().is_some_and(|nemesis| !nemesis.swarm)
    }
}
