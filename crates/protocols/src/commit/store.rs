//! One node's key-value store under two-phase locking (Eswaran et al., CACM 19(11), 1976). A transaction acquires all its locks
//! on a node at once when it prepares, and releases them when it is decided. This rules out deadlocks within a node;
//! [`LockPolicy`] handles deadlocks across nodes.

use crate::commit::{AbortReason, Action, Object, Part, TxId, Value};
use quorate::prelude::*;

/// What happens when a transaction finds a key locked. Wait-die and wound-wait are due to Rosenkrantz, Stearns and Lewis (TODS
/// 3(2), 1978), and optimistic concurrency control to Kung and Robinson (TODS 6(2), 1981).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Choice)]
pub enum LockPolicy {
    /// An older transaction waits for a younger lock holder; a younger transaction aborts instead of waiting.
    WaitDie,
    /// An older transaction aborts a younger lock holder; a younger transaction waits.
    WoundWait,
    /// A transaction waits for the lock, and aborts after lock-timeout.
    Timeout,
    /// No locks are taken before the vote; a participant votes no if a key is locked or its value has changed since it was read.
    Optimistic,
}

/// The subset of [`LockPolicy`] for protocols that have no work phase before the vote and cannot wound a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum WaitPolicy {
    /// An older transaction waits for a younger lock holder; a younger transaction aborts instead of waiting.
    WaitDie,
    /// A transaction waits for the lock, and aborts after lock-timeout.
    Timeout,
}

