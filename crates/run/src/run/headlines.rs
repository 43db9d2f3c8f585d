//! Computes the headline measures of a run from what the engine has collected. `docs/headlines.md` has the definitions.

use super::RunReport;
use quorate_engine::convergence::arrivals::HeadlineWaits;
use quorate_engine::events::EventValues;
use quorate_engine::headlines::{Amount, Headlines, Unobserved};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, SECOND, Time, seconds};
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::headlines::*;
use quorate_scenario::numbers::format_seconds;
use quorate_scenario::omissions::{Limit, Omission, note_on};
use quorate_scenario::reading::Reading;
use quorate_scenario::statistics::Quantile;

/// A run that is idle for less than one part in so many may not show a single idle round.
const IDLE_SHARE_DIVISOR: u128 = 20;
/// Less than one part in so many is not worth a remark.
const NOTABLE_SHARE_DIVISOR: u64 = 10;
/// Likewise for unfinished waits. The end of a run under load always cuts off a few.
const UNFINISHED_SHARE_DIVISOR: u64 = 20;

/// The value of a measure in one run, and its marks.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct HeadlineValue {
    pub(crate) reading: Reading,
    omissions: [Option<Omission>; 3],
}

impl HeadlineValue {
    const NONE: HeadlineValue = HeadlineValue::of(Reading::Undefined);

    const fn of(reading: Reading) -> HeadlineValue {
        HeadlineValue { reading, omissions: [None; 3] }
    }

    fn limited<const COUNT: usize>(reading: Reading, limits: [(bool, Limit); COUNT]) -> HeadlineValue {
        const { assert!(COUNT <= 3) };
        let omission =
            |index| limits.get(index).and_then(|&(applies, limit): &(bool, Limit)| applies.then_some(Omission::Limit(limit)));
        HeadlineValue { reading, omissions: std::array::from_fn(omission) }
    }

    pub(crate) fn number(self) -> Option<f64> {
        self.reading.number()
    }

    pub(crate) fn omissions(self) -> impl Iterator<Item = Omission> {
        self.omissions.into_iter().flatten()
    }
}

fn time(nanos: Option<Nanos>) -> Reading {
    nanos.map_or(Reading::Undefined, |nanos| Reading::Number(seconds(nanos)))
}

fn never(waited: Option<Nanos>) -> Reading {
    Reading::Never(waited.map(seconds))
}

/// The mark of a time that was found by looks at this interval, unless that is short in comparison.
fn upper_bound(time: Reading, interval: Option<Nanos>) -> Option<Omission> {
    let is_notable =
        |interval: &Nanos| time.number().is_some_and(|time| time > 0.0 && time < seconds(*interval * NOTABLE_SHARE_DIVISOR));
    interval.filter(is_notable).map(Omission::UpperBound)
}

#[derive(Clone, Copy)]
pub(crate) struct HeadlineRun<'r> {
    pub(crate) data: &'r Headlines,
    pub(crate) end: Time,
    declined_updates: &'r [Time],
    /// Whether the replicas sent messages, and none arrived.
    is_deaf: bool,
    has_fault: bool,
}

