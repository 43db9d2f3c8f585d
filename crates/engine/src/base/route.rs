//! A fault acts on a relayed message in one of two ways. If it names links on the route, it acts on each of those hops. If it names
//! only the sender and the recipient, it acts once, on the last hop.

use crate::base::id::NodeId;
use crate::base::link::Endpoints;

/// The way that a relayed message has come.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// The original sender, as the recipient sees it.
    pub(crate) origin: NodeId,
    /// The faults that have named a link on the way.
    met: Vec<LinkFault>,
}

/// Identifies a fault that must not act twice. A partition needs no entry, because no message survives it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LinkFault {
    /// With its salt.
    Degradation(u64),
    /// With its index.
    Step(usize),
}

impl Route {
    pub(crate) fn new(origin: NodeId) -> Route {
        Route { origin, met: Vec::new() }
    }

    pub(crate) fn meet(&mut self, fault: LinkFault) {
        if !self.met.contains(&fault) {
            self.met.push(fault);
        }
    }

    /// Whether the fault acts on the last hop only because it names the sender and the recipient. `names` tests a pair of nodes.
    pub(crate) fn is_named_by_ends(&self, fault: LinkFault, last_link: Endpoints, names: impl Fn(Endpoints) -> bool) -> bool {
        names((self.origin, last_link.1)) && !names(last_link) && !self.met.contains(&fault)
    }
}
