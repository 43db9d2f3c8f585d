//! A Raft server: its state (Raft paper, figure 2), recovery, event dispatch, and the behaviour that all roles share. The rest is
//! in `election`, `replication`, `snapshots` and `reads`.

use super::config::{Configuration, Server};
use super::election::ElectionCause;
use super::leader::Leader;
use super::log::{Index, Log, Payload, Position, Term};
use super::message::{Message, Record, Snapshot, Timer};
use super::monitor::Fact;
use super::options::{Mistake, Options, ReadMode};
use super::reordering::EarlyAppends;
use super::transfer::UnconfirmedTransfer;
use crate::election_timer::ElectionTimer;
use crate::first_election::FirstElection;
use crate::round_trips::RoundTrips;
use quorate::backlog::Backlog;
use quorate::journal::{Journal, SyncQueue};
use quorate::machine::{Command, Machine, Request, Response};
use quorate::prelude::*;
use quorate_engine::SharedContent;
use std::collections::{BTreeSet, VecDeque};

pub(super) type Ctx<'c, 'w> = &'c mut Context<'w, Raft>;

/// The state of a server. Names in camelCase are those of figure 2.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Raft {
    pub(super) me: Server,
    /// `currentTerm`. This field and the next three are persistent, although their latest changes may not be durable yet.
    pub(super) term: Term,
    /// `votedFor`.
    pub(super) voted_for: Option<NodeId>,
    /// `log[]`. Of the entries that the snapshot includes, only a tail remains, and only until a restart.
    pub(super) log: Log,
    /// The latest snapshot, which ends at or after `log.base()`.
    pub(super) snapshot: Option<SharedContent<Snapshot>>,
    /// The on-disk log of [`Record`]s, which persists the four fields above.
    pub(super) journal: Journal,
    /// Actions that are deferred until the records they depend on are durable.
    after_sync: SyncQueue<AfterSync>,
    /// `commitIndex`. Never below `lastApplied`, and never above the last entry of the log.
    pub(super) commit_index: Index,
    /// `lastApplied`: the index of the last entry that `machine` has applied.
    pub(super) last_applied: Index,
    pub(super) machine: Machine,
    /// The latest configuration in the log, whether it is committed or not (§6).
    pub(super) configuration: Configuration,
    /// The index of the entry that holds `configuration`; 0 for the initial configuration.
    pub(super) configuration_index: Index,
    /// A commit index at which this server's removal is known to be committed. Learned from a `Removed` message.
    pub(super) removed_as_of: Option<Index>,
    /// The voters that `Removed` messages have named. The next pre-vote also asks them, in case they know a newer configuration.
    pub(super) known_voters: BTreeSet<NodeId>,
    /// Whether this server refused a candidate that has a newer log but is not in its configuration. The next election then begins
    /// with a pre-vote. Such a candidate never hears of this server's terms, so a faster timer here could keep it behind for ever.
    pub(super) has_refused_newer_outsider: bool,
    /// Whether `configuration` includes this server, as a voter or a learner.
    pub(super) is_member: bool,
    pub(super) role: Role,
    pub(super) first_election: FirstElection,
    pub(super) election_timer: ElectionTimer,
    pub(super) round_trips: RoundTrips,
    /// `None` without the option `tolerate-reordering`.
    pub(super) early_appends: Option<Box<EarlyAppends>>,
    /// The presumed leader, known from that leader's messages or from a hint in a refused vote.
    pub(super) leader: Option<NodeId>,
    /// Whether this server has heard from the leader within the minimum election timeout.
    pub(super) has_recent_leader_contact: bool,
    /// With lease reads, the term of that contact. 0 if it was before the last start.
    pub(super) lease_term: Term,
    /// The snapshot that is being received: the index of its last entry, and the number of bytes received.
    pub(super) incoming_snapshot: Option<(Index, u64)>,
    /// Requests that wait until a leader is known.
    waiting_requests: Backlog<Request>,
    /// Operations to answer when their commands are applied. The value is this server's term when the request arrived.
    pub(super) unanswered_operations: ChunkMap<OpId, Term>,
    pub(super) unconfirmed_transfer: Option<UnconfirmedTransfer>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Role {
    Follower,
    /// Asks whether it could win an election. Holds the pre-votes granted so far.
    PreCandidate(ChunkSet<Server>),
    /// Has started an election. Holds the votes granted so far.
    Candidate(ChunkSet<Server>),
    Leader(Box<Leader>),
}

