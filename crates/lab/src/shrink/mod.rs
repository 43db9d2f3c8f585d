//! Shrinks a failing run to a small scenario in which the same property (a check or an expectation) fails.
//!
//! The run is first converted to a schedule ([`crate::schedule`]), in which every fault and operation is a separate entry. Passes
//! then remove and simplify entries, keeping a change only if the property still fails. A small change early in a run can
//! alter everything after it, so each candidate is tried with several seeds, which still randomise messages and timers. The
//! passes repeat until they reach a fixed point or the budget of runs is spent.

mod concise;
mod cut;
mod messages;
mod nodes;
mod sample;
mod simplify;
mod trials;

use crate::expect::VerdictStatus;
use crate::plan::{FaultAction, Plan};
use crate::run::{ReportDetail, RunFailure, RunReport, Verify, run_seed_with_detail};
use crate::schedule::{ScheduleScope, write_out};
use quorate_check::Verdict;
use quorate_engine::fault::Fault;
use quorate_engine::workload::LoadModel;
use sample::OriginalRun;
use trials::Shrinker;
pub(crate) use trials::fails_in;
pub use trials::{FindFirst, find_in_order};

/// The default limit on the number of runs that shrinking may use.
pub const RUNS_MAX: u64 = 20_000;

/// How many times to search random excerpts of the run for a smaller failure.
const SAMPLING_ROUNDS: u64 = 3;

/// A small scenario in which a property fails.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The scenario, which fails with the seed that it specifies.
    pub plan: Plan,
    /// The check or expectation that fails.
    pub property: String,
    /// The number of runs that shrinking took.
    pub runs: u64,
}

impl Shrunk {
    /// Counts the `[[faults]]` entries plus the messages with a scripted fate (delay, loss, duplication or corruption).
    pub fn faults(&self) -> usize {
        self.plan.faults.len() + self.messages()
    }

    /// Counts the messages with a scripted fate.
    pub fn messages(&self) -> usize {
        messages::count_fates(&self.plan)
    }

    pub fn operations(&self) -> usize {
        count_operations(&self.plan)
    }

    /// Formats the scenario as TOML, omitting keys that have their default value.
    pub fn scenario(&self) -> String {
        concise::to_toml(&self.plan)
    }
}

fn count_operations(plan: &Plan) -> usize {
    let listed = plan.populations.iter().map(|entry| match &entry.population.load_model {
        LoadModel::Listed { operations } => operations.len(),
        _ => 0,
    });
    plan.workload.len() + listed.sum::<usize>()
}

/// Returns the property that failed first: the earliest timed violation, or else the first failed check, or else the first failed
/// expectation. `converges` comes last among the checks, because its failure is often a consequence of another.
pub fn first_failure(report: &RunReport<'_>) -> Option<String> {
    let violation = report.outcome.violations.first().map(|violation| violation.broken.property.to_string());
    let failed_checks = report.checks.iter().filter(|check| matches!(check.verdict, Verdict::Violation(_)));
    let check = failed_checks.map(|check| check.name).min_by_key(|name| *name == "converges").map(str::to_string);
    let mut expectations = report.plan.expectations.iter().zip(&report.expectations);
    let expectation = expectations.find(|(_, result)| result.standing == VerdictStatus::Failed);
    violation.or(check).or_else(|| Some(expectation?.0.name.clone()))
}

/// Whether the check or expectation named `property` fails in the run.
fn property_fails(report: &RunReport<'_>, property: &str) -> bool {
    let is_violated = |verdict: &Verdict| matches!(verdict, Verdict::Violation(_));
    let mut expectations = report.plan.expectations.iter().zip(&report.expectations);
    report.checks.iter().any(|check| check.name == property && is_violated(&check.verdict))
        || expectations.any(|(expectation, result)| expectation.name == property && result.standing == VerdictStatus::Failed)
}