impl<'r> HeadlineRun<'r> {
    pub(crate) fn of(outcome: &'r Outcome) -> Option<HeadlineRun<'r>> {
        let data = outcome.headlines.as_deref()?;
        let (declined_updates, messages) = (&outcome.observations.declined_updates, outcome.ledger.between_replicas());
        let is_deaf = messages.sent > 0 && messages.delivered == 0;
        let has_fault = outcome.faults().last_fault().is_some();
        Some(HeadlineRun { data, end: outcome.end(), declined_updates, is_deaf, has_fault })
    }

    pub(crate) fn value(&self, name: &str) -> HeadlineValue {
        match name {
            COST_MESSAGES => self.cost(|amount| amount.messages),
            COST_BYTES => self.cost(|amount| amount.bytes),
            COST_SYNCS if !self.sees_forced_writes() => HeadlineValue::NONE,
            COST_SYNCS => self.cost(|amount| amount.syncs),
            IDLE_MESSAGES => self.idle_rate(|amount| amount.messages),
            IDLE_BYTES => self.idle_rate(|amount| amount.bytes),
            PROPAGATION_P50 => self.of_waits(|waits| (&waits.propagation, waits.unseen.median), Self::median_wait),
            PROPAGATION_MAX => self.of_waits(|waits| (&waits.propagation, waits.unseen.longest), Self::longest_propagation),
            CATCHUP_TIME => self.of_waits(|waits| (&waits.catch_up, waits.unseen.catch_up), Self::longest_wait),
            FAILOVER_TIME => self.failover_time(),
            FAILOVER_LEADER => self.failover_leader(),
            _ => unreachable!("{name} is no headline measure"),
        }
    }

    pub(super) fn sees_forced_writes(&self) -> bool {
        self.data.outside_view.is_none_or(|view| view.sees_forced_writes)
    }

    pub(crate) fn probe_interval(&self) -> Option<Nanos> {
        self.data.outside_view?.probe_interval
    }

    /// The work that the cost covers, and the number of operations among which it is shared.
    pub(crate) fn work(&self) -> (Amount, u64) {
        let Headlines { traffic, operations, .. } = self.data;
        if operations.has_updates {
            (traffic.updates, operations.successful_updates)
        } else {
            (traffic.updates + traffic.reads, operations.successful_reads)
        }
    }

    /// Whether the work for updates is still to come, because no replica has reached another.
    pub(crate) fn has_not_begun(&self) -> bool {
        self.is_deaf && self.work().0.messages == 0
    }

    /// The run's continuation, if it has one.
    fn with_most_rest(&self) -> &'r Headlines {
        self.data.continuation.as_deref().unwrap_or(self.data)
    }

    /// Whether a part of the idle rate is an average over the whole run, which includes its start and its work.
    pub(super) fn has_estimated_idle_rate(&self) -> bool {
        let Unobserved { always_idle, early, late, unrequested, .. } = self.data.traffic.unobserved;
        (always_idle + early + late + unrequested).messages > 0
    }

    /// Whether more rest would make the idle rate or the cost certain.
    pub(super) fn lacks_rest(&self) -> bool {
        let is_vague = |name| self.value(name).omissions().any(|omission| omission == Omission::Limit(Limit::RarelyIdle));
        [IDLE_MESSAGES, IDLE_BYTES, COST_MESSAGES, COST_BYTES, COST_SYNCS].into_iter().any(is_vague)
    }

    fn cost(&self, part: fn(Amount) -> u64) -> HeadlineValue {
        let ((work, count), traffic) = (self.work(), &self.data.traffic);
        if count == 0 {
            return HeadlineValue::NONE;
        }
        let is_notable = |amount: u64| amount * NOTABLE_SHARE_DIVISOR > part(work);
        let since_last_request = self.end.since(self.data.operations.last_request.unwrap_or(Time::ZERO));
        let is_unfinished = self.data.is_busy_at_end && since_last_request >= self.data.busy_time / NOTABLE_SHARE_DIVISOR;
        let timed = part(traffic.unrequested + traffic.idle - traffic.heartbeats);
        let at_rest = &self.with_most_rest().traffic;
        let may_be_work = is_notable(part(traffic.unobserved.late)) && self.estimate_idle_rate(part).1;
        let may_be_retries = traffic.may_be_stuck && is_notable(part(traffic.unrequested));
        let may_be_idle = may_be_retries || is_notable(part(at_rest.possible_rounds_as_work));
        let is_left_to_timers =
            part(traffic.unrequested) > 0 && !is_notable(part(work).saturating_sub(part(traffic.unrequested)));
        let has_gone_on = is_notable(part(at_rest.updates).saturating_sub(part(traffic.updates)));
        let may_go_on = traffic.has_unseen_timer && is_left_to_timers && (at_rest.has_unseen_timer || has_gone_on);
        let limits = [
            (is_unfinished || self.has_not_begun(), Limit::LowerBound),
            (may_be_work || may_be_idle || may_go_on, Limit::RarelyIdle),
            (self.data.outside_view.is_some() && traffic.idle.messages > 0 && is_notable(timed), Limit::UnknownCauses),
        ];
        HeadlineValue::limited(Reading::Number(part(work) as f64 / count as f64), limits)
    }

    pub(super) fn cost_of_read(&self, part: fn(Amount) -> u64) -> Option<f64> {
        let count = self.data.operations.successful_reads;
        (count > 0).then(|| part(self.data.traffic.reads) as f64 / count as f64)
    }

