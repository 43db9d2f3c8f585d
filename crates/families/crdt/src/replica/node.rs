//! The replica actor: serves client requests, recovers from its log, and contacts peers in periodic gossip rounds. The sibling
//! modules implement the replication styles.

use super::super::data::{AnyCrdt, CrdtKind};
use super::super::mistakes::Mistake;
use super::super::monitor::CrdtMonitor;
use super::super::types::{self, Clock, Crdt, Dot, Origin, Value, VersionVector};
use super::deltas::DeltaBuffer;
use super::message::{Fact, Message, Record, Request, Response, SharedState};
use super::operations::OperationBuffer;
use super::options::{Comparison, Dissemination, Options, Replication, has_rounds};
use super::pinned::PinnedSnapshots;
use super::texts::TextReportCause;
use super::writes::{PendingWrite, groups_writes};
use crate::generations::{higher_generation, unused_generation};
use quorate::prelude::*;
use quorate_engine::trace::{list_briefly, list_entries_briefly};
use quorate_epidemic::gossip::message::Tick;
use quorate_epidemic::gossip::options::{Mode, Reply};
use std::collections::VecDeque;
use std::rc::Rc;

pub(super) type Ctx<'a> = Context<'a, Replica>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    pub(crate) state: AnyCrdt,
    /// The operations that `state` includes. With state-based or delta-based replication, this mainly serves the monitor.
    pub(crate) version_vector: VersionVector,
    /// The id under which this replica numbers its operations: the node id and a generation, which changes when the log is lost.
    pub(crate) origin: Origin,
    /// The number of records in the log, durable or not.
    pub(super) record_count: u64,
    /// A cached snapshot of the current state, shared by outgoing messages. Every state change invalidates the snapshot.
    pub(super) snapshot: Option<SharedState>,
    /// The snapshot taken at the start of the latest round. Kept only with [`Reply::RoundStart`].
    pub(super) round_start_snapshot: Option<SharedState>,
    /// The state after all log records, including those of `pending_write`, which clients and peers must not see yet. It is
    /// copied when operations first share a forced write, and then follows the log, so that no later group needs a copy.
    pub(super) logged_state: Option<Box<AnyCrdt>>,
    pub(super) pending_write: Option<Box<PendingWrite>>,
    /// Client requests that have not started yet. Edits that replay a recorded editing session are in recording order.
    pub(super) waiting_requests: VecDeque<(OpId, Request)>,
    /// For a recorded editing session: whether the request for the next edit had not arrived by the previous round.
    was_request_missing: bool,
    /// For a recorded editing session: how many edits of each author `state` is known to include.
    pub(super) included_edit_counts: Vec<u32>,
    /// Messages deferred until `pending_write` completes, so that `Crdt::apply` sees the same state as `Crdt::prepare`.
    deferred_messages: VecDeque<(NodeId, Message)>,
    pub(super) deltas: DeltaBuffer,
    pub(super) operations: OperationBuffer,
    /// `None` until the first comparison of Merkle trees.
    pub(super) pinned: Option<Box<PinnedSnapshots>>,
}

impl Replica {
    /// Appends a record to the log without forcing it to disk.
    pub(super) fn append(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        if let Some(state) = &mut self.logged_state {
            record.apply_to(state, &ctx.options().config);
        }
        self.record_count += 1;
        ctx.append(record);
    }

    /// Adds an operation to the version vector, and tells the simulator's convergence tracker that this replica has it.
    pub(super) fn mark_applied(&mut self, ctx: &mut Ctx<'_>, dot: Dot) {
        self.version_vector.extend_to(dot);
        ctx.report_applied(dot.to_update_id());
    }

    /// Like [`Replica::mark_applied`], for all operations in `operations`.
    pub(super) fn mark_all_applied(&mut self, ctx: &mut Ctx<'_>, operations: &VersionVector) {
        for (origin, first, last) in operations.ahead_of(&self.version_vector) {
            let update_number = |number| origin.dot(number).to_update_id().number;
            ctx.report_applied_range(origin.node, update_number(first), update_number(last));
        }
        self.version_vector.merge(operations);
    }

