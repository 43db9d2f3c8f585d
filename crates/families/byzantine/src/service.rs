//! The part of a replica that PBFT and HotStuff share. It queues client requests, executes decided batches, answers clients, and
//! sends status messages when the replica makes no progress, so that peers retransmit what is missing.

use super::BftActor;
use super::monitor::{AgreementMonitor, Fact};
use super::options::Algorithm;
use super::vote::{Batch, SignedRequest, operation_id, verify_request};
use quorate::machine::{Command, Machine, Object, Request, Response, UPDATE_ORIGIN};
use quorate::prelude::*;
use quorate::retransmission::RepeatedRequest;
use quorate_engine::wire::ValueSize;

/// Larger answers to a status message are state transfers, which may take many status intervals on a slow link.
const SMALL_ANSWER_BYTES_MAX: u64 = 16 << 10;

/// The interface through which the checks inspect a replica.
pub trait BftReplica: BftActor + Actor<Monitor = AgreementMonitor> {
    /// The kinds of messages that a decision needs when there are no faults. The cost metrics count only these kinds.
    const NORMAL_CASE_KINDS: &'static [&'static str];

    fn service(&self) -> &RequestService<Self::Message>;
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// The view timeout: the leader has made no progress.
    View,
    /// Fires periodically, to detect a stall and trigger retransmission.
    Status,
}

/// The request queue and the state machine of one replica. `M` is the protocol's message type.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RequestService<M> {
    pub(super) machine: Machine,
    /// The leader of the first view. Leaders rotate in node order from there.
    pub(super) first_leader: NodeId,
    pub(super) value_size: ValueSize,
    /// Verified requests that are not executed yet.
    pub(super) pending_requests: ChunkMap<OpId, SignedRequest>,
    pub(super) outbox: Outbox<M, Response>,
    /// True while the replica replays its log. Replies to clients are suppressed during the replay.
    pub(super) is_recovering: bool,
    /// The oldest pending request when the status timer last fired.
    oldest_at_last_status: Option<OpId>,
    /// Whether a batch was executed since the status timer last fired.
    has_executed_since_status: bool,
    /// Round-robin index into `ctx.others()`: the peer that gets the next unicast status message.
    next_status_peer: u32,
    /// For each peer that was sent a state transfer: its progress at that time, and its requests without further progress.
    transfer_requests: ChunkMap<NodeId, (u64, RepeatedRequest)>,
}

impl<M: Clone> RequestService<M> {
    pub(super) fn new(object: Object) -> RequestService<M> {
        RequestService {
            machine: Machine::new(object),
            first_leader: NodeId(0),
            value_size: ValueSize::default(),
            pending_requests: ChunkMap::new(),
            outbox: Outbox::default(),
            is_recovering: false,
            oldest_at_last_status: None,
            has_executed_since_status: false,
            next_status_peer: 0,
            transfer_requests: ChunkMap::new(),
        }
    }

    /// Prepares to replay `records`. The caller must clear `is_recovering` afterwards.
    pub(super) fn start_recovery<A: BftActor>(&mut self, ctx: &mut Context<'_, A>, records: &[A::Record]) {
        if ctx.disk_is_new() || ctx.disk_damage().is_some() {
            ctx.fact(Fact::DiskDamaged { readable_count: records.len() });
        }
        self.first_leader = ctx.first_leader().unwrap_or(NodeId(0));
        self.value_size = ctx.value_size();
        self.outbox = Outbox::recovered(records);
        self.is_recovering = true;
        ctx.report_digest(self.machine.digest());
        ctx.set_timer(Timer::Status, ctx.options().status_interval);
    }

    /// Sends a message to all other replicas once the log is durable.
    pub(super) fn broadcast<A: BftActor<Message = M>>(&mut self, ctx: &mut Context<'_, A>, message: &M) {
        ctx.others().iter().for_each(|to| self.outbox.send(ctx, to, message.clone()));
    }

    /// Like [`RequestService::broadcast`], but includes this replica, which therefore counts only its durable votes.
    pub(super) fn broadcast_including_self<A: BftActor<Message = M>>(&mut self, ctx: &mut Context<'_, A>, message: &M) {
        (0..ctx.nodes()).for_each(|to| self.outbox.send(ctx, NodeId(to), message.clone()));
    }

