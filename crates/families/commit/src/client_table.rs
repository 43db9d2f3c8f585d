//! Tracks the client operations that a node has received. The table deduplicates repeated requests and decides whether to retry
//! an aborted transaction. Each attempt to execute an operation is a separate transaction with its own [`TxId`].

use crate::{AbortReason, CommitActor, Committed, Decision, Fact, Reads, RetryOptions, TimerId, TimerQueue, Transaction, TxId};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ClientTable {
    pending_operations: ChunkMap<OpId, PendingOperation>,
    /// Responses to committed operations, cached for repeated requests.
    /// A peer's decision lacks the values read, and so does one that has survived a crash. They may follow, or never come.
    commits_without_reads: ChunkMap<OpId, Transaction>,
    cached_responses: ChunkMap<OpId, Committed>,
    attempt_ids: IdGenerator,
    retry_options: RetryOptions,
}

/// An operation whose client is waiting for a response.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingOperation {
    transaction: Transaction,
    /// How often the operation has been retried after a conflict or a timeout.
    retry_count: u32,
    latest_attempt: Option<TxId>,
}

impl ClientTable {
    pub(crate) fn pending_count(&self) -> usize {
        self.pending_operations.len()
    }

    pub fn new(retry_options: RetryOptions) -> ClientTable {
        ClientTable { retry_options, ..ClientTable::default() }
    }

    /// Returns whether the operation is already pending or committed on this node. If committed, resends the response.
    pub fn handle_duplicate<A: CommitActor>(&self, ctx: &mut Context<'_, A>, operation: OpId) -> bool {
        if let Some(response) = self.cached_responses.get(&operation) {
            ctx.reply(operation, response.clone());
            return true;
        }
        self.pending_operations.contains_key(&operation)
    }

    pub fn add(&mut self, operation: OpId, transaction: Transaction) {
        self.pending_operations.insert(operation, PendingOperation { transaction, retry_count: 0, latest_attempt: None });
    }

    /// Returns the requested transaction, or `None` if the operation is no longer pending.
    pub fn transaction(&self, operation: OpId) -> Option<&Transaction> {
        self.pending_operations.get(&operation).map(|pending| &pending.transaction)
    }

    /// Starts a new attempt at an operation, and returns the new transaction's id. `voters` are the participants that must vote.
    pub fn begin<A: CommitActor>(&mut self, ctx: &mut Context<'_, A>, operation: OpId, voters: &[NodeId]) -> TxId {
        let tx = TxId { operation, origin: ctx.node(), attempt: self.attempt_ids.next(ctx) };
        if let Some(pending) = self.pending_operations.get_mut(&operation) {
            pending.latest_attempt = Some(tx);
        }
        ctx.fact(Fact::Began { tx, participants: NodeSet::from_ranges(voters.iter().map(|node| (node.0, node.0 + 1))) });
        tx
    }

    /// Sends the client the combined read results of its committed transaction.
    pub fn reply<A: CommitActor>(&mut self, ctx: &mut Context<'_, A>, operation: OpId, reads: &Reads) {
        let pending = self.pending_operations.remove(&operation).map(|pending| pending.transaction);
        let Some(transaction) = self.commits_without_reads.remove(&operation).or(pending) else { return };
        let Some(values) = transaction.merge_reads(A::common(ctx.options()).participant_count, reads) else {
            self.commits_without_reads.insert(operation, transaction);
            return;
        };
        self.cached_responses.insert(operation, Committed(values.clone()));
        ctx.reply(operation, Committed(values));
    }

    /// Tells the client that `tx` was aborted. Does nothing if a newer attempt at the operation has started.
    pub fn reply_aborted<A: CommitActor>(&mut self, ctx: &mut Context<'_, A>, tx: TxId) {
        if self.pending_operations.get(&tx.operation).is_some_and(|pending| pending.latest_attempt == Some(tx)) {
            self.pending_operations.remove(&tx.operation);
            ctx.refuse(tx.operation);
        }
    }

    /// Answers the client of a decided transaction, or schedules a retry. Only conflicts and timeouts are retried.
    pub fn finish<A: CommitActor>(
        &mut self,
        ctx: &mut Context<'_, A>,
        timers: &mut TimerQueue,
        tx: TxId,
        decision: Decision,
        reads: &Reads,
    ) {
        let Some(pending) = self.pending_operations.get_mut(&tx.operation) else { return };
        match decision {
            Decision::Commit => self.reply(ctx, tx.operation, reads),
            // Another transaction is executing the same operation and will answer the client.
            Decision::Abort(Some(AbortReason::DuplicateOperation)) => _ = self.pending_operations.remove(&tx.operation),
            Decision::RETRYABLE_ABORT if pending.retry_count < self.retry_options.max_retries => {
                let backoff = self.retry_options.backoff_delay(self.retry_options.initial_backoff, pending.retry_count);
                pending.retry_count += 1;
                // Wait a random 8/16 to 16/16 of the back-off, so that the same transactions do not collide again.
                let delay = backoff / 2 + backoff / 16 * ctx.choose(9);
                timers.set(ctx, TimerId::Retry(tx.operation), delay);
            }
            Decision::Abort(reason) => {
                if reason == Some(AbortReason::InsufficientFunds) {
                    ctx.note_declined_update();
                }
                self.pending_operations.remove(&tx.operation);
                ctx.refuse(tx.operation);
            }
        }
    }
}
