//! Tests that each shape of the nemesis's random partitions has its documented properties, for many seeds and cluster sizes.

use super::common::{fault_kind, nemesis_until, plain_context};
use super::model::can_send;
use quorate_effort::effort;
use quorate_engine::NodeId;
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::id::NodeSet;
use quorate_engine::nemesis::{FaultKind, NemesisContext, PartitionShape, Pattern};
use quorate_engine::time::SECOND;
use std::collections::BTreeSet;

/// The partitions of this shape that a nemesis generates over many seeds.
fn partitions(shape: PartitionShape, nodes: u32, target_count: u32) -> Vec<Partition> {
    let regions = [NodeSet::range(0, nodes / 3), NodeSet::range(nodes / 3, nodes), NodeSet::default()];
    let context = NemesisContext { regions: &regions, ..plain_context(nodes) };
    let kind = FaultKind { node_count: target_count, ..fault_kind(0, nodes, Pattern::Partition(vec![shape])) };
    let nemesis = nemesis_until(60 * SECOND, vec![kind]);
    // Each seed gives about 14 partitions. The checks take quadratic time, so large clusters use fewer seeds.
    let faults =
        (0..if nodes > 20 { effort(1, 3) } else { effort(8, 40) }).flat_map(|seed| nemesis.schedule(seed, &[], &context));
    faults.filter_map(|entry| if let Fault::Partition(_, partition) = entry.fault { Some(partition) } else { None }).collect()
}

/// Calls `check` on each generated partition, and asserts that the sample is large enough.
fn check_partitions(shape: PartitionShape, nodes: u32, target_count: u32, check: impl Fn(&Partition)) {
    let partitions = partitions(shape, nodes, target_count);
    partitions.iter().for_each(check);
    assert!(partitions.len() > if nodes > 20 { effort(6, 20) } else { effort(60, 300) });
}

/// The nodes with which a node can exchange messages in both directions, including itself.
fn reachable_from(partition: &Partition, nodes: u32, node: u32) -> BTreeSet<u32> {
    let reaches_both_ways = |other: u32| {
        let (start, other) = (NodeId(node), NodeId(other));
        start == other || (can_send(partition, start, other) && can_send(partition, other, start))
    };
    (0..nodes).filter(|other| reaches_both_ways(*other)).collect()
}

fn reachable_sets(partition: &Partition, nodes: u32) -> Vec<BTreeSet<u32>> {
    (0..nodes).map(|node| reachable_from(partition, nodes, node)).collect()
}

#[test]
fn halves_have_nearly_equal_size() {
    for nodes in [2, 3, 4, 5, 10, 101] {
        check_partitions(PartitionShape::Halves, nodes, 1, |partition| {
            let reachable_sets: BTreeSet<_> = reachable_sets(partition, nodes).into_iter().collect();
            let sizes: Vec<usize> = reachable_sets.iter().map(BTreeSet::len).collect();
            assert!(sizes.len() == 2 && sizes[0].abs_diff(sizes[1]) <= 1 && sizes.iter().sum::<usize>() == nodes as usize);
        });
    }
}

#[test]
fn isolated_nodes_only_reach_each_other() {
    for (nodes, isolated_size) in [(2, 1), (5, 2), (9, 4)] {
        check_partitions(PartitionShape::Isolate, nodes, isolated_size, |partition| {
            let reachable_sets = reachable_sets(partition, nodes);
            let count_reaching = |size: u32| reachable_sets.iter().filter(|reachable| reachable.len() == size as usize).count();
            let total = count_reaching(isolated_size) + count_reaching(nodes - isolated_size);
            assert!(total == nodes as usize || isolated_size * 2 == nodes);
        });
    }
    assert_eq!(partitions(PartitionShape::Isolate, 3, 3), [], "isolating all nodes has no effect");
}

#[test]
fn one_way_partitions_affect_a_single_direction() {
    check_partitions(PartitionShape::OneWay, 7, 2, |partition| {
        let Partition::OneWay(from, to) = partition else { panic!("{partition}") };
        assert!(from.len() + to.len() == 7 && from.len().min(to.len()) == 2);
        for (sender, receiver) in from.iter().flat_map(|one| to.iter().map(move |other| (one, other))) {
            assert!(!can_send(partition, sender, receiver) && can_send(partition, receiver, sender));
        }
    });
    let sender_counts: BTreeSet<u64> =
        partitions(PartitionShape::OneWay, 7, 2).iter().map(|partition| partition.sets()[0].len()).collect();
    assert_eq!(sender_counts, BTreeSet::from([2, 5]), "either outgoing or incoming messages are lost");
}

