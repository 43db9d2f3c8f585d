//! The rules of cost that epidemic protocols and replicated data types share.

mod repeats;
mod rounds;

use quorate::costs::{CostEvent, Step};
pub use quorate_engine::actions::costs::starts_handler;
use quorate_engine::setup::Setup;
use quorate_engine::topology::Graph;
use quorate_engine::{Actor, NodeId};
pub use repeats::RepeatAudit;
pub use rounds::{RoundAudit, closed_form_of_rounds};

/// # Errors
/// `reason`, unless the rule holds.
pub fn require(holds: bool, reason: impl std::fmt::Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(reason.to_string()) }
}

/// 2e - (n - 1): each node forwards on all its links but the one to its source. `None` if the links change during the run.
pub(crate) fn flooding_message_count(setup: &Setup) -> Option<f64> {
    if !setup.network.changes.is_empty() {
        return None;
    }
    let nodes = f64::from(setup.nodes);
    let graph = setup.network.topology.graph(setup.nodes, setup.seed).ok()?;
    let link_ends = graph.map_or(nodes * (nodes - 1.0), |graph| 2.0 * f64::from(graph.edge_count()));
    Some(link_ends - (nodes - 1.0))
}

/// What the running handler may still send or log.
pub struct Allowance<K>(Vec<K>);

impl<K> Default for Allowance<K> {
    fn default() -> Allowance<K> {
        Allowance(Vec::new())
    }
}

impl<K: PartialEq> Allowance<K> {
    /// Takes every event of the run, before any grant.
    pub fn observe<A: Actor>(&mut self, event: CostEvent<'_, A>) {
        if starts_handler(event) {
            self.0.clear();
        }
    }

    pub fn grant(&mut self, item: K) {
        self.0.push(item);
    }

    /// # Errors
    /// `reason`, unless the item was granted and is unspent.
    pub fn spend(&mut self, item: &K, reason: &str) -> Result<(), String> {
        let index = self.0.iter().position(|granted| granted == item).ok_or(reason)?;
        self.0.swap_remove(index);
        Ok(())
    }
}

/// The run's topology, built on first use. `None` for a full mesh, and for a network that changes.
#[derive(Default)]
pub struct Neighbours(std::cell::OnceCell<Option<Graph>>);

impl Neighbours {
    /// # Errors
    /// Unless `to` is a neighbour of the step's node.
    pub fn check<A: Actor>(&self, step: &Step<'_, A>, to: NodeId) -> Result<(), String> {
        let network = &step.run.network;
        let build = || network.topology.graph(step.nodes, step.run.seed).ok().flatten().filter(|_| network.changes.is_empty());
        let is_linked = self.0.get_or_init(build).as_ref().map_or(to != step.node, |graph| graph.has_edge(step.node, to));
        require(is_linked, format_args!("{to} is not its neighbour"))
    }
}
