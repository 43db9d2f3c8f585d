//! The facts (events) that lock holders, lock servers and the protected resource report for the checks and metrics.

use super::clocks::Clock;
use super::message::{Access, Lease};
use quorate::prelude::*;

/// Each `elapsed` field is a reading of the node's monotonic clock, in nanoseconds. Checks compare the readings with true time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node requested a lock.
    #[story("requested lock {key}")]
    Requested { key: u32, elapsed: u64 },
    /// A server granted a lease.
    #[story("granted lock {key} to {holder} with token {token}")]
    Granted(Lease),
    /// A node acquired a lock, or renewed its lease.
    #[story("acquired lock {key} with token {token}")]
    Acquired {
        lease: Lease,
        /// The end of the lease on the holder's monotonic clock, in nanoseconds.
        valid_until: u64,
    },
    /// A lock holder checked that its lease was valid, and began the work between its read and its write.
    #[story("found its lease valid and began to work")]
    Working { elapsed: u64 },
    /// A node released its lock.
    #[story("released its lock")]
    Released { elapsed: u64 },
    /// The resource accepted a read or a write, and the access is durable.
    #[story("accepted a {write?write:read} of {holder} with token {token}")]
    Accepted(Access),
    /// The resource rejected a read or a write.
    #[story("rejected an access of {holder} with token {token}")]
    Rejected(Lease),
    /// A server became the leader or the primary, in this term or epoch.
    #[fact(becomes_leader, term_field = 0)]
    #[story("became the leader of term {0}")]
    Elected(u64),
    /// A server stopped being the leader or the primary.
    #[fact(no_trigger, steps_down)]
    Deposed,
    /// A node restarted after a crash.
    #[fact(no_trigger)]
    #[story(skip)]
    Restarted { elapsed: u64 },
    /// The resource found this access at `index` in its log after a restart.
    // Needed because the resource may have crashed after logging the access but before reporting `Accepted`.
    #[fact(no_trigger)]
    #[story(skip)]
    Recovered { index: usize, access: Access },
    /// A node read its clock at the start, a use or the end of a lease.
    #[fact(no_trigger)]
    #[story(skip)]
    ClockRead(Clock, i64),
}
