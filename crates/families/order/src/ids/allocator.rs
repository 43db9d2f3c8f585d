//! The id allocator, which runs on node 0 and issues consecutive ids, singly or in blocks. Before issuing ids, the allocator
//! *reserves* them by raising a high-water mark on disk.

use super::high_water_mark::HighWaterMark;
use super::message::AllocationRequest;
use super::node::Ctx;
use super::options::{Mistake, Options, Scheme};
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkMap;
use std::collections::VecDeque;

/// The allocator's response to a request.
pub(super) struct Grant {
    pub(super) to: NodeId,
    pub(super) request: AllocationRequest,
    /// The granted id, or the first id of the granted block.
    pub(super) first_id: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Allocator {
    /// The highest id that has been issued, alone or as part of a block.
    highest_issued: u64,
    /// Requests that wait until more ids are reserved.
    queued_requests: VecDeque<(NodeId, AllocationRequest)>,
    /// Each node's last block request and the first id granted for that request, so that a retry gets the same block. A restart
    /// clears this map, so a retry may then get a new block. That wastes ids, but never issues an id twice.
    last_block_grants: ChunkMap<NodeId, (AllocationRequest, u64)>,
}

impl Allocator {
    /// Creates the allocator after a restart. Any id up to the durable high-water mark may already have been issued.
    pub(super) fn recovered(high_water_mark: &HighWaterMark) -> Allocator {
        Allocator { highest_issued: high_water_mark.durable, ..Allocator::default() }
    }

    /// Number of ids that are reserved but not yet issued.
    pub(super) fn unissued_count(&self, high_water_mark: &HighWaterMark) -> u64 {
        high_water_mark.durable.saturating_sub(self.highest_issued)
    }

    /// Queues a request. Returns a grant for every queued request that can be served now.
    pub(super) fn handle_request(
        &mut self,
        ctx: &mut Ctx<'_>,
        high_water_mark: &mut HighWaterMark,
        from: NodeId,
        request: AllocationRequest,
    ) -> Vec<Grant> {
        if let Some((_, first_id)) = self.last_block_grants.get(&from).filter(|(granted, _)| *granted == request) {
            return vec![Grant { to: from, request, first_id: *first_id }];
        }
        if !self.queued_requests.contains(&(from, request)) {
            self.queued_requests.push_back((from, request));
        }
        self.serve_queued_requests(ctx, high_water_mark)
    }

    /// Serves the queued requests, and raises the high-water mark if too few ids are reserved for all of them.
    pub(super) fn serve_queued_requests(&mut self, ctx: &mut Ctx<'_>, high_water_mark: &mut HighWaterMark) -> Vec<Grant> {
        let options = ctx.options();
        let (ids_per_request, reservation_size) = match options.scheme {
            Scheme::Blocks => (options.block_size, options.block_size),
            _ if ctx.options().mistake == Some(Mistake::ReservesTooFew) => (1, 1),
            Scheme::CounterService | Scheme::Snowflake => (1, options.reservation_size),
        };
        let mut grants = self.grant_reserved_ids(options, high_water_mark, ids_per_request);
        let highest_needed = self.highest_issued + self.queued_requests.len() as u64 * ids_per_request;
        if highest_needed > high_water_mark.appended {
            let increase = (highest_needed - high_water_mark.appended).max(reservation_size);
            high_water_mark.raise(ctx, high_water_mark.appended + increase);
            // The new mark is not durable yet, so this grants nothing unless `Mistake::IssuesBeforeDurable` is planted.
            grants.extend(self.grant_reserved_ids(options, high_water_mark, ids_per_request));
        }
        grants
    }

    /// Grants ids to the queued requests in order, until the high-water mark is reached.
    fn grant_reserved_ids(&mut self, options: &Options, high_water_mark: &HighWaterMark, ids_per_request: u64) -> Vec<Grant> {
        let waits_for_disk = options.mistake != Some(Mistake::IssuesBeforeDurable);
        let highest_usable = if waits_for_disk { high_water_mark.durable } else { high_water_mark.appended };
        let mut grants = Vec::new();
        while self.highest_issued + ids_per_request <= highest_usable
            && let Some((to, request)) = self.queued_requests.pop_front()
        {
            let first_id = self.highest_issued + 1;
            self.highest_issued += ids_per_request;
            if matches!(request, AllocationRequest::Block { .. }) {
                self.last_block_grants.insert(to, (request, first_id));
            }
            grants.push(Grant { to, request, first_id });
        }
        grants
    }
}
