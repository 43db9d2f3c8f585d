//! Some released enums of facts have no variant for a leader that gives up, and [`Effect`] cannot grow either. A recipient that no run
//! has takes its place.

use crate::actor::Actor;
use crate::context::{Context, Effect};
use crate::id::NodeId;

/// The next id below those of [`super::repeats`].
pub(crate) const STANDS_ASIDE: NodeId = NodeId(u32::MAX - 3);
/// Follows the successor, as the only recipient so far.
pub(crate) const HANDS_OVER: NodeId = NodeId(u32::MAX - 4);

/// If this node is the leader, the time until the next one announces itself counts as leaderless. Unlike a fact that steps down, it
/// does not change the run: faults aimed at the leader still hit this node.
pub fn stand_aside<A: Actor>(ctx: &mut Context<'_, A>) {
    ctx.push(Effect::AddRecipient(STANDS_ASIDE));
}

/// For a leadership that rotates: until the next leader announces itself, this one counts only while its successor could lead too.
pub fn hand_over<A: Actor>(ctx: &mut Context<'_, A>, successor: NodeId) {
    ctx.push(Effect::AddRecipient(successor));
    ctx.push(Effect::AddRecipient(HANDS_OVER));
}

/// Released digests include the number of a twin's effects, from before there was [`hand_over`].
pub(crate) fn count_without_hand_overs<A: Actor>(effects: &[Effect<A>]) -> usize {
    effects.len() - 2 * effects.iter().filter(|effect| matches!(effect, Effect::AddRecipient(HANDS_OVER))).count()
}
