//! The facts of the ring protocols (events that processes report), and a monitor that checks the broadcast properties and that no
//! token assigns a sequence number twice. An *epoch* identifies one token. A string in `#[fact]` is the name that scenarios use.

use super::node::Process;
use super::options::Options;
use crate::MessageId;
use crate::checks::{BroadcastActor, BroadcastEvent, DeliveryMonitor, NO_CREATION, NO_DUPLICATION, ORDERED};
use crate::epoch::Epoch;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A process logged its own message, which now waits for a sequence number.
    #[story("broadcast {0}")]
    Broadcast(MessageId),
    /// The token holder assigned a sequence number to a message and logged the assignment.
    #[fact("numbered")]
    #[story("gave {id} the number {number} in {epoch}")]
    Sequenced { epoch: Epoch, number: u64, id: MessageId },
    /// A process delivered a message.
    #[story("delivered {id} as number {number}")]
    Delivered { number: u64, id: MessageId },
    /// A restarted process found this delivery in its log.
    #[fact(no_trigger)]
    #[story("found {id} as number {number} in its log")]
    RecoveredDelivery { number: u64, id: MessageId },
    /// A process received the token.
    // The token holder counts as the leader, and the epoch as its term.
    #[fact("took-token", becomes_leader, term_field = 0, not_stored)]
    #[story("took the token of {0}")]
    TokenReceived(Epoch),
    /// The next process did not acknowledge the token, so the token may be lost.
    #[fact(monitor_only, steps_down)]
    #[story("got no acknowledgement for the token")]
    TokenUnacknowledged,
    /// The token reached the first member of the ring for the `rotation_count`th time. Only some rotations are reported.
    #[fact(no_trigger)]
    #[story(skip)]
    Rotated { epoch: Epoch, rotation_count: u64 },
    /// A process created a new token to replace a lost one.
    #[story("created a new token in {epoch}, starting at number {first_number}")]
    Regenerated {
        epoch: Epoch,
        /// The first number that the token assigns.
        first_number: u64,
        /// How many messages carried over from earlier epochs were not known to be accepted by a majority.
        unstable_count: u64,
    },
}

impl BroadcastActor for Process {
    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Broadcast(id) => Some(BroadcastEvent::broadcast(id, 0)),
            Fact::Delivered { number, id } => Some(BroadcastEvent::delivered(id, 0, Some(number))),
            Fact::RecoveredDelivery { number, id } => Some(BroadcastEvent::recovered(id, 0, Some(number))),
            _ => None,
        }
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}

/// The name of the check that a token assigns each sequence number to only one message.
pub const ASSIGNED_ONCE: &str = "numbered-once";

/// Extends the shared broadcast monitor with the check [`ASSIGNED_ONCE`].
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct RingMonitor {
    delivery_monitor: DeliveryMonitor,
    /// The first message to which each (epoch, sequence number) was assigned.
    pub(super) id_by_epoch_and_number: ChunkMap<(Epoch, u64), MessageId>,
    /// How many sequence numbers each process assigned.
    pub(super) assigned_counts: ChunkMap<NodeId, u64>,
    /// Number of times that any process received the token.
    pub(super) hop_count: u64,
}

impl AsRef<DeliveryMonitor> for RingMonitor {
    fn as_ref(&self) -> &DeliveryMonitor {
        &self.delivery_monitor
    }
}

impl Monitor<Process> for RingMonitor {
    const PROPERTIES: &'static [&'static str] = &[NO_CREATION, NO_DUPLICATION, ORDERED, ASSIGNED_ONCE];

    fn fact(&mut self, options: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Sequenced { epoch, number, id } => {
                *self.assigned_counts.entry(node).or_default() += 1;
                let first_id = *self.id_by_epoch_and_number.entry((*epoch, *number)).or_insert(*id);
                if first_id != *id {
                    let evidence = format!("one token assigned number {number} to both {first_id} and {id}");
                    return Err(PropertyViolation { property: ASSIGNED_ONCE, evidence });
                }
            }
            Fact::TokenReceived(_) => self.hop_count += 1,
            _ => Monitor::<Process>::fact(&mut self.delivery_monitor, options, node, fact)?,
        }
        Ok(())
    }
}
