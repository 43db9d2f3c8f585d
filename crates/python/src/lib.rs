//! Protocols in Python. One process, a *worker*, hosts all nodes of a run, and the engine sends it one event at a time.
//!
//! [`load`] imports a class, and builds the registry's entry from its `description`. A run has a `session` with a `worker`, and its
//! actor, `node`, forwards events and applies `effects`. Messages are `value`s, which cross the pipe in the format of `marshal`.
//!
//! Not a stable interface.

mod abort;
mod agreement;
mod class;
mod compat;
mod debugger;
mod description;
mod effects;
mod facts;
mod history;
mod log;
mod marshal;
mod message;
mod node;
mod objects;
mod own;
mod run;
mod scenario_checks;
mod session;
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
    pub use crate::worker::worker_ids;
}
