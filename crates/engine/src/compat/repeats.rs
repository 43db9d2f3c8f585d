//! [`Effect`] is released and exhaustive, so the bounds of `Context::repeating` travel as recipients that cannot exist.

use crate::actor::Actor;
use crate::context::Effect;
use crate::id::NodeId;

const START: NodeId = NodeId(u32::MAX - 1);
const END: NodeId = NodeId(u32::MAX - 2);

pub(crate) fn start<A: Actor>() -> Effect<A> {
    Effect::AddRecipient(START)
}

pub(crate) fn end<A: Actor>() -> Effect<A> {
    Effect::AddRecipient(END)
}

/// 1 if the recipient of an [`Effect::AddRecipient`] stands for the start of repeats, and -1 for their end.
pub(crate) fn nesting_step(recipient: NodeId) -> Option<i32> {
    match recipient {
        START => Some(1),
        END => Some(-1),
        _ => None,
    }
}
