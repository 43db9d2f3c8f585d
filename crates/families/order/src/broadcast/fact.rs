//! The facts (reported events) of the broadcast protocols, and their translation for [`crate::checks::DeliveryMonitor`].

use super::node::Process;
use super::options::{Guarantee, Options};
use crate::MessageId;
use crate::checks::{BroadcastActor, BroadcastEvent, Guarantees, Order};
use quorate::prelude::*;
use quorate_check::order::Scope;

/// A process reports a broadcast or a delivery only once the corresponding log record is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A process broadcast a message.
    #[story("broadcast {id}")]
    Broadcast { id: MessageId, channel: u32 },
    /// A process delivered a message.
    #[story("delivered {id}")]
    Delivered { id: MessageId, channel: u32 },
    /// A restarted process found this delivery in its log.
    #[fact(no_trigger)]
    #[story("found the delivery of {id} in its log")]
    RecoveredDelivery { id: MessageId, channel: u32 },
    /// A process received a message that it cannot deliver yet.
    #[fact("held")]
    #[story("held back {0}")]
    HeldBack(MessageId),
    /// A process began to suspect that another process has crashed.
    #[story("began to suspect {0}")]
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
            Fact::Broadcast { id, channel } => Some(BroadcastEvent::broadcast(id, channel)),
            Fact::Delivered { id, channel } => Some(BroadcastEvent::delivered(id, channel, None)),
            Fact::RecoveredDelivery { id, channel } => Some(BroadcastEvent::recovered(id, channel, None)),
            Fact::HeldBack(_) | Fact::Suspected(_) => None,
        }
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
