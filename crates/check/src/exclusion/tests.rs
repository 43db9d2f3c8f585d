//! Tests the mutual exclusion checks on examples, and against brute-force oracles on random histories.

use super::*;
use crate::history::{Answer, Operation, Outcome, Value};
use crate::testing::{
    HistoryBuilder, Random, assert_verdict, effect_order, parse_timed, random_slots, test_many_seeds, unlimited_budget,
};
use quorate_collections::ChunkSet;
use quorate_effort::effort;
use serde_json::json;

const FREE: Init = Init::Held(false);
const HELD: Init = Init::Held(true);
const ACCEPTED: bool = true;
const REJECTED: bool = false;

/// `lines` are in the notation of [`parse_timed`], with the actions `+` to acquire and `-` to release.
fn history(init: Init, lines: &[&str]) -> History {
    let parse_action =
        |_: &mut HistoryBuilder, action: &str| (if action == "+" { Call::Acquire } else { Call::Release }, Answer::Done);
    History { init, ..parse_timed(Model::Mutex, lines, parse_action) }
}

fn check_lock(init: Init, lines: &[&str], expected: &str) {
    assert_verdict(&judge_history(&history(init, lines), &mut unlimited_budget()).verdict, expected);
}

#[test]
fn correct_locks_pass() {
    check_lock(FREE, &[], "ok");
    check_lock(FREE, &["0 1-2 +", "0 3-4 -", "1 5-6 +", "1 7-8 -"], "ok");
    // A release may take effect as soon as it is sent, an acquire as late as its response.
    check_lock(FREE, &["0 1-2 +", "1 1-3 +", "0 3-9 -"], "ok");
    check_lock(FREE, &["0 1-2 +", "0 3-? -", "1 4-5 +"], "ok");
    check_lock(FREE, &["0 1-? +", "1 4-5 +"], "ok");
    check_lock(FREE, &["0 1-2! +", "1 4-5 +"], "ok");
    // Another client released the lock.
    check_lock(FREE, &["0 1-2 +", "2 3-4 -", "1 5-6 +"], "ok");
    check_lock(FREE, &["2 0-? -", "0 1-2 +", "1 5-6 +"], "ok");
    check_lock(HELD, &["2 1-2 -", "1 2-3 +"], "ok");
    // Process 0 holds the lock for an instant, and then process 1 acquires it.
    check_lock(FREE, &["0 1-5 +", "0 5-6 -", "1 4-5 +"], "ok");
}

#[test]
fn two_holders_are_a_violation() {
    check_lock(
        FREE,
        &["0 1-2 +", "1 3-4 +", "0 5-6 -"],
        "violation: operation 1 (process 1) acquired the lock by 4, but operation 0 (process 0) had acquired it by 2 and it was not released before 5",
    );
    check_lock(FREE, &["0 1-2 +", "0 3-4! -", "1 5-6 +"], "violation");
    check_lock(FREE, &["0 1-2 +", "0 3-4 +"], "violation");
    check_lock(FREE, &["2 0-0 -", "0 1-2 +", "1 5-6 +"], "violation: operation 2");
    check_lock(
        HELD,
        &["1 2-3 +"],
        "violation: operation 0 (process 1) acquired the lock by 3, but it was held initially and was never released",
    );
    // The zero-length hold of process 1 lies within the hold of process 0.
    check_lock(FREE, &["0 1-2 +", "1 4-5 +", "1 5-6 -", "0 9-9 -"], "violation");
    let history = history(FREE, &["0 1-2 +", "1 3-4 +"]);
    assert_eq!(judge_history(&history, &mut unlimited_budget()).facts["operations"], json!([0, 1]));
    assert_verdict(&judge_history(&history, &mut Budget::new(1, 0)).verdict, "unknown: the step limit of 1");
}

fn check_sections(sections: &[(u64, u64, Option<u64>)], expected: &str) {
    let sections: Vec<Section> = sections.iter().map(|&(holder, enter, leave)| Section { holder, enter, leave }).collect();
    assert_verdict(&judge_sections(&sections), expected);
}

/// Accesses are (holder, token, whether the resource accepted it).
fn check_fencing(accesses: &[(u64, u64, bool)], expected: &str) {
    let access = |(&(holder, token, accepted), time_ns)| Access { holder, token, time_ns, accepted };
    assert_verdict(&judge_fencing(&accesses.iter().zip(10..).map(access).collect::<Vec<Access>>()), expected);
}

