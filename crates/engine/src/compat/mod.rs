//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

mod backoff;
mod behaviour;
mod outcome;
pub(crate) mod repeats;
pub(crate) mod setup;
pub mod stand_aside;
pub mod sync_causes;
