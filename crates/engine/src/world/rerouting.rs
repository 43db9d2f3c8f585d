//! Tells the network about crashes and partitions, and about their ends, after [`Network::reroute_after`].
//!
//! [`Network::reroute_after`]: crate::setup::Network::reroute_after

use super::{NodeStatus, TimelineEvent, World};
use crate::base::id::NodeId;
use crate::devices::network::RoutingView;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Call this after a node has gone down or come up, or a partition has begun or ended.
    pub(super) fn plan_rerouting(&mut self) {
        let Some(delay) = self.run.network.reroute_after.filter(|_| self.exploration_script.is_none()) else { return };
        // Only the last view of an instant matters.
        if self.routing_views.pop_back_if(|(at, _)| *at == self.now).is_none() {
            self.timeline.add(self.now + delay, TimelineEvent::Reroute);
        }
        self.routing_views.push_back((self.now, self.routing_view()));
    }

    pub(super) fn routing_view(&self) -> RoutingView {
        let down = (0..self.run.nodes).map(NodeId).filter(|node| self.nodes[node.index()].status == NodeStatus::Down);
        RoutingView { down: down.collect(), partitions: self.partitions.clone() }
    }

    pub(super) fn reroute(&mut self) {
        let (_, view) = self.routing_views.pop_front().expect("each rerouting has its view");
        self.links.reroute(view);
    }
}
