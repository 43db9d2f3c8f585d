//! Tests of degraded links, burst losses and partitions. Most compare a run with a fault-free run by their facts, the events that
//! the nodes report.

use super::counter::{
    CounterOptions, DEFAULT_OPTIONS, Event, FORGED_MIN, Payload, Receipt, assert_same_except, cluster_setup, received,
    run_checked, run_with_faults,
};
use crate::support::{constant_ms, count_dropped, fault_at, probability, single_node};
use quorate_effort::effort;
use quorate_engine::fault::{BurstLoss, Corruption, Degradation, Fault, Partition};
use quorate_engine::latency::Distribution;
use quorate_engine::link::DropCause;
use quorate_engine::random::Probability;
use quorate_engine::setup::{Link, Network, Reordering, Setup};
use quorate_engine::time::MILLISECOND;
use quorate_engine::*;
use std::collections::BTreeMap;

/// Most faults in this file are active during `FAULT_START..FAULT_END`. Messages take 5 to 15 ms.
const FAULT_START: Time = Time(2_000 * MILLISECOND);
const FAULT_END: Time = Time(8_000 * MILLISECOND);

/// Degrades the links between the halves {0, 1} and {2, 3}. A one-way degradation affects the messages from {0, 1}.
fn degrade_between_halves(change: impl FnOnce(Degradation) -> Degradation) -> Vec<fault::ScheduledFault> {
    let no_change = Degradation::without_effect(NodeSet::range(0, 2), NodeSet::range(2, 4));
    vec![fault_at(2_000, Fault::Degrade(7, change(no_change))), fault_at(8_000, Fault::Mend(7))]
}

fn crosses_halves(from: u32, to: u32) -> bool {
    (from < 2) != (to < 2)
}

/// The arrival times of each message, keyed by (sender, receiver, counter value).
fn arrivals(facts: &super::counter::Facts) -> BTreeMap<(u32, u32, u32), Vec<Time>> {
    let mut times_by_message: BTreeMap<_, Vec<Time>> = BTreeMap::new();
    for Receipt { at, from, to, number } in received(facts) {
        times_by_message.entry((from, to, number)).or_default().push(at);
    }
    times_by_message
}

