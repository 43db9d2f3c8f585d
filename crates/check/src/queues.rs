//! Checks queues that promise no order, by counting how often each element was enqueued and dequeued, like Jepsen's queue and
//! total-queue checkers.
//!
//! - `unordered-queue`: each dequeue matches a distinct enqueue that began before the dequeue returned. An enqueue with an
//!   unknown outcome may have taken effect. Dequeues that found the queue empty are not checked.
//! - `total-queue`: every acknowledged element is dequeued, and only enqueued elements are. Duplicates are allowed (at-least-once
//!   delivery). A run must drain the queue at its end. A dequeue with an unknown outcome may have taken any element.

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::history::{Answer, Call, History, Model, Operation, Value};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use crate::wording::pluralize;
use quorate_collections::{ChunkMap, CompactSort};

pub const MODELS: &[Model] = &[Model::Queue, Model::Stack];

/// Checks `unordered-queue`. Reports the same facts as [`judge_total`].
pub fn judge_unordered(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge(history, budget, find_excess_removal)
}

/// Checks `total-queue`. Reports the facts `inserted` (acknowledged insertions), `taken` (removals), `lost` (acknowledged
/// elements that were never removed) and `duplicated` (removals in excess of the insertions). A violation adds `operations`.
pub fn judge_total(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge(history, budget, find_lost_or_unexpected)
}

fn judge(
    history: &History,
    budget: &mut Budget<'_>,
    find_violation: fn(&History, &Elements<'_>) -> Option<Judgement>,
) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("queues", history.model);
    }
    check_each_key(history, budget, |history, budget| {
        let elements = Elements::new(history, budget)?;
        let judgement = find_violation(history, &elements).unwrap_or_else(|| Verdict::Ok.into());
        let sum = |count: fn(&Element<'_>) -> usize| elements.by_value.values().map(count).sum::<usize>();
        Ok(judgement
            .with_fact("inserted", sum(|element| element.certain_insertions.len()))
            .with_fact("taken", sum(|element| element.removals.len()))
            .with_fact("lost", sum(|element| element.lost_count()))
            .with_fact("duplicated", sum(|element| element.removals.len().saturating_sub(element.insertion_count()))))
    })
}

/// The insertions and removals of one value.
#[derive(Default)]
struct Element<'a> {
    /// The number of copies in the initial queue.
    initial_count: usize,
    /// The acknowledged insertions.
    certain_insertions: Vec<&'a Operation>,
    /// The insertions with an unknown outcome.
    uncertain_insertions: Vec<&'a Operation>,
    removals: Vec<&'a Operation>,
}

impl Element<'_> {
    fn insertion_count(&self) -> usize {
        self.initial_count + self.certain_insertions.len() + self.uncertain_insertions.len()
    }

    /// The number of copies that were certainly inserted but never removed.
    fn lost_count(&self) -> usize {
        (self.initial_count + self.certain_insertions.len()).saturating_sub(self.removals.len())
    }
}

struct Elements<'a> {
    by_value: ChunkMap<Value, Element<'a>>,
    /// The number of removals with an unknown outcome.
    uncertain_removals: usize,
}

impl<'a> Elements<'a> {
    fn new(history: &'a History, budget: &mut Budget<'_>) -> Result<Elements<'a>, Exhausted> {
        budget.spend(sorting_steps(history.operations.len()))?;
        let mut elements = Elements { by_value: ChunkMap::new(), uncertain_removals: 0 };
        for value in history.initial_elements() {
            elements.by_value.entry(*value).or_default().initial_count += 1;
        }
        for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
            match (&operation.call, operation.answer()) {
                (Call::Insert(value), answer) => {
                    let element = elements.by_value.entry(*value).or_default();
                    let insertions =
                        if answer.is_some() { &mut element.certain_insertions } else { &mut element.uncertain_insertions };
                    insertions.push(operation);
                }
                (Call::Take, Some(Answer::Value(value))) if *value != Value::NULL => {
                    elements.by_value.entry(*value).or_default().removals.push(operation);
                }
                (Call::Take, None) => elements.uncertain_removals += 1,
                _ => {}
            }
        }
        for element in elements.by_value.values_mut() {
            element.removals.compact_sort_by_key(|removal| removal.response);
        }
        Ok(elements)
    }
}

fn describe_removal(history: &History, removal: &Operation, value: Value) -> String {
    format!("operation {} ({}) removed {}", removal.id, removal.process_name(), history.names.describe(value))
}

