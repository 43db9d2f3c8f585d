//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

pub mod hosted;
pub mod inquiry;
mod metric_nature;
pub mod option_types;
pub mod validation;
pub mod values;
pub mod verdict_text;