/// Runs the seed and confirms that `property` fails. Without a `property`, returns the one that failed first.
pub(crate) fn failing_property(plan: &Plan, seed: u64, property: Option<&str>) -> Result<String, RunFailure> {
    let report = run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::Metrics)?;
    let found = match property {
        Some(property) => Some(property.to_string()).filter(|property| property_fails(&report, property)),
        None => first_failure(&report),
    };
    found.ok_or_else(|| match property {
        Some(property) => RunFailure::new(
            "--property",
            format!("\"{property}\" does not fail in this run; omit --property or choose another seed"),
        ),
        None => RunFailure::new("--seed", "no check and no expectation fails in this run; choose a failing seed"),
    })
}

/// Shrinks the run with this seed, within a budget of roughly `runs_max` runs. `property` names the check or expectation that
/// must keep failing, and defaults to the one that failed first.
///
/// # Errors
/// Fails if the run cannot finish, or if the property holds in it.
pub fn shrink(plan: &Plan, seed: u64, property: Option<&str>, runs_max: u64) -> Result<Shrunk, RunFailure> {
    shrink_with(plan, seed, property, runs_max, &find_in_order)
}

/// Like [`shrink`], but evaluates candidates through `find_first`, which may run them in parallel. The result is the same.
///
/// # Errors
/// Fails in the same cases as [`shrink`].
pub fn shrink_with(
    plan: &Plan,
    seed: u64,
    property: Option<&str>,
    runs_max: u64,
    find_first: &FindFirst<'_>,
) -> Result<Shrunk, RunFailure> {
    let property = failing_property(plan, seed, property)?;
    let mut explicit_plan = write_out(plan, seed, ScheduleScope::Plan)?;
    simplify::keep_only_property(&mut explicit_plan, &property);
    remove_idle_clients(&mut explicit_plan);
    let mut shrinker = Shrinker::new(explicit_plan.clone(), property, runs_max, find_first);
    shrinker.cut_to_violation();
    // Start with few seeds per candidate, because most entries are irrelevant and easy to remove.
    shrinker.reduce(8);
    let original_run = OriginalRun { plan: &explicit_plan, listed_fault_count: plan.faults.len(), options: &plan.drawn };
    for round in 0..SAMPLING_ROUNDS {
        shrinker.sample_excerpts(&original_run, round);
        shrinker.reduce(32);
    }
    shrinker.reduce(128);
    shrinker.script_message_fates(32);
    while shrinker.simplify(32) {
        shrinker.reduce(32);
    }
    Ok(shrinker.finish())
}

impl Shrinker<'_> {
    /// Repeats the removal passes until none makes progress. Each candidate is tried with up to `seed_count` seeds.
    fn reduce(&mut self, seed_count: u64) {
        loop {
            let mut has_changed = self.cut_start(seed_count);
            has_changed |= self.remove_faults(seed_count);
            has_changed |= self.idealise_environment(seed_count);
            has_changed |= self.remove_operations(seed_count);
            has_changed |= self.remove_nodes(seed_count);
            has_changed |= self.remove_fates(seed_count);
            has_changed |= self.cut_to_violation();
            if !has_changed || !self.has_budget() {
                return;
            }
        }
    }

    fn remove_faults(&mut self, seed_count: u64) -> bool {
        self.remove_items(seed_count, |plan| plan.faults.len(), |plan, range| drop(plan.faults.drain(range)))
    }

    fn remove_operations(&mut self, seed_count: u64) -> bool {
        self.remove_items(seed_count, count_operations, |plan, range| {
            let mut index = 0;
            let mut is_kept = || {
                index += 1;
                !range.contains(&(index - 1))
            };
            plan.asks.retain(|_| is_kept());
            for entry in &mut plan.populations {
                if let LoadModel::Listed { operations } = &mut entry.population.load_model {
                    operations.retain(|_| is_kept());
                }
            }
            remove_idle_clients(plan);
        })
    }
}

/// Removes the populations (groups of clients) that have no operations left.
fn remove_idle_clients(plan: &mut Plan) {
    let is_idle = |load_model: &LoadModel| matches!(load_model, LoadModel::Listed { operations } if operations.is_empty());
    plan.populations.retain(|entry| !is_idle(&entry.population.load_model));
}

/// Whether the action degrades links or ends a degradation.
fn is_degradation(action: &FaultAction) -> bool {
    matches!(action, FaultAction::Single(Fault::Degrade(..)) | FaultAction::MendAll)
}
