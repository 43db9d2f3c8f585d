//! Regression tests for two-phase commit. Each test is the smallest schedule for a fixed bug in which a duplicate message arrived
//! after its transaction had ended.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::workload::{Backoff, KeyDistribution, LoadModel, OperationMix, Population, RetryPolicy};
use quorate_harness::job::{ClientOperation, Report, ScheduledOperation};
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;

/// Nodes 0 to 2 are participants and store keys. The remaining nodes are coordinators.
const PARTICIPANT_COUNT: u64 = 3;

/// Makes the participants store lists instead of bank accounts.
const LIST_APPEND: [(&str, OptionValue); 1] = [("object", OptionValue::Choice("list-append"))];

fn run_two_phase_commit(setup: &Setup, overrides: &Overrides, workload: &[ScheduledOperation]) -> Report {
    let common_options = [
        ("participants", OptionValue::Integer(PARTICIPANT_COUNT)),
        ("prepare-timeout", OptionValue::Duration(SECOND)),
        ("commit-timeout", OptionValue::Duration(100 * MILLISECOND)),
        ("retries", OptionValue::Integer(0)),
    ];
    SUITE.run_protocol("two-phase-commit", &[&common_options[..], overrides].concat(), setup, workload)
}

/// A transaction that updates each of `keys`.
fn transaction_at(at_ms: u64, ToNode(to): ToNode, keys: &[u32]) -> ScheduledOperation {
    let updates = keys.iter().map(|&key| ClientOperation::Update { key, amount: 1 });
    operation_at(at_ms, to, ClientOperation::Transaction(updates.collect()))
}

/// A participant forwards a transaction, and the coordinator receives the request twice. The duplicate arrives after all
/// participants have acknowledged the commit and the coordinator has forgotten the transaction. The participants' replies are
/// dropped from then on, so a coordinator that began the transaction again would abort it.
#[test]
fn a_finished_transaction_does_not_start_again() {
    let mut faults = LinkFault { id: 1, from: 0, to: 3, during_ms: 900..1_100 }.duplicate_messages(2 * SECOND).to_vec();
    for node in 0..3 {
        faults.extend(LinkFault { id: 2 + node, from: node, to: 3, during_ms: 2_900..5_000 }.drop_messages());
    }
    let report =
        run_two_phase_commit(&setup_with_faults(4, faults), &LIST_APPEND, &[transaction_at(1_000, ToNode(0), &[0, 1, 2])]);
    assert_eq!((metric(&report, "commit.transactions"), metric(&report, "commit.committed")), (1.0, 1.0));
    assert_no_violation(&report);
}

/// Under presumed abort, participant 2 does not force its "no" vote to disk. Participant 0, which voted yes, asks participant 2
/// for the outcome and aborts. Participant 2 then crashes, restarts, and receives the vote request again. Participant 2 must not
/// vote yes now, because the coordinator never received the "no" vote and would commit.
#[test]
fn a_no_vote_that_caused_an_abort_is_not_changed() {
    // The first transaction holds the lock on key 2 for 100 ms, because its decision is delayed.
    let mut faults = LinkFault { id: 1, from: 3, to: 2, during_ms: 1_012..1_100 }.delay_messages(100 * MILLISECOND).to_vec();
    // The second transaction finds key 2 locked. The "no" vote is lost, and a duplicate of the vote request arrives 500 ms later.
    faults.extend(LinkFault { id: 2, from: 4, to: 2, during_ms: 1_000..1_200 }.duplicate_messages(500 * MILLISECOND));
    faults.extend(LinkFault { id: 3, from: 2, to: 4, during_ms: 1_000..1_500 }.drop_messages());
    faults.extend([crash_at(1_400, 2), restart_at(1_410, 2)]);
    let workload = [write_at(1_010, ToNode(3), Key(2)), transaction_at(1_030, ToNode(4), &[0, 2])];
    let report = run_two_phase_commit(&setup_with_faults(5, faults), &LIST_APPEND, &workload);
    assert_no_violation(&report);
    assert_eq!(metric(&report, "commit.committed"), 1.0);
}

