//! Records which *features* a run reaches, so that a search can tell new behaviour from old. A feature is a hash of an event at a
//! node, the node's abstract state, and either its previous event or the roles in the cluster.
//!
//! The events are messages received, facts, marks and changes of status. The abstract state comes from [`StateSummary`]: the
//! role, and which of the numbers are below the highest that any node has had. It tells a deposed leader from the current one.

use crate::base::collections::HashSet;
use crate::base::id::NodeId;
use crate::base::random::mix;
use crate::base::time::Time;
use crate::base::wire::Wire;
use crate::protocol::state_summary::StateSummary;

/// More nodes in one role than this make no new feature.
const NODES_PER_ROLE_MAX: u32 = 3;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Coverage {
    nodes: Vec<AbstractNode>,
    roles: Vec<Role>,
    /// A hash of the number of nodes in each role.
    cluster: u64,
    highest_values: [u64; 3],
    known: HashSet<u64>,
    /// Each feature with the time of its first occurrence, in order of time.
    pub(crate) features: Vec<(u64, Time)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct AbstractNode {
    /// An index into [`Coverage::roles`].
    role: usize,
    state: u64,
    last_event: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Role {
    name: &'static str,
    digest: u64,
    node_count: u32,
}

impl Coverage {
    pub(crate) fn new(node_count: u32) -> Coverage {
        Coverage {
            nodes: vec![AbstractNode::default(); node_count as usize],
            roles: vec![Role { name: "", digest: 0, node_count }],
            cluster: 0,
            highest_values: [0; 3],
            known: HashSet::default(),
            features: Vec::new(),
        }
    }

    pub(crate) fn set_state(&mut self, id: NodeId, summary: &StateSummary) {
        if self.roles[self.nodes[id.index()].role].name != summary.role {
            self.set_role(id, summary.role);
        }
        let mut is_behind = 0;
        for ((_, value), highest) in summary.values.iter().zip(&mut self.highest_values) {
            *highest = (*highest).max(*value);
            is_behind = is_behind << 1 | u64::from(value < highest);
        }
        let node = &mut self.nodes[id.index()];
        node.state = self.roles[node.role].digest ^ is_behind;
    }

    fn set_role(&mut self, id: NodeId, name: &'static str) {
        let new = self.roles.iter().position(|role| role.name == name).unwrap_or_else(|| {
            self.roles.push(Role { name, digest: name.wire_digest(), node_count: 0 });
            self.roles.len() - 1
        });
        let old = std::mem::replace(&mut self.nodes[id.index()].role, new);
        self.roles[old].node_count -= 1;
        self.roles[new].node_count += 1;
        let present = self.roles.iter().filter(|role| role.node_count > 0);
        self.cluster = present.fold(0, |sum, role| sum ^ mix(role.digest, role.node_count.min(NODES_PER_ROLE_MAX).into()));
    }

    pub(crate) fn add_event(&mut self, now: Time, id: NodeId, event: u64) {
        let node = &mut self.nodes[id.index()];
        let (local, previous) = (mix(node.state, event), std::mem::replace(&mut node.last_event, event));
        self.add_feature(now, local ^ previous);
        self.add_feature(now, !local ^ self.cluster);
    }

    pub(crate) fn add_feature(&mut self, now: Time, feature: u64) {
        if self.known.insert(feature) {
            self.features.push((feature, now));
        }
    }
}
