//! The facts that processes emit, and a monitor that checks the broadcast properties and that no token assigns a sequence number
//! twice.

use super::node::Process;
use super::options::Options;
use crate::order::checks::{BroadcastActor, BroadcastEvent, Delivery, DeliveryMonitor, NO_CREATION, NO_DUPLICATION, ORDERED};
use crate::order::sequencer::epoch::Epoch;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A message of this process is on its disk and waits for a sequence number.
    Broadcast(Update),
    /// A message received its sequence number.
    // The holder of the token states this once it has logged the number.
    Numbered { epoch: Epoch, number: u64, id: Update },
    /// A message is delivered.
    Delivered { number: u64, id: Update },
    /// After a restart, the log contains this delivery.
    #[fact(unnamed)]
    RecoveredDelivery { number: u64, id: Update },
    /// This process received the token.
    // There are too many facts about the token's movement to keep them; the monitor only counts the hops.
    #[fact("took-token", leads = 0, unkept)]
    TokenReceived(Epoch),
    /// The next process did not acknowledge the token, so the token may be lost.
    #[fact(unnamed, steps_down, unkept)]
    TokenUnacknowledged,
    /// The token reached the first process of its ring, which it has done this many times.
    #[fact(unnamed)]
    Rotated { epoch: Epoch, rounds: u64 },
    /// The token was lost, and this process created a new one.
    Regenerated {
        epoch: Epoch,
        /// The first number that the token assigns.
        first_number: u64,
        /// Number of recovered messages that were not known to be stable.
        unstable: u64,
    },
}

impl BroadcastActor for Process {
    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        match *fact {
            Fact::Broadcast(id) => Some(BroadcastEvent::Broadcast { id, channel: 0 }),
            Fact::Delivered { number, id } => {
                Some(BroadcastEvent::Delivered(Delivery { id, channel: 0, sequence_number: Some(number) }))
            }
            Fact::RecoveredDelivery { number, id } => {
                Some(BroadcastEvent::RecoveredDelivery(Delivery { id, channel: 0, sequence_number: Some(number) }))
            }
            _ => None,
        }
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}

/// Property: a token assigns each number to one message only.
pub const ASSIGNED_ONCE: &str = "numbered-once";

/// Extends the shared broadcast monitor with the check [`ASSIGNED_ONCE`].
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct RingMonitor {
    delivery_monitor: DeliveryMonitor,
    /// The first message to which each (epoch, sequence number) was assigned.
    pub(super) id_by_epoch_and_number: BTreeMap<(Epoch, u64), Update>,
    /// How many numbers each process assigned.
    pub(super) assigned_counts: BTreeMap<NodeId, u64>,
    /// Total number of token passes received.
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
            Fact::Numbered { epoch, number, id } => {
                *self.assigned_counts.entry(node).or_default() += 1;
                let first_id = *self.id_by_epoch_and_number.entry((*epoch, *number)).or_insert(*id);
                if first_id == *id {
                    return Ok(());
                }
                let evidence = format!("{id} gets number {number}, which the same token gave to {first_id}");
                Err(PropertyViolation { property: ASSIGNED_ONCE, evidence })
            }
            Fact::TokenReceived(_) => {
                self.hop_count += 1;
                Ok(())
            }
            _ => Monitor::<Process>::fact(&mut self.delivery_monitor, options, node, fact),
        }
    }
}
