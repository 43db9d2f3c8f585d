//! The trait that the actors of all commit protocols implement. It provides write-ahead logging: an actor defers a task, such as
//! sending a vote, until the log records that the task depends on are durable.

use crate::{Access, CommitMonitor, Committed, CommonOptions, Fact, Store, Timer, Transaction, TxId};
use quorate::journal::{Journal, SyncQueue};
use quorate_engine::{Actor, Context, NodeId, StateSummary};

/// Summarises a node for traces. `role` is empty unless the node is in doubt: it has voted yes and awaits the decision.
/// `undecided_count` counts its undecided transactions as a participant, and `extra` is a protocol-specific (label, count).
pub(super) fn summarize(role: &'static str, undecided_count: usize, extra: (&'static str, usize)) -> StateSummary {
    let values = [("locked", undecided_count as u64), (extra.0, extra.1 as u64)];
    StateSummary::new(role, values).highlighted_if(!role.is_empty())
}

/// Like [`CommitActor::send_or_handle`], for a message that counts as a retry.
pub(super) fn resend_or_handle<A: CommitActor>(actor: &mut A, ctx: &mut Context<'_, A>, to: NodeId, message: A::Message) {
    if to == ctx.node() { actor.message(ctx, to, message) } else { ctx.resend(to, message) }
}

pub trait CommitActor:
    Actor<Timer = Timer, Fact = Fact, Request = Transaction, Response = Committed, Monitor = CommitMonitor>
{
    /// An action that must wait until the log is durable.
    type Task;

    fn common(options: &Self::Options) -> &CommonOptions;

    /// Whether all records appended during a forced write (`fsync`) are batched into the next forced write.
    fn uses_group_commit(options: &Self::Options) -> bool;

    fn journal_and_tasks(&mut self) -> (&mut Journal, &mut SyncQueue<Self::Task>);

    /// Runs a task whose records have become durable.
    fn run_task(&mut self, ctx: &mut Context<'_, Self>, task: Self::Task);

    fn store(&self) -> &Store;

    /// Lists the transactions that are undecided on this participant, as (id, local accesses, name of the current stage).
    fn undecided_transactions(&self) -> impl Iterator<Item = (TxId, &[Access], &'static str)>;

    /// Runs `task` as soon as every record appended so far is durable.
    fn when_durable(&mut self, ctx: &mut Context<'_, Self>, task: Self::Task) {
        let (journal, tasks) = self.journal_and_tasks();
        if journal.is_durable() {
            return self.run_task(ctx, task);
        }
        tasks.push(journal, task);
        journal.request_sync(ctx, Self::uses_group_commit(ctx.options()));
    }

    /// Called when the first `upto` records are durable. Runs the waiting tasks, and forces the log again if any task remains.
    fn handle_synced(&mut self, ctx: &mut Context<'_, Self>, upto: u64) {
        self.journal_and_tasks().0.synced(upto);
        loop {
            let (journal, tasks) = self.journal_and_tasks();
            let Some(task) = tasks.pop_durable(journal) else { break };
            self.run_task(ctx, task);
        }
        let (journal, tasks) = self.journal_and_tasks();
        if !tasks.is_empty() {
            journal.sync_if_idle(ctx);
        }
    }

    /// Sends a message. If `to` is this node, the message bypasses the network and is handled before the call returns.
    fn send_or_handle(&mut self, ctx: &mut Context<'_, Self>, to: NodeId, message: Self::Message) {
        if to == ctx.node() { self.message(ctx, to, message) } else { ctx.send(to, message) }
    }
}
