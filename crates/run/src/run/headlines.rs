//! Computes the headline measures of a run from what the engine has collected. `docs/headlines.md` has the definitions.

use super::RunReport;
use crate::expect::RunResults;
use crate::metrics::headlines::*;
use crate::numbers::format_seconds;
use crate::reading::{Limit, Qualifier, Reading};
use crate::statistics::Quantile;
use quorate_engine::internal::{Amount, EventValues, HasAdditions, Headlines, Outage};
use quorate_engine::ledger::Ledger;
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_engine::time::{Nanos, SECOND, Time, seconds};

/// A run that is idle for less than one part in so many may not show a single idle round.
const IDLE_SHARE_DIVISOR: u128 = 20;
/// Less than one part in so many is not worth a remark: of work that the end cuts off, and of a pause.
const NOTABLE_SHARE_DIVISOR: u64 = 10;
/// Likewise for unfinished waits. The end of a run under load always cuts off a few.
const UNFINISHED_SHARE_DIVISOR: u64 = 20;

/// The value of a measure in one run, and what it does not show.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub(crate) struct HeadlineValue {
    pub(crate) number: Option<f64>,
    pub(crate) qualifier: Option<Qualifier>,
}

impl HeadlineValue {
    fn of_time(nanos: Option<Nanos>) -> HeadlineValue {
        HeadlineValue { number: nanos.map(seconds), qualifier: None }
    }

    /// Marks a time that was found by looks at this interval.
    fn seen_every(self, interval: Option<Nanos>) -> HeadlineValue {
        let bound = interval.filter(|_| self.number > Some(0.0)).map(|interval| Qualifier::UpperBound(seconds(interval)));
        HeadlineValue { qualifier: self.qualifier.or(bound), ..self }
    }

    fn never(waited: Option<Nanos>) -> HeadlineValue {
        HeadlineValue { number: None, qualifier: Some(Qualifier::Reading(Reading::Never(waited.map(seconds)))) }
    }
}

#[derive(Clone, Copy)]
pub(crate) struct HeadlineRun<'r> {
    pub(crate) data: &'r Headlines,
    pub(crate) end: Time,
    has_updates: bool,
    is_replicated: bool,
    /// A longer run would have no further event.
    has_ended_quiet: bool,
    ledger: &'r Ledger,
}

