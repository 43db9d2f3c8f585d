//! Generates numbers that a node never reuses, even if it restarts without its disk.

use quorate_engine::{Actor, Context};

/// Generates 64-bit numbers: the high 32 bits are the node's restart count, and the low 32 bits are a counter that starts at 1
/// after each restart.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct IdGenerator {
    issued: u32,
}

impl IdGenerator {
    /// Returns the next number. Numbers are unique only per node; pair them with the node id for global uniqueness.
    pub fn next<A: Actor>(&mut self, ctx: &Context<'_, A>) -> u64 {
        self.issued += 1;
        u64::from(ctx.restarts()) << 32 | u64::from(self.issued)
    }
}
