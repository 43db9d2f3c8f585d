//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

mod failure_kind;
mod summaries;
