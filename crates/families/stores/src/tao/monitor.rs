//! Watches the messages and the disks of `tao`.

use super::actor::TaoNode;
use super::message::Msg;
use super::options::Settings;
use crate::caching::database::{Record, raise_version};
use crate::caching::observer::Observer;
use crate::caching::{Event, Row, Tier};
use quorate::objects::register::Request;
use quorate::prelude::*;
use quorate_engine::actions::Reply;

impl Monitor<TaoNode> for Observer {
    const PROPERTIES: &'static [&'static str] = &[];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, _: &Settings, _: NodeId, _: &Event) -> Result<(), PropertyViolation> {
        Ok(())
    }

    fn durable(&mut self, _: NodeId, records: &[Record]) {
        self.note_durable(records);
    }

    fn message_sent(&mut self, at: Time, from: NodeId, _: NodeId, message: &Msg) {
        match message {
            Msg::Read { tier: Tier::Database, .. } => self.database_read_count += 1,
            Msg::Invalidated(notice) => self.note_acknowledged(at, from, *notice),
            _ => {}
        }
    }
}

#[derive(Clone, Default)]
pub(super) struct OnDisk {
    operations: ChunkSet<OpId>,
    versions: ChunkMap<u32, u32>,
    tracked_keys: ChunkSet<u32>,
}

impl DurableState<TaoNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Write(write) => {
                self.operations.insert(write.operation);
                *self.versions.entry(write.key).or_default() += 1;
            }
            Record::Replicated { key, row } => _ = raise_version(&mut self.versions, key, row.version),
            Record::Marker { key, .. } => _ = self.tracked_keys.insert(key),
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Msg) -> PromiseResult {
        match *message {
            Msg::Committed { operation, .. } => require_durable(self.operations.contains(&operation), "the write"),
            Msg::Replicate { key, row: Row { version, .. } } | Msg::Replicated { key, version } => {
                require_durable(self.versions.get(&key) >= Some(&version), format_args!("version {version} of key {key}"))
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&self, options: &Settings, reply: &Reply<'_, TaoNode>) -> PromiseResult {
        let Request::Write(key, _) = reply.request else { return Ok(()) };
        require_durable(!options.track_writes || self.tracked_keys.contains(key), format_args!("a written version of key {key}"))
    }
}
