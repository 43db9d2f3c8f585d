//! Keeps the messages of expected panics off the terminal.

use quorate_engine::panics::{install_hook, note_location};
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, Mutex, PoisonError};

/// Runs `work` without printing the panics that it catches. Shrinking tries scenarios that a protocol may never have been written
/// for, and discards those in which it panics. A panic that escapes from `work` is still printed.
pub(crate) fn hide_caught_panics<T>(work: impl FnOnce() -> T) -> T {
    let last_message = Arc::new(Mutex::new(String::new()));
    // Otherwise the first run would wrap this function's hook, and lose its own when that is removed.
    install_hook();
    let usual_hook = panic::take_hook();
    let message = Arc::clone(&last_message);
    panic::set_hook(Box::new(move |info| {
        note_location(info);
        *message.lock().unwrap_or_else(PoisonError::into_inner) = format!("{info}\n");
    }));
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    panic::set_hook(usual_hook);
    result.unwrap_or_else(|payload| {
        crate::terminal::output::print_to_stderr(&last_message.lock().unwrap_or_else(PoisonError::into_inner));
        panic::resume_unwind(payload)
    })
}
