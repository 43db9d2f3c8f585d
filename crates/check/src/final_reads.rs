//! Checks eventually consistent sets, broadcasts and counters by their final reads, like Jepsen's set checker and Maelstrom's
//! counter workloads.
//!
//! A final read (see the module `select`) must reflect all acknowledged changes. A change with an unknown outcome may or may not
//! be included, and replicas may disagree about it. If an addition and a removal are concurrent, either may win. Earlier reads are
//! not checked.

pub(crate) mod select;

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::counter::SubsetSums;
use crate::history::{Answer, Call, FinalMarks, History, Init, Model, Operation, Value};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use quorate_collections::{ChunkMap, CompactSort};
use select::FinalReads;

pub const MODELS: &[Model] = &[Model::Set, Model::Broadcast, Model::Counter];

/// Checks that every final read reflects all acknowledged changes. Reports the fact `final_reads` (their number). A violation
/// also reports `operations`: the read and, for a set, the change that it contradicts.
pub fn judge(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge_with_marks(history, &FinalMarks::new(), budget)
}

pub(crate) fn judge_with_marks(history: &History, marks: &FinalMarks, budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("final reads", history.model);
    }
    check_each_key(history, budget, |history, budget| check_final_reads(history, marks, budget))
}

fn check_final_reads(history: &History, marks: &FinalMarks, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    budget.spend(sorting_steps(history.operations.len()))?;
    let final_reads = FinalReads::new(history, marks, select::last_update_end(history));
    if final_reads.reads.is_empty() && !history.operations.is_empty() {
        return Ok(Verdict::Unknown(final_reads.describe_absence()).into());
    }
    let judgement = match history.model {
        Model::Counter => check_sums(history, &final_reads.reads, budget)?,
        _ => check_elements(history, &final_reads.reads, budget)?,
    };
    Ok(final_reads.qualify(judgement).with_fact("final_reads", final_reads.reads.len()))
}

/// Checks the final reads of a counter.
fn check_sums(history: &History, reads: &[&Operation], budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    const SUMS_PER_STEP: usize = 16;
    let initial = if let Init::Number(number) = history.init { i128::from(number) } else { 0 };
    // Sum the acknowledged amounts, and collect the amounts with an unknown outcome in invocation order.
    let (mut acknowledged_sum, mut uncertain_amounts, mut uncertain_invokes) = (initial, Vec::new(), Vec::new());
    for operation in &history.operations {
        match operation.call {
            Call::Increment(amount) if operation.is_ok() => acknowledged_sum += i128::from(amount),
            Call::Increment(amount) if operation.is_possible() => {
                uncertain_amounts.push(i128::from(amount));
                uncertain_invokes.push(operation.invoke);
            }
            _ => {}
        }
    }
    // Process the reads in response order, so that the set of amounts that a read may include only grows.
    let mut reads = reads.to_vec();
    reads.compact_sort_by_key(|read| read.response);
    let (mut sums, mut requested_count) = (SubsetSums::new(), 0);
    for read in reads {
        let Some(Answer::Number(value)) = read.answer() else { continue };
        while uncertain_invokes.get(requested_count).is_some_and(|invoke| Some(*invoke) <= read.response) {
            budget.spend(1 + (sums.count().unwrap_or(0) / SUMS_PER_STEP) as u64)?;
            sums.add(uncertain_amounts[requested_count]);
            requested_count += 1;
        }
        if !sums.may_contain(i128::from(*value) - acknowledged_sum) {
            let uncertain_note = match requested_count {
                0 => String::new(),
                count => format!(", and the additions with an unknown outcome ({count}) do not explain the difference"),
            };
            let result = format!("{value}, but the acknowledged additions result in {acknowledged_sum}{uncertain_note}");
            return Ok(wrong_result(read, &result, &[read.id]));
        }
    }
    Ok(match sums.count() {
        Some(_) => Verdict::Ok.into(),
        None => {
            Verdict::Unknown(format!("{requested_count} additions with an unknown outcome have too many possible sums to check"))
                .into()
        }
    })
}

