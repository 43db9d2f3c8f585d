//! Tests the log checker on planted anomalies, and against a brute-force oracle on random histories.

use super::*;
use crate::history::Outcome;
use crate::testing::{HistoryBuilder, Random, assert_verdict, parse_timed, unlimited_budget};
use quorate_effort::effort;

/// Asserts the verdict of a history on one log, with the actions `send 5 @3` (offset 3), `poll 3:5,4:6`, `assign` and
/// `subscribe`.
fn check(lines: &[&str], expected: &str) {
    let mut history = parse_timed(Model::Log, lines, |builder, action| {
        let (name, arguments) = action.split_once(' ').unwrap_or((action, ""));
        let log = builder.key("log");
        match name {
            "send" => {
                let (value, offset) = arguments.split_once(" @").unwrap_or((arguments, ""));
                let answer = offset.parse().map_or(Answer::Done, Answer::Number);
                (Call::Send(builder.int(value.parse().expect("a number"))), answer)
            }
            "poll" => {
                let pairs = arguments.split(',').filter_map(|pair| pair.split_once(':'));
                let message = |(offset, value): (&str, &str)| Message {
                    key: log,
                    offset: offset.parse().expect("an offset"),
                    value: builder.int(value.parse().expect("a number")),
                };
                (Call::Poll, Answer::Messages(pairs.map(message).collect()))
            }
            "assign" => (Call::Assign([log].into()), Answer::Done),
            _ => (Call::Subscribe([log].into()), Answer::Done),
        }
    });
    let log = history.names.text("log");
    for operation in history.operations.iter_mut().filter(|operation| matches!(operation.call, Call::Send(_))) {
        operation.key = log;
    }
    assert_verdict(&judge(&history, &mut unlimited_budget()).verdict, expected);
}

#[test]
fn correct_logs_pass() {
    check(&[], "ok");
    check(&["0 1-2 send 5 @0", "0 3-4 send 6 @2", "1 1-2 assign", "1 3-4 poll 0:5", "1 5-6 poll 2:6", "1 7-8 poll"], "ok");
    // Message 6 has not been polled yet, which does not make it lost.
    check(&["0 1-2 send 5 @0", "0 3-4 send 6 @2", "1 3-4 poll 0:5"], "unknown: unseen: no poll returned 1 of 2 acknowledged");
    check(&["0 1-? send 5", "1 3-4 poll 7:5"], "ok");
    check(&["0 1-2 send 5 @0", "1 1-2 subscribe", "1 3-4 poll 0:5", "1 5-6 poll 0:5"], "ok");
}

#[test]
fn anomalies_are_found() {
    for (lines, expected) in [
        (
            &["0 1-2 send 5 @0", "0 3-4 send 6 @0"][..],
            "inconsistent offset: offset 0 of log log holds 5 according to operation 0, and 6",
        ),
        (&["0 1-2 send 5 @0", "1 3-4 poll 0:5,1:5"], "duplicate: 5 appears at offsets 0 and 1 of log log"),
        (&["1 3-4 poll 0:5"], "phantom: operation 0 (process 1) polled 5 from log log, but no process had sent it"),
        (&["0 1-2! send 5", "1 3-4 poll 0:5"], "phantom"),
        (&["0 1-2 send 5 @3", "0 3-4 send 6 @1"], "reordered send: process 0's send to log log in operation 0 got offset 3"),
        (
            &["0 1-2 send 5 @0", "1 3-4 poll 0:5", "1 5-6 poll 0:5"],
            "repeated poll: process 1 polled offset 0 of log log in operation 1",
        ),
        (
            &["0 1-2 send 5 @0", "0 3-4 send 6 @1", "0 5-6 send 7 @2", "1 7-8 poll 0:5,2:7", "2 7-8 poll 1:6"],
            "skipped message: process 1 polled offset 0 of log log in operation 3, and then offset 2 in operation 3, skipping offset 1 with the message 6",
        ),
        (
            &["0 1-2 send 5 @0", "0 3-4 send 6 @1", "1 7-8 poll 1:6"],
            "lost: operation 0 (process 0) sent 5 to log log, but it was never polled, although operation 2 polled offset 1",
        ),
        (
            &["1 1-2 assign", "0 1-2 send 5 @0", "1 7-8 poll"],
            "lost: operation 1 (process 0) sent 5 to log log, but it was never polled, and a later poll (operation 2)",
        ),
    ] {
        check(lines, &format!("violation: {expected}"));
    }
}

