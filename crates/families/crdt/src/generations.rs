//! Chooses the generation of a node that has lost its disk, and with it the memory of the earlier ones.

use quorate_engine::counters::{claim_unused, exhaust};
use quorate_engine::{Actor, Context};

const GENERATIONS: &str = "255 generations, of which each lost disk takes one";

/// The restart count modulo 256, or else the next generation that the node has not used. Only the first start has generation 0.
pub(crate) fn unused_generation<A: Actor>(ctx: &mut Context<'_, A>) -> u8 {
    match ctx.restarts() {
        0 => 0,
        restarts => claim_unused(ctx, GENERATIONS, restarts % 256, 1..256) as u8,
    }
}

/// The restart count, for a data type that takes the highest generation of a node for its latest.
pub(crate) fn higher_generation<A: Actor>(ctx: &mut Context<'_, A>) -> u8 {
    u8::try_from(ctx.restarts()).unwrap_or_else(|_| {
        exhaust(ctx, "rising generations, since it lost a disk after more than 255 restarts");
        u8::MAX
    })
}
