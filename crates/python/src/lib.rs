//! Protocols in Python. One process, a *worker*, hosts all nodes of a run, and the engine sends it one event at a time.
//!
//! [`load`] imports a class, and builds the registry's entry from its `description`. A run has a `session` with a `worker`, and its
//! actor, `node`, forwards events and applies `effects`. Messages are `value`s, which cross the pipe in the format of `marshal`.
//! An `embedded` worker has an engine of its own, and so waits for no event.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

mod abort;
mod agreement;
pub mod class;
pub mod class_files;
pub mod debugger;
mod description;
mod effects;
mod elements;
pub mod embedded;
mod facts;
mod history;
mod log;
mod marshal;
mod message;
mod node;
mod objects;
mod own;
mod packed;
pub mod process;
mod run;
mod scenario_checks;
mod session;
mod sharing;
mod state;
mod timers;
mod value;
pub mod worker;

pub use class::{LoadError, load};