#[test]
fn overlapping_sections_and_old_tokens_are_violations() {
    check_sections(&[], "ok");
    check_sections(&[(1, 0, Some(5)), (2, 5, Some(9)), (1, 9, None)], "ok");
    check_sections(
        &[(2, 4, Some(9)), (1, 0, Some(5))],
        "violation: holder 2 entered the critical section at 4, but holder 1 had entered at 0 and left only at 5",
    );
    check_sections(
        &[(1, 0, None), (2, 50, Some(51))],
        "violation: holder 2 entered the critical section at 50, but holder 1 had entered at 0 and never left",
    );
    check_sections(
        &[(1, 0, Some(50)), (2, 3, Some(4)), (3, 20, Some(21))],
        "violation: holder 2 entered the critical section at 3",
    );
    check_fencing(&[(1, 33, ACCEPTED), (1, 33, ACCEPTED), (2, 34, ACCEPTED), (1, 33, REJECTED)], "ok");
    check_fencing(
        &[(1, 33, ACCEPTED), (2, 34, ACCEPTED), (1, 33, ACCEPTED)],
        "violation: the resource accepted stale token 33 from holder 1 at 12, after token 34 from holder 2 at 11",
    );
    check_fencing(&[(1, 33, ACCEPTED), (2, 33, REJECTED)], "violation: holders 1 and 2 both have fencing token 33");
    // A newer token that was rejected does not matter.
    check_fencing(&[(2, 34, REJECTED), (1, 33, ACCEPTED)], "ok");
}

/// Whether the operations have a linearization for a lock that any client may release. This is stronger than mutual exclusion, so
/// there must be no violation if one exists.
fn is_linearizable(history: &History) -> bool {
    let possible = (0..history.operations.len()).filter(|index| history.operations[*index].is_possible());
    let remaining = possible.map(|index| 1 << index).sum();
    has_order(history, remaining, history.init == HELD, &mut ChunkSet::new())
}

/// Whether the operations in the bitmask `remaining` can be linearized. `visited` memoizes the states already explored.
fn has_order(history: &History, remaining: u32, is_held: bool, visited: &mut ChunkSet<(u32, bool)>) -> bool {
    let operations = &history.operations;
    let remaining_indices = || (0..operations.len()).filter(|index| remaining >> index & 1 == 1);
    if remaining_indices().all(|index| !operations[index].is_ok()) {
        return true;
    }
    if !visited.insert((remaining, is_held)) {
        return false;
    }
    remaining_indices().any(|index| {
        let next = &operations[index];
        // Operations of one process keep their order even if one is invoked at the instant when the other returns.
        let can_come_first = remaining_indices().map(|other| &operations[other]).all(|other| {
            other.response.is_none_or(|end| end >= next.invoke) && (other.process != next.process || other.id >= next.id)
        });
        let is_allowed = next.call == Call::Release || !is_held;
        can_come_first && is_allowed && has_order(history, remaining & !(1 << index), next.call == Call::Acquire, visited)
    })
}

/// Whether each pair of holds can be disjoint, trying all times at which each hold may have begun and ended. Returns `None` if a
/// client released a lock that it did not hold. An unknown response counts as time 60, and an unreleased lock is held until 99.
fn can_be_disjoint(history: &History) -> Option<bool> {
    let mut possible_holds: Vec<Vec<(i64, i64)>> = Vec::new();
    let latest_effect = |operation: &Operation| operation.response.unwrap_or(60);
    if history.init == HELD {
        possible_holds.push(vec![(-1, 99)]);
    }
    for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
        let is_own = |other: &&Operation| other.process == operation.process && other.is_possible();
        let own_operations: Vec<&Operation> = history.operations.iter().filter(is_own).collect();
        let position =
            own_operations.iter().position(|own| own.id == operation.id).expect("the operation belongs to its process");
        match operation.call {
            Call::Release if position == 0 || own_operations[position - 1].call != Call::Acquire => return None,
            Call::Acquire if operation.is_ok() => {
                let ends: Vec<i64> = match own_operations.get(position + 1) {
                    Some(next) if next.call == Call::Release => (next.invoke..=latest_effect(next)).collect(),
                    _ => vec![99],
                };
                let starts = operation.invoke..=latest_effect(operation);
                possible_holds.push(starts.flat_map(|from| ends.iter().map(move |to| (from, *to))).collect());
            }
            _ => {}
        }
    }
    let can_be_separate =
        |first: &[(i64, i64)], second: &[(i64, i64)]| first.iter().any(|(a, b)| second.iter().any(|(c, d)| b <= c || d <= a));
    let is_separate_from_earlier =
        |index: usize| possible_holds[..index].iter().all(|earlier| can_be_separate(&possible_holds[index], earlier));
    Some((0..possible_holds.len()).all(is_separate_from_earlier))
}

