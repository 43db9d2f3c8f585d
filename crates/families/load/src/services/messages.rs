//! The messages between replicas, and the facts that replicas state.

use quorate::prelude::*;
use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
pub(crate) enum Msg {
    #[kind("request")]
    #[kind("read", 0: Request { access: Access::Read, .. })]
    #[kind("write", 0: Request { access: Access::Write(_), .. })]
    #[kind("retry", retry, 0: Request { access: Access::Plain, attempt: 2.., .. })]
    Call(Request),
    #[kind("reply")]
    #[kind("error", status: Status::Refused | Status::Failed)]
    Reply { call: u64, attempt: u32, status: Status },
    #[kind("load-report", heartbeat)]
    Load { requests: u32 },
    /// To the autoscaler: the sender's share of busy workers since its last report.
    #[kind(heartbeat)]
    Usage { permille: u64 },
    /// From the autoscaler: callers should use this many of the first replicas.
    #[kind(heartbeat)]
    Scale { replicas: u32 },
    /// From the machine of a replica that has just crashed.
    Reset,
    /// From the machine of a crashed replica, in answer to an attempt.
    ConnectionRefused { call: u64, attempt: u32 },
    /// The sender takes no new calls.
    Draining,
    /// From a draining replica, in answer to an attempt.
    Declined { call: u64, attempt: u32 },
    /// An attempt that another replica has declined.
    #[kind(retry)]
    Resend(Request),
    /// To a replica that the caller skips. It answers once it serves again.
    #[kind(recovery)]
    Connect,
    #[kind(recovery)]
    Connected,
}

/// One attempt of a call.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Wire)]
pub(crate) struct Request {
    /// Unique for the calling node, also across restarts.
    pub(super) call: u64,
    /// Counts from 1.
    pub(super) attempt: u32,
    pub(super) work: Work,
    pub(super) access: Access,
    /// How long the caller will wait. It is relative, so clocks need not agree.
    pub(super) timeout: Option<Nanos>,
}

/// Diagrams label a message with these fields.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request").field("call", &self.call).field("attempt", &self.attempt).finish()
    }
}

/// The part of a client's operation that every call passes on.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Work {
    pub(super) operation: OpId,
    pub(super) key: u32,
    /// Multiplies the service times.
    pub(super) size: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Access {
    Plain,
    /// The first half of an optimistic attempt.
    Read,
    /// The second half, with the version that the first has read.
    Write(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Status {
    Served,
    /// The request had no effect.
    Refused,
    /// The request was processed, but one of its calls failed.
    Failed,
    Version(u64),
}

/// An `edge` is an index into the edges of the node's service.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub(crate) enum Event {
    /// A replica started or restarted.
    #[fact(monitor_only)]
    #[story(skip)]
    Booted,
    /// A request arrived.
    #[fact(monitor_only)]
    #[story(skip)]
    Arrived { queue_length: u64 },
    /// A worker took a request.
    #[fact(monitor_only)]
    #[story(skip)]
    Began { wait: Nanos, service_time: Nanos, is_urgent: bool },
    /// A replica shed a request.
    #[fact(not_stored)]
    #[story("shed a request")]
    Shed,
    /// A replica sent an attempt or a reply, which the monitor can now judge.
    #[fact(monitor_only)]
    #[story(skip)]
    Sent,
    /// A caller gave up an attempt.
    #[fact(not_stored)]
    #[story("gave up waiting for {callee}")]
    TimedOut { callee: NodeId },
    /// An attempt got its reply or timed out.
    #[fact(monitor_only)]
    #[story(skip)]
    AttemptEnded { callee: NodeId, is_success: bool, response_time: i64 },
    /// A call succeeded or failed for good.
    #[fact(monitor_only)]
    #[story(skip)]
    CallEnded { edge: usize, call: u64, is_success: bool },
    /// A circuit breaker opened.
    #[fact(not_stored)]
    #[story("opened its breaker for {service}")]
    BreakerOpened { edge: usize, service: &'static str },
    /// A circuit breaker closed.
    #[fact(not_stored)]
    #[story("closed its breaker for {service}")]
    BreakerClosed { edge: usize, service: &'static str },
    /// A caller ejected a replica from its balancer.
    #[fact(not_stored)]
    #[story("ejected {callee}")]
    Ejected { callee: NodeId },
    /// A service changed its number of replicas.
    #[fact(not_stored)]
    #[story("scaled to {replicas} replicas")]
    Scaled { replicas: u32 },
    /// A replica began to drain.
    #[fact(not_stored)]
    #[story("began to drain")]
    Draining,
    /// A draining replica answered its last request.
    #[fact(not_stored)]
    #[story("finished draining")]
    Drained,
    /// A retry budget or max-requests denied a retry or a hedge.
    #[fact(not_stored)]
    #[story("made no further attempt at {service}, because the option {limit} denied it")]
    RetryDenied { edge: usize, service: &'static str, limit: &'static str },
    /// An attempt failed, and its call is hedged after failures.
    #[fact(monitor_only)]
    #[story(skip)]
    HedgeDue { call: u64 },
}
