//! Collects the files that runs of programs read. Hashing them takes time, so only a thread that asks for them pays for it.

use crate::inputs::Inputs;
use std::cell::RefCell;

thread_local! {
    static WATCHED: RefCell<Option<Inputs>> = const { RefCell::new(None) };
}

/// Also returns the inputs of the last run of programs that `work` completes on this thread.
pub fn with_inputs<T>(work: impl FnOnce() -> T) -> (T, Inputs) {
    WATCHED.set(Some(Inputs::new()));
    (work(), WATCHED.take().unwrap_or_default())
}

pub(crate) fn is_watched() -> bool {
    WATCHED.with_borrow(Option::is_some)
}

pub(crate) fn offer(inputs: impl FnOnce() -> Inputs) {
    WATCHED.set(is_watched().then(inputs));
}
