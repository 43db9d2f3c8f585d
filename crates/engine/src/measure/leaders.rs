//! Tracks who leads, and the gaps in which no leader can serve. All metrics of leaders come from here, by the rule of "Failover" in
//! `docs/headlines.md`.

use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Nanos, Time};
use crate::config::connectivity::Connectivity;
use crate::config::leader_quorum::{LeaderQuorum, Voters};
use crate::protocol::actor::Actor;
use crate::protocol::context::Context;

/// From the handler's next fact on, a leader needs a majority of each of these sets, instead of its [`crate::LeaderQuorum`]. It
/// does not change the run.
pub fn report_voters<A: Actor>(ctx: &mut Context<'_, A>, sets: Vec<NodeSet>) {
    ctx.observations.voters = Some(Voters(sets));
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LeaderLoss {
    pub from: Time,
    /// `None` if the run ended first.
    pub until: Option<Time>,
}

/// Statistics of the gaps without a leader that can serve.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LeaderlessTime {
    /// The longest gap. The wait for the first leader counts as a gap.
    pub longest: Nanos,
    pub total: Nanos,
    /// The last gap, which may be open.
    pub last: Nanos,
    /// The time from the last loss of a leader to its replacement. 0 if none was lost; `None` if the run ends leaderless.
    pub recovery: Option<Nanos>,
}

/// A node that says that it leads.
#[derive(Clone, Copy, Debug)]
struct Claim {
    node: NodeId,
    term: u128,
    /// The nodes that it reached when it said so. A protocol that elects it without a majority evidently needs none.
    supporter_count: u32,
    /// See [`crate::Context::hand_over`].
    successor: Option<NodeId>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LeaderTracker {
    /// The last that a leader has reported. They take the place of the declared quorum.
    pub(crate) voters: Option<Voters>,
    /// The most recent leader, unless it has stepped down or crashed. It may be paused or partitioned.
    leader: Option<NodeId>,
    term: u128,
    /// A node that is cut off replaces nobody, so there can be several.
    claims: Vec<Claim>,
    /// The first node that announced itself, and when.
    pub(crate) first: Option<(NodeId, Time)>,
    /// See [`crate::outcome::Outcome::leader_changes`].
    pub(crate) changes: Vec<(Time, NodeId)>,
    /// See [`crate::outcome::Outcome::takeover_count`].
    pub(crate) takeover_count: u64,
    /// When a leader could first serve.
    available_from: Option<Time>,
    /// The later gaps. Only the last can be open, and none of the others is empty.
    losses: Vec<LeaderLoss>,
}

impl LeaderTracker {
    /// The current leader. It may be paused or partitioned.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Makes the node [the leader](Self::leader), unless its term is older than the current leader's.
    pub(crate) fn record_leader(&mut self, now: Time, node: NodeId, term: u128) {
        self.first.get_or_insert((node, now));
        // Terms may start again from 0 after disks are lost, so accept any term while there is no leader.
        if term >= self.term || self.leader.is_none() {
            self.leader = Some(node);
            self.term = term;
        }
    }

    pub(crate) fn record_claim(&mut self, now: Time, node: NodeId, term: u128, connectivity: &Connectivity) {
        if self.changes.last().is_none_or(|(_, last)| *last != node) {
            let is_handed_over = self.claims.iter().any(|claim| claim.successor == Some(node));
            self.takeover_count += u64::from(!self.changes.is_empty() && !is_handed_over);
            self.changes.push((now, node));
        }
        self.withdraw_claim(node);
        // Not every protocol tells a leader that it has been replaced.
        if connectivity.is_connected(node) {
            self.claims.retain(|claim| claim.term > term || !connectivity.is_connected(claim.node));
        }
        self.claims.push(Claim { node, term, supporter_count: connectivity.reached_by(node), successor: None });
    }

    pub(crate) fn record_successor(&mut self, node: NodeId, successor: NodeId) {
        if let Some(claim) = self.claims.iter_mut().find(|claim| claim.node == node) {
            claim.successor = Some(successor);
        }
    }

    pub(crate) fn withdraw_claim(&mut self, node: NodeId) {
        self.claims.retain(|claim| claim.node != node);
    }

    pub(crate) fn record_resignation(&mut self, node: NodeId) {
        self.withdraw_claim(node);
        self.leader = self.leader.filter(|leader| *leader != node);
    }

