//! The state of a Multi-Paxos leader: proposals in flight, the progress of each follower, and pending client requests.

use super::message::{Slot, Value};
use crate::paxos::ballot::Ballot;
use crate::reads::PendingReads;
use quorate::disk_watch::DiskWatch;
use quorate::machine::Request;
use quorate::retransmission::SMALL_TRANSFER_ENTRIES_MAX;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{NodeId, OpId};
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Leader {
    pub(super) ballot: Ballot,
    /// The slot for the next proposal.
    pub(super) next_slot: Slot,
    /// The highest slot in which a value may have been chosen before this leader's election.
    pub(super) inherited_upto: Slot,
    /// For each slot that is proposed but not yet chosen: the value, and the acceptors that have accepted the value.
    pub(super) in_flight_proposals: ChunkMap<Slot, (Value, ChunkSet<NodeId>)>,
    /// The leader's own acceptances are durable up to this slot. A quorum of followers can choose later slots without the
    /// leader.
    pub(super) durable_upto: Slot,
    /// Detects that the leader's own disk has stopped completing writes.
    pub(super) stall_detector: DiskWatch,
    /// The last slot of each batch in flight. The `pipeline` option limits the number of such batches.
    pub(super) in_flight_batches: VecDeque<Slot>,
    /// The last slot proposed before the previous heartbeat. In-flight proposals up to this slot are overdue.
    pub(super) resend_upto: Slot,
    pub(super) followers: ChunkMap<NodeId, Progress>,
    /// Servers heard from since the last quorum check.
    pub(super) heard_from: ChunkSet<NodeId>,
    pub(super) reads: PendingReads,
    /// Commands that are not proposed yet.
    pub(super) queued_commands: VecDeque<(OpId, Request)>,
    /// Operations whose commands are queued or proposed, and not applied yet.
    pub(super) pending_operations: ChunkSet<OpId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Progress {
    /// The latest heartbeat round (one broadcast of heartbeats) that the follower has acknowledged.
    pub(super) acked_round: u64,
    /// Catch-up progress: the highest chosen slot sent to the follower.
    pub(super) catch_up_sent_upto: Slot,
    /// The round of the first heartbeat after that slot was sent. If the follower answers it and still lacks the slot, it was lost.
    pub(super) round_after_catch_up: Option<u64>,
    /// The proposals up to `sent_upto` were sent before this heartbeat round began.
    round_after_send: u64,
    sent_upto: Slot,
}

impl Progress {
    pub(super) fn record_catch_up(&mut self, last_slot: Slot) {
        (self.catch_up_sent_upto, self.round_after_catch_up) = (last_slot, None);
    }
}

impl Leader {
    pub(super) fn new(ballot: Ballot, others: impl Iterator<Item = NodeId>, commit_index: Slot, inherited_upto: Slot) -> Leader {
        Leader {
            ballot,
            next_slot: commit_index + 1,
            inherited_upto,
            resend_upto: commit_index,
            followers: others.map(|follower| (follower, Progress::default())).collect(),
            ..Leader::default()
        }
    }

    /// Returns the queued commands and pending reads, which must be requeued when the leader steps down.
    pub(super) fn into_pending_requests(self) -> impl Iterator<Item = (OpId, Request)> {
        self.queued_commands.into_iter().chain(self.reads.into_pending())
    }

    /// The operations whose commands are in flight, in the order of their slots.
    pub(super) fn proposed_operations(&self) -> impl Iterator<Item = (OpId, Slot)> {
        self.in_flight_proposals.iter().filter_map(|(slot, (value, _))| Some((value.operation()?, *slot)))
    }

    /// Drops the proposals up to `commit_index`, because those slots are now chosen.
    pub(super) fn drop_chosen(&mut self, commit_index: Slot) {
        self.in_flight_proposals = self.in_flight_proposals.split_off(&(commit_index + 1));
        self.next_slot = self.next_slot.max(commit_index + 1);
        while self.in_flight_batches.front().is_some_and(|last| *last <= commit_index) {
            self.in_flight_batches.pop_front();
        }
    }

    /// The latest heartbeat round that `quorum` servers, counting the leader, have acknowledged.
    pub(super) fn confirmed_round(&self, quorum: usize) -> u64 {
        let mut rounds: Vec<u64> =
            self.followers.values().map(|follower| follower.acked_round).chain([self.reads.latest_round()]).collect();
        rounds.sort_unstable_by(|a, b| b.cmp(a));
        rounds[quorum - 1]
    }

    /// Called after a periodic heartbeat. Returns the ranges of slots to propose to `server` again. Unless they are few, it must
    /// have answered a heartbeat that was sent after them, so that copies cannot pile up on a slow link.
    pub(super) fn prepare_retransmission(&mut self, server: NodeId) -> Vec<(Slot, Slot)> {
        let mut ranges = self.unaccepted_ranges(server);
        let Some(progress) = self.followers.get_mut(&server) else { return Vec::new() };
        let has_answered = progress.acked_round >= progress.round_after_send;
        if ranges.iter().map(|(first, last)| last + 1 - first).sum::<u64>() > SMALL_TRANSFER_ENTRIES_MAX {
            let lost_upto = if has_answered { progress.sent_upto } else { 0 };
            ranges.retain_mut(|(first, last)| {
                *last = lost_upto.min(*last);
                first <= last
            });
        }
        if has_answered {
            // A retransmission follows this round's heartbeat, so only the next round can show that it was lost too.
            progress.round_after_send = self.reads.latest_round() + u64::from(!ranges.is_empty());
            progress.sent_upto = self.next_slot - 1;
        }
        ranges
    }

    /// The overdue slots that `server` has not accepted, as inclusive (first, last) ranges.
    pub(super) fn unaccepted_ranges(&self, server: NodeId) -> Vec<(Slot, Slot)> {
        let mut ranges: Vec<(Slot, Slot)> = Vec::new();
        let overdue = self.in_flight_proposals.range(..=self.resend_upto);
        for (slot, _) in overdue.filter(|(_, (_, acceptors))| !acceptors.contains(&server)) {
            match ranges.last_mut() {
                Some((_, last)) if *last + 1 == *slot => *last = *slot,
                _ => ranges.push((*slot, *slot)),
            }
        }
        ranges
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leader_with_six_proposals() -> Leader {
        let mut leader = Leader::new(Ballot { round: 1, proposer: 0 }, (1..5).map(NodeId), 10, 10);
        for slot in 11..=16 {
            leader.in_flight_proposals.insert(slot, (Value::Noop, ChunkSet::new()));
        }
        (leader.next_slot, leader.resend_upto) = (17, 15);
        leader.in_flight_batches = VecDeque::from([12, 14, 16]);
        leader
    }

    #[test]
    fn overdue_proposals_are_retransmitted_in_ranges() {
        let mut leader = leader_with_six_proposals();
        for slot in [11, 13] {
            leader.in_flight_proposals.get_mut(&slot).expect("the proposal is in flight").1.insert(NodeId(3));
        }
        assert_eq!(leader.unaccepted_ranges(NodeId(3)), [(12, 12), (14, 15)]);
        assert_eq!(leader.unaccepted_ranges(NodeId(1)), [(11, 15)]);
        leader.drop_chosen(14);
        assert_eq!(leader.unaccepted_ranges(NodeId(3)), [(15, 15)]);
        assert_eq!((leader.in_flight_batches.len(), leader.next_slot), (1, 17));
        leader.drop_chosen(20);
        assert_eq!((leader.in_flight_batches.len(), leader.in_flight_proposals.len(), leader.next_slot), (0, 0, 21));
    }

    #[test]
    fn a_quorum_including_the_leader_confirms_a_round() {
        let mut leader = leader_with_six_proposals();
        (1..=4).for_each(|_| _ = leader.reads.begin_round(None));
        assert_eq!(leader.confirmed_round(3), 0);
        for (follower, round) in [(1, 2), (2, 3)] {
            leader.followers.get_mut(&NodeId(follower)).expect("the node is a follower").acked_round = round;
        }
        assert_eq!([1, 2, 3, 4].map(|quorum| leader.confirmed_round(quorum)), [4, 3, 2, 0]);
    }
}
