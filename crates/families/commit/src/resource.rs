//! The resource manager of all commit protocols (Gray and Lamport, "Consensus on transaction commit", 2006, §2): a participant's
//! store and the outcomes of its transactions. A client operation may take several transactions, of which at most one commits.

use crate::{AbortReason, Access, CommitActor, CommonOptions, Fact, LockOutcome, LockPolicy, Store, TxId, Value};
use quorate::prelude::*;
use quorate_engine::collections::Entry;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ResourceManager {
    pub store: Store,
    /// The outcome of each finished transaction: `true` for commit.
    pub outcomes: BTreeMap<TxId, bool>,
    /// Maps each operation to the transaction that is executing or has committed it, so that no operation takes effect twice.
    claimed_operations: ChunkMap<OpId, TxId>,
}

impl ResourceManager {
    pub fn new(common: &CommonOptions, policy: impl Into<LockPolicy>) -> ResourceManager {
        let store = Store::new(common.object, common.initial_balance.cast_signed(), policy.into());
        ResourceManager { store, ..ResourceManager::default() }
    }

    /// Requests the locks for a transaction's local accesses. Refuses if another transaction has claimed the same operation.
    pub fn request_locks(&mut self, tx: TxId, accesses: &[Access]) -> LockOutcome {
        if let Some(earlier) = self.claimed_operations.get(&tx.operation) {
            // A retry suggests that the earlier attempt was aborted, although this node has not learned that yet. Report a
            // conflict, so that the operation is retried again. A client also retries a commit whose answer was lost.
            let may_have_aborted = tx.is_retry_of(*earlier) && self.outcomes.get(earlier) != Some(&true);
            let abort_reason = if may_have_aborted { AbortReason::Conflict } else { AbortReason::DuplicateOperation };
            return LockOutcome::Refused(abort_reason);
        }
        self.claimed_operations.insert(tx.operation, tx);
        self.store.request_locks(tx, accesses)
    }

    /// Returns the read results. Fails on an overdraft, or if they differ from a non-empty `expected` (optimistic validation).
    pub fn read_and_validate(&self, accesses: &[Access], expected: &[Value]) -> Result<Vec<Value>, AbortReason> {
        match self.store.dry_run(accesses) {
            None => Err(AbortReason::InsufficientFunds),
            Some(values) if !expected.is_empty() && expected != values => Err(AbortReason::Conflict),
            Some(values) => Ok(values),
        }
    }

    /// Replays a `Prepared` record after a restart. [`ResourceManager::reacquire_locks`] reacquires the locks afterwards.
    pub fn restore_prepared(&mut self, tx: TxId) {
        self.claimed_operations.insert(tx.operation, tx);
    }

    /// Reports the outcomes recovered from the log to the monitor, which checks that no decision has changed.
    pub fn report_recovered<A: CommitActor>(&self, ctx: &mut Context<'_, A>) {
        if ctx.node() == NodeId(0) && ctx.initial_state().is_some() {
            let common = A::common(ctx.options());
            let participants = NodeSet::from_ranges([(0, common.participant_count)]);
            ctx.fact(Fact::Began { tx: crate::initial::transaction(common), participants });
        }
        self.outcomes.iter().for_each(|(&tx, &commit)| ctx.fact(Fact::Recovered { tx, commit }));
    }

    /// Reacquires the locks that a transaction held before a restart, and returns its read results.
    pub fn reacquire_locks(&mut self, tx: TxId, accesses: &[Access]) -> Vec<Value> {
        let values = self.store.dry_run(accesses).unwrap_or_default();
        self.store.take_locks(tx, accesses);
        values
    }

    /// Records an outcome. A commit applies the writes; an abort frees the operation for a retry.
    pub fn record_outcome(&mut self, tx: TxId, accesses: &[Access], commit: bool) {
        self.outcomes.insert(tx, commit);
        if commit {
            self.store.apply(accesses);
        } else if let Entry::Occupied(claim) = self.claimed_operations.entry(tx.operation)
            && *claim.get() == tx
        {
            claim.remove();
        }
    }

    /// Frees the operation of `tx` for a retry, unless `tx` has committed here.
    pub fn allow_retry(&mut self, tx: TxId) {
        if self.claimed_operations.get(&tx.operation) == Some(&tx) && self.outcomes.get(&tx) != Some(&true) {
            self.claimed_operations.remove(&tx.operation);
        }
    }
}
