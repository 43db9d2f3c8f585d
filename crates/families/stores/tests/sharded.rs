//! Tests the placement, the routing and the costs of `sharded-store`.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::Setup;
use quorate_engine::workload::AdminCommand;
use quorate_harness::job::{ClientOperation, ScheduledOperation};
use quorate_harness::options::OptionValue;
use quorate_testkit::sample;
use quorate_testkit::script::*;

const NAME: &str = "sharded-store";

fn setup(node_count: u32) -> Setup {
    FaultFree { seed: 1, node_count, duration_sec: 10, latency_ms: 1 }.setup()
}

fn set_members(at_ms: u64, low: u32, high: u32) -> ScheduledOperation {
    operation_at(at_ms, 0, ClientOperation::Administer(AdminCommand::SetMembers(NodeSet::range(low, high))))
}

fn slot_of(name: &str) -> f64 {
    let mut options = SUITE.options_with(NAME, &[]);
    options.set_value("key-name", OptionValue::Text(name.to_string()));
    let report = (SUITE.protocol_named(NAME).run)(&job(&setup(3), &options, &[read_at(1, ToNode(0), Key(789))]));
    metric(&report.unwrap(), "shard.hottest_slot")
}

#[test]
fn keys_have_the_slots_of_redis() {
    assert_eq!(["123456#", "somekey", "foo{hash_tag}"].map(slot_of), [f64::from(0x31C3), 11_058.0, 2_515.0]);
    assert_eq!(["foo{bar}{zap}", "foo{{bar}}zap"].map(slot_of), ["bar", "{bar"].map(slot_of));
    assert!(!["bar", ""].map(slot_of).contains(&slot_of("foo{}{bar}")));
}

#[test]
fn resharding_moves_the_least_share_and_keeps_all_keys() {
    for (before, after) in sample(7, (1..=5u32).flat_map(|before| (1..=5).map(move |after| (before, after)))) {
        let mut workload: Vec<_> = (0..60).map(|key| write_at(u64::from(key), ToNode(key % 5), Key(key))).collect();
        workload.push(set_members(30, 0, after));
        let options = [("shards", OptionValue::Integer(before.into())), ("slots", OptionValue::Integer(60))];
        let report = SUITE.run_protocol(NAME, &options, &setup(5), &workload);
        assert_passed(&report, format!("{before} to {after}"));
        assert_eq!(statuses(&report), [OperationStatus::Ok; 61]);
        let least = f64::from(before.abs_diff(after)) / f64::from(before.max(after));
        assert!((metric(&report, "shard.share_moved") - least).abs() < 1e-9, "{before} to {after}");
        assert!(metric(&report, "shard.share_cv") < 1e-9, "{before} to {after}");
    }
}

#[test]
fn a_stale_router_survives_the_shutdown_of_a_removed_shard() {
    let setup = Setup { faults: vec![crash_at(2_000, 1)], ..setup(3) };
    let workload =
        [set_members(0, 1, 2), write_at(500, ToNode(2), Key(0)), set_members(1_000, 0, 1), read_at(3_000, ToNode(2), Key(0))];
    let report = SUITE.run_protocol(NAME, &[], &setup, &workload);
    assert_eq!((statuses(&report), sent_count(&report, "located")), (vec![OperationStatus::Ok; 4], 1));
    assert_no_violation(&report);
}

#[test]
fn only_a_transaction_across_slots_needs_two_phase_commit() {
    let transaction = ClientOperation::Transaction([1, 2].map(|key| ClientOperation::Update { key, amount: 1 }).into());
    for (option, status, messages) in [
        (("cross-slot", OptionValue::Choice("refuse")), OperationStatus::Refused, 0),
        (("cross-slot", OptionValue::Choice("two-phase-commit")), OperationStatus::Ok, 6),
        (("keys-per-tag", OptionValue::Integer(10)), OperationStatus::Ok, 2),
    ] {
        let options = [("shards", OptionValue::Integer(4)), option];
        let report = SUITE.run_protocol(NAME, &options, &setup(5), &[operation_at(1, 4, transaction.clone())]);
        assert_eq!((statuses(&report)[0], report.outcome.ledger.between_replicas().sent), (status, messages), "{options:?}");
    }
}
