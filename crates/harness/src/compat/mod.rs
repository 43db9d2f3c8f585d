//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

mod metric_nature;
pub mod option_types;
pub mod verdict_text;
