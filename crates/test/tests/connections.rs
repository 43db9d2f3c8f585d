//! Tests the reliable connections of a library.

use quorate::library::{Io, Library};
use quorate::prelude::*;
use quorate_test as quorate;
use std::cell::RefCell;
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Event {
    Received(u64),
    Lost,
}
use Event::{Lost, Received};

thread_local! {
    /// What each node has seen in the last run, with the time in ms.
    static EVENTS: RefCell<[Vec<(u128, Event)>; 2]> = RefCell::default();
}

/// Sends the value of each update to the other of two nodes.
struct Pair;

fn record(io: &mut Io<'_, '_, Pair>, event: Event) {
    EVENTS.with_borrow_mut(|events| events[io.node().index()].push((io.now().as_millis(), event)));
}

impl Library for Pair {
    const NAME: &'static str = "pair";
    type Timer = ();

    fn start(io: &mut Io<'_, '_, Self>) -> Self {
        if io.restarts() == 0 {
            EVENTS.with_borrow_mut(|events| events[io.node().index()].clear());
        }
        Pair
    }

    fn update(&mut self, io: &mut Io<'_, '_, Self>, _: u32, value: u64) -> bool {
        io.send_reliably(NodeId(1 - io.node().0), &value.to_le_bytes());
        true
    }

    fn receive(&mut self, io: &mut Io<'_, '_, Self>, _: NodeId, bytes: &[u8]) {
        record(io, Received(u64::from_le_bytes(bytes.try_into().unwrap())));
    }

    fn connection_lost(&mut self, io: &mut Io<'_, '_, Self>, _: NodeId) {
        record(io, Lost);
    }

    fn connection_timeout(&self) -> Duration {
        Duration::from_secs(10)
    }

    fn timer(&mut self, _: &mut Io<'_, '_, Self>, (): ()) {}

    fn state(&self) -> impl std::fmt::Debug {}
}

fn run(seed: u64, changes: &[&str]) -> (quorate::ScenarioRun, [Vec<(u128, Event)>; 2]) {
    const PAIR: Protocol = Protocol::of_library::<Pair>();
    let test = quorate::scenario("tests/pair.toml").with(&PAIR).seed(seed);
    (changes.iter().fold(test, |test, change| test.set(change)).run(), EVENTS.take())
}

#[test]
fn a_handshake_precedes_the_first_message() {
    let (run, events) = run(1, &[]);
    assert_eq!(events, [vec![], vec![(1030, Received(1)), (21010, Received(2)), (41010, Received(3))]]);
    // The handshake and each message have an acknowledgement, which has no bytes.
    assert_eq!((run.metric("messages.total"), run.metric("bytes.total")), (8.0, 4.0 + 3.0 * (4.0 + 8.0)));
}

#[test]
fn a_connection_is_lost_only_by_a_timeout_or_a_restart() {
    let check = |fault: &str, sender: &[u128], receiver: &[Event]| {
        let [at_sender, at_receiver] = run(1, &[&format!("faults=[{{ {fault} }}]")]).1;
        assert_eq!(at_sender, Vec::from_iter(sender.iter().map(|time| (*time, Lost))), "{fault}");
        assert_eq!(Vec::from_iter(at_receiver.iter().map(|(_, event)| *event)), receiver, "{fault}");
    };
    check("at = '20s', for = '5s', partition = { isolate = 1 }", &[], &[Received(1), Received(2), Received(3)]);
    check("at = '20s', for = '15s', partition = { isolate = 1 }", &[31000], &[Received(1), Lost, Received(3)]);
    check("at = '0s', for = '15s', partition = { isolate = 1 }", &[11000], &[Received(2), Received(3)]);
    check("at = '5s', for = '1s', crash = 1", &[21020], &[Received(1), Received(3)]);
    check("at = '5s', for = '1s', crash = 0", &[], &[Received(1), Lost, Received(2), Received(3)]);
}

const UNRELIABLE: [&str; 2] = [
    "network={ latency = { uniform = ['1ms', '300ms'] }, loss = 0.1, duplication = 0.1 }",
    "workload.updates={ at = '1s', from = 'all', count = 60, every = '500ms' }",
];

#[test]
fn messages_arrive_once_and_in_order() {
    for seed in 1..=20 {
        for events in run(seed, &UNRELIABLE).1 {
            let values = Vec::from_iter(events.iter().map(|(_, event)| if let Received(value) = event { *value } else { 0 }));
            assert!(values.len() == 60 && values.is_sorted_by(|a, b| 0 < *a && a < b), "seed {seed}: {events:?}");
        }
    }
}

#[test]
fn a_gap_follows_a_lost_connection() {
    let one_way = "faults=[{ at = '5s', for = '13s', partition = { from = 0, to = 1 } }]";
    for seed in 1..=20 {
        for events in run(seed, &[UNRELIABLE[0], UNRELIABLE[1], one_way]).1 {
            let rounds = Vec::from_iter(events.iter().map(|(_, event)| match event {
                Received(value) => Some((value - 1) / 2),
                Lost => None,
            }));
            let has_gap = rounds.windows(2).any(|pair| matches!(pair, [Some(a), Some(b)] if a + 1 != *b));
            assert!(!has_gap && rounds.iter().flatten().is_sorted_by(|a, b| a < b), "seed {seed}: {rounds:?}");
            assert!(rounds.contains(&None) && rounds.last() == Some(&Some(59)), "seed {seed}: {rounds:?}");
        }
    }
}
