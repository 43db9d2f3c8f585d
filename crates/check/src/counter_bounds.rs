//! Checks each read of a counter against the additions at that time, like Jepsen's counter checker (Kingsbury, jepsen.checker). A
//! read must include the additions acknowledged before it began, cannot include those requested after it ended, and may include
//! any of the others, also those with unknown outcomes.
//!
//! Only the bounds are checked: the least and the greatest possible sum. Every linearizable counter stays within them, even with
//! negative amounts. The converse is false: a value within the bounds may not be the sum of any additions, and reads may
//! contradict each other. The check `linearizable` finds those errors too, but is more expensive. The budget is charged for
//! sorting the operations.

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::history::{Answer, Call, History, Init, Model, Operation};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};

/// Prefix sums of additions over time, kept separately for positive and negative amounts.
#[derive(Default)]
struct PrefixSums {
    /// Entries are (time, sum of positive amounts, sum of negative amounts), sorted by time. The sums include the entry's
    /// addition.
    by_time: Vec<(i64, i128, i128)>,
}

impl PrefixSums {
    fn new(mut additions: Vec<(i64, i64)>) -> PrefixSums {
        additions.sort_unstable();
        let (mut positive, mut negative) = (0, 0);
        let accumulate = |(time, amount): (i64, i64)| {
            positive += i128::from(amount.max(0));
            negative += i128::from(amount.min(0));
            (time, positive, negative)
        };
        PrefixSums { by_time: additions.into_iter().map(accumulate).collect() }
    }

    /// Returns the (positive, negative) sums of the additions whose time satisfies `is_before`, which must select a prefix.
    fn sums_while(&self, is_before: impl Fn(i64) -> bool) -> (i128, i128) {
        let count = self.by_time.partition_point(|(time, _, _)| is_before(*time));
        count.checked_sub(1).map_or((0, 0), |last| (self.by_time[last].1, self.by_time[last].2))
    }
}

/// Checks that every read lies between the least and the greatest possible sum. Reports the fact `reads` (the number checked), or
/// for a violation `operations` (the read), `value`, `least` and `most`.
pub fn judge(history: &History, budget: &mut Budget<'_>) -> Judgement {
    if history.model != Model::Counter {
        return Judgement::unsupported_model("counter bounds", history.model);
    }
    check_each_key(history, budget, check_bounds)
}