#[test]
fn bridges_have_exactly_one_node_that_reaches_all() {
    for nodes in [3, 4, 5, 8, 64] {
        check_partitions(PartitionShape::Bridge, nodes, 1, |partition| {
            let reachable_sets = reachable_sets(partition, nodes);
            assert_eq!(reachable_sets.iter().filter(|reachable| reachable.len() == nodes as usize).count(), 1);
            let sides: BTreeSet<_> = reachable_sets.iter().filter(|reachable| reachable.len() < nodes as usize).collect();
            let sizes: Vec<usize> = sides.iter().map(|reachable| reachable.len()).collect();
            // Both sides include the bridge.
            assert!(sizes.len() == 2 && sizes[0].abs_diff(sizes[1]) <= 1 && sizes.iter().sum::<usize>() == nodes as usize + 1);
        });
    }
}

#[test]
fn nodes_of_a_ring_reach_different_majorities() {
    for nodes in (4..=12).chain(effort(vec![64], vec![31, 32, 63, 64, 65, 95, 100, 257])) {
        check_partitions(PartitionShape::RingOfMajorities, nodes, 1, |partition| {
            let reachable_sets = reachable_sets(partition, nodes);
            let majority_sizes = nodes as usize / 2 + 1..nodes as usize;
            assert!(reachable_sets.iter().all(|reachable| majority_sizes.contains(&reachable.len())), "{nodes}");
            // A ring of more than 63 nodes is divided into 32 slices, and all nodes of a slice reach the same majority.
            let distinct_majority_count = if nodes <= 63 { nodes as usize } else { 32 };
            assert_eq!(reachable_sets.iter().collect::<BTreeSet<_>>().len(), distinct_majority_count, "{nodes}");
        });
    }
}

#[test]
fn small_clusters_have_no_rings_or_bridges() {
    assert_eq!(partitions(PartitionShape::RingOfMajorities, 3, 1), []);
    assert_eq!(partitions(PartitionShape::Bridge, 2, 1), []);
}

#[test]
fn partial_partitions_separate_a_single_pair() {
    check_partitions(PartitionShape::Partial, 6, 1, |partition| {
        let reachable_sets = reachable_sets(partition, 6);
        let separated: Vec<usize> = (0..6).filter(|&node| reachable_sets[node].len() < 6).collect();
        assert!(separated.len() == 2 && separated.iter().all(|&node| reachable_sets[node].len() == 5));
    });
}

#[test]
fn region_partitions_isolate_a_whole_region() {
    check_partitions(PartitionShape::Region, 9, 1, |partition| {
        let regions: BTreeSet<BTreeSet<u32>> = BTreeSet::from([(0..3).collect(), (3..9).collect()]);
        assert_eq!(reachable_sets(partition, 9).into_iter().collect::<BTreeSet<_>>(), regions);
    });
}

#[test]
fn all_shapes_occur() {
    let nemesis = nemesis_until(3_000 * SECOND, vec![fault_kind(0, 5, Pattern::Partition(PartitionShape::ALL.to_vec()))]);
    let regions = [NodeSet::range(0, 2), NodeSet::range(2, 5)];
    let faults = nemesis.schedule(1, &[], &NemesisContext { regions: &regions, ..plain_context(5) });
    // Identify each shape by the sizes of its groups. Add 100 to the sizes of a one-way partition, to tell it apart.
    let shapes: BTreeSet<Vec<usize>> = faults
        .iter()
        .filter_map(|entry| match &entry.fault {
            Fault::Partition(_, Partition::Groups(groups)) => Some(groups.iter().map(|group| group.len() as usize).collect()),
            Fault::Partition(_, Partition::OneWay(from, to)) => Some(vec![100 + from.len() as usize, 100 + to.len() as usize]),
            _ => None,
        })
        .collect();
    let halves_or_region = [vec![2, 3]];
    let other_shapes = [vec![1, 4], vec![101, 104], vec![104, 101], vec![3, 3], vec![2; 5], vec![1, 1], vec![3, 2]];
    let expected: BTreeSet<Vec<usize>> = halves_or_region.into_iter().chain(other_shapes).collect();
    assert_eq!(shapes, expected);
}
