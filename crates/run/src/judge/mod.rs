//! Judges the checks and the expectations of a scenario over many runs.

pub(crate) mod assertions;
mod bounds;
pub(crate) mod check_tally;
mod judgement;
mod run_set;
#[cfg(test)]
mod tests;

pub use check_tally::{CheckSummary, summarise_checks};
pub(crate) use judgement::combine_statuses;
pub use judgement::{ExpectationResult, Judgement, has_only_rate_expectations};
pub(crate) use run_set::uses_duration;
pub use run_set::{NO_IO, RunSet};
