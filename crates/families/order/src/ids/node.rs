//! The actor of the unique-id protocol. A node issues ids to clients, either locally or by asking the allocator on node 0. The
//! option `scheme` selects how: `counter-service` (ask for every id), `blocks` (ask for ranges) or `snowflake` (use the clock).

use super::allocator::{Allocator, Grant};
use super::high_water_mark::HighWaterMark;
use super::message::{AllocationRequest, Message, Request, Response, Timer};
use super::monitor::{Fact, UniquenessMonitor};
use super::options::{Mistake, Options, Scheme};
use super::snowflake::{self, SnowflakeGenerator, WaitReason};
use crate::log::is_disk_lost;
use quorate::prelude::*;
use quorate::retransmission::is_resend_due;
use std::collections::VecDeque;

pub(super) type Ctx<'a> = Context<'a, Node>;

/// The node that issues ids or blocks to all others.
pub const ALLOCATOR: NodeId = NodeId(0);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    /// A logged upper bound on the ids that the allocator has issued or, with `snowflake`, on the timestamps (ms) in issued ids.
    pub(super) high_water_mark: HighWaterMark,
    allocator: Option<Allocator>,
    /// With `blocks`: the unused part of the current block, as an inclusive range (first, last).
    unused_block: Option<(u64, u64)>,
    /// Number of blocks that this node has requested since it started.
    block_request_count: u64,
    generator: SnowflakeGenerator,
    /// Monotonic time (ns) at which this node began to wait for its wall clock to catch up.
    clock_behind_since: Option<u64>,
    /// Operations waiting for a locally issued id (`blocks` and `snowflake`).
    waiting_clients: VecDeque<OpId>,
    /// Unanswered requests to the allocator, each with its age in resend intervals.
    pending_requests: ChunkMap<AllocationRequest, u32>,
    resends: Resends<AllocationRequest>,
    /// Number of ids returned to clients since the last restart.
    issued_count: u64,
    /// Set if the disk was replaced or damaged. The node then stops issuing ids.
    has_lost_disk: bool,
}

/// Cap on the exponential backoff between retries, in resend intervals.
const BACKOFF_INTERVALS_MAX: u64 = 16;

impl Node {
    /// Number of reserved ids that this node can still issue, to clients or to other nodes.
    pub(super) fn unissued_count(&self) -> u64 {
        let unissued_in_block = self.unused_block.map_or(0, |(first, last)| last - first + 1);
        unissued_in_block + self.allocator.as_ref().map_or(0, |allocator| allocator.unissued_count(&self.high_water_mark))
    }

    fn reply_with_id(&mut self, ctx: &mut Ctx<'_>, operation: OpId, id: u64) {
        self.issued_count += 1;
        ctx.reply(operation, Response::Id(id));
    }

    /// Sends a request to the allocator, which may be this node.
    fn request_from_allocator(&mut self, ctx: &mut Ctx<'_>, request: AllocationRequest) {
        if self.pending_requests.is_empty() {
            ctx.set_timer(Timer::Resend, ctx.options().resend_interval);
        }
        self.pending_requests.insert(request, 0);
        if ctx.node() == ALLOCATOR {
            self.handle_allocate(ctx, ctx.node(), request);
        } else {
            ctx.send(ALLOCATOR, Message::Allocate { request, is_retry: false });
            self.resends.sent(ctx, ALLOCATOR, request, ctx.options().resend_interval);
        }
    }

    /// Handles a request for ids. Does nothing unless this node is the allocator.
    fn handle_allocate(&mut self, ctx: &mut Ctx<'_>, from: NodeId, request: AllocationRequest) {
        if let Some(allocator) = &mut self.allocator {
            let grants = allocator.handle_request(ctx, &mut self.high_water_mark, from, request);
            self.send_grants(ctx, grants);
        }
    }

    /// Sends each grant to its requester. A grant for this node is handled immediately.
    fn send_grants(&mut self, ctx: &mut Ctx<'_>, grants: Vec<Grant>) {
        for Grant { to, request, first_id: id } in grants {
            if let AllocationRequest::Id(_) = request {
                ctx.fact(Fact::Issued(id));
            }
            if to == ctx.node() {
                self.handle_allocated(ctx, request, id);
            } else {
                ctx.send(to, Message::Allocated(request, id));
            }
        }
    }

    /// Handles the allocator's response. Duplicates are ignored.
    fn handle_allocated(&mut self, ctx: &mut Ctx<'_>, request: AllocationRequest, first_id: u64) {
        if self.pending_requests.remove(&request).is_none() {
            return;
        }
        self.resends.answered(ctx, ALLOCATOR, request);
        match request {
            AllocationRequest::Id(operation) => self.reply_with_id(ctx, operation, first_id),
            AllocationRequest::Block { .. } => {
                self.unused_block = Some((first_id, first_id + ctx.options().block_size - 1));
                self.issue_ids(ctx);
            }
        }
    }

    /// Serves the waiting clients, if the scheme issues ids locally.
    fn issue_ids(&mut self, ctx: &mut Ctx<'_>) {
        match ctx.options().scheme {
            Scheme::CounterService => {}
            Scheme::Blocks => self.issue_from_block(ctx),
            Scheme::Snowflake => self.issue_from_clock(ctx),
        }
    }

