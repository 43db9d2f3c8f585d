//! Works out why the original run fails, and decides whether a candidate fails for the same reason.

use super::cures::Cure;
use super::expressions::scenario_with_expressions;
use super::failure::{Failure, Recurrence, Symptom, run};
use super::simplify::keep_only_property;
use super::{FindFirst, Request, remove_idle_clients};
use quorate_engine::fault::Fault;
use quorate_engine::time::Nanos;
use quorate_harness::options::Promise;
use quorate_run::run::{RunFailure, RunReport};
use quorate_run::schedule::{ScheduleScope, rebuild, with_margins, write_out};
use quorate_scenario::draw::{DrawnValue, kept_promises};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::{FaultAction, FaultEntry, Plan};
use quorate_scenario::text::{RIGHT_VARIANT, ending_fault, scenario_as_written};
use serde_json::Value;
use std::mem::discriminant;

/// What a candidate must have in common with the original run.
pub(super) struct Cause {
    pub(super) failure: Failure,
    /// The scenario as it was written, with the overrides.
    written: Value,
    /// The values that the seed has drawn.
    pub(super) drawn: Vec<DrawnValue>,
    /// For each promise of the protocol, whether the small run must keep it. Beyond it, the right protocol fails for a known reason.
    promises: Vec<bool>,
    pub(super) cures: Vec<Cure>,
    /// Whether the controls are guesses, because no override explains the failure.
    pub(super) is_guessed: bool,
    /// Whether too few other seeds fail to tell a guess that cures the failure from luck.
    pub(super) is_rare: bool,
    duration: Nanos,
    lasting_faults: usize,
    /// The worst status of a check.
    checks: VerdictStatus,
    has_converged: bool,
    has_operations: bool,
}

impl Cause {
    /// Examines the failing run. Also returns the scenario from which shrinking starts.
    pub(super) fn find(
        plan: &Plan,
        seed: u64,
        request: &Request<'_>,
        find_first: &FindFirst<'_>,
    ) -> Result<(Cause, Plan), RunFailure> {
        let drawn = plan.drawn_values.clone();
        let (mut failure, mut plan) = Failure::find(plan, seed, request.property)?;
        keep_only_property(&mut plan, &failure);
        // An event that comes too late for the run leaves its metric without a value. A longer run measures how late it is.
        if failure.symptom == Symptom::NoValue
            && let Ok(longer) = rebuild(&failure.lengthened(&plan))
            && let Ok(measured) = Failure::observe(&longer, seed, failure.property.clone(), true)
            && matches!(measured.symptom, Symptom::Beyond(_))
        {
            (failure, plan) = (measured, longer);
        }
        let report = run(&plan, seed)?;
        let starts = starting_points(&plan, seed, failure.depends_on_end)?;
        let written = request.source.as_ref().and_then(|source| scenario_as_written(source, request.overrides));
        let mut cause = Cause {
            promises: promises_about(&plan, seed, &failure.property),
            failure,
            written: written.unwrap_or_default(),
            drawn,
            cures: Vec::new(),
            is_rare: false,
            is_guessed: false,
            duration: plan.duration,
            lasting_faults: 0,
            checks: worst_check(&report),
            has_converged: report.whole().convergence.since.is_some(),
            has_operations: !report.outcome.operations.is_empty(),
        };
        let start = cause.choose_controls(starts, request, find_first)?;
        cause.lasting_faults = count_lasting_faults(&start.faults);
        Ok((cause, start))
    }

    pub(super) fn has_lasting_faults(&self) -> bool {
        self.lasting_faults > 0
    }

    /// The plan as the JSON scenario that will be written.
    pub(super) fn scenario(&self, plan: &Plan) -> Value {
        scenario_with_expressions(plan, &self.written)
    }

    /// Whether the plan may have the same cause, as far as can be told without running it.
    pub(super) fn admits(&self, plan: &Plan) -> bool {
        let Failure { depends_on_end, is_cut_off, symptom, .. } = self.failure;
        // A test that fails early needs the rest of the run once the program is mended.
        if plan.duration < self.duration && !plan.integration_tests().is_empty() {
            return false;
        }
        let keeps_duration = is_cut_off || symptom == Symptom::NoValue;
        // A fault that has lost its end blocks the system for good, which is another failure.
        let ends_alike =
            count_lasting_faults(&plan.faults) <= self.lasting_faults && (!keeps_duration || plan.duration == self.duration);
        let keeps_promises =
            || kept_promises(plan, plan.seed).iter().zip(&self.promises).all(|(is_kept, is_due)| *is_kept || !is_due);
        if self.promises.contains(&true) && !keeps_promises() {
            return false;
        }
        (!depends_on_end || ends_alike) && self.cures.iter().all(|cure| cure.control.fits(plan))
    }

    /// Whether the run fails for the same reason as the original run.
    pub(super) fn explains(&self, plan: &Plan, seed: u64) -> bool {
        let needs_verdict = self.failure.depends_on_end;
        match self.compare(plan, seed, needs_verdict) {
            VerdictStatus::Undecided => self.compare(&self.failure.lengthened(plan), seed, needs_verdict) == VerdictStatus::Held,
            status => status == VerdictStatus::Held,
        }
    }

