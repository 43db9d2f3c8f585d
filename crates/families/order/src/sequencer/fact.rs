//! The facts of the sequencer protocols (events that processes report), and their translation for the shared broadcast monitor.
//! An *epoch* is the term of one sequencer. A string in `#[fact]` is the name that scenarios use.

use super::epoch::Epoch;
use super::message::Envelope;
use super::node::Process;
use super::options::Options;
use crate::checks::{BroadcastActor, BroadcastEvent};
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A process became the sequencer of a channel.
    // `leads`: the simulator has only one leader, so it picks the sequencer with the latest epoch across all channels.
    #[fact("sequences", becomes_leader, term_field = epoch)]
    #[story("became the sequencer of channel {channel} in {epoch}")]
    BecameSequencer { channel: u32, epoch: Epoch },
    /// A process promised to reject messages from a channel's earlier sequencers.
    #[fact("seals")]
    #[story("sealed channel {channel} for {epoch}")]
    SealedEpoch { channel: u32, epoch: Epoch },
    /// A process delivered a message.
    #[story("delivered {id} as number {number}")]
    Delivered { number: u64, envelope: Envelope },
    /// A process is about to send one of its own messages for the first time.
    #[fact(no_trigger)]
    #[story("broadcast {id}")]
    Broadcast(Envelope),
    /// A restarted process found this delivery in its log.
    #[fact(no_trigger)]
    #[story("found {id} as number {number} in its log")]
    RecoveredDelivery { number: u64, envelope: Envelope },
}

impl BroadcastActor for Process {
    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Broadcast(envelope) => Some(BroadcastEvent::broadcast(envelope.id, envelope.channel)),
            Fact::Delivered { number, envelope } => Some(BroadcastEvent::delivered(envelope.id, envelope.channel, Some(number))),
            Fact::RecoveredDelivery { number, envelope } => {
                Some(BroadcastEvent::recovered(envelope.id, envelope.channel, Some(number)))
            }
            Fact::BecameSequencer { .. } | Fact::SealedEpoch { .. } => None,
        }
    }

    fn delivers_channel(options: &Options, node: NodeId, _: u32, channel: u32) -> bool {
        options.placement.is_receiver(channel, node)
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