/// The additions and removals of one element, which determine whether a final read may contain it.
struct ElementChanges<'a> {
    additions: ChangeTimes<'a>,
    removals: ChangeTimes<'a>,
}

/// Summarises either the additions or the removals of one element.
#[derive(Default)]
struct ChangeTimes<'a> {
    /// The latest response time of a successful change. `i64::MIN` stands for the initial state; `None` means that there is
    /// neither.
    last_end: Option<i64>,
    /// The successful change that was requested last.
    last_certain: Option<&'a Operation>,
    /// The earliest invocation time of a change with an unknown outcome.
    first_uncertain: Option<i64>,
}

impl<'a> ChangeTimes<'a> {
    /// Models the initial state as a change that preceded all operations.
    fn initial() -> ChangeTimes<'a> {
        ChangeTimes { last_end: Some(i64::MIN), ..ChangeTimes::default() }
    }

    fn add(&mut self, operation: &'a Operation) {
        if operation.is_ok() {
            self.last_end = self.last_end.max(operation.response);
            self.last_certain = Some(operation);
        } else {
            self.first_uncertain.get_or_insert(operation.invoke);
        }
    }

    /// Whether one of these changes can take effect after all successful changes in `others`, and before `read` returns.
    fn can_be_last(&self, others: &ChangeTimes<'_>, read: &Operation) -> bool {
        let is_possible = |end| others.last_certain.is_none_or(|other| other.invoke <= end);
        self.last_end.is_some_and(is_possible) || self.first_uncertain.is_some_and(|invoke| Some(invoke) <= read.response)
    }
}

/// Checks the final reads of a set or broadcast.
fn check_elements(history: &History, reads: &[&Operation], budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    let mut elements: ChunkMap<Value, ElementChanges<'_>> = ChunkMap::new();
    let absent = || ElementChanges { additions: ChangeTimes::default(), removals: ChangeTimes::initial() };
    for value in history.initial_elements() {
        elements.insert(*value, ElementChanges { additions: ChangeTimes::initial(), removals: ChangeTimes::default() });
    }
    for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
        match &operation.call {
            Call::Add(value) => elements.entry(*value).or_insert_with(absent).additions.add(operation),
            Call::Remove(value) => elements.entry(*value).or_insert_with(absent).removals.add(operation),
            _ => {}
        }
    }
    for read in reads {
        let Some(Answer::Values(values)) = read.answer() else { continue };
        budget.spend((values.len() + elements.len()) as u64)?;
        let mut present = values.to_vec();
        present.sort_unstable();
        let reader = format!("the final read of {} (operation {})", read.process_name(), read.id);
        let describe = |value: &Value| history.names.describe(*value);
        if let Some(pair) = present.windows(2).find(|pair| pair[0] == pair[1]) {
            return Ok(wrong_result(read, &format!("{} twice", describe(&pair[0])), &[read.id]));
        }
        for value in &present {
            let changes = elements.get(value);
            if changes.is_some_and(|changes| changes.additions.can_be_last(&changes.removals, read)) {
                continue;
            }
            let (reason, removal) = match changes.and_then(|changes| changes.removals.last_certain) {
                Some(removal) => (format!("which operation {} had removed", removal.id), Some(removal.id)),
                None => ("which was never added".to_string(), None),
            };
            let operations: Vec<i64> = removal.into_iter().chain([read.id]).collect();
            return Ok(wrong_result(read, &format!("{}, {reason}", describe(value)), &operations));
        }
        for (value, changes) in &elements {
            if present.binary_search(value).is_ok() || changes.removals.can_be_last(&changes.additions, read) {
                continue;
            }
            let (reason, addition) = match changes.additions.last_certain {
                Some(addition) => (format!("which operation {} had added", addition.id), Some(addition.id)),
                None => ("which was present initially".to_string(), None),
            };
            let operations: Vec<i64> = addition.into_iter().chain([read.id]).collect();
            return Ok(Judgement::violation(format!("{reader} did not return {}, {reason}", describe(value)), &operations));
        }
    }
    Ok(Verdict::Ok.into())
}

