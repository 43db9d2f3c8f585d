//! The workarounds that released signatures force.

pub mod evidence;
