//! The workarounds that released signatures force.

pub mod input_watch;
pub(crate) mod kinds;
pub(crate) mod process_settings;
