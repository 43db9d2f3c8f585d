//! Timeouts of packets that are only late. The values follow from RFC 6298 and RFC 5681. The round trip is 100 ms, so the first
//! timeout takes 300 ms.

use super::writer::*;
use crate::support::{count_dropped, fault_at, single_node};
use quorate_engine::fault::{Degradation, Fault, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::link::DropCause;
use quorate_engine::time::MILLISECOND;
use quorate_engine::transport::{Opening, Sharing, Tcp};
use std::ops::Range;

const DATA: (u32, u32) = (0, 1);
const ACKS: (u32, u32) = (1, 0);
const LONG_MS: u64 = 10_000;
const END_MS: u64 = 3_000_000;

fn delay((from, to): (u32, u32), delay_ms: u64, period_ms: Range<u64>) -> Vec<ScheduledFault> {
    let delay = Some(Distribution::Constant { ns: delay_ms * MILLISECOND }.into());
    let degradation = Degradation { delay, both_ways: false, ..Degradation::without_effect(single_node(from), single_node(to)) };
    vec![fault_at(period_ms.start, Fault::Degrade(from, degradation)), fault_at(period_ms.end, Fault::Mend(from))]
}

fn delay_both_ways(delay_ms: u64, period_ms: Range<u64>) -> Vec<ScheduledFault> {
    [delay(DATA, delay_ms, period_ms.clone()), delay(ACKS, delay_ms, period_ms)].concat()
}

/// Node 0 sends `bytes` to node 1 at each of these times.
fn experiment(tcp: Tcp, mut faults: Vec<ScheduledFault>, bytes: u64, times_ms: &[u64]) -> Experiment {
    let mut experiment = Experiment::new(2, 100.0, tcp);
    faults.sort_by_key(|fault| fault.at);
    experiment.setup.faults = faults;
    times_ms.iter().for_each(|at| _ = experiment.send(*at, DATA, bytes));
    experiment
}

/// The arrivals, the timeouts and the resent segments of messages of 100 B. An inbound queue must not change them.
#[track_caller]
fn run(tcp: Tcp, faults: Vec<ScheduledFault>, times_ms: &[u64]) -> (Vec<u64>, u64, u64) {
    let plain = experiment(tcp, faults, 100, times_ms);
    let queued = plain.clone().with_host(1, None, Some(mbit(10_000.0)));
    let [plain, queued] = [plain.run(), queued.run()].map(|results| {
        assert!(results.numbers().into_iter().eq(0..times_ms.len() as u32), "{:?}", results.numbers());
        let times: Vec<u64> = results.times().into_iter().map(|time| time as u64).collect();
        (times, results.counts().timeouts, results.counts().resent_bytes / 140)
    });
    assert_eq!(plain, queued);
    plain
}

#[test]
fn a_long_delay_does_not_outlast_its_fault() {
    assert_eq!(run(Tcp::default(), delay_both_ways(LONG_MS, 900..1_100), &[1_000, 2_000]), (vec![1_350, 2_050], 1, 1));
    // The copies of 1.3 and 1.9 s are late too, and that of 3.1 s is not.
    assert_eq!(run(Tcp::default(), delay_both_ways(LONG_MS, 900..2_000), &[1_000, 4_000]), (vec![3_150, 4_050], 3, 3));
}

#[test]
fn the_receiver_takes_the_copy_that_comes_first() {
    for (delay_ms, arrival, timeouts) in [(199, 1_249, 0), (220, 1_270, 1), (280, 1_330, 1), (320, 1_350, 1)] {
        let results = run(Tcp::default(), delay(DATA, delay_ms, 900..1_100), &[1_000]);
        assert_eq!(results, (vec![arrival], timeouts, timeouts), "{delay_ms} ms");
    }
}

#[test]
fn three_later_segments_replace_a_late_one_without_a_timeout() {
    let results = run(Tcp::default(), delay(DATA, LONG_MS, 900..1_005), &[1_000, 1_010, 1_020, 1_030]);
    assert_eq!(results, (vec![1_180; 4], 0, 1));
}

#[test]
fn a_late_acknowledgement_holds_the_sender_until_that_of_the_copy() {
    assert_eq!(run(Tcp::default(), delay(ACKS, LONG_MS, 900..1_100), &[1_000, 1_350]), (vec![1_050, 1_450], 1, 1));
    // The acknowledgement of the second message covers the first.
    assert_eq!(run(Tcp::default(), delay(ACKS, LONG_MS, 900..1_100), &[1_000, 1_150]), (vec![1_050, 1_200], 0, 0));
}

#[test]
fn the_timer_adapts_to_a_lasting_delay() {
    // The first acknowledgement comes at 2.9 s, after timeouts at 1.3 and 1.9 s.
    let times: Vec<u64> = (0..100).map(|index| 1_000 + index * 5_000).collect();
    let arrivals = times.iter().map(|time| time + 950).collect();
    assert_eq!(run(Tcp::default(), delay_both_ways(900, 900..END_MS), &times), (arrivals, 2, 2));
    // It gives SRTT = 7/8 × 100 + 1,900/8 = 325 ms and RTTVAR = 1,800/4 = 450 ms. So the next timeout takes 2,125 ms.
    let faults = [delay_both_ways(900, 900..4_000), cut(0, DATA, 4_900, 5_100).into()].concat();
    assert_eq!(run(Tcp::default(), faults, &[1_000, 5_000]), (vec![1_950, 7_175], 3, 3));
}

#[test]
fn the_timer_adapts_to_a_slow_link() {
    // A segment takes 1 s. The copies of 0.3 and 0.9 s wait behind it.
    let mut experiment = experiment(Tcp::default(), Vec::new(), 1_460, &[0, 10_000, 20_000, 30_000]);
    experiment.setup.network.links[0].bandwidth = Some(mbit(0.012));
    let results = experiment.run();
    assert_eq!((results.times(), results.counts().timeouts), (vec![1_050.0, 11_050.0, 21_050.0, 31_050.0], 2));
}

#[test]
fn a_late_handshake_is_repeated() {
    let on_demand = |handshakes| Tcp { opening: Opening::OnDemand, handshakes, ..Tcp::default() };
    for direction in [DATA, ACKS] {
        assert_eq!(run(on_demand(1), delay(direction, LONG_MS, 900..1_100), &[1_000]), (vec![2_150], 1, 0));
        // The second round begins at 1.1 s, and has the timeout of data.
        assert_eq!(run(on_demand(2), delay(direction, LONG_MS, 1_090..1_200), &[1_000]), (vec![1_550], 1, 0));
    }
    // The answer to the first SYN counts, and teaches the timer its round trip.
    assert_eq!(run(on_demand(1), delay_both_ways(900, 900..END_MS), &[1_000]), (vec![3_850], 1, 0));
}

#[test]
fn a_delay_beyond_the_longest_silence_resets_a_connection() {
    for (direction, delivered_count) in [(DATA, 0), (ACKS, 1)] {
        let results = experiment(Tcp::default(), delay(direction, 2_000_000, 900..END_MS), 100, &[1_000, 2_000]).run();
        assert_eq!((results.times().len(), results.counts().resets), (delivered_count, 1));
    }
}

#[test]
fn a_transfer_starts_slowly_again_after_a_spike() {
    // The 20 segments of 1.1 s are late. From 1.4 s on, the flights have 1, 2, 4 and 8 segments, and then, from the threshold of
    // 20/2, 10 and 11. That makes 46 different segments, and the last 4 leave at 2 s.
    let results = experiment(Tcp::default(), delay(DATA, LONG_MS, 1_050..1_150), 50 * 1_460, &[1_000]).run();
    assert_eq!((results.times(), results.counts().timeouts, results.counts().resent_bytes), (vec![2_050.0], 1, 20 * 1_500));
}

#[test]
fn a_needless_timeout_sends_the_whole_flight_again() {
    // The timer expires at 1.3 s. From 1.35 s on, the acknowledgement of each original releases two copies.
    let results = experiment(Tcp::default(), delay(DATA, 250, 900..1_100), 10 * 1_460, &[1_000]).run();
    assert_eq!((results.times(), results.counts().timeouts, results.counts().resent_bytes), (vec![1_300.0], 1, 10 * 1_500));
}

#[test]
fn a_late_message_of_a_crashed_sender_never_follows_those_of_its_next_connection() {
    let run = |times_ms: &[u64]| {
        let faults = [delay(DATA, LONG_MS, 900..1_100), outage(0, 1_100, 1_200).into()].concat();
        let results = experiment(Tcp::default(), faults, 100, times_ms).run();
        (results.arrivals(), count_dropped(&results.0, DropCause::Down))
    };
    assert_eq!(run(&[1_000]), (vec![(0, 11_050.0)], 0));
    assert_eq!(run(&[1_000, 1_500]), (vec![(1, 1_650.0)], 1));
}

#[test]
fn a_wait_in_the_senders_own_host_causes_no_timeout() {
    // Each initial window takes 120 ms.
    for (sharing, times_out) in [(Sharing::Fair, false), (Sharing::Fifo, false), (Sharing::Router, true)] {
        let mut experiment = Experiment::new(9, 100.0, Tcp { sharing, ..Tcp::default() }).with_host(0, Some(mbit(1.0)), None);
        (1..9).for_each(|peer| _ = experiment.send(0, (0, peer), 100_000));
        assert_eq!(experiment.run().counts().timeouts > 0, times_out, "{sharing:?}");
    }
}
