//! Works out why the original run fails, and decides whether a candidate fails for the same reason.

use super::control::Control;
use super::expressions::scenario_with_expressions;
use super::failure::{Failure, Recurrence, Symptom, run};
use super::simplify::keep_only_property;
use super::{Request, remove_idle_clients};
use crate::expect::VerdictStatus;
use crate::plan::{FaultAction, FaultEntry, Plan};
use crate::run::{RunFailure, RunReport, status_of_check};
use crate::schedule::{ScheduleScope, rebuild, write_out};
use crate::text::{RIGHT_VARIANT, ending_fault, scenario_as_written};
use quorate_engine::fault::Fault;
use quorate_engine::time::Nanos;
use serde_json::Value;
use std::mem::discriminant;

/// What a candidate must have in common with the original run.
pub(super) struct Cause {
    pub(super) failure: Failure,
    /// The scenario as it was written, with the overrides.
    written: Value,
    /// Each control, with the overall verdict of the original run under it.
    pub(super) controls: Vec<(Control, VerdictStatus)>,
    /// Whether the controls are guesses, because no override explains the failure.
    pub(super) is_guessed: bool,
    duration: Nanos,
    lasting_faults: usize,
    /// The worst status of a check.
    checks: VerdictStatus,
    has_converged: bool,
    has_operations: bool,
}

impl Cause {
    /// Examines the failing run. Also returns the scenario from which shrinking starts.
    pub(super) fn find(plan: &Plan, seed: u64, request: &Request<'_>) -> Result<(Cause, Plan), RunFailure> {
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
        let mut starts = starting_points(&plan, seed, failure.depends_on_end)?;
        let written = request.source.as_ref().and_then(|source| scenario_as_written(source, request.overrides));
        let mut cause = Cause {
            failure,
            written: written.unwrap_or_default(),
            controls: Vec::new(),
            is_guessed: false,
            duration: plan.duration,
            lasting_faults: 0,
            checks: worst_check(&report),
            has_converged: report.outcome.convergence.since.is_some(),
            has_operations: !report.outcome.operations.is_empty(),
        };
        let start = starts.swap_remove(cause.choose_controls(&starts, request)?);
        cause.lasting_faults = count_lasting_faults(&start.faults);
        Ok((cause, start))
    }

    /// Finds the controls, and returns the index of the starting point to which they apply.
    fn choose_controls(&mut self, starts: &[Plan], request: &Request<'_>) -> Result<usize, RunFailure> {
        let is_planted = starts[0].variant != RIGHT_VARIANT;
        if is_planted && !self.failure.is_bound && request.holds_with.is_empty() {
            // A planted mistake explains a violation that the correct protocol does not have, however early the run ends.
            let depends_on_end = std::mem::replace(&mut self.failure.depends_on_end, false);
            self.controls = self.holding(&starts[0], &[vec![Control::right_variant()]]);
            if !self.controls.is_empty() {
                return Ok(0);
            }
            self.failure.depends_on_end = depends_on_end;
        }
        let mut known = self.known_controls(request);
        known.extend((is_planted && request.holds_with.is_empty()).then(|| vec![Control::right_variant()]));
        // A later starting point is larger, so it is chosen only if more controls hold for it.
        let mut best = 0;
        for (index, start) in starts.iter().enumerate() {
            if self.controls.len() == known.len() || index > 0 && !self.failure.is_bound && !self.controls.is_empty() {
                break;
            }
            let controls = self.holding(start, &known);
            if controls.len() > self.controls.len() {
                (best, self.controls) = (index, controls);
            }
        }
        if self.controls.is_empty() && !request.holds_with.is_empty() {
            let message = format!("\"{}\" does not hold with the values of --holds-with either", self.failure.property);
            return Err(RunFailure::new("--holds-with", message));
        }
        self.is_guessed = self.controls.is_empty() && self.failure.is_bound;
        if self.is_guessed {
            let guessed = starts.iter().map(|start| self.holding(start, &Control::guesses(start)));
            (best, self.controls) = guessed.enumerate().find(|(_, controls)| !controls.is_empty()).unwrap_or_default();
        }
        Ok(best)
    }

    /// The control that the user named, or else those that undo the overrides.
    fn known_controls(&self, request: &Request<'_>) -> Vec<Vec<Control>> {
        let Some(source) = &request.source else { return Vec::new() };
        let mut controls = if request.holds_with.is_empty() {
            Control::undoing(request.overrides, &scenario_as_written(source, &[]).unwrap_or_default())
        } else {
            let scenario = scenario_as_written(source, &request.overrides_that_hold()).unwrap_or_default();
            vec![Control::restoring(request.holds_with, &scenario)]
        };
        // A few scripted messages explain a violation better than a lossy network does.
        if !self.failure.depends_on_end && request.holds_with.is_empty() {
            controls.retain(|control| !control.changes_only_network());
        }
        controls.into_iter().map(|control| vec![control]).collect()
    }

