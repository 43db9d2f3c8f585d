//! Delta-state replication with acknowledgements (Almeida, Shoker and Baquero 2018, algorithm 2). By default, it has both
//! optimisations of Enes, Almeida, Baquero and Leitão 2019: a replica never sends a delta back to the neighbour that it came from,
//! and forwards only the part of a delta that changed the local state.
//!
//! The 2018 paper keeps the state and the sequence numbers on stable storage. Here a crash can lose records that were not synced,
//! so sequence numbers are valid only within a *session*, which lasts from one start of the replica to its next crash. After a
//! restart, a replica requests the full state of each neighbour, until a delta arrives that is addressed to the new session.

use super::super::mistakes::Mistake;
use super::super::types::Crdt;
use super::message::{Message, Sessions, SharedState, VersionedState};
use super::node::{Ctx, Replica};
use super::options::Options;
use quorate::retransmission::Resends;
use quorate::sorted_map::SortedMap;
use quorate_engine::{NodeId, SharedContent};
use std::collections::VecDeque;

/// `(node, session number)`.
type NodeSession = (NodeId, u32);

/// The most deltas that one [`Entry::block`] joins.
const BLOCK_LENGTH_MAX: u64 = 32;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Entry {
    source: NodeSession,
    delta: SharedState,
    /// The join of the last [`block_length`] deltas up to this one, unless some had left the buffer. As in a Fenwick tree, a message
    /// to a neighbour that is far behind then joins a few blocks, and not every delta again.
    block: Option<SharedState>,
}

fn block_length(sequence_number: u64) -> u64 {
    (1 << sequence_number.trailing_zeros()).min(BLOCK_LENGTH_MAX)
}

/// A replica's recent deltas, and how far it has synchronised with each neighbour. All of this is lost in a crash.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct DeltaBuffer {
    /// The current session, in which the sequence numbers of this replica are valid.
    pub(super) session: u32,
    /// The paper's `c`: the sequence number of the latest delta.
    last_sequence_number: u64,
    /// The paper's `D`: recent deltas, oldest first.
    entries: VecDeque<Entry>,
    /// The paper's `A`. For each neighbour: `(its session, highest of our sequence numbers that it has acknowledged)`.
    acknowledged: SortedMap<NodeId, (u32, u64)>,
    /// For each neighbour: `(its session, highest of its sequence numbers that we have received without a gap)`.
    received: SortedMap<NodeId, (u32, u64)>,
    /// Neighbours that may have more than they have sent to this session. A neighbour does not resend acknowledged deltas, even if
    /// this replica lost them in the crash.
    awaiting_full_state: Vec<NodeId>,
    /// `None` until the first delta leaves.
    sent: Option<Box<Sent>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Sent {
    /// For each neighbour, the highest sequence number sent. A message that has no higher one is a repeat.
    up_to: SortedMap<NodeId, u64>,
    resends: Resends<u64>,
}

impl DeltaBuffer {
    /// Creates the buffer for a new session. After a restart, marks every neighbour as `awaiting_full_state`.
    pub(super) fn start_session(ctx: &Ctx<'_>) -> DeltaBuffer {
        let awaiting_full_state = if ctx.restarts() > 0 { ctx.neighbours().iter().collect() } else { Vec::new() };
        // The state recovered from disk counts as sequence number 1.
        DeltaBuffer { session: ctx.restarts(), last_sequence_number: 1, awaiting_full_state, ..DeltaBuffer::default() }
    }

    /// Buffers a delta under the next sequence number, and evicts the oldest delta if the buffer is full.
    pub(super) fn push(&mut self, options: &Options, source: NodeSession, delta: SharedState) {
        self.last_sequence_number += 1;
        self.entries.push_back(Entry { source, delta, block: None });
        let block_start = self.last_sequence_number - block_length(self.last_sequence_number);
        if block_start >= self.highest_discarded() {
            let block = self.deltas_since(options, block_start, None);
            self.entries.back_mut().expect("the entry was just added").block = block;
        }
        if self.entries.len() > options.delta_buffer_capacity {
            self.entries.pop_front();
        }
    }

    /// The highest sequence number that is no longer in the buffer.
    pub(super) fn buffered_count(&self) -> usize {
        self.entries.len()
    }

    fn highest_discarded(&self) -> u64 {
        self.last_sequence_number - self.entries.len() as u64
    }

