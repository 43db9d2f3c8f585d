//! Tests that a crash loses the messages that wait in the queues of their sender, and no others.

use super::messenger::*;
use crate::support::{count_dropped, crash, fault_at, single_node};
use quorate_engine::fault::Fault;
use quorate_engine::link::DropCause;
use quorate_engine::setup::{Bandwidth, HostGroup, Settings, Setup};
use quorate_engine::topology::Topology;

/// A message of 100 bytes takes 100 ms at this rate, and then 10 ms of latency.
const RATE: Bandwidth = Bandwidth { bytes_per_second: 1_000, queue_bytes: None };
const PADDING_BYTES: u16 = 96;

/// Setups in which node 0 sends to node 1 at `RATE`.
fn limited_setups() -> [Setup; 3] {
    let (mut egress, mut link) = (cluster_setup(3, 10), cluster_setup(3, 10));
    egress.hosts = vec![HostGroup { egress: Some(RATE), ..HostGroup::plain(single_node(0)) }];
    link.network.links[0].bandwidth = Some(RATE);
    let settings = Settings { ordered_links: true, ..Settings::default() };
    [egress, Setup { settings, ..link.clone() }, link]
}

#[test]
fn a_crash_loses_queued_messages_and_frees_the_queue() {
    for mut setup in limited_setups() {
        // At the crash, the second message is on the wire and the third is being transmitted.
        setup.faults = vec![fault_at(205, crash(single_node(0))), fault_at(250, Fault::Restart(single_node(0)))];
        let run = run_checked(&setup, PADDING_BYTES, [0, 0, 0, 0, 0, 260].map(|at_ms| send(at_ms, 0, 1)).into());
        assert_eq!(received(&run), [(110, 1, 0), (210, 1, 0), (370, 1, 0)]);
        assert_eq!((count_dropped(&run, DropCause::Down), run.outcome.strikes[0].messages_lost), (3, 3));
    }
}

#[test]
fn messages_that_would_arrive_after_the_run_count_as_lost_too() {
    for mut setup in limited_setups() {
        setup.faults = vec![fault_at(50, crash(single_node(0)))];
        let run = run_checked(&setup, PADDING_BYTES, (0..500).map(|_| send(0, 0, 1)).collect());
        assert_eq!((received(&run), count_dropped(&run, DropCause::Down)), (vec![], 500));
    }
}

#[test]
fn a_paused_host_keeps_transmitting() {
    for mut setup in limited_setups() {
        setup.faults = vec![fault_at(50, Fault::Pause(single_node(0)))];
        let run = run_checked(&setup, PADDING_BYTES, vec![send(0, 0, 1), send(0, 0, 1)]);
        assert_eq!(received(&run), [(110, 1, 0), (210, 1, 0)]);
    }
}

#[test]
fn a_crashed_relay_loses_the_messages_that_it_has_queued() {
    let [.., mut setup] = limited_setups();
    setup.network.topology = Topology::Line;
    setup.faults = vec![fault_at(250, crash(single_node(1)))];
    let run = run_checked(&setup, PADDING_BYTES, vec![send(0, 0, 2), send(0, 0, 2)]);
    assert_eq!((received(&run), count_dropped(&run, DropCause::Down)), (vec![(220, 2, 0)], 1));
}
