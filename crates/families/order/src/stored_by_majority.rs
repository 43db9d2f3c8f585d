//! Checks that a majority has stored a message under its number before any process delivers it. A takeover relies on that, but
//! only a rare crash would turn a lapse into a wrong order.

use crate::MessageId;
use quorate::invariants::{Input, Reply, Step, Support};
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

pub(crate) const fn check<A: Sequencing>() -> ActionCheck<A> {
    ActionCheck::invariant::<Copies>(
        STORED_BY_MAJORITY,
        "if a sequencer or token can be replaced, a majority has a message on disk under its number before any process delivers it",
    )
}

#[derive(Default)]
struct Copies {
    holders: Support<(Slot, MessageId)>,
    undelivered: ChunkMap<(NodeId, Slot), MessageId>,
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
                self.undelivered.insert((node, slot), id);
                if A::replicas(step.options, slot.0).is_none_or(|replicas| replicas.contains(&node)) {
                    self.holders.add((slot, id), node);
                }
            }
            Some(Logged::DeliveredUpto((channel, upto))) => {
                let replica_count = A::replicas(step.options, channel).map_or(step.nodes, |replicas| replicas.len() as u32);
                while let Some((&(_, slot), &id)) = self.undelivered.range((node, (channel, 0))..=(node, (channel, upto))).next()
                {
                    self.undelivered.remove(&(node, slot));
                    let count = self.holders.nodes(&(slot, id)).len() as u32;
                    if count < majority(replica_count) {
                        self.early_deliveries.entry(node).or_insert_with(|| {
                            format!("it delivered {id} as number {} at {}, when only {count} of {replica_count} replicas had stored it", slot.1, step.at)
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
