//! Applies the nemesis's random fault schedules to the reference model, and checks that they are valid, end in time, and respect
//! the limit on unavailable nodes. A fault kind is a pattern with its targets and timing.

use super::common::{
    NODES, all_kinds, churn, exponential, fault_kind, nemesis_until, other_patterns, patterns_with_duration, plain_context,
    uniform,
};
use super::model::{Model, Presence};
use quorate_effort::effort;
use quorate_engine::NodeId;
use quorate_engine::fault::{Fault, Partition, ScheduledFault, UnsyncedTail};
use quorate_engine::id::NodeSet;
use quorate_engine::nemesis::{Absence, FaultKind, Nemesis, NemesisContext, PartitionShape, Pattern, TargetNodes};
use quorate_engine::random::{Purpose, RandomStreams};
use quorate_engine::setup::ClockGroup;
use quorate_engine::spread::Spread;
use quorate_engine::time::{MILLISECOND, SECOND, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

const END_NS: u64 = 60 * SECOND;

/// Applies the faults to a fresh model. Calls `inspect` once per instant, after all faults of that instant.
fn replay(faults: &[ScheduledFault], nodes: u32, inspect: impl FnMut(Time, &Model)) -> Model {
    replay_from(Model::new(nodes), faults, inspect)
}

/// Like [`replay`], but starts from the given model.
fn replay_from(mut model: Model, faults: &[ScheduledFault], mut inspect: impl FnMut(Time, &Model)) -> Model {
    assert!(faults.is_sorted_by_key(|fault| fault.at));
    for simultaneous in faults.chunk_by(|one, other| one.at == other.at) {
        simultaneous.iter().for_each(|fault| model.apply(fault));
        inspect(simultaneous[0].at, &model);
    }
    model
}

/// A fault kind that targets the node that was elected last.
fn leader_kind(pattern: Pattern) -> FaultKind {
    FaultKind { targets: TargetNodes::LastToState("elected"), ..fault_kind(0, 1, pattern) }
}

const LEADER_SHAPES: [PartitionShape; 5] = {
    use PartitionShape::*;
    [Isolate, OneWay, Halves, Bridge, Partial]
};

/// The context of a scenario with [`NODES`] nodes in three regions.
fn three_regions() -> NemesisContext<'static> {
    static REGIONS: LazyLock<[NodeSet; 3]> =
        LazyLock::new(|| [(0, 3), (3, 5), (5, NODES)].map(|(low, high)| NodeSet::range(low, high)));
    NemesisContext { regions: REGIONS.as_slice(), ..plain_context(NODES) }
}

#[test]
fn single_patterns_are_consistent_and_end_in_time() {
    for (index, kind) in all_kinds(NODES).into_iter().enumerate() {
        let name = kind.pattern.name();
        let nemesis = nemesis_until(END_NS, vec![FaultKind { node_count: 2, ..kind }]);
        let mut fault_count = 0;
        for seed in 0..effort(10, 100) {
            let faults = nemesis.schedule(seed, &[], &three_regions());
            fault_count += faults.len();
            let times = faults.iter().map(|entry| entry.at.0);
            assert!(times.clone().min().is_none_or(|first_ns| first_ns >= 5 * SECOND), "{name}: too early");
            assert!(times.max().is_none_or(|last_ns| last_ns <= END_NS), "{name}: too late");
            // The model rejects faults that affect a node twice.
            assert!(replay(&faults, NODES, |_, _| {}).is_initial(), "{name}, seed {seed}: faults remain at the end");
        }
        assert!(fault_count > effort(10, 100), "pattern {index}, {name}: {fault_count} faults");
    }
}

#[test]
fn combined_patterns_are_consistent_and_end_in_time() {
    let nemesis = nemesis_until(END_NS, all_kinds(NODES));
    for seed in 0..effort(5, 300) {
        let faults = nemesis.schedule(seed, &[], &three_regions());
        assert!(faults.len() > 200);
        let model = replay(&faults, NODES, |at, model| assert!(model.is_initial() || at.0 < END_NS));
        assert!(model.is_initial(), "seed {seed}");
    }
}