    /// The idle traffic, and the work that no successful operation shares.
    pub(super) fn outside_costs(&self) -> Amount {
        let Headlines { traffic, operations, .. } = self.data;
        let mut outside = traffic.idle;
        if self.work().1 == 0 {
            outside += traffic.updates;
        }
        if operations.successful_reads == 0 {
            outside += traffic.reads;
        }
        outside
    }

    /// The traffic outside the costs that exceeds the idle rate over the whole run.
    pub(super) fn other_traffic(&self, part: fn(Amount) -> u64) -> f64 {
        let (rate, _) = self.estimate_idle_rate(part);
        let steady = libm::round(rate * self.data.node_time as f64 / SECOND as f64);
        (part(self.outside_costs()) as f64 - steady).max(0.0)
    }

    /// The idle rate of the kinds that the rest does not show, and whether it is vague. Heartbeats go on during work. Other periodic
    /// traffic turns into work then, and so counts against the idle time alone.
    fn estimate_idle_rate(&self, part: fn(Amount) -> u64) -> (f64, bool) {
        let Headlines { traffic, node_time, idle_node_time, .. } = self.with_most_rest();
        let rate_of = |amount: Amount| per_second(part(amount), *node_time);
        let Unobserved { always_idle, one_round, early, late, unrequested } = traffic.unobserved;
        let at_rest = per_second(part(traffic.at_rest), traffic.rest_node_time);
        let certain = at_rest + rate_of(always_idle);
        // What happens only once, like the first election, must not be spread over a short idle time.
        let overall = rate_of(early + late + unrequested);
        let is_rarely_idle = *idle_node_time * IDLE_SHARE_DIVISOR < *node_time;
        let while_idle = (!is_rarely_idle).then(|| per_second(part(early + late), *idle_node_time));
        let estimated = while_idle.map_or(overall, |rate| rate.min(overall));
        let rate = certain + estimated;
        // Rounds that do not depend on the work have the same rate with it and without.
        let doubt = while_idle.map_or(overall, |rate| (rate - overall).abs().min(estimated));
        // What began only with the work may be its tail.
        let doubt = if part(early) == 0 { doubt.max(estimated) } else { doubt };
        let doubt = doubt + rate_of(one_round + traffic.possible_rounds);
        // An average over the whole run includes the time of a fault, in which the nodes send more or less.
        let doubt = if self.has_fault { doubt.max(rate - at_rest) } else { doubt };
        let may_have_traffic = overall > 0.0 || traffic.may_hide_rounds || traffic.may_be_stuck;
        (rate, doubt * NOTABLE_SHARE_DIVISOR as f64 > rate || rate == 0.0 && may_have_traffic || traffic.misses_rounds)
    }

    fn idle_rate(&self, part: fn(Amount) -> u64) -> HeadlineValue {
        if self.data.node_time == 0 {
            return HeadlineValue::NONE;
        }
        let (rate, is_vague) = self.estimate_idle_rate(part);
        let omissions = [is_vague.then_some(Omission::Limit(Limit::RarelyIdle)), None, None];
        HeadlineValue { reading: Reading::Number(rate), omissions }
    }

    /// `select` also says whether the run cannot tell the measure.
    fn of_waits(
        &self,
        select: fn(&HeadlineWaits) -> (&EventValues, bool),
        statistic: fn(&Self, &EventValues) -> Reading,
    ) -> HeadlineValue {
        let missing =
            |limit| HeadlineValue { reading: Reading::Undefined, omissions: [Some(Omission::Limit(limit)), None, None] };
        let waits = match self.data.waits.as_ref().map(select) {
            None => return missing(Limit::TooManyOverwrites),
            Some((_, true)) => return missing(Limit::UnseenUpdates),
            Some((waits, _)) if waits.count() == 0 => return HeadlineValue::NONE,
            Some((waits, _)) => waits,
        };
        let (reading, count, total) = (statistic(self, waits), waits.unfinished_count, waits.count());
        let is_partial = !reading.is_never() && count * UNFINISHED_SHARE_DIVISOR >= total;
        let omissions = [
            is_partial.then_some(Omission::UnfinishedWaits { count, total, oldest: None }),
            self.data.outside_view.filter(|view| view.omits_overlapped).map(|_| Omission::Limit(Limit::OverlappedUpdates)),
            upper_bound(reading, self.probe_interval()),
        ];
        HeadlineValue { reading, omissions }
    }

    fn oldest_unfinished(&self, waits: &EventValues) -> Option<Nanos> {
        waits.first_unfinished.map(|start| self.end.since(start))
    }

