//! Connections under partitions, crashes, loss and delay.

use super::writer::*;
use crate::support::{count_dropped, crash, fault_at, probability, simulate, single_node};
use quorate_effort::effort;
use quorate_engine::fault::{Degradation, Fault, Partition, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::link::DropCause;
use quorate_engine::random::{Draw, mix};
use quorate_engine::setup::Bandwidth;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::trace::{Stall, Trace, TraceSelection};
use quorate_engine::transport::{Opening, Sharing, Tcp, Transport};
use quorate_engine::{NodeId, NodeSet, Time, erased};

/// Node 0 sends small messages to node 1 at these times. The round trip is 100 ms, so the first timeout takes 300 ms.
fn pair(faults: [ScheduledFault; 2], times_ms: &[u64]) -> Experiment {
    let mut experiment = Experiment::new(2, 100.0, Tcp::default());
    experiment.setup.faults = faults.into();
    times_ms.iter().for_each(|at| _ = experiment.send(*at, (0, 1), 100));
    experiment
}

fn trace(experiment: &Experiment) -> (Results, Trace) {
    let mut setup = experiment.setup.clone();
    setup.settings.records_waits = true;
    setup.settings.logs_events = true;
    let describe = |operations: &[_]| vec![(String::new(), None); operations.len()];
    let (run, trace) =
        erased::trace::<Writer>(&setup, &(), experiment.orders.clone().into(), TraceSelection::default(), &describe).unwrap();
    (Results(run), trace)
}

#[test]
fn a_partition_stalls_a_connection_until_the_next_timeout() {
    let experiment = pair(cut(0, (0, 1), 500, 3_000), &[1_000, 2_000, 3_500]);
    let (results, trace) = trace(&experiment);
    // Retransmissions at 1.3, 1.9, 3.1 s. The others wait for its acknowledgement.
    assert_eq!(results.times(), [3_150.0, 3_250.0, 3_550.0]);
    assert_eq!((results.counts().timeouts, results.counts().resent_bytes), (3, 3 * 140));
    assert_eq!(results.0.outcome.strikes[0].messages_changed, 2);
    assert_eq!(
        trace.stalls,
        [Stall { from: NodeId(0), to: NodeId(1), since: Time(SECOND), until: Some(Time(3_100 * MILLISECOND)) }]
    );
}

#[test]
fn a_partition_catches_messages_in_flight() {
    // The second message would arrive after the partition, but must not overtake the first.
    let results = pair(cut(0, (0, 1), 1_045, 1_055), &[1_000, 1_020]).run();
    assert_eq!(results.numbers(), [0, 1]);
    assert!(results.times().iter().all(|time| (1_350.0..=1_500.0).contains(time)), "{:?}", results.times());
}

#[test]
fn lost_acknowledgements_stall_a_connection_too() {
    let results = pair(cut(0, (1, 0), 500, 3_000), &[1_000, 1_100, 2_000]).run();
    assert_eq!(results.times(), [1_050.0, 1_150.0, 3_250.0]);
}

#[test]
fn a_long_silence_resets_a_connection() {
    let results = pair(cut(0, (0, 1), 500, 2_000_000), &[1_000, 600_000, 2_001_000]).run();
    assert_eq!(results.arrivals(), [(2, 2_001_150.0)], "the next message needs a handshake");
    assert_eq!((count_dropped(&results.0, DropCause::Reset), results.counts().resets), (2, 1));
}

#[test]
fn a_crashed_receiver_resets_and_refuses_connections() {
    // The first message is in flight at the crash. It finds the receiver down, or without its connection.
    for (restart_ms, dropped) in [(2_000, [0, 2]), (1_020, [1, 1])] {
        let mut experiment = pair(outage(1, 1_010, restart_ms), &[1_000]);
        experiment.setup.faults.extend(outage(1, 2_100, 2_400));
        experiment.send(2_200, (0, 1), 100);
        experiment.send(2_500, (0, 1), 100);
        let results = experiment.run();
        assert_eq!(results.arrivals(), [(2, 2_650.0)]);
        assert_eq!([DropCause::Reset, DropCause::Down].map(|cause| count_dropped(&results.0, cause)), dropped);
        assert_eq!((results.counts().resets, results.counts().handshakes), (1 + dropped[0], 1));
    }
}

#[test]
fn a_crashed_sender_loses_only_what_has_not_left() {
    for ingress in [None, Some(mbit(1_000.0))] {
        let mut experiment =
            pair(outage(0, 1_010, 1_020), &[1_000]).with_host(0, Some(mbit(1.0)), None).with_host(1, None, ingress);
        experiment.send(1_000, (0, 1), 5_000);
        experiment.send(1_030, (0, 1), 100);
        let results = experiment.run();
        assert_eq!((results.numbers(), count_dropped(&results.0, DropCause::Down)), (vec![0, 2], 1));
    }
}

#[test]
fn forgetting_idle_connections_changes_no_time() {
    // More pairs than the table keeps. Only the first connection is warm.
    let mut experiment = Experiment::new(80, 100.0, Tcp { resets_when_idle: false, ..Tcp::default() });
    experiment.send(0, (0, 1), 1_000_000);
    for from in 2..80 {
        (2..80).filter(|to| *to != from).for_each(|to| _ = experiment.send(u64::from(from) * 200, (from, to), 100));
    }
    experiment.send(20_000, (0, 1), 500_000);
    experiment.send(30_000, (2, 3), 500_000);
    let results = Results(simulate::<Writer>(&experiment.setup, &(), experiment.orders).unwrap());
    assert_eq!(results.times().last_chunk(), Some(&[20_050.0, 30_550.0]));
}

/// Three nodes with random links, hosts, messages and faults. All faults end.
fn random_experiment(seed: u64) -> Experiment {
    let mut counter = 0;
    let mut below = |bound: u64| {
        counter += 1;
        Draw(mix(seed, mix(counter, 0x5eed))).below(bound)
    };
    let tcp = Tcp {
        initial_window: 1 + below(12) as u32,
        opening: [Opening::AtStart, Opening::OnDemand][below(2) as usize],
        handshakes: 1 + below(2) as u32,
        sharing: [Sharing::Fair, Sharing::Fifo, Sharing::Router][below(3) as usize],
        ..Tcp::default()
    };
    let mut experiment = Experiment::new(3, 0.0, tcp);
    experiment.setup.seed = seed;
    let has_limits = below(2) == 0;
    let bandwidths = [(); 7].map(|()| {
        let queue_bytes = (below(2) == 0).then(|| 3_000 + below(50_000));
        (has_limits && below(2) == 0).then(|| Bandwidth { queue_bytes, ..mbit(1.0 + below(50) as f64) })
    });
    for node in 0..3 {
        experiment = experiment.with_host(node, bandwidths[node as usize], bandwidths[node as usize + 3]);
    }
    let link = &mut experiment.setup.network.links[0];
    link.bandwidth = bandwidths[6];
    link.latency = Distribution::Uniform { low_ns: 0, high_ns: [0, 20, 40, 60, 600][below(5) as usize] * MILLISECOND };
    link.loss = probability([0.0, 0.01, 0.1][below(3) as usize]);
    assert_eq!(link.transport, Transport::Tcp(tcp));
    for number in 0..below(6) as u32 {
        let (from, start) = (below(3) as u32, below(2_000));
        let end = start + 1 + below(1_000) / [1, 30][below(2) as usize];
        let high_ns = [0, 300, 1_000, 10_000][below(4) as usize] * MILLISECOND;
        let degradation = Degradation {
            loss: probability([0.0, 0.5][below(2) as usize]),
            delay: Some(Distribution::Uniform { low_ns: high_ns * below(2), high_ns }.into()),
            both_ways: below(2) == 0,
            ..Degradation::without_effect(single_node(from), NodeSet::range(0, 3))
        };
        experiment.setup.faults.extend(match below(5) {
            0 => outage(from, start, end),
            1 | 2 => [fault_at(start, Fault::Degrade(number, degradation)), fault_at(end, Fault::Mend(number))],
            _ => cut(number, (from, (from + 1 + below(2) as u32) % 3), start, end),
        });
    }
    experiment.setup.faults.sort_by_key(|fault| fault.at);
    let mut at_ms = 0;
    let sizes_max = [[200, 5_000, 60_000], [200, 1_400, 1_500]][below(2) as usize];
    for _ in 0..40 {
        at_ms += below(2) * below(200);
        let from = below(3) as u32;
        let bytes_max = sizes_max[below(3) as usize];
        experiment.send(at_ms, (from, (from + 1 + below(2) as u32) % 3), below(bytes_max));
    }
    experiment
}

#[test]
fn messages_arrive_once_and_in_order_unless_a_node_crashes() {
    for seed in 0..effort(40, 20_000) {
        let experiment = random_experiment(seed);
        let results = experiment.run();
        let pair_of = |number: u32| match experiment.orders[number as usize].request {
            Order::Send(to, _) | Order::Cancel(to, _) => (experiment.orders[number as usize].to, to),
        };
        let faults = &experiment.setup.faults;
        let has_crash_between = |node, first: u32, second: u32| {
            let period = experiment.orders[first as usize].at..=experiment.orders[second as usize].at;
            faults.iter().any(|fault| period.contains(&fault.at) && fault.fault == crash(NodeSet::one(node)))
        };
        let numbers = results.numbers();
        for (index, &later) in numbers.iter().enumerate() {
            let overtaking = numbers[..index].iter().find(|earlier| **earlier >= later && pair_of(**earlier) == pair_of(later));
            assert!(
                overtaking.is_none_or(|earlier| has_crash_between(pair_of(later).0, later, *earlier)),
                "seed {seed}: {numbers:?}"
            );
        }
        if !faults.iter().any(|fault| matches!(fault.fault, Fault::Crash(..))) {
            assert_eq!(numbers.len(), experiment.orders.len(), "seed {seed}");
        }
        for (&number, (at, ..)) in numbers.iter().zip(&results.0.facts) {
            let (from, to) = pair_of(number);
            let has_happened = |wanted: &Fault| faults.iter().any(|fault| fault.at <= *at && fault.fault == *wanted);
            let is_cut = |id| has_happened(&Fault::Partition(id, Partition::OneWay(NodeSet::one(from), NodeSet::one(to))));
            assert!((0..6).all(|id| !is_cut(id) || has_happened(&Fault::Heal(id))), "seed {seed}: {number} crossed a partition");
        }
    }
}

#[test]
fn tracing_recording_and_following_the_script_change_nothing() {
    for seed in 0..effort(10, 10_000) {
        let mut experiment = random_experiment(seed);
        let plain = experiment.run();
        let (traced, trace) = trace(&experiment);
        // A traced message never takes the shortcut.
        assert_eq!(traced.0.outcome.digest, plain.0.outcome.digest, "seed {seed}");
        assert_eq!(traced.0.outcome.ledger, plain.0.outcome.ledger, "seed {seed}");
        let graph = trace.wait_graph().unwrap();
        assert!(graph.steps.iter().all(|step| graph.step(step.previous).at <= step.at), "seed {seed}");
        experiment.setup.records = true;
        let recorded = experiment.run();
        assert_eq!(recorded.0.outcome.digest, plain.0.outcome.digest, "seed {seed}");
        // With other draws, and without permuted ties, only the script decides.
        experiment.setup.ties = quorate_engine::setup::TieBreak::Source;
        let original = experiment.run();
        experiment.setup.script = original.0.outcome.record.clone().unwrap().script.into();
        experiment.setup.seed += 1;
        let followed = experiment.run();
        assert_eq!((followed.arrivals(), followed.counts()), (original.arrivals(), original.counts()), "seed {seed}");
    }
}
