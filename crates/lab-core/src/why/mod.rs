//! Determines which faults cause a failure. Removes each fault in turn and reruns the scenario, both with the failing seed and
//! with other seeds. [`Inevitability`] determines when the failure became certain.

pub mod bill;
mod when;
mod when_report;

pub use when::Inevitability;

use crate::shrink::{Failure, Recurrence};
use quorate_engine::collections::CompactSort;
use quorate_engine::time::{Nanos, Time};
use quorate_run::report::fault_text::describe_fault;
use quorate_run::run::RunFailure;
use quorate_run::schedule::{ScheduleScope, rebuild, write_out};
use quorate_scenario::plan::{FaultEntry, Plan};
use serde_json::{Value, json};

/// A leave-one-out experiment: one scenario with all faults and one without each fault, each run with every seed.
#[derive(Clone, Debug)]
pub struct LeaveOneOut {
    failure: Failure,
    seed: u64,
    /// Number of seeds to run in addition to the failing seed.
    other_seed_count: u64,
    /// The scenario with every fault of the failing run listed explicitly.
    all_faults: Plan,
    /// Each fault, paired with the scenario that omits it. The scenario is `None` if another fault depends on the omitted fault.
    reduced_plans: Vec<(FaultEntry, Option<Plan>)>,
}

/// How often the property fails with a set of faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Failures {
    /// Whether the property fails with the original seed.
    pub in_seed: bool,
    /// Number of other seeds with which the property fails.
    pub in_others: u64,
}

/// A fault, and the failures that remain without it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Influence {
    pub at: Time,
    pub duration: Option<Nanos>,
    pub fault: String,
    /// The failures when this fault is omitted, or `None` if the fault cannot be removed on its own.
    pub failures_without: Option<Failures>,
}

/// The influence of each fault on a failure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Influences {
    pub property: String,
    pub seed: u64,
    /// Number of seeds that ran in addition to `seed`.
    pub seeds: u64,
    pub failures: Failures,
    /// One entry per fault, sorted by time.
    pub faults: Vec<Influence>,
}

impl LeaveOneOut {
    /// Prepares the experiment for a failing seed. `property` names the failing check or expectation and defaults to the first
    /// failure. The `other_seed_count` additional seeds vary only what is still random: messages, timers and disks.
    ///
    /// # Errors
    /// Fails if the run cannot finish, or if the property holds in it.
    pub fn new(plan: &Plan, seed: u64, property: Option<&str>, other_seed_count: u64) -> Result<LeaveOneOut, RunFailure> {
        let (failure, plan) = Failure::find(plan, seed, property)?;
        let mut all_faults = write_out(&plan, seed, ScheduleScope::Plan)?;
        all_faults.faults.compact_sort_by_key(|entry| entry.at);
        let omit_fault = |index: usize| {
            let mut reduced_plan = all_faults.clone();
            let removed = reduced_plan.faults.remove(index);
            (removed, rebuild(&reduced_plan).ok())
        };
        let reduced_plans = (0..all_faults.faults.len()).map(omit_fault).collect();
        Ok(LeaveOneOut { failure, seed, other_seed_count, all_faults, reduced_plans })
    }

    /// Tries fewer other seeds if runs are long. Without faults they have nothing to compare, and so get a small budget.
    pub fn within_budget(self) -> LeaveOneOut {
        let (events_max, seeds_min) = if self.reduced_plans.is_empty() { (50_000, 0) } else { (50_000_000, 2) };
        let events_per_seed = self.failure.event_count.max(1) * (self.reduced_plans.len() as u64 + 1);
        let affordable = (events_max / events_per_seed).max(seeds_min);
        LeaveOneOut { other_seed_count: self.other_seed_count.min(affordable), ..self }
    }

    /// Returns the total number of runs in the experiment.
    pub fn len(&self) -> u64 {
        (self.reduced_plans.len() as u64 + 1) * (self.other_seed_count + 1)
    }

    /// Always false, because the run with all faults always exists.
    pub fn is_empty(&self) -> bool {
        false
    }

    /// Executes the run at `index`, which must be below [`LeaveOneOut::len`], and returns whether the property fails in the same
    /// way. Runs are ordered by scenario, starting with all faults, and then by seed, starting with the failing seed.
    pub fn fails(&self, index: u64) -> bool {
        self.recurrence(index) == Recurrence::Fails
    }

    /// Like [`LeaveOneOut::fails`], but tells a run that holds from one that cannot decide the property.
    pub fn recurrence(&self, index: u64) -> Recurrence {
        // The failing seed runs again only as the control for the runs without a fault.
        if index == 0 && self.reduced_plans.is_empty() {
            return Recurrence::Fails;
        }
        let (scenario_index, seed_index) = (index / (self.other_seed_count + 1), index % (self.other_seed_count + 1));
        let plan = match scenario_index.checked_sub(1) {
            None => Some(&self.all_faults),
            Some(fault_index) => self.reduced_plans[fault_index as usize].1.as_ref(),
        };
        let seed = if seed_index == 0 { self.seed } else { self.seed.wrapping_add(seed_index) };
        plan.map_or(Recurrence::Error, |plan| self.failure.recurrence(plan, seed))
    }

    /// Summarises the experiment. `results` must hold the result of [`LeaveOneOut::fails`] for every index, in order.
    pub fn finish(self, results: &[bool]) -> Influences {
        let mut failures_by_scenario = results.chunks(self.other_seed_count as usize + 1).map(|results| Failures {
            in_seed: results[0],
            in_others: results[1..].iter().filter(|fails| **fails).count() as u64,
        });
        let failures = failures_by_scenario.next().expect("the results start with the scenario that has all faults");
        let facts = self.all_faults.protocol.facts;
        let faults = self.reduced_plans.into_iter().zip(failures_by_scenario).map(|((entry, plan), failures)| Influence {
            at: entry.at,
            duration: entry.duration,
            fault: describe_fault(&entry, facts),
            failures_without: plan.map(|_| failures),
        });
        Influences {
            property: self.failure.property,
            seed: self.seed,
            seeds: self.other_seed_count,
            failures,
            faults: faults.collect(),
        }
    }
}

impl Influences {
    pub fn to_json(&self) -> Value {
        let failures = |failures: &Failures| json!({ "in_seed": failures.in_seed, "in_others": failures.in_others });
        let fault = |influence: &Influence| {
            json!({
                "at_ns": influence.at.0,
                "duration_ns": influence.duration,
                "fault": influence.fault,
                "without": influence.failures_without.as_ref().map(failures),
            })
        };
        json!({
            "property": self.property,
            "seed": self.seed,
            "other_seeds": self.seeds,
            "with_all": failures(&self.failures),
            "faults": self.faults.iter().map(fault).collect::<Vec<_>>(),
        })
    }
}
