//! The parts of a run as results store them. Only this folder knows what earlier releases stored, and upgrades it as it is read.

pub mod declarations;
pub mod findings;
pub mod notes;
