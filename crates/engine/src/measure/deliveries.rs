//! The order in which the replicas of a broadcast get requests and apply updates. A run keeps it only to judge that order.

use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, OpId, UpdateId};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeliveryEvent {
    /// The origin of the update has received its request.
    Broadcast(UpdateId),
    Delivered(NodeId, UpdateId),
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Deliveries {
    /// `None` is a request from which no update has come so far.
    events: Vec<Option<DeliveryEvent>>,
    /// The indices in `events` of those requests. A client's retry may reach the same node again.
    open_requests: ChunkMap<(NodeId, OpId), Vec<usize>>,
    broadcasts: ChunkSet<UpdateId>,
    /// The nodes that have had no request since they restarted.
    restarted: ChunkSet<NodeId>,
}

impl Deliveries {
    pub(crate) fn add_request(&mut self, node: NodeId, operation: OpId) {
        if self.restarted.remove(&node) {
            self.open_requests.retain(|(other, _), _| *other != node);
        }
        self.open_requests.entry((node, operation)).or_default().push(self.events.len());
        self.events.push(None);
    }

    /// The node reports the updates of its log while it recovers. All other requests from before the crash are lost.
    pub(crate) fn add_restart(&mut self, node: NodeId) {
        self.restarted.insert(node);
    }

    pub(crate) fn add_update(&mut self, operation: OpId, update: UpdateId) {
        if !self.broadcasts.insert(update) {
            return;
        }
        let broadcast = Some(DeliveryEvent::Broadcast(update));
        match self.open_requests.get_mut(&(update.origin, operation)).filter(|indices| !indices.is_empty()) {
            Some(indices) => self.events[indices.remove(0)] = broadcast,
            None => self.events.push(broadcast),
        }
    }

    pub(crate) fn add_delivery(&mut self, node: NodeId, update: UpdateId) {
        self.events.push(Some(DeliveryEvent::Delivered(node, update)));
    }

    /// A replica that recovers reports its deliveries again.
    pub fn events(&self) -> impl Iterator<Item = DeliveryEvent> {
        self.events.iter().flatten().copied()
    }
}