/// The fact `result` says what the read returned, and why that is wrong.
fn wrong_result(read: &Operation, result: &str, operations: &[i64]) -> Judgement {
    let evidence = format!("the final read of {} (operation {}) returned {result}", read.process_name(), read.id);
    Judgement::violation(evidence, operations).with_fact("result", result)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Outcome;
    use crate::testing::{HistoryBuilder, Random, assert_verdict, parse_set_or_counter, random_slots, unlimited_budget};
    use quorate_effort::effort;

    fn check(model: Model, lines: &[&str], expected: &str) {
        let history = parse_set_or_counter(model, lines);
        assert_verdict(&judge(&history, &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn only_final_reads_count() {
        check(Model::Set, &[], "ok");
        check(Model::Set, &["0 1-2 add 1", "1 3-4 read", "1 5-6 read 1"], "ok");
        check(Model::Set, &["0 1-2 add 1", "1 2-4 read"], "unknown: there is no final read");
        check(
            Model::Set,
            &["0 1-2 add 1", "1 3-4 read 1", "1 5-6 read"],
            "violation: the final read of process 1 (operation 2) did not return 1",
        );
        // The client of process 1 tried to read again, so its first read was not meant to be final.
        for retry in ["1 5-? read", "1 5-6! read"] {
            check(Model::Set, &["0 1-2 add 1", "1 3-4 read", retry, "2 7-8 read 1"], "ok");
            check(Model::Set, &["0 1-2 add 1", "1 3-4 read", retry], "unknown: there is no final read");
        }
        check(Model::Set, &["0 1-? add 1", "1 3-4 read 1", "2 5-6 read"], "ok");
        check(
            Model::Set,
            &["0 1-2 add 1", "1 3-4 remove 1", "2 5-6 read 1"],
            "violation: the final read of process 2 (operation 2) returned 1, which operation 1 had removed",
        );
        check(Model::Set, &["0 1-3 add 1", "1 2-4 remove 1", "2 5-6 read 1", "3 5-6 read"], "ok");
        check(
            Model::Broadcast,
            &["0 1-2 add 1", "1 5-6 read 1,2"],
            "violation: the final read of process 1 (operation 1) returned 2, which was never",
        );
        check(Model::Counter, &["0 1-2 add 5", "1 1-? add 2", "0 3-4 read 1", "0 5-6 read 7", "2 5-6 read 5"], "ok");
        check(
            Model::Counter,
            &["0 1-2 add 5", "1 1-? add 2", "2 5-6 read 6"],
            "violation: the final read of process 2 (operation 2) returned 6",
        );
    }

    #[test]
    fn subset_sums_of_uncertain_additions_are_charged_to_the_budget() {
        let mut builder = HistoryBuilder::new(Model::Counter);
        for time in (0..2_000).step_by(2) {
            builder.push(time, Value::NULL, Call::Increment(time % 7), Outcome::Unknown, time, time);
            builder.push(time + 1, Value::NULL, Call::Read, Outcome::Ok(Answer::Number(0)), time + 1, time + 1);
        }
        let history = builder.finish();
        assert_verdict(&judge(&history, &mut Budget::new(50_000, 1 << 30)).verdict, "unknown: the step limit of 50000");
        assert_verdict(&judge(&history, &mut Budget::new(200_000, 1 << 30)).verdict, "ok");
    }

    /// Whether some order of the changes explains the read, by trying all orders and all subsets of the uncertain changes.
    fn has_order(changes: &[&Operation], applied: u32, contents: &[Value], read_contents: &[Value]) -> bool {
        let is_applied = |index: usize| applied >> index & 1 == 1;
        if (0..changes.len()).all(|index| is_applied(index) || !changes[index].is_ok()) && contents == read_contents {
            return true;
        }
        (0..changes.len()).filter(|index| !is_applied(*index)).any(|index| {
            let next = changes[index];
            let must_wait = |other: usize| changes[other].is_ok() && changes[other].response.is_some_and(|end| end < next.invoke);
            if (0..changes.len()).any(|other| !is_applied(other) && must_wait(other)) {
                return false;
            }
            let mut contents = contents.to_vec();
            match next.call {
                Call::Add(value) if !contents.contains(&value) => contents.push(value),
                Call::Remove(value) => contents.retain(|other| *other != value),
                _ => {}
            }
            contents.sort_unstable();
            has_order(changes, applied | 1 << index, &contents, read_contents)
        })
    }

    #[test]
    fn sets_agree_with_all_orders_of_the_changes() {
        let mut counts = [0; 2];
        for seed in 0..effort(1_000, 100_000) {
            let mut random = Random::new(seed);
            let count = 1 + random.below(4);
            let slots = random_slots(&mut random, count, 3, 5);
            let mut builder = HistoryBuilder::new(Model::Set);
            let values = [1, 2].map(|value| builder.int(value));
            for slot in &slots {
                let value = *random.pick(&values);
                let call = if random.one_in(3) { Call::Remove(value) } else { Call::Add(value) };
                let outcome = if slot.is_unknown { Outcome::Unknown } else { Outcome::Ok(Answer::Done) };
                builder.push(slot.process, Value::NULL, call, outcome, slot.invoke, slot.response);
            }
            let read: Vec<Value> = values.into_iter().filter(|_| random.one_in(2)).collect();
            builder.push(100, Value::NULL, Call::Read, Outcome::Ok(Answer::Values(read.clone().into())), 1_000, 1_001);
            let history = builder.finish();
            let changes: Vec<&Operation> = history.operations.iter().filter(|operation| operation.call != Call::Read).collect();
            let expected = has_order(&changes, 0, &[], &read);
            let verdict = judge(&history, &mut unlimited_budget()).verdict;
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}: {verdict:?}\n{}", crate::history::write::text(&history));
            counts[usize::from(expected)] += 1;
        }
        assert!(counts.iter().all(|count| *count > effort(200, 20_000)), "{counts:?}");
    }

    #[test]
    fn counters_agree_with_all_subsets_of_the_additions() {
        let mut counts = [0; 2];
        for seed in 0..effort(1_000, 100_000) {
            let mut random = Random::new(seed);
            let count = 1 + random.below(5);
            let slots = random_slots(&mut random, count, 3, 3);
            let amounts: Vec<i64> = slots.iter().map(|_| random.within(-2, 3)).collect();
            let mut builder = HistoryBuilder::new(Model::Counter);
            for (slot, amount) in slots.iter().zip(&amounts) {
                let outcome = if slot.is_unknown { Outcome::Unknown } else { Outcome::Ok(Answer::Done) };
                builder.push(slot.process, Value::NULL, Call::Increment(*amount), outcome, slot.invoke, slot.response);
            }
            let last_end = slots.iter().filter(|slot| !slot.is_unknown).map(|slot| slot.response).max().unwrap_or(0);
            let sum =
                |subset: u32| (0..slots.len()).filter(|index| subset >> index & 1 == 1).map(|index| amounts[index]).sum::<i64>();
            let mut expected = true;
            for reader in 100..random.within(101, 102) {
                let (end, value) = (last_end + random.within(1, 6), sum(random.below(32) as u32 | random.below(32) as u32));
                builder.push(reader, Value::NULL, Call::Read, Outcome::Ok(Answer::Number(value)), last_end + 1, end);
                let is_possible = |subset: &u32| {
                    slots
                        .iter()
                        .zip(0..)
                        .all(|(slot, bit)| if subset >> bit & 1 == 1 { slot.invoke <= end } else { slot.is_unknown })
                };
                expected &= (0..1 << slots.len()).filter(is_possible).any(|subset| sum(subset) == value);
            }
            let verdict = judge(&builder.finish(), &mut unlimited_budget()).verdict;
            assert_eq!(verdict.name(), if expected { "ok" } else { "violation" }, "seed {seed}: {verdict:?}");
            counts[usize::from(expected)] += 1;
        }
        assert!(counts.iter().all(|count| *count > effort(200, 20_000)), "{counts:?}");
    }
}
