//! What the checks of steps need to know about the protocols in which a sequencer, or the holder of a token, numbers messages.

use crate::MessageId;
use crate::epoch::Epoch;
use quorate::prelude::*;

/// A channel, and a sequence number in it.
pub(crate) type Slot = (u32, u64);

pub(crate) enum Logged {
    Accepted(Slot, Epoch, MessageId),
    DeliveredUpto(Slot),
}

/// A message of a change of epochs.
pub(crate) enum Sealing {
    /// Asks for a promise, and for the entries after this number.
    Request(u64),
    /// The numbers and messages of the reported entries, in ascending order.
    Promise(Vec<(u64, MessageId)>),
}

pub(crate) trait Sequencing: Actor {
    /// `None` for other records, and if the options promise no majority.
    fn logged(options: &Self::Options, record: &Self::Record) -> Option<Logged>;

    /// With the channel, and the new epoch.
    fn sealing(message: &Self::Message) -> Option<(u32, Epoch, Sealing)>;

    /// The channel and the epoch, if the fact says that the node begins to number messages.
    fn started_epoch(fact: &Self::Fact) -> Option<(u32, Epoch)>;

    /// The nodes whose copies count, or `None` for all.
    fn replicas(_options: &Self::Options, _channel: u32) -> Option<&[NodeId]> {
        None
    }

    fn is_replica(options: &Self::Options, channel: u32, node: NodeId) -> bool {
        Self::replicas(options, channel).is_none_or(|replicas| replicas.contains(&node))
    }

    fn replica_count(step: &Step<'_, Self>, channel: u32) -> u32 {
        Self::replicas(step.options, channel).map_or(step.nodes, |replicas| replicas.len() as u32)
    }
}
