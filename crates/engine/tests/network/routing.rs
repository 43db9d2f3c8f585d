//! Tests of routing over several hops, and of links that change during a run.

use super::messenger::*;
use crate::support::{count_dropped, crash, fault_at, single_node};
use quorate_engine::fault::{Fault, Partition, ScheduledFault};
use quorate_engine::link::DropCause;
use quorate_engine::setup::{NetworkChange, Routing, ScheduledChange, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::topology::Topology;
use quorate_engine::*;

fn change(at_ms: u64, change: NetworkChange) -> ScheduledChange {
    ScheduledChange { at: Time(at_ms * MILLISECOND), change }
}

fn topology_setup(topology: Topology, nodes: u32, seconds: u64) -> Setup {
    let mut setup = cluster_setup(nodes, seconds);
    setup.network.topology = topology;
    setup
}

fn sorted_receivers(run: &simulate::Run<Messenger>) -> Vec<u32> {
    let mut receivers: Vec<u32> = received(run).iter().map(|(_, receiver, _)| *receiver).collect();
    receivers.sort_unstable();
    receivers
}

#[test]
fn messages_are_forwarded_hop_by_hop() {
    let run = run_checked(&topology_setup(Topology::Line, 7, 2), 0, vec![send(1_000, 1, 5)]);
    assert_eq!(received(&run), [(1_040, 5, 1)], "four hops of 10 ms; the receiver sees the original sender");
    let total = run.outcome.ledger.between_replicas();
    assert_eq!((total.sent, total.delivered, run.outcome.ledger.relayed), (4, 4, 3));
    assert_eq!(run.outcome.ledger.depth_max, 4, "each hop is a message delay");
}

#[test]
fn broadcasts_use_each_link_of_the_tree_once() {
    for topology in
        [Topology::Line, Topology::Star { hub: NodeId(2) }, Topology::Tree { branching: 2 }, Topology::Ring { reach: 1 }]
    {
        for from in [0, 3, 6] {
            let run = run_checked(&topology_setup(topology.clone(), 7, 2), 0, vec![command(SECOND, from, Command::Broadcast)]);
            let other_nodes: Vec<u32> = (0..7).filter(|node| *node != from).collect();
            assert_eq!(sorted_receivers(&run), other_nodes, "{topology:?} from {from}");
            assert!(received(&run).iter().all(|(_, _, sender)| *sender == from));
            assert_eq!(run.outcome.ledger.between_replicas().sent, 6);
        }
    }
}

#[test]
fn broadcasts_in_a_mesh_are_separate_messages() {
    let run = run_checked(&cluster_setup(7, 2), 0, vec![command(SECOND, 3, Command::Broadcast)]);
    assert_eq!((run.outcome.ledger.between_replicas().sent, run.outcome.ledger.relayed), (6, 0));
}

#[test]
fn multicasts_share_common_links() {
    let setup = topology_setup(Topology::Tree { branching: 2 }, 8, 2);
    // The path from 0 to 7 is 1, 3, 7, and the path to 4 is 1, 4.
    let targets = vec![NodeId(7), NodeId(4), NodeId(4), NodeId(0)];
    let run = run_checked(&setup, 0, vec![command(SECOND, 0, Command::Multicast(targets))]);
    assert_eq!(received(&run), [(1_020, 4, 0), (1_030, 7, 0)]);
    assert_eq!(run.outcome.ledger.between_replicas().sent, 4, "0-1, 1-4, 1-3, 3-7");
}

#[test]
fn without_routing_messages_only_reach_neighbours() {
    let mut setup = topology_setup(Topology::Line, 4, 2);
    setup.network.routing = Routing::Neighbours;
    let run = run_checked(&setup, 0, vec![send(1_000, 0, 2), command(SECOND, 1, Command::Broadcast)]);
    assert_eq!(received(&run), [(1_010, 0, 1), (1_010, 2, 1)]);
    assert_eq!(count_dropped(&run, DropCause::NoRoute), 2);
}

#[test]
fn faults_of_forwarding_nodes_affect_messages() {
    let send_with_faults =
        |faults| run_checked(&Setup { faults, ..topology_setup(Topology::Line, 3, 4) }, 0, vec![send(1_000, 0, 2)]);
    let relay = || single_node(1);
    let crashed_run = send_with_faults(vec![fault_at(500, crash(relay()))]);
    assert_eq!((received(&crashed_run), count_dropped(&crashed_run, DropCause::Down)), (vec![], 1));
    let paused_run = send_with_faults(vec![fault_at(500, Fault::Pause(relay())), fault_at(2_000, Fault::Resume(relay()))]);
    assert_eq!(received(&paused_run), [(2_010, 2, 0)], "the message waits at the paused node");
    let partition = Partition::Groups(vec![NodeSet::range(0, 2), NodeSet::range(2, 3)]);
    let partitioned_run = send_with_faults(vec![fault_at(500, Fault::Partition(0, partition))]);
    let lost = partitioned_run.outcome.strikes[0].messages_lost;
    assert_eq!((received(&partitioned_run), lost), (vec![], 1), "the second hop is lost");
}

#[test]
fn routes_follow_changes_of_links() {
    let mut setup = topology_setup(Topology::Ring { reach: 1 }, 5, 6);
    setup.network.changes = vec![
        change(1_000, NetworkChange::Links(0, false, vec![(0, 1)])),
        change(2_000, NetworkChange::Links(1, true, vec![(1, 0)])),
        change(3_000, NetworkChange::Attach(single_node(1), single_node(4))),
        change(4_000, NetworkChange::Links(2, false, vec![(4, 1)])),
    ];
    let run = run_checked(&setup, 0, [500, 1_000, 2_500, 3_500, 4_500].map(|at_ms| send(at_ms, 0, 1)).to_vec());
    // The first message takes the direct link, the second the other way round the ring, the third the direct link again, and the
    // fourth the path through node 4. The last one has no path.
    assert_eq!(received(&run), [(510, 1, 0), (1_040, 1, 0), (2_510, 1, 0), (3_520, 1, 0)]);
    assert_eq!(count_dropped(&run, DropCause::NoRoute), 1);
}

#[test]
fn the_latest_change_in_force_determines_a_link() {
    let mut setup = topology_setup(Topology::Ring { reach: 1 }, 6, 20);
    setup.network.changes = vec![
        change(1_000, NetworkChange::Links(0, false, vec![(0, 1)])),
        change(2_000, NetworkChange::Links(1, false, vec![(1, 0)])),
        change(3_000, NetworkChange::Undo(0)), // change 1 is still in force
        change(4_000, NetworkChange::Links(2, true, vec![(0, 1), (0, 3)])),
        change(5_000, NetworkChange::Undo(1)),
        change(6_000, NetworkChange::Undo(2)), // back to the original topology
        change(7_000, NetworkChange::Links(3, false, vec![(0, 3)])),
        change(8_000, NetworkChange::Undo(3)), // the original topology has no such link
    ];
    let sent_at_ms = [500, 1_500, 2_500, 3_500, 4_500, 5_500, 6_500, 8_500];
    let run = run_checked(&setup, 0, sent_at_ms.iter().flat_map(|ms| [send(*ms, 0, 1), send(*ms, 0, 3)]).collect());
    let hop_counts = |to| -> Vec<u64> {
        let arrivals_ms = received(&run).into_iter().filter(|(_, receiver, _)| *receiver == to).map(|(ms, ..)| ms);
        arrivals_ms.zip(sent_at_ms).map(|(arrival_ms, at)| (arrival_ms - at) / 10).collect()
    };
    assert_eq!(hop_counts(1), [1, 5, 5, 5, 1, 1, 1, 1]);
    assert_eq!(hop_counts(3), [3, 3, 3, 3, 1, 1, 3, 3]);
}

#[test]
fn broadcasts_follow_the_tree_at_the_time_of_sending() {
    let send_with_changes = |topology: &Topology, changes: Vec<(u64, NetworkChange)>, request: Command| {
        let mut setup = topology_setup(topology.clone(), 5, 3);
        setup.network.changes = changes.into_iter().map(|(ms, network_change)| change(ms, network_change)).collect();
        let run = run_checked(&setup, 0, vec![command(SECOND, 0, request)]);
        (sorted_receivers(&run), count_dropped(&run, DropCause::NoRoute))
    };
    let line = Topology::Line;
    // Links that are added or restored after the message was sent do not change its path.
    let added = vec![(1_005, NetworkChange::Links(0, true, vec![(0, 3)]))];
    assert_eq!(send_with_changes(&line, added.clone(), Command::Broadcast), (vec![1, 2, 3, 4], 0));
    assert_eq!(send_with_changes(&line, added, Command::Multicast(vec![NodeId(3)])), (vec![3], 0));
    let restored = vec![(500, NetworkChange::Links(0, false, vec![(0, 1)])), (1_005, NetworkChange::Undo(0))];
    assert_eq!(send_with_changes(&Topology::Ring { reach: 1 }, restored, Command::Broadcast), (vec![1, 2, 3, 4], 0));
    // If a link on the path is removed, the nodes behind it do not receive the message.
    let removed = vec![(1_005, NetworkChange::Links(0, false, vec![(2, 3)]))];
    assert_eq!(send_with_changes(&line, removed.clone(), Command::Broadcast), (vec![1, 2], 2));
    assert_eq!(send_with_changes(&line, removed.clone(), Command::Multicast(vec![NodeId(2), NodeId(4)])), (vec![2], 1));
    assert_eq!(send_with_changes(&line, removed, Command::Send(NodeId(4))), (vec![], 1));
}

#[test]
fn links_of_a_mesh_can_be_removed() {
    let mut setup = cluster_setup(4, 3);
    setup.network.changes = vec![change(1_000, NetworkChange::Links(0, false, vec![(0, 1)]))];
    let run = run_checked(&setup, 0, vec![send(500, 0, 1), send(1_000, 0, 1)]);
    assert_eq!(received(&run), [(510, 1, 0), (1_020, 1, 0)]);
}

#[test]
fn dynamic_targets_stay_the_same_until_the_fault_ends() {
    // Targets the node that last received a message. Faults with the same `number` share their target.
    let at_last_receiver = |at_ms, number, fault| ScheduledFault {
        target: Some(fault::DynamicTarget::single(fault::TargetSelector::LastToState("received"), number)),
        ..fault_at(at_ms, fault)
    };
    let no_nodes = NodeSet::default;
    let mut setup = cluster_setup(4, 9);
    setup.faults = vec![
        at_last_receiver(500, 0, crash(no_nodes())),
        at_last_receiver(1_500, 1, crash(no_nodes())),
        at_last_receiver(2_500, 2, Fault::Partition(7, Partition::Groups(vec![no_nodes(), NodeSet::range(0, 4)]))),
        at_last_receiver(3_500, 1, Fault::Restart(no_nodes())),
        at_last_receiver(3_600, 0, Fault::Restart(no_nodes())),
    ];
    let run = run_checked(&setup, 0, vec![send(1_000, 0, 2), send(2_000, 0, 3), send(3_000, 3, 1), send(4_000, 1, 2)]);
    // Node 2 receives a message and crashes. Node 3 receives one and is isolated. Then node 2 restarts.
    assert_eq!(received(&run), [(1_010, 2, 0), (2_010, 3, 0), (4_010, 2, 1)]);
    let records: Vec<_> =
        run.outcome.strikes.iter().map(|record| (record.was_applied(), record.planned.fault.to_string())).collect();
    assert_eq!(records[0], (false, "crash {}".to_string()), "no node had received a message yet");
    assert_eq!(records[1], (true, "crash {2}".to_string()));
    assert_eq!(records[2], (true, "partition {3} | {0..3}".to_string()));
    assert_eq!(records[3], (true, "restart {2}".to_string()));
    assert!(!records[4].0, "the restart is skipped because its crash had no target");
    assert_eq!(run.outcome.strikes[1].fault_at(Some(NodeId(1)), 4).to_string(), "crash {1}");
}

/// Exhaustive exploration ignores hops, queues and clock jumps, but still drops messages that have no route.
#[test]
fn exploration_treats_paths_as_single_steps() {
    let mut setup = topology_setup(Topology::Edges([(0, 1), (1, 2)].into()), 4, 9);
    let service = Some(latency::Distribution::Constant { ns: SECOND }.into());
    setup.hosts = vec![setup::HostGroup { service, inbox: Some(1), ..setup::HostGroup::plain(NodeSet::range(0, 4)) }];
    let jumps = setup::ClockJumps { every: latency::Distribution::Constant { ns: 1 }.into(), by_ns: spread::Spread::Constant(1) };
    setup.clocks = setup::ClockGroup::of_all(4, spread::Spread::ZERO, spread::Spread::ZERO);
    setup.clocks[0].jumps = Some(jumps);
    let commands = vec![send(0, 0, 2), command(0, 1, Command::Broadcast), send(0, 0, 3)];
    let bounds = exploration::SearchBounds { depth: 12, states: 10_000, losses: 1, duplications: 1, crashes: 0 };
    let search_result = explore::explore::<Messenger>(&setup, &0, commands, &bounds);
    assert!(search_result.complete && search_result.violation.is_none(), "{} states", search_result.states);
    assert!(search_result.states > 50, "{} states", search_result.states);
}

/// A ring of six, whose routes notice faults after 500 ms.
fn healing_ring(faults: Vec<ScheduledFault>) -> Setup {
    let mut setup = Setup { faults, ..topology_setup(Topology::Ring { reach: 1 }, 6, 10) };
    setup.network.reroute_after = Some(500 * MILLISECOND);
    setup
}

#[test]
fn routes_avoid_a_crashed_relay_and_return_equally_late() {
    let setup = healing_ring(vec![fault_at(1_000, crash(single_node(1))), fault_at(3_000, Fault::Restart(single_node(1)))]);
    let sends = [1_499, 1_501, 3_499, 3_501].map(|at_ms| send(at_ms, 0, 2));
    let run = run_checked(&setup, 0, sends.into());
    assert_eq!(received(&run), [(1_541, 2, 0), (3_521, 2, 0), (3_539, 2, 0)]);
    assert_eq!(count_dropped(&run, DropCause::Down), 1);
}

#[test]
fn a_restarted_node_is_reached_before_it_relays_again() {
    let setup = healing_ring(vec![fault_at(1_000, crash(single_node(1))), fault_at(3_000, Fault::Restart(single_node(1)))]);
    for from in [1, 3] {
        let run = run_checked(&setup, 0, vec![command(3_100 * MILLISECOND, from, Command::Broadcast)]);
        assert_eq!(sorted_receivers(&run), Vec::from_iter((0..6).filter(|node| *node != from)));
    }
}

#[test]
fn routes_avoid_a_cut_link_even_between_its_ends() {
    let cut = fault_at(1_000, Fault::Partition(0, Partition::OneWay(single_node(0), single_node(1))));
    for (topology, detour_ms) in [(Topology::Ring { reach: 1 }, 50), (Topology::Mesh, 20)] {
        let mut setup = healing_ring(vec![cut.clone()]);
        setup.network.topology = topology;
        let run = run_checked(&setup, 0, vec![send(1_400, 0, 1), send(2_000, 0, 1)]);
        assert_eq!((received(&run), count_dropped(&run, DropCause::Partition)), (vec![(2_000 + detour_ms, 1, 0)], 1));
        assert_eq!(sorted_receivers(&run_checked(&setup, 0, vec![command(2 * SECOND, 0, Command::Broadcast)])), [1, 2, 3, 4, 5]);
    }
}

#[test]
fn no_detour_crosses_a_partition_into_sides() {
    let sides = Partition::Groups(vec![NodeSet::range(0, 3), NodeSet::range(3, 6)]);
    let setup = healing_ring(vec![fault_at(1_000, Fault::Partition(0, sides))]);
    let run = run_checked(&setup, 0, vec![command(2 * SECOND, 0, Command::Broadcast), send(3_000, 2, 3)]);
    assert_eq!((sorted_receivers(&run), count_dropped(&run, DropCause::Partition)), (vec![1, 2], 4));
}