#[test]
fn the_limit_on_unavailable_nodes_holds() {
    for limit in [0, 1, 2, 3, 5] {
        let (mut observed_max, mut fault_count) = (0, 0);
        for seed in 0..effort(3, 150) {
            let nemesis =
                Nemesis { max_unavailable: Some(limit), swarm: seed % 2 == 0, ..nemesis_until(END_NS, all_kinds(NODES)) };
            let faults = nemesis.schedule(seed, &[], &three_regions());
            fault_count += faults.len();
            replay(&faults, NODES, |at, model| {
                assert!(model.count_unavailable() <= limit as usize, "seed {seed}, {at}: {model:?}");
                observed_max = observed_max.max(model.count_unavailable());
            });
        }
        assert_eq!(observed_max, limit as usize, "some run must reach the limit");
        assert!(fault_count > effort(20, 1_000));
    }
}

#[test]
fn ending_a_fault_does_not_end_those_of_other_kinds() {
    let patterns =
        [Pattern::Crash(UnsyncedTail::Lost), Pattern::Pause, churn(Absence::Left), churn(Absence::Crashed(UnsyncedTail::Lost))];
    let kinds: Vec<FaultKind> =
        (0..).zip(patterns).map(|(number, pattern)| FaultKind { node_count: 2, ..fault_kind(number, 4, pattern) }).collect();
    let all_kinds_nemesis = nemesis_until(END_NS, kinds.clone());
    let mut overlap_count = 0;
    for seed in 0..effort(10, 100) {
        let separate_schedules: Vec<Vec<ScheduledFault>> = kinds
            .iter()
            .map(|kind| Nemesis { kinds: vec![kind.clone()], ..all_kinds_nemesis.clone() }.schedule(seed, &[], &plain_context(4)))
            .collect();
        // At all times, each node must have the most severe of the states that the kinds would give it on their own.
        replay(&all_kinds_nemesis.schedule(seed, &[], &plain_context(4)), 4, |at, model| {
            let mut expected = vec![Presence::Up; 4];
            for faults in &separate_schedules {
                let earlier_faults: Vec<ScheduledFault> = faults.iter().filter(|entry| entry.at <= at).cloned().collect();
                let model = replay(&earlier_faults, 4, |_, _| {});
                for (expected, presence) in expected.iter_mut().zip(&model.presence) {
                    overlap_count += u32::from(*expected != Presence::Up && *presence != Presence::Up);
                    *expected = (*expected).max(*presence);
                }
            }
            assert_eq!(model.presence, expected, "seed {seed}, {at}");
        });
    }
    assert!(overlap_count > effort(100, 1_000), "kinds overlapped only {overlap_count} times");
}

#[test]
fn random_faults_do_not_conflict_with_scheduled_faults() {
    let scenario_faults = scenario_faults();
    let context = NemesisContext { scenario_faults: &scenario_faults, ..three_regions() };
    let mut nemesis = Nemesis { max_unavailable: Some(4), ..nemesis_until(END_NS, all_kinds(NODES)) };
    for seed in 0..effort(6, 200) {
        nemesis.swarm = seed % 3 == 0;
        let mut all_faults = scenario_faults.clone();
        all_faults.extend(nemesis.schedule(seed, &[], &context));
        assert!(all_faults.len() > scenario_faults.len());
        all_faults.sort_by_key(|entry| entry.at);
        // Node 6 is initially absent, because its first fault is to join.
        let mut model = Model::new(NODES);
        model.presence[6] = Presence::Removed;
        let model = replay_from(model, &all_faults, |at, model| assert!(model.count_unavailable() <= 4, "seed {seed}, {at}"));
        let mut expected = [Presence::Up; NODES as usize];
        expected[2] = Presence::Down;
        assert_eq!(model.presence, expected);
    }
}

