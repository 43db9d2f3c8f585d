//! Answers queries about the events of a run while it proceeds, without storing the events. `docs/event-measures.md` has the
//! definitions. Nothing here is generic, and nothing here can change a run.

mod gatherer;
mod values;

pub(crate) use gatherer::{Gatherer, Occurrence};
pub use values::{EventValues, MeasuredWait, WaitEnd};
