//! Shrinks a failing run to a small scenario in which the same property (a check or an expectation) fails.
//!
//! The run is first converted to a schedule ([`quorate_run::schedule`]), in which every fault and operation is a separate entry. Passes
//! then remove and simplify entries, keeping a change only if the property still fails for the same reason (`cause`). A small
//! change early in a run can alter everything after it, so each candidate is tried with several seeds, which still randomise
//! messages and timers. The passes repeat until they reach a fixed point or the budget of runs is spent.

mod cause;
pub mod concise;
mod condition;
mod control;
mod cures;
mod cut;
mod expressions;
mod failure;
mod guess;
mod messages;
mod nodes;
mod programs;
mod reduction;
mod requests;
mod robustness;
mod sample;
mod simplify;
mod trials;

use cause::Cause;
pub use condition::expectation_of_one_run;
use control::Control;
pub(crate) use failure::Failure;
pub use failure::Recurrence;
use quorate_engine::fault::Fault;
use quorate_engine::workload::LoadModel;
use quorate_run::run::{RunFailure, RunReport};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::{FaultAction, Plan};
use quorate_scenario::text::experiment::Design;
use quorate_scenario::text::{Override, Source};
pub use reduction::Reduction;
use sample::OriginalRun;
use std::sync::atomic::AtomicBool;
use trials::Shrinker;
pub use trials::{FindFirst, find_in_order};

/// The default limit on the number of runs that shrinking may use.
pub const RUNS_MAX: u64 = 20_000;

/// A limit that suits runs of real programs, which take tenths of a second each.
pub const HOSTED_RUNS_MAX: u64 = 1_000;

/// How many times to search random excerpts of the run for a smaller failure.
const SAMPLING_ROUNDS: u64 = 3;

/// How many seeds to try for a candidate that must miss a bound. More would find runs that miss it by bad luck.
const SEEDS_FOR_BOUND: u64 = 4;

/// What to shrink, and what is known about the cause of the failure.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Request<'a> {
    /// The check or expectation that must keep failing. Default: the one that failed first.
    pub property: Option<&'a str>,
    /// The budget of candidate runs, and also of the changes that are tried as controls. Default: [`RUNS_MAX`].
    pub runs_max: u64,
    /// Once this is true, shrinking ends as if the budget were spent.
    pub stop: Option<&'a AtomicBool>,
    /// The text from which the plan was parsed. Without it, the result has no expressions and the overrides are ignored.
    pub source: Option<Source<'a>>,
    /// The overrides with which the plan was parsed. If undoing some makes the run hold, the same is true of the result.
    pub overrides: &'a [Override],
    /// Further overrides with which the run holds, and with which the result must hold too.
    pub holds_with: &'a [Override],
    /// The plan with those overrides, if they choose another protocol or class.
    pub other_protocol: Option<&'a Plan>,
    /// For a real program: its option `folder` as the text of the result must have it, if that text is stored elsewhere.
    pub program_folder: Option<&'a str>,
}

impl Default for Request<'_> {
    fn default() -> Self {
        Request {
            property: None,
            runs_max: RUNS_MAX,
            source: None,
            overrides: &[],
            holds_with: &[],
            other_protocol: None,
            stop: None,
            program_folder: None,
        }
    }
}

impl Request<'_> {
    /// Combines `overrides` with `holds_with`, which takes precedence.
    pub fn overrides_that_hold(&self) -> Vec<Override> {
        let design = self.source.as_ref().and_then(|source| Design::of(source, self.overrides).ok()).unwrap_or_default();
        let is_kept = |set: &&Override| !self.holds_with.iter().any(|other| design.have_same_key(set, other));
        self.overrides.iter().filter(is_kept).chain(self.holds_with).cloned().collect()
    }
}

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
        concise::concise_toml(&self.plan)
    }
}

fn count_operations(plan: &Plan) -> usize {
    plan.workload.len() + count_listed(plan)
}

/// An entry of planned operations counts once.
fn count_entries(plan: &Plan) -> usize {
    plan.asks.len() + count_listed(plan)
}

fn count_listed(plan: &Plan) -> usize {
    let listed = plan.populations.iter().map(|entry| match &entry.population.load_model {
        LoadModel::Listed { operations } => operations.len(),
        _ => plan.rows_due(&entry.population),
    });
    listed.sum()
}

