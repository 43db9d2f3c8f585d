//! Times how long there is no leader that can serve, from the first fault on.

use super::connectivity::Connectivity;
use crate::base::fact::Leadership;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::config::leader_quorum::{LeaderQuorum, Voters};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LeaderLoss {
    pub from: Time,
    /// `None` if the run ended first.
    pub until: Option<Time>,
}

/// A node that says that it leads.
#[derive(Clone, Copy)]
struct Claim {
    node: NodeId,
    term: u128,
    /// The nodes that it reached when it said so. A protocol that elects it without a majority evidently needs none.
    supporter_count: u32,
    /// See [`crate::Context::hand_over`].
    successor: Option<NodeId>,
}

#[derive(Clone, Default)]
pub(super) struct LeaderWatch {
    quorum: LeaderQuorum,
    /// If the protocol has reported any, they take the place of `quorum`.
    pub(super) voters: Option<Voters>,
    claims: Vec<Claim>,
    has_leader: bool,
    has_ever_had_leader: bool,
    has_fault: bool,
    pub(super) losses: Vec<LeaderLoss>,
}

impl LeaderWatch {
    pub(super) fn new(quorum: LeaderQuorum) -> LeaderWatch {
        LeaderWatch { quorum, ..LeaderWatch::default() }
    }

    /// Call this before the fault takes effect. A leader that was lost earlier counts as lost from the first fault on.
    pub(super) fn note_fault(&mut self, now: Time) {
        if !self.has_fault && self.has_ever_had_leader && !self.has_leader {
            self.losses.push(LeaderLoss { from: now, until: None });
        }
        self.has_fault = true;
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.claims.retain(|claim| claim.node != node);
    }

    pub(super) fn note_successor(&mut self, node: NodeId, successor: NodeId) {
        if let Some(claim) = self.claims.iter_mut().find(|claim| claim.node == node) {
            claim.successor = Some(successor);
        }
    }

    pub(super) fn announce(&mut self, now: Time, node: NodeId, change: Leadership, connectivity: &Connectivity) {
        self.forget(node);
        if let Leadership::Begins { term } = change {
            // Not every protocol tells a leader that it has been replaced.
            if connectivity.is_connected(node) {
                self.claims.retain(|claim| claim.term > term || !connectivity.is_connected(claim.node));
            }
            self.claims.push(Claim { node, term, supporter_count: connectivity.reached_by(node), successor: None });
        }
        self.update(now, connectivity);
    }

    pub(super) fn update(&mut self, now: Time, connectivity: &Connectivity) {
        let can_lead = |node: NodeId, supporter_count: u32| {
            if let Some(voters) = &self.voters {
                return connectivity.is_running(node) && voters.has_quorum(|voter| connectivity.reaches(node, voter));
            }
            let reaches = |count: u32| connectivity.reached_by(node) >= count;
            match self.quorum {
                LeaderQuorum::Unknown => connectivity.is_connected(node) && reaches(supporter_count.min(connectivity.majority())),
                LeaderQuorum::NotNeeded => connectivity.is_connected(node),
                LeaderQuorum::Majority => connectivity.is_running(node) && reaches(connectivity.majority()),
                LeaderQuorum::Nodes(count) => connectivity.is_running(node) && reaches(count),
            }
        };
        let leads =
            |claim: &Claim| std::iter::once(claim.node).chain(claim.successor).all(|node| can_lead(node, claim.supporter_count));
        let had_leader = std::mem::replace(&mut self.has_leader, self.claims.iter().any(leads));
        self.has_ever_had_leader |= self.has_leader;
        if self.has_fault && had_leader && !self.has_leader {
            self.losses.push(LeaderLoss { from: now, until: None });
        }
        if let Some(loss) = self.losses.last_mut().filter(|_| self.has_leader) {
            loss.until.get_or_insert(now);
        }
    }
}
