//! Linearizable reads from the leader's local state (Ongaro's thesis, §6.4; Chandra, Griesemer and Redstone, "Paxos made live",
//! 2007, §5.2). The leader confirms its leadership by a lease, or by a *round*: one numbered broadcast of heartbeats that a
//! majority acknowledges. The calling protocol tracks which round each follower has acknowledged.

use crate::assumptions::bounded_drift;
use quorate::judge::{LINEARIZABLE, SESSION_GUARANTEES, STRICT_SERIALIZABLE};
use quorate::machine::Request;
use quorate::options::OptionRules;
use quorate::options::conditions::is_not;
use quorate_engine::OpId;
use quorate_engine::actions::LEADER_ACTIONS;
use quorate_engine::collections::ChunkSet;
use quorate_engine::time::Nanos;
use std::collections::VecDeque;

/// The duration of a lease on the leader's clock, given that voters refuse other candidates for `election_min` on their clocks.
pub(super) fn lease_duration_ns(election_min: Nanos, drift_ppm: u64) -> Nanos {
    // In the worst case a voter's clock runs fast and the leader's runs slow, each by the maximum drift.
    (u128::from(election_min) * 1_000_000u128.saturating_sub(2 * u128::from(drift_ppm)) / 1_000_000) as Nanos
}

pub(super) fn declare_promise(rules: &mut OptionRules) {
    let fresh_reads = [LINEARIZABLE.name, SESSION_GUARANTEES.name, STRICT_SERIALIZABLE.name, LEADER_ACTIONS];
    rules.promise(&fresh_reads, is_not("reads", "lease").or(bounded_drift()));
}

/// A leader's pending reads, and the rounds that confirm its leadership.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct PendingReads {
    /// The reads that are not answered yet, in order of arrival. So those without a read index or a round come last.
    pending: VecDeque<PendingRead>,
    /// The operations of `pending`.
    operations: ChunkSet<OpId>,
    /// The number of the latest heartbeat round. The first round is 1.
    latest_round: u64,
    /// The rounds that may still grant a lease, as (round, start time in ns on the leader's monotonic clock).
    round_starts: VecDeque<(u64, u64)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingRead {
    operation: OpId,
    request: Request,
    /// The log index that the state machine must have applied before the read is answered. `None` until the
    /// leader knows every entry that earlier leaders committed.
    read_index: Option<u64>,
    /// The round that a majority must acknowledge first. `None` until a round begins after the read arrived.
    round: Option<u64>,
}

impl PendingReads {
    /// Adds a read. A retry replaces the earlier attempt.
    pub(super) fn push(&mut self, operation: OpId, request: Request) {
        if !self.operations.insert(operation)
            && let Some(index) = self.pending.iter().rposition(|read| read.operation == operation)
        {
            self.pending.remove(index);
        }
        self.pending.push_back(PendingRead { operation, request, read_index: None, round: None });
    }

    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// Sets the read index of all reads that have none.
    pub(super) fn set_read_index(&mut self, index: u64) {
        self.pending.iter_mut().rev().take_while(|read| read.read_index.is_none()).for_each(|read| read.read_index = Some(index));
    }

    pub(super) fn latest_round(&self) -> u64 {
        self.latest_round
    }

    /// Begins a new round and returns its number. `now` is the leader's monotonic clock in ns, or `None` if leases are not used.
    pub(super) fn begin_round(&mut self, now: Option<u64>) -> u64 {
        self.latest_round += 1;
        self.round_starts.extend(now.map(|now| (self.latest_round, now)));
        self.latest_round
    }

    /// Whether a new round is needed: reads are waiting, and none of them has been assigned a round.
    pub(super) fn needs_round(&self) -> bool {
        self.pending.front().is_some_and(|read| read.round.is_none())
    }

    /// The round whose responses the first read waits for, if that round has begun.
    pub(super) fn awaited_round(&self) -> Option<u64> {
        self.pending.front()?.round
    }

    /// Assigns the latest round to all reads that have none.
    pub(super) fn assign_round(&mut self) {
        self.pending
            .iter_mut()
            .rev()
            .take_while(|read| read.round.is_none())
            .for_each(|read| read.round = Some(self.latest_round));
    }

    /// Removes and returns the first read if it can be answered: the state machine has reached the read index, and either a
    /// majority has acknowledged the read's round or the leader has a lease.
    pub(super) fn pop_ready(&mut self, applied_index: u64, confirmed_round: u64, has_lease: bool) -> Option<(OpId, Request)> {
        let read = self.pending.front()?;
        let is_confirmed = has_lease || read.round.is_some_and(|round| round <= confirmed_round);
        if read.read_index.is_none_or(|index| index > applied_index) || !is_confirmed {
            return None;
        }
        self.operations.remove(&read.operation);
        self.pending.pop_front().map(|read| (read.operation, read.request))
    }

    /// Whether the leader holds a lease. By acknowledging a round, a server promises not to elect another leader for `duration`
    /// ns. The lease counts from the start of the round, which precedes every acknowledgement. Discards superseded rounds.
    pub(super) fn has_lease(&mut self, confirmed_round: u64, now: u64, duration: Nanos) -> bool {
        while self.round_starts.len() > 1 && self.round_starts[1].0 <= confirmed_round {
            self.round_starts.pop_front();
        }
        self.round_starts.front().is_some_and(|(round, started_at)| *round <= confirmed_round && now < started_at + duration)
    }

    /// Implements a deliberate bug: restarts the lease at `now` if `confirmed_round` has advanced. This is unsafe, because
    /// another leader may have been elected while this one was paused.
    pub(super) fn restart_lease(&mut self, confirmed_round: u64, now: u64) {
        while self.round_starts.len() > 1 && self.round_starts[1].0 <= confirmed_round {
            self.round_starts.pop_front();
            self.round_starts[0].1 = now;
        }
    }

    /// Returns the unanswered reads. Called when the leader steps down.
    pub(super) fn into_pending(self) -> impl Iterator<Item = (OpId, Request)> {
        self.pending.into_iter().map(|read| (read.operation, read.request))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_wait_for_their_round_and_index() {
        let mut reads = PendingReads::default();
        reads.push(OpId(1), Request::Read(0));
        assert_eq!(reads.pop_ready(9, 9, true), None, "the read has no read index yet");
        reads.set_read_index(5);
        assert!(reads.needs_round());
        let round = reads.begin_round(Some(100));
        reads.assign_round();
        reads.push(OpId(2), Request::Read(0));
        reads.set_read_index(6);
        assert!(!reads.needs_round(), "only one round may be in flight");
        assert_eq!(reads.pop_ready(4, round, false), None);
        assert_eq!(reads.pop_ready(5, round - 1, false), None);
        assert_eq!(reads.pop_ready(5, round, false), Some((OpId(1), Request::Read(0))));
        assert_eq!(reads.pop_ready(9, round, false), None, "the read arrived after the round began");
        assert!(reads.needs_round());
        assert_eq!(reads.pop_ready(6, 0, true), Some((OpId(2), Request::Read(0))));
    }

    #[test]
    fn a_lease_counts_from_the_start_of_its_round() {
        let mut reads = PendingReads::default();
        let (first, second) = (reads.begin_round(Some(100)), reads.begin_round(Some(150)));
        assert!(!reads.has_lease(0, 110, 20), "no round is confirmed yet");
        assert!(reads.has_lease(first, 119, 20) && !reads.has_lease(first, 120, 20));
        assert!(reads.has_lease(second, 169, 20) && !reads.has_lease(second, 170, 20));
    }
}
