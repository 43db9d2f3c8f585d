//! The resource manager of all commit protocols (Gray and Lamport, "Consensus on transaction commit", 2006, §2): a participant's
//! store and the outcomes of its transactions. A client operation may take several transactions, of which at most one commits.

use crate::commit::{AbortReason, CommitActor, CommonOptions, Fact, LockOutcome, LockPolicy, Part, Store, TxId, Value};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ResourceManager {
    pub store: Store,
    /// The outcome of each finished transaction: `true` for commit.
    pub outcomes: BTreeMap<TxId, bool>,
    /// The transaction that is executing or has committed each operation. Prevents an operation from taking effect twice.
    claimed_operations: BTreeMap<OpId, TxId>,
}

impl ResourceManager {
    pub fn new(common: &CommonOptions, policy: impl Into<LockPolicy>) -> ResourceManager {
        let store = Store::new(common.object, common.balance.cast_signed(), policy.into());
        ResourceManager { store, ..ResourceManager::default() }
    }

    /// Requests the locks for a transaction's local parts. Refuses if another transaction has claimed the same operation.
    pub fn request_locks(&mut self, tx: TxId, parts: &[Part]) -> LockOutcome {
        if let Some(earlier) = self.claimed_operations.get(&tx.operation) {
            // A retry means that the earlier attempt was aborted and this node has not heard yet, so report a retryable conflict.
            let abort_reason = if tx.is_retry_of(*earlier) { AbortReason::Conflict } else { AbortReason::DuplicateOperation };
            return LockOutcome::Refused(abort_reason);
        }
        self.claimed_operations.insert(tx.operation, tx);
        self.store.request_locks(tx, parts)
    }

    /// Executes the reads in `parts`. Fails on an overdraft, or if `expected` is not empty and differs (optimistic validation).
    pub fn read_values(&self, parts: &[Part], expected: &[Value]) -> Result<Vec<Value>, AbortReason> {
        match self.store.evaluate(parts) {
            None => Err(AbortReason::InsufficientFunds),
            Some(values) if !expected.is_empty() && expected != values => Err(AbortReason::Conflict),
            Some(values) => Ok(values),
        }
    }

    /// Replays a `Prepared` record after a restart. [`ResourceManager::reacquire_locks`] reacquires the locks afterwards.
    pub fn restore_prepared(&mut self, tx: TxId) {
        self.claimed_operations.insert(tx.operation, tx);
    }

    /// Reports the outcomes that the node has recovered from its log.
    pub fn report_recovered<A: CommitActor>(&self, ctx: &mut Context<'_, A>) {
        self.outcomes.iter().for_each(|(&tx, &commit)| ctx.fact(Fact::Recovered { tx, commit }));
    }

    /// Reacquires the locks that a transaction held before a restart, and returns its read results.
    pub fn reacquire_locks(&mut self, tx: TxId, parts: &[Part]) -> Vec<Value> {
        let values = self.store.evaluate(parts).unwrap_or_default();
        self.store.take_locks(tx, parts);
        values
    }

    /// Records an outcome. A commit applies the parts; an abort frees the operation for a retry.
    pub fn record_outcome(&mut self, tx: TxId, parts: &[Part], commit: bool) {
        self.outcomes.insert(tx, commit);
        if commit {
            self.store.apply(parts);
        }
        self.allow_retry(tx);
    }

    /// Frees the operation of `tx` for a retry, unless `tx` has committed here.
    pub fn allow_retry(&mut self, tx: TxId) {
        if self.claimed_operations.get(&tx.operation) == Some(&tx) && self.outcomes.get(&tx) != Some(&true) {
            self.claimed_operations.remove(&tx.operation);
        }
    }
}