/// An action that waits until records are durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum AfterSync {
    /// Send a message whose content depends on the durable state.
    Send(NodeId, Message),
    /// Vote for this candidate in this term.
    Vote(Term, NodeId),
    /// Send RequestVote for this term, since the candidate's own vote is now durable.
    RequestVotes { term: Term, is_transfer: bool },
    /// Count the leader's log as durable up to this index, if the server still leads this term.
    LogDurable(Term, Index),
}

impl Actor for Raft {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = super::monitor::Invariants;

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
        let role = match self.role {
            Role::Follower => "follower",
            Role::PreCandidate(_) | Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        };
        let values = [("term", self.term), ("committed", self.commit_index), ("log", self.log.last_index())];
        StateSummary::new(role, values).highlighted_if(self.leading_term().is_some())
    }

    fn new(node: NodeId, _: u32, options: &Options) -> Raft {
        Raft {
            me: Server { node, generation: 0 },
            term: 0,
            voted_for: None,
            log: Log::default(),
            snapshot: None,
            journal: Journal::recovered(0),
            after_sync: SyncQueue::default(),
            commit_index: 0,
            last_applied: 0,
            machine: Machine::new(options.object),
            configuration: options.initial_members.clone(),
            configuration_index: 0,
            removed_as_of: None,
            known_voters: BTreeSet::new(),
            has_refused_newer_outsider: false,
            // `recover` sets the real value once the configuration is known.
            is_member: true,
            role: Role::Follower,
            first_election: FirstElection::default(),
            election_timer: ElectionTimer::default(),
            round_trips: RoundTrips::default(),
            early_appends: None,
            leader: None,
            has_recent_leader_contact: false,
            lease_term: 0,
            incoming_snapshot: None,
            waiting_requests: Backlog::default(),
            unanswered_operations: ChunkMap::new(),
            unconfirmed_transfer: None,
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: Ctx<'_, '_>, records: &[Record]) {
        self.journal = Journal::recovered(records.len());
        self.election_timer = ElectionTimer::new(ctx.options().election_timeouts());
        self.round_trips = RoundTrips::of(ctx, ctx.options().heartbeat_interval);
        self.early_appends = ctx.options().tolerate_reordering.then(Box::default);
        // A damaged last record may be a torn write. Damage before a readable record means that durable data was lost.
        let is_corrupt = ctx.disk_damage().is_some_and(|damage| damage.readable_after > 0);
        if is_corrupt || (ctx.disk_is_new() && !ctx.options().has_mistake(Mistake::RejoinAfterDiskLoss)) {
            return self.start_as_new_server(ctx);
        }
        for record in records {
            match record {
                Record::Term(term, voted_for) => (self.term, self.voted_for) = (*term, *voted_for),
                Record::Entry(index, entry) => self.log.replay(*index, entry.clone()),
                Record::Snapshot(snapshot) => self.replace_log_prefix(snapshot.clone()),
                Record::NewGeneration(generation) => {
                    (self.term, self.voted_for) = (0, None);
                    (self.log, self.snapshot) = (Log::default(), None);
                    self.me.generation = *generation;
                }
            }
        }
        let snapshot_last = self.snapshot.as_ref().map(|snapshot| snapshot.last).unwrap_or_default();
        assert!(
            self.log.base() == snapshot_last,
            "the disk of {} has the entries after {}, but a snapshot only up to {}",
            self.me.node,
            self.log.base().index,
            snapshot_last.index
        );
        // Report the whole log to the safety monitor, because the crash may have undone appends and truncations.
        let Position { index: last_included, term: mut previous_term } = self.log.base();
        ctx.fact(Fact::Started { generation: self.me.generation, term: self.term, last_included });
        for (index, entry) in self.log.iter() {
            ctx.fact(Fact::Stored { index, term: entry.term, digest: entry.digest(), previous_term });
            previous_term = entry.term;
        }
        if let Some(snapshot) = &self.snapshot {
            self.machine = snapshot.machine.clone();
            (self.commit_index, self.last_applied) = (snapshot.last.index, snapshot.last.index);
        }
        self.adopt_configuration(ctx);
        if self.is_member {
            // Tell the simulator's convergence check which updates this replica has.
            self.machine.report_applied_updates(ctx);
            ctx.report_digest(self.machine.digest());
        }
        self.first_election = FirstElection::at_start(ctx, records);
        if self.first_election.is_candidate(ctx) {
            return self.start_election(ctx, ElectionCause::Timeout);
        }
        // A leader's lease may depend on a response that this server sent before the crash. Refuse votes until any such lease has
        // expired.
        if ctx.options().read_mode == ReadMode::Lease && !self.first_election.is_running() {
            self.has_recent_leader_contact = true;
            ctx.set_timer(Timer::LeaderSilence, ctx.options().election_min);
        }
        self.restart_election_timer(ctx);
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        match message {
            Message::RequestVote { term, last, is_pre_vote: true, .. } => self.handle_pre_vote_request(ctx, from, term, last),
            Message::RequestVote { term, last, is_transfer, .. } => self.handle_vote_request(ctx, from, term, last, is_transfer),
            Message::Vote(vote) => self.handle_vote(ctx, from, &vote),
            Message::Append(reason, append) => self.handle_append(ctx, from, reason, append),
            Message::AppendResponse { term, result, round, generation, .. } => {
                self.handle_append_result(ctx, Server { node: from, generation }, term, result, round);
            }
            Message::InstallSnapshot(chunk) => self.handle_install_snapshot(ctx, from, chunk),
            Message::InstallSnapshotResponse(response) => self.handle_chunk_response(ctx, from, response),
            Message::TimeoutNow { term } => self.handle_timeout_now(ctx, from, term),
            Message::Removed { configuration_index, commit, voters } => {
                self.handle_removed(ctx, configuration_index, commit, voters)
            }
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, timer: Timer) {
        match timer {
            Timer::Election => self.handle_election_timeout(ctx),
            Timer::LeaderSilence => self.has_recent_leader_contact = false,
            Timer::Heartbeat => self.send_heartbeats(ctx),
            Timer::QuorumCheck => self.handle_quorum_check(ctx),
            Timer::Transfer => self.abort_transfer(ctx),
        }
    }

    fn synced(&mut self, ctx: Ctx<'_, '_>, upto: u64) {
        self.journal.synced(upto);
        while let Some(action) = self.after_sync.pop_durable(&self.journal) {
            self.run_after_sync(ctx, action);
        }
        self.journal.sync_if_idle(ctx);
    }

    fn retention(options: &Options, record: &Record) -> Retention {
        match record {
            _ if !options.reclaim_space => Retention::Forever,
            Record::Entry(index, _) => Retention::Ranked { position: *index, rank: 0 },
            Record::Snapshot(snapshot) => Retention::Snapshot(snapshot.last.index),
            Record::Term(..) | Record::NewGeneration(_) => Retention::Forever,
        }
    }

    fn request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        match (&self.role, self.leader) {
            (Role::Leader(_), _) => self.handle_client_request(ctx, operation, request),
            (_, Some(leader)) => ctx.redirect(operation, leader),
            (_, None) if !self.is_member => self.redirect_to_voter(ctx, operation),
            (_, None) => self.waiting_requests.push(operation, request),
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(self.machine.describe())
    }

    fn replica_digest(&self) -> Option<u64> {
        self.is_member.then(|| self.machine.compute_digest())
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }

    /// Responses for an earlier term or a finished election. Requests are always answered.
    fn is_obsolete(&self, _: &Options, _: NodeId, message: &Message) -> bool {
        match message {
            Message::Vote(vote) if vote.is_granted => {
                let may_count = !vote.is_pre_vote && matches!(self.role, Role::Candidate(_));
                let is_late = vote.term < self.term || (vote.term == self.term && !may_count);
                is_late && !self.election_timer.has_backoff()
            }
            Message::AppendResponse { term, .. } => *term < self.term,
            _ => false,
        }
    }

    fn reads_clocks(options: &Options) -> bool {
        options.read_mode == ReadMode::Lease
    }
}

impl Raft {
    /// Starts as a new server that belongs to no configuration. Called when the disk was replaced or is corrupt, since earlier
    /// votes and entries are then lost. The monotonic clock supplies a new, higher generation (the id of the disk).
    fn start_as_new_server(&mut self, ctx: Ctx<'_, '_>) {
        self.me.generation = ctx.monotonic_clock().max(1);
        self.journal.append(ctx, Record::NewGeneration(self.me.generation));
        ctx.fact(Fact::NewGeneration);
        ctx.fact(Fact::Started { generation: self.me.generation, term: 0, last_included: 0 });
        self.adopt_configuration(ctx);
        self.restart_election_timer(ctx);
    }

    /// Runs an action when everything appended so far is durable.
    #[inline(always)]
    pub(super) fn when_durable(&mut self, ctx: Ctx<'_, '_>, action: AfterSync) {
        if ctx.options().has_mistake(Mistake::AckBeforeSync) || self.journal.is_durable() {
            return self.run_after_sync(ctx, action);
        }
        self.after_sync.push(&self.journal, action);
        self.journal.request_sync(ctx, ctx.options().group_commit);
    }

    #[inline(always)]
    fn run_after_sync(&mut self, ctx: Ctx<'_, '_>, action: AfterSync) {
        match action {
            AfterSync::Send(to, message) => ctx.send(to, message),
            AfterSync::Vote(term, candidate) => self.send_vote(ctx, term, candidate),
            AfterSync::RequestVotes { term, is_transfer } => self.request_votes(ctx, term, is_transfer),
            AfterSync::LogDurable(term, index) => self.handle_log_durable(ctx, term, index),
        }
    }

    /// Sets the term and the vote, and appends them to the journal. Figure 2 requires both to be durable before the server
    /// responds, so callers must respond through `when_durable`.
    pub(super) fn set_term_and_vote(&mut self, ctx: Ctx<'_, '_>, term: Term, voted_for: Option<NodeId>) {
        (self.term, self.voted_for) = (term, voted_for);
        let recorded_vote = voted_for.filter(|_| !ctx.options().has_mistake(Mistake::VoteAmnesia));
        self.journal.append(ctx, Record::Term(term, recorded_vote));
    }

    /// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to follower" (figure 2).
    #[inline]
    pub(super) fn observe_term(&mut self, ctx: Ctx<'_, '_>, term: Term) {
        if term > self.term {
            self.follow_new_term(ctx, term);
        }
    }

    #[cold]
    fn follow_new_term(&mut self, ctx: Ctx<'_, '_>, term: Term) {
        // `queued` is empty, except with the deliberate bug `AppendAfterStepDown`.
        let queued = match &mut self.role {
            Role::Leader(leader) if ctx.options().has_mistake(Mistake::AppendAfterStepDown) => {
                std::mem::take(&mut leader.queued_commands)
            }
            _ => VecDeque::new(),
        };
        self.become_follower(ctx, None);
        self.set_term_and_vote(ctx, term, None);
        for (operation, request) in queued {
            self.append_entry(ctx, Payload::Command(Command { operation, request }));
        }
    }

    /// Steps down to follower. `leader` is the new leader, if known.
    pub(super) fn become_follower(&mut self, ctx: Ctx<'_, '_>, leader: Option<NodeId>) {
        if let Role::Leader(leader) = std::mem::replace(&mut self.role, Role::Follower) {
            ctx.fact(Fact::Deposed(self.term));
            ctx.cancel_timer(Timer::Heartbeat);
            ctx.cancel_timer(Timer::QuorumCheck);
            ctx.cancel_timer(Timer::Transfer);
            self.has_recent_leader_contact = false;
            self.unconfirmed_transfer = leader.transfer.as_ref().and_then(|transfer| transfer.unconfirmed(self.term));
            // Queued commands move to `waiting_requests`. Remove them here, so that their clients are not redirected twice.
            for (operation, _) in &leader.queued_commands {
                self.unanswered_operations.remove(operation);
            }
            self.waiting_requests.extend(leader.into_pending_requests());
            self.restart_election_timer(ctx);
        }
        self.leader = leader;
        if leader.is_some() || !self.is_member {
            self.redirect_waiting_clients(ctx);
        }
    }

    /// Redirects waiting clients to the leader, or to a random voter if no leader is known.
    pub(super) fn redirect_waiting_clients(&mut self, ctx: Ctx<'_, '_>) {
        let mut operations: Vec<OpId> = self.waiting_requests.take().into_iter().map(|(operation, _)| operation).collect();
        if !self.is_member {
            // A non-member never learns how its leadership transfer ended, so redirect the operator. Clients whose commands are
            // in the log are not redirected, because those commands may still commit.
            operations.extend(self.unconfirmed_transfer.take().map(|transfer| transfer.operation));
        }
        for operation in operations {
            match self.leader {
                Some(leader) => ctx.redirect(operation, leader),
                None => self.redirect_to_voter(ctx, operation),
            }
        }
    }

    #[inline]
    pub(super) fn restart_election_timer(&mut self, ctx: Ctx<'_, '_>) {
        self.election_timer.expire_backoff(ctx);
        let (timer, options) = (&self.election_timer, ctx.options());
        ctx.set_timer_within(Timer::Election, timer.scale(options.election_min), timer.scale(options.election_max));
    }

    /// Called for each message from the leader of the current term.
    #[inline]
    pub(super) fn handle_leader_contact(&mut self, ctx: Ctx<'_, '_>, leader: NodeId) {
        // Nothing changes for a follower that already knows this leader and has no client to redirect.
        let is_following = matches!(self.role, Role::Follower) && self.leader == Some(leader);
        if !is_following || self.unconfirmed_transfer.is_some() || !self.waiting_requests.is_empty() {
            self.first_election.end();
            self.answer_transfer_request(ctx, leader);
            self.become_follower(ctx, Some(leader));
        }
        if !ctx.options().has_mistake(Mistake::EndlessBackoff) {
            self.election_timer.end_backoff(ctx);
        }
        self.has_recent_leader_contact = true;
        if ctx.options().read_mode == ReadMode::Lease {
            self.lease_term = self.term;
        }
        ctx.set_timer(Timer::LeaderSilence, ctx.options().election_min);
        self.restart_election_timer(ctx);
    }

    /// Called on becoming leader. Handles the requests that were waiting for a leader.
    pub(super) fn serve_waiting_requests(&mut self, ctx: Ctx<'_, '_>) {
        for (operation, request) in self.waiting_requests.take() {
            self.handle_client_request(ctx, operation, request);
        }
    }

    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// The presumed leader, which may be this server.
    pub fn leader(&self) -> Option<NodeId> {
        if self.leading_term().is_some() { Some(self.me.node) } else { self.leader }
    }

    /// The number of journal records, including those recovered at the last start.
    pub fn records(&self) -> u64 {
        self.journal.appended_count()
    }

    /// The state of the server, for the report.
    pub(super) fn describe(&self) -> serde_json::Value {
        let role = match &self.role {
            Role::Follower => "follower",
            Role::PreCandidate(_) => "pre-candidate",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        };
        let names = |servers: &BTreeSet<Server>| servers.iter().map(Server::to_string).collect::<Vec<_>>().join(" ");
        let mut description = serde_json::json!({
            "role": role, "term": self.term, "last": self.log.last_index(), "committed": self.commit_index,
            "snapshot": self.snapshot_index(),
            "voters": names(&self.configuration.voters), "outgoing": names(&self.configuration.outgoing),
        });
        if let Role::Leader(leader) = &self.role {
            description["followers"] = leader.describe();
        }
        description
    }

    /// The current term, if this server leads it.
    pub fn leading_term(&self) -> Option<Term> {
        matches!(self.role, Role::Leader(_)).then_some(self.term)
    }

    /// A removed server may never learn of its removal, or of a leader.
    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let newest =
            rest.run.live().map(|(_, server)| server).max_by_key(|server| (server.commit_index, server.configuration_index));
        let members = &newest.expect("this server is live").configuration;
        let is_up = |server: Server| rest.run.replicas[server.node.index()].as_ref().is_some_and(|live| live.me == server);
        if !members.members().any(|member| member == self.me) || !members.is_quorum(is_up) {
            return Vec::new();
        }
        let options = rest.run.options;
        let beyond_snapshot = if options.takes_snapshots { self.last_applied - self.snapshot_index() } else { 0 };
        let unapplied = (self.last_applied + 1..=self.log.last_index()).filter_map(|index| self.log.get(index));
        let mut leftovers = vec![
            ("unanswered requests", self.waiting_requests.len() + self.unanswered_operations.len()),
            ("commands that it has not applied", unapplied.filter(|entry| matches!(entry.payload, Payload::Command(_))).count()),
            ("entries beyond snapshot-every", beyond_snapshot.saturating_sub(options.snapshot_every) as usize),
        ];
        if let Role::Leader(leader) = &self.role {
            leftovers.push(("commands to apply", leader.unapplied_operations.len()));
            leftovers.push(("unanswered reads", leader.reads.len()));
            leftovers.push(("changes of members to finish", leader.pending_changes.len() + usize::from(members.is_joint())));
        }
        leftovers
    }
}
