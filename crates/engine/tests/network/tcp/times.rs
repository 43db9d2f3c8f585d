//! How long transfers take. The values of ns-3 are from `scripts/peers/tcp/transfers.cc`.

use super::writer::*;
use crate::support::{probability, simulate};
use proptest::prelude::*;
use quorate_effort::effort;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{Bandwidth, Reordering};
use quorate_engine::transport::{Opening, Sharing, Tcp, Transport, TransportCounts};

const SEGMENT: f64 = 1_460.0;

/// The time in ms from the write until the last byte arrives: one step for each round trip in which the window is the limit.
fn closed_form(mut bytes: f64, round_trip_ms: f64, rate_mbit: f64, tcp: &Tcp) -> f64 {
    let transmission = |bytes: f64| (bytes + 40.0 * (bytes / SEGMENT).ceil()) * 8.0 / rate_mbit / 1e3;
    let window_max = (tcp.max_window_bytes as f64 / SEGMENT).floor() * SEGMENT;
    let mut window = window_max.min(f64::from(tcp.initial_window) * SEGMENT);
    let mut time = if tcp.opening == Opening::OnDemand { f64::from(tcp.handshakes) * round_trip_ms } else { 0.0 };
    let step = round_trip_ms + transmission(SEGMENT);
    while bytes > window && transmission(window) < step {
        time += step;
        bytes -= window;
        window = window_max.min(2.0 * window);
    }
    time + transmission(bytes) + round_trip_ms / 2.0
}

fn like_ns3() -> Tcp {
    Tcp { sharing: Sharing::Router, resets_when_idle: false, ..Tcp::default() }
}

/// Node 0 sends so many bytes to each peer at the start.
fn fan_out(peers: u32, bytes: u64, round_trip_ms: f64, egress: Bandwidth, tcp: Tcp) -> Experiment {
    let mut experiment = Experiment::new(peers + 1, round_trip_ms, tcp).with_host(0, Some(egress), None);
    (1..=peers).for_each(|peer| _ = experiment.send(0, (0, peer), bytes));
    experiment
}

fn mean_over_seeds(mut experiment: Experiment, seeds: u64) -> f64 {
    let mut mean_of = |seed| {
        experiment.setup.seed = seed;
        Results(simulate::<Writer>(&experiment.setup, &(), experiment.orders.clone()).unwrap()).mean_time()
    };
    (0..seeds).map(&mut mean_of).sum::<f64>() / seeds as f64
}

proptest! {
    #![proptest_config(ProptestConfig { cases: effort(60, 3_000), rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_lossless_transfer_takes_the_time_of_the_closed_form(
        bytes in (0.0..7.0f64).prop_map(|exponent| libm::pow(10.0, exponent) as u64),
        round_trip_ms in 1..400u32,
        rate in 1..2_000u32,
        initial_window in 1..40u32,
        max_window_segments in 4..3_000u64,
        handshakes in 0..3u32,
        sharing in prop::sample::select(vec![Sharing::Fair, Sharing::Fifo, Sharing::Router]),
        bottleneck in 0..3,
    ) {
        let tcp = Tcp {
            initial_window,
            max_window_bytes: max_window_segments * SEGMENT as u64,
            opening: if handshakes == 0 { Opening::AtStart } else { Opening::OnDemand },
            handshakes: handshakes.max(1),
            sharing,
            ..Tcp::default()
        };
        let limit = |stage| (stage == bottleneck).then(|| mbit(rate.into()));
        let mut experiment = Experiment::new(2, round_trip_ms.into(), tcp).with_host(0, limit(0), None).with_host(1, None, limit(2));
        experiment.setup.network.links[0].bandwidth = limit(1);
        experiment.send(0, (0, 1), bytes);
        let expected = closed_form(bytes as f64, round_trip_ms.into(), rate.into(), &tcp);
        assert_near(experiment.run().mean_time(), expected, 0.01);
    }
}

#[test]
fn lossless_transfers_agree_with_ns3() {
    for (peers, bytes, round_trip_ms, rate, expected) in [
        (1, 15_000, 100.0, 100.0, 150.16),
        (1, 500_000, 100.0, 100.0, 554.50),
        (1, 5_000_000, 40.0, 100.0, 596.08),
        (6, 500_000, 200.0, 38.0, 1_269.44),
        (9, 53_000, 5.7, 58.0, 65.25),
    ] {
        let results = fan_out(peers, bytes, round_trip_ms, mbit(rate), like_ns3()).run();
        assert_near(results.mean_time(), expected, 0.001);
        assert_eq!(results.counts(), TransportCounts::default());
    }
}

#[test]
fn a_queue_that_outlasts_the_timeout_slows_a_fan_out_as_in_ns3() {
    for (peers, bytes, round_trip_ms, rate, ns3) in [(16, 200_000, 50.0, 20.0, 1_576.6), (5, 2_000_000, 28.0, 67.0, 1_607.35)] {
        assert_near(fan_out(peers, bytes, round_trip_ms, mbit(rate), like_ns3()).run().mean_time(), ns3, 0.15);
    }
}

#[test]
fn the_flights_of_several_senders_mingle_at_an_ingress() {
    for (peers, bytes, round_trip_ms, rate, ns3) in [(3, 12_000, 50.0, 8.9, 58.01), (7, 500_000, 11.0, 180.0, 173.36)] {
        let mut experiment = Experiment::new(peers + 1, round_trip_ms, like_ns3()).with_host(0, None, Some(mbit(rate)));
        (1..=peers).for_each(|peer| _ = experiment.send(0, (peer, 0), bytes));
        assert_near(experiment.run().mean_time(), ns3, 0.05);
    }
}

