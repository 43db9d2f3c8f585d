//! Tests the isolation checker against brute-force oracles and on correct histories. The submodules share the helpers here.

mod anomalies;
mod evidence;

use super::generate::{self, Size};
use super::{KeyOrder, Level, judge, judge_with_key_order, oracle, read};
use crate::budget::Budget;
use crate::history::{Access, Act, Answer, Call, History, Init, Model, Outcome, ReadResult, Value, write};
use crate::testing::HistoryBuilder;
use crate::verdict::Verdict;
use quorate_collections::{ChunkMap, ChunkSet};
use quorate_effort::effort;

const STEPS_MAX: u64 = 50_000_000;

fn verdict(history: &History, level: Level) -> Verdict {
    judge(history, level, &mut Budget::new(STEPS_MAX, 4 << 30)).verdict
}

/// Compares the checker with the oracle at all levels, and checks that each level is often satisfied and often violated.
fn compare_with_oracle(model: Model, seeds: std::ops::Range<u64>) {
    let mut pass_counts = [0u64; Level::ALL.len()];
    let count = seeds.end - seeds.start;
    for seed in seeds {
        let history = generate::history(model, seed);
        for (level, pass_count) in Level::ALL.into_iter().zip(&mut pass_counts) {
            if level == Level::ReadUncommitted && is_ambiguous_at_read_uncommitted(&history) {
                continue;
            }
            let (actual, expected) = (verdict(&history, level), oracle::holds(&history, level));
            *pass_count += u64::from(expected);
            let agrees = matches!((&actual, expected), (Verdict::Ok, true) | (Verdict::Violation(_), false));
            assert!(
                agrees,
                "{model:?} {seed} {level:?}: the oracle says {expected}, but the checker says {}\n{}\n{}",
                actual.name(),
                actual.evidence(),
                write::text(&history)
            );
        }
    }
    eprintln!("{model:?}: {count} histories, valid at each level: {pass_counts:?}");
    for (level, pass_count) in Level::ALL.iter().zip(pass_counts) {
        assert!(pass_count * 10 > count && pass_count * 20 < count * 19, "{level:?} held in {pass_count} of {count} histories");
    }
}

/// Whether a committed transaction and a possibly aborted transaction appended the same element to a list. Read uncommitted then
/// does not define which elements count as versions.
fn is_ambiguous_at_read_uncommitted(history: &History) -> bool {
    let (mut committed_elements, mut uncertain_elements) = (ChunkSet::new(), ChunkSet::new());
    for operation in &history.operations {
        let elements =
            if matches!(operation.outcome, Outcome::Ok(_)) { &mut committed_elements } else { &mut uncertain_elements };
        for access in read::accesses(operation) {
            if let Act::Write(value) = access.act {
                elements.insert((access.key, value));
            }
        }
    }
    history.model == Model::ListAppend && !committed_elements.is_disjoint(&uncertain_elements)
}

#[test]
fn lists_agree_with_the_oracle() {
    compare_with_oracle(Model::ListAppend, 0..effort(60, 2_000));
}

#[test]
fn registers_agree_with_the_oracle() {
    compare_with_oracle(Model::RwRegister, 0..effort(100, 2_000));
}

#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn many_lists_agree_with_the_oracle() {
    compare_with_oracle(Model::ListAppend, 1_000_000..1_100_000);
}

#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn many_registers_agree_with_the_oracle() {
    compare_with_oracle(Model::RwRegister, 1_000_000..1_100_000);
}

#[test]
fn correct_databases_satisfy_their_level() {
    let size = Size { transactions: 200, keys: 6, accesses: 4, processes: 6 };
    for model in [Model::ListAppend, Model::RwRegister] {
        for (seed, is_snapshot) in (0..4).flat_map(|seed| [(seed, false), (seed, true)]) {
            let history = generate::correct_history(model, size, is_snapshot, seed);
            for level in Level::ALL.into_iter().filter(|level| !is_snapshot || level.is_snapshot()) {
                let actual = verdict(&history, level);
                assert_eq!(actual, Verdict::Ok, "{model:?} {seed} {level:?}");
            }
        }
    }
}

