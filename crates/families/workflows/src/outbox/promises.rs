//! The records on which the acknowledgements of `outbox` rely.

use super::actor::OutboxNode;
use super::message::{Msg, Record, RequestId, Write};
use super::options::Settings;
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;
use quorate_engine::actions::Reply;

#[derive(Clone, Default)]
pub(super) struct OnDisk {
    /// Keys with their values.
    committed: ChunkSet<(u32, u64)>,
    processed: ChunkSet<(u32, u64)>,
    deliveries: ChunkMap<RequestId, Vec<Write>>,
}

impl DurableState<OutboxNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Committed(row) => _ = self.committed.insert((row.write.key, row.write.value)),
            Record::Processed(write) => _ = self.processed.insert((write.key, write.value)),
            _ => {}
        }
    }

    fn note_incoming(&mut self, _: &Settings, message: &Msg) {
        if let Msg::Deliver(request, writes) = message {
            self.deliveries.insert(*request, writes.clone());
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Msg) -> PromiseResult {
        let Msg::Delivered(request) = message else { return Ok(()) };
        let mut writes = self.deliveries.get(request).into_iter().flatten();
        writes.try_for_each(|write| require_durable(self.processed.contains(&(write.key, write.value)), write))
    }

    fn check_reply(&self, _: &Settings, reply: &Reply<'_, OutboxNode>) -> PromiseResult {
        match (*reply.request, *reply.response) {
            (Request::Write(key, value), _) => require_durable(self.committed.contains(&(key, value)), "the write"),
            (Request::Read(key), Response::Value(Some(value))) => {
                require_durable(self.processed.contains(&(key, value)), "the value")
            }
            _ => Ok(()),
        }
    }
}
