//! Roles: named groups of nodes that do different work, such as balancers and servers.

#![warn(missing_docs)]

use crate::base::id::{NodeId, NodeSet};

/// The roles of a run, in the order of their declaration. A node has at most one role, and keeps it for the whole run.
///
/// ```
/// # use quorate_engine::{NodeId, NodeSet, Roles};
/// let roles = Roles::default().with("balancer", NodeSet::range(0, 1)).with("server", NodeSet::range(1, 5));
/// assert_eq!(roles.role_of(NodeId(3)), Some("server"));
/// assert_eq!(roles.nodes_of("server").len(), 4);
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Roles {
    groups: Vec<(String, NodeSet)>,
}

impl Roles {
    /// Adds a role.
    ///
    /// # Panics
    /// If the role exists, or if one of the nodes already has a role.
    #[must_use]
    pub fn with(mut self, role: &str, nodes: NodeSet) -> Roles {
        for (other, other_nodes) in self.iter() {
            assert!(other != role, "two roles are called {role:?}");
            assert!(nodes.without(other_nodes) == nodes, "the roles {other:?} and {role:?} share a node");
        }
        self.groups.push((role.to_string(), nodes));
        self
    }

    /// The role of a node, if it has one.
    pub fn role_of(&self, node: NodeId) -> Option<&str> {
        self.iter().find(|(_, nodes)| nodes.contains(node)).map(|(role, _)| role)
    }

    /// The nodes of a role, whether up or down; `None` if there is no such role.
    pub fn get(&self, role: &str) -> Option<&NodeSet> {
        self.iter().find(|(name, _)| *name == role).map(|(_, nodes)| nodes)
    }

    /// The nodes of a role, whether up or down.
    ///
    /// # Panics
    /// If there is no such role. A run has every role that its protocol lists in `Declaration::ROLES`.
    #[track_caller]
    pub fn nodes_of(&self, role: &str) -> &NodeSet {
        let Some(nodes) = self.get(role) else {
            let names: Vec<&str> = self.iter().map(|(name, _)| name).collect();
            panic!("the protocol asks for the role {role:?}, but the run has the roles {names:?}; add it to `Declaration::ROLES`")
        };
        nodes
    }

    /// Each role with its nodes.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &NodeSet)> + Clone {
        self.groups.iter().map(|(role, nodes)| (role.as_str(), nodes))
    }

    /// Whether there are no roles.
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }
}