fn scenario_faults() -> Vec<ScheduledFault> {
    let node_range = NodeSet::range;
    let halves = Partition::Groups(vec![node_range(0, 2), node_range(2, NODES)]);
    let faults = [
        (6, Fault::Crash(node_range(0, 2), UnsyncedTail::Lost)),
        (7, Fault::Slow(node_range(3, 5), 4_000)),
        (8, Fault::Restart(node_range(0, 1))),
        (10, Fault::Join(node_range(6, 7))),
        (12, Fault::Partition(0, halves)),
        (15, Fault::Restart(node_range(1, 2))),
        (20, Fault::Heal(0)),
        (21, Fault::Slow(node_range(3, 4), 1000)),
        (22, Fault::Pause(node_range(4, 6))),
        (29, Fault::Resume(node_range(4, 6))),
        (30, Fault::Slow(node_range(4, 5), 1000)),
        (31, Fault::Drift(node_range(5, 6), 77)),
        (40, Fault::Crash(node_range(2, 3), UnsyncedTail::Torn)),
    ];
    faults.into_iter().map(|(at_s, fault)| ScheduledFault::new(Time(at_s * SECOND), fault)).collect()
}

#[test]
fn the_initial_drift_of_clocks_is_restored() {
    let clocks = ClockGroup::of_all(NODES, Spread::ZERO, Spread::Uniform(-50_000, 50_000));
    let context = NemesisContext { clocks: &clocks, ..plain_context(NODES) };
    let drift = Pattern::Drift(Spread::Constant(300_000));
    let nemesis = nemesis_until(END_NS, vec![FaultKind { node_count: 3, ..fault_kind(0, NODES, drift) }]);
    for seed in 0..50 {
        let key = RandomStreams::from_seed(seed).stream(Purpose::Clock);
        let (mut started_count, mut ended_count) = (0, 0);
        for entry in nemesis.schedule(seed, &[], &context) {
            let Fault::Drift(nodes, ppb) = &entry.fault else { panic!("{entry:?}") };
            if *ppb == 300_000 {
                started_count += nodes.len();
            } else {
                ended_count += nodes.len();
                assert!(nodes.iter().all(|node| clocks[0].drift_ppb.draw(key, node.0, 1) == *ppb), "seed {seed}: {entry:?}");
            }
        }
        assert!(started_count > 0 && started_count == ended_count, "{started_count} started, {ended_count} ended");
    }
}

/// Two nodes are in the same class if every active partition treats them alike.
#[test]
fn overlapping_partitions_have_at_most_64_classes() {
    const NODE_COUNT: u32 = 200;
    let frequent_partition = |shape| FaultKind {
        interval: exponential(500 * MILLISECOND),
        duration: uniform(2 * SECOND, 9 * SECOND),
        node_count: 40,
        ..fault_kind(0, NODE_COUNT, Pattern::Partition(vec![shape]))
    };
    let shapes = PartitionShape::ALL.into_iter().chain(PartitionShape::ALL);
    let nemesis = nemesis_until(END_NS, shapes.map(frequent_partition).collect());
    let regions = [NodeSet::range(0, 90), NodeSet::range(90, NODE_COUNT)];
    let mut observed_max = 0;
    for seed in 0..effort(1, 10) {
        let context = NemesisContext { has_clients: seed % 2 == 0, regions: &regions, ..plain_context(NODE_COUNT) };
        replay(&nemesis.schedule(seed, &[], &context), NODE_COUNT, |at, model| {
            observed_max = observed_max.max(model.count_classes());
            assert!(model.count_classes() + usize::from(context.has_clients) <= 65, "seed {seed}, {at}");
            assert!(model.count_classes() <= 64);
        });
    }
    assert!(observed_max > 40, "the test must come close to the limit, but reached only {observed_max} classes");
}

#[test]
fn a_leader_fault_and_its_end_share_a_target_number() {
    let kinds = vec![
        leader_kind(Pattern::Crash(UnsyncedTail::Torn)),
        leader_kind(Pattern::Pause),
        leader_kind(Pattern::Partition(vec![PartitionShape::Isolate])),
        fault_kind(0, NODES, Pattern::Crash(UnsyncedTail::Lost)),
    ];
    let nemesis = Nemesis { max_unavailable: Some(2), ..nemesis_until(END_NS, kinds) };
    for seed in 0..100 {
        let faults = nemesis.schedule(seed, &[], &plain_context(NODES));
        let mut dynamic_fault_count_max = 0;
        let model = replay(&faults, NODES, |at, model| {
            dynamic_fault_count_max = dynamic_fault_count_max.max(model.dynamic_faults.len());
            assert!(model.count_unavailable() <= 2, "seed {seed}, {at}");
        });
        assert!(model.is_initial() && dynamic_fault_count_max > 0, "seed {seed}");
    }
}

