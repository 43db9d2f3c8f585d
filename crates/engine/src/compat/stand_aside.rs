//! Some released enums of facts have no variant for a leader that gives up, and [`Effect`] cannot grow either. A recipient that no run
//! has takes its place.

use crate::actor::Actor;
use crate::context::{Context, Effect};
use crate::id::NodeId;

/// The next id below those of [`super::repeats`].
pub(crate) const STANDS_ASIDE: NodeId = NodeId(u32::MAX - 3);

/// If this node is the leader, the time until the next one announces itself counts as leaderless. Unlike a fact that steps down, it
/// does not change the run: faults aimed at the leader still hit this node.
pub fn stand_aside<A: Actor>(ctx: &mut Context<'_, A>) {
    ctx.push(Effect::AddRecipient(STANDS_ASIDE));
}
