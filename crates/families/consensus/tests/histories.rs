//! Tests the consistency checks on small legal and illegal client histories of registers, lists, counters and locks.

use quorate_check::Verdict;
use quorate_check::history::{History, Init, Operation, Outcome, TimeUnit, ValueTable};
use quorate_consensus::raft::server::Raft;
use quorate_engine::Time;
use quorate_harness::job::Check;
use quorate_harness::judge::{
    LockInterval, READS_WERE_WRITTEN, history_adapter, judge_written, total_order_findings, verdict_of,
};
use quorate_harness::machine::{Access, Object, Request, Response};

/// (client, request, response, start time, end time). A response of `None` means that the outcome is unknown.
type TestOperation = (i64, Request, Option<Response>, i64, i64);

fn build_history(object: Object, test_operations: &[TestOperation]) -> History {
    let adapter = history_adapter::<Raft>(object);
    let mut value_table = ValueTable::default();
    let to_operation = |((client, request, response, invoke, end), id): (&TestOperation, i64)| {
        let (key, call) = (adapter.call)(request, &mut value_table);
        let outcome = match response {
            None => Outcome::Unknown,
            Some(response) => (adapter.answer)(response, &mut value_table).map_or(Outcome::Fail, Outcome::Ok),
        };
        let response = response.is_some().then_some(*end);
        Operation { id, process: *client, key, call, outcome, invoke: *invoke, response }
    };
    let operations = test_operations.iter().zip(0..).map(to_operation).collect();
    let (init, source) = (Init::Default, String::new());
    History { model: adapter.model, init, source, time: TimeUnit::Picoseconds, operations, names: value_table }
}

/// Asserts that exactly the checks named in `expected` fail. `holds` lists the periods in which clients held locks.
fn assert_failed_checks(object: Object, test_operations: &[TestOperation], holds: &[LockInterval], expected: &[&str]) {
    let history = build_history(object, test_operations);
    let written = (READS_WERE_WRITTEN, judge_written(object, &history));
    let findings = total_order_findings(object, &history, holds).into_iter().chain([written]);
    let checks: Vec<_> = findings.map(|(check, finding)| Check { name: check.name, verdict: verdict_of(&finding) }).collect();
    assert_eq!(checks.len(), 6, "five order checks, and the check that reads return only written values");
    for Check { name, verdict } in &checks {
        assert!(!matches!(verdict, Verdict::Unknown(_)), "{name}: {}", verdict.evidence());
    }
    let failed = checks.iter().filter(|check| matches!(check.verdict, Verdict::Violation(_))).map(|check| check.name);
    assert_eq!(failed.collect::<Vec<_>>(), expected, "{test_operations:?}");
}

fn read(key: u32) -> Request {
    Request::Read(key)
}

#[test]
fn a_register_that_returns_an_old_value_fails_order_and_session_checks() {
    let value = |value| Some(Response::Value(value));
    let write = (0, Request::Write(1, 5), Some(Response::Done), 0, 10);
    assert_failed_checks(Object::Kv, &[write.clone(), (1, read(1), value(Some(5)), 20, 30)], &[], &[]);
    let stale_read_after_new = [write, (1, read(1), value(Some(5)), 20, 30), (1, read(1), value(None), 40, 50)];
    assert_failed_checks(Object::Kv, &stale_read_after_new, &[], &["linearizable", "session-guarantees"]);
}

#[test]
fn a_list_that_lacks_or_invents_values_is_not_serializable() {
    let list = |values: &[u64]| Some(Response::List(values.to_vec()));
    let append = |client, value, start| (client, Request::Write(1, value), Some(Response::Done), start, start + 10);
    let transaction = Request::Transaction(vec![Access::Write(1, 7), Access::Read(1)]);
    let legal = [append(0, 5, 0), append(1, 6, 20), (0, transaction, Some(Response::Lists(vec![vec![5, 6, 7]])), 40, 50)];
    assert_failed_checks(Object::ListAppend, &legal, &[], &[]);
    let missing_value = [legal.to_vec(), vec![(1, read(1), list(&[5, 7]), 60, 70)]].concat();
    assert_failed_checks(Object::ListAppend, &missing_value, &[], &["linearizable", "session-guarantees", "strict-serializable"]);
    let outdated = [legal.to_vec(), vec![(2, read(1), list(&[5]), 60, 70)]].concat();
    assert_failed_checks(Object::ListAppend, &outdated, &[], &["linearizable", "strict-serializable"]);
    let invented = [legal.to_vec(), vec![(2, read(1), list(&[5, 6, 7, 8]), 60, 70)]].concat();
    let failed_checks = ["linearizable", "session-guarantees", "strict-serializable", "written"];
    assert_failed_checks(Object::ListAppend, &invented, &[], &failed_checks);
}