impl<'r> HeadlineRun<'r> {
    pub(crate) fn of(outcome: &'r Outcome) -> Option<HeadlineRun<'r>> {
        let data = outcome.additions().headlines.as_deref()?;
        let is_probed = data.outside_view.map(|view| view.probe_interval.is_some());
        Some(HeadlineRun {
            data,
            end: outcome.end(),
            has_updates: is_probed.unwrap_or(!outcome.convergence.updates.is_empty()),
            is_replicated: is_probed.unwrap_or(outcome.convergence.replicated),
            has_ended_quiet: outcome.stopped == StopReason::Quiet,
            ledger: &outcome.ledger,
        })
    }

    pub(crate) fn value(&self, name: &str) -> HeadlineValue {
        match name {
            COST_MESSAGES => self.cost(|amount| amount.messages),
            COST_BYTES => self.cost(|amount| amount.bytes),
            COST_SYNCS if !self.sees_forced_writes() => HeadlineValue::default(),
            COST_SYNCS => self.cost(|amount| amount.syncs),
            IDLE_MESSAGES => self.idle_rate(|amount| amount.messages),
            IDLE_BYTES => self.idle_rate(|amount| amount.bytes),
            PROPAGATION_P50 => self.of_waits(self.data.propagation.as_ref(), Self::median_wait),
            PROPAGATION_MAX => self.of_waits(self.data.propagation.as_ref(), Self::longest_propagation),
            CATCHUP_TIME => self.of_waits(self.data.catch_up.as_ref(), Self::longest_wait),
            FAILOVER_TIME => self.failover_time(),
            FAILOVER_LEADER => self.failover_leader().seen_every(self.data.outside_view.map(|view| view.leader_interval)),
            _ => unreachable!("{name} is no headline measure"),
        }
    }

    fn sees_forced_writes(&self) -> bool {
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

    fn cost(&self, part: fn(Amount) -> u64) -> HeadlineValue {
        let (work, count) = self.work();
        if count == 0 {
            return HeadlineValue::default();
        }
        let since_last_request = self.end.since(self.data.operations.last_request.unwrap_or(Time::ZERO));
        let is_unfinished = self.data.is_busy_at_end && since_last_request >= self.data.busy_time / NOTABLE_SHARE_DIVISOR;
        let omits_cut_off = (part(self.data.traffic.cut_off) > 0).then_some(Qualifier::Limited(Limit::OmitsCutOff));
        // Only what replicas report shows that an update is still outstanding after its answer.
        let timed = part(self.data.traffic.idle) - part(self.data.traffic.heartbeats);
        let may_omit_later_work = !self.is_replicated && timed * NOTABLE_SHARE_DIVISOR > part(work);
        let later_work = may_omit_later_work.then_some(Qualifier::Limited(Limit::LaterWork));
        let is_estimate = self.data.outside_view.is_some()
            && (part(self.data.traffic.unrequested) + timed) * NOTABLE_SHARE_DIVISOR > part(work);
        let estimate = is_estimate.then_some(Qualifier::Limited(Limit::UnknownCauses));
        let possible_retries = part(self.data.traffic.possible_retries).min(timed);
        let may_omit_retries = possible_retries * NOTABLE_SHARE_DIVISOR > part(work) && self.ledger.between_replicas().lost() > 0;
        let retries = may_omit_retries.then_some(Qualifier::Limited(Limit::IdleRetries));
        let unfinished = if self.has_ended_quiet { Qualifier::Limited(Limit::AbandonedWork) } else { Qualifier::LowerBound };
        let qualifier = is_unfinished.then_some(unfinished).or(omits_cut_off).or(later_work).or(estimate).or(retries);
        HeadlineValue { number: Some(part(work) as f64 / count as f64), qualifier }
    }

    /// An amount for each connected node and second of the whole run.
    pub(crate) fn rate(&self, amount: u64) -> f64 {
        amount as f64 * SECOND as f64 / self.data.node_time as f64
    }

    /// Heartbeats go on during work. Other idle traffic turns into work then, and so counts against the idle time alone.
    fn idle_rate(&self, part: fn(Amount) -> u64) -> HeadlineValue {
        let Headlines { traffic, node_time, idle_node_time, silent_node_time, .. } = self.data;
        if *node_time == 0 {
            return HeadlineValue::default();
        }
        let (heartbeats, unrequested) = (part(traffic.heartbeats), part(traffic.unrequested));
        let others = part(traffic.idle) - heartbeats;
        // What happens only once, like the first election, must not be spread over a short idle time.
        let others_max = self.rate(others + unrequested);
        if *idle_node_time * IDLE_SHARE_DIVISOR < *node_time {
            let is_vague = unrequested * NOTABLE_SHARE_DIVISOR > heartbeats + others;
            let qualifier = is_vague.then_some(Qualifier::Limited(Limit::RarelyIdle));
            return HeadlineValue { number: Some(self.rate(heartbeats) + others_max), qualifier };
        }
        let while_idle = others as f64 * SECOND as f64 / *idle_node_time as f64;
        let omits_cut_off = part(traffic.cut_off) * NOTABLE_SHARE_DIVISOR > part(traffic.idle);
        let estimate = (self.probe_interval().is_some() && others > 0).then_some(Limit::UnknownCauses);
        let is_diluted = heartbeats + others > 0 && silent_node_time * u128::from(NOTABLE_SHARE_DIVISOR) > *idle_node_time;
        let silent_start = is_diluted.then_some(Limit::SilentStart);
        let qualifier = omits_cut_off.then_some(Limit::OmitsCutOff).or(estimate).or(silent_start).map(Qualifier::Limited);
        HeadlineValue { number: Some(self.rate(heartbeats) + while_idle.min(others_max)), qualifier }
    }

    fn of_waits(&self, waits: Option<&EventValues>, statistic: fn(&Self, &EventValues) -> HeadlineValue) -> HeadlineValue {
        let Some(waits) = waits else {
            let limit = if self.data.has_unseen_updates { Limit::UnseenUpdates } else { Limit::TooManyOverwrites };
            return HeadlineValue { number: None, qualifier: Some(Qualifier::Limited(limit)) };
        };
        if !self.has_updates || waits.count() == 0 {
            return HeadlineValue::default();
        }
        let (value, count, total) = (statistic(self, waits), waits.unfinished_count, waits.count());
        let unfinished =
            (count * UNFINISHED_SHARE_DIVISOR >= total).then_some(Qualifier::UnfinishedWaits { count, total, oldest: None });
        let omits_overlapped = self.data.outside_view.is_some_and(|view| view.omits_overlapped);
        let overlapped = omits_overlapped.then_some(Qualifier::Limited(Limit::OverlappedUpdates));
        HeadlineValue { qualifier: value.qualifier.or(unfinished).or(overlapped), ..value }.seen_every(self.probe_interval())
    }

    fn oldest_unfinished(&self, waits: &EventValues) -> Option<Nanos> {
        waits.first_unfinished.map(|start| self.end.since(start))
    }

    fn median_wait(&self, waits: &EventValues) -> HeadlineValue {
        match wait_at(waits, Quantile::P50.rank(waits.count())) {
            None => HeadlineValue::never(self.oldest_unfinished(waits).filter(|_| waits.unfinished_count == 1)),
            median => HeadlineValue::of_time(median),
        }
    }

    fn longest_wait(&self, waits: &EventValues) -> HeadlineValue {
        match self.oldest_unfinished(waits) {
            None => HeadlineValue::of_time(wait_at(waits, waits.count())),
            waited => HeadlineValue::never(waited.max(longest_finished(waits))),
        }
    }

    /// If clients write until the end, the last updates are always on their way. That says nothing, unless one is overdue.
    fn longest_propagation(&self, waits: &EventValues) -> HeadlineValue {
        let longest = longest_finished(waits);
        if self.oldest_unfinished(waits) <= longest { HeadlineValue::of_time(longest) } else { self.longest_wait(waits) }
    }

    /// The outage that decides `failover.time`.
    pub(crate) fn worst_outage(&self) -> Option<&'r Outage> {
        self.data.outages.iter().rev().max_by_key(|outage| (outage.served.is_none(), length_of(outage)))
    }

    fn failover_time(&self) -> HeadlineValue {
        let Some(worst) = self.worst_outage() else { return HeadlineValue::default() };
        let longest = self.data.outages.iter().map(length_of).max();
        if worst.served.is_none() {
            return HeadlineValue::never(longest);
        }
        let bound = self.longest_possible_outage();
        let has_paused = bound - length_of(worst) > bound / NOTABLE_SHARE_DIVISOR;
        let is_partly_served = self.data.outages.iter().any(|outage| outage.is_partly_served);
        let is_misdirected = |outage: &Outage| outage.has_misdirected_requests && length_of(outage) + outage.pause == bound;
        let limit = if has_paused && self.data.outages.iter().any(is_misdirected) {
            Some(Limit::Misdirected)
        } else if is_partly_served {
            Some(Limit::PartlyServed)
        } else {
            has_paused.then_some(Limit::ClientsPaused)
        };
        HeadlineValue { qualifier: limit.map(Qualifier::Limited), ..HeadlineValue::of_time(longest) }
    }

    /// The longest time from a fault to the success that followed, with the pauses of clients.
    pub(crate) fn longest_possible_outage(&self) -> Nanos {
        self.data.outages.iter().map(|outage| length_of(outage) + outage.pause).max().unwrap_or(0)
    }

    fn failover_leader(&self) -> HeadlineValue {
        let losses = &self.data.leader_losses;
        let longest = losses.iter().map(|loss| loss.until.unwrap_or(self.end).since(loss.from)).max();
        if losses.iter().any(|loss| loss.until.is_none()) {
            HeadlineValue::never(longest)
        } else {
            HeadlineValue::of_time(longest)
        }
    }
}

fn wait_at(waits: &EventValues, rank: u64) -> Option<Nanos> {
    waits.at_rank(rank).map(|nanos| nanos as Nanos)
}

pub(crate) fn longest_finished(waits: &EventValues) -> Option<Nanos> {
    wait_at(waits, waits.count() - waits.unfinished_count)
}

/// The time for which operations waited or failed.
fn length_of(outage: &Outage) -> Nanos {
    outage.served.unwrap_or(outage.failed_until).since(outage.fault) - outage.pause
}

impl RunReport<'_> {
    /// `None` unless this is a headline measure without a value.
    pub(super) fn why_headline_is_missing(&self, name: &str) -> Option<String> {
        of_protocol(self.plan.protocol.0).find(|headline| headline.name == name && self.metric(name).is_none())?;
        let run = HeadlineRun::of(&self.outcome)?;
        let reason = match (run.value(name).qualifier, name) {
            (Some(Qualifier::Reading(Reading::Never(Some(waited)))), _) => {
                return Some(format!("{name} exceeds {}, and the run ended first", format_seconds(waited)));
            }
            (Some(Qualifier::Reading(_)), _) => "most updates had not reached all replicas when the run ended",
            (Some(Qualifier::Limited(limit)), _) => return Some(format!("this is a run {}", limit.remark())),
            (_, COST_SYNCS) if !run.sees_forced_writes() => "a program's forced writes are seen only with machines = true",
            (_, COST_MESSAGES | COST_BYTES | COST_SYNCS) if run.data.operations.has_updates => "no update succeeded",
            (_, COST_MESSAGES | COST_BYTES | COST_SYNCS) => "no operation succeeded",
            (_, IDLE_MESSAGES | IDLE_BYTES) => "no node ran",
            (_, FAILOVER_TIME) => "no operation at a connected node followed a fault",
            (_, FAILOVER_LEADER) => "no fault removed a leader",
            _ if run.data.outside_view.is_some() && !run.has_updates => {
                "only probes show a program's state; set probe = true, or add converges to an operation"
            }
            (_, CATCHUP_TIME) if run.has_updates => "no fault was repaired",
            _ => "the replicas reported no acknowledged update",
        };
        Some(reason.to_string())
    }
}
