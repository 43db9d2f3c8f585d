//! The metrics that all protocols share. Each file has one group, with the declarations and their functions. `own` has the
//! one function of all metrics that a protocol reports itself.

mod availability;
pub mod convergence;
pub mod headlines;
pub mod leaders;
pub mod on_request;
mod operations;
pub(crate) mod own;
mod purposes;
mod resources;
pub mod rest;
mod traffic;

use crate::metric::Metric;

/// In display order.
pub(crate) const COMMON: [&[Metric]; 7] = [
    convergence::METRICS,
    traffic::METRICS,
    resources::METRICS,
    operations::METRICS,
    availability::METRICS,
    purposes::METRICS,
    rest::METRICS,
];

fn counted(count: impl Into<u64>) -> Option<f64> {
    Some(count.into() as f64)
}
