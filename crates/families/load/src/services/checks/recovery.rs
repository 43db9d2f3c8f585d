//! Judges from the clients' results whether the system recovered after its last *trigger*: a fault, a drain, a group of replicas
//! that is slow or failing for a while, or clients that stop before others.
//!
//! The operations before the first trigger set a target for the share of successes. After the last trigger, the shortfall from that
//! target grows for as long as the system is unwell, and shrinks afterwards. Its peak is the moment of recovery. Unlike the last
//! failure, that moment does not move if a healthy system fails now and then.
//!
//! A late recovery is a violation only if chance cannot explain it: the highest share of successes that the operations after the
//! trigger allow must lie below `recovery-share` times the lowest that those before it allow. This assumes that
//! operations succeed independently of each other.

use super::RECOVERS;
use crate::services::Replica;
use crate::services::metrics::RECOVERY_TIME;
use quorate::judge::FALSE_ALARM_RATE;
use quorate::prelude::*;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{format_duration, seconds};

/// Fewer operations after a failure do not show that the system has recovered.
const CONFIRMATIONS_MIN: usize = 20;
/// A shortfall of fewer successes may be chance.
const SHORTFALL_MIN: f64 = 10.0;
/// The target lies this many standard errors below the share before the trigger, which is only a sample.
const STANDARD_ERRORS: f64 = 3.0;

/// When an operation started, and whether it succeeded.
type Sample = (Time, bool);

pub(super) fn report_recovery(run: &RunView<'_, Replica>, report: &mut Report) {
    let finding = match Recovery::measure(run, &report.outcome) {
        Ok(recovery) => {
            let is_known = recovery.is_confirmed && (recovery.is_significant || recovery.unwell_for <= run.options.recovery_time);
            report.metrics.extend(is_known.then_some((RECOVERY_TIME.name, seconds(recovery.unwell_for))));
            recovery.judge(run, &report.outcome).with_cases(recovery.sample_count)
        }
        Err(reason) => Finding::nothing_seen(reason),
    };
    report.judge(RECOVERS, finding);
}

struct Recovery {
    trigger_end: Time,
    /// From the end of the trigger to the peak of the shortfall.
    unwell_for: Nanos,
    shortfall: f64,
    share_before: f64,
    share_while_unwell: f64,
    is_confirmed: bool,
    /// Whether chance cannot explain the failures up to the peak.
    is_significant: bool,
    sample_count: usize,
}

