//! Checks that a majority has stored a message under its number before any process delivers it. A takeover relies on that, but
//! only a rare crash would turn a lapse into a wrong order.

use crate::MessageId;
use quorate::dense_map::DenseMap;
use quorate::invariants::Support;
use quorate::prelude::*;

pub(crate) const STORED_BY_MAJORITY: &str = "stored-by-majority";

/// A channel, and a sequence number in it.
type Slot = (u32, u64);

pub(crate) enum Logged {
    Accepted(Slot, MessageId),
    DeliveredUpto(Slot),
}

/// A protocol in which sequencers number messages.
pub(crate) trait Sequencing: Actor {
    /// `None` for other records, and if the options promise no majority.
    fn logged(options: &Self::Options, record: &Self::Record) -> Option<Logged>;

    /// The nodes whose copies count, or `None` for all.
    fn replicas(_options: &Self::Options, _channel: u32) -> Option<&[NodeId]> {
        None
    }
}

pub(crate) const CHECK: CheckInfo = CheckInfo::new(
    STORED_BY_MAJORITY,
    "if a sequencer or token can be replaced, a majority has a message on disk under its number before any process delivers it",
);

#[derive(Default)]
pub(crate) struct Copies {
    holders: DenseMap<MessageId, Support<Slot>>,
    /// By process and channel, then by sequence number.
    undelivered: ChunkMap<(NodeId, u32), ChunkMap<u64, MessageId>>,
    /// A process's next message or reply reports its first delivery without a majority.
    early_deliveries: ChunkMap<NodeId, String>,
}

impl Copies {
    fn verdict<A: Actor>(&self, step: &Step<'_, A>) -> Result<(), String> {
        // A liar can make up an acknowledgement.
        self.early_deliveries.get(&step.node).filter(|_| step.byzantine.is_empty()).cloned().map_or(Ok(()), Err)
    }
}

impl<A: Sequencing> Invariant<A> for Copies {
    fn note(&mut self, step: &Step<'_, A>, input: &Input<'_, A>) {
        let (Input::Durable(record), node) = (input, step.node) else { return };
        match A::logged(step.options, record) {
            Some(Logged::Accepted(slot, id)) => {
                self.undelivered.entry((node, slot.0)).or_default().insert(slot.1, id);
                if A::replicas(step.options, slot.0).is_none_or(|replicas| replicas.contains(&node)) {
                    self.holders.get_or_insert_default(id).add(slot, node);
                }
            }
            Some(Logged::DeliveredUpto((channel, upto))) => {
                let replica_count = A::replicas(step.options, channel).map_or(step.nodes, |replicas| replicas.len() as u32);
                let Some(undelivered) = self.undelivered.get_mut(&(node, channel)) else { return };
                while let Some(delivered) = undelivered.first_entry().filter(|entry| *entry.key() <= upto) {
                    let (number, id) = delivered.remove_entry();
                    let count = self.holders.get(&id).map_or(0, |holders| holders.nodes(&(channel, number)).len()) as u32;
                    if count < majority(replica_count) {
                        self.early_deliveries.entry(node).or_insert_with(|| {
                            format!("it delivered {id} as number {number} at {}, when only {count} of {replica_count} replicas had stored it", step.at)
                        });
                    }
                }
            }
            None => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, A>, _: NodeId, _: &A::Message) -> Result<(), String> {
        self.verdict(step)
    }

    fn check_reply(&mut self, step: &Step<'_, A>, _: &Reply<'_, A>) -> Result<(), String> {
        self.verdict(step)
    }
}
