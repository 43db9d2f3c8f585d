//! Fault targets that are resolved during the run, such as the leader at the time of the fault.

use crate::base::id::{NodeId, NodeSet};

/// A node that is chosen when the fault happens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DynamicTarget {
    pub selector: TargetSelector,
    /// The target's id. Faults with the same id share the node that the first of them found, so a restart hits the crashed node.
    pub number: u32,
    /// For each of the fault's node sets, the nodes to add, as offsets from the target modulo the node count: 0 is the target and
    /// 1 is the next node. A node that is added to one set is removed from the sets to which it is not added.
    pub members: Vec<NodeSet>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TargetSelector {
    /// The node that most recently reported a fact (such as "elected") with this name.
    LastToState(&'static str),
    /// The node at which the fault's trigger fired.
    TriggeringNode,
}

impl DynamicTarget {
    /// A target that adds just the selected node to the fault's first node set.
    pub fn single(selector: TargetSelector, number: u32) -> DynamicTarget {
        DynamicTarget { selector, number, members: vec![NodeSet::one(NodeId(0))] }
    }

    /// Adds the dynamic members to the fault's sets, once the target is known.
    pub(super) fn resolve(&self, sets: Vec<&mut NodeSet>, target: NodeId, node_count: u32) {
        let all_offsets = self.members.iter().flat_map(|offsets| offsets.ranges()).copied();
        let dynamic_nodes = nodes_at_offsets(&NodeSet::from_ranges(all_offsets), target, node_count);
        for (index, set) in sets.into_iter().enumerate() {
            let members = self.members.get(index).map(|offsets| nodes_at_offsets(offsets, target, node_count));
            *set = set.without(&dynamic_nodes).union(&members.unwrap_or_default());
        }
    }
}

/// Returns the nodes at these offsets from the target. Offsets wrap around, so one range may split into two.
fn nodes_at_offsets(offsets: &NodeSet, target: NodeId, node_count: u32) -> NodeSet {
    NodeSet::from_ranges(offsets.ranges().iter().flat_map(|&(low, high)| {
        let (low, high) = (low + target.0, high + target.0);
        [(low.min(node_count), high.min(node_count)), (low.max(node_count) - node_count, high.max(node_count) - node_count)]
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: u32 = 5;

    fn node_set(bits: u32) -> NodeSet {
        (0..NODES).filter(|node| bits >> node & 1 != 0).map(NodeId).collect()
    }

    #[test]
    fn dynamic_members_override_static_members() {
        let (first_static, second_static) = (node_set(0b10110), node_set(0b01111));
        for (target, first, second) in
            (0..NODES).flat_map(|target| (0u32..32).flat_map(move |first| (0u32..32).map(move |second| (target, first, second))))
        {
            let members = vec![node_set(first), node_set(second)];
            let dynamic = DynamicTarget { members, ..DynamicTarget::single(TargetSelector::TriggeringNode, 0) };
            let mut sets = [first_static.clone(), second_static.clone()];
            dynamic.resolve(sets.iter_mut().collect(), NodeId(target), NODES);
            for node in (0..NODES).map(NodeId) {
                let bit = 1 << ((node.0 + NODES - target) % NODES);
                let is_dynamic = (first | second) & bit != 0;
                let expected = [(first, &first_static), (second, &second_static)]
                    .map(|(offsets, static_members)| if is_dynamic { offsets & bit != 0 } else { static_members.contains(node) });
                assert_eq!([0, 1].map(|set| sets[set].contains(node)), expected, "{node}: {first:b} {second:b} from {target}");
            }
        }
    }
}
