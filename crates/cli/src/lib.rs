//! quorate as a library, including the built-in protocols. The following program offers every subcommand of `quorate`. To use
//! your own protocols too, add them to the registry that `builtin` returns.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     quorate::command(quorate::builtin())
//! }
//! ```
//!
//! This crate takes minutes to compile. If you need no built-in protocol, depend on `quorate-sdk`, the same library without them.

#[doc(inline)]
pub use quorate_sdk::*;
use std::path::Path;
use std::process::ExitCode;

/// Returns a registry of the built-in protocols.
pub fn builtin() -> Registry {
    quorate_builtin::registry()
}

/// Runs the command line of this process with the protocols in `registry`, and returns the exit status.
pub fn command(registry: Registry) -> ExitCode {
    install_bundle(&quorate_builtin::BUNDLE);
    quorate_sdk::command(registry)
}

/// Runs a scenario file as a test; see [`quorate_sdk::scenario`]. The built-in protocols are already registered.
pub fn scenario(path: impl AsRef<Path>) -> ScenarioTest {
    install_bundle(&quorate_builtin::BUNDLE);
    quorate_sdk::scenario(path)
}
