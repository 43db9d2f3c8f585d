//! Coordination patterns and anti-patterns. Each protocol performs one task in several ways, so that their message counts can be
//! compared.

pub mod chatty;
pub mod coordination;
pub mod sums;
pub mod sync;