    /// Reports a changed state to the simulator and the monitor, and invalidates the cached snapshot.
    pub(super) fn handle_state_change(&mut self, ctx: &mut Ctx<'_>) {
        self.snapshot = None;
        let digest = self.state.digest();
        ctx.report_digest(digest);
        ctx.fact(Fact::StateChanged {
            version_vector_hash: self.version_vector.wire_digest(),
            operation_count: self.version_vector.operation_count(),
            digest,
        });
        self.report_visible_text(ctx, TextReportCause::StateChange);
    }

    pub(super) fn shared_version_vector(&self) -> Rc<VersionVector> {
        Rc::new(self.version_vector.clone())
    }

    /// Starts this round's exchange with one peer.
    fn exchange_with(&mut self, ctx: &mut Ctx<'_>, peer: NodeId) {
        let options = ctx.options();
        match (options.replication, options.dissemination) {
            (Replication::Operation, _) => {
                ctx.send(peer, Message::VersionVector { vector: self.shared_version_vector(), wants_reply: true })
            }
            (Replication::Delta, _) => self.send_delta(ctx, peer),
            (Replication::State, Dissemination::AntiEntropy) if options.comparison != Comparison::Full => {
                ctx.send(peer, Message::Digest(self.state.digest()));
            }
            (Replication::State, Dissemination::Direct) => ctx.send(peer, Message::Push(self.snapshot())),
            (Replication::State, _) => match options.rounds.mode {
                Mode::Push if self.version_vector.is_empty() => {} // there is nothing to push
                Mode::Push => ctx.send(peer, Message::Push(self.snapshot())),
                Mode::Pull => ctx.send(peer, Message::Pull),
                Mode::PushPull => ctx.send(peer, Message::PushPull(self.snapshot())),
            },
        }
    }

    /// Dispatches a message. Must not be called while a local operation is being synced.
    fn handle_message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        let options = ctx.options();
        match message {
            Message::Push(their_state) | Message::PullReply(their_state) | Message::PushPullReply(their_state) => {
                self.merge_received(ctx, from, &their_state);
            }
            Message::Pull => ctx.send(from, Message::PullReply(self.snapshot_for_reply(options))),
            Message::PushPull(their_state) => {
                self.merge_received(ctx, from, &their_state);
                ctx.send(from, Message::PushPullReply(self.snapshot_for_reply(options)));
            }
            Message::Delta { sessions, after, up_to, delta } => self.handle_delta(ctx, from, sessions, after, up_to, delta),
            Message::Acknowledge { sessions, up_to } => self.handle_acknowledge(ctx, from, sessions, up_to),
            Message::StateRequest => self.handle_state_request(ctx, from),
            Message::Operations(envelopes) => self.handle_operations(ctx, &envelopes),
            Message::VersionVector { vector, wants_reply } => self.handle_version_vector(ctx, from, &vector, wants_reply),
            Message::Digest(digest) => self.handle_digest(ctx, from, digest),
            Message::MerkleNodes(progress, nodes) => self.handle_merkle_nodes(ctx, from, progress, &nodes),
            Message::Pieces { progress, leaves, pieces, wants_reply } => {
                self.handle_pieces(ctx, from, progress, &leaves, &pieces, wants_reply)
            }
        }
    }

    fn replay_record(&mut self, ctx: &mut Ctx<'_>, record: &Record) {
        record.apply_to(&mut self.state, &ctx.options().config);
        let envelope = match record {
            Record::Generation { number, .. } => return self.origin.generation = *number,
            Record::MergedState(merged) => return self.mark_all_applied(ctx, &merged.version_vector),
            Record::ReceivedOperation(envelope) => envelope,
            Record::OwnOperation(request_id, envelope) => {
                // A logged operation takes effect even if the replica crashed before acknowledging it.
                if let Some(request_id) = request_id {
                    ctx.report_accepted(*request_id, envelope.dot.to_update_id());
                }
                ctx.fact(Fact::Replayed(Rc::clone(envelope), *request_id));
                envelope
            }
        };
        self.mark_applied(ctx, envelope.dot);
        if ctx.options().replication == Replication::Operation {
            self.operations.delivered.insert(envelope.dot, Rc::clone(envelope));
        }
    }

    pub(crate) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("unanswered requests", self.waiting_requests.len()),
            ("deferred messages", self.deferred_messages.len()),
            ("operations to deliver", self.operations.pending.len()),
            ("buffered deltas", self.deltas.buffered_count()),
        ])
    }
}