impl Recovery {
    fn measure(run: &RunView<'_, Replica>, outcome: &Outcome) -> Result<Recovery, &'static str> {
        let changes = trigger_times(run, outcome);
        let (&start, &end) = changes.first().zip(changes.last()).ok_or("the run has no fault and no burst of load")?;
        let (before, after) = (samples(outcome, Time::ZERO, start), samples(outcome, end, outcome.ended));
        if after.is_empty() {
            return Err("no operation follows the last fault or burst of load; let the clients run longer");
        }
        let share_before =
            success_share(&before).ok_or("no operation precedes the first fault or burst of load; start it later")?;
        let error = (share_before * (1.0 - share_before) / before.len() as f64).sqrt();
        let target = run.options.recovery_share * (share_before - STANDARD_ERRORS * error);
        if target <= 0.0 {
            return Err("too few operations succeeded before the first fault or burst of load");
        }
        let (unwell_count, shortfall) = peak_shortfall(&after, target);
        let (unwell, well) = after.split_at(unwell_count);
        Ok(Recovery {
            trigger_end: end,
            unwell_for: unwell.last().map_or(0, |(at, _)| at.since(end)),
            shortfall,
            share_before,
            share_while_unwell: success_share(unwell).unwrap_or(1.0),
            is_confirmed: well.len() >= CONFIRMATIONS_MIN || success_share(&after) == Some(1.0),
            is_significant: is_significant(&before, unwell, after.len(), run.options.recovery_share),
            sample_count: after.len(),
        })
    }

    fn judge(&self, run: &RunView<'_, Replica>, outcome: &Outcome) -> Finding {
        let is_late = self.unwell_for > run.options.recovery_time;
        if !is_late && self.is_confirmed {
            return Finding::default();
        }
        // A trigger without an end sets no deadline, so even a scenario that expects the check cannot fail it.
        let faults = outcome.faults();
        let outage = || faults.obstacle_among(&[Impairment::Crashed, Impairment::Absent, Impairment::Byzantine]);
        if let Some(obstacle) = faults.obstacle().or_else(outage) {
            return Finding::not_judged(obstacle.to_string());
        }
        if run.options.groups().any(|group| group.at > 0 && group.applies_at(outcome.ended.0)) {
            return Finding::not_judged("a group of replicas is slow or failing until the end");
        }
        if let Some(node) = run.monitor.draining.first() {
            return Finding::not_judged(format!("{node} has drained and does not restart"));
        }
        if !is_late || self.shortfall < SHORTFALL_MIN {
            return Finding::not_judged("too few operations follow recovery-time; let the clients run longer");
        }
        if !self.is_significant {
            return Finding::not_judged(
                "chance may explain the failures; let more operations precede the first fault or burst of load",
            );
        }
        Finding::stalled(format!(
            "the trigger ended at {}, but {:.0} % of the operations of the next {:.1}s succeeded, against {:.0} % before; {}",
            self.trigger_end,
            100.0 * self.share_while_unwell,
            seconds(self.unwell_for),
            100.0 * self.share_before,
            match self.is_confirmed {
                true => format!("recovery-time is {}", format_duration(run.options.recovery_time)),
                false => "the system had not recovered when the clients stopped".to_string(),
            }
        ))
        .at(self.trigger_end)
    }
}

/// Applies Chernoff's bound to both samples, each with half of the false alarms. `unwell` is one of `prefix_count` that could have
/// been chosen.
fn is_significant(before: &[Sample], unwell: &[Sample], prefix_count: usize, recovery_share: f64) -> bool {
    let (Some(share_before), Some(share_after)) = (success_share(before), success_share(unwell)) else { return false };
    let term = |seen: f64, expected: f64| if seen > 0.0 { seen * libm::log(seen / expected) } else { 0.0 };
    let divergence = |seen: f64, expected: f64| term(seen, expected) + term(1.0 - seen, 1.0 - expected);
    let (mut lowest, mut plausible) = (0.0, share_before);
    for _ in 0..40 {
        let middle = f64::midpoint(lowest, plausible);
        let is_refuted = before.len() as f64 * divergence(share_before, middle) > libm::log(2.0 / FALSE_ALARM_RATE);
        (lowest, plausible) = if is_refuted { (middle, plausible) } else { (lowest, middle) };
    }
    let required = recovery_share * lowest;
    let threshold = libm::log(2.0 * prefix_count as f64 / FALSE_ALARM_RATE);
    share_after < required && unwell.len() as f64 * divergence(share_after, required) > threshold
}

/// The number of samples up to the peak, and the number of successes that they lack.
fn peak_shortfall(samples: &[Sample], target: f64) -> (usize, f64) {
    let (mut shortfall, mut peak) = (0.0, (0, 0.0));
    for (index, (_, is_success)) in samples.iter().enumerate() {
        shortfall += target - f64::from(*is_success);
        if shortfall > peak.1 {
            peak = (index + 1, shortfall);
        }
    }
    peak
}

fn success_share(samples: &[Sample]) -> Option<f64> {
    quorate::measurements::mean(samples.iter().map(|(_, is_success)| f64::from(*is_success)))
}

/// The operations of a period, in order. Omits those that were still in progress at its end, unless they had already taken longer
/// than any other.
fn samples(outcome: &Outcome, start: Time, end: Time) -> Vec<Sample> {
    let started = outcome.operations.iter().filter_map(|operation| {
        let at = operation.invoked().filter(|at| (start..=end).contains(at))?;
        let latency = operation.completed().filter(|completed| *completed <= end).map(|completed| completed.since(at));
        Some((at, latency, operation.status == OperationStatus::Ok))
    });
    let latency_max = started.clone().filter_map(|(_, latency, _)| latency).max().unwrap_or(0);
    let decided = started.filter(|(at, latency, _)| latency.is_some() || end.since(*at) > latency_max);
    let mut samples: Vec<Sample> = decided.map(|(at, _, is_success)| (at, is_success)).collect();
    samples.compact_sort_by_key(|(at, _)| *at);
    samples
}

/// The times at which a trigger began or ended. A change at time 0 is part of the set-up.
fn trigger_times(run: &RunView<'_, Replica>, outcome: &Outcome) -> ChunkSet<Time> {
    let faults = outcome.faults().changes().iter().map(|(at, _)| *at);
    let groups = run.options.groups().flat_map(|group| [Time(group.at), Time(group.until)]);
    let drains = (0..run.job.setup.nodes).map(NodeId).filter_map(|node| run.options.service_of(node).drain_time(node)).map(Time);
    let populations = &run.job.setup.populations;
    let clients_end = populations.iter().map(|clients| clients.until.min(outcome.ended)).max();
    let bursts = populations.iter().filter(|clients| Some(clients.until) < clients_end);
    let clients_start = populations.iter().map(|clients| clients.from).min();
    let bursts = bursts.flat_map(|clients| [clients.from, clients.until]).filter(|at| Some(*at) > clients_start);
    faults.chain(groups).chain(drains).chain(bursts).filter(|at| Time::ZERO < *at && *at <= outcome.ended).collect()
}
