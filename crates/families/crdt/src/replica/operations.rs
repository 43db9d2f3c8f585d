//! Operation-based replication by causal broadcast (Birman, Schiper and Stephenson 1991, with version vectors). Each operation is
//! delivered exactly once, after all of its causal dependencies. Replicas detect lost operations by exchanging version vectors in
//! every round, so they need no per-peer state.
//!
//! A *dot* is an operation's id: the issuing replica (its *origin*) and a sequence number. Operations are kept forever, because a
//! replica that lost its disk needs all of them.

use super::super::mistakes::Mistake;
use super::super::types::{Crdt, Dot, VersionVector};
use super::message::{Envelope, Message, Record};
use super::node::{Ctx, Replica};
use super::options::Dissemination;
use super::recording::RecordedEdit;
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkMap;
use std::rc::Rc;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct OperationBuffer {
    /// All applied operations, local and remote, kept for retransmission to peers.
    pub(super) delivered: ChunkMap<Dot, Rc<Envelope>>,
    /// Received operations that are waiting for their causal dependencies.
    pub(super) pending: ChunkMap<Dot, Rc<Envelope>>,
}

impl Replica {
    /// Buffers received operations, drops duplicates, and delivers whatever has become causally ready.
    pub(super) fn handle_operations(&mut self, ctx: &mut Ctx<'_>, envelopes: &[Rc<Envelope>]) {
        for envelope in envelopes {
            if !self.version_vector.contains(envelope.dot) {
                self.operations.pending.insert(envelope.dot, Rc::clone(envelope));
            } else if ctx.options().config.mistake == Some(Mistake::ApplyTwice) {
                self.state.apply(&ctx.options().config, envelope.dot, &envelope.operation);
                self.handle_state_change(ctx);
            }
        }
        self.make_progress(ctx);
    }

    /// Delivers all pending operations that are causally ready. Returns whether it delivered any.
    pub(super) fn deliver_pending(&mut self, ctx: &mut Ctx<'_>) -> bool {
        let mut has_delivered = false;
        // When replaying a recorded editing session, hold back the operations that the next edit's author had not seen.
        let next_edit = self.next_recorded_edit(ctx);
        while let Some(envelope) = self.next_deliverable(next_edit) {
            self.operations.pending.remove(&envelope.dot);
            self.append(ctx, Record::ReceivedOperation(Rc::clone(&envelope)));
            self.state.apply(&ctx.options().config, envelope.dot, &envelope.operation);
            self.mark_applied(ctx, envelope.dot);
            self.operations.delivered.insert(envelope.dot, envelope);
            has_delivered = true;
        }
        if has_delivered {
            self.handle_state_change(ctx);
        }
        has_delivered
    }

    /// Finds a pending operation whose causal dependencies have all been delivered. Each origin numbers its operations
    /// consecutively, so only the next operation of each origin is a candidate.
    fn next_deliverable(&self, next_edit: Option<&RecordedEdit>) -> Option<Rc<Envelope>> {
        let pending = &self.operations.pending;
        let mut cursor = pending.keys().next().copied();
        while let Some(Dot { origin, .. }) = cursor {
            let dot = origin.dot(self.version_vector.count(origin) + 1);
            if let Some(envelope) = pending.get(&dot)
                && self.version_vector.covers(&envelope.causal_past)
                && next_edit.is_none_or(|edit| edit.had_seen(dot))
            {
                return Some(Rc::clone(envelope));
            }
            // Skip to the next origin.
            cursor = pending.range(origin.dot(u32::MAX)..).next().map(|(dot, _)| *dot);
        }
        None
    }

    /// Sends a peer the operations that the peer lacks. If `wants_reply` is set and this replica lacks some of the peer's
    /// operations, also sends the local version vector, so that the peer sends those operations.
    pub(super) fn handle_version_vector(&self, ctx: &mut Ctx<'_>, from: NodeId, their_vector: &VersionVector, wants_reply: bool) {
        let delivered = &self.operations.delivered;
        let ahead = self.version_vector.ahead_of(their_vector);
        let missing = ahead.flat_map(|(origin, first, last)| delivered.range(origin.dot(first)..=origin.dot(last)));
        let missing: Vec<Rc<Envelope>> = missing.map(|(_, envelope)| Rc::clone(envelope)).collect();
        if !missing.is_empty() {
            let is_direct = ctx.options().dissemination == Dissemination::Direct;
            let is_repeat = is_direct && missing.iter().all(|envelope| envelope.dot.origin.node == ctx.node());
            ctx.repeating_if(is_repeat, |ctx| ctx.send(from, Message::Operations(Rc::new(missing))));
        }
        if wants_reply && !self.version_vector.covers(their_vector) {
            ctx.send(from, Message::VersionVector { vector: self.shared_version_vector(), wants_reply: false });
        }
    }
}