/// Parses one transaction per line: `process invoke response status: access; access`. The response is `-` if there is none. The
/// access `a x 1` appends, `w x 1` writes, `r x 1,2` reads a list, `r x 1` reads a register, and `r x _` reads an empty list or
/// null.
fn parse(model: Model, text: &str) -> History {
    let mut builder = HistoryBuilder::new(model);
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (head, body) = line.split_once(':').expect("each line has a colon before its accesses");
        let words: Vec<&str> = head.split_whitespace().collect();
        let [process, invoke, response, status] = words[..] else { panic!("{head}") };
        let (mut accesses, mut results) = (Vec::new(), Vec::new());
        for access in body.split(';') {
            let words: Vec<&str> = access.split_whitespace().collect();
            let [function, key, value] = words[..] else { panic!("{access}") };
            let numbers = value.split(',').filter(|number| *number != "_");
            let values: Vec<Value> = numbers.map(|number| builder.int(number.parse().expect("a number"))).collect();
            let act = if function == "r" { Act::Read } else { Act::Write(values[0]) };
            match (act, model) {
                (Act::Write(_), _) => {}
                (Act::Read, Model::ListAppend) => results.push(ReadResult::List(values.into())),
                (Act::Read, _) => results.push(ReadResult::Value(values.last().copied().unwrap_or(Value::NULL))),
            }
            accesses.push(Access { key: builder.key(key), act });
        }
        let outcome = match status {
            "ok" => Outcome::Ok(Answer::Found(results.into())),
            "fail" => Outcome::Fail,
            _ => Outcome::Unknown,
        };
        let (process, invoke) = (process.parse().expect("a process"), invoke.parse().expect("a time"));
        let call = Call::Transaction(accesses.into());
        builder.push(process, Value::NULL, call, outcome, invoke, response.parse().unwrap_or(0));
    }
    builder.finish()
}

// Short names for the levels. The PL numbers are Adya's.
const PL1: Level = Level::ReadUncommitted;
const PL2: Level = Level::ReadCommitted;
const PL3: Level = Level::Serializable;
const SESSION_PL3: Level = Level::StrongSessionSerializable;
const STRICT_PL3: Level = Level::StrictSerializable;
const SI: Level = Level::SnapshotIsolation;
const SESSION_SI: Level = Level::StrongSessionSnapshotIsolation;
const STRONG_SI: Level = Level::StrongSnapshotIsolation;

#[test]
fn long_register_histories_pass_on_a_small_budget() {
    // Each key gets many writes, whose order is unknown.
    let size = Size { transactions: effort(600, 3_000), keys: 4, accesses: 4, processes: 10 };
    for is_snapshot in [false, true] {
        let history = generate::correct_history(Model::RwRegister, size, is_snapshot, 1);
        for level in Level::ALL.into_iter().filter(|level| !is_snapshot || level.is_snapshot()) {
            let judgement = judge(&history, level, &mut Budget::new(effort(400_000, 2_000_000), 1 << 30));
            assert_eq!(judgement.verdict, Verdict::Ok, "{level:?}");
        }
    }
}

#[test]
fn an_exhausted_budget_gives_an_unknown_verdict() {
    let text = "0 0 9 ok: w x 1\n 1 0 9 ok: w x 1\n 2 0 9 ok: r x 1";
    let judgement = judge(&parse(Model::RwRegister, text), PL3, &mut Budget::new(2, 1 << 20));
    assert_eq!(judgement.verdict.name(), "unknown");
    let text = "0 0 9 ok: w x 1\n 1 0 9 ok: w x 1\n 2 0 9 ok: r x 1; r x 1; r x _; r x 1";
    let judgement = judge(&parse(Model::RwRegister, text), PL3, &mut Budget::new(12, 1 << 20));
    assert!(judgement.verdict.evidence().starts_with("1 was written to x by T0 and by T1, so some reads"), "{judgement:?}");
}

#[test]
fn a_missing_read_result_is_a_violation_at_every_level() {
    let mut history = (0..).map(|seed| generate::history(Model::RwRegister, seed)).find(|history| {
        history.operations.iter().any(|operation| matches!(operation.answer(), Some(Answer::Found(found)) if !found.is_empty()))
    });
    let history = history.as_mut().expect("some history has a read");
    let expected = history.operations.iter_mut().find_map(|operation| match &mut operation.outcome {
        Outcome::Ok(Answer::Found(results)) if !results.is_empty() => {
            let reads = results.len();
            *results = results[1..].into();
            Some(format!("operation {} needs one result per read: expected {reads}, found {}", operation.id, reads - 1))
        }
        _ => None,
    });
    for level in Level::ALL {
        assert_eq!(Some(verdict(history, level).evidence().to_string()), expected, "{level:?}");
        assert_eq!(verdict(history, level).name(), "violation");
    }
}

