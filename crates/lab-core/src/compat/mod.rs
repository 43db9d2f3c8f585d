//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

mod derived_metric;
mod duration;
mod event_measures;
mod plan;
