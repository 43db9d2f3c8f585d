//! Tests the set and broadcast checks on examples, and against a brute-force oracle on random histories.

use super::*;
use crate::history::{Answer, Call, Init, Operation, Outcome};
use crate::testing::{HistoryBuilder, Random, assert_verdict, effect_order, parse_timed, random_slots, unlimited_budget};
use quorate_collections::{ChunkMap, ChunkSet};
use quorate_effort::effort;
use serde_json::{Value as Json, json};

/// Parses `lines` in the notation of [`parse_timed`], with the actions `add 1`, `rem 1` (remove), `has 1` and `not 1` (a lookup
/// that returned true or false), and `read 1,2`.
fn history(model: Model, lines: &[&str]) -> History {
    parse_timed(model, lines, |builder, action| {
        let (name, numbers) = action.split_once(' ').expect("values");
        let numbers = numbers.split(',').filter(|number| !number.is_empty());
        let values: Vec<Value> = numbers.map(|number| builder.int(number.parse().expect("a number"))).collect();
        match name {
            "add" => (Call::Add(values[0]), Answer::Done),
            "rem" => (Call::Remove(values[0]), Answer::Done),
            "has" => (Call::Contains(values[0]), Answer::Flag(true)),
            "not" => (Call::Contains(values[0]), Answer::Flag(false)),
            _ => (Call::Read, Answer::Values(values.into())),
        }
    })
}

/// Checks the verdicts of `nothing-lost` and `nothing-stale`.
fn check_set(lines: &[&str], expected_nothing_lost: &str, expected_nothing_stale: &str) {
    let history = history(Model::Set, lines);
    assert_verdict(&nothing_lost(&history, &mut unlimited_budget()).verdict, expected_nothing_lost);
    assert_verdict(&nothing_stale(&history, &mut unlimited_budget()).verdict, expected_nothing_stale);
}

fn check_broadcast(lines: &[&str], expected: &str) {
    assert_verdict(&nothing_lost(&history(Model::Broadcast, lines), &mut unlimited_budget()).verdict, expected);
}

#[test]
fn correct_sets_pass() {
    check_set(&[], "ok", "ok");
    check_set(&["0 1-2 add 1", "1 3-4 read 1", "1 5-6 has 1"], "ok", "ok");
    // A read may or may not return an element whose addition is concurrent or was not acknowledged.
    check_set(&["0 1-4 add 1", "1 2-3 read ", "1 4-6 read 1"], "ok", "ok");
    check_set(&["0 1-? add 1", "1 2-3 read ", "1 4-6 read 1"], "ok", "ok");
    check_set(&["0 1-2! add 1", "1 3-4 read "], "ok", "ok");
    // Reads after the invocation of a removal are ignored, but earlier reads are checked.
    check_set(&["0 1-2 add 1", "1 3-4 read 1", "0 5-6 rem 1", "1 7-8 read "], "unknown: 1 may have been removed", "unknown");
    check_set(&["0 1-2 add 1", "1 3-4 read 1", "0 5-6! rem 1", "1 7-8 read "], "violation: lost", "violation: lost");
    check_set(&["0 1-2 add 1", "1 3-4 read ", "0 5-6 rem 1", "1 7-8 read "], "violation: lost", "violation: lost");
}

