//! Tests of clock offset, drift, wander (a periodic change of the drift) and jumps, as nodes observe them. Each node has a wall
//! clock, which may jump, and an elapsed clock, which is monotonic.

use super::messenger::*;
use crate::support::single_node;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{ClockGroup, ClockJumps, Setup, Wander};
use quorate_engine::spread::Spread;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

/// Reads a node's clocks every 10 s. Each reading is (true time, wall clock, elapsed clock), in ns.
fn read_clocks(setup: &Setup, node: u32) -> Vec<(u64, i64, u64)> {
    let seconds = setup.duration / SECOND;
    let commands = (0..seconds / 10).map(|index| command(index * 10 * SECOND, node, Command::ReadClocks)).collect();
    let reading = |(at, _, event): &(Time, NodeId, Event)| match event {
        Event::ClocksRead { wall, elapsed } => Some((at.0, *wall, *elapsed)),
        Event::Received { .. } => None,
    };
    run_checked(setup, 0, commands).facts.iter().filter_map(reading).collect()
}

fn perfect_clocks(nodes: NodeSet) -> ClockGroup {
    ClockGroup { nodes, offset_ns: Spread::ZERO, drift_ppb: Spread::ZERO, wander: None, jumps: None, bound_ns: None }
}

#[test]
fn groups_of_nodes_can_have_different_clocks() {
    let mut setup = cluster_setup(4, 100);
    setup.clocks = vec![
        ClockGroup { offset_ns: Spread::Constant(5), ..perfect_clocks(NodeSet::range(0, 2)) },
        ClockGroup { drift_ppb: Spread::Constant(1_000), ..perfect_clocks(single_node(2)) },
    ];
    assert_eq!(read_clocks(&setup, 1)[9], (90 * SECOND, 90 * SECOND as i64 + 5, 90 * SECOND));
    assert_eq!(read_clocks(&setup, 2)[9], (90 * SECOND, 90 * SECOND as i64 + 90_000, 90 * SECOND + 90_000));
    assert_eq!(read_clocks(&setup, 3)[9], (90 * SECOND, 90 * SECOND as i64, 90 * SECOND), "other nodes have perfect clocks");
}

#[test]
fn wander_is_periodic_and_bounded() {
    let mut setup = cluster_setup(1, 10_000);
    let wander = Wander { amplitude_ppb: 10_000, period: 1_000 * SECOND };
    setup.clocks = vec![ClockGroup { wander: Some(wander), ..perfect_clocks(NodeSet::range(0, 1)) }];
    let readings = read_clocks(&setup, 0);
    let deviation = |index: usize| readings[index].2 as i64 - readings[index].0 as i64;
    assert_eq!((deviation(100), deviation(900)), (0, 0), "after whole periods");
    let peak_to_peak = (0..100).map(deviation).max().unwrap() - (0..100).map(deviation).min().unwrap();
    // The integral of a sine over half a period: amplitude * period / pi.
    let expected_peak_to_peak = 10_000.0 * 1e-9 * 1_000e9 / std::f64::consts::PI;
    assert!((peak_to_peak as f64 / expected_peak_to_peak - 1.0).abs() < 0.01, "{peak_to_peak}, not {expected_peak_to_peak}");
    let gains = readings.windows(2).map(|pair| (pair[1].2 - pair[0].2) as i64 - 10 * SECOND as i64);
    assert!(gains.clone().all(|gain| gain.abs() <= 100_000) && gains.max().unwrap() > 99_000, "the peak is 100 µs in 10 s");
}

#[test]
fn jumps_only_affect_the_wall_clock() {
    let mut setup = cluster_setup(2, 10_000);
    let interval = Distribution::Exponential { mean_ns: 20 * SECOND };
    let jumps = ClockJumps { every: interval.into(), by_ns: Spread::Constant(MILLISECOND as i64) };
    setup.clocks = vec![ClockGroup { jumps: Some(jumps), ..perfect_clocks(single_node(1)) }];
    let readings = read_clocks(&setup, 1);
    assert!(readings.iter().all(|(at, _, elapsed)| at == elapsed), "elapsed time does not jump");
    let jump_count = (readings.last().unwrap().1 - readings.last().unwrap().0 as i64) / MILLISECOND as i64;
    // The expected number is 500, with a standard deviation of 22.4.
    assert!((jump_count - 500).abs() < 110, "{jump_count} jumps in 10,000 s");
}
