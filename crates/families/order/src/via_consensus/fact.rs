//! The facts (reported events) of consensus-based broadcast, and their translation for [`crate::checks::DeliveryMonitor`].

use super::node::Process;
use crate::MessageId;
use crate::checks::{BroadcastActor, BroadcastEvent};
use quorate::prelude::*;

/// A process reports a broadcast or a delivery only once it is durable. `number` is the sequence number within the channel.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A process proposed one of its own messages.
    #[story("proposed {id}")]
    Broadcast { id: MessageId, channel: u32 },
    /// A process delivered a message.
    #[story("delivered {id} as number {number}")]
    Delivered { id: MessageId, channel: u32, number: u64 },
    /// A restarted process found this delivery in its log.
    #[fact(no_trigger)]
    #[story("found {id} as number {number} in its log")]
    RecoveredDelivery { id: MessageId, channel: u32, number: u64 },
    /// A process became the Raft leader, whose log determines the delivery order.
    #[fact(becomes_leader, term_field = 0)]
    #[story("became the leader of term {0}")]
    Elected(u64),
    /// A process is no longer the leader.
    #[fact(no_trigger, steps_down)]
    Deposed,
}

impl BroadcastActor for Process {
    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Broadcast { id, channel } => Some(BroadcastEvent::broadcast(id, channel)),
            Fact::Delivered { id, channel, number } => Some(BroadcastEvent::delivered(id, channel, Some(number))),
            Fact::RecoveredDelivery { id, channel, number } => Some(BroadcastEvent::recovered(id, channel, Some(number))),
            Fact::Elected(_) | Fact::Deposed => None,
        }
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