/// Generates sends to two logs and polls by two consumers. Half of the histories may contain random errors.
fn random_history(random: &mut Random) -> History {
    let mut builder = HistoryBuilder::new(Model::Log);
    let keys = [builder.key("a"), builder.key("b")];
    let error_one_in = [u64::MAX, 12][random.below(2) as usize];
    let mut logs: [Vec<(i64, Value)>; 2] = [Vec::new(), Vec::new()];
    let mut positions = [[0; 2]; 2];
    for time in 0..4 + random.below(8) as i64 {
        let log = random.below(2) as usize;
        if random.one_in(2) {
            let value = builder.int(if random.one_in(error_one_in) { 0 } else { time });
            let next_offset = logs[log].last().map_or(0, |(offset, _)| offset + 1 + i64::from(random.one_in(4)));
            let offset = if random.one_in(error_one_in) { next_offset - 1 } else { next_offset };
            if !random.one_in(error_one_in) {
                logs[log].push((offset, value));
            }
            let answer = if random.one_in(4) { Answer::Done } else { Answer::Number(offset) };
            let outcome = if random.one_in(error_one_in) { Outcome::Fail } else { Outcome::Ok(answer) };
            builder.push(random.below(2) as i64, keys[log], Call::Send(value), outcome, 2 * time, 2 * time + 1);
            continue;
        }
        let consumer = random.below(2) as usize;
        let (call, answer) = match random.below(6) {
            0 => (Call::Assign([keys[log]].into()), Answer::Done),
            1 => (Call::Subscribe(keys.into()), Answer::Done),
            _ => {
                let mut messages = Vec::new();
                for (index, key) in keys.into_iter().enumerate() {
                    let position = &mut positions[consumer][index];
                    *position += usize::from(random.one_in(error_one_in));
                    for (offset, value) in logs[index].iter().skip(*position).take(random.below(3) as usize) {
                        messages.push(Message { key, offset: *offset, value: *value });
                        *position += usize::from(!random.one_in(error_one_in));
                    }
                }
                (Call::Poll, Answer::Messages(messages.into()))
            }
        };
        builder.push(10 + consumer as i64, Value::NULL, call, Outcome::Ok(answer), 2 * time, 2 * time + 1);
    }
    builder.finish()
}

