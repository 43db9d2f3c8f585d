//! Follows each replica from outside, and finds the reason for each of its messages, records and forced writes.

use super::super::Replica;
use super::super::message::{Envelope, Fact, Message, Record, SharedState};
use super::super::options::{Dissemination, Options, Replication};
use super::answers::{Inbox, Situation};
use super::compares_digests;
use super::deltas::DeltaAudit;
use crate::data::AnyCrdt;
use crate::types::{Crdt, Dot, Request, VersionVector};
use quorate::costs::{Audit, Cost, CostEvent, CostModel, ForcedWrites, Step, at_most};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{NodeId, Wire};
use quorate_epidemic::costs::{Neighbours, RoundAudit, require, starts_handler};
use quorate_epidemic::gossip::options::{Mode, Partners};

/// A delta grows with its operation, and not with the state. It adds ids, totals and lengths, and the most for a tombstone:
/// 21 bytes for a dot of 8.
fn delta_size_max(envelope: &Envelope) -> u64 {
    3 * envelope.operation.wire_len() + 64
}

#[derive(Default)]
pub(super) struct Model {
    rounds: RoundAudit,
    neighbours: Neighbours,
    forced_writes: ForcedWrites,
    replicas: ChunkMap<NodeId, Observed>,
    restarted: ChunkSet<NodeId>,
    /// The size of each operation's delta, or its limit if that is unknown.
    delta_sizes: ChunkMap<Dot, u64>,
    handler: Handler,
}

/// What the running handler has done so far.
#[derive(Default)]
struct Handler {
    /// The number of own operations that have taken effect.
    write_count: u64,
    /// The peers to which it has pushed them.
    pushed_to: ChunkSet<NodeId>,
    has_requested_state: bool,
    /// The new part of the delta that the next acknowledgement answers.
    merged: Option<AnyCrdt>,
}

/// A replica since its last start.
#[derive(Default)]
struct Observed {
    /// Rebuilt from the log. `None` after a restart, when only the rules that need no state apply.
    state: Option<AnyCrdt>,
    /// The operations in the records since the start.
    logged: VersionVector,
    digest: u64,
    operation_count: u64,
    /// Requests that are neither logged nor refused.
    waiting_count: u64,
    has_pending_write: bool,
    /// Whether the replica's last handler may have left messages of the `inbox` for later.
    has_deferred: bool,
    inbox: Inbox,
    deltas: DeltaAudit,
}

fn groups_writes(step: &Step<'_, Replica>) -> bool {
    step.options.refinements.group_commit && step.options.recording.is_none()
}

impl Observed {
    fn start_handler(&mut self, step: &Step<'_, Replica>, event: CostEvent<'_, Replica>) {
        if !(self.has_deferred && self.has_pending_write) {
            self.inbox.drain().for_each(|(from, message)| self.deltas.note_handled(step, from, &message));
        }
        self.has_deferred = match event {
            // Without group commit, delivered operations start the next write, which defers the remaining messages again.
            CostEvent::Synced => step.options.replication == Replication::Operation && !groups_writes(step),
            _ => self.has_pending_write,
        };
    }

    /// Returns the new part of a merged state.
    fn judge_record(&mut self, step: &Step<'_, Replica>, record: &Record, audit: &mut Audit) -> Option<AnyCrdt> {
        let config = &step.options.config;
        let mut new_part = None;
        match record {
            Record::OwnOperation(_, envelope) | Record::ReceivedOperation(envelope) => {
                audit.judge(Cost::Syncs, require(!self.logged.contains(envelope.dot), "its log has that operation"));
                self.logged.extend_to(envelope.dot);
            }
            Record::MergedState(merged) => {
                let news = merged.data.minimal_delta(config, self.state.as_ref()?);
                audit.judge(
                    Cost::Syncs,
                    require(news.is_some() || !self.logged.covers(&merged.version_vector), "its log has all of that"),
                );
                self.logged.merge(&merged.version_vector);
                let news = new_part.insert(news.unwrap_or_else(|| AnyCrdt::new(step.options.kind)));
                audit.judge(Cost::Bytes, at_most(merged.data.wire_len(), news.wire_len(), "bytes for what is new to it"));
            }
            Record::Generation { .. } => {}
        }
        if let Record::OwnOperation(request, _) = record {
            self.has_pending_write = true;
            self.waiting_count = self.waiting_count.saturating_sub(u64::from(request.is_some()));
        } else {
            record.apply_to(self.state.as_mut()?, config);
        }
        new_part
    }

