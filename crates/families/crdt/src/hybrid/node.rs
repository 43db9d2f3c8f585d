//! A replica of the hybrid counter. The replica adds increments to its own *tally* (running total), and periodically commits the
//! tally through an embedded Raft server (the *slow path*). Raft stores one tally per *origin*: a node id and a generation number
//! that changes when the node loses its disk.

use super::message::{Message, Proposal, Record, Request, Response, Timer};
use super::monitor::{Fact, TallyMonitor};
use super::options::{Mistake, Options, ReadMode};
use super::tally::{Tallies, origin_from_register_key, register_key};
use crate::types::dot::Origin;
use quorate::journal::{Journal, SyncQueue};
use quorate::machine;
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate::serial::Serial;
use quorate_consensus::raft::embedded::EmbeddedRaft;

pub(super) type Ctx<'a> = Context<'a, HybridReplica>;

const PROPOSAL: u32 = 0;

quorate_consensus::embed_raft!(HybridReplica, |options| &options.raft.0);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct HybridReplica {
    pub(super) origin: Origin,
    /// The sum of the replica's own durable increments.
    pub(super) tally: u64,
    /// The ids of the client requests in the log, for deduplicating retries.
    logged_request_ids: ChunkSet<OpId>,
    /// `(request id, amount)` of the increments that are waiting for the log to be synced. The amount is `None` for a duplicate.
    awaiting_sync: SyncQueue<(OpId, Option<u32>)>,
    /// Tracks which of the counter's own records are appended and durable.
    journal: Journal,
    raft: EmbeddedRaft,
    /// The latest tallies that this replica knows Raft has committed. A copy is kept in the log.
    pub(super) committed: Tallies,
    /// The tally sent in the latest attempt of the in-flight proposal. `None` if no proposal is in flight.
    proposed_tally: Option<u64>,
    /// The counter from which the request ids of proposals are derived. It jumps ahead on a restart, so that no id is reused.
    proposal_numbers: Serial<16>,
    /// Linearizable reads in progress at this replica, by read number.
    pending_reads: ChunkMap<u32, PendingRead>,
    read_numbers: Serial<16>,
    /// Linearizable reads, local or remote, that are waiting for this replica's tally to be committed.
    waiting_readers: Vec<WaitingReader>,
    /// Requests for tallies, by read number. The proposal counts as the request [`PROPOSAL`] to this replica itself.
    resends: Resends<u32>,
    retry_timer: ResendTimer,
}

/// A linearizable read, coordinated by `node`, that needs this replica's tally to be committed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct WaitingReader {
    node: NodeId,
    /// The number that `node` assigned to the read.
    read_number: u32,
    /// This replica's tally when the read arrived. At least this much must be committed.
    required_tally: u64,
}

/// A linearizable read that this replica coordinates.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingRead {
    operation: OpId,
    /// The replicas that have reported their tally.
    responders: ChunkSet<NodeId>,
    /// The reported tallies. The result of the read must include all of them.
    required_tallies: Tallies,
}

impl HybridReplica {
    /// The value that a fast read returns: the committed tallies plus this replica's uncommitted increments.
    pub fn fast_read_value(&self) -> u64 {
        (self.committed.sum() - self.own_committed_tally()).saturating_add(self.tally)
    }

    fn own_committed_tally(&self) -> u64 {
        self.committed.get_or_zero(self.origin)
    }

    fn append(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        self.journal.append(ctx, record);
        self.raft.count_host_record();
    }

    /// Picks up any tallies that Raft has newly committed.
    fn read_committed(&mut self, ctx: &mut Ctx<'_>) {
        if self.raft.take_change() {
            let mut committed = Tallies::default();
            self.raft
                .server()
                .machine()
                .registers()
                .for_each(|(key, tally)| committed.raise(origin_from_register_key(key), tally));
            self.learn_committed(ctx, &committed);
        }
    }

