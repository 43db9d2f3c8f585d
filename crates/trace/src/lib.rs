//! Exports the trace of a run as a space-time diagram or in the formats of other tools. The engine records the events
//! ([`Trace`]); this crate only converts them. It also draws violations in histories ([`violation`]). All output is
//! deterministic.

mod arrows;
mod axis;
pub mod chrome;
mod colours;
mod describe;
pub mod diagram;
pub mod divergence;
mod evidence;
mod excerpt;
pub mod html;
pub mod jsonl;
mod lanes;
pub mod shiviz;
mod states;
pub mod story;
mod svg;
pub mod violation;

pub use excerpt::selection_for;
use quorate_engine::trace::Trace;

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
    match node.0.checked_sub(trace.nodes) {
        None => node.to_string(),
        Some(client) => format!("client-{client}"),
    }
}
