//! What the user reads: results, errors and suggested commands.

mod error_text;
mod layout;
mod listing;
mod output;
mod panics;
mod paths;
mod shell;
mod shell_syntax;

pub(crate) use error_text::SourceTexts;
pub(crate) use layout::*;
pub(crate) use listing::{ListRequest, ListRow};
pub(crate) use output::*;
pub(crate) use panics::hide_caught_panics;
pub(crate) use paths::PathText;
pub(crate) use shell::*;