#[test]
fn set_anomalies_are_found() {
    let expected =
        "violation: lost: 1 was present once operation 0 (process 0) completed at 2, but operation 1 (process 1) did not";
    check_set(&["0 1-2 add 1", "1 3-4 read "], expected, "violation: lost");
    check_set(&["0 1-2 add 1", "1 3-4 read 1", "1 5-6 not 1"], "violation: lost", "violation: lost");
    check_set(&["0 1-? add 1", "1 3-4 read 1", "1 5-6 read "], "violation: lost", "violation: lost");
    check_set(&["0 1-2 add 1", "1 3-4 read ", "1 5-6 read 1"], "ok", "violation: stale: 1 was present once operation 0");
    let expected = "violation: phantom: operation 1 (process 1) returned 2 at 4";
    check_set(&["0 1-2 add 1", "1 3-4 read 1,2"], expected, "violation: phantom");
    check_set(&["1 3-4 read 1", "0 5-6 add 1"], "violation: phantom", "violation: phantom");
    check_set(&["0 1-2! add 1", "1 3-4 read 1"], "violation: phantom", "violation: phantom");
    let expected = "violation: duplicate: operation 1 (process 1) returned 1 twice";
    check_set(&["0 1-2 add 1", "1 3-4 read 1,1"], expected, "violation: duplicate");
    let mut initial = history(Model::Set, &["1 3-4 read "]);
    initial.init = Init::Values(vec![initial.names.int(7)]);
    assert_verdict(&nothing_lost(&initial, &mut unlimited_budget()).verdict, "violation: lost: 7 was present initially");
    let stale_history = history(Model::Set, &["0 1-2 add 1", "1 9-9 read ", "1 11-12 read 1", "0 13-14 add 2"]);
    let facts = nothing_lost(&stale_history, &mut unlimited_budget()).facts;
    assert_eq!(Json::Object(facts), json!({"elements": 2, "known": 2, "never_read": 1, "stale": 1, "stale_time_max": 7}));
    assert_verdict(&nothing_lost(&stale_history, &mut Budget::new(1, 0)).verdict, "unknown: the step limit of 1");
}

#[test]
fn broadcast_anomalies_are_found() {
    check_broadcast(&["0 1-2 add 1", "1 3-4 read ", "1 5-6 read 1"], "ok");
    // The last read of process 2 began before the acknowledgement.
    check_broadcast(&["0 1-4 add 1", "2 4-5 read ", "1 5-6 read 1"], "ok");
    check_broadcast(&["0 1-2 add 1", "1 3-4 read 1", "2 5-6 read "], "violation: missing: 1 was present once operation 0");
    // The client of process 2 got no answer and continues as another process.
    check_broadcast(&["0 1-2 add 1", "2 3-4 read ", "2 5-? add 2", "1 7-8 read 1"], "ok");
    check_broadcast(&["0 1-2 add 1", "2 3-4 read ", "2 5-6! read ", "1 7-8 read 1"], "ok");
    check_broadcast(&["0 1-? add 1", "1 3-4 read ", "2 5-6 read "], "ok");
    check_broadcast(&["0 1-? add 1", "1 3-4 read 1", "2 5-6 read "], "ok");
    check_broadcast(&["0 1-2 add 1", "1 3-4 read 1", "1 5-6 read ", "1 7-8 read 1"], "violation: flickered: operation 1");
    check_broadcast(&["0 1-2 add 1", "1 3-4 read 1,3"], "violation: phantom");
    check_broadcast(&["0 1-2 add 1", "1 3-4 read 1,1"], "violation: duplicate");
}

#[test]
fn removed_elements_cost_no_steps_at_later_reads() {
    let round = |element: i64| [format!("add {element}"), format!("read {element}"), format!("rem {element}")];
    let lines: Vec<String> =
        (0..2_000).flat_map(round).zip(0..).map(|(action, time)| format!("0 {time}-{time} {action}")).collect();
    let history = history(Model::Set, &lines.iter().map(String::as_str).collect::<Vec<_>>());
    assert_verdict(&nothing_lost(&history, &mut Budget::new(20_000, 1 << 20)).verdict, "unknown: 0 may have been removed");
}