    /// Returns the size of the operation's delta.
    fn apply_own_operation(&mut self, options: &Options, envelope: &Envelope) -> Option<u64> {
        self.has_pending_write = false;
        let state = self.state.as_mut()?;
        let delta = state.delta(&options.config, envelope.dot, &envelope.operation);
        let size = delta.wire_len();
        if options.replication == Replication::Delta {
            self.deltas.push(None, delta);
        }
        state.apply(&options.config, envelope.dot, &envelope.operation);
        Some(size)
    }

    /// Bounds the new part of a merge by the deltas of the new operations, without trusting [`Crdt::minimal_delta`].
    fn check_news(&self, options: &Options, merged: &SharedState, delta_sizes: &ChunkMap<Dot, u64>) -> Result<(), String> {
        let ahead = merged.version_vector.ahead_of(&self.logged);
        let deltas = ahead.flat_map(|(origin, first, last)| delta_sizes.range(origin.dot(first)..=origin.dot(last)));
        let limit = AnyCrdt::new(options.kind).wire_len() + deltas.map(|(_, size)| size).sum::<u64>();
        at_most(merged.data.wire_len(), limit, "bytes for the operations that are new to it")
    }

    /// Whether a round starts its exchanges with such a message. A wrong summary would make the peer send too much.
    fn opens_exchange(&self, options: &Options, message: &Message) -> bool {
        match (options.replication, message) {
            (Replication::Operation, Message::VersionVector { vector, .. }) => vector.operation_count() == self.operation_count,
            (Replication::Delta, Message::Delta { .. }) => self.operation_count > 0,
            (Replication::State, _) if compares_digests(options) => *message == Message::Digest(self.digest),
            (Replication::State, _) if options.dissemination == Dissemination::Direct => matches!(message, Message::Push(_)),
            (Replication::State, Message::Push(_)) => options.rounds.mode == Mode::Push && self.operation_count > 0,
            (Replication::State, Message::Pull) => options.rounds.mode == Mode::Pull,
            (Replication::State, Message::PushPull(_)) => options.rounds.mode == Mode::PushPull,
            _ => false,
        }
    }
}

impl Model {
    fn judge_message(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Message, audit: &mut Audit) {
        let is_answer = if self.rounds.is_in_round() {
            self.judge_contact(step, to, message, audit);
            false
        } else {
            !self.try_push(step, to, message, audit)
        };
        if is_answer {
            self.judge_answer(step, to, message, audit);
        }
        let replica = self.replicas.entry(step.node).or_default();
        replica.deltas.judge_range(step, to, message, is_answer, audit);
        if replica.state.is_some() {
            audit.judge(Cost::Bytes, replica.deltas.check_content(step, to, message));
        }
        audit.judge(Cost::Bytes, at_most(message.wire_len(), size_max(message), "bytes"));
    }

    fn judge_contact(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Message, audit: &mut Audit) {
        let (replica, options) = (self.replicas.entry(step.node).or_default(), step.options);
        if *message == Message::StateRequest {
            let lacks_state = self.restarted.contains(&step.node) && !replica.deltas.has_state_of(to);
            audit.judge(Cost::Messages, require(lacks_state, format_args!("it cannot have lost any delta of {to}")));
            let is_first = !std::mem::replace(&mut self.handler.has_requested_state, true);
            return audit.judge(Cost::Idle, require(is_first, "it has requested a state in this round already"));
        }
        let fanout = match (options.dissemination, options.replication) {
            (Dissemination::Direct, Replication::Operation) => 1,
            (Dissemination::Direct, _) => usize::MAX,
            _ => options.rounds.fanout,
        };
        self.rounds.judge_contact(step, to, fanout, options.rounds.interval, audit);
        audit.judge(
            Cost::Messages,
            require(replica.opens_exchange(options, message), "its options and its state call for no such message"),
        );
        if options.rounds.partners == Partners::Neighbours {
            audit.judge(Cost::Messages, self.neighbours.check(step, to));
        }
    }

    /// Returns whether the message is the direct push of the writes that have just become durable, and if so, judges it.
    fn try_push(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Message, audit: &mut Audit) -> bool {
        let operation_count = match (step.options.replication, message) {
            (Replication::State, Message::Push(_)) | (Replication::Delta, Message::Delta { .. })
                if self.neighbours.check(step, to).is_ok() =>
            {
                0
            }
            (Replication::Operation, Message::Operations(envelopes)) => envelopes.len() as u64,
            _ => return false,
        };
        let Handler { write_count, pushed_to, .. } = &mut self.handler;
        let is_push =
            step.options.dissemination == Dissemination::Direct && *write_count > 0 && to != step.node && pushed_to.insert(to);
        if is_push {
            audit.judge(Cost::Bytes, at_most(operation_count, *write_count, "operations for its new writes"));
        }
        is_push
    }

