//! Checks the final values of a counter: they must equal the sum of the additions. Unacknowledged additions may or may not have
//! taken effect. Earlier reads are not checked.

use crate::verdict::Verdict;

/// An addition to the counter, as its client saw it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Addition {
    /// The amount may be negative.
    pub amount: i64,
    /// Whether the client learned that the addition took effect. If not, it may still have taken effect.
    pub acknowledged: bool,
}

/// The final value of the counter at a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FinalValue {
    pub replica: u32,
    pub value: i64,
}

/// The maximum number of distinct sums of unacknowledged additions. Beyond that only the least and the greatest sum are checked.
const SUMS_MAX: usize = 1 << 16;

/// Checks that every final value is the sum of all acknowledged additions and a subset of the unacknowledged ones. `settled`
/// means that the replicas had time to converge. Without it, they may lack any addition, so only a value outside the range of
/// all subset sums is a violation.
pub fn judge(additions: &[Addition], final_values: &[FinalValue], settled: bool) -> Verdict {
    if final_values.is_empty() {
        return Verdict::Unknown("no replica was up at the end".to_string());
    }
    // Replicas use 64-bit counters, which may overflow if the absolute amounts sum to more than `i64::MAX`.
    let total_amount: u128 = additions.iter().map(|addition| u128::from(addition.amount.unsigned_abs())).sum();
    if total_amount > i64::MAX as u128 {
        return Verdict::Unknown(format!("the absolute amounts sum to {total_amount}, which may overflow a 64-bit counter"));
    }
    if !settled {
        let amounts: Vec<i128> = additions.iter().map(|addition| i128::from(addition.amount)).collect();
        let (low, high) = sum_bounds(&amounts);
        return match final_values.iter().find(|read| !(low..=high).contains(&i128::from(read.value))) {
            Some(FinalValue { replica, value }) => Verdict::Violation(format!(
                "n{replica} reads {value}, but the additions can only sum to between {low} and {high}"
            )),
            None => Verdict::Unknown("the replicas had not settled at the end".to_string()),
        };
    }
    let (acknowledged, unacknowledged): (Vec<&Addition>, Vec<&Addition>) =
        additions.iter().partition(|addition| addition.acknowledged);
    let acknowledged_sum: i128 = acknowledged.iter().map(|addition| i128::from(addition.amount)).sum();
    let mut sums = SubsetSums::new();
    unacknowledged.iter().for_each(|addition| sums.add(i128::from(addition.amount)));
    for FinalValue { replica, value } in final_values {
        if !sums.may_contain(i128::from(*value) - acknowledged_sum) {
            let explanation = match unacknowledged.len() {
                0 => String::new(),
                1 => ", and the unacknowledged addition does not explain the difference".to_string(),
                count => format!(", and no subset of the {count} unacknowledged additions explains the difference"),
            };
            return Verdict::Violation(format!(
                "n{replica} reads {value}, but the acknowledged additions sum to {acknowledged_sum}{explanation}"
            ));
        }
    }
    match sums.count() {
        Some(_) => Verdict::Ok,
        None => Verdict::Unknown(format!(
            "{} unacknowledged additions have over {SUMS_MAX} possible sums, too many to check",
            unacknowledged.len()
        )),
    }
}

/// The least and the greatest sum of any subset of the amounts.
fn sum_bounds(amounts: &[i128]) -> (i128, i128) {
    (amounts.iter().filter(|amount| **amount < 0).sum(), amounts.iter().filter(|amount| **amount > 0).sum())
}

/// The sums of all subsets of some amounts.
pub(crate) struct SubsetSums {
    /// The distinct sums in ascending order, or `None` if there are more than [`SUMS_MAX`].
    sums: Option<Vec<i128>>,
    least: i128,
    greatest: i128,
}

impl SubsetSums {
    pub(crate) fn new() -> SubsetSums {
        SubsetSums { sums: Some(vec![0]), least: 0, greatest: 0 }
    }

