//! Checks that a majority has stored a message under its number before any process delivers it. A takeover relies on that, but
//! only a rare crash would turn a lapse into a wrong order.

use crate::MessageId;
use crate::sequencing::{Logged, Sequencing, Slot};
use quorate::dense_map::DenseMap;
use quorate::invariants::{Support, require};
use quorate::prelude::*;

pub(crate) const STORED_BY_MAJORITY: &str = "stored-by-majority";

pub(crate) const CHECK: CheckInfo = CheckInfo::new(
    STORED_BY_MAJORITY,
    "if a sequencer or token can be replaced, a majority has a message on disk under its number before any process delivers it",
);

#[derive(Default)]
pub(crate) struct Copies {
    holders: DenseMap<MessageId, Support<Slot>>,
    /// By process and channel, then by sequence number.
    undelivered: ChunkMap<(NodeId, u32), ChunkMap<u64, MessageId>>,
}

impl<A: Sequencing> Invariant<A> for Copies {
    fn check_record(&mut self, step: &Step<'_, A>, record: &A::Record) -> Result<(), String> {
        let node = step.node;
        match A::logged(step.options, record) {
            Some(Logged::Accepted(slot, _, id)) => {
                self.undelivered.entry((node, slot.0)).or_default().insert(slot.1, id);
                if A::is_replica(step.options, slot.0, node) {
                    self.holders.get_or_insert_default(id).add(slot, node);
                }
                Ok(())
            }
            // A liar can make up an acknowledgement.
            Some(Logged::DeliveredUpto((channel, upto))) if step.byzantine.is_empty() => {
                let replica_count = A::replica_count(step, channel);
                let Some(undelivered) = self.undelivered.get_mut(&(node, channel)) else { return Ok(()) };
                while let Some(delivered) = undelivered.first_entry().filter(|entry| *entry.key() <= upto) {
                    let (number, id) = delivered.remove_entry();
                    let count = self.holders.get(&id).map_or(0, |holders| holders.nodes(&(channel, number)).len()) as u32;
                    let lack = format_args!("only {count} of {replica_count} replicas have stored {id} as number {number}");
                    require(count >= majority(replica_count), lack)?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
