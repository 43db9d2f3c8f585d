//! Numbers of 32 bits that a node never uses twice, even without its disk. Prefer [`IdGenerator`](crate::prelude::IdGenerator) if
//! the messages have room for 64.

use quorate_engine::counters::claim_unused;
use quorate_engine::{Actor, Context};

/// Counts from 1 in a block of 2^`BITS` numbers. The first block is that of the node's restart count, if it is still unused.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct Serial<const BITS: u32> {
    last: Option<u32>,
}

impl<const BITS: u32> Serial<BITS> {
    /// `counter` is a plural that names the numbers. If none is left, the run ends as undecided.
    pub fn next<A: Actor>(&mut self, ctx: &mut Context<'_, A>, counter: &'static str) -> u32 {
        let blocks = 0..1 << (u32::BITS - BITS);
        let number = match self.last.map(|last| last.wrapping_add(1)) {
            None => claim_unused(ctx, counter, ctx.restarts(), blocks) << BITS | 1,
            Some(next) if next.is_multiple_of(1 << BITS) => claim_unused(ctx, counter, next >> BITS, blocks) << BITS,
            Some(next) => next,
        };
        self.last = Some(number);
        number
    }
}
