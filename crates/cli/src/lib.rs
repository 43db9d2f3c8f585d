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
