//! The facts that processes emit. The shared broadcast monitor, [`crate::order::checks::DeliveryMonitor`], checks them.

use super::node::Process;
use crate::order::checks::{BroadcastActor, BroadcastEvent, Delivery};
use quorate::prelude::*;

/// A process emits broadcast and delivery facts only once they are durable. `number` is the sequence number in the channel.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A message of this process is proposed.
    Broadcast { id: Update, channel: u32 },
    /// A message is delivered.
    Delivered { id: Update, channel: u32, number: u64 },
    /// After a restart, the log contains this delivery.
    #[fact(unnamed)]
    RecoveredDelivery { id: Update, channel: u32, number: u64 },
    /// A process starts to lead: the order of its log is the order of delivery.
    #[fact(leads = 0)]
    Elected(u64),
    /// A process no longer leads.
    #[fact(unnamed, steps_down)]
    Deposed,
}

impl BroadcastActor for Process {
    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Broadcast { id, channel } => Some(BroadcastEvent::Broadcast { id, channel }),
            Fact::Delivered { id, channel, number } => {
                Some(BroadcastEvent::Delivered(Delivery { id, channel, sequence_number: Some(number) }))
            }
            Fact::RecoveredDelivery { id, channel, number } => {
                Some(BroadcastEvent::RecoveredDelivery(Delivery { id, channel, sequence_number: Some(number) }))
            }
            Fact::Elected(_) | Fact::Deposed => None,
        }
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
