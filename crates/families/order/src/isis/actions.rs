//! A process has a message, a proposal or an agreed number on disk before it sends that.

use super::message::{Message, Priority, Record};
use super::node::Process;
use super::options::Options;
use crate::MessageId;
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Process>] = &[ActionCheck::durable_promises::<OnDisk>(), super::lemmas::CHECK];

#[derive(Clone, Default)]
struct OnDisk {
    proposed: ChunkMap<MessageId, u64>,
    agreed: ChunkMap<MessageId, Priority>,
}

impl DurableState<Process> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Proposed { envelope, number } => _ = self.proposed.insert(envelope.id, number),
            Record::Agreed { id, priority } => _ = self.agreed.insert(id, priority),
            Record::LostDisk => {}
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match message {
            Message::Data(envelope) => require_durable(self.proposed.contains_key(&envelope.id), "that message"),
            Message::Propose { id, number, .. } => require_durable(self.proposed.get(id) == Some(number), "that proposal"),
            Message::Agreed { id, priority } => require_durable(self.agreed.get(id) == Some(priority), "that number"),
        }
    }
}
