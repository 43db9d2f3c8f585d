//! Applies requests to each kind of object, and checks the responses, the digests and the replaced updates.

use super::*;
use crate::jobs::job::ClientOperation;
use quorate_engine::random::StreamKey;

const OBJECTS: [Object; 4] = [Object::Kv, Object::ListAppend, Object::Counter, Object::Lock];

fn update(number: u32) -> UpdateId {
    UpdateId { origin: NodeId(0), number }
}

/// Applies the requests in order, as updates 1, 2, … Each step is (request, expected response, whether the state changes, numbers
/// of the superseded updates).
fn check(object: Object, steps: &[(Request, Response, bool, &[u32])]) {
    let mut machine = Machine::new(object);
    for ((request, expected, expect_change, expected_superseded), number) in steps.iter().zip(1..) {
        let (response, changes) = machine.apply_request(request, update(number));
        assert_eq!(response, *expected, "{request:?}, number {number}");
        assert_eq!(changes.has_changed, *expect_change, "{request:?}, number {number}");
        let superseded: Vec<u32> = changes.superseded_updates().map(|update| update.number).collect();
        assert_eq!(superseded, *expected_superseded, "{request:?}, number {number}");
        assert_eq!(machine.digest(), machine.compute_digest(), "{request:?}, number {number}");
        if !request.may_change_state() {
            assert_eq!(machine.read(request), response, "`read` and `apply` must agree on a read-only request");
        }
    }
}

#[test]
fn a_register_write_replaces_the_previous_one() {
    let cas = |expected, value| Request::Cas { key: 1, expected, value };
    let transaction = Request::Transaction(vec![Access::Write(1, 9), Access::Read(1), Access::Write(2, 9)]);
    check(
        Object::Kv,
        &[
            (Request::Read(1), Response::Value(None), false, &[]),
            (Request::Write(1, 5), Response::Done, true, &[]),
            (Request::Write(1, 6), Response::Done, true, &[2]),
            (cas(Some(5), 7), Response::Held(Some(6)), false, &[]),
            (cas(Some(6), 8), Response::Swapped, true, &[3]),
            (transaction, Response::Values(vec![Some(9)]), true, &[5]),
            (Request::Write(2, 1), Response::Done, true, &[6]),
        ],
    );
}

#[test]
fn a_list_keeps_all_appended_values() {
    let transaction = Request::Transaction(vec![Access::Read(1), Access::Write(1, 7), Access::Read(1), Access::Read(2)]);
    check(
        Object::ListAppend,
        &[
            (Request::Read(1), Response::List(vec![]), false, &[]),
            (Request::Write(1, 5), Response::Done, true, &[]),
            (Request::Write(1, 6), Response::Done, true, &[]),
            (transaction, Response::Lists(vec![vec![5, 6], vec![5, 6, 7], vec![]]), true, &[]),
            (Request::Transaction(vec![Access::Read(1)]), Response::Lists(vec![vec![5, 6, 7]]), false, &[]),
        ],
    );
}

#[test]
fn a_counter_sums_all_additions() {
    check(
        Object::Counter,
        &[
            (Request::Read(1), Response::Count(0), false, &[]),
            (Request::Add(1, 5), Response::Done, true, &[]),
            (Request::Add(1, -7), Response::Done, true, &[]),
            (Request::Add(2, 0), Response::Done, true, &[]),
            (Request::Read(1), Response::Count(-2), false, &[]),
            (Request::Add(2, i64::MAX), Response::Done, true, &[]),
            (Request::Add(2, 1), Response::Done, true, &[]),
            (Request::Read(2), Response::Count(i64::MIN), false, &[]),
        ],
    );
}

#[test]
fn a_lock_is_held_until_it_is_released_with_its_token() {
    let acquire = |owner| Request::Acquire { key: 1, owner };
    let release = |owner, token| Request::Release { key: 1, owner, token };
    check(
        Object::Lock,
        &[
            (release(7, 1), Response::NotHeld, false, &[]),
            (acquire(7), Response::Granted(1), true, &[]),
            (acquire(8), Response::Busy, false, &[]),
            (acquire(7), Response::Granted(1), false, &[]),
            (release(8, 1), Response::NotHeld, false, &[]),
            (release(7, 1), Response::Done, true, &[2]),
            (release(7, 1), Response::NotHeld, false, &[]),
            (acquire(7), Response::Granted(2), true, &[6]),
            // A delayed release with the token of the first grant.
            (release(7, 1), Response::NotHeld, false, &[]),
            (acquire(8), Response::Busy, false, &[]),
            (release(7, 2), Response::Done, true, &[8]),
            (acquire(8), Response::Granted(3), true, &[11]),
            (Request::Acquire { key: 2, owner: 7 }, Response::Granted(1), true, &[]),
        ],
    );
}