    fn median_wait(&self, waits: &EventValues) -> Reading {
        match wait_at(waits, Quantile::P50.rank(waits.count())) {
            None => never(self.oldest_unfinished(waits).filter(|_| waits.unfinished_count == 1)),
            median => time(median),
        }
    }

    fn longest_wait(&self, waits: &EventValues) -> Reading {
        match self.oldest_unfinished(waits) {
            None => time(wait_at(waits, waits.count())),
            waited => never(waited.max(longest_finished(waits))),
        }
    }

    /// If clients write until the end, the last updates are always on their way. That says nothing, unless one is overdue.
    fn longest_propagation(&self, waits: &EventValues) -> Reading {
        let longest = longest_finished(waits);
        if self.oldest_unfinished(waits) <= longest { time(longest) } else { self.longest_wait(waits) }
    }

    fn failover_time(&self) -> HeadlineValue {
        let Some(outage) = self.data.outage else { return HeadlineValue::NONE };
        let reading = if outage.is_final { never(Some(outage.length)) } else { time(Some(outage.length)) };
        let margin = outage.length / 10;
        let is_inside =
            |at: &Time| at.since(outage.from) > margin && (outage.is_final || at.since(outage.from) < outage.length - margin);
        let limits =
            [(outage.is_coarse, Limit::ClientsPaused), (self.declined_updates.iter().any(is_inside), Limit::DeclinedUpdates)];
        HeadlineValue::limited(reading, limits)
    }

    fn failover_leader(&self) -> HeadlineValue {
        let losses = &self.data.leader_losses;
        let longest = losses.iter().map(|loss| loss.until.unwrap_or(self.end).since(loss.from)).max();
        let reading = if losses.iter().any(|loss| loss.until.is_none()) { never(longest) } else { time(longest) };
        let interval = self.data.outside_view.map(|view| view.leader_interval);
        HeadlineValue { reading, omissions: [upper_bound(reading, interval), None, None] }
    }
}

/// `node_time` is in ns. Nothing is sent in no time.
fn per_second(amount: u64, node_time: u128) -> f64 {
    amount as f64 * SECOND as f64 / node_time.max(1) as f64
}

fn wait_at(waits: &EventValues, rank: u64) -> Option<Nanos> {
    waits.at_rank(rank).map(|nanos| nanos as Nanos)
}

pub(crate) fn longest_finished(waits: &EventValues) -> Option<Nanos> {
    wait_at(waits, waits.count() - waits.unfinished_count)
}

impl RunReport<'_> {
    /// `None` unless this is a headline measure without a value.
    pub(super) fn why_headline_is_missing(&self, name: &str) -> Option<String> {
        of_protocol(self.plan.protocol.0).find(|headline| headline.name == name && self.metric(name).is_none())?;
        let run = HeadlineRun::of(self.outcomes().of_metric(name))?;
        let value = run.value(name);
        if let Some(omission) = value.omissions().next().filter(|_| !value.reading.is_never()) {
            return Some(note_on(omission));
        }
        let has_updates = run.data.waits.as_ref().is_some_and(|waits| waits.propagation.count() > 0);
        let reason = match (value.reading, name) {
            (Reading::Never(Some(waited)), _) => {
                return Some(format!("{name} exceeds {}, and the run ended first", format_seconds(waited)));
            }
            (Reading::Never(None), _) => "most updates had not reached all replicas when the run ended",
            (_, COST_SYNCS) if !run.sees_forced_writes() => "a program's forced writes are not seen in real time",
            (_, COST_MESSAGES | COST_BYTES | COST_SYNCS) if run.data.operations.has_updates => "no update succeeded",
            (_, COST_MESSAGES | COST_BYTES | COST_SYNCS) => "no operation succeeded",
            (_, IDLE_MESSAGES | IDLE_BYTES) => "no node ran",
            (_, FAILOVER_TIME) => "no operation followed a fault",
            (_, FAILOVER_LEADER) => "no leader was lost after a fault",
            _ if run.data.outside_view.is_some() && run.probe_interval().is_none() => {
                "only probes show a program's state; set probe = true, or add converges to an operation"
            }
            (_, CATCHUP_TIME) if has_updates => "no fault was repaired",
            _ => "the replicas reported no acknowledged update",
        };
        Some(reason.to_string())
    }
}