    /// Adds an amount to the set. The cost is linear in [`SubsetSums::count`].
    pub(crate) fn add(&mut self, amount: i128) {
        *(if amount < 0 { &mut self.least } else { &mut self.greatest }) += amount;
        let Some(sums) = &mut self.sums else { return };
        let old_count = sums.len();
        sums.extend_from_within(..);
        sums[old_count..].iter_mut().for_each(|sum| *sum += amount);
        // The stable sort merges the two sorted halves in linear time.
        sums.sort();
        sums.dedup();
        if sums.len() > SUMS_MAX {
            self.sums = None;
        }
    }

    /// Returns the number of distinct sums, or `None` if there are too many. [`SubsetSums::may_contain`] then tests only the
    /// bounds.
    pub(crate) fn count(&self) -> Option<usize> {
        self.sums.as_ref().map(Vec::len)
    }

    pub(crate) fn may_contain(&self, sum: i128) -> bool {
        match &self.sums {
            Some(sums) => sums.binary_search(&sum).is_ok(),
            None => (self.least..=self.greatest).contains(&sum),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{SETTLED, UNSETTLED, assert_verdict};

    fn check(acknowledged_amounts: &[i64], unacknowledged_amounts: &[i64], values: &[i64], settled: bool, expected: &str) {
        let acknowledged = acknowledged_amounts.iter().map(|&amount| Addition { amount, acknowledged: true });
        let unacknowledged = unacknowledged_amounts.iter().map(|&amount| Addition { amount, acknowledged: false });
        let additions: Vec<Addition> = acknowledged.chain(unacknowledged).collect();
        let final_values: Vec<FinalValue> =
            values.iter().zip(0..).map(|(&value, replica)| FinalValue { replica, value }).collect();
        assert_verdict(&judge(&additions, &final_values, settled), expected);
    }

    #[test]
    fn correct_sums_pass() {
        check(&[], &[], &[0, 0], SETTLED, "ok");
        check(&[5, 3, -2], &[], &[6, 6, 6], SETTLED, "ok");
        check(&[5], &[7, -1], &[11], SETTLED, "ok");
        check(&[5], &[7, -1], &[5], SETTLED, "ok");
        check(&[5, 3], &[], &[5, 8], UNSETTLED, "unknown: the replicas had not settled");
        check(&[i64::MAX], &[], &[i64::MAX], SETTLED, "ok");
    }

    #[test]
    fn violations_are_found() {
        check(&[5, 3], &[], &[8, 13], SETTLED, "violation: n1 reads 13, but the acknowledged additions sum to 8");
        check(&[5, 3], &[], &[5, 5], SETTLED, "violation: n0 reads 5");
        check(&[5], &[7, -1], &[6], SETTLED, "violation: n0 reads 6");
        check(&[5, 3], &[], &[9, 8], UNSETTLED, "violation: n0 reads 9, but the additions can only sum to between 0 and 8");
        check(&[5, -3], &[], &[-4], UNSETTLED, "violation: n0 reads -4");
        check(&[], &[], &[], SETTLED, "unknown");
    }

    #[test]
    fn small_cases_agree_with_enumeration() {
        // Try all triples of unacknowledged amounts in -2..=2 against every final value in -8..=8.
        for amounts in (0..125).map(|code| [code % 5 - 2, code / 5 % 5 - 2, code / 25 - 2]) {
            for value in -8..=8 {
                let is_explained = (0..8).any(|subset| {
                    (0..3).filter(|bit| subset >> bit & 1 == 1).map(|bit| amounts[bit as usize]).sum::<i64>() == value - 1
                });
                check(&[1], &amounts, &[value], SETTLED, if is_explained { "ok" } else { "violation" });
            }
        }
    }

    #[test]
    fn too_many_sums_give_an_unknown_verdict() {
        let powers: Vec<i64> = (0..20).map(|bit| 1 << bit).collect();
        check(&[], &powers, &[12_345], SETTLED, "unknown: 20 unacknowledged additions");
        check(&[], &powers, &[-1], SETTLED, "violation");
    }
}
