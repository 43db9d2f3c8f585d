//! A PBFT replica: its state, recovery from the log, and event dispatch.

use super::message::*;
use super::view_change::highest_reproposed_sequence;
use crate::monitor::{AgreementMonitor, Fact};
use crate::options::{Mistake, Options};
use crate::service::{BftReplica, RequestService, Timer};
use crate::shared_actor_methods;
use crate::vote::{Digest, VoteTable};
use quorate::machine::{Machine, Request, Response};
use quorate::prelude::{Actor, ChunkMap, Context, NodeId, OpId, Signed};
use quorate_engine::ActionCheck;
use quorate_engine::disk::Retention;
use quorate_engine::disk::reclaim::without_freed;

use quorate_engine::{SharedContent, StateSummary};

pub(super) type Ctx<'a> = Context<'a, Replica>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    pub(super) id: NodeId,
    pub(super) node_count: u32,
    pub(super) service: RequestService<Message>,
    pub(super) view: u32,
    /// False during a view change: from sending the view-change message until accepting the new-view message.
    pub(super) is_view_active: bool,
    /// The new-view message that started the last active view; `None` in view 0.
    pub(super) new_view: Option<Signed<NewView>>,
    /// The highest sequence number that `new_view` covers. Later pre-prepares in this view must use higher numbers.
    pub(super) new_view_max_sequence: u32,
    /// The log above the stable checkpoint, by sequence number.
    pub(super) slots: ChunkMap<u32, Slot>,
    pub(super) stable_checkpoint: SharedContent<StableCheckpoint>,
    /// The size of the records after the last checkpoint in the log.
    pub(super) bytes_since_logged_checkpoint: u64,
    /// The highest sequence number that this replica has executed.
    pub(super) last_executed: u32,
    /// The latest view-change message of each replica.
    pub(super) view_changes: ChunkMap<NodeId, Signed<ViewChange>>,
    /// The event that the view timer is waiting for; `None` if the timer is not running.
    pub(super) view_timer_purpose: Option<TimerPurpose>,
    /// The number of view changes since this replica last executed a request in time. Each one lengthens the view timeout.
    pub(super) failed_view_count: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum TimerPurpose {
    /// The replica suspects the primary unless this request is executed in time.
    Execution(OpId),
    /// The replica moves on to the next view unless the new-view message arrives in time.
    NewView,
}

/// The protocol state of one sequence number.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Slot {
    /// The accepted pre-prepare with the highest view.
    pub(super) pre_prepare: Option<PrePrepare>,
    pub(super) votes: VoteTable,
    pub(super) prepared: Option<Prepared>,
    pub(super) committed: Option<Committed>,
    /// The state after executing this sequence number. Set only at checkpoints.
    pub(super) snapshot: Option<Snapshot>,
}

impl Replica {
    pub(super) fn primary_of(&self, view: u32) -> NodeId {
        NodeId((view % self.node_count + self.service.first_leader.0) % self.node_count)
    }

    pub(super) fn is_primary(&self) -> bool {
        self.is_view_active && self.primary_of(self.view) == self.id
    }

    /// The sequence number of the stable checkpoint, which is the paper's low water mark.
    pub(super) fn stable_sequence(&self) -> u32 {
        self.stable_checkpoint.proof.sequence
    }

    pub(super) fn slot_mut(&mut self, sequence: u32) -> &mut Slot {
        self.slots.entry(sequence).or_default()
    }

    /// Appends a record to the log and applies it. Messages sent afterwards wait in the outbox until the record is durable.
    pub(super) fn log_and_apply(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        self.service.outbox.append(ctx, record.clone());
        self.apply_record(record);
    }

    fn apply_record(&mut self, record: Record) {
        self.bytes_since_logged_checkpoint += self.service.value_size.wire_len(&record);
        match record {
            Record::Accepted(pre_prepare) => self.store_pre_prepare(pre_prepare),
            Record::Prepared(prepared) => {
                let sequence = prepared.pre_prepare.vote.sequence;
                self.slot_mut(sequence).prepared = Some(prepared);
            }
            Record::Committed(committed) => {
                let sequence = committed.sequence;
                self.slot_mut(sequence).committed = Some(committed);
            }
            Record::Stable(checkpoint) => {
                self.bytes_since_logged_checkpoint = 0;
                self.adopt_checkpoint(checkpoint);
            }
            Record::ViewChangeStarted(view) => (self.view, self.is_view_active) = (view, false),
            Record::ViewEntered(new_view) => {
                (self.view, self.is_view_active) = (new_view.view, true);
                self.new_view_max_sequence = highest_reproposed_sequence(&new_view.view_changes);
                new_view.pre_prepares.iter().for_each(|pre_prepare| self.store_pre_prepare(pre_prepare.clone()));
                self.new_view = Some(new_view);
            }
        }
    }