    /// Returns `Held` if the run fails, and fares under each control as well as the original run does. A run that ends right
    /// after a violation may be too short for that, and is `Undecided`. Without `needs_verdict`, other checks may stay undecided.
    pub(super) fn compare(&self, plan: &Plan, seed: u64, needs_verdict: bool) -> VerdictStatus {
        let Ok(report) = run(plan, seed) else { return VerdictStatus::Failed };
        if self.failure.is_bound && !self.resembles_original(&report)
            || self.failure.recurrence_in(&report, self.failure.is_bound) != Recurrence::Fails
        {
            return VerdictStatus::Failed;
        }
        let (scenario, mut status) = (self.scenario(plan), VerdictStatus::Held);
        for cure in &self.cures {
            let Some(changed) = cure.control.apply(plan, &scenario) else { return VerdictStatus::Failed };
            let Ok(report) = run(&changed, seed) else { return VerdictStatus::Failed };
            let symptom = self.failure.symptom_in(&report);
            if symptom.is_failure() || report.verdict > cure.verdict.max(VerdictStatus::Undecided) {
                return VerdictStatus::Failed;
            }
            if needs_verdict && report.verdict > cure.verdict || symptom == Symptom::Undecided && cure.is_judged {
                if self.failure.depends_on_end {
                    return VerdictStatus::Failed;
                }
                status = VerdictStatus::Undecided;
            }
        }
        status
    }

    /// Whether a run that misses a bound is free of signs that shrinking itself made it fail.
    fn resembles_original(&self, report: &RunReport<'_>) -> bool {
        let is_similar = match (self.failure.symptom_in(report), self.failure.symptom) {
            // Without operations, any bound on their number fails. Only a known cause rules that out, so otherwise the value
            // must not get worse.
            (Symptom::Beyond(distance), Symptom::Beyond(original)) => !self.is_guessed || distance <= original,
            (Symptom::NoValue, _) => {
                report.whole().convergence.since.is_some() == self.has_converged
                    && report.outcome.operations.is_empty() != self.has_operations
            }
            _ => true,
        };
        // A count of zero in a run without operations measures nothing.
        let is_zero = report.expectations.iter().any(|verdict| verdict.value == Some(0.0));
        let is_idle = is_zero && self.has_operations && report.outcome.operations.is_empty();
        is_similar && !is_idle && worst_check(report) <= self.checks
    }
}

/// Scenarios that all have the same run as `plan`, from the most explicit to the least. Explicit faults and operations can be
/// removed one by one, but no longer follow settings such as the clients' rate.
fn starting_points(plan: &Plan, seed: u64, may_stay_random: bool) -> Result<Vec<Plan>, RunFailure> {
    let mut explicit = write_out(plan, seed, ScheduleScope::Plan)?;
    remove_idle_clients(&mut explicit);
    let with_clients = |base: &Plan| {
        let mut base = Plan { populations: plan.populations.clone(), ..base.clone() };
        base.settings.planned_fresh_keys.clone_from(&plan.settings.planned_fresh_keys);
        base.settings.request_traces.clone_from(&plan.settings.request_traces);
        with_margins(base, plan.window_margins())
    };
    let mut with_nemesis = Plan { faults: plan.faults.clone(), nemesis: plan.nemesis.clone(), ..explicit.clone() };
    with_nemesis.settings.nemesis.clone_from(&plan.settings.nemesis);
    let others = [with_clients(&explicit), with_nemesis.clone(), with_clients(&with_nemesis)];
    let mut starts = vec![rebuild(&explicit).unwrap_or(explicit)];
    for start in others.iter().filter(|_| may_stay_random).filter_map(|start| rebuild(start).ok()) {
        if !starts.contains(&start) {
            starts.push(start);
        }
    }
    Ok(starts)
}

/// For each promise, whether the run of the right protocol keeps it, and the failed property depends on it.
fn promises_about(plan: &Plan, seed: u64, property: &str) -> Vec<bool> {
    let claim = plan.expectations.iter().find(|expectation| expectation.name == property).map(|expectation| &expectation.claim);
    let subject = claim.and_then(|claim| claim.check().or(claim.metric().map(|metric| &*metric.name))).unwrap_or(property);
    let rules = plan.protocol.rules();
    let is_due = |(promise, is_kept): (&Promise, bool)| {
        is_kept && plan.variant == RIGHT_VARIANT && (promise.subjects.is_empty() || promise.subjects.contains(&subject))
    };
    rules.promises().iter().zip(kept_promises(plan, seed)).map(is_due).collect()
}

fn worst_check(report: &RunReport<'_>) -> VerdictStatus {
    report.checks.iter().map(VerdictStatus::of_finding).max().unwrap_or(VerdictStatus::Held)
}

/// Counts the faults that have no duration, and that no later entry ends.
pub(super) fn count_lasting_faults(faults: &[FaultEntry]) -> usize {
    let is_lasting = |entry: &&FaultEntry| {
        let FaultAction::Single(fault) = &entry.action else { return false };
        let Some(end) = ending_fault(fault).filter(|_| entry.duration.is_none()) else { return false };
        !faults.iter().filter(|later| later.at >= entry.at && later != entry).any(|later| match &later.action {
            FaultAction::HealAll => matches!(end, Fault::Heal(_)),
            FaultAction::MendAll => matches!(end, Fault::Mend(_)),
            FaultAction::Single(other) => {
                let shares_nodes = end.affected_nodes().zip(other.affected_nodes()).is_some_and(|(a, b)| a.without(b) != *a);
                discriminant(other) == discriminant(&end) && shares_nodes
            }
        })
    };
    faults.iter().filter(is_lasting).count()
}
