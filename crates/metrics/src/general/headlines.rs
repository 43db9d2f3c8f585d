//! The headline measures, which `docs/headlines.md` defines.

use super::availability::possible_outage;
use crate::analysis::headlines::{HeadlineRun, NOTABLE_SHARE_DIVISOR, longest_finished, wait_at};
use crate::meaning::{Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric, Prominence};
use crate::statistic::Quantile;
use crate::value::Value;
use quorate_engine::convergence::arrivals::HeadlineWaits;
use quorate_engine::events::EventValues;
use quorate_engine::headlines::Amount;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_engine::workload::Access;
use quorate_harness::metric_info::MetricInfo;

pub const COST_MESSAGES: &str = "cost.messages";
pub const COST_BYTES: &str = "cost.bytes";
pub const COST_SYNCS: &str = "cost.syncs";
pub const IDLE_MESSAGES: &str = "idle.messages";
pub const IDLE_BYTES: &str = "idle.bytes";
pub const PROPAGATION_P50: &str = "propagation.p50";
pub const PROPAGATION_MAX: &str = "propagation.max";
pub const FAILOVER_TIME: &str = "failover.time";
pub const FAILOVER_LEADER: &str = "failover.leader";
pub const CATCHUP_TIME: &str = "catchup.time";

/// Less than one unfinished wait in so many is not worth a note. The end of a run under load always cuts off a few.
const UNFINISHED_SHARE_DIVISOR: u64 = 20;

const TRAFFIC: Meaning = Meaning::of(Kind::Traffic);
const IDLE: Meaning = Meaning::of(Kind::Idle).per_second();
const WAIT: Meaning = Meaning::of(Kind::Other).wait();

