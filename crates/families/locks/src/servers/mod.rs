//! The servers of the four lock services, and the lease timing that they share.

mod raft;
mod redlock;
mod replicated;
mod single;
mod table;

pub(super) use raft::RaftServer;
pub(super) use redlock::RedlockServer;
pub(super) use replicated::ReplicatedServer;
pub(super) use single::SingleServer;

use super::fact::Fact;
use super::node::Ctx;

/// Returns the start time for a lease: the servers' expiry clock, in nanoseconds. Also reports the reading to the drift check.
fn lease_start_time(ctx: &mut Ctx<'_>) -> i64 {
    let clock = ctx.options().expiry_clock;
    let now = clock.read(ctx);
    ctx.fact(Fact::ClockRead(clock, now));
    now
}

/// Whether a lease that began at `start` has expired. Reports the clock reading to the drift check only on expiry, because a
/// faulty clock can break mutual exclusion only by ending a lease early.
fn has_lease_expired(ctx: &mut Ctx<'_>, start: i64) -> bool {
    let clock = ctx.options().expiry_clock;
    let now = clock.read(ctx);
    let has_expired = now - start >= ctx.options().lease_duration.cast_signed();
    if has_expired {
        ctx.fact(Fact::ClockRead(clock, now));
    }
    has_expired
}
