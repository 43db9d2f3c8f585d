//! The quorate command-line tool as a library. A program with its own protocols depends on this crate under the name `quorate`,
//! and gets every subcommand:
//!
//! ```no_run
//! # use quorate_sdk as quorate;
//! fn main() -> std::process::ExitCode {
//!     quorate::command(quorate::builtin())
//! }
//! ```
//!
//! The package `quorate` is the same library with the built-in protocols, as is this crate with the feature `protocols`.

// Layer: the terminal
mod terminal;

// Layer: this build and its machine
mod built_in;
mod files;
mod resources;

// Layer: input
mod flags;
mod loading;

// Layer: runs and their results
mod certificate;
mod event_tables;
mod experiment;
mod running;
mod sweeps;

// Layer: entry points
mod commands;
mod outputs;
mod replacement;
mod testing;

// Only the package `quorate` uses these.
#[doc(inline)]
pub use quorate_harness::registry::{Footprint, Registry};
#[doc(hidden)]
pub use quorate_test::derived;
#[doc(inline)]
pub use quorate_test::{
    checkers, costs, engine, harness, invariants, judge, library, objects, options, prelude, problems, registry, retransmission,
};
#[doc(no_inline)]
pub use serde_json;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::process::ExitCode;
use terminal::CliError;
pub use testing::{ScenarioRun, ScenarioTest, scenario};
#[doc(hidden)]
pub use {built_in::bundle::install_bundle, flags::check_command_line, running::embedded::embed_python};

/// Returns a registry of the built-in protocols. It is empty without the feature `protocols`.
pub fn builtin() -> Registry {
    built_in::bundle::registry()
}

/// Runs the command line of this process with the protocols in `registry`, and returns the exit status.
pub fn command(registry: Registry) -> ExitCode {
    // The main thread has this much on Linux and macOS, but only 1 MiB on Windows.
    const STACK_BYTES: usize = 8 << 20;
    if !cfg!(windows) {
        return run_on_this_thread(registry);
    }
    let builder = std::thread::Builder::new().name("main".to_string()).stack_size(STACK_BYTES);
    match builder.spawn(move || run_on_this_thread(registry)) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| resume_unwind(panic)),
        Err(error) => CliError::System(format!("cannot start a thread: {error}")).report(),
    }
}

fn run_on_this_thread(registry: Registry) -> ExitCode {
    let registry = loading::programs::register(registry);
    // A panic is a bug in quorate or in a protocol, not a verdict on the scenario. Its message is already on standard error.
    let status = catch_unwind(AssertUnwindSafe(|| commands::run_command(&registry))).unwrap_or_else(|_| {
        CliError::System("this is a bug in quorate; please report it with the command line and the scenario".to_string()).report()
    });
    quorate_python::class::end_workers();
    status
}
