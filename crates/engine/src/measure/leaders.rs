//! Tracks which node has announced itself as the leader, and measures the gaps in which no leader is available.

use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Nanos, Time};
use crate::config::leader_quorum::Voters;
use crate::measure::outcome::LeaderlessTime;
use crate::protocol::actor::Actor;
use crate::protocol::context::Context;

/// From the handler's next fact on, a leader needs a majority of each of these sets, instead of its [`crate::LeaderQuorum`]. It
/// does not change the run.
pub fn report_voters<A: Actor>(ctx: &mut Context<'_, A>, sets: Vec<NodeSet>) {
    ctx.observations.voters = Some(Voters(sets));
}

/// A node that says that it leads.
#[derive(Clone, Copy, Debug)]
struct Claim {
    node: NodeId,
    term: u128,
    /// See [`crate::Context::hand_over`].
    successor: Option<NodeId>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LeaderTracker {
    /// The last that a leader has reported.
    pub(crate) voters: Option<Voters>,
    /// The most recent leader, unless it has stepped down or crashed. It may be paused or partitioned.
    leader: Option<NodeId>,
    term: u128,
    /// A node that is cut off replaces nobody, so there can be several.
    claims: Vec<Claim>,
    /// The start of the current gap; `None` while a leader is available.
    leaderless_since: Option<Time>,
    /// The first node that announced itself, and when.
    pub(crate) first: Option<(NodeId, Time)>,
    /// See [`crate::outcome::Outcome::leader_changes`].
    pub(crate) changes: Vec<(Time, NodeId)>,
    had_leader: bool,
    longest_gap: Nanos,
    total_gap: Nanos,
    /// The length of the last completed gap. The wait for the first leader does not count.
    last_recovery_time: Nanos,
}

impl LeaderTracker {
    pub(crate) fn new() -> LeaderTracker {
        LeaderTracker { leaderless_since: Some(Time::ZERO), ..LeaderTracker::default() }
    }

    /// The current leader. It may be paused or partitioned.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Makes the node [the leader](Self::leader), unless its term is older than the current leader's.
    pub(crate) fn record_leader(&mut self, node: NodeId, term: u128) {
        // Terms may start again from 0 after disks are lost, so accept any term while there is no leader.
        if term >= self.term || self.leader.is_none() {
            (self.leader, self.term) = (Some(node), term);
        }
    }

    /// The claim ends those without a higher term, of the nodes that this one `can_replace`.
    pub(crate) fn record_claim(&mut self, node: NodeId, term: u128, can_replace: impl Fn(NodeId) -> bool) {
        self.claims.retain(|claim| claim.node != node && (claim.term > term || !can_replace(claim.node)));
        self.claims.push(Claim { node, term, successor: None });
    }

    pub(crate) fn record_successor(&mut self, node: NodeId, successor: NodeId) {
        if let Some(claim) = self.claims.iter_mut().find(|claim| claim.node == node) {
            claim.successor = Some(successor);
        }
    }

    pub(crate) fn withdraw_claim(&mut self, node: NodeId) {
        self.claims.retain(|claim| claim.node != node);
    }

    pub(crate) fn has_claim(&self, can_lead: impl Fn(NodeId) -> bool) -> bool {
        self.claims.iter().any(|claim| can_lead(claim.node) && claim.successor.is_none_or(&can_lead))
    }

    pub(crate) fn record_resignation(&mut self, node: NodeId) {
        self.withdraw_claim(node);
        self.leader = self.leader.filter(|leader| *leader != node);
    }

    /// Records whether a leader is available from `now` on.
    pub(crate) fn record_availability(&mut self, now: Time, is_available: bool) {
        match self.leaderless_since {
            None if !is_available => self.leaderless_since = Some(now),
            Some(since) if is_available => {
                let gap = now.since(since);
                (self.longest_gap, self.total_gap) = (self.longest_gap.max(gap), self.total_gap + gap);
                if self.had_leader && gap > 0 {
                    self.last_recovery_time = gap;
                }
                (self.leaderless_since, self.had_leader) = (None, true);
            }
            _ => {}
        }
    }

    /// The statistics of all gaps. `now` is the end of the run.
    pub(crate) fn finish(&self, now: Time) -> LeaderlessTime {
        let current_gap = self.leaderless_since.map(|since| now.since(since));
        LeaderlessTime {
            longest: self.longest_gap.max(current_gap.unwrap_or(0)),
            total: self.total_gap + current_gap.unwrap_or(0),
            recovery: Some(self.last_recovery_time).filter(|_| current_gap.is_none()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leaderless_times_match_a_brute_force_count() {
        let mut state = 1u64;
        let mut draw = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            state >> 33
        };
        for _ in 0..2_000 {
            let availability: Vec<bool> = (0..20).map(|_| draw().is_multiple_of(3)).collect();
            let mut leaders = LeaderTracker::new();
            (0..).zip(&availability).for_each(|(at, is_up)| leaders.record_availability(Time(at), *is_up));
            let gaps: Vec<&[bool]> = availability.split(|is_up| *is_up).filter(|gap| !gap.is_empty()).collect();
            let first = availability.iter().position(|is_up| *is_up);
            let last = availability.iter().rposition(|is_up| *is_up);
            let instants_between_leaders = first.zip(last).map_or(&[][..], |(first, last)| &availability[first..=last]);
            let last_gap = instants_between_leaders.split(|is_up| *is_up).rfind(|gap| !gap.is_empty()).map_or(0, <[bool]>::len);
            let expected = LeaderlessTime {
                longest: gaps.iter().map(|gap| gap.len() as u64).max().unwrap_or(0),
                total: gaps.iter().map(|gap| gap.len() as u64).sum(),
                recovery: availability[19].then_some(last_gap as u64),
            };
            assert_eq!(leaders.finish(Time(20)), expected, "{availability:?}");
        }
    }

    #[test]
    fn a_leader_that_is_cut_off_replaces_nobody() {
        for can_replace in [true, false] {
            let mut leaders = LeaderTracker::new();
            leaders.record_claim(NodeId(0), 1, |_| true);
            leaders.record_claim(NodeId(1), 2, |_| can_replace);
            assert_eq!(leaders.has_claim(|node| node == NodeId(0)), !can_replace);
        }
    }

    #[test]
    fn a_leader_of_an_earlier_term_is_ignored() {
        let (old, new) = (NodeId(0), NodeId(1));
        let mut leaders = LeaderTracker::new();
        leaders.record_leader(new, 3);
        leaders.record_leader(old, 2);
        leaders.record_resignation(old);
        assert_eq!(leaders.leader(), Some(new));
        leaders.record_resignation(new);
        assert_eq!(leaders.leader(), None);
        leaders.record_leader(old, 1);
        assert_eq!(leaders.leader(), Some(old), "terms may restart if all disks are lost");
    }
}