    /// Replies with the stored response if the request has already been executed. Otherwise verifies and queues the request.
    /// An executed request whose response was discarded gets no reply.
    pub(super) fn handle_request<A: BftActor<Message = M>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        operation: OpId,
        request: Request,
    ) {
        match self.machine.cached_response(operation) {
            Some(response) => self.outbox.reply(ctx, operation, response.clone()),
            None => {
                let signed = ctx.signed_request(operation, request);
                self.verify_and_enqueue(ctx, &[signed]);
            }
        }
    }

    /// Queues `requests`. Returns `false`, and queues nothing, if any client signature is invalid.
    pub(super) fn verify_and_enqueue<A: BftActor>(&mut self, ctx: &mut Context<'_, A>, requests: &[SignedRequest]) -> bool {
        let is_pending = |request: &SignedRequest| self.pending_requests.get(&operation_id(request)) == Some(request);
        let is_valid = requests.iter().all(|request| is_pending(request) || verify_request(ctx, request));
        if is_valid {
            self.enqueue(requests);
        }
        is_valid
    }

    /// Queues verified requests, except those that have already been executed.
    pub(super) fn enqueue(&mut self, requests: &[SignedRequest]) {
        for request in requests.iter().filter(|request| !self.machine.has_applied(operation_id(request))) {
            self.pending_requests.entry(operation_id(request)).or_insert_with(|| request.clone());
        }
    }

    /// Returns up to `size_max` of the oldest pending requests that are not in any of the `proposed` batches.
    pub(super) fn next_batch<'b>(&self, size_max: u32, proposed: impl Iterator<Item = &'b Batch>) -> Batch {
        let proposed_ids: ChunkSet<OpId> = proposed.flat_map(|batch| batch.iter().map(operation_id)).collect();
        let unproposed = self.pending_requests.values().filter(|request| !proposed_ids.contains(&operation_id(request)));
        Batch::new(unproposed.take(size_max as usize).cloned().collect())
    }

    /// Executes a decided batch and replies to the clients. Skips requests that have already been executed.
    pub(super) fn execute<A: BftActor<Message = M>>(&mut self, ctx: &mut Context<'_, A>, batch: &Batch) {
        for signed in batch.iter() {
            let (operation, request) = (**signed).clone();
            if !self.machine.has_applied(operation) {
                let command = Command { operation, request };
                let response = match ctx.options().algorithm {
                    // Every checkpoint contains the cached responses, so PBFT limits them.
                    Algorithm::Pbft => self.machine.execute_for_client(ctx, &command, signed.signer()),
                    Algorithm::HotStuff | Algorithm::ChainedHotStuff => self.machine.execute(ctx, &command, UPDATE_ORIGIN),
                };
                self.pending_requests.remove(&operation);
                self.reply(ctx, operation, response);
            }
        }
        self.has_executed_since_status = true;
        ctx.report_digest(self.machine.digest());
    }

    /// Replaces the state machine with a newer one, and answers the pending requests that the newer one has executed.
    pub(super) fn install_snapshot<A: BftActor<Message = M>>(&mut self, ctx: &mut Context<'_, A>, machine: &Machine) {
        machine.report_superseded_updates(ctx, &self.machine);
        machine.report_applied_updates(ctx);
        self.machine = machine.clone();
        for (operation, request) in std::mem::take(&mut self.pending_requests) {
            match machine.cached_response(operation) {
                Some(response) => self.reply(ctx, operation, response.clone()),
                None if machine.has_applied(operation) => {}
                None => _ = self.pending_requests.insert(operation, request),
            }
        }
        ctx.report_digest(self.machine.digest());
    }

    fn reply<A: BftActor<Message = M>>(&mut self, ctx: &mut Context<'_, A>, operation: OpId, response: Response) {
        if !self.is_recovering {
            self.outbox.reply(ctx, operation, response);
        }
    }

    /// Whether to send `transfer` to a peer whose status shows this `progress`. The peer repeats its status until the transfer
    /// arrives, so a large one is repeated with a backoff.
    pub(super) fn should_transfer(&mut self, to: NodeId, progress: u64, transfer: &[impl Wire]) -> bool {
        if transfer.iter().map(|part| self.value_size.wire_len(part)).sum::<u64>() <= SMALL_ANSWER_BYTES_MAX {
            return true;
        }
        let (earlier_progress, requests) = self.transfer_requests.entry(to).or_default();
        if std::mem::replace(earlier_progress, progress) != progress {
            *requests = RepeatedRequest::default();
        }
        requests.deserves_answer()
    }

    /// Asks peers for help if this replica may be stuck:
    /// - If a request has waited a whole interval, broadcasts `status` and the oldest requests, which peers may have missed.
    /// - Otherwise, if nothing was executed in the interval, sends `status` to one peer, in case this replica is behind.
    pub(super) fn handle_status_timer<A: BftActor<Message = M>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        status: M,
        make_requests_message: fn(Vec<SignedRequest>) -> M,
    ) {
        let oldest = self.pending_requests.keys().next().copied();
        if oldest.is_some() && oldest == self.oldest_at_last_status {
            let requests = self.pending_requests.values().take(ctx.options().batch_size_max as usize).cloned().collect();
            self.broadcast(ctx, &make_requests_message(requests));
            self.broadcast(ctx, &status);
        } else if !self.has_executed_since_status && !ctx.others().is_empty() {
            self.outbox.send(ctx, ctx.others().get(self.next_status_peer), status);
            self.next_status_peer = (self.next_status_peer + 1) % ctx.others().len();
        }
        (self.oldest_at_last_status, self.has_executed_since_status) = (oldest, false);
        ctx.set_timer(Timer::Status, ctx.options().status_interval);
    }
}
