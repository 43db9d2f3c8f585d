//! What a run counts and measures, and its outcome.

pub mod convergence;
pub mod deliveries;
pub mod events;
pub mod headlines;
pub mod leaders;
pub mod ledger;
pub mod monitoring;
pub mod notes;
pub mod outcome;
pub mod periods;
pub mod retries;
pub(crate) mod rivals;
pub(crate) mod storm;
pub mod timer_storm;
pub mod waiting;
