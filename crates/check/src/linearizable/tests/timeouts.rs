//! Tests the shortcuts for queues, stacks and sets, on histories with unknown outcomes.

use super::super::generate::TestRandom;
use super::super::oracle::ReferenceObjects;
use super::super::shortcut::{Decision, Subhistory};
use super::*;
use crate::history::{Answer, Call, Init, Operation, Outcome, TimeUnit, Value, ValueTable};
use quorate_collections::CompactSort;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Workload {
    Queue,
    Stack,
    /// Adds, removes and lookups of this many elements.
    Set(u64),
    /// Like `Set`, with reads of the whole set.
    SetWithReads(u64),
}

#[derive(Clone, Copy, Debug)]
struct Size {
    operation_count: usize,
    client_count: u64,
    unknown_percent: u64,
    /// The number of times that two answers to the same kind of request are swapped.
    swap_count: u64,
}

/// Runs clients against a correct object, hides some outcomes, and swaps some answers.
fn generate(seed: u64, workload: Workload, size: Size) -> History {
    let mut random = TestRandom::new(seed);
    let mut names = ValueTable::default();
    let values: Vec<Value> = (0..size.operation_count as i64 + 100).map(|number| names.int(number)).collect();
    let (model, initial) = match workload {
        Workload::Queue => (Model::Queue, &values[size.operation_count..]),
        Workload::Stack => (Model::Stack, &values[size.operation_count..]),
        Workload::Set(_) | Workload::SetWithReads(_) => (Model::Set, &values[..]),
    };
    let init = Init::Values(initial[..[0, 0, 1, 2][random.below(4) as usize]].to_vec());
    let mut history = History { model, init, source: String::new(), time: TimeUnit::Unspecified, operations: Vec::new(), names };
    let mut idle_times = vec![0; size.client_count as usize];
    let mut by_effect: Vec<(i64, Operation)> = Vec::new();
    for (value, process) in values[..size.operation_count].iter().zip(0..) {
        let idle_time = idle_times.iter_mut().min().expect("a client");
        let invoke = *idle_time + random.below(4) as i64;
        let effect = invoke + random_delay(&mut random);
        *idle_time = effect + random_delay(&mut random);
        let call = match (workload, random.below(12)) {
            (Workload::Queue | Workload::Stack, 0..6) => Call::Insert(*value),
            (Workload::Queue | Workload::Stack, _) => Call::Take,
            (Workload::SetWithReads(_), 0..2) => Call::Read,
            (Workload::Set(count) | Workload::SetWithReads(count), roll) => {
                [Call::Add, Call::Remove, Call::Contains][roll as usize % 3](values[random.below(count) as usize])
            }
        };
        let response = (random.below(100) >= size.unknown_percent).then_some(*idle_time);
        by_effect
            .push((effect, Operation { id: 0, process, key: Value::NULL, call, outcome: Outcome::Unknown, invoke, response }));
    }
    by_effect.compact_sort_by_key(|(effect, _)| *effect);
    let mut operations: Vec<Operation> = by_effect.into_iter().map(|(_, operation)| operation).collect();
    add_answers(&mut history, &mut operations, &mut random);
    for _ in 0..size.swap_count {
        swap_answers(&mut operations, &mut random);
    }
    operations.compact_sort_by_key(|operation| operation.invoke);
    operations.iter_mut().zip(0..).for_each(|(operation, id)| operation.id = id);
    History { operations, ..history }
}

fn random_delay(random: &mut TestRandom) -> i64 {
    let bound = if random.one_in(6) { 20 } else { 4 };
    random.below(bound) as i64
}

fn add_answers(history: &mut History, operations: &mut [Operation], random: &mut TestRandom) {
    let mut reference = ReferenceObjects::new();
    for operation in operations {
        if operation.response.is_none() && random.one_in(4) {
            continue;
        }
        let answer = reference.apply(history, operation).expect("these objects accept every request");
        let omits_flag = matches!(operation.call, Call::Add(_) | Call::Remove(_)) && random.one_in(3);
        if operation.response.is_some() {
            operation.outcome = Outcome::Ok(if omits_flag { Answer::Done } else { answer });
        }
    }
}

/// Swaps the answer of a random operation with that of a later one, so that each removed element is still removed once.
fn swap_answers(operations: &mut [Operation], random: &mut TestRandom) {
    let first = random.below(operations.len() as u64) as usize;
    let first = (first..operations.len()).find(|index| operations[*index].answer().is_some_and(|answer| *answer != Answer::Done));
    let Some(first) = first else { return };
    let [earlier, rest @ ..] = &mut operations[first..] else { unreachable!("the index is in range") };
    let skipped_count = random.below(1 + rest.len() as u64 / 2) as usize;
    let is_partner = |later: &&mut Operation| later.call == earlier.call && later.is_ok() && later.outcome != earlier.outcome;
    if let Some(later) = rest.iter_mut().skip(skipped_count).find(is_partner) {
        std::mem::swap(&mut earlier.outcome, &mut later.outcome);
    }
}

