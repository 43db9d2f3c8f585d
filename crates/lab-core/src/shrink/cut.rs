//! Shrinking passes that trim the start and the end of a failing run. A change is kept only if the same property still fails.

use super::failure::{Recurrence, check_of, run};
use super::{Shrinker, is_listed, remove_idle_clients};
use quorate_engine::time::{MILLISECOND, Nanos, SECOND, Time};
use quorate_engine::trace::{TraceEventKind, TraceSelection};
use quorate_engine::workload::LoadModel;
use quorate_harness::run::CONVERGES;
use quorate_run::run::trace_seed;
use quorate_run::schedule::rebuild;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;

/// Time kept before the first remaining fault or operation, so that the protocol can elect a leader.
const WARM_UP: Nanos = SECOND;

impl Shrinker<'_> {
    /// Ends the run just after the violation. If the violation has no timestamp, tries 1/8, 2/8, ... of the duration instead.
    /// Returns whether the run got shorter.
    pub(super) fn cut_to_violation(&mut self) -> bool {
        let failure = &self.cause.failure;
        // Every protocol has undecided work if the run ends early enough.
        let expected = self.plan.expectations.iter().find(|expectation| expectation.name == failure.property);
        let mut metrics = expected.into_iter().flat_map(|expectation| expectation.claim.inputs());
        if metrics.any(|metric| self.plan.protocol.undecided_metric == Some(&metric.name)) {
            return false;
        }
        let Ok(report) = run(&self.plan, self.plan.seed) else { return false };
        let violations = &report.whole().violations;
        let violation = violations.iter().find(|violation| !failure.is_bound && violation.broken.property == failure.property);
        let violated_at = violation.map(|found| found.at);
        let duration = self.plan.duration;
        if let Some(at) = violated_at {
            // Round up to the next multiple of 10 ms.
            let end = (at.0 / (10 * MILLISECOND) + 1) * 10 * MILLISECOND;
            return end < duration && self.try_change(1, |plan| truncate_after(plan, end));
        }
        let ends = (1..8).map(|eighths| duration / 8 * eighths).map(|end| if failure.is_bound { round_up(end) } else { end });
        ends.filter(|end| *end < duration).any(|end| self.try_change(1, |plan| truncate_after(plan, end)))
    }

    /// Adds the time that the run needs after the violation, so that it holds under the controls and is not undecided.
    pub(super) fn lengthen_for_controls(&mut self) {
        let (cause, plan) = (self.cause, &self.plan);
        if cause.cures.is_empty() || cause.compare(plan, plan.seed, true) != VerdictStatus::Undecided {
            return;
        }
        let extra_times = [SECOND / 10, SECOND, 10 * SECOND].into_iter().filter(|time| *time < cause.failure.extra_time);
        let lengthen = |time: Nanos| rebuild(&Plan { duration: plan.duration.saturating_add(time), ..plan.clone() }).ok();
        let mut longer_plans = extra_times.chain([cause.failure.extra_time]).filter_map(lengthen);
        if let Some(longer) = longer_plans.find(|longer| cause.compare(longer, plan.seed, true) == VerdictStatus::Held) {
            self.plan = longer;
        }
    }

    /// Any replicas differ while their updates are in flight. Without a control, nothing else shows that they stay so.
    pub(super) fn lengthen_for_deliveries(&mut self) {
        let (failure, plan) = (&self.cause.failure, &self.plan);
        let is_divergence = check_of(plan, &failure.property) == CONVERGES.name && !failure.is_cut_off;
        if !is_divergence || !self.cause.cures.is_empty() || plan.protocol.is_opaque {
            return;
        }
        let Ok((_, trace)) = trace_seed(plan, plan.seed, TraceSelection::default()) else { return };
        let arrivals = trace.events.iter().filter_map(|event| match event.kind {
            TraceEventKind::Send { fate, .. } => fate.ok(),
            _ => None,
        });
        if let Some(last) = arrivals.max().filter(|last| last.0 >= plan.duration)
            && let Ok(longer) = rebuild(&Plan { duration: round_up(last.0 + 1), ..plan.clone() })
            && failure.recurrence(&longer, plan.seed) == Recurrence::Fails
        {
            self.plan = longer;
        }
    }

    /// Keeps only a suffix of the run, trying the shortest suffix first. Returns whether the run got shorter.
    pub(super) fn cut_start(&mut self, seed_count: u64) -> bool {
        let plan = &self.plan;
        let is_random = plan.nemesis.is_some() || !plan.populations.iter().all(|entry| is_listed(&entry.population.load_model));
        if is_random || plan.trace.is_some() || !plan.network.changes.is_empty() {
            return false;
        }
        let duration = plan.duration;
        // The suffix length starts at 250 ms and doubles.
        let suffix_lengths = (0..).map(|power| (SECOND / 4) << power).take_while(|length| length + WARM_UP < duration);
        suffix_lengths
            .collect::<Vec<_>>()
            .into_iter()
            .any(|length| self.try_change(seed_count, |plan| truncate_before(plan, duration - length)))
    }
}