/// Finds the violations of a history by applying their definitions to each element.
fn find_violations(history: &History) -> ChunkSet<&'static str> {
    let operations = &history.operations;
    let returned_element = |read: &Operation, value: Value| match (&read.call, read.answer()) {
        (Call::Read, Some(Answer::Values(values))) => Some(values.contains(&value)),
        (Call::Contains(of), Some(Answer::Flag(flag))) if *of == value => Some(*flag),
        _ => None,
    };
    let is_full_read = |read: &&Operation| read.call == Call::Read && read.is_ok();
    let is_removal_requested = |value: Value, time: i64| {
        operations.iter().any(|other| other.call == Call::Remove(value) && other.is_possible() && other.invoke <= time)
    };
    let mut anomalies = ChunkSet::new();
    for value in (0..history.names.count() as u32).map(Value) {
        let is_addition_requested =
            |end: i64| operations.iter().any(|add| add.call == Call::Add(value) && add.is_possible() && add.invoke <= end);
        let proves_presence = |operation: &&Operation| {
            let is_addition = operation.call == Call::Add(value) && operation.is_ok();
            let is_seen = history.model == Model::Set && returned_element(operation, value) == Some(true);
            is_addition || is_seen && !is_removal_requested(value, operation.response.unwrap_or(0))
        };
        let known_since = operations.iter().filter(proves_presence).filter_map(|other| other.response).min();
        let must_return = |read: &Operation| {
            known_since.is_some_and(|known| known < read.invoke)
                && !read.response.is_some_and(|end| is_removal_requested(value, end))
        };
        for read in operations.iter().filter(|read| read.is_ok()) {
            if returned_element(read, value) == Some(true) && !is_addition_requested(read.response.unwrap_or(0)) {
                anomalies.insert("phantom");
            }
            if let Some(Answer::Values(values)) = read.answer()
                && values.iter().filter(|other| **other == value).count() > 1
            {
                anomalies.insert("duplicate");
            }
            if returned_element(read, value) == Some(false) && must_return(read) {
                let is_returned_later =
                    operations.iter().any(|later| later.invoke >= read.invoke && returned_element(later, value) == Some(true));
                anomalies.insert(if is_returned_later { "stale" } else { "lost" });
                let is_last =
                    operations.iter().filter(is_full_read).all(|other| other.process != read.process || other.id <= read.id);
                let is_replaced =
                    operations.iter().any(|other| other.process == read.process && other.outcome == Outcome::Unknown);
                if history.model == Model::Broadcast && is_last && !is_replaced && read.call == Call::Read {
                    anomalies.insert("missing");
                }
            }
            let next_read =
                operations.iter().filter(is_full_read).find(|other| other.process == read.process && other.id > read.id);
            if history.model == Model::Broadcast
                && returned_element(read, value) == Some(true)
                && next_read.is_some_and(|next| returned_element(next, value) == Some(false))
            {
                anomalies.insert("flickered");
            }
        }
    }
    anomalies
}

/// Generates a history, and sets its `source` to "correct" if no answer was corrupted.
fn random_history(seed: u64, model: Model) -> History {
    let mut random = Random::new(seed);
    let count = 1 + random.below(9);
    let slots = random_slots(&mut random, count, 3, 8);
    let mut builder = HistoryBuilder::new(model);
    let calls: Vec<Call> = slots
        .iter()
        .map(|_| {
            let value = random.within(1, 3);
            let value = builder.int(value);
            match random.below(if model == Model::Set { 16 } else { 12 }) {
                0..=4 => Call::Add(value),
                12..=13 => Call::Contains(value),
                14 => Call::Remove(value),
                _ => Call::Read,
            }
        })
        .collect();
    let mut members = ChunkSet::new();
    let mut answers = vec![Answer::Done; slots.len()];
    for index in effect_order(&slots) {
        match calls[index] {
            Call::Add(value) => drop(members.insert(value)),
            Call::Remove(value) => drop(members.remove(&value)),
            Call::Contains(value) => answers[index] = Answer::Flag(members.contains(&value)),
            _ => answers[index] = Answer::Values(members.iter().copied().collect()),
        }
    }
    let corruptions = random.below(3);
    for _ in 0..corruptions {
        let index = random.below(slots.len() as u64) as usize;
        let value = random.within(1, 3);
        let value = builder.int(value);
        match &mut answers[index] {
            Answer::Flag(flag) => *flag ^= true,
            Answer::Values(values) => {
                let mut changed = values.to_vec();
                match random.below(3) {
                    0 => changed.push(value),
                    _ => drop(changed.pop()),
                }
                *values = changed.into();
            }
            _ => {}
        }
    }
    for ((slot, call), answer) in slots.iter().zip(calls).zip(answers) {
        let outcome = match slot.is_unknown {
            true => Outcome::Unknown,
            false if slot.effect_time.is_none() => Outcome::Fail,
            false => Outcome::Ok(answer),
        };
        builder.push(slot.process, Value::NULL, call, outcome, slot.invoke, slot.response);
    }
    if corruptions == 0 {
        builder.history.source = "correct".to_string();
    }
    builder.finish()
}

