//! Tests the timeline of faults that the engine records.

use super::counter::{DEFAULT_OPTIONS, cluster_setup, run_checked};
use crate::support::{crash, fault_at, single_node};
use quorate_engine::fault::timeline::{FaultTimeline, Impairment, Obstacle};
use quorate_engine::fault::{Degradation, Fault, Partition, ScheduledFault};
use quorate_engine::random::Probability;
use quorate_engine::time::MILLISECOND;
use quorate_engine::topology::Topology;
use quorate_engine::{NodeId, NodeSet, Time};

fn timeline(topology: Topology, faults: Vec<ScheduledFault>) -> FaultTimeline {
    let mut setup = cluster_setup(4, faults);
    setup.network.topology = topology;
    run_checked(&setup, DEFAULT_OPTIONS).outcome.faults().clone()
}

fn ms(ms: u64) -> Time {
    Time(ms * MILLISECOND)
}

/// `expected` has the impairment, the start and the end of each episode, in ms. The end of a lasting one is 0.
#[track_caller]
fn check(faults: &[(u64, Fault)], expected: &[(Impairment, u64, u64)], has_obstacle: bool) {
    let timeline = timeline(Topology::Mesh, faults.iter().map(|(at, fault)| fault_at(*at, fault.clone())).collect());
    let in_ms = |time: Time| if time == Time::NEVER { 0 } else { time.0 / MILLISECOND };
    let episodes = timeline.episodes().iter();
    let episodes: Vec<_> =
        episodes.map(|episode| (episode.impairment, in_ms(episode.period.from), in_ms(episode.period.until))).collect();
    assert_eq!(episodes, expected);
    assert_eq!(timeline.obstacle().is_some(), has_obstacle, "{:?}", timeline.obstacle());
}

#[test]
fn each_episode_ends_when_its_effect_does() {
    use Impairment::*;
    let node = || single_node(1);
    let isolate = || Fault::Partition(0, Partition::Groups(vec![node(), NodeSet::range(0, 4).without(&node())]));
    check(&[(100, Fault::Pause(node()))], &[(Paused, 100, 0)], true);
    let pause_and_crash = [(100, Fault::Pause(node())), (200, crash(node())), (300, Fault::Restart(node()))];
    check(&pause_and_crash, &[(Paused, 100, 200), (Crashed, 200, 300)], false);
    check(&[(100, crash(node())), (200, Fault::Pause(node()))], &[(Crashed, 100, 0)], false);
    let departure =
        [(100, crash(node())), (200, Fault::Leave(node())), (300, Fault::Restart(node())), (400, Fault::Join(node()))];
    check(&departure, &[(Crashed, 100, 200), (Absent, 200, 400)], false);
    check(&[(400, Fault::Join(node()))], &[(Absent, 0, 400)], false);
    check(&[(100, isolate()), (200, Fault::Heal(0)), (300, isolate())], &[(Partitioned, 100, 200), (Partitioned, 300, 0)], true);
    // The partition separates no running nodes, and hosts without a service time cannot be slow.
    check(&[(100, isolate()), (200, crash(node()))], &[(Partitioned, 100, 0), (Crashed, 200, 0)], false);
    check(&[(100, Fault::Slow(node(), 5_000))], &[], false);
}

#[test]
fn only_a_separation_makes_a_cut_an_obstacle() {
    let one_way = |from, to| Fault::Partition(0, Partition::OneWay(from, to));
    let lose = |from, to, loss| Fault::Degrade(0, Degradation { loss, ..Degradation::without_effect(from, to) });
    let (all, rest) = (|| NodeSet::range(0, 4), || NodeSet::range(1, 4));
    // Each case says whether the fault is an obstacle, a cut and a hindrance, and how many nodes n0 and n1 reach.
    for (topology, fault, kinds, reached) in [
        (Topology::Mesh, one_way(single_node(0), single_node(1)), [false, true, false], [4, 4]),
        (Topology::Mesh, one_way(single_node(0), rest()), [true, true, false], [1, 4]),
        (Topology::Mesh, one_way(rest(), rest()), [false, true, false], [4, 4]),
        (Topology::Mesh, lose(single_node(0), single_node(1), Probability::always()), [false, true, false], [4, 4]),
        (Topology::Mesh, lose(single_node(0), rest(), Probability::always()), [true, true, false], [1, 3]),
        (Topology::Mesh, lose(all(), all(), Probability::always()), [true, true, false], [1, 1]),
        (Topology::Mesh, lose(all(), all(), Probability::from_f64(0.99).unwrap()), [false, false, true], [4, 4]),
        (Topology::Star { hub: NodeId(1) }, one_way(single_node(0), single_node(1)), [true, true, false], [1, 4]),
    ] {
        let faults = timeline(topology, vec![fault_at(100, fault.clone())]);
        assert_eq!([faults.obstacle(), faults.cut(), faults.hindrance()].map(|found| found.is_some()), kinds, "{fault}");
        assert_eq!([0, 1].map(|node| faults.final_paths().reached_from(NodeId(node)).len()), reached, "{fault}");
    }
}

#[test]
fn a_crashed_hub_cuts_the_others_off_while_it_is_down() {
    let star = || Topology::Star { hub: NodeId(3) };
    let outage = timeline(star(), vec![fault_at(100, crash(single_node(3))), fault_at(900, Fault::Restart(single_node(3)))]);
    let reached = outage.final_paths().reached_from(NodeId(0)).len();
    assert_eq!((reached, outage.obstacle(), outage.settled_at()), (4, None, Some(ms(900))));

    let lost_hub = timeline(star(), vec![fault_at(100, crash(single_node(3)))]);
    assert_eq!(lost_hub.final_paths().reached_from(NodeId(0)).len(), 1);
    assert!(lost_hub.obstacle().as_ref().is_some_and(Obstacle::is_cut) && lost_hub.settled_at().is_none());
    assert_eq!(timeline(star(), vec![fault_at(100, crash(single_node(1)))]).obstacle(), None);
}
