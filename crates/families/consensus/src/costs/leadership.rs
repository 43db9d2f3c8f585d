//! What it may cost to stay leader: one round of heartbeats for each interval, and one for each batch of reads that no lease
//! covers (Ongaro's thesis, §6.2, §6.4).

use super::Judge;
use quorate::costs::Cost;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{Nanos, NodeId, OpId, Time};

#[derive(Clone, Copy, Default)]
pub(crate) struct LeadershipLimits {
    pub(crate) heartbeat_interval: Nanos,
    pub(crate) election_max: Nanos,
    /// 0 without leases.
    pub(crate) lease: Nanos,
    /// The number of followers that form a quorum with the leader. `None` once an operator may have changed it.
    pub(crate) followers_needed: Option<usize>,
}

/// One term of office.
#[derive(Default)]
pub(crate) struct Leadership {
    pub(crate) limits: LeadershipLimits,
    elected_at: Time,
    ticked_at: Time,
    is_round_due: bool,
    pub(crate) round: u64,
    /// The starts of the rounds that may still grant a lease.
    round_starts: ChunkMap<u64, Time>,
    /// The recipients of this round's heartbeats.
    reached: ChunkSet<NodeId>,
    /// For each voter: the latest round that it has answered, and when it last responded.
    responses: ChunkMap<NodeId, (u64, Time)>,
    /// Whether a read has arrived before the election, and may still wait.
    has_inherited_read: bool,
    waiting_reads: ChunkSet<OpId>,
    reads_in_round: ChunkSet<OpId>,
}

impl Leadership {
    pub(crate) fn new(limits: LeadershipLimits, now: Time, has_inherited_read: bool) -> Leadership {
        Leadership { limits, elected_at: now, ticked_at: now, is_round_due: true, has_inherited_read, ..Leadership::default() }
    }

    pub(crate) fn tick(&mut self, judge: &mut Judge<'_>) {
        judge.require_wait(Cost::Idle, self.ticked_at, self.limits.heartbeat_interval, "its last heartbeat");
        (self.ticked_at, self.is_round_due) = (judge.now, true);
    }

    /// Notes a read that bypasses the log. A retry replaces the earlier attempt.
    pub(crate) fn note_read(&mut self, operation: OpId) {
        self.reads_in_round.remove(&operation);
        self.waiting_reads.insert(operation);
    }

    pub(crate) fn note_reply(&mut self, operation: OpId) {
        self.reads_in_round.remove(&operation);
        self.waiting_reads.remove(&operation);
    }

    pub(crate) fn note_response(&mut self, voter: NodeId, round: u64, now: Time) {
        let response = self.responses.entry(voter).or_default();
        *response = (round.max(response.0), now);
    }

    /// Judges a message that carries a round, and so may begin it.
    pub(crate) fn send_round(&mut self, round: u64, judge: &mut Judge<'_>) {
        if round <= self.round {
            return;
        }
        if !std::mem::take(&mut self.is_round_due) {
            let has_read = self.has_inherited_read || !self.waiting_reads.is_empty();
            self.has_inherited_read &= judge.now == self.elected_at;
            judge.require(Cost::Idle, has_read, "neither the heartbeat interval nor a read calls for it");
            judge.require(Cost::Messages, self.reads_in_round.is_empty(), "the round for earlier reads is still open");
            if let Some(start) = self.of_quorum(|(round, _)| round).and_then(|round| self.round_starts.get(&round)) {
                judge.require_wait(Cost::Messages, *start, self.limits.lease, "the start of its lease");
            }
            self.reads_in_round = std::mem::take(&mut self.waiting_reads);
        }
        while self.round_starts.first_key_value().is_some_and(|(_, start)| judge.now.since(*start) > self.limits.lease) {
            self.round_starts.pop_first();
        }
        self.round_starts.insert(round, judge.now);
        self.round = round;
        self.reached.clear();
    }

    pub(crate) fn send_heartbeat(&mut self, to: NodeId, judge: &mut Judge<'_>) {
        // A removed server gets a last heartbeat.
        let is_first = self.reached.insert(to) || self.limits.followers_needed.is_none();
        judge.require(Cost::Idle, is_first, "the recipient has been sent a heartbeat in this round");
    }

    /// Judges a leader that steps down although it knows no rival, and its disk works.
    pub(crate) fn resign(&self, judge: &mut Judge<'_>) {
        let heard_at = self.of_quorum(|(_, at)| at).unwrap_or(self.elected_at);
        judge.require_wait(Cost::Retries, heard_at, self.limits.election_max, "its last contact with a quorum");
    }

    /// The highest value that enough followers have reached.
    fn of_quorum<T: Ord + Copy>(&self, value_of: fn((u64, Time)) -> T) -> Option<T> {
        let mut values: Vec<T> = self.responses.values().copied().map(value_of).collect();
        values.sort_unstable_by(|a, b| b.cmp(a));
        values.get(self.limits.followers_needed?.checked_sub(1)?).copied()
    }
}