/// Resolves dynamic targets as if the leader changed every second. The first fault with a target number chooses the node, and
/// later faults with that number reuse it. If the leader is already down, the fault and its end are omitted.
fn resolve_targets(faults: &[ScheduledFault]) -> Vec<ScheduledFault> {
    let mut target_nodes: BTreeMap<u32, Option<NodeId>> = BTreeMap::new();
    let mut down: Vec<NodeId> = Vec::new();
    let resolve = |entry: &ScheduledFault| {
        let Some(target) = &entry.target else { return Some(entry.clone()) };
        let leader = NodeId((entry.at.0 / SECOND) as u32 % NODES);
        let node = *target_nodes.entry(target.number).or_insert_with(|| (!down.contains(&leader)).then_some(leader));
        match entry.fault {
            Fault::Crash(..) => down.extend(node),
            Fault::Restart(_) => down.retain(|other| Some(*other) != node),
            _ => {}
        }
        Some(ScheduledFault::new(entry.at, entry.fault.with_target(target, node?, NODES)))
    };
    faults.iter().filter_map(resolve).collect()
}

#[test]
fn a_leader_fault_ends_at_the_node_where_it_started() {
    let partitions = LEADER_SHAPES.map(|shape| Pattern::Partition(vec![shape]));
    // Remove partitions, which `partitions` covers, and the patterns that choose their own nodes and so cannot target the leader.
    let mut patterns = [patterns_with_duration(), other_patterns()].concat();
    patterns.retain(|pattern| !matches!(pattern.name(), "partition" | "outage" | "rolling-restart" | "churn"));
    for pattern in partitions.into_iter().chain(patterns) {
        let name = format!("{pattern:?}");
        let (mut fault_count, mut affected) = (0, BTreeSet::new());
        for seed in 0..effort(10, 50) {
            let nemesis = nemesis_until(END_NS, vec![leader_kind(pattern.clone())]);
            let faults = resolve_targets(&nemesis.schedule(seed, &[], &plain_context(NODES)));
            fault_count += faults.len();
            for entry in &faults {
                affected.extend(entry.fault.affected_nodes().into_iter().flat_map(NodeSet::iter));
                if let Fault::Partition(_, partition) = &entry.fault {
                    assert!(partition.sets().iter().all(|set| !set.is_empty()), "{name}: {partition}");
                }
            }
            assert!(replay(&faults, NODES, |_, _| {}).is_initial(), "{name}, seed {seed}: faults remain at the end");
        }
        assert!(fault_count > effort(8, 40), "{name}: {fault_count} faults");
        assert!(affected.is_empty() || affected.len() == NODES as usize || matches!(pattern, Pattern::Byzantine(_)), "{name}");
    }
}

#[test]
fn the_limit_on_unavailable_nodes_holds_for_any_leader() {
    let mut kinds: Vec<FaultKind> = LEADER_SHAPES.into_iter().map(|shape| leader_kind(Pattern::Partition(vec![shape]))).collect();
    kinds.extend([leader_kind(Pattern::Crash(UnsyncedTail::Lost)), fault_kind(0, NODES, Pattern::Pause)]);
    for limit in [1, 2, 3] {
        let nemesis = Nemesis { max_unavailable: Some(limit), ..nemesis_until(END_NS, kinds.clone()) };
        let mut observed_max = 0;
        for seed in 0..effort(10, 150) {
            let faults = resolve_targets(&nemesis.schedule(seed, &[], &plain_context(NODES)));
            // Ignore pauses: one kind may pause a node that another has crashed as the leader, which the model would reject.
            let without_pauses: Vec<ScheduledFault> =
                faults.into_iter().filter(|entry| !matches!(entry.fault, Fault::Pause(_) | Fault::Resume(_))).collect();
            replay(&without_pauses, NODES, |at, model| {
                assert!(model.count_unavailable() <= limit as usize, "seed {seed}, {at}: {model:?}");
                observed_max = observed_max.max(model.count_unavailable());
            });
        }
        assert_eq!(observed_max, limit as usize, "some run must reach the limit");
    }
}
