//! Reports to the [`LeaderTracker`](crate::measure::leaders::LeaderTracker) who says that it leads.

use super::{NodeStatus, World};
use crate::base::fact::Leadership;
use crate::base::id::NodeId;
use crate::config::leader_quorum::Voters;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(super) fn record_leadership(&mut self, node: NodeId, change: Leadership) {
        self.actions.for_each(|checker| checker.on_leadership(self.now, node, change));
        match change {
            Leadership::Begins { term } => {
                self.leaders.record_leader(self.now, node, term);
                if let Some(connectivity) = &self.connectivity {
                    self.leaders.record_claim(self.now, node, term, connectivity);
                }
                self.rivals.add(node, self.nodes[node.index()].status == NodeStatus::Paused);
            }
            Leadership::Ends => {
                self.leaders.record_resignation(node);
                self.rivals.remove(node);
            }
        }
        self.update_leader_availability();
    }

    #[cold]
    pub(super) fn record_voters(&mut self, voters: Voters) {
        self.leaders.voters = Some(voters);
        self.update_leader_availability();
    }

    #[cold]
    pub(super) fn record_standing_aside(&mut self, node: NodeId) {
        self.leaders.withdraw_claim(node);
        self.update_leader_availability();
    }

    pub(super) fn record_hand_over(&mut self, node: NodeId, successor: NodeId) {
        self.leaders.record_successor(node, successor);
        self.update_leader_availability();
    }

    /// Notes that `node` answers a client, in case it does so as one of several leaders.
    #[inline]
    pub(super) fn record_answer(&mut self, node: NodeId) {
        self.rivals.record_answer(self.now, node);
    }

    /// Call this after `node` has crashed, paused or resumed.
    pub(super) fn update_leader_status(&mut self, node: NodeId) {
        match self.nodes[node.index()].status {
            NodeStatus::Up => self.rivals.resume(node),
            NodeStatus::Paused => self.rivals.pause(node),
            NodeStatus::Down => {
                self.rivals.remove(node);
                self.leaders.record_resignation(node);
            }
        }
        self.update_leader_availability();
    }

    pub(super) fn update_leader_availability(&mut self) {
        if let Some(connectivity) = &self.connectivity {
            self.leaders.update(self.now, self.run.settings.leader_quorum, connectivity);
        }
    }
}
