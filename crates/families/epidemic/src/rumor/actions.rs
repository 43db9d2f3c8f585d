//! What rumors and acknowledgements promise to be on disk.

use super::message::{LoggedRumor, Message};
use super::node::Node;
use super::options::Options;
use quorate::objects::register::Response;
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[ActionCheck::durable_promises::<OnDisk>()];

#[derive(Clone, Default)]
struct OnDisk {
    rumors: ChunkSet<UpdateId>,
    operations: ChunkSet<OpId>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &LoggedRumor) {
        self.rumors.insert(record.rumor.write_id);
        self.operations.extend(record.operation);
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let (Message::Rumor(rumor, _) | Message::PullReply(rumor, _)) = message else { return Ok(()) };
        require_durable(self.rumors.contains(&rumor.write_id), "the rumor")
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, Node>) -> PromiseResult {
        require_durable(*reply.response != Response::Done || self.operations.contains(&reply.operation), "the write")
    }
}
