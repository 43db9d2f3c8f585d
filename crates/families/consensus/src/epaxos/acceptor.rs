//! Answers the requests of coordinators and recoveries. A repeated request gets an answer again, without another record.
//!
//! An outdated ballot gets no refusal. The acceptor has promised a higher one, and recovers the instance itself if that one stalls.

use super::message::{Change, FIRST_BALLOT, Id, Message, Value};
use super::replica::{Ctx, Replica};
use crate::ballot::{Ballot, Proposal};
use quorate::prelude::NodeId;

impl Replica {
    pub(super) fn handle_pre_accept(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, value: Value) {
        if !self.admits(ctx, from, id, FIRST_BALLOT) {
            return;
        }
        if !self.instances.open.contains_key(&id) {
            let mut deps = value.deps.clone();
            // The coordinator has listed its earlier commands, and its later ones depend on this one.
            for (origin, number) in self.instances.index.latest_conflicts(&value).iter() {
                if origin != id.origin {
                    deps.raise(origin, number);
                }
            }
            self.store(ctx, id, Change::PreAccepted(value, deps));
        }
        if let Some(deps) = self.instances.open[&id].pre_accepted.clone() {
            self.answer_when_durable(from, Message::PreAcceptOk { id, deps });
        }
    }

    pub(super) fn handle_accept(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, ballot: Ballot, value: Value) {
        if !self.admits(ctx, from, id, ballot) {
            return;
        }
        let accepted = self.instances.open.get(&id).and_then(|open| open.accepted.as_ref());
        if accepted.is_none_or(|accepted| accepted.ballot < ballot) {
            self.store(ctx, id, Change::Accepted(Proposal { ballot, value }));
        }
        self.answer_when_durable(from, Message::AcceptOk { id, ballot });
    }

    pub(super) fn handle_recover(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, ballot: Ballot) {
        if !self.admits(ctx, from, id, ballot) {
            return;
        }
        if self.instances.promised(id) < ballot {
            self.store(ctx, id, Change::Promised(ballot));
        }
        if let Some(open) = self.instances.open.get(&id) {
            let vote = open.vote();
            self.answer_when_durable(from, Message::RecoverOk { id, ballot, vote });
        }
    }

    /// The acceptor stores the command, so that a rival which is not in the answer will meet it here.
    pub(super) fn handle_validate(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, ballot: Ballot, value: Value) {
        if !self.admits(ctx, from, id, ballot) {
            return;
        }
        let rivals = self.instances.rivals(id, &value);
        if self.instances.open.get(&id).is_none_or(|open| open.initial.is_none()) {
            self.store(ctx, id, Change::Validated(value));
        }
        self.answer_when_durable(from, Message::ValidateOk { id, ballot, rivals });
    }

    /// Whether the acceptor takes part in this ballot. If the instance is committed, it sends the value instead.
    fn admits(&self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, ballot: Ballot) -> bool {
        if let Some(value) = self.instances.committed.get(&id) {
            ctx.send(from, Message::Commit { id, value: value.clone() });
            return false;
        }
        ballot >= self.instances.promised(id)
    }
}
