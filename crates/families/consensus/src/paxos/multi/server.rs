//! A Multi-Paxos server: an acceptor and learner, and also the proposer while it leads. This module handles persistence and
//! dispatches events to `election`, `proposing` and `learning`.

use super::leader::Leader;
use super::marks;
use super::message::{Batch, Message, Proposals, Record, SharedSnapshot, Slot, Timer, Value};
use super::monitor::{Fact, Invariants, WHOLE_LOG};
use super::options::{Options, ReadMode};
use crate::election_timer::ElectionTimer;
use crate::first_election::FirstElection;
use crate::paxos::acceptor::{Acceptor, NO_TIMESTAMP};
use crate::paxos::ballot::{Ballot, Proposal};
use crate::paxos::monitor::{Digest, ProtocolStep};
use crate::paxos::options::Mistake;
use crate::paxos::quorums::Quorums;
use crate::round_trips::RoundTrips;
use quorate::backlog::Backlog;
use quorate::journal::{Journal, SyncQueue};
use quorate::lost_disk::detect_lost_disk;
use quorate::machine::{Machine, Request, Response};
use quorate::prelude::*;
use quorate::retransmission::RepeatedRequest;
use quorate::retransmission::reordering::ReorderWindow;

pub(super) type Ctx<'c, 'w> = &'c mut Context<'w, MultiPaxos>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MultiPaxos {
    pub(super) me: NodeId,
    pub(super) quorums: Quorums,
    /// One acceptor for all slots after the snapshot. Changes are logged, but may not be durable yet.
    pub(super) acceptor: Acceptor<Slot, Value>,
    /// The highest ballot round that this server has used or seen.
    pub(super) highest_round: u64,
    /// The latest snapshot, which replaces the compacted prefix of the log.
    pub(super) snapshot: Option<SharedSnapshot>,
    /// `acceptor` has discarded the slots up to this one. Later slots that the snapshot includes are the tail of the log, which
    /// only serves lagging servers.
    pub(super) compacted_upto: Slot,
    /// For each server that was sent a snapshot because of its own message: the snapshot's last slot, and the requests since.
    pub(super) snapshot_requests: ChunkMap<NodeId, (Slot, RepeatedRequest)>,
    /// The highest ballot whose leader has announced a commit index to this server, and the highest such index.
    pub(super) leader_commit: (Ballot, Slot),
    /// All slots up to this one are chosen and applied. `acceptor` holds their values until they are compacted.
    pub(super) commit_index: Slot,
    pub(super) machine: Machine,
    /// The write-ahead log.
    pub(super) journal: Journal,
    /// Actions deferred until the log records that they depend on are durable.
    after_sync: SyncQueue<AfterSync>,
    pub(super) role: Role,
    pub(super) first_election: FirstElection,
    pub(super) election_timer: ElectionTimer,
    pub(super) round_trips: RoundTrips,
    /// Patience with an `Accept` that a heartbeat has overtaken.
    pub(super) reorder_window: ReorderWindow,
    /// The presumed leader, known either directly or from another server's `LeaderHint`.
    pub(super) leader: Option<NodeId>,
    /// Whether this server has heard from a leader within the minimum election timeout. If so, and `check_quorum` is set, the
    /// acceptor refuses other candidates.
    pub(super) has_recent_leader_contact: bool,
    /// With lease reads, the leader of that contact. `None` if it was before the last start.
    pub(super) lease_holder: Option<NodeId>,
    pub(super) requests_awaiting_leader: Backlog<Request>,
    /// Operations that this leader answers when their commands are applied.
    pub(super) operations_awaiting_apply: ChunkSet<OpId>,
    /// Those whose commands were in flight when this server was deposed, each with the last slot that may still get it.
    pub(super) abandoned_commands: ChunkMap<OpId, Slot>,
    /// Set if the disk has ever lost durable records. The server may have forgotten promises, so it stops participating.
    has_lost_disk: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Role {
    Follower,
    Candidate(Candidate),
    Leader(Box<Leader>),
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Candidate {
    pub(super) ballot: Ballot,
    /// The other servers that have promised.
    pub(super) promises: ChunkSet<NodeId>,
    /// The highest-ballot proposal reported for each slot.
    pub(super) highest_proposals: ChunkMap<Slot, Proposal<Value>>,
    /// Whether `promises` and the local acceptor together form a quorum of phase 1.
    pub(super) has_quorum: bool,
}

/// An action deferred until the log is durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum AfterSync {
    /// Send `Prepare`, once the ballot is on disk, so that a restart cannot reuse the ballot.
    SendPrepare(Ballot),
    /// Become leader, once the local promise that completes the quorum is durable.
    BecomeLeader(Ballot),
    /// Send a promise to a candidate.
    SendPromise(NodeId, Ballot, Proposals),
    /// Send this heartbeat response, which grants a lease, once the promise to the leader is durable.
    GrantLease(NodeId, Ballot, Message),
    /// Send `Accepted` to the leader for consecutive slots, starting at the given slot. The digests go to the safety monitor.
    SendAccepted(NodeId, Ballot, Slot, Vec<Digest>),
}

impl Actor for MultiPaxos {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = Invariants;

    const RULES: Rules<Self> = super::monitor::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = super::state::VARIABLES;

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        super::state::declare(self)
    }

    fn initial_disks(options: &Options, states: &[State]) -> Result<Vec<Vec<Record>>, InitialError> {
        super::state::initial_disks(options, states)
    }

    fn summary(&self) -> StateSummary {
        let (role, round) = match &self.role {
            Role::Follower => ("follower", self.highest_round),
            Role::Candidate(candidate) => ("candidate", candidate.ballot.round),
            Role::Leader(leader) => ("leader", leader.ballot.round),
        };
        let values = [("round", round), ("chosen", self.commit_index)];
        StateSummary::new(role, values).highlighted_if(matches!(self.role, Role::Leader(_)))
    }

    fn new(node: NodeId, _: u32, options: &Options) -> MultiPaxos {
        MultiPaxos {
            me: node,
            quorums: Quorums::default(),
            acceptor: Acceptor::default(),
            highest_round: 0,
            snapshot: None,
            compacted_upto: 0,
            snapshot_requests: ChunkMap::new(),
            leader_commit: (Ballot::default(), 0),
            commit_index: 0,
            machine: Machine::new(options.object),
            journal: Journal::recovered(0),
            after_sync: SyncQueue::default(),
            role: Role::Follower,
            first_election: FirstElection::default(),
            election_timer: ElectionTimer::default(),
            round_trips: RoundTrips::default(),
            reorder_window: ReorderWindow::default(),
            leader: None,
            has_recent_leader_contact: false,
            lease_holder: None,
            requests_awaiting_leader: Backlog::default(),
            operations_awaiting_apply: ChunkSet::new(),
            abandoned_commands: ChunkMap::new(),
            has_lost_disk: false,
        }
    }

    fn new_monitor(options: &Options) -> Invariants {
        Invariants::new(options.quorums)
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: Ctx<'_, '_>, records: &[Record]) {
        self.quorums = ctx.options().quorums;
        self.journal = Journal::recovered(records.len());
        self.election_timer =
            ElectionTimer::new(ctx.options().election_timeouts()).with_postpone_once(ctx.options().postpones_once());
        self.round_trips = RoundTrips::of(ctx, ctx.options().heartbeat_interval);
        self.has_lost_disk = detect_lost_disk(ctx, records, Record::DiskLost);
        if self.has_lost_disk {
            ctx.fact(Fact::DiskLost);
            return ctx.exclude_from_convergence();
        }
        let mut commit_index = 0;
        let accepting_promises = ctx.options().mistake != Some(Mistake::AcceptNoPromise);
        let covered_upto = records.iter().rev().find_map(Record::snapshot_last_slot).unwrap_or(0);
        for record in records {
            match record {
                // The latest snapshot would remove the proposal again, and leave only its promise.
                Record::Accepted(slot, proposal) | Record::Chosen(slot, proposal)
                    if accepting_promises && *slot <= covered_upto =>
                {
                    _ = self.acceptor.prepare(proposal.ballot);
                }
                Record::Attempted(round) => self.highest_round = self.highest_round.max(*round),
                Record::Promised(ballot) => _ = self.acceptor.prepare(*ballot),
                Record::Accepted(slot, proposal) => {
                    _ = self.acceptor.accept(*slot, proposal.clone(), NO_TIMESTAMP, ctx.options().mistake)
                }
                Record::Chosen(slot, proposal) => self.acceptor.force_accept(*slot, proposal.clone()),
                Record::CommitIndex(slot) => commit_index = commit_index.max(*slot),
                Record::Snapshot(snapshot) => self.replace_log_prefix(snapshot.clone(), 0),
                Record::DiskLost => unreachable!("a server that lost its disk does not replay its log"),
            }
        }
        self.highest_round = self.highest_round.max(self.acceptor.promised_ballot().round);
        if let Some(snapshot) = &self.snapshot {
            (self.commit_index, self.machine) = (snapshot.last, snapshot.machine.clone());
            self.machine.report_applied_updates(ctx);
        }
        self.apply_while(ctx, |slot, _| slot <= commit_index);
        ctx.report_digest(self.machine.digest());
        self.first_election = FirstElection::at_start(ctx, records);
        if self.first_election.is_candidate(ctx) {
            return self.start_election(ctx);
        }
        // Before the crash, this server may have granted a lease. Refuse other candidates until any such lease has expired.
        if ctx.options().read_mode == ReadMode::Lease && !self.first_election.is_running() {
            self.has_recent_leader_contact = true;
            ctx.set_timer(Timer::LeaderSilence, ctx.options().election_min);
        }
        self.restart_election_timer(ctx);
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        if self.has_lost_disk {
            return;
        }
        match message {
            Message::Prepare(ballot, first) => self.handle_prepare(ctx, from, ballot, first),
            Message::Promise(ballot, accepted) => self.handle_promise(ctx, from, ballot, accepted),
            Message::Accept { batch, is_retry } => {
                if !is_retry {
                    self.reorder_window.arrived(ctx, batch.first);
                }
                self.handle_accept(ctx, from, batch);
            }
            Message::Accepted { ballot, first, count } => self.handle_accepted(ctx, from, ballot, first, count),
            Message::Refuse { ballot, promised } => self.handle_ballot_refused(ctx, ballot, promised),
            Message::Heartbeat { ballot, round, leader_commit } => self.handle_heartbeat(ctx, from, ballot, round, leader_commit),
            Message::HeartbeatResponse(response) => self.handle_heartbeat_response(ctx, from, response),
            Message::Chosen(batch) => self.handle_chosen(ctx, from, batch),
            Message::InstallSnapshot(ballot, snapshot) => self.handle_install_snapshot(ctx, from, ballot, snapshot),
            Message::LeaderHint(leader) => self.handle_leader_hint(ctx, from, leader),
            Message::CatchUp(first) => self.handle_catch_up_request(ctx, from, first),
            Message::CatchUpResponse { snapshot, chosen } => self.handle_catch_up_response(ctx, from, snapshot, chosen),
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, timer: Timer) {
        match timer {
            Timer::Election => self.handle_election_timeout(ctx),
            Timer::LeaderSilence => self.has_recent_leader_contact = false,
            Timer::Heartbeat => self.send_heartbeats(ctx),
            Timer::QuorumCheck => self.handle_quorum_check(ctx),
        }
    }

    fn synced(&mut self, ctx: Ctx<'_, '_>, upto: u64) {
        self.journal.synced(upto);
        while let Some(action) = self.after_sync.pop_durable(&self.journal) {
            self.run_after_sync(ctx, action);
        }
        if !self.after_sync.is_empty() {
            self.journal.sync_if_idle(ctx);
        }
    }

    fn retention(options: &Options, record: &Record) -> Retention {
        match record {
            _ if !options.reclaim_space => Retention::Forever,
            // To store a proposal is to promise its ballot, and no other record may hold that promise.
            Record::Accepted(slot, Proposal { ballot, .. }) | Record::Chosen(slot, Proposal { ballot, .. }) => {
                Retention::Ranked { position: *slot, rank: u128::from(ballot.round) << 32 | u128::from(ballot.proposer) }
            }
            Record::CommitIndex(slot) => Retention::UntilSnapshot(*slot),
            Record::Snapshot(snapshot) => Retention::Snapshot(snapshot.last),
            Record::Attempted(_) | Record::Promised(_) | Record::DiskLost => Retention::Forever,
        }
    }

    fn request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        if self.has_lost_disk {
            return ctx.refuse(operation);
        }
        match (&self.role, self.leader) {
            (Role::Leader(_), _) => self.handle_client_request(ctx, operation, request),
            (_, Some(leader)) => ctx.redirect(operation, leader),
            (_, None) => self.requests_awaiting_leader.push(operation, request),
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(self.machine.describe())
    }

    fn replica_digest(&self) -> Option<u64> {
        (!self.has_lost_disk).then(|| self.machine.compute_digest())
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }

    fn reads_clocks(options: &Options) -> bool {
        options.read_mode == ReadMode::Lease || options.mistake == Some(Mistake::StateTtl)
    }
}

impl MultiPaxos {
    /// Phase 2b: accepts a batch of proposals or refuses it.
    pub(super) fn handle_accept(&mut self, ctx: Ctx<'_, '_>, from: NodeId, batch: Batch) {
        let Batch { ballot, first, values, leader_commit } = batch;
        if !self.try_follow_leader(ctx, from, ballot) {
            return;
        }
        if first <= self.snapshot_last_slot() {
            // The message is merely late if its sender is known to have learned the slot since.
            if self.leader_commit < (ballot, first) {
                self.offer_snapshot(ctx, from, ballot, first);
            }
            return;
        }
        let accepted_at = self.time_if_proposals_expire(ctx).unwrap_or(0);
        for (value, slot) in values.iter().zip(first..) {
            let proposal = Proposal { ballot, value: value.clone() };
            let is_new = self.acceptor.accepted_proposal(slot) != Some(&proposal);
            self.acceptor.accept(slot, proposal.clone(), accepted_at, ctx.options().mistake);
            if is_new {
                self.log_acceptor_state(ctx, Record::Accepted(slot, proposal));
            }
        }
        let digests = values.iter().map(Value::digest).collect();
        self.learn_upto(ctx, ballot, leader_commit);
        self.when_durable(ctx, AfterSync::SendAccepted(from, ballot, first, digests));
    }

    /// Follows `from` as the leader of `ballot` and returns `true`. If a higher ballot has been promised, sends `Refuse` and
    /// returns `false`.
    pub(super) fn try_follow_leader(&mut self, ctx: Ctx<'_, '_>, from: NodeId, ballot: Ballot) -> bool {
        self.highest_round = self.highest_round.max(ballot.round);
        let promised = self.acceptor.promised_ballot();
        if ballot < promised {
            ctx.send(from, Message::Refuse { ballot, promised });
            return false;
        }
        if from != self.me {
            self.become_follower(ctx, Some(from));
            self.has_recent_leader_contact = true;
            self.lease_holder = (ctx.options().read_mode == ReadMode::Lease).then_some(from);
            ctx.set_timer(Timer::LeaderSilence, ctx.options().election_min);
            self.restart_election_timer(ctx);
        }
        true
    }

    /// Logs a change of acceptor state, which must be durable before the acceptor replies.
    pub(super) fn log_acceptor_state(&mut self, ctx: Ctx<'_, '_>, record: Record) {
        if ctx.options().mistake != Some(Mistake::AcceptorAmnesia) {
            self.journal.append(ctx, record);
        }
    }

    /// Returns the wall-clock time if the scenario enables [`Mistake::StateTtl`], the planted mistake that expires proposals.
    pub(super) fn time_if_proposals_expire(&self, ctx: Ctx<'_, '_>) -> Option<i64> {
        (ctx.options().mistake == Some(Mistake::StateTtl)).then(|| ctx.wall_clock())
    }

    /// Runs `action` once everything logged so far is durable.
    pub(super) fn when_durable(&mut self, ctx: Ctx<'_, '_>, action: AfterSync) {
        if self.journal.is_durable() {
            return self.run_after_sync(ctx, action);
        }
        self.after_sync.push(&self.journal, action);
        self.journal.request_sync(ctx, ctx.options().group_commit);
    }

    fn run_after_sync(&mut self, ctx: Ctx<'_, '_>, action: AfterSync) {
        match action {
            AfterSync::SendPrepare(ballot) => self.send_prepare(ctx, ballot),
            AfterSync::BecomeLeader(ballot) => self.become_leader(ctx, ballot),
            AfterSync::SendPromise(to, ballot, accepted) => {
                ctx.fact(Fact::Step(ProtocolStep::Promised { scope: WHOLE_LOG, ballot }));
                ctx.send(to, Message::Promise(ballot, accepted));
            }
            AfterSync::GrantLease(to, ballot, response) => {
                ctx.fact(Fact::Step(ProtocolStep::Promised { scope: WHOLE_LOG, ballot }));
                ctx.send(to, response);
            }
            AfterSync::SendAccepted(to, ballot, first, digests) => {
                for (value, instance) in digests.iter().zip(first..) {
                    ctx.fact(Fact::Step(ProtocolStep::Accepted { scope: WHOLE_LOG, instance, ballot, value: *value }));
                }
                let count = digests.len() as u32;
                if to == self.me {
                    self.handle_accepted(ctx, to, ballot, first, count);
                } else {
                    ctx.send(to, Message::Accepted { ballot, first, count });
                }
            }
        }
    }

    /// Steps down to follower. If the new `leader` is known, redirects the waiting clients there.
    pub(super) fn become_follower(&mut self, ctx: Ctx<'_, '_>, leader: Option<NodeId>) {
        if leader.is_some() {
            self.first_election.end();
            self.election_timer.end_backoff(ctx);
        }
        if let Role::Leader(leader) = std::mem::replace(&mut self.role, Role::Follower) {
            ctx.fact(Fact::Deposed(leader.ballot));
            ctx.cancel_timer(Timer::Heartbeat);
            ctx.cancel_timer(Timer::QuorumCheck);
            self.has_recent_leader_contact = false;
            // The other awaited operations are still queued, so they wait for the next leader.
            let awaited = std::mem::take(&mut self.operations_awaiting_apply);
            self.abandoned_commands.extend(leader.proposed_operations().filter(|(operation, _)| awaited.contains(operation)));
            self.requests_awaiting_leader.extend(leader.into_pending_requests());
            self.restart_election_timer(ctx);
        }
        self.leader = leader;
        if let Some(leader) = leader {
            self.redirect_waiting_clients(ctx, leader);
        }
    }

    pub(super) fn redirect_waiting_clients(&mut self, ctx: Ctx<'_, '_>, leader: NodeId) {
        for (operation, _) in self.requests_awaiting_leader.take() {
            ctx.redirect(operation, leader);
        }
        self.redirect_lost_commands(ctx);
    }

    /// Redirects the clients whose commands can no longer be chosen. A later leader proposes an inherited value only in the same
    /// slot, so a command that is still unanswered is lost once its slot has been applied.
    pub(super) fn redirect_lost_commands(&mut self, ctx: Ctx<'_, '_>) {
        let Some(leader) = self.leader else { return };
        self.abandoned_commands.retain(|operation, slot| {
            let is_lost = *slot <= self.commit_index;
            if is_lost {
                ctx.reached(marks::LOST_COMMAND);
                ctx.redirect(*operation, leader);
            }
            !is_lost
        });
    }

    pub(super) fn restart_election_timer(&mut self, ctx: Ctx<'_, '_>) {
        let (timer, options) = (&self.election_timer, ctx.options());
        ctx.set_timer_within(Timer::Election, timer.scale(options.election_min), timer.scale(options.election_max));
    }

    /// The last slot that the snapshot covers, or 0 if there is no snapshot.
    pub(super) fn snapshot_last_slot(&self) -> Slot {
        self.snapshot.as_ref().map_or(0, |snapshot| snapshot.last)
    }

    /// The state of the server, for the report.
    pub(super) fn describe(&self) -> serde_json::Value {
        serde_json::json!({
            "role": self.summary().role,
            "promised": self.acceptor.promised_ballot().to_string(),
            "known": self.commit_index, // the last slot known to be chosen
            "snapshot": self.snapshot_last_slot(),
        })
    }

    /// The slot of an abandoned command may stay open until a later command fills it.
    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let every = rest.run.options.snapshot_every;
        let beyond_snapshot = if every > 0 { self.commit_index - self.snapshot_last_slot() } else { 0 };
        let mut leftovers = vec![
            ("unanswered requests", self.requests_awaiting_leader.len() + self.operations_awaiting_apply.len()),
            ("lost commands", self.abandoned_commands.values().filter(|slot| **slot <= self.commit_index).count()),
            ("slots beyond snapshot-every", beyond_snapshot.saturating_sub(every) as usize),
        ];
        if let Role::Leader(leader) = &self.role {
            leftovers.push(("proposals in flight", leader.in_flight_proposals.len()));
            leftovers.push(("commands to apply", leader.pending_operations.len()));
            leftovers.push(("unanswered reads", leader.reads.len()));
        }
        rest.if_down_at_most(self.quorums.spare_count(rest.run.job.setup.nodes), leftovers)
    }
}
