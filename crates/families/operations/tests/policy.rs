//! `policy-rollout`: times and counts that are known in advance.

use crate::{SUITE, millis};
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_harness::job::{ClientOperation, Job, Report};
use quorate_harness::judge::Status;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;

const UPDATE: ClientOperation = ClientOperation::Update { key: 0, amount: 1 };
const REVOKE: ClientOperation = ClientOperation::Remove { key: 0, amount: 1 };

/// The change comes at 2,050 ms. From 1 s on, user 0 asks each of five nodes every 100 ms. Stages have 1, 3 and 5 nodes.
fn run(change: ClientOperation, options: &Overrides, faults: Vec<ScheduledFault>) -> Report {
    let reads = (10..190).flat_map(|tick| (0..5).map(move |node| read_at(100 * tick, ToNode(node), Key(0))));
    let workload: Vec<_> = reads.chain([operation_at(2_050, 0, change)]).collect();
    let report = SUITE.run_protocol("policy-rollout", options, &setup_with_faults(5, faults), &workload);
    assert_passed(&report, format!("{options:?}"));
    report
}

#[test]
fn a_revoked_permission_works_until_the_news_arrives() {
    let cases: [(&Overrides, f64); 4] = [
        (&[], 0.0),
        (&[("push", OptionValue::Flag(false)), ("cache-ttl", millis(0))], 0.0),
        (&[("push", OptionValue::Flag(false)), ("cache-ttl", millis(6_000))], 4.95),
        (&[("staged-revocations", OptionValue::Flag(true))], 3.95),
    ];
    for (options, expected) in cases {
        let time = metric(&run(REVOKE, options, Vec::new()), "policy.revocation_time");
        assert!((time - expected).abs() < 0.02, "{options:?}: {time}");
    }
}

#[test]
fn a_rollout_takes_three_bake_times_and_survives_an_outage_of_the_voters() {
    let voters = NodeSet::range(0, 3);
    let outage = vec![fault_at(5_000, Fault::Crash(voters.clone(), UnsyncedTail::Lost)), fault_at(6_000, Fault::Restart(voters))];
    // The new leader repeats the second stage.
    for (faults, expected) in [(Vec::new(), 6.0..6.1), (outage, 8.0..8.6)] {
        let time = metric(&run(UPDATE, &[], faults), "policy.rollout_time");
        assert!(expected.contains(&time), "{time} is not in {expected:?}");
    }
}

#[test]
fn a_node_that_ignores_a_rollback_is_caught_before_its_cache_expires() {
    let mut options = SUITE.options_with("policy-rollout", &[("cache-ttl", millis(60_000))]);
    options.set_value("bad-updates", OptionValue::Float(1.0));
    let reads = (10..50).map(|tick| read_at(100 * tick, ToNode(4), Key(0)));
    let (setup, workload) = (setup_with_faults(5, Vec::new()), Vec::from_iter(reads.chain([operation_at(2_050, 0, UPDATE)])));
    let job = Job { variant: "highest-version-wins", ..job(&setup, &options, &workload) };
    let report = (SUITE.protocol_named("policy-rollout").run)(&job).expect("the job is valid");
    let is_violated = |name| report.checks.has(name, Status::Violated);
    assert_eq!(["rollback-bounded", "newest-policy"].map(is_violated), [false, true]);
}
