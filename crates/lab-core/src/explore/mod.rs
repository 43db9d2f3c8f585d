//! Searches a scenario exhaustively. The engine tries every order of events and runs the monitors. For all other checks, and to
//! confirm a violation, it hands a path to the judge of this module, which writes the path as a schedule and runs it.

mod blocking;
mod judge;
pub mod moment;
pub mod outcomes;
mod plans;
mod report;
mod unjudged;
mod watcher;

use crate::outcomes::OutcomeQuestion;
use crate::outcomes::moments::MomentQuestion;
pub use blocking::Blocking;
use judge::Judge;
use outcomes::FoundValue;
use plans::Operations;
use quorate_engine::collections::{ChunkSet, CompactSort};
use quorate_engine::exploration::{Coverage, Exploration, Hints, SearchStop, SupervisorRef};
use quorate_engine::explore::PathStep;
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::moment_watcher::watch_moments;
use quorate_engine::{NodeSet, Time, Violation};
use quorate_run::run::{RunFailure, Verify, check_with_protocol, judge_seed};
use quorate_scenario::expect::{Expectation, VerdictStatus};
use quorate_scenario::launch::run_protocol;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::explore::exploration_of;
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use watcher::Watcher;

#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ExploreRequest {
    /// Decides random options, the errors of clocks, and the operations that clients generate.
    pub seed: u64,
    /// Whether to skip deliveries that change nothing.
    pub skips_idle_deliveries: bool,
    pub hints: Hints,
}

impl ExploreRequest {
    /// A search with all reductions.
    pub fn new(seed: u64) -> ExploreRequest {
        ExploreRequest { seed, skips_idle_deliveries: true, hints: Hints::Trust }
    }
}

/// Is shown the progress of a search, and returns whether to go on.
pub type Proceed = Box<dyn Fn(&Coverage) -> bool + Send + Sync + RefUnwindSafe>;

/// The result of a search.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Explored {
    pub coverage: Coverage,
    pub counterexample: Option<Counterexample>,
    /// Without a counterexample: the first violation that no run confirmed, and the path to it.
    pub unconfirmed: Option<(Violation, Vec<PathStep>)>,
    /// The scenario as it was searched.
    plan: Plan,
    exploration: Exploration,
    operations: Operations,
    /// All expectations of the scenario, including those that the search has removed.
    expectations: Vec<Expectation>,
    /// The checks that held in the run of some path.
    judged_checks: ChunkSet<&'static str>,
    /// The checks that were not judged in some run with a lasting crash.
    excused_checks: ChunkSet<&'static str>,
    /// The checks that held in a complete search, but that a plain run violates, with the evidence.
    missed: Vec<(&'static str, String)>,
    /// Why the run of some path had no verdict.
    doubt: Option<String>,
    /// What the protocol says that the search does not cover.
    left_out: ChunkSet<String>,
    outcomes: Vec<FoundValue>,
    /// Whether the protocol retried an operation in a run that gave an outcome.
    has_retried: bool,
    /// Why the values of some visited states may be missing.
    outcomes_gap: Option<String>,
}

/// A schedule that has been run, and that violates a check or leaves the live nodes blocked.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Counterexample {
    pub plan: Plan,
    pub property: &'static str,
    pub evidence: String,
    /// The length of the path.
    pub steps: usize,
    /// Whether the violation shows only in the run that continues the path.
    pub needs_continuation: bool,
    /// Set if the violation is that the live nodes cannot decide.
    pub blocking: Option<Blocking>,
}

/// The number of states after which a search of the scenario gives up.
pub fn state_limit(plan: &Plan) -> u64 {
    exploration_of(&plan.settings).bounds.states
}

/// Searches a scenario within the bounds of its `[explore]` section.
///
/// # Errors
/// Fails if the protocol rejects the scenario, cannot be searched, or panics.
pub fn explore(plan: &Plan, request: &ExploreRequest, proceed: Proceed) -> Result<Explored, RunFailure> {
    Search::new(plan, request, proceed)?.run()
}

