//! What the allocator's grants promise to be on disk.

use super::message::{AllocationRequest, Message};
use super::node::Node;
use super::options::Options;
use quorate_engine::NodeId;
use quorate_engine::actions::{ActionCheck, DurableState, PromiseResult, require_durable};

pub(super) const CHECKS: &[ActionCheck<Node>] = &[ActionCheck::durable_promises::<OnDisk>()];

#[derive(Clone, Default)]
struct OnDisk {
    high_water_mark: u64,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, mark: &u64) {
        self.high_water_mark = self.high_water_mark.max(*mark);
    }

    fn check_message(&self, options: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let last_id = match *message {
            Message::Allocate { .. } => return Ok(()),
            Message::Allocated(AllocationRequest::Id(_), id) => id,
            Message::Allocated(AllocationRequest::Block { .. }, first_id) => first_id + options.block_size - 1,
        };
        require_durable(self.high_water_mark >= last_id, format_args!("a high-water mark of at least {last_id}"))
    }
}
