//! Tests of faults between nodes that are not neighbours. The nodes form a line, and each hop takes 10 ms.

use super::messenger::*;
use crate::support::{count_dropped, fault_at, single_node};
use quorate_effort::sample;
use quorate_engine::fault::{Degradation, Fault, Partition};
use quorate_engine::latency::Distribution;
use quorate_engine::link::DropCause;
use quorate_engine::named_steps::{MessageChoice, NamedStep, StepAction};
use quorate_engine::random::Probability;
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::topology::Topology;
use quorate_engine::*;

const NODES: u32 = 5;

fn line() -> Setup {
    let mut setup = cluster_setup(NODES, 2);
    setup.network.topology = Topology::Line;
    setup
}

fn line_with(at_ms: u64, fault: Fault) -> Setup {
    Setup { faults: vec![fault_at(at_ms, fault)], ..line() }
}

fn one_way(from: u32, to: u32) -> Degradation {
    Degradation { both_ways: false, ..Degradation::without_effect(single_node(from), single_node(to)) }
}

fn delaying(links: Degradation) -> Fault {
    Fault::Degrade(0, Degradation { delay: Some(Distribution::Constant { ns: 100 * MILLISECOND }.into()), ..links })
}

fn losing_step(from: u32, to: u32) -> Setup {
    let (from, to) = (single_node(from), single_node(to));
    let choice = MessageChoice { kind: None, from, to, until: Time::NEVER, count: None, nth: None };
    let mut setup = line();
    setup.settings.steps = vec![NamedStep { at: Time::ZERO, action: StepAction::Lose(choice) }];
    setup
}

/// Sends a message from `origin` to all others: one by one, as a multicast and as a broadcast. `expected` gives the time that it
/// takes to a node, in ms.
#[track_caller]
fn check(setup: &Setup, origin: u32, expected: impl Fn(u32) -> Option<u64>) {
    let others: Vec<u32> = (0..NODES).filter(|node| *node != origin).collect();
    let multicast = Command::Multicast(others.iter().copied().map(NodeId).collect());
    let unicasts = others.iter().map(|to| send(1_000, origin, *to)).collect();
    let expected: Vec<(u32, u64)> = others.iter().filter_map(|node| Some((*node, expected(*node)?))).collect();
    for commands in [unicasts, vec![command(SECOND, origin, multicast)], vec![command(SECOND, origin, Command::Broadcast)]] {
        let run = run_checked(setup, 0, commands);
        let mut arrivals: Vec<(u32, u64)> = received(&run).iter().map(|(at, node, _)| (*node, at - 1_000)).collect();
        arrivals.sort_unstable();
        assert_eq!(arrivals, expected);
    }
}

#[test]
fn a_cut_drops_the_messages_between_its_nodes_and_those_over_its_link() {
    let pairs = (0..NODES).flat_map(|from| (0..NODES).map(move |to| (from, to))).filter(|(from, to)| from != to);
    for (from, to) in sample(7, pairs) {
        let partition = Fault::Partition(0, Partition::OneWay(single_node(from), single_node(to)));
        let loss = Fault::Degrade(0, Degradation { loss: Probability::always(), ..one_way(from, to) });
        for setup in [line_with(500, partition), line_with(500, loss), losing_step(from, to)] {
            for origin in 0..NODES {
                check(&setup, origin, |node| {
                    let crosses_link =
                        to == from + 1 && origin <= from && to <= node || from == to + 1 && node <= to && from <= origin;
                    (!crosses_link && (origin, node) != (from, to)).then_some(10 * u64::from(origin.abs_diff(node)))
                });
            }
        }
    }
}

#[test]
fn a_delay_is_added_once() {
    let hops = |node: u32| 10 * u64::from(node);
    check(&line_with(500, delaying(one_way(0, 2))), 0, |node| Some(hops(node) + if node == 2 { 100 } else { 0 }));
    let from_first = Degradation { to: NodeSet::range(1, NODES), ..one_way(0, 1) };
    check(&line_with(500, delaying(from_first)), 0, |node| Some(hops(node) + 100));
    let between_halves = Degradation::without_effect(NodeSet::range(0, 2), NodeSet::range(2, NODES));
    check(&line_with(500, delaying(between_halves)), 0, |node| Some(hops(node) + if node >= 2 { 100 } else { 0 }));
}

#[test]
fn a_duplicate_reaches_only_the_named_node() {
    let duplication = Fault::Degrade(0, Degradation { duplication: Probability::always(), ..one_way(0, 2) });
    let run = run_checked(&line_with(500, duplication), 0, vec![command(SECOND, 0, Command::Broadcast)]);
    assert_eq!(Vec::from_iter(received(&run).iter().map(|(_, node, _)| *node)), [1, 2, 2, 3, 4]);
}

#[test]
fn a_partition_drops_a_message_that_is_on_its_last_hop() {
    let partial = Fault::Partition(0, Partition::Groups(vec![single_node(0), single_node(2)]));
    let setup = line_with(1_015, partial);
    check(&setup, 0, |node| (node != 2).then_some(10 * u64::from(node)));
    let run = run_checked(&setup, 0, vec![send(1_000, 0, 2), send(1_500, 2, 0)]);
    assert_eq!((run.outcome.strikes[0].messages_lost, count_dropped(&run, DropCause::Partition)), (2, 2));
}