#[test]
fn degradations_only_affect_their_links_while_in_force() {
    let (base, _) = run_with_faults(Vec::new());
    let expected = arrivals(&base);
    let reordering = Reordering { probability: probability(0.3), extra: constant_ms(100).into() };
    let detected_corruption = Corruption { probability: probability(0.3), undetected: Probability::never() };
    type Change<'c> = &'c dyn Fn(Degradation) -> Degradation;
    let cases: [(&str, Change<'_>); 7] = [
        ("nothing", &|link| link),
        ("loss", &|link| Degradation { loss: probability(0.3), ..link }),
        ("delay", &|link| Degradation { delay: Some(constant_ms(200).into()), ..link }),
        ("duplication", &|link| Degradation { duplication: probability(0.3), ..link }),
        ("reordering", &|link| Degradation { reordering: Some(reordering.clone()), ..link }),
        ("corruption", &|link| Degradation { corruption: Some(detected_corruption), ..link }),
        ("one way", &|link| Degradation { loss: Probability::always(), both_ways: false, ..link }),
    ];
    for (name, change) in cases {
        let (faulty, run) = run_with_faults(degrade_between_halves(change));
        // Only the receipts of messages between the halves may differ, and only during the degradation or soon after.
        assert_same_except(&base, &faulty, |(at, to, event)| {
            matches!(event, Event::Received { from, .. } if crosses_halves(from.0, to.0))
                && (FAULT_START..FAULT_END + 400 * MILLISECOND).contains(at)
        });
        let actual = arrivals(&faulty);
        let lost = expected.keys().filter(|message| !actual.contains_key(message)).count() as u64;
        let changed =
            expected.iter().filter(|(message, times)| actual.get(message).is_some_and(|actual| actual != *times)).count() as u64;
        let fault_record = &run.outcome.strikes[0];
        assert_eq!((fault_record.messages_lost, fault_record.messages_changed), (lost, changed), "{name}");
        let affected_count = expected
            .iter()
            .filter(|((from, to, _), times)| crosses_halves(*from, *to) && (FAULT_START..FAULT_END).contains(&times[0]))
            .count() as f64;
        let share = |count: u64| count as f64 / affected_count;
        match name {
            "nothing" => assert_eq!((lost, changed), (0, 0)),
            "loss" | "corruption" => {
                assert!((share(lost) - 0.3).abs() < 0.08, "{name}: {}", share(lost));
                assert_eq!(count_dropped(&run, if name == "loss" { DropCause::Loss } else { DropCause::Corrupt }), lost);
            }
            "delay" => {
                let delayed = expected.iter().filter(|(message, times)| {
                    actual.get(message).is_some_and(|actual| actual[0] == times[0] + 200 * MILLISECOND)
                });
                assert_eq!((delayed.count() as u64, lost), (changed, 0));
                assert!(share(changed) > 0.95);
            }
            "duplication" => assert_eq!((run.outcome.ledger.between_replicas().duplicated, lost), (changed, 0)),
            "reordering" => assert!(lost == 0 && (share(changed) - 0.3).abs() < 0.08, "{}", share(changed)),
            _ => {
                let mut missing = expected.keys().filter(|message| !actual.contains_key(message));
                assert!(lost > 0 && missing.all(|(from, to, _)| *from < 2 && *to >= 2));
            }
        }
    }
}

/// Reordering delays the original but not its duplicate, so a message can arrive again long after it was handled.
#[test]
fn reordered_messages_arrive_after_their_duplicates() {
    let extra_delay = 500 * MILLISECOND;
    let reordering = Reordering { probability: Probability::always(), extra: Distribution::Constant { ns: extra_delay }.into() };
    let (base, _) = run_with_faults(Vec::new());
    let degrade = |link| Degradation { duplication: Probability::always(), reordering: Some(reordering), ..link };
    let (faulty, _) = run_with_faults(degrade_between_halves(degrade));
    let actual = arrivals(&faulty);
    let affected = arrivals(&base).into_iter().filter(|((from, to, _), times)| {
        crosses_halves(*from, *to) && times[0] >= FAULT_START + 20 * MILLISECOND && times[0] + 20 * MILLISECOND < FAULT_END
    });
    let mut count = 0;
    for (message, times) in affected {
        let arrival_times = &actual[&message];
        assert_eq!((arrival_times.len(), arrival_times[1]), (2, times[0] + extra_delay), "{message:?}");
        assert!(arrival_times[0] < times[0] + 20 * MILLISECOND, "{message:?}: the duplicate arrives at the usual time");
        count += 1;
    }
    assert!(count > 100, "{count}");
}

#[test]
fn undetected_corruption_delivers_forged_messages() {
    let corrupt_between_halves = |corruption| degrade_between_halves(|link| Degradation { corruption: Some(corruption), ..link });
    let corruption = Corruption { probability: probability(0.5), undetected: probability(0.4) };
    let (faulty, corrupted_run) = run_with_faults(corrupt_between_halves(corruption));
    let forged: Vec<_> = received(&faulty).filter(|receipt| receipt.number >= FORGED_MIN).collect();
    assert!(forged.iter().all(|receipt| crosses_halves(receipt.from, receipt.to)));
    let forged_count = forged.len() as u64;
    assert_eq!(corrupted_run.outcome.strikes[0].messages_changed, forged_count);
    let detected_count = corrupted_run.outcome.strikes[0].messages_lost;
    let share = forged_count as f64 / (forged_count + detected_count) as f64;
    assert!((share - 0.4).abs() < 0.1, "{forged_count} of {}", forged_count + detected_count);
    // Corruption of a message that cannot be forged, such as an ack, is always detected.
    let options = CounterOptions { sends_acks: true, ..DEFAULT_OPTIONS };
    let corruption = Corruption { probability: Probability::always(), undetected: Probability::always() };
    let run = run_checked(&cluster_setup(4, corrupt_between_halves(corruption)), options);
    let is_corrupted_ack = |fact: &&(Time, NodeId, Event)| {
        let (time, receiver, Event::Received { from, payload: Payload::Ack(_) }) = fact else { return false };
        crosses_halves(from.0, receiver.0) && (FAULT_START + 15 * MILLISECOND..FAULT_END).contains(time)
    };
    assert_eq!(run.facts.iter().filter(is_corrupted_ack).count(), 0);
}

#[test]
fn overlapping_degradations_add_up_and_end_independently() {
    let delay_all = |ns| Degradation {
        delay: Some(Distribution::Constant { ns }.into()),
        ..Degradation::without_effect(NodeSet::range(0, 4), NodeSet::range(0, 4))
    };
    let (base, _) = run_with_faults(Vec::new());
    let (faulty, _) = run_with_faults(vec![
        fault_at(2_000, Fault::Degrade(1, delay_all(MILLISECOND))),
        fault_at(3_000, Fault::Degrade(2, delay_all(20 * MILLISECOND))),
        fault_at(5_000, Fault::Mend(1)),
        fault_at(8_000, Fault::Mend(2)),
    ]);
    let expected = arrivals(&base);
    let actual = arrivals(&faulty);
    for (message, times) in expected.iter().filter(|(_, at)| at[0] < Time(9_900 * MILLISECOND)) {
        // Each case is an interval of arrival times and the expected delay, both in ms. Messages are sent 5 to 15 ms before they
        // arrive, so those that arrive just after a change are not checked.
        let cases = [(2_015, 3_000, 1), (3_015, 5_000, 21), (5_015, 8_000, 20), (8_015, 9_900, 0), (0, 2_000, 0)];
        let case = cases.iter().find(|(low, high, _)| (Time(low * MILLISECOND)..Time(high * MILLISECOND)).contains(&times[0]));
        if let Some((.., delay_ms)) = case {
            assert_eq!(actual[message], [times[0] + delay_ms * MILLISECOND], "{message:?}");
        }
    }
}

#[test]
fn links_that_carry_few_messages_lose_the_long_run_share_to_bursts() {
    let (loss_good, loss_bad) = (probability(0.0), probability(1.0));
    let bursts = BurstLoss { good_to_bad: probability(0.01), bad_to_good: probability(0.04), loss_good, loss_bad };
    let network = Network::mesh(Link { bursts: Some(bursts), ..Link::faultless(constant_ms(1)) });
    let setup = Setup { network, duration: 300 * MILLISECOND, ..cluster_setup(1_000, Vec::new()) };
    let options = CounterOptions { group_size: 2, sends_acks: false };
    let run = simulate::simulate::<super::counter::Counter>(&setup, &options, Vec::new()).unwrap();
    let total = run.outcome.ledger.between_replicas();
    assert!((1_000..6_000).contains(&total.sent), "{} messages are not a few for each link", total.sent);
    let rate = total.dropped[DropCause::Loss as usize] as f64 / total.sent as f64;
    // Five standard deviations of the share of 1,000 links.
    assert!((rate - 0.2).abs() < 0.064, "loss rate {rate}");
}

/// In the Gilbert-Elliott model, the stationary probability of the bad state is `good_to_bad / (good_to_bad + bad_to_good)`, and
/// a bad period lasts `1 / bad_to_good` messages on average.
#[test]
fn burst_losses_have_the_expected_rate_and_length() {
    let bursts = BurstLoss {
        good_to_bad: probability(0.05),
        bad_to_good: probability(0.25),
        loss_good: probability(0.01),
        loss_bad: probability(0.9),
    };
    let latency = constant_ms(1);
    let network = Network::mesh(Link { bursts: Some(bursts), ..Link::faultless(latency) });
    let setup = Setup { network, duration: effort(1_000_000, 4_000_000) * MILLISECOND, ..cluster_setup(2, Vec::new()) };
    let options = CounterOptions { group_size: 2, sends_acks: false };
    let run = simulate::simulate::<super::counter::Counter>(&setup, &options, Vec::new()).unwrap();
    let total = run.outcome.ledger.between_replicas();
    let rate = total.dropped[DropCause::Loss as usize] as f64 / total.sent as f64;
    // The states at successive messages have the correlation r = 1 - 0.05 - 0.25 = 0.7, which inflates the variance by a factor
    // of (1 + r) / (1 - r).
    let bad_share = 0.05 / 0.30;
    let expected_rate = bad_share * 0.9 + (1.0 - bad_share) * 0.01;
    let sigma = (expected_rate * (1.0 - expected_rate) / total.sent as f64 * (1.0 + 0.7) / (1.0 - 0.7)).sqrt();
    assert!((rate - expected_rate).abs() < 5.0 * sigma, "loss rate {rate}, expected {expected_rate} ± {sigma}");
    let mut burst_lengths = Vec::new();
    for to in 0..2 {
        let mut last_received = 0;
        for Receipt { number, .. } in received(&run.facts).filter(|receipt| receipt.to == to) {
            if number > last_received + 1 {
                burst_lengths.push(f64::from(number - last_received - 1));
            }
            last_received = number;
        }
    }
    // Bursts must be much longer than with independent losses at the same rate, for which the mean length is 1 / (1 - rate).
    let mean_length = burst_lengths.iter().sum::<f64>() / burst_lengths.len() as f64;
    // The probability that the link is in the bad state after a lost message, and that the next message is lost too.
    let (good_lost, bad_lost) = ((1.0 - bad_share) * 0.01, bad_share * 0.9);
    let bad_after_loss = (bad_lost * 0.75 + good_lost * 0.05) / (good_lost + bad_lost);
    let next_is_lost = |bad_probability: f64| bad_probability * 0.9 + (1.0 - bad_probability) * 0.01;
    let expected_length = 1.0 / (1.0 - next_is_lost(bad_after_loss));
    assert!(mean_length > 0.85 * expected_length && mean_length < 1.25 * expected_length, "{mean_length}, not {expected_length}");
    assert!(mean_length > 1.5 / (1.0 - expected_rate), "bursts of {mean_length} are as short as independent losses");
}

#[test]
fn partitions_only_affect_their_pairs_in_the_given_directions() {
    let (base, _) = run_with_faults(Vec::new());
    let overlapping_groups = Partition::Groups(vec![NodeSet::range(0, 2), NodeSet::range(1, 4)]);
    let one_way = Partition::OneWay(single_node(0), NodeSet::range(2, 4));
    for (partition, is_symmetric) in [(overlapping_groups, true), (one_way, false)] {
        let is_cut = |from: u32, to: u32| (from == 0 && to >= 2) || (is_symmetric && to == 0 && from >= 2);
        let (faulty, run) =
            run_with_faults(vec![fault_at(2_000, Fault::Partition(1, partition)), fault_at(8_000, Fault::Heal(1))]);
        assert_same_except(&base, &faulty, |(at, to, event)| {
            matches!(event, Event::Received { from, .. } if is_cut(from.0, to.0))
                && (FAULT_START..FAULT_END + 15 * MILLISECOND).contains(at)
        });
        let (expected, actual) = (arrivals(&base), arrivals(&faulty));
        let lost = expected.keys().filter(|message| !actual.contains_key(message)).count() as u64;
        assert!(lost > 50);
        assert_eq!(run.outcome.strikes[0].messages_lost, lost);
        assert_eq!(run.outcome.ledger.between_replicas().dropped[DropCause::Partition as usize], lost);
    }
}
