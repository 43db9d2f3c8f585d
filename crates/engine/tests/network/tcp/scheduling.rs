//! Which message goes next: turns, priorities, cancelling and the send buffer.

use super::writer::*;
use crate::support::count_dropped;
use quorate_engine::NodeId;
use quorate_engine::link::DropCause;
use quorate_engine::transport::{Sharing, Tcp};

#[test]
fn a_heartbeat_waits_one_turn_behind_a_transfer_to_another_peer() {
    let longest_wait = |sharing, message_count: u64| {
        let mut experiment = Experiment::new(3, 2.0, Tcp { sharing, ..Tcp::default() }).with_host(0, Some(mbit(100.0)), None);
        (0..70).for_each(|beat| _ = experiment.send(beat * 7, (0, 2), 100));
        (0..message_count).for_each(|_| _ = experiment.send(0, (0, 1), 6_400_000 / message_count));
        let beats = experiment.run().arrivals().into_iter().filter(|(number, _)| *number < 70);
        beats.map(|(number, time)| time - f64::from(number) * 7.0 - 1.0).fold(0.0, f64::max)
    };
    for message_count in [1, 64, 640] {
        assert!(longest_wait(Sharing::Fair, message_count) <= 10.1);
        assert!(longest_wait(Sharing::Fifo, message_count) > 100.0);
    }
}

#[test]
fn urgent_messages_go_before_those_that_have_not_begun() {
    let order = |priorities| {
        let mut experiment = Experiment::new(2, 100.0, Tcp::default());
        experiment.setup.settings.priorities = priorities;
        (0..3).for_each(|_| _ = experiment.send(0, (0, 1), 100_000));
        (3..5).for_each(|number| experiment.order(1, 0, Order::Send(NodeId(1), Blob { number, bytes: 100, is_urgent: true })));
        experiment.run().numbers()
    };
    assert_eq!(order(vec![]), [0, 1, 2, 3, 4]);
    assert_eq!(order(vec!["urgent"]), [0, 3, 4, 1, 2]);
    assert_eq!(order(vec!["bulk", "urgent"]), [0, 1, 2, 3, 4]);
}

#[test]
fn only_a_message_that_has_not_begun_is_cancelled() {
    let mut experiment = Experiment::new(3, 100.0, Tcp::default());
    let blobs = [(); 3].map(|()| experiment.send(0, (0, 1), 146_000));
    for (to, blob) in [(1, blobs[0]), (1, blobs[1]), (1, blobs[1]), (2, blobs[2])] {
        experiment.order(1, 0, Order::Cancel(NodeId(to), blob));
    }
    let results = experiment.run();
    // Flights of 10, 20, 40, 80 and 50 segments.
    assert_eq!(results.arrivals(), [(0, 350.0), (2, 450.0)]);
    assert_eq!((count_dropped(&results.0, DropCause::Cancelled), results.counts().cancelled_bytes), (1, 150_000));
}

#[test]
fn a_send_buffer_drops_what_does_not_fit_unless_nothing_waits() {
    let mut experiment = Experiment::new(2, 100.0, Tcp { send_buffer_bytes: Some(50_000), ..Tcp::default() });
    for (at_ms, bytes) in [(0, 60_000), (0, 5_000), (0, 4_000), (5_000, 1_000_000), (5_000, 1)] {
        experiment.send(at_ms, (0, 1), bytes);
    }
    let results = experiment.run();
    // The initial window leaves 45,400 bytes of the first message waiting.
    assert_eq!((results.numbers(), count_dropped(&results.0, DropCause::Queue)), (vec![0, 2, 3], 2));
}
