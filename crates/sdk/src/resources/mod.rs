//! The cores and the memory of the machine.

pub(crate) mod executor;
pub(crate) mod memory;
pub(crate) mod parallel;
pub(crate) mod processor;
pub(crate) mod slow_build;
pub(crate) mod spill;