    /// With `blocks`: issues ids from the current block, and requests a new block if clients are still waiting.
    fn issue_from_block(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((first, last)) = self.unused_block
            && let Some(operation) = self.waiting_clients.pop_front()
        {
            self.unused_block = (first < last).then_some((first + 1, last));
            ctx.fact(Fact::Issued(first));
            self.reply_with_id(ctx, operation, first);
        }
        if !self.waiting_clients.is_empty() && self.pending_requests.is_empty() {
            self.block_request_count += 1;
            // `ReusesRequestNumbers` omits the restart count, so the allocator can mistake a new request for a retry.
            let restarts = if ctx.options().mistake == Some(Mistake::ReusesRequestNumbers) { 0 } else { ctx.restarts() };
            self.request_from_allocator(ctx, AllocationRequest::Block { restarts, number: self.block_request_count });
        }
    }

    /// With `snowflake`: issues ids until no client is waiting, or until the node must wait for its clock or disk.
    fn issue_from_clock(&mut self, ctx: &mut Ctx<'_>) {
        while !self.waiting_clients.is_empty() {
            let wall_ns = ctx.wall_clock();
            let now_ms = snowflake::to_timestamp_ms(wall_ns);
            let ahead_ms = ctx.options().reserve_ahead / MILLISECOND;
            // Raise the high-water mark well before the clock reaches it, so that clients rarely wait for the disk.
            if now_ms + ahead_ms / 2 > self.high_water_mark.appended {
                self.high_water_mark.raise(ctx, now_ms + ahead_ms);
            }
            let id = match self.generator.next_id(ctx.options(), &self.high_water_mark, ctx.node().0, now_ms) {
                Ok(id) => id,
                Err(WaitReason::Disk) => return,
                Err(WaitReason::Clock(until_ms)) => {
                    self.clock_behind_since.get_or_insert_with(|| ctx.monotonic_clock());
                    return ctx.set_timer(Timer::ClockCatchUp, snowflake::nanos_until(wall_ns, until_ms));
                }
            };
            if let Some(since) = self.clock_behind_since.take() {
                let waited_ns = ctx.monotonic_clock().saturating_sub(since);
                ctx.fact(Fact::Waited(waited_ns));
            }
            ctx.fact(Fact::Issued(id));
            if let Some(operation) = self.waiting_clients.pop_front() {
                self.reply_with_id(ctx, operation, id);
            }
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("unanswered requests", self.waiting_clients.len()),
            ("requests to the allocator", self.pending_requests.len()),
        ])
    }
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = u64;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = UniquenessMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::limits::CHECKS;
    const STATE: &'static [StateVariable] = &[StateVariable::new("issued", "The number of ids issued since the node started.")];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default().with("issued", self.issued_count)
    }

    fn summary(&self) -> StateSummary {
        let role = if self.allocator.is_some() { "allocator" } else { "" };
        StateSummary::new(role, [("given", self.issued_count)])
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node::default()
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    /// Each record is a high-water mark. Ids up to the last mark may have been issued, so the node continues above that mark.
    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[u64]) {
        let persists_high_water_mark = ctx.node() == ALLOCATOR || ctx.options().scheme == Scheme::Snowflake;
        self.has_lost_disk = persists_high_water_mark && is_disk_lost(ctx);
        if self.has_lost_disk {
            return ctx.fact(Fact::LostDisk);
        }
        self.high_water_mark = HighWaterMark::recovered(records);
        self.generator = SnowflakeGenerator::recovered(&self.high_water_mark);
        self.allocator = (ctx.node() == ALLOCATOR).then(|| Allocator::recovered(&self.high_water_mark));
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Allocate { request, .. } => self.handle_allocate(ctx, from, request),
            Message::Allocated(request, id) => self.handle_allocated(ctx, request, id),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::ClockCatchUp => self.issue_ids(ctx),
            Timer::Resend => {
                let interval = ctx.options().resend_interval;
                for (request, age_in_intervals) in &mut self.pending_requests {
                    *age_in_intervals += 1;
                    let is_due = is_resend_due(u64::from(*age_in_intervals), BACKOFF_INTERVALS_MAX);
                    // The allocator's requests to itself bypass the network and need no retry.
                    if is_due && ctx.node() != ALLOCATOR && self.resends.try_resend(ctx, ALLOCATOR, *request, interval) {
                        ctx.send(ALLOCATOR, Message::Allocate { request: *request, is_retry: true });
                    }
                }
                if !self.pending_requests.is_empty() {
                    ctx.set_timer(Timer::Resend, interval);
                }
            }
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::IssuedCount => ctx.reply(operation, Response::IssuedCount(self.issued_count)),
            // Without its disk the node could issue duplicates, so it does not answer.
            Request::Generate if self.has_lost_disk => {}
            Request::Generate if ctx.options().scheme == Scheme::CounterService => {
                if !self.pending_requests.contains_key(&AllocationRequest::Id(operation)) {
                    self.request_from_allocator(ctx, AllocationRequest::Id(operation));
                }
            }
            Request::Generate => {
                if !self.waiting_clients.contains(&operation) {
                    self.waiting_clients.push_back(operation);
                }
                self.issue_ids(ctx);
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        let newly_reserved = self.high_water_mark.handle_synced(ctx, upto);
        if let Some(allocator) = &mut self.allocator {
            if ctx.options().scheme != Scheme::Snowflake {
                ctx.fact(Fact::Reserved(newly_reserved));
            }
            let grants = allocator.serve_queued_requests(ctx, &mut self.high_water_mark);
            self.send_grants(ctx, grants);
        }
        self.issue_ids(ctx);
    }

    fn reads_clocks(options: &Options) -> bool {
        options.scheme == Scheme::Snowflake
    }
}
