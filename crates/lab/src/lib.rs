//! Parses scenarios into validated [`plan::Plan`]s, runs them and checks the results against the scenario's expectations. This
//! crate opens no files and uses no threads or clocks: callers pass in bytes, and storage for large results.

// The code is in a crate without features, so that cargo builds it once, and beside the protocols instead of after them.
#[doc(inline)]
pub use quorate_lab_core::*;

/// Parses scenarios into [`Plan`](crate::plan::Plan)s, the validated form from which runs start.
pub mod text {
    #[doc(inline)]
    pub use quorate_lab_core::text::*;

    /// Parses a scenario of a built-in protocol. See [`parse_with`].
    ///
    /// # Errors
    /// Returns all problems of the first step that fails. The steps are syntax, overrides, keys, parameters and values.
    #[cfg(feature = "protocols")]
    pub fn parse(source: &Source<'_>, overrides: &[Override], files: &Files) -> Result<crate::plan::Plan, Errors> {
        parse_with(&quorate_protocols::registry::builtin(), source, overrides, files)
    }
}