/// A search that one thread runs, while another may stop waiting for it.
pub struct Search {
    original: Plan,
    searched: Plan,
    exploration: Exploration,
    operations: Operations,
    judge: Arc<Judge>,
    watcher: Option<Arc<Watcher>>,
}

impl Search {
    /// # Errors
    /// Fails if the scenario cannot be searched.
    pub fn new(plan: &Plan, request: &ExploreRequest, proceed: Proceed) -> Result<Search, RunFailure> {
        let plan = &*plan.for_seed(request.seed);
        let mut exploration = exploration_of(&plan.settings);
        if !exploration.allows_restarts && !exploration.judges_final_states {
            let message = "a search without restarts finds blocked nodes in final states; remove final-states = false";
            return Err(RunFailure::new("explore.final-states", message));
        }
        let operations = Operations::of(plan, request.seed);
        (exploration.skips_idle_deliveries, exploration.hints) = (request.skips_idle_deliveries, request.hints);
        exploration.operations = operations.count_within(exploration.operations);
        let searched = plans::for_search(plan, request.seed, &exploration)?;
        let judge = Arc::new(Judge::new(searched.clone(), exploration.allows_restarts, proceed));
        Ok(Search { original: plan.clone(), searched, exploration, operations, judge, watcher: None })
    }

    /// Makes the search collect the values of `question`.
    ///
    /// # Errors
    /// Fails if the search would judge no final states.
    pub fn collect_outcomes(&mut self, question: &OutcomeQuestion) -> Result<(), RunFailure> {
        if !self.exploration.judges_final_states {
            return Err(RunFailure::new(
                "explore.final-states",
                "outcomes are read in final states; remove final-states = false",
            ));
        }
        self.exploration.fixation = question.fixation();
        Arc::get_mut(&mut self.judge).expect("the search has not begun").ask(question);
        Ok(())
    }

    /// Makes the search collect the values of `question` in all its states.
    pub fn collect_moments(&mut self, question: &MomentQuestion) {
        let watcher = Arc::new(Watcher::new(self.searched.clone(), self.judge.continuation, question.clone()));
        // The runs that continue final states take most of a search's time, and lie beyond its bounds.
        self.exploration.judges_final_states = false;
        watch_moments(&mut self.exploration, watcher.clone());
        self.watcher = Some(watcher);
    }

    /// Adds the state of a violation, which a search does not visit, and what the scenario's own faults, steps and timers reach.
    fn finish_watching(&self, watcher: &Watcher) -> Result<(), RunFailure> {
        if let Some(panic) = watcher.seen().panic.take() {
            return Err(panic);
        }
        let counterexample = self.judge.findings().counterexample.clone();
        counterexample.iter().try_for_each(|found| watcher.add_run(&found.plan, Time::NEVER, false))?;
        watcher.add_run(&Plan { seed: self.searched.seed, ..self.original.clone() }, Time::NEVER, true)
    }

    /// # Errors
    /// Like [`explore`].
    pub fn run(&self) -> Result<Explored, RunFailure> {
        check_with_protocol(&self.original)?;
        let (plan, bounds) = (&self.searched, &self.exploration.bounds);
        let mut supervised = self.exploration.clone();
        supervised.supervisor = Some(SupervisorRef(self.judge.clone()));
        let mut setup = plan.setup(plan.seed);
        if bounds.crashes > 0 || bounds.losses > 0 {
            // The search injects its own faults. This one tells checks that apply only without faults.
            setup.faults.push(ScheduledFault::new(Time(plan.duration), Fault::Crash(NodeSet::default(), UnsyncedTail::Lost)));
        }
        setup.settings.exploration = Some(supervised);
        let result = run_protocol(plan, || (plan.protocol.explore)(&plan.job(&setup, &plan.options), bounds))?;
        if let Some(panic) = self.judge.findings().panic.take() {
            return Err(panic);
        }
        self.watcher.iter().try_for_each(|watcher| self.finish_watching(watcher))?;
        let mut explored = self.findings();
        explored.unconfirmed = result.violation.filter(|_| explored.counterexample.is_none());
        if explored.verdict() == VerdictStatus::Held {
            explored.missed = self.violations_of_plain_run()?;
            let own = self.own_outcome()?.filter(|own| explored.outcomes.iter().all(|found| found.value != own.value));
            explored.outcomes.extend(own);
        }
        Ok(explored)
    }

