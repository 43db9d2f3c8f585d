//! The note that a long command would be faster in an optimised build.

use super::parallel::print_above_progress;
use std::io::{IsTerminal, stderr};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(3);
const NOTE: &str = "note: this build is not optimised, which makes it about 15 times slower; for
      long runs, use `cargo run --release -- ...` or `cargo install`\n";

/// Prints the note once, unless the engine is optimised or the result is dropped within a few seconds. Like progress, the note
/// depends on the machine's speed, so it goes only to a terminal.
pub(crate) fn note_if_slow() -> Option<Sender<()>> {
    (!quorate_engine::IS_OPTIMISED && stderr().is_terminal()).then(|| after(PATIENCE, || print_above_progress(NOTE)))
}

/// Runs `action` on another thread after the delay, unless the result was dropped before.
pub(crate) fn after(delay: Duration, action: impl FnOnce() + Send + 'static) -> Sender<()> {
    let (guard, dropped) = mpsc::channel();
    // Without a thread, the command goes on without the action.
    let _ = thread::Builder::new().spawn(move || {
        if dropped.recv_timeout(delay) == Err(RecvTimeoutError::Timeout) {
            action();
        }
    });
    guard
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_that_is_still_running_gets_the_note() {
        let (notes, printed) = mpsc::channel();
        let short_notes = notes.clone();
        drop(after(Duration::from_secs(3_600), move || short_notes.send("short").unwrap()));
        let _running = after(Duration::ZERO, move || notes.send("long").unwrap());
        // The iterator ends when both threads have.
        assert_eq!(Vec::from_iter(printed), ["long"]);
    }
}
