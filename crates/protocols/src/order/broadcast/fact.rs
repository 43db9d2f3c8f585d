//! The facts that processes emit. The shared broadcast monitor, [`crate::order::checks::DeliveryMonitor`], checks them.

use super::node::Process;
use super::options::{Guarantee, Options};
use crate::order::checks::{BroadcastActor, BroadcastEvent, Delivery, Guarantees, Order};
use quorate::prelude::*;
use quorate_check::order::Scope;

/// A process emits broadcast and delivery facts only once they are durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A message of this process is sent to all.
    Broadcast { id: Update, channel: u32 },
    /// A message is delivered.
    Delivered { id: Update, channel: u32 },
    /// After a restart, the log contains this delivery.
    #[fact(unnamed)]
    RecoveredDelivery { id: Update, channel: u32 },
    /// A message arrived and waits for earlier ones.
    Held(Update),
    /// Another process has been silent for too long and is suspected.
    Suspected(NodeId),
}

impl BroadcastActor for Process {
    fn guarantees(options: &Options) -> Guarantees {
        let (order, agreement_scope) = match options.guarantee {
            Guarantee::BestEffort => (Order::Any, None),
            Guarantee::Reliable => (Order::Any, Some(Scope::Correct)),
            Guarantee::Uniform => (Order::Any, Some(Scope::All)),
            Guarantee::Fifo => (Order::Fifo, Some(Scope::Correct)),
            Guarantee::Causal => (Order::Causal, Some(Scope::Correct)),
            Guarantee::Total => (Order::Total, Some(Scope::All)),
        };
        Guarantees { forbids_duplicates: true, order, agreement_scope }
    }

    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Broadcast { id, channel } => Some(BroadcastEvent::Broadcast { id, channel }),
            Fact::Delivered { id, channel } => Some(BroadcastEvent::Delivered(Delivery { id, channel, sequence_number: None })),
            Fact::RecoveredDelivery { id, channel } => {
                Some(BroadcastEvent::RecoveredDelivery(Delivery { id, channel, sequence_number: None }))
            }
            Fact::Held(_) | Fact::Suspected(_) => None,
        }
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