/// Rounds up to two significant digits, and to whole milliseconds.
pub(super) fn round_up(nanos: Nanos) -> Nanos {
    let step = (10u64.pow(nanos.max(1).ilog10()) / 10).max(MILLISECOND);
    nanos.max(1).div_ceil(step) * step
}

/// Shortens the run to end at `end`, dropping all later faults, operations and network changes.
pub(super) fn truncate_after(plan: &mut Plan, end: Nanos) {
    plan.duration = end;
    plan.nemesis.iter_mut().for_each(|nemesis| nemesis.until = nemesis.until.min(Time(end)));
    plan.faults.retain(|entry| entry.earliest_start() < end);
    for entry in &mut plan.faults {
        // A fault that would end after the run needs no duration.
        entry.duration = entry.duration.filter(|duration| entry.earliest_start() + duration <= end);
    }
    plan.settings.branches.retain(|branch| branch.at.0 < end);
    plan.asks.retain(|entry| entry.at.0 < end);
    plan.network.changes.retain(|entry| entry.at.0 < end);
    for entry in &mut plan.populations {
        entry.population.until = entry.population.until.min(Time(end));
        if let LoadModel::Listed { operations } = &mut entry.population.load_model {
            operations.retain(|operation| operation.at.0 < end);
        }
    }
    (0..plan.populations.len()).for_each(|index| plan.retain_rows(index, || true));
    remove_idle_clients(plan);
}

/// Removes everything before `from`, and shifts the rest so that `from` falls at [`WARM_UP`].
pub(super) fn truncate_before(plan: &mut Plan, from: Nanos) {
    let Some(shift) = from.checked_sub(WARM_UP) else { return };
    plan.duration -= shift;
    plan.settings.branches.clear();
    plan.faults.retain_mut(|entry| {
        let end = entry.duration.map(|duration| entry.earliest_start() + duration);
        // A trigger that is armed during the run and fires once, as those of a nemesis do, has probably fired soon afterwards.
        let is_timed = entry.trigger.as_ref().is_none_or(|trigger| trigger.occurrence.is_some() && entry.at > Time::ZERO);
        if is_timed && end.unwrap_or(entry.at.0) <= from {
            return false;
        }
        entry.at = Time(entry.at.0.max(from) - shift);
        if entry.trigger.is_none() {
            entry.duration = end.map(|end| end.saturating_sub(shift + entry.at.0).max(1));
        }
        true
    });
    plan.asks.retain(|entry| entry.at.0 >= from);
    plan.asks.iter_mut().for_each(|entry| entry.at = Time(entry.at.0 - shift));
    for entry in &mut plan.populations {
        entry.population.until = Time(plan.duration);
        if let LoadModel::Listed { operations } = &mut entry.population.load_model {
            operations.retain(|operation| operation.at.0 >= from);
            operations.iter_mut().for_each(|operation| operation.at = Time(operation.at.0 - shift));
        }
    }
    remove_idle_clients(plan);
}
