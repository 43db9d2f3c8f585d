//! Computes the statistics of latencies that bounds judge. An operation without an answer ranks above every answer. One that is
//! still in flight counts against the bounds that it has outwaited, and is otherwise left out.

use quorate_engine::OpId;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, seconds};
use quorate_scenario::expect::{Censoring, Statistic};
use quorate_scenario::statistics::{Latencies, Unserved};

/// The times of some operations, each list in ascending order.
#[derive(Default)]
pub(super) struct OperationTimes {
    answered: Vec<Nanos>,
    /// The latencies of the refusals by nodes that were down.
    refused_while_down: Vec<Nanos>,
    /// The operations on which their clients gave up.
    abandoned_count: u64,
    /// How long each open operation had waited at the end of the run.
    in_flight: Vec<Nanos>,
}

/// Whether a running replica has answered every operation that began.
pub(super) fn are_all_answered(outcome: &Outcome) -> bool {
    outcome.refused_while_down.is_empty()
        && outcome.operations.iter().all(|operation| operation.status != OperationStatus::Unknown)
}

impl OperationTimes {
    pub(super) fn of(outcome: &Outcome, ids: impl Iterator<Item = OpId>) -> OperationTimes {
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
        times.answered.sort_unstable();
        times.refused_while_down.sort_unstable();
        times.in_flight.sort_unstable();
        times
    }

    pub(super) fn into_latencies(self) -> Latencies {
        let unserved = Unserved {
            refused_while_down: Latencies::of(self.refused_while_down.iter().copied()),
            abandoned_count: self.abandoned_count,
            in_flight: Latencies::of(self.in_flight),
        };
        Latencies::of(self.answered.into_iter().chain(self.refused_while_down)).with_unserved(unserved)
    }

    fn unanswered_count(&self) -> u64 {
        self.abandoned_count + self.refused_while_down.len() as u64
    }

    fn operation_count(&self) -> u64 {
        self.unanswered_count() + (self.answered.len() + self.in_flight.len()) as u64
    }

    fn censoring(&self, certain: f64, possible: f64) -> Censoring {
        Censoring { certain, possible, unanswered_count: self.unanswered_count(), operation_count: self.operation_count() }
    }

    pub(super) fn count_waiting_beyond(&self, limit_s: f64) -> usize {
        self.in_flight.iter().filter(|wait| seconds(**wait) > limit_s).count()
    }

    fn longest_wait(&self) -> f64 {
        self.in_flight.last().copied().map_or(0.0, seconds)
    }

    /// `None` if the statistic of the answers stands.
    pub(super) fn statistic(&self, statistic: Statistic) -> Option<Censoring> {
        if self.unanswered_count() == 0 && self.in_flight.is_empty() {
            return None;
        }
        let value = match statistic {
            Statistic::Min => self.answered.first().copied().map_or(f64::INFINITY, seconds),
            Statistic::Quantile(quantile) => self.tightest_bound(|count| quantile.rank(count)),
            Statistic::Max => self.tightest_bound(|count| count),
            Statistic::Mean if self.unanswered_count() > 0 => f64::INFINITY,
            Statistic::Mean => return self.mean_with_open_waits(),
            Statistic::StandardDeviation => unreachable!("no metric is the deviation of latencies"),
        };
        Some(self.censoring(value, value))
    }

    /// The smallest bound that the latency of this rank meets. `rank_among` gets the number of operations that count.
    fn tightest_bound(&self, rank_among: impl Fn(u64) -> u64) -> f64 {
        // A higher bound has more answers below it and fewer open waits above it, so it holds if a lower one does.
        let holds = |bound: Nanos| {
            let met_count = self.answered.partition_point(|latency| *latency <= bound);
            let overdue_count = self.in_flight.len() - self.in_flight.partition_point(|wait| *wait <= bound);
            let count = self.unanswered_count() + (self.answered.len() + overdue_count) as u64;
            met_count > 0 && met_count as u64 >= rank_among(count)
        };
        let first_in = |times: &[Nanos]| times.get(times.partition_point(|time| !holds(*time))).copied();
        let bounds = [first_in(&self.answered), first_in(&self.in_flight)];
        bounds.into_iter().flatten().min().map_or(f64::INFINITY, seconds)
    }

    /// An open wait may last for any time, so a bound that it has outwaited is undecided.
    fn mean_with_open_waits(&self) -> Option<Censoring> {
        let latencies = Vec::from_iter(self.answered.iter().copied().map(seconds));
        let mean = (!latencies.is_empty()).then(|| quorate_scenario::statistics::mean(&latencies))?;
        (self.longest_wait() > mean).then(|| self.censoring(mean, self.longest_wait()))
    }

    /// For a protocol's own latency, whose operations are unknown: they may include all that these lack an answer for.
    pub(super) fn doubt_about(&self, listed: f64, statistic: Statistic) -> Option<Censoring> {
        let count = self.operation_count();
        let spare_count = if let Statistic::Quantile(quantile) = statistic { count - quantile.rank(count) } else { 0 };
        let Some(spare_count) = spare_count.checked_sub(self.unanswered_count()) else {
            return Some(self.censoring(listed, f64::INFINITY));
        };
        let wait = seconds(*self.in_flight.iter().nth_back(spare_count as usize)?);
        (wait > listed).then(|| Censoring::open(listed, wait))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::random::mix;
    use quorate_scenario::statistics::Quantile;

    /// The rule as the manual states it.
    fn meets(times: &OperationTimes, quantile: Quantile, bound: Nanos) -> bool {
        let overdue = times.in_flight.iter().filter(|wait| **wait > bound).count() + times.unanswered_count() as usize;
        let mut ranked = Vec::from_iter(times.answered.iter().map(|latency| *latency as f64));
        ranked.extend(vec![f64::INFINITY; overdue]);
        !ranked.is_empty() && quantile.of(&ranked) <= bound as f64
    }

    #[test]
    fn a_quantile_meets_the_bounds_that_the_rule_accepts() {
        for case in 0..2_000 {
            let list = |purpose: u64, length_max: u64| {
                let mut times = Vec::from_iter((0..mix(case, purpose) % length_max).map(|index| mix(case, purpose + index) % 9));
                times.sort_unstable();
                times
            };
            let times = OperationTimes {
                answered: list(100, 12),
                refused_while_down: list(200, 2),
                abandoned_count: mix(case, 300) % 2,
                in_flight: list(400, 5),
            };
            for (quantile, bound) in [Quantile::P50, Quantile::P90].into_iter().flat_map(|q| (0..10).map(move |bound| (q, bound)))
            {
                let value = times.tightest_bound(|count| quantile.rank(count));
                assert_eq!(value <= seconds(bound), meets(&times, quantile, bound), "case {case}, {quantile}, bound {bound}");
            }
        }
    }
}
