//! Messages, log records and timers of lock clients (holders), lock servers and the protected resource.

use quorate::prelude::*;
use quorate_consensus::raft::message as raft;

/// Identifies one attempt to acquire a lock, and the resulting lease. A holder's later attempts have higher numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct LeaseId {
    pub holder: NodeId,
    pub number: u64,
}

/// A lease on the lock for `key`, with its fencing token.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Lease {
    pub key: u32,
    pub id: LeaseId,
    pub token: u64,
}

/// The state of a lock at a server. The time of the grant is omitted, because the clocks of two servers are not comparable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct Lock {
    /// `None` after a release.
    pub owner: Option<LeaseId>,
    /// The token of the latest grant; 0 before the first.
    pub token: u64,
}

/// The version of the lock table in `replicated-lock`. Ordered by the primary's epoch, then by the number of changes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Wire)]
pub struct Version {
    pub epoch: u64,
    pub change_count: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    #[kind(embedded)]
    Raft(raft::Message),
    /// Holder to server: requests a lease on the lock for `key`.
    Acquire { key: u32, id: LeaseId },
    /// Server to holder: the lease has begun.
    Granted(Lease),
    /// Server to holder: the lock is not available, usually because another holder's lease has not expired.
    Busy(LeaseId),
    /// Server to holder: this server is not the leader or primary. `leader` is the server to ask instead, if known.
    NotLeader { id: LeaseId, leader: Option<NodeId> },
    /// Holder to server. A release is neither acknowledged nor retransmitted, because the lease expires anyway.
    Release(Lease),
    /// Primary to backup: the new state of one lock.
    Replicate { version: Version, key: u32, lock: Lock },
    /// Primary to backup: a heartbeat that carries all locks, so that a backup recovers from lost `Replicate` messages.
    #[kind(heartbeat)]
    PrimaryState { version: Version, locks: Vec<(u32, Lock)> },
    /// Holder to resource: reads the counter that the lease covers.
    Read(Lease),
    /// Resource to holder: the result of a read.
    Value { id: LeaseId, value: i64 },
    /// Holder to resource: writes the counter. The resource applies at most one write per client operation.
    Write { lease: Lease, operation: OpId, value: i64 },
    /// Resource to holder: the write is durable.
    Written(LeaseId),
    /// Resource to holder: the resource's guard (fencing or check-and-set) has rejected a read or a write.
    Rejected(LeaseId),
}

/// A read or a write that the resource has accepted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Access {
    pub lease: Lease,
    /// The client's operation and the new value; `None` for a read.
    pub write: Option<(OpId, i64)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Raft(raft::Record),
    Granted(Lease),
    Accepted(Access),
    /// This node has lost its disk, and no longer acts as the server or the resource.
    LostDisk,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    #[timer(embedded)]
    Raft(raft::Timer),
    /// Ends the holder's current wait: for a reply, for the end of its work, or for the next attempt.
    Holder,
    /// The primary sends its state to the backups.
    Heartbeat,
    /// The primary has been silent for too long, so this backup takes over.
    Failover,
}
