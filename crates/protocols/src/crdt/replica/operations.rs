//! Operation-based replication by causal broadcast (Birman, Schiper and Stephenson 1991, with version vectors). Each operation is
//! delivered exactly once, after all of its causal dependencies. Replicas detect lost operations by exchanging version vectors in
//! every round, so they need no per-peer state.
//!
//! Operations are kept forever, because a replica that lost its disk needs all of them.

use super::super::mistakes::Mistake;
use super::super::types::{Crdt, Dot, VersionVector};
use super::message::{Envelope, Message, Record};
use super::node::{Ctx, Replica};
use super::recording::RecordedEdit;
use quorate_engine::NodeId;
use std::collections::BTreeMap;
use std::rc::Rc;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct OperationBuffer {
    /// All applied operations, local and remote, kept for retransmission to peers.
    pub(super) delivered: BTreeMap<Dot, Rc<Envelope>>,
    /// Received operations that are waiting for their causal dependencies.
    pub(super) pending: BTreeMap<Dot, Rc<Envelope>>,
}

impl Replica {
    /// Buffers received operations, drops duplicates, and delivers whatever has become causally ready.
    pub(super) fn handle_operations(&mut self, ctx: &mut Ctx<'_>, envelopes: &[Rc<Envelope>]) {
        for envelope in envelopes {
            if !self.version_vector.contains(envelope.dot) {
                self.operations.pending.insert(envelope.dot, Rc::clone(envelope));
            } else if ctx.options().config.mistake == Some(Mistake::ApplyTwice) {
                self.state.apply(&ctx.options().config, envelope.dot, &envelope.operation);
                self.publish_state(ctx);
            }
        }
        self.make_progress(ctx);
    }

    /// Delivers all pending operations that are causally ready. Returns whether it delivered any.
    pub(super) fn deliver_pending(&mut self, ctx: &mut Ctx<'_>) -> bool {
        let mut has_delivered = false;
        // When replaying a recorded session, hold back operations that the author had not seen at the time of the next edit.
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
            self.publish_state(ctx);
        }
        has_delivered
    }

    /// Finds a pending operation whose causal dependencies have all been delivered. Each origin (issuing replica) numbers its
    /// operations consecutively, so only the next operation of each origin is a candidate.
    fn next_deliverable(&self, next_edit: Option<&RecordedEdit>) -> Option<Rc<Envelope>> {
        let pending = &self.operations.pending;
        let mut first_of_origin = pending.keys().next().copied();
        while let Some(Dot { origin, .. }) = first_of_origin {
            let dot = origin.dot(self.version_vector.count(origin) + 1);
            if let Some(envelope) = pending.get(&dot)
                && self.version_vector.covers(&envelope.causal_past)
                && next_edit.is_none_or(|edit| edit.had_seen(dot))
            {
                return Some(Rc::clone(envelope));
            }
            // Skip to the next origin.
            first_of_origin = pending.range(origin.dot(u32::MAX)..).next().map(|(dot, _)| *dot);
        }
        None
    }

    /// Sends a peer the operations that its version vector lacks. If `wants_reply` is set and the peer has operations that we
    /// lack, also sends our version vector, so that the peer responds in the same way.
    pub(super) fn handle_version_vector(&self, ctx: &mut Ctx<'_>, from: NodeId, theirs: &VersionVector, wants_reply: bool) {
        let delivered = &self.operations.delivered;
        let missing = self.version_vector.iter().flat_map(|(origin, count)| {
            let first_missing = theirs.count(origin) + 1;
            (first_missing <= count).then(|| delivered.range(origin.dot(first_missing)..=origin.dot(count))).into_iter().flatten()
        });
        let missing: Vec<Rc<Envelope>> = missing.map(|(_, envelope)| Rc::clone(envelope)).collect();
        if !missing.is_empty() {
            ctx.send(from, Message::Operations(Rc::new(missing)));
        }
        if wants_reply && !self.version_vector.covers(theirs) {
            ctx.send(from, Message::VersionVector { vector: self.shared_vector(), wants_reply: false });
        }
    }
}
