//! Watches the disks, so that checks take versions and timestamps from there instead of from the nodes' statements.

use super::actor::Server;
use super::message::{Fact, Message, Version};
use super::options::Settings;
use quorate::prelude::*;

/// The versions of all nodes, in the order in which they became durable.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct DurableVersions(pub Vec<Version>);

impl Monitor<Server> for DurableVersions {
    const PROPERTIES: &'static [&'static str] = &[];

    fn fact(&mut self, _: &Settings, _: NodeId, _: &Fact) -> Result<(), PropertyViolation> {
        Ok(())
    }

    fn durable(&mut self, _: NodeId, records: &[Version]) {
        self.0.extend(records);
    }
}

/// The writes on one node's disk.
#[derive(Clone, Default)]
pub(super) struct OnDisk {
    operations: ChunkSet<OpId>,
    values: ChunkSet<u64>,
}

impl DurableState<Server> for OnDisk {
    fn add_record(&mut self, version: &Version) {
        self.operations.insert(version.operation);
        self.values.insert(version.value);
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match message {
            Message::Written { operation, .. } => require_durable(self.operations.contains(operation), "the write"),
            Message::Found { value: Some(value), .. } => require_durable(self.values.contains(value), "the value"),
            _ => Ok(()),
        }
    }
}
