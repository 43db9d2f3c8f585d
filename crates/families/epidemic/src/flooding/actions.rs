//! What forwarded entries and acknowledgements promise to be on disk.

use super::message::{Entry, Message};
use super::node::Node;
use super::options::Options;
use quorate::objects::broadcast::Response;
use quorate::prelude::*;
use quorate_engine::collections::HashSet;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[ActionCheck::durable_promises::<OnDisk>()];

#[derive(Clone, Default)]
struct OnDisk {
    entries: HashSet<UpdateId>,
    operations: ChunkSet<OpId>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, entry: &Entry) {
        self.entries.insert(entry.id);
        self.operations.insert(entry.operation);
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let (Message::Flood { entry: Entry { id, .. }, .. } | Message::Ack { id, .. }) = message;
        require_durable(self.entries.contains(id), format_args!("the entry {id}"))
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, Node>) -> PromiseResult {
        require_durable(*reply.response != Response::Accepted || self.operations.contains(&reply.operation), "the entry")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acknowledgement_needs_its_entry() {
        let (id, options) =
            (UpdateId { origin: NodeId(0), number: 1 }, Options { resend_interval: 1, adaptive_resend: false, mistake: None });
        let holds =
            |disk: &OnDisk| disk.check_message(&options, NodeId(1), NodeId(0), &Message::Ack { id, is_retry: false }).is_ok();
        let mut disk = OnDisk::default();
        assert!(!holds(&disk));
        disk.add_record(&Entry { id, operation: OpId(0), payload: 1 });
        assert!(holds(&disk));
    }
}
