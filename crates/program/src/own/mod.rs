//! What a scenario states itself instead of taking it from a built-in workload: operations, checks, and the state that must converge.

pub mod checker;
pub mod checks;
mod convergence;
pub mod expression;
pub mod history;
mod operations;
mod propagation;

use crate::abort::Abort;
use crate::cluster::Shared;
use crate::events::NodeFact;
use crate::judge::Run;
pub(crate) use checks::OwnCheck;
pub(crate) use convergence::{CONVERGES, Probing, Sample};
pub(crate) use expression::describe_body;
pub(crate) use operations::{Draws, OWN, Operations};
use quorate_engine::convergence::ConvergenceOutcome;
use quorate_engine::{NodeId, Time};
use quorate_harness::hosted::BODIES;
use quorate_harness::job::{Job, ReportDetail};
use quorate_harness::judge::Finding;
use serde_json::{Value, json};

/// The key of a report's evidence under which the history of the workload `own` travels to the file.
pub const HISTORY: &str = "history";

pub(crate) struct Judgement {
    pub(crate) findings: Vec<(&'static str, Finding)>,
    pub(crate) convergence: Option<ConvergenceOutcome>,
    /// The bodies of a recorded run, or the history if the job asks for it. Otherwise null.
    pub(crate) evidence: Value,
}

pub(crate) fn judge(
    job: &Job<'_>,
    shared: &Shared,
    run: &Run<'_>,
    facts: &[(Time, NodeId, NodeFact)],
) -> Result<Judgement, Abort> {
    let options = &shared.options;
    let keeps_history = job.keep >= ReportDetail::History && options.workload == OWN;
    let entries = if keeps_history || !options.checks.is_empty() { history::entries(run) } else { Vec::new() };
    // A run that only validates the scenario has no permission to start a command.
    let is_complete = run.outcome.violations.is_empty() && job.setup.duration > 1;
    let unjudged = || Finding::not_judged("the run ended early");
    let (mut findings, mut convergence) = (Vec::new(), None);
    for check in &options.checks {
        findings.push((check.name, if is_complete { check.judge(shared, run, &entries)? } else { unjudged() }));
    }
    if !options.operations.probes.is_empty() {
        let (finding, measured) = if is_complete { run.judge_probes(facts) } else { (unjudged(), None) };
        findings.push((CONVERGES.name, finding));
        convergence = measured;
    }
    let evidence = match (job.setup.records, keeps_history) {
        (true, _) => json!({ BODIES: history::listed_bodies(run, !job.workload.is_empty()) }),
        (false, true) => json!({ HISTORY: entries }),
        (false, false) => Value::Null,
    };
    Ok(Judgement { findings, convergence, evidence })
}
