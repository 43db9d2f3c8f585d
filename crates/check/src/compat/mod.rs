//! The workarounds that released signatures force.

pub(crate) mod evidence;