const fn headline(info: MetricInfo, meaning: Meaning, function: fn(&MeasuredRun<'_>, &Metric) -> Measurement) -> Metric {
    Metric::of_value(info, meaning, function).shown(Prominence::Headline)
}

pub const HEADLINES: &[Metric] = &[
    headline(MetricInfo::number(COST_MESSAGES, "Messages between replicas per successful update, with retries but without idle traffic; per read if there are only reads"), TRAFFIC, |run, _| cost(run, |amount| amount.messages)).with_idle_rate().labelled("messages per update, without idle traffic"),
    headline(MetricInfo::bytes(COST_BYTES, "Size of the messages of cost.messages"), TRAFFIC, |run, _| cost(run, |amount| amount.bytes)).with_idle_rate().labelled("bytes per update, without idle traffic"),
    headline(MetricInfo::number(COST_SYNCS, "Forced writes (fsync) per successful update; per read if there are only reads"), Meaning::of(Kind::Cost), syncs).with_idle_rate().labelled("forced writes per update"),
    headline(MetricInfo::number(IDLE_MESSAGES, "Messages that a node sends per second when there is nothing to do, such as heartbeats"), IDLE, |run, _| idle_rate(run, |amount| amount.messages)).with_idle_rate().labelled("idle messages per node"),
    headline(MetricInfo::bytes(IDLE_BYTES, "Size of the messages of idle.messages, per node and second"), IDLE, |run, _| idle_rate(run, |amount| amount.bytes)).with_idle_rate().labelled("idle traffic per node"),
    headline(MetricInfo::seconds(PROPAGATION_P50, "Median time from the request of an update until all live replicas have it"), WAIT, |run, _| of_waits(run, |waits| (&waits.propagation, waits.unseen.median), median_wait)).labelled("median time from request to all replicas"),
    headline(MetricInfo::seconds(PROPAGATION_MAX, "Longest time from the request of an update until all live replicas have it"), WAIT, |run, _| of_waits(run, |waits| (&waits.propagation, waits.unseen.longest), longest_propagation)).labelled("longest time from request to all replicas"),
    headline(MetricInfo::seconds(FAILOVER_TIME, "Longest time after the first fault in which updates went unserved"), WAIT, failover_time).labelled("time without service after a fault"),
    headline(MetricInfo::seconds(FAILOVER_LEADER, "Longest time after the first fault from the loss of a leader until there was one again"), WAIT, failover_leader).labelled("time without a leader after a fault"),
    headline(MetricInfo::seconds(CATCHUP_TIME, "Longest time from a repair until the connected replicas had the updates acknowledged before it"), WAIT, catch_up).labelled("time to catch up after a repair"),
];

fn cost(run: &MeasuredRun<'_>, part: fn(Amount) -> u64) -> Measurement {
    let Some(headlines) = run.headlines() else { return Measurement::default() };
    let (work, count) = headlines.work();
    if count == 0 {
        return Measurement::lacking(if headlines.data.operations.has_updates {
            "no update succeeded"
        } else {
            "no operation succeeded"
        });
    }
    Measurement::of(Some(part(work) as f64 / count as f64))
        .too_low_if(headlines.is_work_unfinished())
        .with(NoteKind::RarelyIdle.when(headlines.is_cost_vague(part)))
        .with(NoteKind::UnknownCauses.when(headlines.has_unknown_causes(part)))
}

fn syncs(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    match run.headlines() {
        Some(headlines) if !headlines.sees_forced_writes() => {
            Measurement::lacking("a program's forced writes are not seen in real time")
        }
        _ => cost(run, |amount| amount.syncs),
    }
}

fn idle_rate(run: &MeasuredRun<'_>, part: fn(Amount) -> u64) -> Measurement {
    let Some(headlines) = run.headlines().filter(|headlines| headlines.data.node_time > 0) else {
        return Measurement::lacking("no node ran");
    };
    let (rate, is_vague) = headlines.estimate_idle_rate(part);
    Measurement::of(Some(rate)).with(NoteKind::RarelyIdle.when(is_vague))
}

fn catch_up(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let time = of_waits(run, |waits| (&waits.catch_up, waits.unseen.catch_up), longest_wait);
    let waits = run.headlines().and_then(|headlines| headlines.data.waits.as_ref());
    match waits {
        Some(waits) if time.lack == Some(NO_UPDATE) && waits.propagation.count() > 0 => {
            Measurement::lacking("no fault was repaired")
        }
        _ => time,
    }
}

const NO_UPDATE: &str = "the replicas reported no acknowledged update";

/// `select` also says whether the run cannot tell the measure.
fn of_waits(
    run: &MeasuredRun<'_>,
    select: fn(&HeadlineWaits) -> (&EventValues, bool),
    statistic: fn(&MeasuredRun<'_>, &EventValues) -> Measurement,
) -> Measurement {
    let Some(headlines) = run.headlines() else { return Measurement::default() };
    let view = headlines.data.outside_view;
    let waits = match headlines.data.waits.as_ref().map(select) {
        None => return Measurement::default().with(Some(Note::of(NoteKind::TooManyOverwrites))),
        Some((_, true)) => return Measurement::default().with(Some(Note::of(NoteKind::UnseenUpdates))),
        Some((waits, _)) if waits.count() > 0 => waits,
        Some(_) if view.is_some() && headlines.probe_interval().is_none() => {
            return Measurement::lacking(
                "only probes show a program's state; set probe = true, or add converges to an operation",
            );
        }
        Some(_) => return Measurement::lacking(NO_UPDATE),
    };
    let (count, total) = (waits.unfinished_count, waits.count());
    let is_partial = count * UNFINISHED_SHARE_DIVISOR >= total;
    statistic(run, waits)
        .noting(|_| is_partial.then_some(Note::unfinished_waits(count, total, None)))
        .with(NoteKind::OverlappedUpdates.when(view.is_some_and(|view| view.omits_overlapped)))
        .noting(|time| upper_bound(time, headlines.probe_interval()))
}

/// The note of a time that was found by looks at this interval, unless that is short in comparison.
fn upper_bound(time: f64, interval: Option<Nanos>) -> Option<Note> {
    interval.filter(|interval| time > 0.0 && time < seconds(interval * NOTABLE_SHARE_DIVISOR)).map(Note::upper_bound)
}

fn oldest_unfinished(run: &MeasuredRun<'_>, waits: &EventValues) -> Option<Nanos> {
    waits.first_unfinished.map(|start| run.outcome.end().since(start))
}

fn unfinished_updates(run: &MeasuredRun<'_>, waited: Option<Nanos>) -> Measurement {
    let waited = waited.map(seconds);
    Value::unfinished(waited, run.facts.open_work(waited.unwrap_or(0.0))).into()
}

fn median_wait(run: &MeasuredRun<'_>, waits: &EventValues) -> Measurement {
    match wait_at(waits, Quantile::P50.rank(waits.count())) {
        None if waits.unfinished_count == 1 => unfinished_updates(run, oldest_unfinished(run, waits)),
        None => Measurement {
            lack: Some("most updates had not reached all replicas when the run ended"),
            ..unfinished_updates(run, None)
        },
        median => Measurement::of_time(median),
    }
}

fn longest_wait(run: &MeasuredRun<'_>, waits: &EventValues) -> Measurement {
    match oldest_unfinished(run, waits) {
        None => Measurement::of_time(wait_at(waits, waits.count())),
        waited => unfinished_updates(run, waited.max(longest_finished(waits))),
    }
}

/// If clients write until the end, the last updates are always on their way. That says nothing, unless one is overdue.
fn longest_propagation(run: &MeasuredRun<'_>, waits: &EventValues) -> Measurement {
    let longest = longest_finished(waits);
    if oldest_unfinished(run, waits) <= longest { Measurement::of_time(longest) } else { longest_wait(run, waits) }
}

fn failover_time(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    let Some(outage) = run.headlines().and_then(|headlines| headlines.data.outage) else {
        return Measurement::lacking("no operation followed a fault");
    };
    let (length, margin) = (seconds(outage.length), outage.length / 10);
    let is_inside =
        |at: &Time| at.since(outage.from) > margin && (outage.is_final || at.since(outage.from) < outage.length - margin);
    let time = match outage.is_final {
        true => Value::unfinished(Some(length), run.facts.open_work(length)).into(),
        false => Measurement::of(Some(length))
            .up_to_if_bounded(run, metric, || outage.is_coarse.then_some(seconds(outage.length_max)))
            .up_to_if_bounded(run, metric, || possible_outage(run, Some(Access::Write))),
    };
    time.with(NoteKind::ClientsPaused.when(outage.is_coarse))
        .with(NoteKind::DeclinedUpdates.when(run.outcome.observations.declined_updates.iter().any(is_inside)))
}

fn failover_leader(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let Some(HeadlineRun { data, end, .. }) = run.headlines() else { return Measurement::default() };
    let lengths = data.leader_losses.iter().map(|loss| loss.until.unwrap_or(end).since(loss.from));
    let Some(longest) = lengths.max().map(seconds) else {
        let is_led = |(_, since): (_, Time)| run.fault_times().first().is_none_or(|fault| since <= *fault);
        let has_kept_leader = run.outcome.first_leader.is_some_and(is_led) && run.outcome.leaderless.recovery.is_some();
        return if has_kept_leader { Value::ABSENT.into() } else { Measurement::lacking("no leader was lost after a fault") };
    };
    if data.leader_losses.iter().any(|loss| loss.until.is_none()) {
        return Value::unfinished(Some(longest), run.facts.open_wait(longest)).into();
    }
    Measurement::of(Some(longest)).noting(|time| upper_bound(time, data.outside_view.map(|view| view.leader_interval)))
}