/// Finds a removal that cannot be matched with a distinct insertion invoked before the removal returned.
fn find_excess_removal(history: &History, elements: &Elements<'_>) -> Option<Judgement> {
    elements.by_value.iter().find_map(|(value, element)| {
        let mut insertions: Vec<&Operation> =
            element.certain_insertions.iter().chain(&element.uncertain_insertions).copied().collect();
        insertions.compact_sort_by_key(|insertion| insertion.invoke);
        // Match greedily: the removal that returned first gets the insertion that was invoked first.
        let (removal, index) = element.removals.iter().zip(0..).skip(element.initial_count).find(|(removal, index)| {
            insertions.get(index - element.initial_count).is_none_or(|insertion| Some(insertion.invoke) > removal.response)
        })?;
        let begun_count = insertions.iter().filter(|insertion| Some(insertion.invoke) <= removal.response).count();
        let reason = match element.initial_count + begun_count {
            0 => "which had not been inserted".to_string(),
            1 => "which was inserted once but removed twice".to_string(),
            count => format!("which was inserted {count} times but removed {} times", index + 1),
        };
        let operations: Vec<i64> = element.removals[..=index].iter().map(|removal| removal.id).collect();
        let text = format!("{}, {reason}", describe_removal(history, removal, *value));
        Some(Judgement::violation(text, &operations))
    })
}