    /// Joins the buffered deltas after sequence number `acknowledged_up_to` into one delta, leaving out the deltas that came from
    /// `omitted`. Returns `None` if no delta remains.
    fn deltas_since(&self, options: &Options, acknowledged_up_to: u64, omitted: Option<NodeSession>) -> Option<SharedState> {
        let index_after = |sequence_number: u64| (sequence_number - self.highest_discarded()) as usize;
        let is_omitted = |entry: &Entry| Some(entry.source) == omitted;
        let (mut parts, mut last) = (Vec::new(), self.last_sequence_number);
        while last > acknowledged_up_to {
            let (entry, start) = (&self.entries[index_after(last) - 1], last - block_length(last));
            let fits = start >= acknowledged_up_to && !self.entries.range(index_after(start)..index_after(last)).any(is_omitted);
            let block = entry.block.as_ref().filter(|_| fits);
            parts.extend(block.or((!is_omitted(entry)).then_some(&entry.delta)));
            last = if block.is_some() { start } else { last - 1 };
        }
        let mut missing = parts.into_iter().rev();
        let first_delta = missing.next()?;
        // If only one delta remains, return it without a copy.
        let Some(second_delta) = missing.next() else { return Some(first_delta.clone()) };
        let mut merged = VersionedState::clone(first_delta);
        for delta in std::iter::once(second_delta).chain(missing) {
            merged.data.merge(&options.config, &delta.data);
            merged.version_vector.merge(&delta.version_vector);
        }
        Some(SharedContent::new(merged))
    }

    fn discard_acknowledged(&mut self, ctx: &Ctx<'_>) {
        // A neighbour without an entry in `acknowledged` has acknowledged nothing, so no delta can be removed.
        let neighbours = ctx.neighbours();
        if self.acknowledged.len() < neighbours.len() as usize {
            return;
        }
        let acknowledged_by_all = neighbours.iter().map(|peer| self.acknowledged.get_or_default(peer).1).min().unwrap_or(0);
        while self.highest_discarded() < acknowledged_by_all && self.entries.pop_front().is_some() {}
    }
}

impl Replica {
    /// Sends a neighbour all deltas that the neighbour has not acknowledged, joined into one message.
    pub(super) fn send_delta(&mut self, ctx: &mut Ctx<'_>, to: NodeId) {
        let (_, acknowledged) = self.deltas.acknowledged.get_or_default(to);
        let (up_to, interval) = (self.deltas.last_sequence_number, ctx.options().rounds.interval);
        if (acknowledged >= up_to && ctx.options().config.mistake != Some(Mistake::IgnoresAcks)) || self.version_vector.is_empty()
        {
            return;
        }
        let sent = self.deltas.sent.get_or_insert_default();
        let is_repeat = sent.up_to.get_or_default(to) == up_to;
        if !is_repeat || sent.resends.try_resend(ctx, to, up_to, interval) {
            ctx.repeating_if(is_repeat, |ctx| self.send_unacknowledged(ctx, to));
        }
    }

    /// Like [`Replica::send_delta`], but at once, and even if the delta is empty.
    fn send_unacknowledged(&mut self, ctx: &mut Ctx<'_>, to: NodeId) {
        let options = ctx.options();
        let (their_session, acknowledged) = self.deltas.acknowledged.get_or_default(to);
        let sessions = Sessions { sender: self.deltas.session, receiver: their_session };
        let up_to = self.deltas.last_sequence_number;
        // Fall back to the full state if the neighbour has acknowledged nothing, or needs deltas that were evicted.
        let needs_state = acknowledged == 0 || acknowledged < self.deltas.highest_discarded();
        let (after, delta) = if needs_state || ctx.options().config.mistake == Some(Mistake::StateForDelta) {
            (0, Some(self.snapshot()))
        } else {
            let omitted = ctx.options().refinements.avoid_back_propagation.then_some((to, their_session));
            (acknowledged, self.deltas.deltas_since(options, acknowledged, omitted))
        };
        ctx.send(to, Message::Delta { sessions, after, up_to, delta });
        let sent = self.deltas.sent.get_or_insert_default();
        sent.up_to.insert(to, up_to);
        sent.resends.sent(ctx, to, up_to, options.rounds.interval);
    }

