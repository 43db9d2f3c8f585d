//! Turns results into reports: [`json`] for scripts, [`text`] for terminals, [`html`] for browsers. Reports contain nothing about
//! the machine, the time of day or the terminal, so the same run always gives the same bytes.

pub mod access;
pub mod cases;
pub mod data_files;
mod diagnoses;

pub mod grid;
pub mod html;
pub mod json;
pub mod latex;
pub mod operations_over_time;
pub(crate) mod parts;
pub mod section;
pub mod steps;
pub mod synopsis;
pub mod text;
pub mod workload;

pub use crate::run::faults::{fault_text, fault_totals};
