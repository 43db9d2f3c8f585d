//! Tests that removing a fault from a schedule only changes what the fault affected, because all random draws are independent.

use super::counter::{CounterOptions, Facts, cluster_setup, run_checked};
use crate::support::{crash, fault_at, probability, single_node};
use quorate_effort::sample;
use quorate_engine::fault::{Behaviour, Corruption, Degradation, Fault, Partition, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::setup::{HostGroup, Reordering, Setup};
use quorate_engine::time::MILLISECOND;
use quorate_engine::*;

/// The faults of each pair of nodes. Pair `i` consists of the nodes `2i` and `2i + 1`, which communicate only with each other.
/// Each pair gets a different kind of fault.
fn faults_by_pair() -> Vec<(u32, Vec<ScheduledFault>)> {
    let one_half = probability(0.5);
    let degrade_link = |pair: u32, change: fn(Degradation, Probability) -> Degradation| {
        let no_effect = Degradation::without_effect(single_node(2 * pair), single_node(2 * pair + 1));
        let degradation = change(no_effect, one_half);
        vec![fault_at(1_000, Fault::Degrade(pair, degradation)), fault_at(3_000, Fault::Mend(pair))]
    };
    let affect_first_node = |pair: u32, start: fn(NodeSet) -> Fault, end: fn(NodeSet) -> Fault| {
        vec![fault_at(1_000, start(single_node(2 * pair))), fault_at(3_000, end(single_node(2 * pair)))]
    };
    let make_first_byzantine = |pair: u32, behaviour: Behaviour| {
        let node = single_node(2 * pair);
        vec![fault_at(1_000, Fault::Byzantine(node.clone(), behaviour)), fault_at(3_000, Fault::Honest(node))]
    };
    // An equivocating node lies to its only receiver with probability 1/2. Use both nodes and three episodes, so that the fault
    // is likely to have an effect.
    let make_both_byzantine = |pair: u32, behaviour: Behaviour| {
        let nodes = || NodeSet::range(2 * pair, 2 * pair + 2);
        let start = |at_ms| fault_at(at_ms, Fault::Byzantine(nodes(), behaviour.clone()));
        [1_000, 2_000, 3_000].into_iter().flat_map(|ms| [start(ms), fault_at(ms + 800, Fault::Honest(nodes()))]).collect()
    };
    let partition = Partition::Groups(vec![single_node(0), single_node(1)]);
    let corrupt = |degradation, probability| Degradation {
        corruption: Some(Corruption { probability, undetected: probability }),
        ..degradation
    };
    let pair_faults = vec![
        vec![fault_at(1_000, Fault::Partition(0, partition)), fault_at(3_000, Fault::Heal(0))],
        affect_first_node(1, crash, Fault::Restart),
        affect_first_node(2, Fault::Pause, Fault::Resume),
        affect_first_node(3, Fault::Leave, Fault::Join),
        affect_first_node(4, |nodes| Fault::Slow(nodes, 5_000), |nodes| Fault::Slow(nodes, 1_000)),
        affect_first_node(5, |nodes| Fault::Drift(nodes, 300_000_000), |nodes| Fault::Drift(nodes, 0)),
        degrade_link(6, |degradation, loss| Degradation { loss, ..degradation }),
        degrade_link(7, |degradation, duplication| Degradation { duplication, ..degradation }),
        degrade_link(8, corrupt),
        degrade_link(9, |degradation, probability| Degradation {
            reordering: Some(Reordering { probability, extra: Distribution::Exponential { mean_ns: 50 * MILLISECOND }.into() }),
            ..degradation
        }),
        make_first_byzantine(10, Behaviour::Silent),
        make_first_byzantine(11, Behaviour::Delaying(Distribution::Exponential { mean_ns: 50 * MILLISECOND }.into())),
        make_both_byzantine(12, Behaviour::Equivocating),
        make_first_byzantine(13, Behaviour::Replaying(one_half)),
        make_first_byzantine(14, Behaviour::Forging(one_half)),
    ];
    (0..).zip(pair_faults).collect()
}

fn run_schedule(mut faults: Vec<ScheduledFault>) -> Facts {
    faults.sort_by_key(|entry| entry.at);
    let service = Some(Distribution::Exponential { mean_ns: 2 * MILLISECOND }.into());
    let hosts = HostGroup { service, ..HostGroup::plain(NodeSet::range(0, 30)) };
    let setup = Setup { hosts: vec![hosts], duration: 4_500 * MILLISECOND, ..cluster_setup(30, faults) };
    let run = run_checked(&setup, CounterOptions { group_size: 2, sends_acks: true });
    run.facts
}

#[test]
fn removing_a_fault_only_changes_its_own_pair() {
    let run_without = |removed_pair: Option<u32>| {
        let remaining = faults_by_pair().into_iter().filter(|(pair, _)| Some(*pair) != removed_pair);
        run_schedule(remaining.flat_map(|(_, faults)| faults).collect())
    };
    let all_facts = run_without(None);
    let facts_of_pair = |facts: &Facts, pair: u32| facts.iter().filter(|fact| fact.1.0 / 2 == pair).cloned().collect::<Facts>();
    for removed_pair in sample(3, 0..15) {
        let remaining_facts = run_without(Some(removed_pair));
        for pair in 0..15 {
            let is_unchanged = facts_of_pair(&all_facts, pair) == facts_of_pair(&remaining_facts, pair);
            assert_eq!(is_unchanged, pair != removed_pair, "pair {pair} without fault {removed_pair}");
        }
    }
}
