//! Parses the `partition` fault. Every form is reduced to either a list of groups or a one-way cut between two sets.

use crate::plan::Flapping;
use crate::text::divisions::require_plain_division;
use crate::text::error::ParseResult;
use crate::text::schema::faults::FLAPPING;
use crate::text::spanned_value::SpannedValue;
use crate::text::targets::{TargetParser, TargetSet};
use quorate_engine::fault::Partition;
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::time::{Nanos, format_duration};

pub(super) fn parse_partition(value: &SpannedValue<'_>, targets: &mut TargetParser<'_>) -> ParseResult<Partition> {
    let keys: Vec<(&str, SpannedValue<'_>)> = PARTITION_KEYS.iter().filter_map(|key| Some((*key, value.get(key)?))).collect();
    match &keys[..] {
        [("groups", list)] => parse_groups(list, targets),
        [("from" | "to", _)] | [("from", _), ("to", _)] => {
            let sides = targets.parse_sides(value)?;
            let [from, to] = targets.finish_pair(value, sides, "a node cannot be cut off from itself")?;
            Ok(Partition::OneWay(from, to))
        }
        [("isolate", isolated)] => parse_isolated(isolated, targets),
        [("bridge", bridge)] => parse_bridge(bridge, targets),
        [("ring-of-majorities", ring)] => parse_ring_of_majorities(ring, targets),
        [("partial", sides)] => parse_partial(sides, targets),
        _ => Err(value.problem(
            "a partition needs exactly one of groups, isolate, from/to, bridge, ring-of-majorities or partial; for example, write \
             { isolate = SET }",
        )),
    }
}

/// The keys that select the form of the partition. They are mutually exclusive, except for `from` and `to`.
const PARTITION_KEYS: [&str; 7] = ["groups", "from", "to", "isolate", "bridge", "ring-of-majorities", "partial"];

/// Parses `isolate`, which cuts a set off from all other nodes.
fn parse_isolated(value: &SpannedValue<'_>, targets: &mut TargetParser<'_>) -> ParseResult<Partition> {
    let set = targets.parse_set(value)?;
    let others = targets.complement(value, &set)?;
    targets.finish(value, vec![set, others]).map(Partition::Groups)
}

/// The engine stores a node's group memberships in a 64-bit mask.
const GROUPS_MAX: usize = 64;

fn parse_groups(value: &SpannedValue<'_>, targets: &mut TargetParser<'_>) -> ParseResult<Partition> {
    let Some(items) = value.list() else {
        return Err(
            value.problem(format!("expected a list of groups, such as [\"0..60\", \"60..100\"], found {}", value.describe()))
        );
    };
    if items.len() < 2 {
        return Err(value.problem(format!("a partition needs at least 2 groups, found {}", items.len())));
    }
    if items.len() > GROUPS_MAX {
        return Err(value.problem(format!("a partition can have at most {GROUPS_MAX} groups, found {}", items.len())));
    }
    let sets: Vec<TargetSet> = items.iter().map(|item| targets.parse_set(item)).collect::<Result<_, _>>()?;
    let fixed_nodes: Vec<&NodeSet> = sets.iter().map(|set| &set.nodes).collect();
    require_plain_division(value, &items, &fixed_nodes, targets.cluster.count)?;
    // Groups that are computed from parameters have been fitted to the size on purpose.
    let is_computed =
        items.iter().flat_map(SpannedValue::items).any(|part| part.text().is_ok_and(|text| part.contains_parameter(text)));
    if !is_computed {
        warn_of_bridges(value, &sets, targets.cluster.all_nodes());
    }
    targets.finish(value, sets).map(Partition::Groups)
}

/// Warns of nodes in no group, which reach all others. A dynamic target may be any of them.
fn warn_of_bridges(value: &SpannedValue<'_>, sets: &[TargetSet], all_nodes: NodeSet) {
    let unlisted = sets.iter().fold(all_nodes, |rest, set| rest.without(&set.nodes));
    let dynamic_count: u64 = sets.iter().map(|set| set.distances.len()).sum();
    if unlisted.len() > dynamic_count {
        let nodes = match dynamic_count {
            0 => format!("the nodes {unlisted}"),
            _ => format!("{} of the nodes", unlisted.len() - dynamic_count),
        };
        let problem = format!("no group lists {nodes}, so they reach all groups and can pass messages on");
        value.warn(&format!("{problem}; add them to a group, or write partial = [SET, SET] if that is meant"));
    }
}

/// Parses `bridge`. The other nodes are split into a lower and an upper half, and the bridge node belongs to both groups.
fn parse_bridge(value: &SpannedValue<'_>, targets: &mut TargetParser<'_>) -> ParseResult<Partition> {
    let set = targets.parse_set(value)?;
    if set.len() != 1 {
        return Err(value.problem(format!("a bridge must be a single node, found {}; name one node, or use groups", set.len())));
    }
    let is_static = set.distances.is_empty();
    // A dynamic target, such as "leader", has no node number yet, so the halves then consist of offsets from the target.
    let bridge = if is_static { &set.nodes } else { &set.distances };
    let others: Vec<NodeId> = targets.cluster.all_nodes().without(bridge).iter().collect();
    if others.len() < 2 {
        return Err(value.problem("a bridge needs at least 3 nodes in the scenario"));
    }
    let (lower_half, upper_half) = others.split_at(others.len().div_ceil(2));
    let half = |nodes: &[NodeId]| match add_nodes(bridge, nodes) {
        half if is_static => set.with_nodes(half),
        half => set.at_distances(half),
    };
    targets.finish(value, vec![half(lower_half), half(upper_half)]).map(Partition::Groups)
}

fn add_nodes(set: &NodeSet, nodes: &[NodeId]) -> NodeSet {
    NodeSet::from_ranges(nodes.iter().map(|node| (node.0, node.0 + 1)).chain(set.ranges().iter().copied()))
}

/// Parses `ring-of-majorities`. Each node starts a group of consecutive nodes on the ring. The groups overlap just enough for
/// every node to reach a majority.
fn parse_ring_of_majorities(value: &SpannedValue<'_>, targets: &TargetParser<'_>) -> ParseResult<Partition> {
    let target_set = targets.parse_set(value)?;
    if !target_set.distances.is_empty() {
        return Err(value.problem("a ring of majorities cannot have a dynamic target; write \"all\" or node numbers"));
    }
    let set = target_set.nodes;
    if set.len() > GROUPS_MAX as u64 {
        return Err(value.problem(format!("a ring of majorities can have at most {GROUPS_MAX} nodes, found {}", set.len())));
    }
    let ring: Vec<NodeId> = set.iter().collect();
    let size = ring.len();
    if size < 4 {
        return Err(value.problem(format!("a ring of majorities needs at least 4 nodes, found {size}")));
    }
    // Each node shares a group with this many neighbours on either side, which gives it a majority.
    let neighbours_per_side = (size / 2).div_ceil(2);
    let group_starting_at = |first: usize| {
        let members: Vec<NodeId> = (first..=first + neighbours_per_side).map(|index| ring[index % size]).collect();
        add_nodes(&NodeSet::default(), &members)
    };
    Ok(Partition::Groups((0..size).map(group_starting_at).collect()))
}

/// Parses `partial`: two sets that cannot reach each other. Nodes outside both sets are unaffected.
fn parse_partial(value: &SpannedValue<'_>, targets: &mut TargetParser<'_>) -> ParseResult<Partition> {
    let [first, second] = value.pair("[\"0..2\", \"3..5\"]")?;
    let (first, second) = (targets.parse_set(&first)?, targets.parse_set(&second)?);
    let shared_node = first.nodes.iter().find(|node| second.nodes.contains(*node));
    match shared_node {
        Some(node) => Err(value.problem(format!("node {} is on both sides; remove it from one side", node.0))),
        None => targets.finish(value, vec![first, second]).map(Partition::Groups),
    }
}

/// Maximum number of down/up cycles of a flapping partition.
const FLAPS_MAX: u64 = 10_000;

/// Parses the phases of a partition that repeatedly heals and returns during `fault_duration`.
pub(super) fn parse_flapping(value: &SpannedValue<'_>, fault_duration: Option<Nanos>) -> ParseResult<Flapping> {
    let Some(duration) = fault_duration else {
        return Err(value.problem("a flapping partition needs a duration; add for = \"10s\""));
    };
    let Flapping { down, up } = (FLAPPING.read)(value)?;
    if down >= duration {
        return Err(value.problem(format!(
            "a down phase of {} covers the whole fault of {}, so the partition never heals; shorten \"down\", or remove \"flapping\"",
            format_duration(down),
            format_duration(duration)
        )));
    }
    let cycle_count = duration.div_ceil(down.saturating_add(up));
    if cycle_count > FLAPS_MAX {
        return Err(value.problem(format!(
            "the partition would start {cycle_count} times within {}; the maximum is {FLAPS_MAX}, so write longer phases",
            format_duration(duration)
        )));
    }
    Ok(Flapping { down, up })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::nodes::Cluster;

    fn can_reach(groups: &[NodeSet], from: u32, to: u32) -> bool {
        groups.iter().any(|group| group.contains(NodeId(from)) && group.contains(NodeId(to)))
    }

    /// Parses the partition `kind = value` in a scenario with `node_count` nodes.
    fn parse(kind: &str, value: &str, node_count: u32) -> ParseResult<Partition> {
        use crate::arithmetic::Parameters;
        use crate::text::spanned_value::ValueContext;
        use crate::text::{Files, tree};
        let document = tree::parse_document(&format!("{kind} = {value}")).unwrap();
        let (parameters, files) = (&Parameters::default(), &Files::default());
        let context = ValueContext {
            parameters,
            files,
            registry: &quorate_harness::registry::Registry::new(),
            warnings: &Default::default(),
            data_files: &Default::default(),
            bodies: &[],
            is_stored: false,
            comment_rules: crate::text::stored::CURRENT_COMMENT_RULES,
        };
        parse_partition(
            &SpannedValue::root(&document, context),
            &mut TargetParser::new(&Cluster::without_regions(node_count), false, 0),
        )
    }

    #[test]
    fn in_a_ring_each_node_reaches_a_different_majority() {
        for node_count in 4..=64 {
            let Ok(Partition::Groups(groups)) = parse("ring-of-majorities", "\"all\"", node_count) else {
                panic!("{node_count}")
            };
            assert_eq!(groups.len(), node_count as usize);
            let reached_by = |from: u32| (0..node_count).filter(|&to| can_reach(&groups, from, to)).collect::<Vec<u32>>();
            let mut reached: Vec<Vec<u32>> = (0..node_count).map(reached_by).collect();
            // A node reaches equally many neighbours on both sides, so it may reach one node more than a bare majority.
            let majority = node_count as usize / 2 + 1;
            assert!(
                reached.iter().all(
                    |reachable| (majority..=majority + 1).contains(&reachable.len()) && reachable.len() < node_count as usize
                ),
                "{reached:?}"
            );
            reached.sort();
            reached.dedup();
            assert_eq!(reached.len(), node_count as usize, "two of {node_count} nodes reach the same majority");
        }
        assert!(parse("ring-of-majorities", "\"0..3\"", 9).is_err());
        assert!(parse("ring-of-majorities", "\"0..65\"", 99).is_err());
    }

    #[test]
    fn only_the_bridge_reaches_both_halves() {
        for node_count in 3..20 {
            for bridge in 0..node_count {
                let Ok(Partition::Groups(groups)) = parse("bridge", &bridge.to_string(), node_count) else {
                    panic!("{node_count}")
                };
                assert_eq!(groups.len(), 2);
                assert!(groups[0].len() - groups[1].len() <= 1, "{groups:?}");
                assert!((0..node_count).all(|to| can_reach(&groups, bridge, to)));
                let others: Vec<u32> = (0..node_count).filter(|&node| node != bridge).collect();
                let reached = others.iter().filter(|&&to| can_reach(&groups, others[0], to)).count();
                assert_eq!(reached, others.len().div_ceil(2));
            }
        }
    }
}
