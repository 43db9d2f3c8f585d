//! What the chains and the tangle share: transactions, ids, and parts of their reports.

mod conditions;
mod fates;
mod transaction;

pub(crate) use conditions::Conditions;
pub(crate) use fates::*;
pub(crate) use transaction::{BlockId, Encoded, Transaction};

use quorate::prelude::*;

/// The smallest fraction that a delay is computed from. It limits a delay to 41 times its mean.
const FRACTION_MIN: f64 = 1e-18;

/// Draws the time until the next event of a Poisson process.
pub(crate) fn draw_exponential<A: Actor>(ctx: &mut Context<'_, A>, mean_ns: f64) -> Nanos {
    let delay = -libm::log(ctx.draw_fraction().max(FRACTION_MIN)) * mean_ns;
    (delay as Nanos).clamp(1, Nanos::MAX / 4)
}

/// The neighbour to contact in this round. Successive rounds visit all neighbours.
pub(crate) fn neighbour_in_turn<A: Actor>(ctx: &Context<'_, A>, round: u32) -> Option<NodeId> {
    let neighbours = ctx.neighbours();
    round.wrapping_add(ctx.node().0).checked_rem(neighbours.len()).map(|index| neighbours.get(index))
}

/// The node that carries out the option `attack`.
pub(crate) fn last_node_as_attacker(job: &Job<'_>) -> Result<NodeId, OptionError> {
    if job.setup.nodes < 2 {
        let message = "an attack needs an honest node beside the attacker; write nodes = 2 or more".to_string();
        return Err(OptionError { field: "attack", message });
    }
    Ok(NodeId(job.setup.nodes - 1))
}

/// A clause of an invariant. `flaw` completes the sentence "n1 sends MESSAGE to n2, but …".
pub(crate) fn ensure(holds: bool, flaw: impl std::fmt::Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(flaw.to_string()) }
}