#[test]
fn a_counter_that_counts_twice_is_caught() {
    let add = |client, amount, start| (client, Request::Add(1, amount), Some(Response::Done), start, start + 10);
    let read_sum = |sum, start| (2, read(1), Some(Response::Count(sum)), start, start + 10);
    let unanswered = (1, Request::Add(1, 3), None, 15, 0);
    assert_failed_checks(Object::Counter, &[add(0, 5, 0), unanswered.clone(), read_sum(5, 20), read_sum(8, 40)], &[], &[]);
    assert_failed_checks(Object::Counter, &[add(0, 5, 0), read_sum(10, 20)], &[], &["linearizable", "written"]);
    // Each sum is plausible on its own, but no order of the additions yields 8 and then 5.
    assert_failed_checks(Object::Counter, &[add(0, 5, 0), unanswered, read_sum(8, 20), read_sum(5, 40)], &[], &["linearizable"]);
}

/// A hold on the lock for key 1, from `start` until the holder requests the release at `end` (forever if `end` is `None`).
fn hold(holder: u32, token: u64, start: u64, end: Option<u64>) -> LockInterval {
    let moment = |at: u64| (Time(at), at as u32); // (time, event number)
    LockInterval { key: 1, holder, token, acquired_at: moment(start), release_requested_at: end.map(moment) }
}

fn acquire(client: i64, token: u64, start: i64, end: i64) -> TestOperation {
    (client, Request::Acquire { key: 1, owner: client as u32 }, Some(Response::Granted(token)), start, end)
}

fn release(client: i64, token: u64, start: i64, end: i64) -> TestOperation {
    (client, Request::Release { key: 1, owner: client as u32, token }, Some(Response::Done), start, end)
}

#[test]
fn locks_that_are_granted_in_turn_pass_all_checks() {
    let busy = (1, Request::Acquire { key: 1, owner: 1 }, Some(Response::Busy), 12, 18);
    let test_operations = [acquire(0, 1, 0, 10), busy, release(0, 1, 20, 30), acquire(1, 2, 25, 40)];
    assert_failed_checks(Object::Lock, &test_operations, &[hold(0, 1, 10, Some(20)), hold(1, 2, 40, None)], &[]);
    // The response to the first request was lost; the retry was granted the lock.
    let unanswered = (0, Request::Acquire { key: 1, owner: 0 }, None, 0, 0);
    let retried = [unanswered, acquire(3, 1, 10, 20), release(3, 1, 30, 40), acquire(1, 2, 50, 60)];
    assert_failed_checks(Object::Lock, &retried, &[hold(3, 1, 20, Some(30)), hold(1, 2, 60, None)], &[]);
}

#[test]
fn a_lock_with_two_holders_is_caught() {
    let test_operations = [acquire(0, 1, 0, 10), acquire(1, 2, 20, 30), release(0, 1, 40, 50)];
    let holds = [hold(0, 1, 10, Some(40)), hold(1, 2, 30, None)];
    assert_failed_checks(Object::Lock, &test_operations, &holds, &["linearizable", "mutual-exclusion", "fencing-tokens"]);
}

#[test]
fn tokens_that_decrease_or_repeat_are_caught() {
    let test_operations = [acquire(0, 2, 0, 10), release(0, 2, 20, 30), acquire(1, 1, 40, 50)];
    assert_failed_checks(Object::Lock, &test_operations, &[hold(0, 2, 10, Some(20)), hold(1, 1, 50, None)], &["fencing-tokens"]);
    let test_operations = [acquire(0, 1, 0, 10), release(0, 1, 20, 30), acquire(1, 1, 40, 50)];
    assert_failed_checks(Object::Lock, &test_operations, &[hold(0, 1, 10, Some(20)), hold(1, 1, 50, None)], &["fencing-tokens"]);
    let hold_on_other_key = LockInterval { key: 2, ..hold(1, 1, 50, None) };
    assert_failed_checks(Object::Lock, &test_operations, &[hold(0, 1, 10, Some(20)), hold_on_other_key], &[]);
}
