//! What the replies of the single-node register promise to be on disk.

use super::actor::{Options, Record, RegisterNode};
use quorate_engine::OpId;
use quorate_engine::actions::{ActionCheck, DurableState, PromiseResult, Reply, require_durable};
use quorate_engine::collections::ChunkSet;

pub(super) const CHECKS: &[ActionCheck<RegisterNode>] = &[ActionCheck::durable_promises::<OnDisk>()];

/// The operations whose commands are durable.
#[derive(Clone, Default)]
struct OnDisk(ChunkSet<OpId>);

impl DurableState<RegisterNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        if let Record::Command(command) = record {
            self.0.insert(command.operation);
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, RegisterNode>) -> PromiseResult {
        require_durable(!reply.request.may_change_state() || self.0.contains(&reply.operation), "the command")
    }
}
