//! Routes that avoid crashed relays and cut links, once routing has noticed them. Protocols still see the same neighbours.
//!
//! Where no detour exists, a message takes its usual route. It is then lost at the fault, or arrives if that has just ended.

use super::Links;
use crate::base::id::{NodeId, NodeSet};
use crate::config::partitions::Partitions;
use crate::config::topology::{Graph, Routes};

/// The faults that matter to routing, at one instant.
#[derive(Clone, Debug)]
pub(crate) struct RoutingView {
    pub(crate) down: NodeSet,
    pub(crate) partitions: Partitions,
}

#[derive(Clone, Debug)]
pub(super) struct Detours {
    view: RoutingView,
    /// The links that work in both directions, and whose ends are up.
    pub(super) graph: Graph,
    pub(super) routes: Routes,
}

impl Detours {
    /// `None` if all links work.
    fn new(all_links: &Graph, view: RoutingView) -> Option<Box<Detours>> {
        let is_up = |node: NodeId| !view.down.contains(node);
        let works = |one: NodeId, other: NodeId| is_up(one) && is_up(other) && view.partitions.are_linked(one, other);
        let edges: Vec<(u32, u32)> = all_links.edges().filter(|&(one, other)| works(NodeId(one), NodeId(other))).collect();
        let has_fault = !view.down.is_empty() || view.partitions.any_active;
        has_fault.then(|| Box::new(Detours { graph: Graph::new(all_links.len(), &edges), routes: Routes::new(), view }))
    }

    /// `None` if no working links lead to `to`.
    pub(super) fn next_hop(&mut self, from: NodeId, to: NodeId) -> Option<NodeId> {
        if self.graph.has_edge(from, to) { Some(to) } else { self.routes.next_hop(&self.graph, from, to) }
    }
}

impl Links {
    /// Makes the routes avoid exactly these faults.
    pub(crate) fn reroute(&mut self, view: RoutingView) {
        let graph = self.graph.as_ref().expect("a network that reroutes has a graph");
        self.detours = Detours::new(graph, view);
    }

    /// Call this after the graph has changed.
    pub(super) fn renew_detours(&mut self) {
        if let Some(detours) = self.detours.take() {
            self.reroute(detours.view);
        }
    }

    pub(crate) fn has_detours(&self) -> bool {
        self.detours.is_some()
    }
}