    /// Called once per round. Requests the full state from one neighbour whose state has not arrived since the restart.
    pub(super) fn request_missing_state(&mut self, ctx: &mut Ctx<'_>) {
        let awaiting_full_state = &mut self.deltas.awaiting_full_state;
        if !awaiting_full_state.is_empty() {
            // Rotate through the neighbours, so that an unreachable neighbour does not block the others.
            awaiting_full_state.rotate_left(1);
            ctx.send(awaiting_full_state[0], Message::StateRequest);
        }
    }

    /// Sends the full state to a neighbour that has restarted, and may therefore have lost deltas that it had acknowledged.
    pub(super) fn handle_state_request(&mut self, ctx: &mut Ctx<'_>, from: NodeId) {
        let (their_session, _) = self.deltas.acknowledged.get_or_default(from);
        self.deltas.acknowledged.insert(from, (their_session, 0));
        if !self.version_vector.is_empty() {
            self.send_unacknowledged(ctx, from);
        }
    }

    /// The paper's "on receive". Merges a delta that covers the peer's sequence numbers `after + 1..=up_to`, unless earlier
    /// deltas are missing, and acknowledges what has been received. If `after` is 0, the delta is the peer's full state.
    pub(super) fn handle_delta(
        &mut self,
        ctx: &mut Ctx<'_>,
        peer: NodeId,
        sessions: Sessions,
        after: u64,
        up_to: u64,
        delta: Option<SharedState>,
    ) {
        let Sessions { sender: their_session, receiver: addressed_session } = sessions;
        if their_session < self.deltas.received.get_or_default(peer).0 && ctx.options().refinements.tolerate_reordering {
            return; // The peer ignores falling acknowledgements, so an earlier session must not displace its entry in `received`.
        }
        let reply_sessions = Sessions { sender: self.deltas.session, receiver: their_session };
        let last_received = self.deltas.received.get(peer).filter(|(session, _)| *session == their_session);
        let received_up_to = last_received.map_or(0, |(_, up_to)| *up_to);
        // If the message is for an earlier session, the peer may have omitted our own deltas, which we may have lost in the
        // crash. Treat that as a gap too.
        let has_gap = after > received_up_to || (after > 0 && addressed_session != self.deltas.session);
        if has_gap && ctx.options().config.mistake != Some(Mistake::DeltaGap) {
            let up_to = if addressed_session == self.deltas.session { received_up_to } else { 0 };
            return ctx.send(peer, Message::Acknowledge { sessions: reply_sessions, up_to });
        }
        // A full state for an earlier session may be older than what that session has acknowledged.
        if addressed_session == self.deltas.session {
            self.deltas.awaiting_full_state.retain(|neighbour| *neighbour != peer);
        }
        self.deltas.received.insert(peer, (their_session, received_up_to.max(up_to)));
        if let Some(received) = delta
            && let Some(new_part) = self.merge_received(ctx, peer, &received)
        {
            let forwarded = if ctx.options().refinements.remove_redundancy { new_part } else { received };
            self.deltas.push(ctx.options(), (peer, their_session), forwarded);
        }
        ctx.send(peer, Message::Acknowledge { sessions: reply_sessions, up_to: received_up_to.max(up_to) });
    }

    /// Records that a neighbour has our deltas up to sequence number `up_to`. Ignores acknowledgements for our earlier sessions.
    pub(super) fn handle_acknowledge(&mut self, ctx: &mut Ctx<'_>, from: NodeId, sessions: Sessions, up_to: u64) {
        if sessions.receiver == self.deltas.session && up_to <= self.deltas.last_sequence_number {
            if let Some(sent) = &mut self.deltas.sent {
                sent.resends.answered_upto(ctx, from, up_to);
            }
            let (known_session, known_up_to) = self.deltas.acknowledged.get_or_default(from);
            if (sessions.sender, up_to) < (known_session, known_up_to) && ctx.options().refinements.tolerate_reordering {
                return; // A later acknowledgement has overtaken this one.
            }
            self.deltas.acknowledged.insert(from, (sessions.sender, up_to));
            self.deltas.discard_acknowledged(ctx);
            // The neighbour has restarted, and asks for the full state until a delta is addressed to its new session.
            if sessions.sender > known_session {
                self.send_unacknowledged(ctx, from);
            }
        }
    }
}
