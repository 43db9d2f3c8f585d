//! Detects that a node has lost durable state. Such a node may have forgotten its promises, so it must not make new ones that
//! could contradict them.

use quorate_engine::{Actor, Context};

/// Whether a restarted node has lost durable records. Call this from [`Actor::recover`].
pub fn is_disk_lost<A: Actor>(ctx: &Context<'_, A>) -> bool {
    // Damage counts only if readable records follow it. A damaged tail may be a torn write, which was never durable.
    ctx.disk_is_new() || ctx.disk_damage().is_some_and(|damage| damage.readable_after > 0)
}

/// Whether the node lost durable records at this or any earlier restart. On the first detection, `marker` is persisted, so that
/// later restarts remember the loss.
pub fn detect_lost_disk<A: Actor>(ctx: &mut Context<'_, A>, records: &[A::Record], marker: A::Record) -> bool {
    if records.contains(&marker) {
        return true;
    }
    let is_lost = is_disk_lost(ctx);
    if is_lost {
        ctx.append(marker);
        ctx.sync();
    }
    is_lost
}