    /// Merges `committed` into the known tallies, and completes the proposal and the reads that were waiting for the new values.
    /// Tallies only grow, so a stale message has no effect.
    fn learn_committed(&mut self, ctx: &mut Ctx<'_>, committed: &Tallies) {
        if !self.committed.merge(committed) {
            return;
        }
        // No sync is needed: a replica that loses this record learns the tallies again.
        self.append(ctx, Record::Committed(self.committed.clone()));
        ctx.fact(Fact::Learned(self.committed.clone()));
        ctx.report_digest(self.committed.wire_digest());
        let committed_tally = self.own_committed_tally();
        if let Some(proposed) = self.proposed_tally.take_if(|proposed| *proposed <= committed_tally) {
            self.resends.answered(ctx, ctx.node(), PROPOSAL);
            if ctx.options().mistake == Some(Mistake::ResetLoses) {
                self.tally = committed_tally;
                self.append(ctx, Record::Reset(self.tally));
                self.journal.sync_if_idle(ctx);
            }
            ctx.fact(Fact::ProposalCommitted { origin: self.origin, proposed, tally: self.tally });
        }
        self.notify_readers(ctx);
        self.complete_reads(ctx);
    }

    /// Proposes the replica's tally if it has uncommitted increments and no proposal is in flight.
    fn start_slow_path(&mut self, ctx: &mut Ctx<'_>) {
        if self.proposed_tally.is_none() && self.tally > self.own_committed_tally() {
            ctx.fact(Fact::Proposed(self.tally));
            self.resends.sent(ctx, ctx.node(), PROPOSAL, ctx.options().retry_interval);
            self.propose(ctx);
            self.arm_retry_timer(ctx);
        }
    }

    /// Sends one attempt of a proposal, under a fresh request id. All attempts are compare-and-set commands that expect the same
    /// committed tally, so at most one of them takes effect.
    fn propose(&mut self, ctx: &mut Ctx<'_>) {
        self.proposed_tally = Some(self.tally);
        let counter = "ids for proposals";
        let number = self.proposal_numbers.next(ctx, counter);
        // Nodes use disjoint request ids of 31 bits: each is the node's id plus a multiple of the cluster size.
        let request_id = number.saturating_mul(ctx.nodes()).saturating_add(ctx.node().0);
        if request_id > u32::MAX >> 1 {
            return quorate_engine::counters::exhaust(ctx, counter);
        }
        let expected_tally = self.committed.get(self.origin);
        let proposal = Proposal { request_id: OpId(request_id), origin: self.origin, expected_tally, new_tally: self.tally };
        match self.raft.server().leader() {
            Some(leader) if leader == ctx.node() => self.submit_proposal(ctx, proposal),
            Some(leader) => ctx.send(leader, Message::Propose(proposal)),
            None => ctx.broadcast(Message::Propose(proposal)),
        }
    }

    /// As the leader, submits a proposal to Raft.
    fn submit_proposal(&mut self, ctx: &mut Ctx<'_>, Proposal { request_id, origin, expected_tally, new_tally }: Proposal) {
        let command = machine::Request::Cas { key: register_key(origin), expected: expected_tally, value: new_tally };
        self.raft.propose(ctx, request_id, command);
        self.read_committed(ctx);
    }

    /// Answers an out-of-date proposal with the committed tallies. Otherwise submits the proposal if this replica is the leader.
    fn handle_propose(&mut self, ctx: &mut Ctx<'_>, from: NodeId, proposal: Proposal) {
        if self.committed.get(proposal.origin) > proposal.expected_tally {
            ctx.send(from, Message::Committed(self.committed.clone()));
        } else if self.raft.server().leading_term().is_some() {
            self.submit_proposal(ctx, proposal);
        }
    }

    /// Answers each waiting reader whose required tally is committed. If any reader is left waiting, proposes the current tally.
    fn notify_readers(&mut self, ctx: &mut Ctx<'_>) {
        let committed_tally = self.own_committed_tally();
        let ready: Vec<_> = self.waiting_readers.extract_if(.., |reader| reader.required_tally <= committed_tally).collect();
        for WaitingReader { node, read_number, required_tally: tally } in ready {
            if node == ctx.node() {
                self.handle_tally_response(node, read_number, self.origin, tally);
            } else {
                ctx.send(node, Message::TallyResponse { read_number, origin: self.origin, tally });
            }
        }
        if !self.waiting_readers.is_empty() {
            self.start_slow_path(ctx);
        }
    }

    /// Handles a request from the coordinator of a linearizable read: commit the current tally, then report it to `reader`.
    fn handle_tally_request(&mut self, ctx: &mut Ctx<'_>, reader: NodeId, read_number: u32) {
        if !self.waiting_readers.iter().any(|waiting| (waiting.node, waiting.read_number) == (reader, read_number)) {
            self.waiting_readers.push(WaitingReader { node: reader, read_number, required_tally: self.tally });
        }
        self.notify_readers(ctx);
    }

