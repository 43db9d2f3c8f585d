//! Holds back outgoing messages and responses until the node's log is durable.

use crate::blocks::journal::{Journal, SyncQueue};
use quorate_engine::{Actor, Context, NodeId, OpId};

/// A node's log, plus the messages and responses that are waiting for it to become durable. Holding them back ensures that no
/// other node learns of a record that a crash could still lose.
///
/// The outbox uses group commit: at most one forced write is in flight, and it covers all records appended before it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Outbox<M, R> {
    journal: Journal,
    waiting: SyncQueue<Outgoing<M, R>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Outgoing<M, R> {
    Message(NodeId, M),
    Repeat(NodeId, M),
    Response(OpId, R),
}

impl<M, R> Default for Outbox<M, R> {
    fn default() -> Outbox<M, R> {
        Outbox::recovered::<()>(&[])
    }
}

impl<M, R> Outbox<M, R> {
    /// Creates the outbox at startup from the records passed to [`Actor::recover`].
    pub fn recovered<T>(records: &[T]) -> Outbox<M, R> {
        Outbox { journal: Journal::recovered(records.len()), waiting: SyncQueue::default() }
    }

    /// Appends a record and forces it to disk with group commit.
    pub fn append<A: Actor<Message = M, Response = R>>(&mut self, ctx: &mut Context<'_, A>, record: A::Record) {
        self.journal.append(ctx, record);
        self.journal.sync_if_idle(ctx);
    }

    /// Sends a message as soon as all records appended so far are durable.
    pub fn send<A: Actor<Message = M, Response = R>>(&mut self, ctx: &mut Context<'_, A>, to: NodeId, message: M) {
        let outgoing = if ctx.is_repeating() { Outgoing::Repeat(to, message) } else { Outgoing::Message(to, message) };
        self.send_when_durable(ctx, outgoing);
    }

    /// Responds to an operation as soon as all records appended so far are durable.
    pub fn reply<A: Actor<Message = M, Response = R>>(&mut self, ctx: &mut Context<'_, A>, operation: OpId, response: R) {
        self.send_when_durable(ctx, Outgoing::Response(operation, response));
    }

    /// Marks the first `upto` records as durable and sends whatever was waiting for them. Call this from [`Actor::synced`].
    pub fn synced<A: Actor<Message = M, Response = R>>(&mut self, ctx: &mut Context<'_, A>, upto: u64) {
        self.journal.synced(upto);
        self.journal.sync_if_idle(ctx);
        while let Some(outgoing) = self.waiting.pop_durable(&self.journal) {
            outgoing.send(ctx);
        }
    }

    fn send_when_durable<A: Actor<Message = M, Response = R>>(&mut self, ctx: &mut Context<'_, A>, outgoing: Outgoing<M, R>) {
        if self.journal.is_durable() { outgoing.send(ctx) } else { self.waiting.push(&self.journal, outgoing) }
    }
}

impl<M, R> Outgoing<M, R> {
    fn send<A: Actor<Message = M, Response = R>>(self, ctx: &mut Context<'_, A>) {
        match self {
            Outgoing::Message(to, message) => ctx.send(to, message),
            Outgoing::Repeat(to, message) => ctx.resend(to, message),
            Outgoing::Response(operation, response) => ctx.reply(operation, response),
        }
    }
}
