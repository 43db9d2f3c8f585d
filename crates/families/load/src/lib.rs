//! Balancers, retries, overload, schedulers and allocation.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod allocator;
mod family;
mod scheduler;
mod services;
mod timing;

pub use allocator::ALLOCATOR;
pub use family::FAMILY;
pub use scheduler::TASK_SCHEDULER;
pub use services::PROTOCOL as SERVICES;
