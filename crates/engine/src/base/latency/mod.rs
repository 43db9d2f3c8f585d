//! Latency distributions: their parameters ([`Distribution`]) and fast samplers for them ([`Sampler`]).
//!
//! A scenario's distribution is validated and compiled into a sampler once. For each message, the engine then turns one 64-bit
//! random draw into a latency with integer arithmetic. Floating point is used only to build the sampler, through `libm`, so all
//! platforms get the same integers. Compilation first reduces a distribution to simple shapes (`parts.rs`): uniform, empirical,
//! or continuous (`continuous.rs`) with bounds (`truncated.rs`). Each continuous shape gets a quantile table (`table.rs`).
//!
//! The network chooses the distribution of a message, and [`crate::random`] supplies the draws. A sample may be as large as
//! `u64::MAX`, so use saturating additions.

mod continuous;
mod distribution;
#[cfg(test)]
mod golden;
mod invalid;
mod normal;
mod parts;
mod random_duration;
mod sampler;
mod table;
#[cfg(test)]
mod tests;
mod truncated;

pub use distribution::{Component, Distribution};
pub use invalid::InvalidDistribution;
pub use normal::normal_quantile;
pub use random_duration::RandomDuration;
pub use sampler::Sampler;
