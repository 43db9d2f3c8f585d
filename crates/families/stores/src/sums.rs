//! Judges counters by what their clients saw: each sum must lie between the additions that are certain and those that are possible.

use crate::client_calls::ClientCall;
use quorate::machine::{Request, Response};
use quorate::prelude::*;

pub(crate) const COUNTED_ONCE: CheckInfo = CheckInfo::new(
    "counted-once",
    "the final sum at each live replica has every acknowledged change once, and any other change at most once",
);

/// Keeps the sum of any number of operations within an `i64`.
const AMOUNT_MAX: u64 = 1_000_000_000;

pub(crate) fn validate_amount(amount: i64) -> Result<i64, String> {
    if amount.unsigned_abs() > AMOUNT_MAX {
        return Err(format!("the amount {amount} is too large; write at most {AMOUNT_MAX}"));
    }
    Ok(amount)
}

/// A set of additions, each with the time from which it counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Requested,
    Acknowledged,
    AcknowledgedBy(NodeId),
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Totals {
    pub(crate) added: i64,
    /// Not negative.
    pub(crate) subtracted: i64,
}

/// The running totals of each key and stage, in order of time.
pub(crate) struct Sums(ChunkMap<(u32, Stage), Vec<(Time, Totals)>>);

impl Sums {
    pub(crate) fn of(calls: &[ClientCall<'_>]) -> Sums {
        let mut events = Vec::new();
        for call in calls {
            let (&Request::Add(key, amount), None | Some(Response::Done)) = (call.request, call.response) else { continue };
            events.push((call.invoked, key, Stage::Requested, amount));
            events.push((call.completed, key, Stage::Acknowledged, amount));
            events.extend(call.replica.map(|replica| (call.completed, key, Stage::AcknowledgedBy(replica), amount)));
        }
        events.compact_sort_by_key(|(time, ..)| *time);
        let mut sums = Sums(ChunkMap::new());
        for (time, key, stage, amount) in events {
            let series = sums.0.entry((key, stage)).or_default();
            let last = series.last().map_or(Totals::default(), |(_, totals)| *totals);
            series.push((time, Totals { added: last.added + amount.max(0), subtracted: last.subtracted - amount.min(0) }));
        }
        sums
    }

    fn series(&self, key: u32, stage: Stage) -> &[(Time, Totals)] {
        self.0.get(&(key, stage)).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn before(&self, key: u32, stage: Stage, end: Time) -> Totals {
        let series = self.series(key, stage);
        series[..series.partition_point(|(time, _)| *time < end)].last().map_or(Totals::default(), |(_, totals)| *totals)
    }

    /// The additions that an answered call may have seen.
    pub(crate) fn possible_for(&self, key: u32, call: &ClientCall<'_>) -> Totals {
        self.before(key, Stage::Requested, call.completed + 1)
    }

    /// The additions that the call's replica had acknowledged when the call began.
    pub(crate) fn local_for(&self, key: u32, call: &ClientCall<'_>) -> Totals {
        call.replica.map_or(Totals::default(), |replica| self.before(key, Stage::AcknowledgedBy(replica), call.invoked))
    }

    /// Finds a read that lacks the additions that are `certain` for it, or has more than were requested.
    pub(crate) fn find_wrong_read(
        &self,
        calls: &[ClientCall<'_>],
        certain: impl Fn(u32, &ClientCall<'_>) -> Totals,
    ) -> Option<Finding> {
        calls.iter().find_map(|call| {
            let (key, sum) = call.sum_read()?;
            let problem = outside_bounds(sum, certain(key, call), self.possible_for(key, call))?;
            Some(Finding::violated(format!("the read of key {key} at {} returned {problem}", call.invoked)).at(call.invoked))
        })
    }

    pub(crate) fn check_final_sums<A: Actor>(&self, run: &RunView<'_, A>, sum_at: impl Fn(&A, u32) -> i64) -> Finding {
        let mut keys = self.0.keys().filter(|(_, stage)| *stage == Stage::Requested);
        let violation = keys.find_map(|&(key, _)| {
            let [certain, possible] = [Stage::Acknowledged, Stage::Requested].map(|stage| self.before(key, stage, Time::NEVER));
            run.live().find_map(|(node, replica)| {
                Some(format!("key {key} on n{node} ends as {}", outside_bounds(sum_at(replica, key), certain, possible)?))
            })
        });
        let is_any_up = run.live().next().is_some();
        if is_any_up { Finding::stalled_if(violation) } else { Finding::undecided("no replica is up at the end") }
    }

    /// For each answered read, the time for which the acknowledged additions had ruled out its sum, or `None` if they had not.
    pub(crate) fn read_ages(&self, calls: &[ClientCall<'_>]) -> Vec<Option<Nanos>> {
        let age = |call: &ClientCall<'_>, (key, sum)| {
            let (series, possible) = (self.series(key, Stage::Acknowledged), self.possible_for(key, call));
            let (since, _) = series.get(series.partition_point(|(_, certain)| bounds(*certain, possible).contains(&sum)))?;
            (*since < call.invoked).then(|| call.invoked.since(*since))
        };
        calls.iter().filter_map(|call| Some(age(call, call.sum_read()?))).collect()
    }
}

fn bounds(certain: Totals, possible: Totals) -> std::ops::RangeInclusive<i64> {
    certain.added - possible.subtracted..=possible.added - certain.subtracted
}

fn outside_bounds(sum: i64, certain: Totals, possible: Totals) -> Option<String> {
    let (least, most) = bounds(certain, possible).into_inner();
    let (word, bound) = if sum < least { ("least", least) } else { ("most", most) };
    (sum < least || sum > most).then(|| format!("{sum}, but the clients' operations add up to at {word} {bound}"))
}
