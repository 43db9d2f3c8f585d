//! Tracks the client operations that a node has received. The table deduplicates repeated requests and decides whether to retry
//! an aborted transaction.

use crate::commit::{AbortReason, CommitActor, Committed, Fact, Reads, RetryOptions, Transaction, Tx};
use quorate::prelude::*;
use quorate_engine::NodeSet;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ClientTable {
    open_operations: BTreeMap<OpId, OpenOperation>,
    /// Responses to committed operations, cached for repeated requests.
    cached_responses: BTreeMap<OpId, Committed>,
    attempt_numbers: UniqueNumbers,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct OpenOperation {
    transaction: Transaction,
    /// Number of retries after conflicts so far.
    retries: u32,
    latest_attempt: Option<Tx>,
}

impl ClientTable {
    /// Returns whether this node sees the operation for the first time. Resends the cached response if there is one.
    pub fn is_new<A: CommitActor>(&self, ctx: &mut Context<'_, A>, operation: OpId) -> bool {
        if let Some(response) = self.cached_responses.get(&operation) {
            ctx.reply(operation, response.clone());
            return false;
        }
        !self.open_operations.contains_key(&operation)
    }

    /// Registers an operation whose client waits for an answer.
    pub fn add(&mut self, operation: OpId, transaction: Transaction) {
        self.open_operations.insert(operation, OpenOperation { transaction, retries: 0, latest_attempt: None });
    }

    /// Returns the requested transaction, or `None` if the operation is no longer open.
    pub fn transaction(&self, operation: OpId) -> Option<&Transaction> {
        self.open_operations.get(&operation).map(|open_operation| &open_operation.transaction)
    }

    /// Starts a new attempt at an operation and returns its unique id. `voters` are the participants that must vote.
    pub fn begin<A: CommitActor>(&mut self, ctx: &mut Context<'_, A>, operation: OpId, voters: &[NodeId]) -> Tx {
        let tx = Tx { operation, origin: ctx.node(), attempt: self.attempt_numbers.next(ctx) };
        if let Some(open_operation) = self.open_operations.get_mut(&operation) {
            open_operation.latest_attempt = Some(tx);
        }
        ctx.fact(Fact::Began { tx, participants: NodeSet::from_ranges(voters.iter().map(|node| (node.0, node.0 + 1))) });
        tx
    }

    /// Answers the client with the values that all participants have read.
    pub fn reply<A: CommitActor>(&mut self, ctx: &mut Context<'_, A>, operation: OpId, reads: &Reads) {
        if let Some(open_operation) = self.open_operations.remove(&operation) {
            let participant_count = A::common(ctx.options()).participant_count;
            // A crash may lose the read results while the decision survives. The client then gets no response.
            if let Some(response) = open_operation.transaction.merge_reads(participant_count, reads).map(Committed) {
                self.cached_responses.insert(operation, response.clone());
                ctx.reply(operation, response);
            }
        }
    }

    fn refuse<A: CommitActor>(&mut self, ctx: &mut Context<'_, A>, operation: OpId) {
        if self.open_operations.remove(&operation).is_some() {
            ctx.refuse(operation);
        }
    }

    /// Refuses the operation of the aborted `tx`. Ignores a duplicate abort that arrives after a newer attempt has started.
    pub fn refuse_aborted<A: CommitActor>(&mut self, ctx: &mut Context<'_, A>, tx: Tx) {
        if self.open_operations.get(&tx.operation).is_some_and(|open_operation| open_operation.latest_attempt == Some(tx)) {
            self.refuse(ctx, tx.operation);
        }
    }

    /// Handles an abort, and returns the delay before the retry if there is to be one. Only conflicts are retried, and at most
    /// `options.retries` times.
    pub fn handle_abort<A: CommitActor>(
        &mut self,
        ctx: &mut Context<'_, A>,
        options: &RetryOptions,
        operation: OpId,
        abort_reason: Option<AbortReason>,
    ) -> Option<Nanos> {
        let open_operation = self.open_operations.get_mut(&operation)?;
        match abort_reason {
            // Another transaction is executing the same operation and will answer the client.
            Some(AbortReason::Known) => _ = self.open_operations.remove(&operation),
            Some(AbortReason::Conflict) if open_operation.retries < options.retries => {
                let wait = options.backoff_after(options.backoff, open_operation.retries);
                open_operation.retries += 1;
                // Add jitter (50% to 100% of the back-off), so that the same transactions do not collide again.
                return Some(wait / 2 + wait / 16 * ctx.choose(9));
            }
            _ => self.refuse(ctx, operation),
        }
        None
    }
}
