//! Protocols in Python. One process, a *worker*, hosts all nodes of a run, and the engine sends it one event at a time.
//!
//! [`load`] imports a class, and builds the registry's entry from its `description`. A run has a `session` with a `worker`, and its
//! actor, `node`, forwards events and applies `effects`. Messages are `value`s, which cross the pipe in the format of `marshal`.
//! An `embedded` worker has an engine of its own, and so waits for no event.
//!
//! Not a stable interface.

mod abort;
mod agreement;
mod class;
mod compat;
mod debugger;
mod description;
mod effects;
mod elements;
mod embedded;
mod facts;
mod history;
mod log;
mod marshal;
mod message;
mod node;
mod objects;
mod own;
mod packed;
mod process;
mod run;
mod scenario_checks;
mod session;
mod sharing;
mod state;
mod timers;
mod value;
mod worker;

#[doc(hidden)]
pub use class::load_as;
pub use class::{LoadError, load};

/// What quorate's own crates share. It is not offered, and may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::class::{Loaded, load_with_invariants};
    pub use crate::debugger::debug_failures;
    pub use crate::embedded::{JobBuilder, Usage, end_embedded_workers, serve_if_embedded, usage_of};
    pub use crate::process::worker_ids;
    pub use crate::worker::round_trip_count;
}
