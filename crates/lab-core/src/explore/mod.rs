//! Searches a scenario exhaustively. The engine tries every order of events and runs the monitors. For all other checks, and to
//! confirm a violation, it hands a path to the judge of this module, which writes the path as a schedule and runs it.

mod judge;
mod plans;
mod report;

use crate::expect::VerdictStatus;
use crate::plan::Plan;
use crate::run::{RunFailure, check_with_protocol, run_protocol};
use crate::text::explore::{Bounds, bounds_of};
use judge::Judge;
use quorate_engine::collections::ChunkSet;
use quorate_engine::explore::{Coverage, Hints, PathStep, SearchStop, SupervisorRef};
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::{NodeSet, Time, Violation};
use std::panic::RefUnwindSafe;
use std::sync::Arc;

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
    bounds: Bounds,
    /// The checks that held in the run of some path.
    judged_checks: ChunkSet<&'static str>,
    /// Why the run of some path had no verdict.
    doubt: Option<String>,
}

/// A schedule that has been run, and that violates a check.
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
}

/// The number of states after which a search of the scenario gives up.
pub fn state_limit(plan: &Plan) -> u64 {
    bounds_of(plan.links.settings()).0.states
}

/// Searches a scenario within the bounds of its `[explore]` section.
///
/// # Errors
/// Fails if the protocol rejects the scenario, cannot be searched, or panics.
pub fn explore(plan: &Plan, request: &ExploreRequest, proceed: Proceed) -> Result<Explored, RunFailure> {
    check_with_protocol(plan)?;
    let (bounds, mut exploration) = bounds_of(plan.links.settings());
    (exploration.skips_idle_deliveries, exploration.hints) = (request.skips_idle_deliveries, request.hints);
    exploration.operations = plans::operation_count(plan, request.seed, exploration.operations);
    let plan = plans::for_search(plan, request.seed, &exploration)?;
    let judge = Arc::new(Judge::new(plan.clone(), proceed));
    let mut supervised = exploration.clone();
    supervised.supervisor = Some(SupervisorRef(judge.clone()));
    let mut setup = plan.setup(plan.seed);
    if bounds.crashes > 0 || bounds.losses > 0 {
        // The search injects its own faults. This one tells checks that apply only without faults.
        setup.faults.push(ScheduledFault::new(Time(plan.duration), Fault::Crash(NodeSet::default(), UnsyncedTail::Lost)));
    }
    let settings = setup.settings().clone().with_exploration(Some(supervised));
    let setup = setup.with_settings(settings);
    let result = run_protocol(&plan, || (plan.protocol.explore)(&plan.job(&setup, &plan.options), &bounds))?;
    let findings = judge.take_findings();
    if let Some(panic) = findings.panic {
        return Err(panic);
    }
    Ok(Explored {
        coverage: findings.coverage,
        unconfirmed: result.violation.filter(|_| findings.counterexample.is_none()),
        counterexample: findings.counterexample,
        plan,
        bounds: (bounds, exploration),
        judged_checks: findings.judged_checks,
        doubt: findings.doubt,
    })
}

impl Explored {
    /// `Held` only if the search has covered everything within its bounds. A wrong hint counts as a failure.
    pub fn verdict(&self) -> VerdictStatus {
        let Coverage { unjudged, unconfirmed, has_untried_choices, .. } = self.coverage;
        match self.coverage.stop {
            Some(SearchStop::Violation | SearchStop::WrongHint(_)) => VerdictStatus::Failed,
            Some(SearchStop::Exhausted) if unjudged + unconfirmed == 0 && !has_untried_choices => VerdictStatus::Held,
            _ => VerdictStatus::Undecided,
        }
    }
}