impl From<WaitPolicy> for LockPolicy {
    fn from(policy: WaitPolicy) -> LockPolicy {
        match policy {
            WaitPolicy::WaitDie => LockPolicy::WaitDie,
            WaitPolicy::Timeout => LockPolicy::Timeout,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Store {
    policy: LockPolicy,
    initial_value: Value,
    values: BTreeMap<u32, Value>,
    pub(super) locks: BTreeMap<u32, Lock>,
    /// Transactions that wait for locks, with their accesses to this node's keys.
    waiting: BTreeMap<TxId, Vec<Part>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Lock {
    is_exclusive: bool,
    holders: BTreeSet<TxId>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LockOutcome {
    Granted,
    /// The transaction is queued until [`Store::release`] grants its locks. Under wound-wait, the list names the younger
    /// transactions that block it, which the caller should abort. Otherwise the list is empty.
    Waits(Vec<TxId>),
    /// The transaction must be aborted.
    Refused(AbortReason),
}

impl Default for Store {
    fn default() -> Store {
        Store::new(Object::Kv, 0, LockPolicy::WaitDie)
    }
}

impl Store {
    pub fn new(object: Object, balance: i64, policy: LockPolicy) -> Store {
        let initial_value = object.initial_value(balance);
        Store { policy, initial_value, values: BTreeMap::new(), locks: BTreeMap::new(), waiting: BTreeMap::new() }
    }

    pub fn request_locks(&mut self, tx: TxId, parts: &[Part]) -> LockOutcome {
        let mut blockers = self.blocking_transactions(tx, parts);
        if self.policy == LockPolicy::WaitDie {
            // Under wait-die a transaction may wait only for younger ones, so older waiters count as blockers too.
            blockers.extend(self.conflicting_waiters(parts).filter(|blocker| *blocker < tx));
        }
        if blockers.is_empty() {
            self.take_locks(tx, parts);
            return LockOutcome::Granted;
        }
        let is_oldest = blockers.iter().all(|blocker| tx < *blocker);
        if self.policy == LockPolicy::Optimistic || self.policy == LockPolicy::WaitDie && !is_oldest {
            return LockOutcome::Refused(AbortReason::Conflict);
        }
        self.waiting.insert(tx, parts.to_vec());
        let younger = blockers.into_iter().filter(|blocker| self.policy == LockPolicy::WoundWait && tx < *blocker);
        LockOutcome::Waits(younger.collect())
    }

    /// Takes locks without checking for conflicts. Recovery uses this to restore the locks of prepared transactions.
    pub fn take_locks(&mut self, tx: TxId, parts: &[Part]) {
        for part in parts {
            let Lock { is_exclusive, holders } = self.locks.entry(part.key).or_default();
            *is_exclusive |= part.is_write();
            holders.insert(tx);
        }
    }

    /// Releases a transaction's locks, or cancels its wait. Returns the waiters that acquire their locks as a result, oldest
    /// first.
    pub fn release(&mut self, tx: TxId) -> Vec<TxId> {
        self.waiting.remove(&tx);
        self.locks.retain(|_, Lock { holders, .. }| {
            holders.remove(&tx);
            !holders.is_empty()
        });
        let mut granted = Vec::new();
        for (waiting_tx, parts) in self.waiting.clone() {
            if self.blocking_transactions(waiting_tx, &parts).is_empty() {
                self.waiting.remove(&waiting_tx);
                self.take_locks(waiting_tx, &parts);
                granted.push(waiting_tx);
            }
        }
        granted
    }

    /// Removes a transaction from the wait queue. Returns whether it was queued.
    pub fn stop_waiting(&mut self, tx: TxId) -> bool {
        self.waiting.remove(&tx).is_some()
    }

    /// Returns the transactions that `tx` must wait for: holders of a conflicting lock, and conflicting waiters with precedence.
    /// Normally older waiters have precedence. Under wait-die the younger ones do, because they were queued first: if an older
    /// transaction overtook them, they would wait for it, which could deadlock.
    fn blocking_transactions(&self, tx: TxId, parts: &[Part]) -> BTreeSet<TxId> {
        let conflicting_lock = |part: &Part| self.locks.get(&part.key).filter(|lock| lock.is_exclusive || part.is_write());
        let holders = parts.iter().filter_map(conflicting_lock).flat_map(|lock| lock.holders.iter().copied());
        let has_precedence = |waiter: &TxId| if self.policy == LockPolicy::WaitDie { *waiter > tx } else { *waiter < tx };
        holders.filter(|holder| *holder != tx).chain(self.conflicting_waiters(parts).filter(has_precedence)).collect()
    }

    /// Transactions that wait for a lock that conflicts with one of these parts.
    fn conflicting_waiters(&self, parts: &[Part]) -> impl Iterator<Item = TxId> {
        let conflicts = move |waiting_part: &Part| {
            parts.iter().any(|part| part.key == waiting_part.key && (part.is_write() || waiting_part.is_write()))
        };
        self.waiting.iter().filter(move |(_, waiting_parts)| waiting_parts.iter().any(conflicts)).map(|(tx, _)| *tx)
    }

    /// Executes the parts without applying them. Returns the read results, or `None` if an account would be overdrawn.
    pub fn evaluate(&self, parts: &[Part]) -> Option<Vec<Value>> {
        let (changed, reads) = self.execute(parts);
        let has_no_overdraft = changed.values().all(|value| !matches!(value, Value::Balance(balance) if *balance < 0));
        has_no_overdraft.then_some(reads)
    }

    pub fn apply(&mut self, parts: &[Part]) {
        let (changed, _) = self.execute(parts);
        self.values.extend(changed);
    }

    /// Computes the new value of each written key and the result of each read, without changing the store.
    fn execute(&self, parts: &[Part]) -> (BTreeMap<u32, Value>, Vec<Value>) {
        let (mut changed, mut reads) = (BTreeMap::new(), Vec::new());
        for part in parts {
            let current = changed.get(&part.key).or_else(|| self.values.get(&part.key)).unwrap_or(&self.initial_value).clone();
            let new_value = match (current, part.action) {
                (current, Action::Read) => {
                    reads.push(current);
                    continue;
                }
                (Value::Register(_), Action::Write(value)) => Value::Register(Some(value)),
                (Value::List(mut values), Action::Write(value)) => {
                    values.push(value);
                    Value::List(values)
                }
                (Value::Balance(balance), Action::Add(amount)) => Value::Balance(balance.saturating_add(amount)),
                (current, action) => {
                    unreachable!("cannot apply {action:?} to {current:?}: all requests of a run use the same object type")
                }
            };
            changed.insert(part.key, new_value);
        }
        (changed, reads)
    }

    /// The sum of all balances, minus the sum at the start.
    pub fn balance_change(&self) -> i64 {
        let balance = |value: &Value| if let Value::Balance(balance) = value { *balance } else { 0 };
        let initial_balance = balance(&self.initial_value);
        self.values.values().map(|value| balance(value) - initial_balance).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    const CONFLICT: LockOutcome = LockOutcome::Refused(AbortReason::Conflict);

    /// Builds a transaction id. A lower operation number means an older transaction.
    fn tx(operation: u32) -> TxId {
        TxId { operation: OpId(operation), origin: NodeId(0), attempt: 0 }
    }

    fn add(key: u32, amount: i64) -> Part {
        Part { key, action: Action::Add(amount) }
    }

    fn read(key: u32) -> Part {
        Part { key, action: Action::Read }
    }

    #[test]
    fn readers_share_a_key_and_writers_do_not() {
        let mut store = Store::new(Object::Bank, 100, LockPolicy::WaitDie);
        assert_eq!(store.request_locks(tx(1), &[read(0)]), LockOutcome::Granted);
        assert_eq!(store.request_locks(tx(2), &[read(0)]), LockOutcome::Granted);
        assert_eq!(store.request_locks(tx(3), &[add(0, 1)]), CONFLICT, "the younger aborts");
        assert_eq!(store.request_locks(tx(0), &[add(0, 1)]), LockOutcome::Waits(vec![]), "the older waits");
        assert_eq!(store.release(tx(1)), []);
        assert_eq!(store.release(tx(2)), [tx(0)]);
    }

    #[test]
    fn optimistic_transactions_abort_instead_of_waiting() {
        let mut store = Store::new(Object::Bank, 100, LockPolicy::Optimistic);
        assert_eq!(store.request_locks(tx(2), &[add(0, 1)]), LockOutcome::Granted);
        assert_eq!(store.request_locks(tx(1), &[read(0)]), CONFLICT);
    }

    #[test]
    fn with_wait_die_no_transaction_waits_for_an_older_one() {
        let mut store = Store::new(Object::Bank, 100, LockPolicy::WaitDie);
        assert_eq!(store.request_locks(tx(6), &[add(0, 1)]), LockOutcome::Granted);
        assert_eq!(store.request_locks(tx(5), &[add(0, 1), add(1, 1)]), LockOutcome::Waits(vec![]));
        assert_eq!(store.request_locks(tx(3), &[add(1, 1)]), LockOutcome::Waits(vec![]), "account 1 is free, but 5 waits for it");
        assert_eq!(store.request_locks(tx(4), &[add(1, 1)]), CONFLICT, "4 would have to wait for the older 3");
        assert_eq!(store.release(tx(6)), [tx(5)]);
        assert_eq!(store.release(tx(5)), [tx(3)]);
    }

    #[test]
    fn an_older_transaction_wounds_and_is_not_overtaken() {
        let mut store = Store::new(Object::Bank, 100, LockPolicy::WoundWait);
        assert_eq!(store.request_locks(tx(5), &[add(0, 1), add(1, 1)]), LockOutcome::Granted);
        assert_eq!(store.request_locks(tx(2), &[add(1, 1)]), LockOutcome::Waits(vec![tx(5)]));
        assert_eq!(store.request_locks(tx(7), &[read(1)]), LockOutcome::Waits(vec![]), "the younger waits");
        assert_eq!(store.release(tx(5)), [tx(2)], "7 still waits for 2");
        assert!(store.stop_waiting(tx(7)) && !store.stop_waiting(tx(7)));
    }

    #[test]
    fn parts_see_earlier_parts_and_balances_stay_non_negative() {
        let mut store = Store::new(Object::Bank, 100, LockPolicy::WaitDie);
        let parts = [read(3), add(3, -100), read(3)];
        assert_eq!(store.evaluate(&parts), Some(vec![Value::Balance(100), Value::Balance(0)]));
        store.apply(&parts);
        assert_eq!(store.evaluate(&[add(3, -1)]), None);
        assert_eq!((store.balance_change(), store.locks.len()), (-100, 0));
        let mut lists = Store::new(Object::ListAppend, 0, LockPolicy::WaitDie);
        lists.apply(&[Part { key: 0, action: Action::Write(7) }, Part { key: 0, action: Action::Write(8) }]);
        assert_eq!(lists.evaluate(&[read(0)]), Some(vec![Value::List(vec![7, 8])]));
    }
}
