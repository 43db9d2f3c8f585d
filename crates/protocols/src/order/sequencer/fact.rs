//! The facts that processes emit, and their translation into events for the broadcast monitor.

use super::epoch::Epoch;
use super::message::Envelope;
use super::node::Process;
use super::options::Options;
use crate::order::checks::{BroadcastActor, BroadcastEvent, Delivery};
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node starts to sequence a channel.
    // Each channel has epochs of its own. The sequencer with the latest epoch of all channels counts as the leader.
    #[fact(leads = epoch)]
    Sequences { channel: u32, epoch: Epoch },
    /// A node stops accepting messages of a channel's old sequencer.
    Seals { channel: u32, epoch: Epoch },
    /// A node delivered a message.
    Delivered { number: u64, envelope: Envelope },
    /// This process is about to send a message of its own for the first time.
    #[fact(unnamed)]
    Broadcast(Envelope),
    /// After a restart, the log contains this delivery.
    #[fact(unnamed)]
    RecoveredDelivery { number: u64, envelope: Envelope },
}

impl BroadcastActor for Process {
    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Broadcast(Envelope { id, channel, .. }) => Some(BroadcastEvent::Broadcast { id, channel }),
            Fact::Delivered { number, envelope: Envelope { id, channel, .. } } => {
                Some(BroadcastEvent::Delivered(Delivery { id, channel, sequence_number: Some(number) }))
            }
            Fact::RecoveredDelivery { number, envelope: Envelope { id, channel, .. } } => {
                Some(BroadcastEvent::RecoveredDelivery(Delivery { id, channel, sequence_number: Some(number) }))
            }
            Fact::Sequences { .. } | Fact::Seals { .. } => None,
        }
    }

    fn delivers_channel(options: &Options, node: NodeId, _: u32, channel: u32) -> bool {
        options.placement.is_receiver(channel, node)
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