    fn store_pre_prepare(&mut self, pre_prepare: PrePrepare) {
        let sequence = pre_prepare.vote.sequence;
        if sequence > self.stable_sequence() {
            self.service.enqueue(&pre_prepare.batch);
            self.slot_mut(sequence).pre_prepare = Some(pre_prepare);
        }
    }

    fn handle_message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::PrePrepare(pre_prepare) => self.handle_pre_prepare(ctx, pre_prepare),
            Message::Vote(vote) => self.handle_vote(ctx, from, vote),
            Message::ViewChange(view_change) => self.handle_view_change(ctx, from, view_change),
            Message::NewView(new_view) => self.handle_new_view(ctx, new_view),
            Message::Status(status) => self.handle_status(ctx, from, status),
            Message::Requests(requests) => _ = self.service.verify_and_enqueue(ctx, &requests),
            Message::Retransmitted(message) => self.handle_message(ctx, from, *message),
            Message::Decisions(decisions) => self.handle_decisions(ctx, decisions),
            Message::State(checkpoint) => self.handle_state_transfer(ctx, checkpoint),
        }
    }

    /// Proposes and updates the view timer where the current state allows. Runs after each message and client request.
    fn make_progress(&mut self, ctx: &mut Ctx<'_>) {
        self.propose(ctx);
        self.update_view_timer(ctx);
    }
}

impl BftReplica for Replica {
    const NORMAL_CASE_KINDS: &'static [&'static str] = &["pre-prepare", "prepare", "commit"];

    fn service(&self) -> &RequestService<Message> {
        &self.service
    }
}

impl Actor for Replica {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = AgreementMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn new(id: NodeId, node_count: u32, options: &Options) -> Replica {
        let snapshot = Snapshot::new(Machine::new(options.object));
        let proof = CheckpointProof { sequence: 0, digest: Digest::of(&snapshot), votes: Vec::new() };
        Replica {
            id,
            node_count,
            service: RequestService::new(options.object),
            view: 0,
            is_view_active: true,
            new_view: None,
            new_view_max_sequence: 0,
            slots: ChunkMap::new(),
            stable_checkpoint: SharedContent::new(StableCheckpoint { proof, snapshot }),
            bytes_since_logged_checkpoint: 0,
            last_executed: 0,
            view_changes: ChunkMap::new(),
            view_timer_purpose: None,
            failed_view_count: 0,
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.service.start_recovery(ctx, records);
        let has_amnesia = ctx.options().has_mistake(Mistake::VoteAmnesia);
        let is_forgotten = |record: &Record| has_amnesia && matches!(record, Record::Accepted(_) | Record::Prepared(_));
        // A record that a checkpoint has freed must not bring its requests back.
        let kept = without_freed(records, |record| Replica::retention(ctx.options(), record));
        let records = kept.as_deref().unwrap_or(records);
        records.iter().filter(|record| !is_forgotten(record)).for_each(|record| self.apply_record(record.clone()));

        self.execute_committed(ctx);
        self.service.is_recovering = false;
        if self.is_view_active {
            self.resume_view(ctx);
        } else {
            self.broadcast_view_change(ctx);
        }
        self.make_progress(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        self.handle_message(ctx, from, message);
        self.make_progress(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        self.service.handle_request(ctx, operation, request);
        self.make_progress(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::View => self.start_view_change(ctx, self.view.saturating_add(1)),
            Timer::Status => self.service.handle_status_timer(ctx, Message::Status(self.status()), Message::Requests),
        }
    }

    shared_actor_methods!();

    fn summary(&self) -> StateSummary {
        let role = match (self.is_view_active, self.is_primary()) {
            (false, _) => "changing view",
            (true, false) => "backup",
            (true, true) => "primary",
        };
        let values =
            [("view", self.view.into()), ("executed", self.last_executed.into()), ("stable", self.stable_sequence().into())];
        StateSummary::new(role, values).highlighted_if(self.is_primary())
    }

    fn retention(options: &Options, record: &Record) -> Retention {
        match record {
            _ if !options.reclaim_space => Retention::Forever,
            Record::Accepted(pre_prepare) => Retention::UntilSnapshot(pre_prepare.vote.sequence.into()),
            Record::Prepared(prepared) => Retention::UntilSnapshot(prepared.pre_prepare.vote.sequence.into()),
            Record::Committed(committed) => Retention::UntilSnapshot(committed.sequence.into()),
            Record::Stable(checkpoint) => Retention::Snapshot(checkpoint.proof.sequence.into()),
            Record::ViewChangeStarted(_) | Record::ViewEntered(_) => Retention::Forever,
        }
    }
}
