//! The stream of events. The world reports each event once, with [`World::emit`], and each observer takes what it needs. Every
//! observer matches all variants, so a new kind of event does not compile until each has decided what it means there.
//!
//! The fast paths for sending and delivering call the counters directly. They are off while any other observer needs messages.

mod checks;
mod connections;
mod counters;
mod gathering;
mod headlines;
mod recording;
mod replicas;

use super::World;
use crate::base::activations::EndedActivations;
use crate::base::chain::Chain;
use crate::base::hint::cold_path;
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::link::{DropCause, LinkClass};
use crate::base::queue::Key;
use crate::base::time::{Nanos, Time};
use crate::config::fault::Fault;
use crate::measure::ledger::Observer;
use crate::measure::retries::RetryCause;
use crate::protocol::actor::Actor;
use crate::protocol::reply::ReplyBody;
use crate::record::trace::{MessageHeader, MessageKey};
use crate::world::schedule::Schedule;

/// Something that has just happened. A link class is `None` between a client and a replica without a network between them.
pub(super) enum WorldEvent<'a, A: Actor> {
    Sent(Sent<'a, A>),
    /// The next [`WorldEvent::Sent`] is a hop that its sender forwards for another node.
    Relaying,
    /// The network has duplicated a message. The copy arrives after `delay`, unless it `is_queued` on the way.
    Copied {
        original: MessageHeader,
        copy: MessageKey,
        class: LinkClass,
        delay: Nanos,
        is_queued: bool,
    },
    /// A replica has received a message. Its handler runs next, unless the replica `only_relays` the message.
    Delivered {
        key: Key,
        from: NodeId,
        to: NodeId,
        class: LinkClass,
        depth: u16,
        message: &'a A::Message,
        only_relays: bool,
    },
    /// A replica's handler gets this request next.
    RequestDelivered {
        header: MessageHeader,
        class: Option<LinkClass>,
        operation: OpId,
        request: &'a A::Request,
    },
    ResponseDelivered {
        header: MessageHeader,
        class: Option<LinkClass>,
    },
    /// A message was lost after it had left its sender. `arrival` is its key in the queue, if it may be a retry.
    Dropped {
        header: MessageHeader,
        class: Option<LinkClass>,
        cause: DropCause,
        arrival: Option<Key>,
    },
    /// The handler of the timer with this index runs next.
    TimerFired(NodeId, u8),
    /// A node asks its disk to make its first `records` durable.
    SyncRequested {
        node: NodeId,
        records: u32,
        chain: Chain,
    },
    SyncCompleted {
        node: NodeId,
        requested_at: Time,
    },
    /// The handler of a completed write runs next. That is later than the completion if the node was paused.
    SyncNotified {
        node: NodeId,
        records: u32,
    },
    Fact(NodeId, &'a A::Fact),
    /// The events up to the next [`WorldEvent::FaultApplied`] are immediate effects of this fault.
    ApplyingFault(&'a Fault),
    /// `changed` is the fault with only the nodes that it changed, or `None` if it had no effect.
    FaultApplied {
        changed: Option<&'a Fault>,
        ended: EndedActivations,
    },
    Status(NodeId, StatusChange),
    OperationStarted(OpId),
    OperationEnded(OpId),
    Reported(NodeId, ReplicaReport),
}

/// A message as it leaves its sender, which may be a client.
pub(super) struct Sent<'a, A: Actor> {
    pub(super) header: MessageHeader,
    pub(super) class: Option<LinkClass>,
    pub(super) bytes: u64,
    /// The time until the scheduled arrival, or why the message is dropped at once.
    pub(super) delay: Result<Nanos, DropCause>,
    /// Whether a queue before the receiver may still postpone the arrival.
    pub(super) is_queued: bool,
    pub(super) content: Content<'a, A>,
}

pub(super) enum Content<'a, A: Actor> {
    Message(&'a A::Message, Chain),
    /// The request of an operation, by its message number.
    Request(OpId, u32),
    Response(OpId, &'a ReplyBody<A::Response>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum StatusChange {
    Crash,
    Restart,
    Pause,
    Resume,
}

/// What a replica says about its replicated state.
#[derive(Clone, Copy, Debug)]
pub(super) enum ReplicaReport {
    Published(u64),
    Withdrew,
    Accepted(OpId, UpdateId),
    /// It has applied the updates `first..=last` of an origin.
    Holds {
        origin: NodeId,
        first: u32,
        last: u32,
    },
    Superseded {
        old: UpdateId,
        new: UpdateId,
    },
}

impl ReplicaReport {
    fn add_to(self, log: &mut crate::measure::deliveries::Deliveries, node: NodeId) {
        match self {
            ReplicaReport::Accepted(operation, update) => {
                log.add_update(operation, update);
                log.add_delivery(node, update);
            }
            ReplicaReport::Holds { origin, first, last } => {
                (first..=last).for_each(|number| log.add_delivery(node, UpdateId { origin, number }));
            }
            _ => {}
        }
    }
}

/// `derive` would demand that the actor is `Copy`.
macro_rules! copy_for_every_actor {
    ($($name:ident),*) => {$(
        impl<A: Actor> Copy for $name<'_, A> {}

        impl<A: Actor> Clone for $name<'_, A> {
            fn clone(&self) -> Self {
                *self
            }
        }
    )*};
}

copy_for_every_actor!(WorldEvent, Sent, Content);

impl<A: Actor> Sent<'_, A> {
    /// The latency, if the message will arrive and nothing can postpone that.
    fn final_delay(&self) -> Option<Nanos> {
        self.delay.ok().filter(|_| !self.is_queued)
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Passes an event to all observers. The checks come last, so that a trace has a violation after its event.
    ///
    /// Every caller knows the variant, so inlining leaves only the code for that one. Without optimisation it leaves all.
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn emit(&mut self, event: WorldEvent<'_, A>) {
        self.count(event);
        if self.has_optional_observers {
            cold_path();
            self.notify_optional_observers(event);
        }
        self.track_replicas(event);
        let reconnected = self.follow_connections(event);
        self.measure_headlines(event, reconnected);
        self.check(event);
    }

    /// Why a message between replicas is a retry, if it is one.
    #[cfg_attr(not(unoptimised), inline(always))]
    fn retry_cause(&self, sent: &Sent<'_, A>) -> Option<RetryCause> {
        self.retries.outgoing_cause().filter(|_| sent.class.is_some_and(LinkClass::joins_replicas))
    }

    #[cfg_attr(not(unoptimised), inline(always))]
    fn notify_optional_observers(&mut self, event: WorldEvent<'_, A>) {
        // The compiler generates `record` unless it finds the constant in this very function.
        if A::IS_TRACEABLE && self.recorder.is_enabled() {
            self.record(event);
        }
        self.gather(event);
        self.sample_event(event);
        match (&mut self.deliveries, event) {
            (Some(log), WorldEvent::RequestDelivered { header, operation, .. }) => log.add_request(header.to, operation),
            (Some(log), WorldEvent::Status(node, StatusChange::Restart)) => log.add_restart(node),
            (Some(log), WorldEvent::Reported(node, report)) => report.add_to(log, node),
            _ => {}
        }
    }
}
