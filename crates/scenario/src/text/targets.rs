//! Parses node sets that may contain a dynamic target: a node that is resolved during the run. It is written as `"leader"`,
//! `"fact:NAME"` (the node that most recently reported that fact about itself) or `"there"` (the node where the trigger fired).
//! Further nodes can be given by their distance from the target, an offset in node numbers: `"leader+1"`, `"leader+1..3"`.

use super::error::ParseResult;
use super::nodes::{Cluster, is_dynamic_target, parse_union};
use super::shares::NodeShares;
use super::spanned_value::SpannedValue;
use quorate_engine::fault::{DynamicTarget, TargetSelector};
use quorate_engine::id::NodeSet;

/// Parses the node sets of one fault and collects their dynamic target. A fault has at most one dynamic target.
pub(crate) struct TargetParser<'a> {
    pub(crate) cluster: &'a Cluster<'a>,
    /// Whether the fault has a trigger. The target `"there"` is valid only if it does.
    has_trigger: bool,
    /// Index of the fault in `[[faults]]`.
    entry_index: u32,
    shares: NodeShares,
    /// The fault's dynamic target, if any. Set by [`TargetParser::finish`].
    pub(crate) target: Option<DynamicTarget>,
}

/// A set of nodes, possibly with a dynamic target.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct TargetSet {
    /// The static members, given by number or region.
    pub(crate) nodes: NodeSet,
    selector: Option<TargetSelector>,
    /// Nodes given by their distance from the target. See [`DynamicTarget::members`].
    pub(crate) distances: NodeSet,
}

impl TargetSet {
    /// Replaces the static members and keeps the dynamic members.
    pub(crate) fn with_nodes(&self, nodes: NodeSet) -> TargetSet {
        TargetSet { nodes, ..self.clone() }
    }

    /// Returns a set with the same target, the given distances and no static members.
    pub(crate) fn at_distances(&self, distances: NodeSet) -> TargetSet {
        TargetSet { nodes: NodeSet::default(), selector: self.selector, distances }
    }

    pub(crate) fn len(&self) -> u64 {
        self.nodes.len() + self.distances.len()
    }
}

impl<'a> TargetParser<'a> {
    pub(crate) fn new(cluster: &'a Cluster<'a>, has_trigger: bool, entry_index: u32) -> TargetParser<'a> {
        TargetParser { cluster, has_trigger, entry_index, shares: NodeShares::default(), target: None }
    }

    /// Parses the node set of a fault that has only one, and calls [`TargetParser::finish`] on it.
    pub(crate) fn parse_only_set(&mut self, value: &SpannedValue<'_>) -> ParseResult<NodeSet> {
        let set = self.parse_set(value)?;
        self.finish(value, vec![set]).map(|mut sets| sets.remove(0))
    }

    /// Parses one of a fault's sets. The caller must then pass all sets to [`TargetParser::finish`].
    pub(crate) fn parse_set(&self, value: &SpannedValue<'_>) -> ParseResult<TargetSet> {
        let (dynamic_items, static_items): (Vec<SpannedValue<'_>>, Vec<SpannedValue<'_>>) =
            value.items().into_iter().partition(is_dynamic_target);
        let (mut selector, mut distances) = (None, NodeSet::default());
        for item in &dynamic_items {
            let (item_selector, item_distances) = self.cluster.parse_selector(item, self.has_trigger)?;
            if selector.is_some_and(|selector| selector != item_selector) {
                return Err(item.problem(TWO_TARGETS_MESSAGE));
            }
            if item_distances.without(&distances) != item_distances {
                return Err(item.problem(format!("{} occurs twice; remove one", item.describe())));
            }
            selector = Some(item_selector);
            distances = distances.union(&item_distances);
        }
        let nodes = if static_items.is_empty() && !dynamic_items.is_empty() {
            NodeSet::default()
        } else {
            parse_union(value, &static_items, self.cluster, &self.shares)?
        };
        if nodes.len() == u64::from(self.cluster.count) && !dynamic_items.is_empty() {
            return Err(value.problem("lists all nodes as well as a dynamic target; remove one of them"));
        }
        Ok(TargetSet { nodes, selector, distances })
    }

    /// Returns all nodes except the static members of `set`. Fails if no node would remain during the run.
    pub(crate) fn complement(&self, value: &SpannedValue<'_>, set: &TargetSet) -> ParseResult<TargetSet> {
        let nodes = self.cluster.all_nodes().without(&set.nodes);
        if nodes.len() <= set.distances.len() {
            return Err(value.problem("contains all nodes, so the other side would be empty; write fewer nodes"));
        }
        // The dynamic members need no handling here: the engine removes them from the static sets during the run.
        Ok(TargetSet { nodes, selector: None, distances: NodeSet::default() })
    }

    /// Parses `from` and `to`, the senders and receivers of one-way links. An omitted side defaults to all other nodes.
    pub(crate) fn parse_sides(&self, value: &SpannedValue<'_>) -> ParseResult<[TargetSet; 2]> {
        match (value.get("from"), value.get("to")) {
            (Some(from), Some(to)) => Ok([self.parse_set(&from)?, self.parse_set(&to)?]),
            (Some(side), None) => {
                let from = self.parse_set(&side)?;
                Ok([from.clone(), self.complement(&side, &from)?])
            }
            (None, side) => {
                let side = side.as_ref().unwrap_or(value);
                let to = self.parse_set(side)?;
                Ok([self.complement(side, &to)?, to])
            }
        }
    }

    /// Calls [`TargetParser::finish`] on two sides. Fails with `message` if both sides are the same single node.
    pub(crate) fn finish_pair(
        &mut self,
        value: &SpannedValue<'_>,
        sides: [TargetSet; 2],
        message: &str,
    ) -> ParseResult<[NodeSet; 2]> {
        if sides[0] == sides[1] && sides[0].len() == 1 {
            return Err(value.problem(format!("{message}; write two different sides")));
        }
        let sides = self.finish(value, sides.into())?;
        Ok(sides.try_into().expect("`finish` returns one set per side"))
    }

    /// Returns the static members of each set and stores the dynamic members in `self.target`.
    pub(crate) fn finish(&mut self, value: &SpannedValue<'_>, sets: Vec<TargetSet>) -> ParseResult<Vec<NodeSet>> {
        let mut selectors = sets.iter().filter_map(|set| set.selector);
        let selector = selectors.next();
        if selectors.any(|other| Some(other) != selector) {
            return Err(value.problem(TWO_TARGETS_MESSAGE));
        }
        let (nodes, members) = sets.into_iter().map(|set| (set.nodes, set.distances)).unzip();
        self.target = selector.map(|selector| DynamicTarget { selector, number: self.entry_index, members });
        Ok(nodes)
    }
}

const TWO_TARGETS_MESSAGE: &str =
    "a fault can have only one of \"leader\", \"fact:NAME\" and \"there\"; select further nodes by offset, such as \"leader+1\"";

/// Rejects dynamic targets in a fault that ends another fault, as `restart` ends `crash`: the target could resolve to a different
/// node by then. `started_by` names the original fault.
pub(crate) fn reject_dynamic_targets(value: &SpannedValue<'_>, started_by: &str) -> ParseResult<()> {
    match value.items().iter().find(|item| is_dynamic_target(item)) {
        None => Ok(()),
        Some(item) => Err(item.problem(format!(
            "{} may have changed since the {started_by}; to end the {started_by} on the same node, add for = \"5s\" to that entry instead",
            item.describe()
        ))),
    }
}