/// Finds an element that was removed but never inserted, or inserted but never removed.
fn find_lost_or_unexpected(history: &History, elements: &Elements<'_>) -> Option<Judgement> {
    for (value, element) in &elements.by_value {
        let insertions = element.certain_insertions.iter().chain(&element.uncertain_insertions);
        let first_insertion = insertions.map(|insertion| insertion.invoke).min();
        let is_unexpected = |removal: &&&Operation| {
            element.initial_count == 0 && first_insertion.is_none_or(|invoke| Some(invoke) > removal.response)
        };
        if let Some(removal) = element.removals.iter().find(is_unexpected) {
            let text = format!("{}, which had not been inserted", describe_removal(history, removal, *value));
            return Some(Judgement::violation(text, &[removal.id]));
        }
    }
    let lost_count: usize = elements.by_value.values().map(Element::lost_count).sum();
    if lost_count <= elements.uncertain_removals {
        return None;
    }
    let (value, element) = elements.by_value.iter().find(|(_, element)| element.lost_count() > 0)?;
    let name = history.names.describe(*value);
    let mut text = match element.certain_insertions.last() {
        Some(insertion) => format!(
            "{name} was lost: operation {} ({}) inserted it, but it was never removed",
            insertion.id,
            insertion.process_name()
        ),
        None => format!("{name} was lost: it was in the queue initially, but was never removed"),
    };
    if element.removals.len() + element.lost_count() > 1 {
        text =
            format!("{name} was lost: it has {} without a matching removal", pluralize(element.lost_count() as u64, "insertion"));
    }
    if elements.uncertain_removals > 0 {
        let removals = pluralize(elements.uncertain_removals as u64, "removal");
        text += &format!("; {lost_count} elements are missing, more than the {removals} with an unknown outcome can explain");
    }
    let operations: Vec<i64> = element.certain_insertions.iter().map(|insertion| insertion.id).collect();
    Some(Judgement::violation(text, &operations))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Outcome;
    use crate::testing::{HistoryBuilder, Random, assert_verdict, parse_timed, random_slots, unlimited_budget};
    use quorate_effort::effort;

    /// Asserts the verdicts of `unordered-queue` and `total-queue`. The actions are `in 3`, `out 3`, and `out` for an empty
    /// queue.
    fn check(lines: &[&str], unordered: &str, total: &str) {
        let history = parse_timed(Model::Queue, lines, |builder, action| {
            let value = action.split_once(' ').map_or(Value::NULL, |(_, number)| builder.int(number.parse().expect("a number")));
            if action.starts_with("in") { (Call::Insert(value), Answer::Done) } else { (Call::Take, Answer::Value(value)) }
        });
        assert_verdict(&judge_unordered(&history, &mut unlimited_budget()).verdict, unordered);
        assert_verdict(&judge_total(&history, &mut unlimited_budget()).verdict, total);
    }

    #[test]
    fn lost_duplicate_and_unexpected_elements_are_found() {
        check(&[], "ok", "ok");
        check(&["1-2 in 1", "1-2 in 2", "3-4 out 2", "5-6 out 1", "7-8 out"], "ok", "ok");
        check(&["1-2 in 1", "3-4 out"], "ok", "violation: 1 was lost: operation 0 (process 0) inserted it");
        check(&["1-? in 1", "3-4 out"], "ok", "ok");
        check(&["1-2 in 1", "3-? out"], "ok", "ok");
        let twice = "violation: operation 2 (process 2) removed 1, which was inserted once but removed twice";
        check(&["1-2 in 1", "3-4 out 1", "5-6 out 1"], twice, "ok");
        let unexpected = "violation: operation 0 (process 0) removed 1, which had not been inserted";
        check(&["3-4 out 1"], unexpected, unexpected);
        check(&["3-4 out 1", "5-6 in 1"], unexpected, unexpected);
        check(&["1-2! in 1", "3-4 out 1"], "violation: operation 1", "violation: operation 1");
    }

    /// Whether the removals can be assigned to insertions that began before they ended, by trying all assignments.
    fn has_assignment(insertions: &[&Operation], removals: &[(&Operation, Value)]) -> bool {
        let Some(((removal, value), others)) = removals.split_first() else { return true };
        (0..insertions.len()).any(|index| {
            let insertion = insertions[index];
            let mut remaining = insertions.to_vec();
            remaining.remove(index);
            let is_suitable = insertion.call == Call::Insert(*value) && Some(insertion.invoke) <= removal.response;
            is_suitable && has_assignment(&remaining, others)
        })
    }

    /// The oracle of `total-queue`: every removed element was inserted, and removals with an unknown outcome cover all missing
    /// ones.
    fn is_complete(history: &History, removals: &[(&Operation, Value)]) -> bool {
        let is_possible = |(removal, value): &(&Operation, Value)| {
            let inserts_value = |other: &Operation| other.is_possible() && other.call == Call::Insert(*value);
            history.operations.iter().any(|other| inserts_value(other) && Some(other.invoke) <= removal.response)
        };
        let mut missing: Vec<Value> = Vec::new();
        for operation in history.operations.iter().filter(|operation| operation.is_ok()) {
            missing.extend(if let Call::Insert(value) = operation.call { Some(value) } else { None });
        }
        for (_, value) in removals {
            if let Some(index) = missing.iter().position(|other| other == value) {
                missing.remove(index);
            }
        }
        let uncertain_removals = history.operations.iter().filter(|operation| operation.call == Call::Take && !operation.is_ok());
        removals.iter().all(is_possible) && missing.len() <= uncertain_removals.count()
    }

    #[test]
    fn verdicts_agree_with_all_assignments() {
        let mut counts = [[0; 2]; 2];
        for seed in 0..effort(1_000, 100_000) {
            let mut random = Random::new(seed);
            let count = random.below(8);
            let slots = random_slots(&mut random, count, 3, 8);
            let mut builder = HistoryBuilder::new(Model::Queue);
            let values = [1, 2, 3].map(|value| builder.int(value));
            for slot in &slots {
                let value = *random.pick(&values);
                let (call, answer) = match random.below(2) {
                    0 => (Call::Insert(value), Answer::Done),
                    _ => (Call::Take, Answer::Value(value)),
                };
                let outcome = if slot.is_unknown { Outcome::Unknown } else { Outcome::Ok(answer) };
                builder.push(slot.process, Value::NULL, call, outcome, slot.invoke, slot.response);
            }
            let history = builder.finish();
            let insertions: Vec<&Operation> =
                history.operations.iter().filter(|operation| matches!(operation.call, Call::Insert(_))).collect();
            let removal = |operation: &'_ Operation| match operation.answer() {
                Some(Answer::Value(value)) => Some(*value),
                _ => None,
            };
            let removals: Vec<(&Operation, Value)> =
                history.operations.iter().filter_map(|operation| Some((operation, removal(operation)?))).collect();
            for (index, judge, expected) in [
                (0, judge_unordered as fn(&History, &mut Budget<'_>) -> Judgement, has_assignment(&insertions, &removals)),
                (1, judge_total, is_complete(&history, &removals)),
            ] {
                let verdict = judge(&history, &mut unlimited_budget()).verdict;
                assert_eq!(
                    verdict == Verdict::Ok,
                    expected,
                    "seed {seed}: {verdict:?}\n{}",
                    crate::history::write::text(&history)
                );
                counts[index][usize::from(expected)] += 1;
            }
        }
        assert!(counts.iter().flatten().all(|count| *count > effort(100, 10_000)), "{counts:?}");
    }
}