/// Returns the property that failed first: the earliest timed violation, or else the first failed check, or else the first failed
/// expectation. `converges` comes last among the checks, because its failure is often a consequence of another. The checks of
/// actions come after all these, because a story of the harm says more than one of a message that left too early.
pub fn first_failure(report: &RunReport<'_>) -> Option<String> {
    let protocol = report.plan.protocol.0;
    let is_action_check =
        |name: &str| protocol.action_checks.iter().any(|check| check.name == name) || protocol.is_cost_check(name);
    let mut violations = report.whole().violations.iter().map(|violation| violation.broken.property);
    let violation = violations.clone().find(|name| !is_action_check(name));
    let failed_checks = report.checks.violations();
    let check =
        failed_checks.map(|finding| finding.check).filter(|name| !is_action_check(name)).min_by_key(|name| *name == "converges");
    let mut expectations = report.plan.expectations.iter().zip(&report.expectations);
    let expectation = expectations.find(|(_, result)| result.standing == VerdictStatus::Failed);
    violation
        .or(check)
        .or(expectation.map(|(expectation, _)| &*expectation.name))
        .or_else(|| violations.next())
        .map(str::to_string)
}

/// Shrinks the run with this seed, within a budget of roughly `runs_max` runs. `property` names the check or expectation that
/// must keep failing, and defaults to the one that failed first.
///
/// # Errors
/// Fails if the run cannot finish, or if the property holds in it.
pub fn shrink(plan: &Plan, seed: u64, property: Option<&str>, runs_max: u64) -> Result<Shrunk, RunFailure> {
    let plan = &*plan.for_seed(seed);
    let request = &Request { property, runs_max, ..Request::default() };
    let (cause, start) = Cause::find(plan, seed, request, &find_in_order)?;
    Ok(search(plan, &start, &cause, request, &find_in_order, &|_| {}))
}

/// Shrinks a run, and reports what it found out. The cause of the failure may come from the scenario's overrides. `find_first` may
/// run candidates in parallel, which does not change the result, and `on_progress` gets each smaller run.
///
/// # Errors
/// Fails in the same cases as [`shrink`], and if the property does not hold with [`Request::holds_with`].
pub fn reduce(
    plan: &Plan,
    seed: u64,
    request: &Request<'_>,
    find_first: &FindFirst<'_>,
    on_progress: &dyn Fn(&Shrunk),
) -> Result<Reduction, RunFailure> {
    let plan = &*plan.for_seed(seed);
    let (cause, start) = Cause::find(plan, seed, request, find_first)?;
    let mut shrunk = search(plan, &start, &cause, request, find_first, on_progress);
    let note = robustness::choose_seeds(&mut shrunk.plan, &cause.failure, request.runs_max, find_first);
    let mut reduction = Reduction::new(shrunk, &cause, request.program_folder);
    reduction.notes.extend(note);
    Ok(reduction)
}

/// Runs the passes on `start`, which has the same run as `original`.
fn search(
    original: &Plan,
    start: &Plan,
    cause: &Cause,
    request: &Request<'_>,
    find_first: &FindFirst<'_>,
    on_progress: &dyn Fn(&Shrunk),
) -> Shrunk {
    let mut unrecorded = start.clone();
    // The recorded digest is that of the original run.
    unrecorded.schedule.digest = None;
    let mut shrinker = Shrinker::new(unrecorded, cause, request.runs_max, find_first, on_progress);
    shrinker.stop = request.stop;
    if start.protocol.is_slow {
        return shrinker.shrink_program();
    }
    shrinker.cut_to_violation();
    // Start with few seeds per candidate, because most entries are irrelevant and easy to remove.
    let mut seed_count = if cause.failure.is_bound { SEEDS_FOR_BOUND } else { 8 };
    shrinker.reduce(seed_count);
    // A violation needs a precise sequence of events, which these passes search for and write down. A bound fails because of a
    // setting, and scripted messages would no longer follow the settings of the network.
    if !cause.failure.is_bound {
        let original_run = OriginalRun { plan: start, listed_fault_count: original.faults.len(), scenario: original };
        // An excerpt moves all faults in time, and so loses those that a control needs.
        let needs_faults = cause.cures.iter().any(|cure| matches!(cure.control, Control::WithoutFault(_)));
        for round in (0..SAMPLING_ROUNDS).filter(|_| !needs_faults) {
            shrinker.sample_excerpts(&original_run, round);
            shrinker.reduce(32);
        }
        shrinker.reduce(128);
        seed_count = 32;
        shrinker.script_message_fates(seed_count);
    }
    while shrinker.simplify(seed_count) {
        shrinker.reduce(seed_count);
    }
    shrinker.finish()
}