/// Checks each read against the additions acknowledged before it and those requested by its end.
fn check_bounds(history: &History, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    budget.spend(sorting_steps(history.operations.len()))?;
    let initial_value = match history.init {
        Init::Number(number) => i128::from(number),
        _ => 0,
    };
    let possible_operations = history.operations.iter().filter(|operation| operation.is_possible());
    let additions: Vec<(&Operation, i64)> = possible_operations
        .filter_map(|operation| match operation.call {
            Call::Increment(amount) => Some((operation, amount)),
            _ => None,
        })
        .collect();
    let requested_sums = PrefixSums::new(additions.iter().map(|(addition, amount)| (addition.invoke, *amount)).collect());
    let acknowledged_additions = additions.iter().filter(|(addition, _)| addition.is_ok());
    let acknowledged_sums =
        PrefixSums::new(acknowledged_additions.filter_map(|(addition, amount)| Some((addition.response?, *amount))).collect());
    let mut read_count = 0;
    for read in &history.operations {
        let (Some(Answer::Number(value)), Some(response)) = (read.answer(), read.response) else { continue };
        let (certain_positive, certain_negative) = acknowledged_sums.sums_while(|time| time < read.invoke);
        let (possible_positive, possible_negative) = requested_sums.sums_while(|time| time <= response);
        // An addition that the read may or may not include counts towards the least sum if negative, towards the greatest if
        // positive.
        let (least, greatest) =
            (initial_value + certain_positive + possible_negative, initial_value + possible_positive + certain_negative);
        if !(least..=greatest).contains(&i128::from(*value)) {
            let evidence = format!(
                "operation {} ({}) read {value}, but the counter was between {least} and {greatest} at that time",
                read.id,
                read.process_name()
            );
            return Ok(Judgement::violation(evidence, &[read.id])
                .with_fact("value", *value)
                .with_fact("least", least.to_string())
                .with_fact("most", greatest.to_string()));
        }
        read_count += 1;
    }
    Ok(Judgement::from(Verdict::Ok).with_fact("reads", read_count))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Outcome, Value};
    use crate::testing::{
        HistoryBuilder, Random, assert_verdict, effect_order, parse_timed, random_slots, test_many_seeds, unlimited_budget,
    };

    /// `lines` are in the notation of [`parse_timed`], with the actions `add 5` and `read 5`.
    fn check(initial_value: i64, lines: &[&str], expected: &str) {
        let mut history = parse_timed(Model::Counter, lines, |_, action| {
            let (name, number) = action.split_once(' ').expect("a number");
            let number = number.parse().expect("a number");
            if name == "add" { (Call::Increment(number), Answer::Done) } else { (Call::Read, Answer::Number(number)) }
        });
        history.init = Init::Number(initial_value);
        assert_verdict(&judge(&history, &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn reads_within_the_bounds_pass() {
        check(0, &[], "ok");
        check(4, &["1-2 read 4"], "ok");
        check(0, &["1-2 add 5", "3-4 read 5"], "ok");
        check(0, &["1-4 add 5", "2-3 read 0", "4-5 read 5"], "ok");
        check(0, &["1-? add 5", "2-3 read 0", "4-5 read 5"], "ok");
        check(0, &["1-? add -5", "1-2 add 3", "8-9 read -2", "8-9 read 3"], "ok");
        // A value within the bounds is accepted even if no subset of the additions sums to it.
        check(0, &["1-? add 5", "2-3 read 3"], "ok");
        check(0, &["1-2 add 9223372036854775807", "1-? add 9223372036854775807", "3-4 read 9223372036854775807"], "ok");
    }

    #[test]
    fn reads_outside_the_bounds_are_violations() {
        check(0, &["1-2 add 5", "3-4 read 4"], "violation: operation 1 (process 1) read 4, but the counter was between 5 and 5");
        check(0, &["1-2 add 5", "3-4 read 6"], "violation");
        check(0, &["3-4 add 5", "1-2 read 5"], "violation: operation 1 (process 1) read 5");
        check(0, &["1-99! add 5", "100-101 read 5"], "violation");
        check(0, &["1-? add -5", "2-3 read 1"], "violation");
        check(1, &["2-3 read 0"], "violation");
    }

    /// Whether every read lies between the least and the greatest sum of the additions that it may include, by trying all
    /// subsets.
    fn is_within_possible_sums(history: &History) -> bool {
        history.operations.iter().all(|read| {
            let (Some(Answer::Number(value)), Some(response)) = (read.answer(), read.response) else { return true };
            let mut sums = vec![0];
            for addition in &history.operations {
                let Call::Increment(amount) = addition.call else { continue };
                let is_certain = addition.is_ok() && addition.response.is_some_and(|end| end < read.invoke);
                let is_possible = addition.is_possible() && addition.invoke <= response;
                let sums_with_amount: Vec<i64> = sums.iter().map(|sum| sum + amount).collect();
                match (is_certain, is_possible) {
                    (true, _) => sums = sums_with_amount,
                    (false, true) => sums.extend(sums_with_amount),
                    _ => {}
                }
            }
            sums.iter().min().is_some_and(|least| least <= value) && sums.iter().max().is_some_and(|greatest| greatest >= value)
        })
    }

    /// Returns the number of violations and of correct histories.
    fn compare_with_enumeration(seeds: std::ops::Range<u64>) -> [u64; 2] {
        let mut counts = [0; 2];
        for seed in seeds {
            let mut random = Random::new(seed);
            let count = random.below(9);
            let slots = random_slots(&mut random, count, 3, 6);
            let amounts: Vec<Option<i64>> = slots.iter().map(|_| random.one_in(2).then(|| random.within(-3, 6))).collect();
            let (mut sum, mut values) = (0, vec![0; slots.len()]);
            for index in effect_order(&slots) {
                sum += amounts[index].unwrap_or(0);
                values[index] = sum;
            }
            let has_correct_reads = random.one_in(2);
            let mut builder = HistoryBuilder::new(Model::Counter);
            for ((slot, amount), value) in slots.iter().zip(&amounts).zip(&values) {
                let error = if has_correct_reads { 0 } else { random.within(-3, 3) };
                let (call, answer) = match amount {
                    Some(amount) => (Call::Increment(*amount), Answer::Done),
                    None => (Call::Read, Answer::Number(value + error)),
                };
                let outcome = if slot.is_unknown { Outcome::Unknown } else { Outcome::Ok(answer) };
                builder.push(slot.process, Value::NULL, call, outcome, slot.invoke, slot.response);
            }
            let history = builder.finish();
            let expected = is_within_possible_sums(&history);
            assert!(expected || !has_correct_reads, "seed {seed}: the oracle rejects a correct history");
            let verdict = judge(&history, &mut unlimited_budget()).verdict;
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}: {verdict:?}");
            counts[usize::from(expected)] += 1;
        }
        counts
    }

    test_many_seeds!(compare_with_enumeration, each_count_above 300);
}
