//! What a protocol implements and calls: the actor, its context, and the checks of what it does.

pub mod actions;
pub mod actor;
pub(crate) mod choices;
pub mod context;
pub mod counters;
pub(crate) mod coverage;
pub(crate) mod draws;
pub mod finding;
pub mod monitor;
pub mod observations;
pub(crate) mod reply;
pub mod rules;
pub mod stalls;
pub mod state_summary;
pub mod wait_causes;
