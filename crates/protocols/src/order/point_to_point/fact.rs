//! The facts that nodes emit. The shared broadcast monitor, [`crate::order::checks::DeliveryMonitor`], checks them by treating a
//! point-to-point message as a broadcast on a channel that only the receiver subscribes to.

use super::node::Node;
use super::options::{Guarantee, Options};
use crate::order::checks::{BroadcastActor, BroadcastEvent, Delivery, Guarantees, Order};
use quorate::prelude::*;

/// `to` is the receiver of the message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A message is sent.
    Sent { id: Update, to: NodeId },
    /// A message is delivered.
    Delivered { id: Update, to: NodeId },
    /// After a restart, the log contains this delivery.
    #[fact(unnamed)]
    RecoveredDelivery { id: Update, to: NodeId },
    /// A duplicate arrived and is dropped.
    #[fact("turned-away")]
    DuplicateDropped(Update),
    /// A sender learned that its message was delivered.
    Confirmed(Update),
}

impl BroadcastActor for Node {
    fn guarantees(options: &Options) -> Guarantees {
        Guarantees { forbids_duplicates: options.guarantee == Guarantee::ExactlyOnce, order: Order::Any, agreement_scope: None }
    }

    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Sent { id, to } => Some(BroadcastEvent::Broadcast { id, channel: to.0 }),
            Fact::Delivered { id, to } => Some(BroadcastEvent::Delivered(Delivery { id, channel: to.0, sequence_number: None })),
            Fact::RecoveredDelivery { id, to } => {
                Some(BroadcastEvent::RecoveredDelivery(Delivery { id, channel: to.0, sequence_number: None }))
            }
            Fact::DuplicateDropped(_) | Fact::Confirmed(_) => None,
        }
    }

    fn delivers_channel(_: &Options, node: NodeId, _: u32, channel: u32) -> bool {
        node.0 == channel
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
