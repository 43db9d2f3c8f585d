//! Tests that the faults that the nemesis draws for one fault kind do not depend on its other kinds, nodes or durations.

use super::common::{NODES, all_kinds, churn, fault_kind, faults_by_node, nemesis_until, periodic, plain_context};
use quorate_effort::effort;
use quorate_engine::fault::{ScheduledFault, UnsyncedTail};
use quorate_engine::id::NodeSet;
use quorate_engine::nemesis::{Absence, FaultKind, Nemesis, NemesisContext, Pattern, TargetNodes};
use quorate_engine::time::SECOND;

/// Returns fault kinds that target disjoint sets of nodes and so cannot interfere, and the total number of nodes. Omits outages,
/// which affect whole regions or all nodes.
fn kinds_with_separate_nodes() -> (Vec<FaultKind>, u32) {
    let kinds: Vec<FaultKind> = all_kinds(NODES);
    let kind_count = kinds.len() as u32;
    let with_own_nodes = |(index, kind): (u32, FaultKind)| FaultKind {
        targets: TargetNodes::Nodes(NodeSet::range(5 * index, 5 * index + 5)),
        node_count: 2,
        ..kind
    };
    let is_outage = |kind: &FaultKind| matches!(kind.pattern, Pattern::Outage { .. });
    ((0..).zip(kinds).map(with_own_nodes).filter(|kind| !is_outage(kind)).collect(), 5 * kind_count)
}

#[test]
fn combined_kinds_have_the_same_schedules_as_separate_ones() {
    let (kinds, nodes) = kinds_with_separate_nodes();
    let regions = [NodeSet::range(0, 20), NodeSet::range(20, nodes)];
    let context = NemesisContext { regions: &regions, ..plain_context(nodes) };
    for swarm in [false, true] {
        let nemesis_with =
            |kinds: &[FaultKind]| Nemesis { swarm, kinds: kinds.to_vec(), ..nemesis_until(60 * SECOND, Vec::new()) };
        for seed in 0..effort(2, 60) {
            let faults_with = |kinds: &[FaultKind]| nemesis_with(kinds).schedule(seed, &[], &context);
            let separate_faults: Vec<ScheduledFault> = kinds.chunks(1).flat_map(faults_with).collect();
            let expected = faults_by_node(&separate_faults);
            assert_eq!(faults_by_node(&faults_with(&kinds)), expected, "seed {seed}");
            let reversed: Vec<FaultKind> = kinds.iter().rev().cloned().collect();
            assert_eq!(faults_by_node(&faults_with(&reversed)), expected, "the order of kinds does not matter");
        }
    }
}

#[test]
fn adding_a_node_does_not_change_the_churn_of_others() {
    let churn_among = |nodes| nemesis_until(90 * SECOND, vec![fault_kind(0, nodes, churn(Absence::Left))]);
    for seed in 0..30 {
        let six_nodes = faults_by_node(&churn_among(6).schedule(seed, &[], &plain_context(8)));
        let seven_nodes = faults_by_node(&churn_among(7).schedule(seed, &[], &plain_context(8)));
        let without_last_node: Vec<_> = seven_nodes.into_iter().filter(|(_, description)| !description.contains("n6")).collect();
        assert_eq!(six_nodes, without_last_node);
    }
}

#[test]
fn affected_nodes_do_not_depend_on_the_duration() {
    let crash_kind = |duration| periodic(5 * SECOND, duration, fault_kind(0, 9, Pattern::Crash(UnsyncedTail::Lost)));
    let crashes = |duration, seed| {
        let faults = nemesis_until(60 * SECOND, vec![crash_kind(duration)]).schedule(seed, &[], &plain_context(9));
        faults.into_iter().filter(|entry| entry.fault.name() == "crash").map(|entry| entry.fault).collect::<Vec<_>>()
    };
    for seed in 0..30 {
        let (short, long) = (crashes(1, seed), crashes(3 * SECOND, seed));
        assert!(long.len() > 5 && short[..long.len()] == long[..]);
    }
}
