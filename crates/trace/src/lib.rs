//! Exports the trace of a run as a space-time diagram or in the formats of other tools. The engine records the events
//! ([`Trace`]); this crate only converts them. It also draws violations in histories ([`violation`]). All output is
//! deterministic.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

mod arrows;
mod axis;
pub mod blocks;
pub mod chrome;
mod colours;
pub mod describe;
pub mod diagram;
pub mod divergence;
mod evidence;
pub mod excerpt;
mod facts;
pub mod html;
pub mod jsonl;
mod lanes;
mod node_states;
pub mod otlp;
pub mod overview;
mod program;
pub mod shiviz;
mod stalls;
mod states;
pub mod story;
mod svg;
mod twins;
pub mod viewer;
pub mod violation;
mod words;

pub use excerpt::selection_for;
use quorate_engine::Time;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind};
use std::borrow::Cow;

/// Identifies the run that a trace belongs to, for titles and headers.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RunInfo {
    /// The name of the scenario.
    pub name: String,
    /// One line about the scenario; may be empty.
    pub summary: String,
    pub protocol: String,
    pub seed: u64,
    /// The failed checks and expectations, as (name, evidence).
    pub failures: Vec<(String, String)>,
}

/// Returns the display name of a node. Ids from `trace.nodes` upwards are clients.
pub(crate) fn node_name(trace: &Trace, node: quorate_engine::NodeId) -> String {
    if let Some(original) = twins::original_of(node) {
        return format!("{original}'");
    }
    match (node.0.checked_sub(trace.nodes), trace.program_names()) {
        (None, None) => node.to_string(),
        (None, Some(program_names)) => program_names.names[node.index()].clone(),
        (Some(client), None) => format!("client-{client}"),
        (Some(client), Some(_)) => format!("c{client}"),
    }
}

pub(crate) fn recorded_period(trace: &Trace) -> (Time, Time) {
    let start = trace.selection.from.min(trace.ended);
    let is_cut_off = trace.events.len() >= trace.selection.events_max;
    let end = trace.events.last().filter(|_| is_cut_off).map_or(trace.ended.min(trace.selection.until), |last| last.at);
    (start, end)
}

/// The check that judges each step of a proof. It fails early and often, so pictures explain it only if nothing else has failed.
const LEMMAS: &str = "lemmas";

/// Removes the violations that are not among the run's failures, if it has any. A shrunk run may violate other checks before the one
/// that its story and diagram must explain.
pub fn with_reported_violations<'a>(trace: &'a Trace, run_info: &RunInfo) -> Cow<'a, Trace> {
    let is_kept = |event: &TraceEvent| {
        let TraceEventKind::Violation(violation) = event.kind else { return true };
        let violation = trace.violation(violation);
        let is_about_it =
            |(name, evidence): &(String, String)| name == violation.property || evidence.contains(&violation.evidence);
        if violation.property == LEMMAS {
            run_info.failures.iter().all(is_about_it)
        } else {
            run_info.failures.iter().any(is_about_it)
        }
    };
    if run_info.failures.is_empty() || trace.events.iter().all(is_kept) {
        return Cow::Borrowed(trace);
    }
    let mut kept = trace.clone();
    kept.events.clear();
    // A violation causes no event, so every cause has a new index.
    let mut new_indices = Vec::with_capacity(trace.events.len());
    for event in &trace.events {
        new_indices.push(kept.events.len() as u32);
        if is_kept(event) {
            kept.events.push(TraceEvent { cause: event.cause.map(|cause| new_indices[cause as usize]), ..*event });
        }
    }
    let last_kept = |old: u32| new_indices[old as usize].checked_sub((!is_kept(&trace.events[old as usize])).into());
    kept.renumber_states(&last_kept);
    Cow::Owned(kept)
}
