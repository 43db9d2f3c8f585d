//! Remembers which transactions a coordinator has finished, so that a late duplicate of `Begin` does not restart one. Each origin
//! (the node that starts a transaction) numbers its transactions in [`TxId::attempt`]. Numbers below a sliding window count as
//! finished, as in IPsec's replay protection (Kent, "IP Encapsulating Security Payload (ESP)", RFC 4303, 2005, §3.4.3).

use crate::TxId;
use quorate::prelude::*;

/// Size of the replay window per origin. An origin is assumed to start fewer transactions than this while one message is in
/// flight. A restart increments the upper 32 bits of `attempt`, and so moves all earlier transactions out of the window.
const WINDOW_SIZE: u64 = 4_096;

/// The recently finished transactions, by origin and [`TxId::attempt`].
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct FinishedTransactions(ChunkMap<NodeId, ChunkMap<u64, TxId>>);

impl FinishedTransactions {
    /// Whether a transaction is finished, or too old to start.
    pub(super) fn contains(&self, tx: &TxId) -> bool {
        self.0.get(&tx.origin).is_some_and(|recent| recent.contains_key(&tx.attempt) || is_below_window(recent, tx.attempt))
    }

    /// Adds a finished transaction. Returns the transactions that drop out of the window as a result.
    pub(super) fn insert(&mut self, tx: TxId) -> Vec<TxId> {
        let recent = self.0.entry(tx.origin).or_default();
        recent.insert(tx.attempt, tx);
        let mut expired = Vec::new();
        while let Some((&oldest, _)) = recent.first_key_value()
            && is_below_window(recent, oldest)
        {
            expired.extend(recent.remove(&oldest));
        }
        expired
    }
}

/// Whether `attempt` is too old for the window, which ends at the newest transaction in `recent`.
fn is_below_window(recent: &ChunkMap<u64, TxId>, attempt: u64) -> bool {
    recent.last_key_value().is_some_and(|(newest, _)| newest.saturating_sub(attempt) >= WINDOW_SIZE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finished_and_old_transactions_cannot_start() {
        let tx = |restarts: u64, counter: u64| TxId { operation: OpId(7), origin: NodeId(1), attempt: restarts << 32 | counter };
        let mut finished = FinishedTransactions::default();
        assert_eq!(finished.insert(tx(0, 10)), []);
        assert!(finished.contains(&tx(0, 10)));
        assert!(!finished.contains(&tx(0, 9)), "an older transaction may still start");
        assert!(!finished.contains(&TxId { origin: NodeId(2), ..tx(0, 10) }), "each origin has its own numbers");
        assert_eq!(finished.insert(tx(0, 9 + WINDOW_SIZE)), []);
        assert!(finished.contains(&tx(0, 9)));
        assert_eq!(finished.insert(tx(0, 10 + WINDOW_SIZE)), [tx(0, 10)]);
        assert!(finished.contains(&tx(0, 10)));
        let earlier = [tx(0, 9 + WINDOW_SIZE), tx(0, 10 + WINDOW_SIZE)];
        assert_eq!(finished.insert(tx(1, 1)), earlier, "a restart expires all earlier transactions");
        assert!(!finished.contains(&tx(1, 2)));
    }
}
