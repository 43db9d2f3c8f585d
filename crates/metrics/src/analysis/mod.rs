//! Intermediate results that several metrics, and the reports, take from the outcome of a run.

pub mod account;
mod goodput;
pub mod headlines;
pub mod operations;
pub mod overload;
pub mod ranking;
pub mod service;
pub mod sides;
pub mod window;