    /// Records a replica's committed tally, which includes every increment that the replica had acknowledged when the read began.
    fn handle_tally_response(&mut self, from: NodeId, read_number: u32, origin: Origin, tally: u64) {
        if let Some(read) = self.pending_reads.get_mut(&read_number) {
            read.responders.insert(from);
            read.required_tallies.raise(origin, tally);
        }
    }

    /// Completes each read for which all replicas have reported a tally and all reported tallies are known to be committed. The
    /// committed tallies reflect a prefix of Raft's log, so the results of all reads are totally ordered.
    fn complete_reads(&mut self, ctx: &mut Ctx<'_>) {
        let (committed, node_count) = (&self.committed, ctx.nodes() as usize);
        self.pending_reads.retain(|_, read| {
            let is_done = read.responders.len() == node_count && read.required_tallies.first_exceeding(committed).is_none();
            if is_done {
                ctx.reply(read.operation, Response::Value(committed.sum()));
            }
            !is_done
        });
    }

    /// Starts a linearizable read by asking every replica to commit its tally. Ignores a retry of a read that is in progress.
    fn start_linearizable_read(&mut self, ctx: &mut Ctx<'_>, operation: OpId) {
        if self.pending_reads.values().any(|read| read.operation == operation) {
            return;
        }
        let read_number = self.read_numbers.next(ctx, "numbers for reads");
        let read = PendingRead { operation, responders: ChunkSet::new(), required_tallies: Tallies::default() };
        self.pending_reads.insert(read_number, read);
        ctx.broadcast(Message::TallyRequest(read_number));
        for peer in ctx.others().iter() {
            self.resends.sent(ctx, peer, read_number, ctx.options().retry_interval);
        }
        self.arm_retry_timer(ctx);
        self.handle_tally_request(ctx, ctx.node(), read_number);
        self.complete_reads(ctx);
    }

    fn arm_retry_timer(&mut self, ctx: &mut Ctx<'_>) {
        let interval = ctx.options().retry_interval;
        if ctx.options().mistake == Some(Mistake::RestartsRetryTimer) {
            ctx.set_timer(Timer::Retry, interval);
        } else {
            self.retry_timer.arm(ctx, Timer::Retry, interval);
        }
    }

    fn retransmit(&mut self, ctx: &mut Ctx<'_>) {
        self.retry_timer.fired();
        let interval = ctx.options().retry_interval;
        for (read_number, read) in &self.pending_reads {
            let unresponsive = ctx.others().iter().filter(|node| !read.responders.contains(node));
            let overdue: Vec<NodeId> =
                unresponsive.filter(|node| self.resends.try_resend(ctx, *node, *read_number, interval)).collect();
            ctx.repeating(|ctx| ctx.multicast(overdue, Message::TallyRequest(*read_number)));
        }
        if self.proposed_tally.is_some() && self.resends.try_resend(ctx, ctx.node(), PROPOSAL, interval) {
            ctx.repeating(|ctx| self.propose(ctx));
        }
        if self.proposed_tally.is_some() || !self.pending_reads.is_empty() {
            self.arm_retry_timer(ctx);
        }
    }

    /// Logs a client's increment unless it is a duplicate. The client gets its response once the record is durable.
    fn log_increment(&mut self, ctx: &mut Ctx<'_>, operation: OpId, amount: u32) {
        let is_new = self.logged_request_ids.insert(operation);
        if is_new {
            self.append(ctx, Record::Increment(operation, amount));
        }
        self.awaiting_sync.push(&self.journal, (operation, is_new.then_some(amount)));
        self.journal.sync_if_idle(ctx);
        self.apply_durable_increments(ctx);
    }

    /// Adds the increments that have become durable to the tally, and responds to their clients.
    fn apply_durable_increments(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((operation, new_amount)) = self.awaiting_sync.pop_durable(&self.journal) {
            if let Some(amount) = new_amount {
                self.tally = self.tally.saturating_add(u64::from(amount));
                ctx.fact(Fact::Incremented(self.origin, amount));
            }
            ctx.reply(operation, Response::Done);
        }
    }

    /// Switches to a new origin, with a tally of 0, after a disk loss.
    fn start_generation(&mut self, generation: u8) {
        self.origin.generation = generation;
        self.tally = 0;
        self.logged_request_ids.clear();
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("unanswered reads", self.pending_reads.len() + self.waiting_readers.len()),
            ("proposals in flight", usize::from(self.proposed_tally.is_some())),
        ])
    }
}