/// Whether some serial order that starts with `executed` explains the reads and respects `key_order`. Tries all orders.
fn has_serial_order(history: &History, key_order: KeyOrder, executed: &[usize]) -> bool {
    let operations = &history.operations;
    let mut state: ChunkMap<Value, (Value, usize)> = ChunkMap::new();
    // For each access: the transaction, the key and the number of the version.
    let mut accesses: Vec<(usize, Value, usize)> = Vec::new();
    for index in executed {
        let mut results = crate::history::read_results(operations[*index].answer()).iter();
        for access in read::accesses(&operations[*index]) {
            let (value, version) = state.entry(access.key).or_insert((Value::NULL, 0));
            match access.act {
                Act::Write(written) => (*value, *version) = (written, *version + 1),
                Act::Read if results.next() != Some(&ReadResult::Value(*value)) => return false,
                Act::Read => {}
            }
            accesses.push((*index, access.key, *version));
        }
    }
    if executed.len() < operations.len() {
        return (0..operations.len()).filter(|index| !executed.contains(index)).any(|next| {
            let executed: Vec<usize> = executed.iter().copied().chain([next]).collect();
            has_serial_order(history, key_order, &executed)
        });
    }
    let must_precede = |first: usize, second: usize| {
        let (first, second) = (&operations[first], &operations[second]);
        let is_in_session = first.process == second.process && first.id < second.id;
        let is_in_real_time = first.response.is_some_and(|response| response < second.invoke);
        key_order >= KeyOrder::Sequential && is_in_session || key_order == KeyOrder::Linearizable && is_in_real_time
    };
    accesses.iter().all(|(first, key, version)| {
        let contradicts_key_order = |(second, other_key, other_version): &&(usize, Value, usize)| {
            key == other_key && must_precede(*first, *second) && other_version < version
        };
        !accesses.iter().any(|access| contradicts_key_order(&access))
    })
}

#[test]
fn key_orders_agree_with_brute_force() {
    compare_key_orders(effort(2_000, 8_000));
}

#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn key_orders_agree_with_brute_force_on_many_histories() {
    compare_key_orders(100_000);
}

/// Compares the checker with [`has_serial_order`] on `history_count` histories, skipping histories that the oracle cannot judge.
fn compare_key_orders(history_count: u32) {
    // For each key order, the counts of [violating, valid] histories.
    let mut counts = [[0; 2]; 4];
    for seed in 0.. {
        if counts[0][0] + counts[0][1] == history_count {
            eprintln!("{seed} seeds; [violation, ok] of {:?}: {counts:?}", KeyOrder::ALL);
            break;
        }
        let history = generate::history(Model::RwRegister, seed);
        let mut written: Vec<(Value, Value)> = Vec::new();
        for access in history.operations.iter().flat_map(read::accesses) {
            written.extend(if let Act::Write(value) = access.act { Some((access.key, value)) } else { None });
        }
        let write_count = written.len();
        written.sort_unstable();
        written.dedup();
        let is_simple = written.len() == write_count && history.init == Init::Default && history.operations.len() < 6;
        // Skip transactions that write a key twice: the oracle counts two versions, but other transactions see only one.
        let writes_once = history.operations.iter().all(|operation| {
            let keys: Vec<Value> =
                read::accesses(operation).iter().filter(|access| access.act != Act::Read).map(|access| access.key).collect();
            keys.iter().collect::<ChunkSet<_>>().len() == keys.len()
        });
        if !is_simple || !writes_once || !history.operations.iter().all(|operation| operation.is_ok()) {
            continue;
        }
        for (key_order, counts) in KeyOrder::ALL.into_iter().zip(&mut counts) {
            let expected = has_serial_order(&history, key_order, &[]);
            let judgement = judge_with_key_order(&history, PL3, key_order, &mut Budget::new(STEPS_MAX, 1 << 30));
            assert_eq!(
                judgement.verdict == Verdict::Ok,
                expected,
                "{seed} {key_order:?}: {judgement:?}\n{}",
                write::text(&history)
            );
            counts[usize::from(expected)] += 1;
        }
    }
    assert!(counts.iter().flatten().all(|count| *count > 300), "{counts:?}");
    assert!(counts[0][0] < counts[2][0] && counts[2][0] < counts[3][0], "more assumptions find more violations: {counts:?}");
}