/// Returns the number of histories without a violation, and how often each violation was reported.
fn compare_with_definitions(seeds: std::ops::Range<u64>) -> (u64, ChunkMap<&'static str, u64>) {
    let mut counts = ChunkMap::new();
    let mut clean_count = 0;
    for seed in seeds {
        let model = if seed % 2 == 0 { Model::Set } else { Model::Broadcast };
        let history = random_history(seed, model);
        let anomalies = find_violations(&history);
        assert!(history.source.is_empty() || anomalies.is_empty(), "seed {seed}: {anomalies:?} in a correct history");
        for (judge, ignored) in [(nothing_lost as fn(&History, &mut Budget<'_>) -> Judgement, "stale"), (nothing_stale, "")] {
            let judgement = judge(&history, &mut unlimited_budget());
            let expected = anomalies.iter().any(|fault| *fault != ignored);
            let is_violation = matches!(judgement.verdict, Verdict::Violation(_));
            assert_eq!(is_violation, expected, "seed {seed}: {anomalies:?}, {:?}", judgement.verdict);
            let has_removals = history.operations.iter().any(|operation| matches!(operation.call, Call::Remove(_)));
            let fact = |name: &str| judgement.facts.get(name).and_then(Json::as_u64);
            let is_unread = fact("known") == fact("never_read") && fact("known") > Some(0);
            let is_ok = judgement.verdict == Verdict::Ok && !is_unread;
            assert!(is_violation || has_removals || is_unread || is_ok, "seed {seed}: {:?}", judgement.verdict);
            if let Some(fault) = judgement.facts.get("fault").and_then(Json::as_str) {
                let fault = anomalies.iter().find(|other| **other == fault);
                *counts
                    .entry(*fault.unwrap_or_else(|| panic!("seed {seed}: {anomalies:?}, {:?}", judgement.verdict)))
                    .or_insert(0) += 1;
            }
        }
        clean_count += u64::from(anomalies.is_empty());
    }
    (clean_count, counts)
}

#[test]
fn small_histories_agree_with_the_definitions() {
    let (clean, counts) = compare_with_definitions(0..4_000);
    assert!(clean > 1_000 && counts.len() == 6 && counts.values().all(|count| *count > 10), "{clean} clean, {counts:?}");
}

#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn many_small_histories_agree_with_the_definitions() {
    println!("clean, anomalies: {:?}", compare_with_definitions(0..100_000));
}

#[test]
fn the_number_of_steps_is_linear_in_the_size_of_the_reads() {
    let mut builder = HistoryBuilder::new(Model::Set);
    let mut members: Vec<Value> = Vec::new();
    for index in 0..effort(1_000, 4_000) {
        let element = builder.int(index);
        builder.push(index % 5, Value::NULL, Call::Add(element), Outcome::Ok(Answer::Done), 2 * index, 2 * index);
        members.push(element);
        if index % 40 == 39 {
            let answer = Answer::Values(members.clone().into());
            builder.push(9, Value::NULL, Call::Read, Outcome::Ok(answer), 2 * index + 1, 2 * index + 1);
        }
    }
    let mut history = builder.finish();
    let mut budget = unlimited_budget();
    assert_verdict(&nothing_stale(&history, &mut budget).verdict, "ok");
    assert!(budget.steps() < effort(62_500, 1_000_000), "{} steps", budget.steps());
    let Outcome::Ok(Answer::Values(values)) = &mut history.operations.last_mut().expect("a read").outcome else {
        panic!("the last operation is a read");
    };
    *values = values[1..].into();
    assert_verdict(&nothing_lost(&history, &mut budget).verdict, "violation: lost: 0 was present once operation 0 (process 0)");
}