/// A brute-force oracle: tests the definition of each anomaly on all pairs of operations.
fn has_anomaly(history: &History) -> bool {
    let operations = &history.operations;
    let messages = |operation: &Operation| match (&operation.call, operation.answer()) {
        (Call::Poll, Some(Answer::Messages(messages))) => messages.to_vec(),
        (Call::Send(value), Some(Answer::Number(offset))) => {
            vec![Message { key: operation.key, offset: *offset, value: *value }]
        }
        _ => Vec::new(),
    };
    let seen: Vec<Message> = operations.iter().flat_map(messages).collect();
    let polls: Vec<(&Operation, Message)> = operations
        .iter()
        .filter(|operation| operation.call == Call::Poll)
        .flat_map(|operation| messages(operation).into_iter().map(move |message| (operation, message)))
        .collect();
    let sends = |message: &Message| {
        let is_send = |operation: &&Operation| operation.call == Call::Send(message.value) && operation.key == message.key;
        operations.iter().filter(is_send).filter(|operation| operation.is_possible()).collect::<Vec<_>>()
    };
    let is_inconsistent = seen.iter().any(|message| {
        seen.iter().any(|other| (other.key, other.offset) == (message.key, message.offset) && other.value != message.value)
    });
    let is_phantom =
        |(poll, message): &(&Operation, Message)| !sends(message).iter().any(|send| Some(send.invoke) <= poll.response);
    let is_duplicate = seen.iter().any(|message| {
        let mut offsets: Vec<i64> = seen
            .iter()
            .filter(|other| (other.key, other.value) == (message.key, message.value))
            .map(|other| other.offset)
            .collect();
        offsets.sort_unstable();
        offsets.dedup();
        offsets.len() > sends(message).len()
    });
    let is_reordered = operations.iter().any(|first| {
        operations.iter().any(|second| match (&first.call, first.answer(), &second.call, second.answer()) {
            (Call::Send(_), Some(Answer::Number(offset)), Call::Send(_), Some(Answer::Number(other))) => {
                (first.process, first.key) == (second.process, second.key) && first.invoke < second.invoke && offset >= other
            }
            _ => false,
        })
    });
    // Whether `second` directly follows `first` in their log.
    let is_next = |first: &Message, second: &Message| {
        first.offset < second.offset
            && !seen.iter().any(|other| other.key == first.key && first.offset < other.offset && other.offset < second.offset)
    };
    let has_wrong_poll = [10, 11].iter().any(|consumer| {
        let consumer_operations: Vec<&Operation> = operations.iter().filter(|operation| operation.process == *consumer).collect();
        history
            .operations
            .iter()
            .flat_map(|operation| [operation.key].into_iter().chain(messages(operation).into_iter().map(|message| message.key)))
            .any(|key| {
                let mut previous: Option<Message> = None;
                let mut is_subscribed = false;
                consumer_operations.iter().any(|operation| {
                    match &operation.call {
                        Call::Assign(keys) => {
                            is_subscribed = false;
                            previous = previous.filter(|_| keys.contains(&key));
                        }
                        Call::Subscribe(_) => is_subscribed = true,
                        _ if is_subscribed => previous = None,
                        _ => {}
                    }
                    messages(operation)
                        .into_iter()
                        .filter(|message| message.key == key)
                        .any(|message| previous.replace(message).is_some_and(|previous| !is_next(&previous, &message)))
                })
            })
    });
    let is_lost = operations.iter().filter(|operation| operation.is_ok()).any(|send| {
        let Call::Send(value) = send.call else { return false };
        let is_polled = polls.iter().any(|(_, message)| (message.key, message.value) == (send.key, value));
        let is_later_offset_polled = matches!(send.answer(), Some(Answer::Number(offset))
            if polls.iter().any(|(_, message)| message.key == send.key && message.offset > *offset));
        let has_later_empty_poll = operations.iter().any(|poll| {
            let mut assignments = operations.iter().filter(|other| other.process == poll.process && other.invoke < poll.invoke);
            let latest = assignments.rfind(|other| matches!(other.call, Call::Assign(_) | Call::Subscribe(_)));
            poll.call == Call::Poll
                && messages(poll).is_empty()
                && send.response < Some(poll.invoke)
                && latest.is_some_and(|latest| matches!(&latest.call, Call::Assign(keys) if keys.contains(&send.key)))
        });
        !is_polled && (is_later_offset_polled || has_later_empty_poll)
    });
    is_inconsistent || polls.iter().any(is_phantom) || is_duplicate || is_reordered || has_wrong_poll || is_lost
}

#[test]
fn verdicts_agree_with_the_oracle() {
    let mut counts = [0; 2];
    for seed in 0..effort(1_000, 100_000) {
        let history = random_history(&mut Random::new(seed));
        let verdict = judge(&history, &mut unlimited_budget()).verdict;
        let expected = has_anomaly(&history);
        assert_eq!(
            matches!(verdict, Verdict::Violation(_)),
            expected,
            "seed {seed}: {verdict:?}\n{}",
            crate::history::write::text(&history)
        );
        counts[usize::from(expected)] += 1;
    }
    assert!(counts.iter().all(|count| *count > effort(100, 10_000)), "{counts:?}");
}