impl Actor for HybridReplica {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = TallyMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = quorate_consensus::raft_action_checks!(HybridReplica);
    const RULES: Rules<Self> = super::monitor::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("counted", "The node's own increments."),
        StateVariable::new("value", "The total that consensus has agreed on."),
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default().with("counted", self.tally).with("value", self.committed.sum())
    }

    fn summary(&self) -> StateSummary {
        let raft = self.raft.server().summary();
        StateSummary { values: [raft.values[0], ("counted", self.tally), ("agreed", self.committed.sum())], ..raft }
    }

    fn new(node: NodeId, nodes: u32, options: &Options) -> HybridReplica {
        HybridReplica {
            origin: Origin::initial(node),
            tally: 0,
            logged_request_ids: ChunkSet::new(),
            awaiting_sync: SyncQueue::default(),
            journal: Journal::default(),
            raft: EmbeddedRaft::new(node, nodes, &options.raft.0),
            committed: Tallies::default(),
            proposed_tally: None,
            proposal_numbers: Serial::default(),
            pending_reads: ChunkMap::new(),
            read_numbers: Serial::default(),
            waiting_readers: Vec::new(),
            resends: Resends::default(),
            retry_timer: ResendTimer::default(),
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.raft.0.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        for record in records {
            match record {
                Record::Raft(_) => {}
                Record::Increment(operation, amount) => {
                    self.logged_request_ids.insert(*operation);
                    self.tally = self.tally.saturating_add(u64::from(*amount));
                }
                Record::Committed(committed) => _ = self.committed.merge(committed),
                Record::Generation(generation) => self.start_generation(*generation),
                Record::Reset(tally) => self.tally = *tally,
            }
        }
        self.journal = Journal::recovered(records.iter().filter(|record| !matches!(record, Record::Raft(_))).count());
        if ctx.disk_is_new() {
            let generation = crate::generations::unused_generation(ctx);
            self.start_generation(generation);
            self.append(ctx, Record::Generation(generation));
        }
        if ctx.restarts() > 0 {
            ctx.fact(Fact::Restarted(self.origin, self.tally));
        }
        self.raft.recover(ctx, records, |record| if let Record::Raft(inner) = record { Some(inner) } else { None });
        self.read_committed(ctx);
        ctx.report_digest(self.committed.wire_digest());
        ctx.set_timer(Timer::Sync, ctx.options().sync_interval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Raft(inner) => {
                self.raft.message(ctx, from, inner);
                self.read_committed(ctx);
            }
            Message::Propose(proposal) => self.handle_propose(ctx, from, proposal),
            Message::Committed(committed) => self.learn_committed(ctx, &committed),
            Message::TallyRequest(read_number) => self.handle_tally_request(ctx, from, read_number),
            Message::TallyResponse { read_number, origin, tally } => {
                self.resends.answered(ctx, from, read_number);
                self.handle_tally_response(from, read_number, origin, tally);
                self.complete_reads(ctx);
            }
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Raft(inner) => {
                self.raft.timer(ctx, inner);
                self.read_committed(ctx);
            }
            Timer::Sync => {
                self.start_slow_path(ctx);
                ctx.set_timer(Timer::Sync, ctx.options().sync_interval);
            }
            Timer::Retry => self.retransmit(ctx),
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Increment(amount) => self.log_increment(ctx, operation, amount),
            Request::Read if ctx.options().read_mode == ReadMode::Linearizable => self.start_linearizable_read(ctx, operation),
            Request::Read => ctx.reply(operation, Response::Value(self.fast_read_value())),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, durable_count: u64) {
        self.journal.synced(self.raft.durable_host_count(durable_count));
        self.apply_durable_increments(ctx);
        self.raft.synced(ctx, durable_count);
        self.read_committed(ctx);
        self.journal.sync_if_idle(ctx);
    }

    /// The fast path replies before other replicas have the increment, so the increment is lost if the replica's disk is lost.
    fn update_guarantee(_: &Options) -> UpdateGuarantee {
        UpdateGuarantee::IfAnyCopySurvives
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(format!("agreed total {}", self.committed.sum()))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.committed.wire_digest())
    }

    fn retention(options: &Self::Options, record: &Record) -> Retention {
        if let Record::Raft(inner) = record { EmbeddedRaft::retention(&options.raft.0, inner) } else { Retention::Forever }
    }
}
