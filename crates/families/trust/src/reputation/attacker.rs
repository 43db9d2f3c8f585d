//! What the attacker's identities say. They rate each other in a ring, which traps all trust that reaches one of them.

use super::options::{Attack, INITIAL_POINTS, Settings};
use super::view::{Ratings, Standing};
use super::{Ctx, Message};
use quorate::prelude::*;

pub(super) fn ratings(settings: &Settings, node: NodeId) -> Ratings {
    let next = settings.honest_count + (node.0 - settings.honest_count + 1) % settings.attackers;
    Ratings { version: 0, points: ChunkMap::from([(NodeId(next), INITIAL_POINTS)]) }
}

/// Replaces the news for `to` by what the attack calls for.
pub(super) fn censor(ctx: &mut Ctx<'_>, to: NodeId, standings: &mut Vec<Standing>) {
    let (settings, node) = (ctx.options(), ctx.node());
    let is_own = |standing: &Standing| matches!(standing, Standing::Rates(ratings) if ratings.signer() == node);
    if settings.withholds(node) {
        standings.retain(is_own);
    } else if settings.attack == Attack::Equivocate && to.0 % 2 == 1 && !settings.is_attacker(to) {
        // These peers are told that the attacker trusts an honest peer.
        let harmless = Ratings { version: 0, points: ChunkMap::from([(NodeId(0), INITIAL_POINTS)]) };
        standings.retain(|standing| !is_own(standing));
        standings.push(Standing::Rates(ctx.sign(harmless)));
    }
}

/// Keeps pinging all honest peers, to be first when one starts with an empty table.
pub(super) fn flood(ctx: &mut Ctx<'_>) {
    ctx.multicast((0..ctx.options().honest_count).map(NodeId), Message::Ping);
}