impl Shrinker<'_> {
    /// Repeats the removal passes until none makes progress. Each candidate is tried with up to `seed_count` seeds.
    fn reduce(&mut self, seed_count: u64) {
        loop {
            let mut has_changed = self.cut_start(seed_count);
            has_changed |= self.remove_branches(seed_count);
            has_changed |= self.remove_faults(seed_count);
            has_changed |= self.remove_commands(seed_count);
            has_changed |= self.idealise_environment(seed_count);
            has_changed |= self.remove_operations(seed_count);
            has_changed |= self.thin_workload(seed_count);
            has_changed |= self.remove_nodes(seed_count);
            has_changed |= self.remove_fates(seed_count);
            has_changed |= self.cut_to_violation();
            if !has_changed || !self.has_budget() {
                return;
            }
        }
    }

    fn remove_branches(&mut self, seed_count: u64) -> bool {
        self.remove_items(seed_count, |plan| plan.branches().len(), |plan, range| drop(plan.settings.branches.drain(range)))
    }

    fn remove_faults(&mut self, seed_count: u64) -> bool {
        self.remove_items(seed_count, |plan| plan.faults.len(), |plan, range| drop(plan.faults.drain(range)))
    }

    fn remove_operations(&mut self, seed_count: u64) -> bool {
        self.remove_items(seed_count, count_entries, |plan, range| {
            let mut index = 0;
            let mut is_kept = || {
                index += 1;
                !range.contains(&(index - 1))
            };
            plan.asks.retain(|_| is_kept());
            for population_index in 0..plan.populations.len() {
                match &mut plan.populations[population_index].population.load_model {
                    LoadModel::Listed { operations } => operations.retain(|_| is_kept()),
                    _ => plan.retain_rows(population_index, &mut is_kept),
                }
            }
            remove_idle_clients(plan);
        })
    }

    /// Halves what cannot be removed one by one: repeated operations, and clients that generate their own.
    fn thin_workload(&mut self, seed_count: u64) -> bool {
        let mut has_changed = false;
        for index in 0..self.plan.asks.len() {
            // The checks of programs judge the last reads.
            has_changed |= self.plan.protocol.is_opaque
                && self.try_change(seed_count, |plan| {
                    let entry = &mut plan.asks[index];
                    entry.at += entry.every.take().unwrap_or(0) * u64::from(std::mem::replace(&mut entry.count, 1) - 1);
                });
            has_changed |= self.try_change(seed_count, |plan| plan.asks[index].count = plan.asks[index].count.div_ceil(2));
        }
        for index in (0..self.plan.populations.len()).rev() {
            let population = &self.plan.populations[index].population;
            if is_listed(&population.load_model) || self.plan.request_trace(population).is_some() {
                continue;
            }
            let is_closed = is_closed(&self.plan.populations[index].population.load_model);
            has_changed |= self.try_change(seed_count, |plan| drop(plan.populations.remove(index)))
                || self.try_change(seed_count, |plan| {
                    let population = &mut plan.populations[index].population;
                    population.clients = population.clients.div_ceil(2);
                })
                || self.try_change(seed_count, |plan| {
                    let population = &mut plan.populations[index].population;
                    population.operations = population.operations.map(|count| count.div_ceil(2));
                })
                || self.try_change(seed_count, |plan| {
                    let population = &mut plan.populations[index].population;
                    population.from.0 += cut::round_up(population.until.since(population.from) / 2);
                })
                // A closed loop that stops early leaves the system idle, which may look like a stall.
                || !is_closed && self.try_change(seed_count, |plan| {
                    let population = &mut plan.populations[index].population;
                    population.until.0 = population.from.0 + cut::round_up(population.until.since(population.from) / 2);
                });
        }
        has_changed
    }
}

fn is_listed(load_model: &LoadModel) -> bool {
    matches!(load_model, LoadModel::Listed { .. })
}

fn is_closed(load_model: &LoadModel) -> bool {
    matches!(load_model, LoadModel::Closed { .. })
}

fn count_closed_clients(plan: &Plan) -> usize {
    let populations = plan.populations.iter().map(|entry| &entry.population);
    populations.filter(|population| is_closed(&population.load_model)).map(|population| population.clients as usize).sum()
}

fn has_closed_loop(plan: &Plan) -> bool {
    count_closed_clients(plan) > 0
}

/// Removes the populations (groups of clients) that have no operations left.
fn remove_idle_clients(plan: &mut Plan) {
    let is_idle = |load_model: &LoadModel| matches!(load_model, LoadModel::Listed { operations } if operations.is_empty());
    let settings = plan.settings.clone();
    plan.populations.retain(|entry| {
        let has_no_rows = settings.request_trace(&entry.population).is_some_and(|trace| trace.row_count == 0);
        !is_idle(&entry.population.load_model) && !has_no_rows
    });
}

/// Whether the action degrades links or ends a degradation.
fn is_degradation(action: &FaultAction) -> bool {
    matches!(action, FaultAction::Single(Fault::Degrade(..)) | FaultAction::MendAll)
}
