//! Finds the range of a latency. An operation without an answer is endless, and one in flight takes at least as long as it has waited.

use crate::statistic::Statistic;
use crate::value::{Range, Unanswered, Value};
use quorate_engine::OpId;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, seconds};
use std::iter::repeat_n;

/// The times of some operations.
#[derive(Default)]
pub struct OperationTimes {
    pub answered: Vec<Nanos>,
    /// The latencies of the refusals by nodes that were down.
    pub refused_while_down: Vec<Nanos>,
    /// The operations on which their clients gave up, or which are stuck.
    pub abandoned_count: u64,
    /// How long each open operation had waited at the end of the run.
    pub in_flight: Vec<Nanos>,
}

/// Whether a running replica has answered every operation that began.
pub fn are_all_answered(outcome: &Outcome) -> bool {
    outcome.refused_while_down.is_empty()
        && outcome.operations.iter().all(|operation| operation.status != OperationStatus::Unknown)
}

impl OperationTimes {
    pub fn of(outcome: &Outcome, ids: impl Iterator<Item = OpId>) -> OperationTimes {
        let mut times = OperationTimes::default();
        for id in ids {
            let operation = &outcome.operations[id.index()];
            let Some(invoked) = operation.invoked() else { continue };
            match operation.completed() {
                Some(at) if outcome.refused_while_down.contains(&id) => {
                    times.refused_while_down.push(at.since(invoked));
                }
                Some(at) => times.answered.push(at.since(invoked)),
                None if operation.ended().is_some() => times.abandoned_count += 1,
                None => times.in_flight.push(outcome.end().since(invoked)),
            }
        }
        times
    }

    /// Takes the operations in flight as endless, if they `are_stuck`.
    #[must_use]
    pub fn stuck_if(mut self, are_stuck: bool) -> OperationTimes {
        if are_stuck {
            self.abandoned_count += std::mem::take(&mut self.in_flight).len() as u64;
        }
        self
    }

    /// A statistic that also counts some further waits, with the time that they have taken so far.
    pub fn with_waits(mut self, waits: impl Iterator<Item = Nanos>, statistic: Statistic) -> Option<f64> {
        self.in_flight.extend(waits);
        Some(self.value(None, statistic)?.range.low)
    }

    fn unanswered(&self) -> Unanswered {
        let count = self.abandoned_count + self.refused_while_down.len() as u64;
        Unanswered { count, total: count + (self.answered.len() + self.in_flight.len()) as u64 }
    }

    pub fn count_waiting_beyond(&self, limit_s: f64) -> usize {
        self.in_flight.iter().filter(|wait| seconds(**wait) > limit_s).count()
    }

    /// The value of a statistic, of which the answers up to the metric's horizon give `of_answers`. `None` without operations.
    pub fn value(&self, of_answers: Option<f64>, statistic: Statistic) -> Option<Value> {
        let unanswered = self.unanswered();
        let with_open = |open: &dyn Fn(Nanos) -> f64| {
            let ended = self.answered.iter().copied().map(seconds).chain(repeat_n(f64::INFINITY, unanswered.count as usize));
            statistic.of(ended.chain(self.in_flight.iter().copied().map(open)).collect())
        };
        // A statistic is monotone, so its ends are those of the ends.
        let low = with_open(&seconds)?;
        let high = if self.in_flight.is_empty() { low } else { with_open(&|_| f64::INFINITY)? };
        let range = Range { low, high };
        Some(match of_answers {
            None => Value { unanswered, ..Value::unfinished(None, range) },
            // Only answers after the horizon can make the range differ then, and the number is as right as it is.
            Some(number) if unanswered.count == 0 && self.in_flight.is_empty() => {
                Value::point(number).within(range.including(number))
            }
            Some(number) => Value { unanswered, ..Value::point(number).within(range) },
        })
    }

    /// For a protocol's own latency, whose operations are unknown: they may include all that these lack an answer for.
    pub(crate) fn doubt(&self, value: Value, statistic: Statistic) -> Value {
        let unanswered = self.unanswered();
        let spare_count = match statistic {
            Statistic::Quantile(quantile) => unanswered.total - quantile.rank(unanswered.total),
            _ => 0,
        };
        if unanswered.count + self.in_flight.len() as u64 <= spare_count {
            return value;
        }
        Value { unanswered, ..value.within(Range::at_least(value.range.low)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statistic::Quantile;
    use quorate_engine::random::mix;

    /// However long the open operations go on, the statistic stays in the range. It reaches the low end if they end at once.
    #[test]
    fn the_range_contains_every_way_in_which_open_operations_can_end() {
        for case in 0..2_000 {
            let list = |purpose: u64, length_max: u64| {
                Vec::from_iter((0..mix(case, purpose) % length_max).map(|index| mix(case, purpose + index) % 9))
            };
            let (answered, refused_while_down, in_flight) = (list(100, 12), list(200, 2), list(400, 5));
            let times = OperationTimes { answered, refused_while_down, abandoned_count: mix(case, 300) % 2, in_flight };
            for (quantile, further) in [Quantile::P50, Quantile::P90].into_iter().flat_map(|q| (0..10).map(move |ns| (q, ns))) {
                let mut ended = Vec::from_iter(times.answered.iter().copied().map(seconds));
                ended.extend((0..).zip(&times.in_flight).map(|(index, wait)| seconds(wait + further * (mix(case, index) % 3))));
                ended.extend(vec![f64::INFINITY; times.refused_while_down.len() + times.abandoned_count as usize]);
                ended.sort_by(f64::total_cmp);
                let Some(Value { range, .. }) = times.value(None, Statistic::Quantile(quantile)) else {
                    assert!(ended.is_empty(), "case {case}");
                    continue;
                };
                let truth = quantile.of(&ended);
                assert!(
                    range.low <= truth && truth <= range.high && (further > 0 || truth == range.low),
                    "case {case}, {quantile}"
                );
            }
        }
    }
}