    fn judge_answer(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Message, audit: &mut Audit) {
        let replica = self.replicas.entry(step.node).or_default();
        let may_have_gaps = self.restarted.contains(&step.node) || self.restarted.contains(&to);
        let situation = Situation { digest: replica.digest, may_have_gaps };
        let handled = replica.inbox.judge_answer(step.options, situation, to, message, audit);
        handled.iter().for_each(|(from, message)| replica.deltas.note_handled(step, *from, message));
        let (Message::Acknowledge { sessions, .. }, Some((_, request))) = (message, handled.last()) else { return };
        replica.deltas.note_acknowledged(to, request, *sessions);
        if let (Some(new_part), Message::Delta { delta: Some(received), .. }) = (self.handler.merged.take(), request) {
            let delta = if step.options.refinements.remove_redundancy { new_part } else { received.data.clone() };
            replica.deltas.push(Some((to, sessions.receiver)), delta);
        }
    }
}

/// The content of a message, and a fixed header.
fn size_max(message: &Message) -> u64 {
    match message {
        Message::Pull | Message::StateRequest => 1,
        Message::Digest(_) => 9,
        Message::Acknowledge { .. } => 17,
        Message::Push(state) | Message::PullReply(state) | Message::PushPull(state) | Message::PushPullReply(state) => {
            1 + state.data.wire_len()
        }
        Message::Delta { delta, .. } => 26 + delta.as_ref().map_or(0, |delta| delta.data.wire_len()),
        Message::Operations(envelopes) => 1 + envelopes.wire_len(),
        Message::VersionVector { vector, .. } => 2 + vector.wire_len(),
        Message::MerkleNodes(_, nodes) => 25 + 132 * nodes.len() as u64,
        Message::Pieces { leaves, pieces, .. } => 26 + 4 * leaves.len() as u64 + pieces.data.wire_len(),
    }
}

impl CostModel<Replica> for Model {
    fn observe(&mut self, step: &Step<'_, Replica>, event: CostEvent<'_, Replica>, audit: &mut Audit) {
        self.rounds.observe(step, event, step.options.rounds.interval, audit);
        // Even without group commit, a replica forces one write at a time.
        self.forced_writes.observe(step, event, true, audit);
        let empty = || Observed { state: Some(AnyCrdt::new(step.options.kind)), ..Observed::default() };
        let replica = self.replicas.entry(step.node).or_insert_with(empty);
        if starts_handler(event) {
            self.handler = Handler::default();
            replica.start_handler(step, event);
        }
        match event {
            CostEvent::Received(from, message) => {
                replica.inbox.push(from, message);
                replica.deltas.note_arrived(from, message);
            }
            CostEvent::Sent(to, message) => self.judge_message(step, to, message, audit),
            CostEvent::Request(_, request) if !matches!(request.data_request, Request::Read { .. }) => replica.waiting_count += 1,
            CostEvent::Appended(record) => {
                match record {
                    Record::OwnOperation(_, envelope) => _ = self.delta_sizes.insert(envelope.dot, delta_size_max(envelope)),
                    Record::MergedState(merged) if replica.state.is_some() => {
                        audit.judge(Cost::Bytes, replica.check_news(step.options, merged, &self.delta_sizes));
                    }
                    _ => {}
                }
                self.handler.merged = replica.judge_record(step, record, audit);
            }
            CostEvent::Sync => {
                audit.judge(Cost::Syncs, require(replica.has_pending_write, "no operation of its own waits for the disk"));
                if groups_writes(step) {
                    audit.judge(Cost::Syncs, at_most(replica.waiting_count, 0, "waiting writes that group commit leaves out"));
                }
            }
            CostEvent::Fact(Fact::Refused(_)) => replica.waiting_count = replica.waiting_count.saturating_sub(1),
            CostEvent::Fact(Fact::TookEffect(envelope, _)) => {
                self.handler.write_count += 1;
                if let Some(size) = replica.apply_own_operation(step.options, envelope) {
                    audit.judge(Cost::Bytes, at_most(size, delta_size_max(envelope), "bytes in the operation's delta"));
                    self.delta_sizes.insert(envelope.dot, size);
                }
            }
            CostEvent::Fact(Fact::StateChanged { operation_count, digest, .. }) => {
                replica.operation_count = *operation_count;
                replica.digest = *digest;
            }
            CostEvent::Restart => {
                *replica = Observed::default();
                self.restarted.insert(step.node);
            }
            _ => {}
        }
    }
}