impl Actor for Replica {
    type Options = Options;
    type Message = Message;
    type Timer = Tick;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = CrdtMonitor;

    const RULES: Rules<Self> = crate::monitor::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = super::declared::VARIABLES;

    quorate_engine::show_fields!();

    fn declared_state(&self, options: &Self::Options) -> State {
        super::declared::declare(self, &options.config)
    }

    fn initial_disks(options: &Options, states: &[State]) -> Result<Vec<Vec<Record>>, InitialError> {
        super::initial::disks(options, states)
    }

    fn summary(&self) -> StateSummary {
        let value = match &self.state {
            AnyCrdt::Counter(counter) if counter.sum() < 0 => ("below zero", counter.sum().unsigned_abs()),
            AnyCrdt::Counter(counter) => ("value", counter.sum().unsigned_abs()),
            AnyCrdt::GrowSet(set) => ("elements", set.len() as u64),
            _ => StateSummary::NO_VALUE,
        };
        StateSummary::without_role([value, ("operations", self.version_vector.operation_count())])
    }

    fn new(node: NodeId, _: u32, options: &Options) -> Replica {
        Replica {
            state: AnyCrdt::new(options.kind),
            version_vector: VersionVector::default(),
            origin: Origin::initial(node),
            record_count: 0,
            snapshot: None,
            round_start_snapshot: None,
            logged_state: None,
            pending_write: None,
            waiting_requests: VecDeque::new(),
            was_request_missing: false,
            included_edit_counts: Vec::new(),
            deferred_messages: VecDeque::new(),
            deltas: DeltaBuffer::default(),
            operations: OperationBuffer::default(),
            pinned: None,
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.refinements.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        let options = ctx.options();
        self.record_count = records.len() as u64;
        let replayed_records = replayable_records(records);
        replayed_records.iter().for_each(|record| self.replay_record(ctx, record));
        let is_log_complete = !replayed_records.is_empty() && ctx.disk_damage().is_none() && !ctx.disk_is_new();
        if !is_log_complete {
            // The replica may have forgotten which sequence numbers it has used, so it starts a new generation. In a recorded
            // session, the replica stays in generation 0, because recorded edits have fixed ids.
            let stays_in_first_generation = options.recording.is_some() || options.config.mistake == Some(Mistake::ActorIdReuse);
            self.origin.generation = match options.kind {
                _ if stays_in_first_generation => 0,
                CrdtKind::Bounded => higher_generation(ctx),
                _ => unused_generation(ctx),
            };
            let (number, continues_log) = (self.origin.generation, !replayed_records.is_empty());
            self.append(ctx, Record::Generation { number, continues_log });
        }
        self.report_visible_text(ctx, TextReportCause::Restart);
        self.handle_state_change(ctx);
        if options.replication == Replication::Delta {
            self.deltas = DeltaBuffer::start_session(ctx);
        }
        if options.rounds.reply == Reply::RoundStart {
            self.round_start_snapshot = Some(self.snapshot());
        }
        if has_rounds(options) {
            options.rounds.schedule_first(ctx);
        }
        if let Some(recording) = options.recording.as_ref().filter(|_| ctx.restarts() > 0) {
            self.requeue_remaining_edits(ctx, recording);
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Tick) {
        let options = ctx.options();
        let rounds = &options.rounds;
        if rounds.reply == Reply::RoundStart {
            self.round_start_snapshot = Some(self.snapshot());
        }
        if options.replication == Replication::Delta {
            self.request_missing_state(ctx);
        }
        if let Some(pinned) = &mut self.pinned {
            pinned.start_round();
        }
        if options.kind == CrdtKind::Bounded && self.pending_write.is_none() && self.waiting_requests.is_empty() {
            // Share a bounded counter's decrement rights with other replicas. No client is waiting, so ignore a refusal.
            if self.start_write(ctx, None, &types::Request::TransferRights).is_ok() {
                ctx.sync();
            }
        }
        if let Some(recording) = &options.recording {
            let next_request_id = self.next_recorded_edit(ctx).map(|next| next.request_id);
            let is_request_missing = self.pending_write.is_none()
                && next_request_id.is_some()
                && next_request_id != self.waiting_requests.front().map(|(queued, _)| *queued);
            // The request may still be in flight, so treat it as lost only if it is missing in two consecutive rounds.
            if std::mem::replace(&mut self.was_request_missing, is_request_missing) && is_request_missing {
                self.requeue_remaining_edits(ctx, recording);
            }
        }
        // Direct dissemination has already broadcast every update, so rounds only repair losses. Any peer can supply lost
        // operations, so one peer per round is enough. States and deltas are resent to all neighbours.
        let fanout = match (options.dissemination, options.replication) {
            (Dissemination::Direct, Replication::Operation) => 1,
            (Dissemination::Direct, _) => usize::MAX,
            _ => rounds.fanout,
        };
        // Deltas are resent only until they are acknowledged, so those rounds would not run without updates.
        if options.dissemination == Dissemination::Direct && options.replication != Replication::Delta {
            ctx.report_maintenance();
        }
        rounds.contact_peers(ctx, fanout, |ctx, peer| self.exchange_with(ctx, peer));
        ctx.set_timer(Tick, rounds.interval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if self.pending_write.is_some() {
            return self.deferred_messages.push_back((from, message));
        }
        self.handle_message(ctx, from, message);
        // The message may have delivered operations that a recorded edit was waiting for.
        if !self.waiting_requests.is_empty() {
            self.make_progress(ctx);
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, durable_count: u64) {
        let Some(write) = self.pending_write.take_if(|write| write.required_durable_count <= durable_count) else { return };
        self.complete_write(ctx, &write);
        // Hold the next group back until all deferred messages are handled. Otherwise, their queue would grow under load.
        let next_group = groups_writes(ctx).then(|| std::mem::take(&mut self.waiting_requests));
        while self.pending_write.is_none() {
            let Some((from, message)) = self.deferred_messages.pop_front() else { break };
            self.handle_message(ctx, from, message);
        }
        if let Some(requests) = next_group {
            self.waiting_requests = requests;
        }
        self.make_progress(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, request: Request) {
        if let types::Request::Read { key } = request.data_request {
            let value = self.state.read(&ctx.options().config, key);
            ctx.fact(Fact::Read { key, value: value.clone(), version_vector: self.shared_version_vector() });
            return ctx.reply(request_id, Response::Value(value));
        }
        let is_recorded_edit = request.seen_counts.is_some();
        if is_recorded_edit {
            self.queue_recorded_request(request_id, request);
        } else {
            self.waiting_requests.push_back((request_id, request));
        }
        self.make_progress(ctx);
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        match (&request.data_request, response) {
            (types::Request::Read { key }, Response::Value(Value::Register(value))) => Some((*key, (*value)?)),
            (types::Request::Read { key }, Response::Value(Value::Siblings(values))) => Some((*key, *values.last()?)),
            _ => None,
        }
    }

    /// Replication is asynchronous, so an acknowledged operation can be lost together with its replica's disk.
    fn update_guarantee(_: &Options) -> UpdateGuarantee {
        UpdateGuarantee::IfAnyCopySurvives
    }

    fn describe_state(&self, options: &Options) -> Option<String> {
        Some(match self.state.value(&options.config) {
            Value::Number(number) if options.kind == CrdtKind::Log => format!("balance {number}"),
            Value::Number(number) => format!("value {number}"),
            Value::Elements(elements) => format!("{{{}}}", list_briefly(elements)),
            Value::Entries(entries) => list_entries_briefly(entries),
            value => value.to_string(),
        })
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.state.recompute_digest())
    }

    fn reads_clocks(options: &Options) -> bool {
        options.config.clock != Clock::Lamport
    }
}

/// The part of the log to replay: the suffix that starts at the last `Generation` record with `continues_log: false`. If there is
/// no such record, the start of the log was lost and the result is empty.
fn replayable_records(records: &[Record]) -> &[Record] {
    let start = records.iter().rposition(|record| matches!(record, Record::Generation { continues_log: false, .. }));
    start.map_or(&[], |index| &records[index..])
}