    /// Call this after the claims, the voters or the connectivity have changed.
    pub(crate) fn update(&mut self, now: Time, quorum: LeaderQuorum, connectivity: &Connectivity) {
        let can_lead = |node: NodeId, supporter_count: u32| {
            if let Some(voters) = &self.voters {
                return connectivity.is_running(node) && voters.has_quorum(|voter| connectivity.reaches(node, voter));
            }
            let reaches = |count: u32| connectivity.reached_by(node) >= count;
            match quorum {
                LeaderQuorum::Unknown => connectivity.is_connected(node) && reaches(supporter_count.min(connectivity.majority())),
                LeaderQuorum::NotNeeded => connectivity.is_connected(node),
                LeaderQuorum::Majority => connectivity.is_running(node) && reaches(connectivity.majority()),
                LeaderQuorum::Nodes(count) => connectivity.is_running(node) && reaches(count),
            }
        };
        let leads =
            |claim: &Claim| std::iter::once(claim.node).chain(claim.successor).all(|node| can_lead(node, claim.supporter_count));
        let is_available = self.claims.iter().any(leads);
        self.record_availability(now, is_available);
    }

    fn record_availability(&mut self, now: Time, is_available: bool) {
        match (self.losses.last_mut().filter(|loss| loss.until.is_none()), is_available) {
            (Some(loss), true) if loss.from == now => _ = self.losses.pop(),
            (Some(loss), true) => loss.until = Some(now),
            (None, true) => _ = self.available_from.get_or_insert(now),
            (None, false) if self.available_from.is_some() => self.losses.push(LeaderLoss { from: now, until: None }),
            (_, false) => {}
        }
    }

    /// The losses that last beyond `start`. An earlier loss counts from then on.
    pub(crate) fn losses_from(&self, start: Time) -> Vec<LeaderLoss> {
        let later = self.losses.iter().filter(|loss| loss.until.is_none_or(|until| until > start));
        later.map(|loss| LeaderLoss { from: loss.from.max(start), ..*loss }).collect()
    }

    pub(crate) fn leaderless_time(&self, end: Time) -> LeaderlessTime {
        let first_wait = LeaderLoss { from: Time::ZERO, until: self.available_from };
        let gaps = || [&first_wait].into_iter().chain(&self.losses).map(|gap| gap.until.unwrap_or(end).since(gap.from));
        let recovery = match self.losses.last() {
            Some(loss) => loss.until.map(|until| until.since(loss.from)),
            None => self.available_from.map(|_| 0),
        };
        LeaderlessTime {
            longest: gaps().max().unwrap_or(0),
            total: gaps().sum(),
            last: gaps().next_back().unwrap_or(0),
            recovery,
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
            let mut leaders = LeaderTracker::default();
            (0..).zip(&availability).for_each(|(at, is_up)| leaders.record_availability(Time(at), *is_up));
            let gaps: Vec<&[bool]> = availability.split(|is_up| *is_up).filter(|gap| !gap.is_empty()).collect();
            let first = availability.iter().position(|is_up| *is_up);
            let last = availability.iter().rposition(|is_up| *is_up);
            let instants_between_leaders = first.zip(last).map_or(&[][..], |(first, last)| &availability[first..=last]);
            let last_gap = instants_between_leaders.split(|is_up| *is_up).rfind(|gap| !gap.is_empty()).map_or(0, <[bool]>::len);
            let expected = LeaderlessTime {
                last: gaps.last().map_or(0, |gap| gap.len() as u64),
                longest: gaps.iter().map(|gap| gap.len() as u64).max().unwrap_or(0),
                total: gaps.iter().map(|gap| gap.len() as u64).sum(),
                recovery: availability[19].then_some(last_gap as u64),
            };
            assert_eq!(leaders.leaderless_time(Time(20)), expected, "{availability:?}");
        }
    }

    #[test]
    fn a_leader_that_is_cut_off_replaces_nobody() {
        for is_cut_off in [true, false] {
            let (mut leaders, mut connectivity) = (LeaderTracker::default(), Connectivity::new(3, 0));
            connectivity.set_running(NodeId(1), !is_cut_off);
            leaders.record_claim(Time(1), NodeId(0), 1, &connectivity);
            leaders.record_claim(Time(2), NodeId(1), 2, &connectivity);
            assert_eq!(leaders.claims.iter().any(|claim| claim.node == NodeId(0)), is_cut_off);
        }
    }

    #[test]
    fn a_leader_of_an_earlier_term_is_ignored() {
        let (old, new) = (NodeId(0), NodeId(1));
        let mut leaders = LeaderTracker::default();
        leaders.record_leader(Time::ZERO, new, 3);
        leaders.record_leader(Time::ZERO, old, 2);
        leaders.record_resignation(old);
        assert_eq!(leaders.leader(), Some(new));
        leaders.record_resignation(new);
        assert_eq!(leaders.leader(), None);
        leaders.record_leader(Time::ZERO, old, 1);
        assert_eq!(leaders.leader(), Some(old), "terms may restart if all disks are lost");
    }
}
