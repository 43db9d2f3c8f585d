//! Turns a finished run into histories, findings and metrics.

pub mod endings;
pub mod history;
pub mod judge;
pub mod liveness;
pub mod measurements;
pub mod objects;
pub mod orders;
pub mod parts;
pub mod problems;
pub mod run_view;
