//! Phase 2 of Multi-Paxos (Lamport, "Paxos made simple", §3). The leader proposes commands in pipelined batches, and retransmits
//! unacknowledged proposals with its heartbeats. This module also serves reads.

use super::leader::Leader;
use super::message::{Batch, Message, Slot, Timer, Value};
use super::monitor::Fact;
use super::options::ReadMode;
use super::server::{Ctx, MultiPaxos, Role};
use crate::paxos::ballot::Ballot;
use crate::paxos::monitor::ProtocolStep;
use crate::reads::lease_duration_ns;
use quorate::machine::{Command, Request};
use quorate_engine::collections::ChunkSet;
use quorate_engine::{NodeId, OpId, SharedContent, Wire};

/// A slow follower accepts slots that are chosen already. Its answers are measured if it lags by no more than this.
const MEASURED_LAG_SLOTS_MAX: Slot = 256;

impl MultiPaxos {
    /// Handles a client's request as the leader. A retry of an applied operation gets the cached response.
    pub(super) fn handle_client_request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        if let Some(answer) = self.machine.cached_response(operation) {
            return ctx.reply(operation, answer.clone());
        }
        let Role::Leader(leader) = &mut self.role else { return };
        if !request.may_change_state() && ctx.options().read_mode != ReadMode::Log {
            leader.reads.push(operation, request);
            return self.answer_reads(ctx);
        }
        self.abandoned_commands.remove(&operation);
        self.operations_awaiting_apply.insert(operation);
        if leader.pending_operations.insert(operation) {
            let command = Command { operation, request };
            ctx.fact(Fact::Step(ProtocolStep::Requested(command.wire_digest())));
            leader.queued_commands.push_back((operation, command.request));
            self.propose_queued(ctx);
        }
    }

    /// Proposes queued commands in batches, as far as the pipeline limit allows. Followers can accept a batch while the leader is
    /// still writing the batch to disk. The leader's own acceptance counts only once it is durable.
    pub(super) fn propose_queued(&mut self, ctx: Ctx<'_, '_>) {
        let options = ctx.options();
        loop {
            let Role::Leader(leader) = &mut self.role else { return };
            if leader.queued_commands.is_empty() || leader.in_flight_batches.len() >= options.pipeline_max {
                return ctx.report_backlog("pipeline", leader.ballot, leader.queued_commands.len());
            }
            let batch_size = leader.queued_commands.len().min(options.batch_max);
            let mut values = Vec::with_capacity(batch_size);
            for (operation, request) in leader.queued_commands.drain(..batch_size) {
                ctx.attribute_to(operation);
                values.push(Value::Command(Command { operation, request }));
            }
            self.propose(ctx, values);
        }
    }

    /// Phase 2a: proposes values in the next slots.
    pub(super) fn propose(&mut self, ctx: Ctx<'_, '_>, values: Vec<Value>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let (ballot, first) = (leader.ballot, leader.next_slot);
        for value in &values {
            ctx.fact(Fact::Step(ProtocolStep::Proposed { instance: leader.next_slot, ballot, value: value.digest() }));
            leader.pending_operations.extend(value.operation());
            leader.in_flight_proposals.insert(leader.next_slot, (value.clone(), ChunkSet::new()));
            leader.next_slot += 1;
        }
        leader.in_flight_batches.push_back(leader.next_slot - 1);
        let batch = Batch { ballot, first, values: SharedContent::new(values), leader_commit: self.commit_index };
        ctx.broadcast(Message::Accept { batch: batch.clone(), is_retry: false });
        self.round_trips.sent_to_all(ctx, first);
        self.handle_accept(ctx, self.me, batch);
    }

    /// Records an acceptance of `count` slots, and applies the values that a quorum has now accepted (§2.1).
    pub(super) fn handle_accepted(&mut self, ctx: Ctx<'_, '_>, from: NodeId, ballot: Ballot, first: Slot, count: u32) {
        let (me, commit_index, quorum) =
            (self.me, self.commit_index, self.quorums.awaited_acceptances(ctx.nodes(), ctx.options().mistake));
        let leader = match &mut self.role {
            Role::Leader(leader) if leader.ballot == ballot => leader,
            _ => return,
        };
        self.round_trips.answered(ctx, from, first);
        leader.heard_from.insert(from);
        if from == me {
            leader.durable_upto = leader.durable_upto.max(first + Slot::from(count) - 1);
        }
        for (_, (_, acceptors)) in leader.in_flight_proposals.range_mut(first..first + Slot::from(count)) {
            acceptors.insert(from);
        }
        let has_quorum = |(_, acceptors): &(Value, ChunkSet<NodeId>)| acceptors.len() >= quorum;
        let is_chosen = |slot: &Slot| leader.in_flight_proposals.get(slot).is_some_and(has_quorum);
        if let Some(last_chosen) = (commit_index + 1..).take_while(is_chosen).last() {
            self.apply_while(ctx, |slot, _| slot <= last_chosen);
            self.log_commit_and_compact(ctx);
            if let Role::Leader(leader) = &mut self.role {
                leader.drop_chosen(self.commit_index);
                self.propose_queued(ctx);
                self.answer_reads(ctx);
            }
        }
    }

    /// Sends a round of heartbeats. Also retransmits the proposals that followers seem to have missed.
    pub(super) fn send_heartbeats(&mut self, ctx: Ctx<'_, '_>) {
        ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat_interval);
        self.send_heartbeat_round(ctx);
        let Role::Leader(leader) = &mut self.role else { return };
        for progress in leader.followers.values_mut() {
            progress.round_after_catch_up.get_or_insert(leader.reads.latest_round());
        }
        let followers: Vec<NodeId> = leader.followers.keys().copied().collect();
        for follower in followers {
            for (first, last) in leader.prepare_retransmission(follower) {
                if !self.round_trips.try_resend(ctx, follower, first) {
                    continue;
                }
                let last = last.min(first + ctx.options().batch_max as Slot - 1);
                let values = leader.in_flight_proposals.range(first..=last).map(|(_, (value, _))| value.clone()).collect();
                let batch =
                    Batch { ballot: leader.ballot, first, values: SharedContent::new(values), leader_commit: self.commit_index };
                ctx.send(follower, Message::Accept { batch, is_retry: true });
            }
        }
        leader.resend_upto = leader.next_slot - 1;
        self.round_trips.retain(|_, slot| slot > self.commit_index.saturating_sub(MEASURED_LAG_SLOTS_MAX));
    }

    fn send_heartbeat_round(&mut self, ctx: Ctx<'_, '_>) {
        let now = (ctx.options().read_mode == ReadMode::Lease).then(|| ctx.monotonic_clock());
        let Role::Leader(leader) = &mut self.role else { return };
        let round = leader.reads.begin_round(now);
        ctx.broadcast(Message::Heartbeat { ballot: leader.ballot, round, leader_commit: self.commit_index });
    }

    /// Answers the reads that are ready, and starts a heartbeat round if the remaining reads need one.
    pub(super) fn answer_reads(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        // A read must see every value chosen before the read arrived. Wait until this leader has learned all values that may
        // have been chosen before its election.
        if leader.reads.is_empty() || self.commit_index < leader.inherited_upto {
            return;
        }
        leader.reads.set_read_index(self.commit_index);
        self.answer_ready_reads(ctx);
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.reads.needs_round() {
            self.send_heartbeat_round(ctx);
            let Role::Leader(leader) = &mut self.role else { return };
            leader.reads.assign_round();
            self.answer_ready_reads(ctx);
        }
    }

    /// Answers reads in order, stopping at the first read that neither a heartbeat round nor the lease confirms.
    fn answer_ready_reads(&mut self, ctx: Ctx<'_, '_>) {
        let now = (ctx.options().read_mode == ReadMode::Lease).then(|| ctx.monotonic_clock());
        let Role::Leader(leader) = &mut self.role else { return };
        // A quorum of phase 2 includes a server whose promise any successor needs.
        let confirmed_round = leader.confirmed_round(self.quorums.phase_2(ctx.nodes()));
        let lease_ns = || lease_duration_ns(ctx.options().election_min, ctx.options().drift_ppm);
        let has_lease = now.is_some_and(|now| leader.reads.has_lease(confirmed_round, now, lease_ns()));
        while let Some((operation, request)) = leader.reads.pop_ready(self.commit_index, confirmed_round, has_lease) {
            ctx.reply(operation, self.machine.read(&request));
        }
    }

    /// The periodic quorum check. The leader steps down in two cases:
    /// - With `check_quorum`, no quorum of phase 2 has responded for an election timeout. If the leader stayed, the followers that still
    ///   hear from it would keep rejecting other candidates.
    /// - The leader's disk is hung, and the followers are choosing values on their own, and are enough to elect a new leader.
    pub(super) fn handle_quorum_check(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        ctx.set_timer(Timer::QuorumCheck, ctx.options().election_max);
        let responder_count = std::mem::take(&mut leader.heard_from).into_iter().filter(|server| *server != self.me).count();
        let (phase_1, phase_2) = (self.quorums.phase_1(ctx.nodes()), self.quorums.phase_2(ctx.nodes()));
        let has_lost_quorum = ctx.options().check_quorum && responder_count + 1 < phase_2;
        let is_replaceable = self.commit_index > leader.durable_upto && responder_count.max(phase_2) >= phase_1;
        leader.stall_detector.check(&self.journal);
        let checks_per_timeout = 1;
        if has_lost_quorum || (leader.stall_detector.is_hung(checks_per_timeout) && is_replaceable) {
            self.become_follower(ctx, None);
        }
    }

    /// The leader state, if this server leads in `ballot`.
    pub(super) fn leader_in(&mut self, ballot: Ballot) -> Option<&mut Leader> {
        match &mut self.role {
            Role::Leader(leader) if leader.ballot == ballot => Some(leader),
            _ => None,
        }
    }
}