/// Generates a history. Also returns whether a correct lock produced all its answers.
fn random_history(seed: u64) -> (History, bool) {
    let mut random = Random::new(seed);
    let count = 1 + random.below(8);
    let slots = random_slots(&mut random, count, 3, 6);
    let mut builder = HistoryBuilder::new(Model::Mutex);
    let mut is_held = random.one_in(8);
    builder.history.init = Init::Held(is_held);
    let is_correct_lock = random.one_in(2);
    // Processes alternate between acquire and release, except for random mistakes. A correct lock rejects an acquire while it is
    // held.
    let mut is_rejected = vec![false; slots.len()];
    let mut calls = Vec::new();
    let mut holds_lock: ChunkMap<i64, bool> = ChunkMap::new();
    for slot in &slots {
        let is_mistake = random.one_in(8);
        let holds_lock = holds_lock.entry(slot.process).or_insert(false);
        calls.push(if *holds_lock != is_mistake { Call::Release } else { Call::Acquire });
        *holds_lock = calls.last() == Some(&Call::Acquire);
    }
    for index in effect_order(&slots) {
        match calls[index] {
            Call::Acquire if is_held => is_rejected[index] = true,
            Call::Acquire => is_held = true,
            _ => is_held = false,
        }
    }
    for ((slot, call), is_rejected) in slots.iter().zip(calls).zip(is_rejected) {
        let grants_wrongly = !is_correct_lock && random.one_in(2);
        let outcome = match slot.is_unknown {
            true => Outcome::Unknown,
            false if is_rejected && !grants_wrongly => Outcome::Fail,
            false => Outcome::Ok(Answer::Done),
        };
        builder.push(slot.process, Value::NULL, call, outcome, slot.invoke, slot.response);
    }
    (builder.finish(), is_correct_lock)
}

/// Returns the number of violations and of correct histories, and how often the checker accepted a history that is not
/// linearizable.
fn compare_with_oracles(seeds: std::ops::Range<u64>) -> ([u64; 2], u64) {
    let (mut counts, mut missed_count) = ([0; 2], 0);
    for seed in seeds {
        let (history, is_correct_lock) = random_history(seed);
        let verdict = judge_history(&history, &mut unlimited_budget()).verdict;
        let operation_lines: Vec<String> =
            history.operations.iter().map(|operation| crate::history::write::operation(&history, operation)).collect();
        let is_linearizable = is_linearizable(&history);
        assert!(is_linearizable || !is_correct_lock, "seed {seed}: a correct lock is linearizable: {operation_lines:#?}");
        assert!(verdict == Verdict::Ok || !is_linearizable, "seed {seed}: {verdict:?}, {:?}, {operation_lines:#?}", history.init);
        if let Some(expected) = can_be_disjoint(&history) {
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}: {verdict:?}, {:?}, {operation_lines:#?}", history.init);
            counts[usize::from(expected)] += 1;
        }
        missed_count += u64::from(verdict == Verdict::Ok && !is_linearizable);
    }
    (counts, missed_count)
}

#[test]
fn small_histories_agree_with_enumeration() {
    let (counts, _) = compare_with_oracles(0..effort(400, 2_000));
    assert!(counts.iter().all(|count| *count > effort(20, 200)), "{counts:?}");
}

#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn many_small_histories_agree_with_enumeration() {
    println!("[violation, ok], accepted but not linearizable: {:?}", compare_with_oracles(0..100_000));
}

/// Returns the number of violations and of correct cases, first for critical sections and then for fencing tokens.
fn compare_resources_with_all_pairs(seeds: std::ops::Range<u64>) -> [u64; 4] {
    let mut counts = [0; 4];
    for seed in seeds {
        let mut random = Random::new(seed);
        let sections: Vec<Section> = (0..1 + random.below(4))
            .map(|_| {
                let enter = random.below(20);
                Section { holder: random.below(4), enter, leave: (!random.one_in(6)).then(|| enter + random.below(6)) }
            })
            .collect();
        // Whether the section covers the whole interval from `from` to `to`.
        let covers =
            |section: &Section, from: u64, to: u64| section.enter <= from && section.leave.is_none_or(|leave| to <= leave);
        let overlap = |first: &Section, second: &Section| {
            let is_instant_inside = |inner: &Section, outer: &Section| {
                inner.leave == Some(inner.enter)
                    && outer.enter < inner.enter
                    && outer.leave.is_none_or(|leave| leave > inner.enter)
            };
            (0..60).any(|at| covers(first, at, at + 1) && covers(second, at, at + 1))
                || is_instant_inside(first, second)
                || is_instant_inside(second, first)
        };
        let expected = (0..sections.len()).all(|index| (0..index).all(|other| !overlap(&sections[index], &sections[other])));
        assert_eq!(judge_sections(&sections) == Verdict::Ok, expected, "seed {seed}: {sections:?}");
        counts[usize::from(expected)] += 1;
        let accesses: Vec<Access> = (0..random.below(6))
            .map(|time_ns| {
                let token = (time_ns + random.below(3)) / 2;
                Access { holder: if random.one_in(9) { 7 } else { token }, token, time_ns, accepted: !random.one_in(4) }
            })
            .collect();
        let contradict = |first: &Access, second: &Access| {
            first.token == second.token && first.holder != second.holder
                || first.accepted && second.accepted && first.time_ns < second.time_ns && first.token > second.token
        };
        let expected = !accesses.iter().any(|access| accesses.iter().any(|other| contradict(access, other)));
        assert_eq!(judge_fencing(&accesses) == Verdict::Ok, expected, "seed {seed}: {accesses:?}");
        counts[2 + usize::from(expected)] += 1;
    }
    counts
}

test_many_seeds!(compare_resources_with_all_pairs, each_count_above 300);