    /// Returns the first control of each list under which the run holds.
    fn holding(&self, plan: &Plan, alternatives: &[Vec<Control>]) -> Vec<(Control, VerdictStatus)> {
        let scenario = self.scenario(plan);
        let holds = |control: &Control| {
            let changed = control.apply(plan, &scenario)?;
            let report = run(&changed, plan.seed).ok().filter(|report| self.is_cured(report))?;
            Some((control.clone().with_defaults(&changed), report.verdict))
        };
        let mut controls: Vec<(Control, VerdictStatus)> = Vec::new();
        for found in alternatives.iter().filter_map(|controls| controls.iter().find_map(holds)) {
            if !controls.contains(&found) {
                controls.push(found);
            }
        }
        controls
    }

    fn is_cured(&self, report: &RunReport<'_>) -> bool {
        match self.failure.symptom_in(report) {
            Symptom::Holds => true,
            // A run that ends right after a violation may be too short to confirm the check.
            Symptom::Undecided => !self.failure.depends_on_end,
            _ => false,
        }
    }

    /// The plan as the JSON scenario that will be written.
    pub(super) fn scenario(&self, plan: &Plan) -> Value {
        scenario_with_expressions(plan, &self.written)
    }

    /// Whether the plan may have the same cause, as far as can be told without running it.
    pub(super) fn admits(&self, plan: &Plan) -> bool {
        let Failure { depends_on_end, is_cut_off, symptom, .. } = self.failure;
        let keeps_duration = is_cut_off || symptom == Symptom::NoValue;
        // A fault that has lost its end blocks the system for good, which is another failure.
        !depends_on_end
            || count_lasting_faults(&plan.faults) <= self.lasting_faults && (!keeps_duration || plan.duration == self.duration)
    }

    /// Whether the run fails for the same reason as the original run.
    pub(super) fn explains(&self, plan: &Plan, seed: u64) -> bool {
        let Ok(report) = run(plan, seed) else { return false };
        if self.failure.is_bound && !self.resembles_original(&report)
            || self.failure.recurrence_in(&report, self.failure.is_bound) != Recurrence::Fails
        {
            return false;
        }
        let scenario = self.scenario(plan);
        self.controls.iter().all(|(control, verdict)| {
            let is_as_good = |report: &RunReport<'_>| !self.failure.depends_on_end || report.verdict <= *verdict;
            let holds = |changed: Plan| run(&changed, seed).is_ok_and(|report| self.is_cured(&report) && is_as_good(&report));
            control.apply(plan, &scenario).is_some_and(holds)
        })
    }

    /// Whether a run that misses a bound is free of signs that shrinking itself made it fail.
    fn resembles_original(&self, report: &RunReport<'_>) -> bool {
        let is_similar = match (self.failure.symptom_in(report), self.failure.symptom) {
            // Without operations, any bound on their number fails. Only a known cause rules that out, so otherwise the value
            // must not get worse.
            (Symptom::Beyond(distance), Symptom::Beyond(original)) => !self.is_guessed || distance <= original,
            (Symptom::NoValue, _) => {
                report.outcome.convergence.since.is_some() == self.has_converged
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
    let with_clients = |base: &Plan| Plan { populations: plan.populations.clone(), ..base.clone() };
    let mut settings = explicit.links.settings().clone();
    settings.nemesis.clone_from(&plan.links.settings().nemesis);
    let links = explicit.links.clone().with_settings(settings);
    let with_nemesis = Plan { faults: plan.faults.clone(), nemesis: plan.nemesis.clone(), links, ..explicit.clone() };
    let others = [with_clients(&explicit), with_nemesis.clone(), with_clients(&with_nemesis)];
    let mut starts = vec![rebuild(&explicit).unwrap_or(explicit)];
    for start in others.iter().filter(|_| may_stay_random).filter_map(|start| rebuild(start).ok()) {
        if !starts.contains(&start) {
            starts.push(start);
        }
    }
    Ok(starts)
}

fn worst_check(report: &RunReport<'_>) -> VerdictStatus {
    report.checks.iter().map(|check| status_of_check(&check.verdict)).max().unwrap_or(VerdictStatus::Held)
}

/// Counts the faults that have no duration, and that no later entry ends.
fn count_lasting_faults(faults: &[FaultEntry]) -> usize {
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