/// A client sends a transaction to a participant, and the coordinator aborts the transaction because a vote request is lost.
/// While the client's retry is in progress, the participant receives a duplicate of the first abort.
#[test]
fn a_duplicate_abort_does_not_abort_the_retry() {
    let think_time = Distribution::Constant { ns: SECOND };
    let backoff = Backoff { initial: 50 * MILLISECOND, factor: 1_000, max: SECOND, jitter: false };
    let retries = RetryPolicy {
        attempts: 2,
        attempt_timeout: 5 * SECOND,
        backoff,
        use_next_replica: false,
        retry_refused: true,
        budget: None,
    };
    let client = Population {
        mix: OperationMix { reads: 0, ..OperationMix::READS_AND_UPDATES },
        keys: KeyDistribution::Uniform { keys: 1 },
        operations: Some(1),
        retries: Some(retries),
        ..Population::plain(0, 1, NodeSet::range(0, 1), LoadModel::Closed { think_time: think_time.into() })
    };
    let mut faults = LinkFault { id: 1, from: 3, to: 1, during_ms: 900..1_900 }.drop_messages().to_vec();
    faults.extend(LinkFault { id: 2, from: 3, to: 0, during_ms: 1_950..2_030 }.duplicate_messages(500 * MILLISECOND));
    // Delay the retry's vote request until the duplicate abort has arrived.
    faults.extend(LinkFault { id: 3, from: 3, to: 1, during_ms: 2_030..2_200 }.delay_messages(600 * MILLISECOND));
    let setup = Setup { populations: vec![client], ..setup_with_faults(4, faults) };
    let report = run_two_phase_commit(&setup, &[("cooperative", OptionValue::Flag(false))], &[]);
    assert_eq!((metric(&report, "commit.transactions"), metric(&report, "commit.committed")), (2.0, 1.0));
    assert_eq!(statuses(&report), [OperationStatus::Ok]);
    assert_no_violation(&report);
}

/// Under presumed commit, participant 1 votes yes, learns from participant 0 that the transaction is aborted, and answers a
/// duplicate of the vote request with "no". The coordinator then forgets the transaction. If the abort were not on disk by then,
/// participant 1 would be in doubt again after its crash, and the coordinator would answer its inquiry with "commit".
#[test]
fn an_abort_learned_from_a_peer_is_durable_before_the_no_vote() {
    // Participant 0 never receives the vote request, and the yes vote of participant 1 is lost.
    let mut faults = LinkFault { id: 1, from: 3, to: 0, during_ms: 900..1_100 }.drop_messages().to_vec();
    faults.extend(LinkFault { id: 2, from: 1, to: 3, during_ms: 900..1_100 }.drop_messages());
    faults.extend(LinkFault { id: 3, from: 3, to: 1, during_ms: 900..1_100 }.duplicate_messages(200 * MILLISECOND));
    // After the restart, only the coordinator answers the inquiry.
    faults.extend(LinkFault { id: 4, from: 0, to: 1, during_ms: 1_250..2_000 }.drop_messages());
    faults.extend([crash_at(1_300, 1), restart_at(1_310, 1)]);
    let options = [("object", OptionValue::Choice("list-append")), ("presumption", OptionValue::Choice("commit"))];
    let report = run_two_phase_commit(&setup_with_faults(4, faults), &options, &[transaction_at(1_000, ToNode(3), &[0, 1])]);
    assert_no_violation(&report);
    assert_eq!((metric(&report, "commit.transactions"), metric(&report, "commit.committed")), (1.0, 0.0));
}

#[test]
fn a_fault_that_never_strikes_does_not_keep_calm_runs_from_being_judged() {
    let verdict_with_crash_at = |at_ms| {
        let setup = setup_with_faults(4, vec![crash_at(at_ms, 2)]);
        let report = run_two_phase_commit(&setup, &[], &[transaction_at(1_000, ToNode(3), &[0, 1])]);
        report.finding("commit-when-calm").unwrap().status
    };
    use quorate_engine::finding::Status;
    assert_eq!([verdict_with_crash_at(1_000_000), verdict_with_crash_at(500)], [Status::Held, Status::NotJudged]);
}
