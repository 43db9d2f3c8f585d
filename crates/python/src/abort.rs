//! Ends a run from within a handler, which has no way to return an error.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// Why a run has no result.
pub(crate) enum Abort {
    /// The user must change the class.
    Input(String),
    /// The machine cannot run Python.
    Machine(String),
    Job(quorate_harness::job::JobError),
    /// A search that ignores the clocks has met a handler that reads one.
    ReadsClocks,
    /// A twin needs a node that has no copy, and so must be rebuilt from its inputs.
    NeedsInputs,
}

impl Abort {
    /// Unwinds to [`Abort::catch`]. Unlike a panic, this prints nothing.
    pub(crate) fn raise(self) -> ! {
        resume_unwind(Box::new(self))
    }

    pub(crate) fn catch<T>(run: impl FnOnce() -> T) -> Result<T, Abort> {
        catch_unwind(AssertUnwindSafe(run)).map_err(|payload| *payload.downcast().unwrap_or_else(|panic| resume_unwind(panic)))
    }
}
