//! Tests that each byzantine behaviour changes only the messages of its node, and only in the documented way. Each test run is
//! compared with a fault-free run by their facts, the events that the nodes report.

use super::counter::{FORGED_MIN, Receipt, assert_same_except, is_received_from, received, run_with_faults};
use crate::support::{constant_ms, fault_at, probability, single_node};
use quorate_engine::fault::{Behaviour, Fault};
use quorate_engine::time::MILLISECOND;
use quorate_engine::*;
use std::collections::{BTreeMap, BTreeSet};

/// The behaviour lasts from here to [`FAULT_END`]. Messages take 5 to 15 ms, so its effects begin and end up to 15 ms later.
const FAULT_START: Time = Time(2_000 * MILLISECOND);
const FAULT_END: Time = Time(8_000 * MILLISECOND);

/// Identifies each message by (receiver, counter value).
fn message_ids<'r>(receipts: impl IntoIterator<Item = &'r Receipt>) -> BTreeSet<(u32, u32)> {
    receipts.into_iter().map(|receipt| (receipt.to, receipt.number)).collect()
}

#[test]
fn byzantine_behaviour_only_affects_messages_of_its_node() {
    let (base, _) = run_with_faults(Vec::new());
    let one_half = probability(0.5);
    let delaying = Behaviour::Delaying(constant_ms(300).into());
    for behaviour in
        [Behaviour::Silent, delaying, Behaviour::Equivocating, Behaviour::Replaying(one_half), Behaviour::Forging(one_half)]
    {
        let name = behaviour.name();
        let start = fault_at(2_000, Fault::Byzantine(single_node(1), behaviour));
        let (faulty, run) = run_with_faults(vec![start, fault_at(8_000, Fault::Honest(single_node(1)))]);
        assert_same_except(&base, &faulty, |fact| fact.0 >= FAULT_START && is_received_from(fact, 1));
        let fault_record = &run.outcome.strikes[0];
        assert_eq!(run.outcome.faulty, [NodeId(1)]);
        let expected: Vec<_> = received(&base).filter(|receipt| receipt.from == 1).collect();
        let actual: Vec<_> = received(&faulty).filter(|receipt| receipt.from == 1).collect();
        let received_by = |receiver: u32| actual.iter().filter(move |receipt| receipt.to == receiver);
        let forged_for = |receiver: u32| -> Vec<u32> {
            received_by(receiver).map(|receipt| receipt.number).filter(|number| *number >= FORGED_MIN).collect()
        };
        let forged_count: usize = [0, 2, 3].map(forged_for).iter().map(Vec::len).sum();
        let is_during_fault = |receipt: &&Receipt| (FAULT_START + 15 * MILLISECOND..FAULT_END).contains(&receipt.at);
        let assert_about_half = |count: usize| {
            let usual_count = expected.iter().filter(|receipt| (FAULT_START..FAULT_END).contains(&receipt.at)).count();
            assert!((count as f64 / usual_count as f64 - 0.5).abs() < 0.15, "{name}: {count} of {usual_count}");
        };
        match name {
            "silent" => {
                assert_eq!(actual.iter().find(is_during_fault), None);
                assert_eq!(fault_record.messages_lost as usize, expected.len() - actual.len());
                assert!(run.outcome.ledger.between_replicas().lost() == 0, "messages that are not sent do not count as lost");
            }
            "delaying" => {
                let missing: Vec<_> = message_ids(&expected).difference(&message_ids(&actual)).copied().collect();
                assert!(missing.len() <= 12, "only messages that were delayed beyond the end are missing: {missing:?}");
                assert!(fault_record.messages_changed > 100);
                let usual_times: BTreeMap<_, _> = expected.iter().map(|usual| ((usual.to, usual.number), usual.at)).collect();
                let delayed =
                    actual.iter().filter(|receipt| receipt.at >= usual_times[&(receipt.to, receipt.number)] + 285 * MILLISECOND);
                assert_eq!(delayed.count() as u64 + missing.len() as u64, fault_record.messages_changed);
            }
            "equivocating" => {
                assert_eq!(forged_count as u64, fault_record.messages_changed);
                // The behaviour selects some receivers, which get only forged messages. All of them get the same ones.
                let mut distinct_forgeries = BTreeSet::new();
                for receiver in [0, 2, 3].into_iter().filter(|receiver| !forged_for(*receiver).is_empty()) {
                    let (forged, received_count) = (forged_for(receiver), received_by(receiver).filter(is_during_fault).count());
                    assert!(forged.len() + 1 >= received_count, "n{receiver}: {} of {received_count}", forged.len());
                    distinct_forgeries.insert(BTreeSet::from_iter(forged));
                }
                assert!(distinct_forgeries.len() <= 1, "{distinct_forgeries:?}");
            }
            "replaying" => {
                // Replayed messages arrive in addition to the usual ones.
                let replayed = actual.len() - expected.len();
                assert_eq!(replayed as u64, fault_record.messages_changed);
                assert_about_half(replayed);
            }
            _ => {
                // Forged messages replace the usual ones.
                assert_eq!((actual.len(), forged_count as u64), (expected.len(), fault_record.messages_changed));
                assert_about_half(forged_count);
            }
        }
        // After the behaviour ends, all messages are genuine again. The longest delay is 315 ms. Latencies may still differ, so a
        // few messages may be missing at either end of the interval.
        let is_late = |receipt: &&Receipt| (FAULT_END + 315 * MILLISECOND..Time(9_900 * MILLISECOND)).contains(&receipt.at);
        let [genuine, expected_genuine] = [&actual, &expected].map(|receipts| message_ids(receipts.iter().filter(is_late)));
        assert!(genuine.len() > 30 && genuine.symmetric_difference(&expected_genuine).count() <= 6, "{name}");
        assert!(genuine.iter().all(|(_, number)| *number < FORGED_MIN), "{name}");
    }
}
