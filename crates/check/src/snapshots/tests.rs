//! Tests the long-fork and causal-reverse checks on planted anomalies, and against a brute-force oracle.

use super::*;
use crate::history::{Access, Outcome};
use crate::testing::{HistoryBuilder, Random, assert_verdict, parse_sessions, random_slots, unlimited_budget};
use quorate_effort::effort;

fn check(text: &str, long_fork: &str, causal_reverse: &str) {
    let history = parse_sessions(Model::RwRegister, text);
    assert_verdict(&judge_long_fork(&history, &mut unlimited_budget()).verdict, long_fork);
    assert_verdict(&judge_causal_reverse(&history, &mut unlimited_budget()).verdict, causal_reverse);
}

#[test]
fn anomalies_of_transactions_are_found() {
    check("(wx1) / (wy1) / (rx1,ry) (rx1,ry1) / (rx,ry) (rx1,ry1)", "ok", "ok");
    let fork = "violation: operation 2 (process 2) saw x but not y, while operation 3 (process 3) saw y but not x";
    check("(wx1) / (wy1) / (rx1,ry) / (rx,ry1)", fork, "ok");
    // x was written before y.
    let reverse =
        "violation: operation 2 (process 1) saw y, but not x, although operation 0 had written it before operation 1 wrote y";
    check("(wx1) (wy1) / (ry1,rx)", "ok", reverse);
    // A transaction sees its own writes at any time.
    check("(wx1,rx1,ry) / (wy1,ry1,rx)", "ok", "ok");
}

/// Generates three writes and some random reads, on a set or on registers.
fn random_history(random: &mut Random, model: Model) -> History {
    let mut builder = HistoryBuilder::new(model);
    let names = ["x", "y", "z"].map(|name| builder.key(name));
    let one = builder.int(1);
    let slots = random_slots(random, 3, 2, 6);
    for (slot, name) in slots.iter().zip(names) {
        let call = match model {
            Model::Set => Call::Add(name),
            _ => Call::Transaction([Access { key: name, act: Act::Write(one) }].into()),
        };
        let answer = if model == Model::Set { Answer::Done } else { Answer::Found(Box::new([])) };
        let outcome = if slot.is_unknown { Outcome::Unknown } else { Outcome::Ok(answer) };
        builder.push(slot.process, Value::NULL, call, outcome, slot.invoke, slot.response);
    }
    for reader in 0..1 + random.below(3) as i64 {
        let seen = names.map(|_| random.one_in(2));
        let is_read = names.map(|_| model == Model::Set || !random.one_in(4));
        let read_names = || names.iter().zip(seen).zip(is_read).filter(|(_, is_read)| *is_read).map(|(name, _)| name);
        let (call, answer) = match model {
            Model::Set => (Call::Read, Answer::Values(read_names().filter(|(_, seen)| *seen).map(|(name, _)| *name).collect())),
            _ => {
                let accesses = read_names().map(|(name, _)| Access { key: *name, act: Act::Read }).collect();
                let result = |seen| ReadResult::Value(if seen { one } else { Value::NULL });
                (Call::Transaction(accesses), Answer::Found(read_names().map(|(_, seen)| result(seen)).collect()))
            }
        };
        builder.push(100 + reader, Value::NULL, call, Outcome::Ok(answer), 50, 60);
    }
    builder.finish()
}

/// For each read and each key or element, returns whether the read saw the write; `None` if the read did not cover it.
fn visibility_by_read(history: &History, names: &[Value]) -> Vec<Vec<Option<bool>>> {
    let saw_write = |operation: &Operation, name: Value| match (&operation.call, operation.answer()?) {
        (Call::Read, Answer::Values(values)) => Some(values.contains(&name)),
        (Call::Transaction(accesses), Answer::Found(results)) => {
            let index = accesses.iter().position(|access| access.key == name && access.act == Act::Read)?;
            Some(results[index] != ReadResult::Value(Value::NULL))
        }
        _ => None,
    };
    let reads = history.operations.iter().filter(|operation| operation.process >= 100);
    reads.map(|operation| names.iter().map(|name| saw_write(operation, *name)).collect()).collect()
}

#[test]
fn verdicts_agree_with_all_pairs() {
    let mut counts = [[0; 2]; 2];
    for seed in 0..effort(1_000, 100_000) {
        let mut random = Random::new(seed);
        let history = random_history(&mut random, [Model::Set, Model::RwRegister][seed as usize % 2]);
        let names: Vec<Value> =
            ["x", "y", "z"].map(|name| history.names.find(crate::history::ScalarRef::Text(name)).expect("a name")).into();
        let reads = visibility_by_read(&history, &names);
        let saw_only =
            |read: &[Option<bool>], seen: usize, missed: usize| read[seen] == Some(true) && read[missed] == Some(false);
        let pairs = || (0..3).flat_map(|first| (0..3).map(move |second| (first, second)));
        let has_fork = pairs().any(|(first, second)| {
            reads.iter().any(|read| saw_only(read, first, second)) && reads.iter().any(|read| saw_only(read, second, first))
        });
        let writer = |name: usize| {
            let writes = |operation: &&Operation| match &operation.call {
                Call::Add(value) => *value == names[name],
                Call::Transaction(accesses) => accesses.iter().any(|access| access.key == names[name] && access.act != Act::Read),
                _ => false,
            };
            history.operations.iter().find(writes).expect("each name is written")
        };
        let precedes = |first: usize, second: usize| {
            writer(first).is_ok() && writer(first).response.is_some_and(|response| response < writer(second).invoke)
        };
        let has_reverse =
            pairs().any(|(first, second)| precedes(first, second) && reads.iter().any(|read| saw_only(read, second, first)));
        for (index, judge, expected) in
            [(0, judge_long_fork as fn(&History, &mut Budget<'_>) -> Judgement, has_fork), (1, judge_causal_reverse, has_reverse)]
        {
            let verdict = judge(&history, &mut unlimited_budget()).verdict;
            assert_eq!(verdict != Verdict::Ok, expected, "seed {seed}: {verdict:?}\n{}", crate::history::write::text(&history));
            counts[index][usize::from(expected)] += 1;
        }
    }
    assert!(counts.iter().flatten().all(|count| *count > effort(50, 5_000)), "{counts:?}");
}
