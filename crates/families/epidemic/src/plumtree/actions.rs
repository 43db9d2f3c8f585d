//! A node has an entry on disk before it sends, announces or acknowledges it.

use super::id_set::IdSet;
use super::message::{Entry, Message};
use super::node::Node;
use super::options::Options;
use crate::entry_log::Record;
use quorate::objects::broadcast::Response;
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[ActionCheck::durable_promises::<OnDisk>()];

#[derive(Clone, Default)]
struct OnDisk {
    ids: IdSet,
    operations: ChunkSet<OpId>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record<Entry>) {
        if let Record::Entry(entry) = record {
            self.ids.insert(entry.id);
            self.operations.insert(entry.operation);
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let require = |id: UpdateId| require_durable(self.ids.contains(id), format_args!("the entry {id}"));
        match message {
            Message::Gossip(Entry { id, .. }) | Message::Announce(id) => require(*id),
            Message::Ids(ranges) => ranges.iter().flat_map(|range| self.ids.lacking(*range)).try_for_each(require),
            Message::Graft(_) | Message::Prune | Message::Heartbeat(_) | Message::AskIds => Ok(()),
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, Node>) -> PromiseResult {
        require_durable(*reply.response != Response::Accepted || self.operations.contains(&reply.operation), "the entry")
    }
}