/// A random request that the object supports.
fn random_request(object: Object, random: &StreamKey, number: u32) -> Request {
    let draw_below = |purpose, bound| random.below(purpose, number, bound);
    let (key, other_key_or_owner, small_number) = (draw_below(0, 3) as u32, draw_below(1, 3) as u32, draw_below(2, 4));
    let (read, update) =
        (ClientOperation::Read { key }, ClientOperation::Update { key: other_key_or_owner, amount: small_number as i64 - 1 });
    let operation = match (object, draw_below(3, 4)) {
        (Object::Lock, 0..2) => ClientOperation::Acquire { key, owner: other_key_or_owner },
        (Object::Lock, _) => ClientOperation::Release { key, owner: other_key_or_owner, token: 1 + small_number },
        (_, 0) => read,
        (Object::Counter, _) | (_, 1) => update,
        (Object::Kv, 2) => ClientOperation::CompareAndSet { key, expected: (small_number > 1).then_some(small_number) },
        _ => ClientOperation::Transaction(vec![update.clone(), read, update]),
    };
    object.request(number.into(), &operation).expect("the object supports the operation")
}

#[test]
fn digests_match_the_state_and_updates_stay_until_they_are_replaced() {
    for object in OBJECTS {
        let random = StreamKey::new(object as u64, 0);
        let mut machine = Machine::new(object);
        let mut surviving_updates: Vec<UpdateId> = Vec::new();
        for number in 0..1_000 {
            let digest_before = machine.digest();
            let (_, changes) = machine.apply_request(&random_request(object, &random, number), update(number + 1));
            assert_eq!(machine.digest(), machine.compute_digest(), "{object:?} {number}");
            assert!(changes.has_changed || machine.digest() == digest_before, "{object:?} {number}");
            // A transaction may replace all writes of an earlier one, or some of them.
            surviving_updates.retain(|update| !changes.superseded_updates().any(|superseded| superseded == *update));
            surviving_updates.extend(changes.has_changed.then_some(update(number + 1)));
        }
        let mut current_updates = Vec::new();
        machine.for_each_update(|update| current_updates.push(update));
        assert!(surviving_updates.iter().all(|update| current_updates.contains(update)), "{object:?}");
        assert!(machine.len() == 3 && surviving_updates.len() > 1, "{object:?}");
    }
}

#[test]
fn unsupported_operations_are_refused() {
    let (read, update) = (ClientOperation::Read { key: 0 }, ClientOperation::Update { key: 0, amount: 1 });
    let (cas, lock) = (ClientOperation::CompareAndSet { key: 0, expected: None }, ClientOperation::Acquire { key: 0, owner: 0 });
    let transaction = ClientOperation::Transaction(vec![read.clone(), update.clone()]);
    // For each object: whether it supports a read, an update, a compare-and-set, a transaction and a lock.
    for (object, supported) in OBJECTS.into_iter().zip([
        [true, true, true, true, false],
        [true, true, false, true, false],
        [true, true, false, false, false],
        [false, false, false, false, true],
    ]) {
        let actual = [&read, &update, &cas, &transaction, &lock].map(|operation| object.request(1, operation).is_ok());
        assert_eq!(actual, supported, "{object:?}");
    }
    let nested = ClientOperation::Transaction(vec![cas]);
    assert!(Object::Kv.request(1, &nested).is_err_and(|reason| reason.contains("a compare-and-set")));
}

#[test]
fn values_that_a_transaction_writes_to_one_key_differ() {
    let [first, second] = [1, 2].map(|key| ClientOperation::Update { key, amount: 1 });
    let operation =
        ClientOperation::Transaction(vec![first.clone(), second, first.clone(), ClientOperation::Read { key: 1 }, first]);
    let values = [Access::Write(1, 8), Access::Write(2, 8), Access::Write(1, 10_000_000_008), Access::Read(1)];
    let expected = values.into_iter().chain([Access::Write(1, 20_000_000_008)]).collect();
    assert_eq!(Object::ListAppend.request(7, &operation), Ok(Request::Transaction(expected)));
}
