//! The facts of point-to-point delivery (events that nodes report). The shared [`crate::checks::DeliveryMonitor`] checks
//! them by treating each message as a broadcast on a channel whose only subscriber is the receiver.

use super::node::Node;
use super::options::{Guarantee, Options};
use crate::MessageId;
use crate::checks::{BroadcastActor, BroadcastEvent, Guarantees, Order};
use quorate::prelude::*;

/// In each variant, `to` is the receiver of the message. A string in `#[fact]` is the name that scenarios use.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node sent a client's message.
    #[story("sent {id} to {to}")]
    Sent { id: MessageId, to: NodeId },
    /// A node delivered a message.
    #[story("delivered {id}")]
    Delivered { id: MessageId, to: NodeId },
    /// A restarted node found this delivery in its log.
    #[fact(no_trigger)]
    #[story("found the delivery of {id} in its log")]
    RecoveredDelivery { id: MessageId, to: NodeId },
    /// A node recognised a duplicate and dropped it.
    #[fact("turned-away")]
    #[story("dropped a duplicate of {0}")]
    DuplicateDropped(MessageId),
    /// A sender received the acknowledgement of its message.
    #[fact("confirmed")]
    #[story("learned that {0} has arrived")]
    Acknowledged(MessageId),
}

impl BroadcastActor for Node {
    fn guarantees(options: &Options) -> Guarantees {
        Guarantees { forbids_duplicates: options.guarantee == Guarantee::ExactlyOnce, order: Order::Any, agreement_scope: None }
    }

    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Sent { id, to } => Some(BroadcastEvent::broadcast(id, to.0)),
            Fact::Delivered { id, to } => Some(BroadcastEvent::delivered(id, to.0, None)),
            Fact::RecoveredDelivery { id, to } => Some(BroadcastEvent::recovered(id, to.0, None)),
            Fact::DuplicateDropped(_) | Fact::Acknowledged(_) => None,
        }
    }

    fn delivers_channel(_: &Options, node: NodeId, _: u32, channel: u32) -> bool {
        node.0 == channel
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