    /// The result so far. The start of a large system, or the run of one path, may take longer than the caller can wait.
    pub fn abandon(&self) -> Explored {
        let mut explored = self.findings();
        let stop = if explored.counterexample.is_some() { SearchStop::Violation } else { SearchStop::Interrupted };
        explored.coverage.stop = explored.coverage.stop.filter(|stop| *stop != SearchStop::Exhausted).or(Some(stop));
        explored
    }

    fn findings(&self) -> Explored {
        let findings = self.judge.findings().clone();
        let at_end = |(value, plan)| FoundValue { value, plan, occurrence: None, is_own_run: false };
        let (mut outcomes, outcomes_gap) = match self.watcher.as_ref().map(|watcher| watcher.seen()) {
            Some(seen) => (seen.values.clone(), seen.gap()),
            None => (Vec::from_iter(findings.outcomes.into_iter().map(at_end)), None),
        };
        // Shorter numbers are smaller.
        outcomes.compact_sort_by_key(|found| (found.value.len(), found.value.clone()));
        Explored {
            coverage: findings.coverage,
            counterexample: findings.counterexample,
            unconfirmed: None,
            plan: self.searched.clone(),
            exploration: self.exploration.clone(),
            operations: self.operations,
            expectations: self.original.expectations.clone(),
            judged_checks: findings.judged_checks,
            excused_checks: findings.excused_checks,
            missed: Vec::new(),
            doubt: findings.doubt,
            left_out: findings.left_out,
            outcomes,
            has_retried: findings.has_retried,
            outcomes_gap,
        }
    }

    /// The final value with the scenario's own timing, which may need more timers than a path has. Generated operations and
    /// measures that depend on the path would always give a further value.
    fn own_outcome(&self) -> Result<Option<FoundValue>, RunFailure> {
        let is_comparable =
            |question: &&OutcomeQuestion| !self.operations.are_generated && !question.depends_on_path(&self.searched);
        let Some(question) = self.judge.question.as_ref().filter(is_comparable) else { return Ok(None) };
        let (value, ..) = question.run(&self.searched, self.searched.seed)?;
        Ok(Some(FoundValue { value, plan: self.searched.clone(), occurrence: None, is_own_run: true }))
    }

    /// A path starts its operations at once and fires few timers. This run shows what that hides, even if the protocol does not
    /// declare which checks depend on time.
    fn violations_of_plain_run(&self) -> Result<Vec<(&'static str, String)>, RunFailure> {
        let plan = plans::for_plain_run(&self.searched, self.exploration.operations);
        match judge_seed(&plan, plan.seed, Verify::IfExpected) {
            Ok(run) => Ok(run.checks.violations().map(|finding| (finding.check, finding.evidence.clone())).collect()),
            Err(failure) if failure.is_panic => Err(failure),
            Err(_) => Ok(Vec::new()),
        }
    }
}

impl Explored {
    /// `Held` only if the search has covered everything within its bounds, and no run is known to fail. A wrong hint counts as a failure.
    pub fn verdict(&self) -> VerdictStatus {
        let Coverage { unjudged, unconfirmed, has_untried_choices, .. } = self.coverage;
        match self.coverage.stop {
            Some(SearchStop::Violation | SearchStop::WrongHint(_)) => VerdictStatus::Failed,
            _ if !self.missed.is_empty() || self.outcomes_gap.is_some() => VerdictStatus::Undecided,
            Some(SearchStop::Exhausted) if unjudged + unconfirmed == 0 && !has_untried_choices => VerdictStatus::Held,
            _ => VerdictStatus::Undecided,
        }
    }
}