#[test]
fn transfers_under_loss_agree_with_ns3() {
    for (bytes, round_trip_ms, loss, ns3) in
        [(100_000, 100.0, 0.01, 358.3), (500_000, 100.0, 0.01, 1_387.0), (640_000, 23.0, 0.043, 1_424.0)]
    {
        let mut experiment = fan_out(1, bytes, round_trip_ms, mbit(100.0), like_ns3());
        experiment.setup.network.links[0].loss = probability(loss);
        assert_near(mean_over_seeds(experiment, effort(100, 2_000)), ns3, 0.2);
    }
}

#[test]
fn each_lost_segment_is_sent_again_once() {
    let mut experiment = fan_out(1, 20_000 * 1_460, 10.0, mbit(100.0), like_ns3());
    experiment.setup.network.links[0].loss = probability(0.05);
    let results = experiment.run();
    // A segment is lost p / (1 − p) times. Five standard deviations are 16 %.
    assert_near(results.counts().resent_bytes as f64, 20_000.0 * 1_500.0 * 0.05 / 0.95, 0.16);
    let ledger = results.0.outcome.ledger.between_replicas();
    assert_eq!((ledger.sent, ledger.delivered, ledger.bytes), (1, 1, 20_000 * 1_500));
}

#[test]
fn a_copy_replaces_a_segment_that_reordering_holds_back_for_long() {
    // The copies leave after 300, 900 and 2,100 ms, and each is held back with a probability of 0.1.
    let repaired = 0.9 * (50.0 + 0.1 * 350.0 + 0.01 * 950.0 + 0.001 * 2_150.0);
    for (share, extra_ms, expected) in [(1.0, 30, 80.0), (1.0, 10_000, 10_050.0), (0.1, 10_000, repaired)] {
        let mut experiment = Experiment::new(2, 100.0, like_ns3());
        let extra = Distribution::Constant { ns: extra_ms * 1_000_000 }.into();
        experiment.setup.network.links[0].reordering = Some(Reordering { probability: probability(share), extra });
        experiment.send(0, (0, 1), 100);
        // Five standard errors of 1,000 seeds are 28 %.
        let (seeds, tolerance) = if share < 1.0 { (1_000, 0.28) } else { (1, 0.0) };
        assert_near(mean_over_seeds(experiment, seeds), expected, tolerance);
    }
}

#[test]
fn a_full_queue_loses_the_end_of_a_flight() {
    let egress = Bandwidth { queue_bytes: Some(30_000), ..mbit(50.0) };
    let results = fan_out(1, 10_000_000, 20.0, egress, like_ns3()).run();
    assert_near(results.mean_time(), 2_097.2, 0.05);
    assert!(results.counts().resent_bytes > 0);
    let with_turns = fan_out(1, 10_000_000, 20.0, egress, Tcp::default()).run();
    assert_eq!(with_turns.counts().resent_bytes, 0, "a turn fits into the host's own queue");
}

#[test]
fn a_window_stays_warm_until_the_connection_is_idle() {
    let last_transfer = |tcp, pause_ms: u64| {
        let mut experiment = fan_out(1, 4_000_000, 100.0, mbit(100.0), tcp);
        let at = experiment.run().times()[0] as u64 + pause_ms;
        experiment.send(at, (0, 1), 500_000);
        experiment.run().times()[1] - at as f64
    };
    let (warm, cold) = (50.0 + 41.1, 554.5);
    assert_near(last_transfer(Tcp::default(), 100), warm, 0.001);
    assert_near(last_transfer(Tcp::default(), 10_000), cold, 0.001);
    assert_near(last_transfer(like_ns3(), 10_000), warm, 0.001);
}

#[test]
fn heartbeats_do_not_warm_a_connection() {
    let mut experiment = Experiment::new(2, 100.0, Tcp::default()).with_host(0, Some(mbit(100.0)), None);
    (0..500).for_each(|beat| _ = experiment.send(beat * 40, (0, 1), 200));
    experiment.send(20_100, (0, 1), 500_000);
    assert_near(experiment.run().times()[500] - 20_100.0, 554.5, 0.001);
}

#[test]
fn an_ingress_adds_one_packet_to_a_transfer() {
    let warm = Tcp { initial_window: 400, ..Tcp::default() };
    for transport in [Transport::Datagram, Transport::Tcp(warm)] {
        let mut experiment = fan_out(1, 500_000, 100.0, mbit(100.0), warm).with_host(1, None, Some(mbit(100.0)));
        experiment.setup.network.links[0].transport = transport;
        experiment.setup.network.links[0].packets = Some(quorate_engine::setup::Packets::ETHERNET);
        assert_near(experiment.run().mean_time(), 50.0 + 41.0976 + 0.12, 1e-5);
    }
}

#[test]
fn one_handshake_opens_both_directions() {
    let mut experiment = Experiment::new(2, 100.0, Tcp { opening: Opening::OnDemand, handshakes: 2, ..Tcp::default() });
    experiment.send(0, (0, 1), 100);
    experiment.send(1_000, (1, 0), 100);
    let results = experiment.run();
    assert_eq!((results.times(), results.counts().handshakes), (vec![250.0, 1_050.0], 1));
}
