//! The records that each message promises to be on its sender's disk.

use super::message::{Case, Message, Record};
use super::node::Node;
use super::options::Settings;
use quorate::prelude::*;

#[derive(Clone, Default)]
pub(super) struct OnDisk {
    vectors: ChunkMap<u32, VersionVector>,
    written: ChunkSet<OpId>,
    rejected: ChunkSet<OpId>,
    approved: ChunkSet<Case>,
}

impl OnDisk {
    fn require_version(&self, key: u32, author: NodeId, number: u32) -> PromiseResult {
        require_durable(self.vectors.get(&key).is_some_and(|vector| vector.count(author) >= number), "that version")
    }
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Version(version) => {
                self.vectors.entry(version.key).or_default().merge(&version.vector);
                self.written.extend(version.origin.map(|(operation, _)| operation));
            }
            Record::Rejected(operation) => {
                self.rejected.insert(*operation);
            }
            Record::Approved(case) => {
                self.approved.insert(*case);
            }
        }
    }

    fn check_message(&self, _: &Settings, from: NodeId, to: NodeId, message: &Message) -> PromiseResult {
        match message {
            Message::Written { operation, .. } => require_durable(self.written.contains(operation), "the edit"),
            Message::Rejected { operation } => require_durable(self.rejected.contains(operation), "the rejection"),
            Message::Replicate(version) => self.require_version(version.key, from, version.dot.number),
            Message::Stored { key, number } => self.require_version(*key, to, *number),
            Message::Approve(case) => require_durable(self.approved.contains(case), "the approval"),
            Message::Route(_) | Message::Found { .. } | Message::Escalate(_) => Ok(()),
        }
    }
}
