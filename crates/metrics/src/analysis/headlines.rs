//! Tells the work of a run from its idle traffic, with what the engine has collected. `docs/headlines.md` has the definitions.

use quorate_engine::events::EventValues;
use quorate_engine::headlines::{Amount, Headlines, Unobserved};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, SECOND, Time};

/// A run that is idle for less than one part in so many may not show a single idle round.
const IDLE_SHARE_DIVISOR: u128 = 20;
/// Less than one part in so many is not worth a remark.
pub(crate) const NOTABLE_SHARE_DIVISOR: u64 = 10;

#[derive(Clone, Copy)]
pub struct HeadlineRun<'r> {
    pub data: &'r Headlines,
    pub end: Time,
    /// Whether the replicas sent messages, and none arrived.
    is_deaf: bool,
    has_fault: bool,
}

impl<'r> HeadlineRun<'r> {
    pub fn of(outcome: &'r Outcome) -> Option<HeadlineRun<'r>> {
        let data = outcome.headlines.as_deref()?;
        let messages = outcome.ledger.between_replicas();
        let is_deaf = messages.sent > 0 && messages.delivered == 0;
        let has_fault = outcome.faults().last_fault().is_some();
        Some(HeadlineRun { data, end: outcome.end(), is_deaf, has_fault })
    }

    pub fn sees_forced_writes(&self) -> bool {
        self.data.outside_view.is_none_or(|view| view.sees_forced_writes)
    }

    pub fn probe_interval(&self) -> Option<Nanos> {
        self.data.outside_view?.probe_interval
    }

    /// The work that the cost covers, and the number of operations among which it is shared.
    pub fn work(&self) -> (Amount, u64) {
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
    pub fn has_estimated_idle_rate(&self) -> bool {
        let Unobserved { always_idle, early, late, unrequested, .. } = self.data.traffic.unobserved;
        (always_idle + early + late + unrequested).messages > 0
    }

    /// Whether more rest would make the idle rate or the cost certain.
    pub fn lacks_rest(&self) -> bool {
        let parts: [fn(Amount) -> u64; 3] = [|amount| amount.messages, |amount| amount.bytes, |amount| amount.syncs];
        let costs = &parts[..if self.sees_forced_writes() { 3 } else { 2 }];
        self.data.node_time > 0 && parts[..2].iter().any(|part| self.estimate_idle_rate(*part).1)
            || self.work().1 > 0 && costs.iter().any(|part| self.is_cost_vague(*part))
    }

    /// Whether the run has ended before the work that the cost covers.
    pub(crate) fn is_work_unfinished(&self) -> bool {
        let since_last_request = self.end.since(self.data.operations.last_request.unwrap_or(Time::ZERO));
        self.data.is_busy_at_end && since_last_request >= self.data.busy_time / NOTABLE_SHARE_DIVISOR || self.has_not_begun()
    }

    /// Whether probes decide for a notable part of a program's traffic whether it is work.
    pub(crate) fn has_unknown_causes(&self, part: fn(Amount) -> u64) -> bool {
        let traffic = &self.data.traffic;
        let timed = part(traffic.unrequested + traffic.idle - traffic.heartbeats);
        self.data.outside_view.is_some() && traffic.idle.messages > 0 && timed * NOTABLE_SHARE_DIVISOR > part(self.work().0)
    }

    /// Whether the run has too little rest to tell this part of its work from idle traffic.
    pub(crate) fn is_cost_vague(&self, part: fn(Amount) -> u64) -> bool {
        let (work, traffic) = (self.work().0, &self.data.traffic);
        let is_notable = |amount: u64| amount * NOTABLE_SHARE_DIVISOR > part(work);
        let at_rest = &self.with_most_rest().traffic;
        let may_be_work = is_notable(part(traffic.unobserved.late)) && self.estimate_idle_rate(part).1;
        let may_be_retries = traffic.may_be_stuck && is_notable(part(traffic.unrequested));
        let may_be_idle = may_be_retries || is_notable(part(at_rest.possible_rounds_as_work));
        let is_left_to_timers =
            part(traffic.unrequested) > 0 && !is_notable(part(work).saturating_sub(part(traffic.unrequested)));
        let has_gone_on = is_notable(part(at_rest.updates).saturating_sub(part(traffic.updates)));
        let may_go_on = traffic.has_unseen_timer && is_left_to_timers && (at_rest.has_unseen_timer || has_gone_on);
        may_be_work || may_be_idle || may_go_on
    }

    pub(crate) fn cost_of_read(&self, part: fn(Amount) -> u64) -> Option<f64> {
        let count = self.data.operations.successful_reads;
        (count > 0).then(|| part(self.data.traffic.reads) as f64 / count as f64)
    }

    /// The idle traffic, and the work that no successful operation shares.
    pub(crate) fn outside_costs(&self) -> Amount {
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
    pub(crate) fn other_traffic(&self, part: fn(Amount) -> u64) -> f64 {
        let (rate, _) = self.estimate_idle_rate(part);
        let steady = libm::round(rate * self.data.node_time as f64 / SECOND as f64);
        (part(self.outside_costs()) as f64 - steady).max(0.0)
    }

    /// The idle rate of the kinds that the rest does not show, and whether it is vague. Heartbeats go on during work. Other periodic
    /// traffic turns into work then, and so counts against the idle time alone.
    pub(crate) fn estimate_idle_rate(&self, part: fn(Amount) -> u64) -> (f64, bool) {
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
}

/// `node_time` is in ns. Nothing is sent in no time.
fn per_second(amount: u64, node_time: u128) -> f64 {
    amount as f64 * SECOND as f64 / node_time.max(1) as f64
}

pub(crate) fn wait_at(waits: &EventValues, rank: u64) -> Option<Nanos> {
    waits.at_rank(rank).map(|nanos| nanos as Nanos)
}

pub fn longest_finished(waits: &EventValues) -> Option<Nanos> {
    wait_at(waits, waits.count() - waits.unfinished_count)
}
