//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

pub(crate) mod derived_metric;
pub(crate) mod event_measures;
pub(crate) mod key;
pub mod mean_method;
