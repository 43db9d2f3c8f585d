//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

pub(crate) mod hosted;
pub(crate) mod inquiry;
mod metric_nature;
pub(crate) mod mistakes;
pub(crate) mod option_types;
pub(crate) mod validation;
pub(crate) mod values;
pub(crate) mod verdict_text;