/// Compares the shortcut alone with `has_order`, and replays the orders that it finds. `has_order` may give up.
fn compare_shortcut(seed_count: u64, operations_max: usize, has_order: fn(&History) -> Option<bool>) {
    for workload in [Workload::Queue, Workload::Stack, Workload::Set(2), Workload::SetWithReads(3)] {
        let mut violation_count = 0;
        let mut skipped_count = 0;
        for seed in 0..seed_count {
            let mut random = TestRandom::new(!seed);
            let size = Size {
                operation_count: operations_max - random.below(3) as usize,
                client_count: 1 + random.below(4),
                unknown_percent: [10, 20, 40][random.below(3) as usize],
                swap_count: random.below(4),
            };
            let history = generate(seed, workload, size);
            let describe = || format!("seed {seed}, {workload:?}:\n{}", write::text(&history));
            let Some(expected) = has_order(&history) else {
                skipped_count += 1;
                continue;
            };
            violation_count += u64::from(!expected);
            let part = &part::split(&history, OrderConstraint::RealTime)[0];
            let subhistory = Subhistory { history: &history, operations: part.operations.clone(), cutoff: None };
            match subhistory.decide(&mut Budget::new(STEPS_MAX, MEMORY_BYTES_MAX)).expect("the budget suffices") {
                Decision::Order(order) => {
                    assert!(expected, "{}", describe());
                    part.new_search(&part.operations, None).replay(&order);
                }
                Decision::NoOrder { .. } => assert!(!expected, "{}", describe()),
                Decision::Undecided => panic!("undecided: {}", describe()),
            }
            let verdict = decide(&history, &mut Budget::new(u64::MAX, MEMORY_BYTES_MAX));
            assert_eq!(verdict == Verdict::Ok, expected, "{}", describe());
        }
        eprintln!("{workload:?}: {violation_count} violations, {skipped_count} of {seed_count} skipped");
        assert!(skipped_count <= seed_count / 10, "the comparison must cover most histories");
        assert!(violation_count > seed_count / 40 && violation_count < seed_count * 3 / 4, "both outcomes must be frequent");
    }
}

#[test]
fn the_shortcuts_agree_with_the_oracle() {
    compare_shortcut(effort(150, 100_000), oracle::OPERATIONS_MAX, |history| {
        Some(oracle::has_order(history, OrderConstraint::RealTime))
    });
}

/// Shortages of unknown pops need more operations than the oracle can take.
#[test]
fn the_shortcuts_agree_with_the_search() {
    compare_shortcut(effort(60, 100_000), 24, |history| {
        let part = &part::split(history, OrderConstraint::RealTime)[0];
        let mut search = part.new_search_with_order::<order::RealTime>(&part.operations, None);
        let status = search.run(&mut Budget::new(50_000, MEMORY_BYTES_MAX), u64::MAX, 0).ok()?;
        Some(status == SearchStatus::OrderFound)
    });
}

#[test]
fn long_histories_with_timeouts_take_linear_work() {
    const STEPS_PER_OPERATION_MAX: u64 = 60;
    let operation_count = effort(1_500, 30_000);
    for workload in [Workload::Queue, Workload::Stack, Workload::Set(3), Workload::Set(200), Workload::SetWithReads(10)] {
        for swap_count in [0, 50] {
            let size = Size { operation_count, client_count: 5, unknown_percent: 1, swap_count };
            let history = generate(1, workload, size);
            let mut budget = Budget::new(STEPS_PER_OPERATION_MAX * operation_count as u64, MEMORY_BYTES_MAX);
            let verdict = decide(&history, &mut budget);
            assert_eq!(verdict.name(), if swap_count == 0 { "ok" } else { "violation" }, "{workload:?}, {size:?}");
        }
    }
}

#[test]
fn the_evidence_of_a_shortcut_names_the_first_impossible_response() {
    for workload in [Workload::Queue, Workload::Stack, Workload::Set(100)] {
        let size = Size { operation_count: effort(800, 30_000), client_count: 5, unknown_percent: 1, swap_count: 10 };
        let history = generate(2, workload, size);
        let judgement = judge(&history, &mut Budget::new(effort(200_000, u64::MAX), MEMORY_BYTES_MAX));
        let unplaceable = judgement.facts["unplaceable"].as_u64().expect("an id") as usize;
        let response = history.operations[unplaceable].response.expect("the operation has returned");
        let part = &part::split(&history, OrderConstraint::RealTime)[0];
        for (cutoff, expected) in [(response - 1, SearchStatus::OrderFound), (response, SearchStatus::NoOrder)] {
            let mut search = part.new_search(&part.operations, Some(cutoff));
            assert_eq!(search.run(&mut Budget::new(u64::MAX, MEMORY_BYTES_MAX), u64::MAX, 0), Ok(expected), "{workload:?}");
        }
    }
}

#[test]
fn a_read_of_a_set_takes_its_unknown_adds_in_one_order() {
    let mut lines: Vec<String> = (0..40).map(|element| format!("{element} add {element} null unknown 1 null")).collect();
    // The search places this add before the read at first, and must give that up without trying each subset of the others.
    lines.push("40 add 40 null ok 2 9".to_string());
    lines.push(format!("41 read null {} ok 3 9", serde_json::Value::from_iter(0..40)));
    let history = parse_history("set", "null", &Vec::from_iter(lines.iter().map(String::as_str)));
    assert_eq!(decide(&history, &mut Budget::new(4_000, MEMORY_BYTES_MAX)), Verdict::Ok);
}
