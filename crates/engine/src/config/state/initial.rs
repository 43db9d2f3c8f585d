//! The states from which the nodes of a run start.

use super::State;
use crate::base::datum::Datum;
use crate::base::id::{NodeId, OpId};
use crate::config::setup::Settings;
use std::collections::BTreeMap;
use std::fmt;

/// Far above the operations of any run.
const FIRST_PAST_OPERATION: u32 = 1_000_000_000;

/// The id of an operation that took place before an initial state. It has no client, so the engine ignores replies to it.
pub fn past_operation(number: u32) -> OpId {
    OpId(FIRST_PAST_OPERATION.saturating_add(number))
}

/// Why nodes cannot start from the given states.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InitialError {
    node: NodeId,
    variable: &'static str,
    message: String,
}

impl InitialError {
    /// `message` should name the rule that the state breaks.
    pub fn new(node: NodeId, variable: &'static str, message: impl Into<String>) -> InitialError {
        InitialError { node, variable, message: message.into() }
    }
}

impl fmt::Display for InitialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}: {}", self.node, self.variable, self.message)
    }
}

#[derive(Clone, Eq, Default, Debug)]
pub struct Initial {
    /// For the variables that a node's own state omits.
    pub common: State,
    pub by_node: BTreeMap<NodeId, State>,
    /// Their violations are ignored, because they need the past.
    pub unjudged_checks: Vec<&'static str>,
}

/// Ignores the order of the variables, which TOML does not keep: a table follows the plain values.
impl PartialEq for Initial {
    fn eq(&self, other: &Initial) -> bool {
        self.variables() == other.variables() && self.unjudged_checks == other.unjudged_checks
    }
}

impl Initial {
    /// The given variables of each node. Those of `None` are the common ones.
    fn variables(&self) -> BTreeMap<Option<NodeId>, BTreeMap<&'static str, &Datum>> {
        let own = self.by_node.iter().map(|(node, state)| (Some(*node), state));
        own.chain([(None, &self.common)]).map(|(node, state)| (node, state.iter().collect())).collect()
    }

    pub fn state(&self, node: NodeId) -> State {
        let values = self.common.iter().chain(self.by_node.get(&node).into_iter().flat_map(State::iter));
        values.map(|(name, value)| (name, value.clone())).collect()
    }

    pub fn states(&self, node_count: u32) -> Vec<State> {
        (0..node_count).map(|node| self.state(NodeId(node))).collect()
    }
}

impl Settings {
    #[inline]
    pub(crate) fn is_past(&self, operation: OpId) -> bool {
        operation.0 >= FIRST_PAST_OPERATION && self.initial.is_some()
    }
}
