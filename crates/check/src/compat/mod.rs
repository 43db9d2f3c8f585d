//! The workarounds that released signatures force.

mod aliases;
pub(crate) mod evidence;
