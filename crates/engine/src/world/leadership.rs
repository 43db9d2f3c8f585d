//! Tracks whether the system has an available leader: one that is up and reaches its quorum, or else half of the members.

use super::{NodeStatus, World};
use crate::base::activations::EndedActivations;
use crate::base::fact::Leadership;
use crate::base::id::{NodeId, NodeSet};
use crate::config::cuts::{as_cut, dead_links};
use crate::config::fault::Fault;
use crate::config::leader_quorum::Voters;
use crate::config::partitions::Partitions;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(super) fn record_leadership(&mut self, node: NodeId, change: Leadership) {
        self.actions.for_each(|checker| checker.on_leadership(self.now, node, change));
        match change {
            Leadership::Begins { term } => {
                self.leaders.first.get_or_insert((node, self.now));
                self.leaders.record_leader(node, term);
                let (can_lead, cuts) = (self.can_lead(node), self.cuts.as_deref().unwrap_or(&self.partitions));
                self.leaders.record_claim(node, term, |other| can_lead || cuts.are_linked(node, other));
                if S::TIMED && self.leaders.changes.last().is_none_or(|(_, last)| *last != node) {
                    self.leaders.changes.push((self.now, node));
                }
                self.rivals.add(node, self.nodes[node.index()].status == NodeStatus::Paused);
            }
            Leadership::Ends => {
                self.leaders.record_resignation(node);
                self.rivals.remove(node);
            }
        }
        self.record_leader_availability();
    }

    #[cold]
    pub(super) fn record_voters(&mut self, voters: Voters) {
        if let Some(meter) = &mut self.headlines {
            meter.change_voters(self.now, voters.clone());
        }
        self.leaders.voters = Some(voters);
        self.record_leader_availability();
    }

    #[cold]
    pub(super) fn record_standing_aside(&mut self, node: NodeId) {
        self.leaders.withdraw_claim(node);
        if let Some(meter) = &mut self.headlines {
            meter.change_leadership(self.now, node, Leadership::Ends);
        }
        self.record_leader_availability();
    }

    pub(super) fn record_hand_over(&mut self, node: NodeId, successor: NodeId) {
        self.leaders.record_successor(node, successor);
        if let Some(meter) = &mut self.headlines {
            meter.hand_over_leadership(self.now, node, successor);
        }
        self.record_leader_availability();
    }

    /// Notes that `node` answers a client, in case it does so as one of several leaders.
    #[inline]
    pub(super) fn record_answer(&mut self, node: NodeId) {
        self.rivals.record_answer(self.now, node);
    }

    /// Updates the leader's availability after `node` has crashed, paused or resumed.
    pub(super) fn update_leader_status(&mut self, node: NodeId) {
        match self.nodes[node.index()].status {
            NodeStatus::Up => self.rivals.resume(node),
            NodeStatus::Paused => self.rivals.pause(node),
            NodeStatus::Down => self.rivals.remove(node),
        }
        if self.nodes[node.index()].status == NodeStatus::Down {
            self.leaders.record_resignation(node);
        }
        if self.leader_quorum().is_some() {
            self.update_leader_reachability();
        } else if self.leaders.first.is_some() {
            self.record_leader_availability();
        }
    }

    /// The size of the quorum that the protocol declares. A search measures no time, and needs none.
    fn leader_quorum(&self) -> Option<u32> {
        self.run.settings.leader_quorum.size(self.run.nodes - self.absent.len() as u32).filter(|_| S::TIMED)
    }

    fn has_leaders(&self) -> bool {
        A::fact_kinds(&self.options).iter().any(|kind| kind.leads)
    }

    /// Call this before the nodes start.
    pub(crate) fn cut_dead_links(&mut self) {
        for cut in dead_links(&self.run.network, self.run.nodes) {
            self.update_cuts(&cut, EndedActivations::All, true);
        }
    }

    /// Updates the leader's availability after a partition or a degradation has begun or ended.
    pub(super) fn follow_cut(&mut self, fault: &Fault, ended: EndedActivations) {
        if let Some(cut) = as_cut(fault) {
            self.update_cuts(&cut, ended, matches!(fault, Fault::Degrade(..)));
        }
    }

    fn update_cuts(&mut self, cut: &Fault, ended: EndedActivations, begins_dead_links: bool) {
        if begins_dead_links && self.cuts.is_none() && self.has_leaders() {
            self.cuts = Some(Box::new(self.partitions.clone()));
        }
        if let Some(cuts) = &mut self.cuts {
            cuts.apply_cut(cut.clone(), ended);
        }
        self.update_leader_reachability();
    }

    /// Updates the leader's availability after the cuts, the membership or the running nodes have changed.
    pub(super) fn update_leader_reachability(&mut self) {
        if !self.has_leaders() {
            return;
        }
        let members = NodeSet::range(0, self.run.nodes).without(&self.absent);
        let is_up = |node: &NodeId| self.nodes[node.index()].status == NodeStatus::Up;
        let (needed, supporters) = match self.leader_quorum() {
            Some(quorum) => (u64::from(quorum), members.iter().filter(is_up).collect()),
            None => (members.len().div_ceil(2), members),
        };
        self.cuts.as_deref_mut().unwrap_or(&mut self.partitions).update_isolated(&supporters, needed);
        self.record_leader_availability();
    }

    fn cuts(&self) -> &Partitions {
        self.cuts.as_deref().unwrap_or(&self.partitions)
    }

    fn can_lead(&self, node: NodeId) -> bool {
        let cuts = self.cuts();
        let is_up = |node: NodeId| self.nodes[node.index()].status == NodeStatus::Up;
        let has_quorum = match &self.leaders.voters {
            Some(voters) => voters.has_quorum(|voter| is_up(voter) && cuts.are_linked(node, voter)),
            None => !cuts.is_isolated(node),
        };
        is_up(node) && has_quorum
    }

    fn record_leader_availability(&mut self) {
        let has_available_leader = self.leaders.has_claim(|node| self.can_lead(node));
        self.leaders.record_availability(self.now, has_available_leader);
    }
}
