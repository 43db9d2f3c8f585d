//! Finds out whether the live nodes are blocked at the end of a path whose crashes last.
//!
//! The run that continues the path delivers every message and fires every timer. Work that is still open after many times the
//! longest timer counts as blocked.

use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::Nanos;
use quorate_engine::{NodeSet, Time};
use quorate_harness::judge::Status;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunFailure, RunReport, Verify, longest_timer, run_seed_with_detail};
use quorate_scenario::expect::{Claim, Comparator, Comparison, Expectation, RunResults, Subject};
use quorate_scenario::plan::Plan;

/// The name of the expectation that a blocked run fails, unless it fails a check.
pub(super) const LIVE_NODES_DECIDE: &str = "live-nodes-decide";

/// The lengths of the longer runs, in multiples of the run or of its longest timer.
pub(super) const FACTORS: [u64; 2] = [8, 64];

/// The evidence that the live nodes cannot decide.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Blocking {
    /// The nodes that stay down.
    pub down: NodeSet,
    /// The duration of the longest run in which the live nodes did not decide.
    pub waited: Nanos,
    /// Whether they decide if those nodes restart.
    pub ends_with_restart: bool,
}

/// Work that the live nodes should finish.
#[derive(Clone, Copy)]
enum Goal {
    /// The protocol's metric of undecided work reaches 0.
    Metric(&'static str),
    /// A check of liveness holds, although the protocol does not promise it in this run.
    Check(&'static str),
    /// The operation with this index gets an answer.
    Operation(usize),
}

impl Goal {
    fn open_in(run: &RunReport<'_>, down: &NodeSet) -> Vec<Goal> {
        let metric = run.plan.protocol.undecided_metric;
        let mut goals = Vec::from_iter(metric.map(Goal::Metric));
        if !down.is_empty() {
            let excused = run.checks.iter().filter(|finding| finding.is_liveness && finding.status == Status::Unpromised);
            goals.extend(excused.map(|finding| Goal::Check(finding.check)));
        }
        if !down.is_empty() && metric.is_none() {
            let operations = run.whole().operations.iter().enumerate();
            let at_live_nodes = operations.filter(|(_, operation)| operation.invoked().is_some() && !down.contains(operation.to));
            goals.extend(at_live_nodes.map(|(index, _)| Goal::Operation(index)));
        }
        goals.retain(|goal| !goal.is_reached(run));
        goals
    }

    fn is_reached(self, run: &RunReport<'_>) -> bool {
        match self {
            Goal::Metric(name) => run.metric(name).is_none_or(|count| count <= 0.0),
            Goal::Check(name) => run.checks.has(name, Status::Held) || run.checks.has(name, Status::HeldUnpromised),
            Goal::Operation(index) => run.whole().operations[index].status != OperationStatus::Unknown,
        }
    }

    /// An expectation that `run` fails because of this goal, with its name.
    fn expectation(self, run: &RunReport<'_>) -> (&'static str, Expectation) {
        let at_most = |metric: &'static str, bound: f64| {
            let subject = Subject::EachRun(run.plan.metric(metric).expect("the protocol has declared the metric"));
            let claim = Claim::Compare(Comparison { subject, comparator: Comparator::AtMost, bound, confidence: None });
            (LIVE_NODES_DECIDE, format!("{metric} <= {bound}"), claim)
        };
        let (name, text, claim) = match self {
            Goal::Metric(name) => at_most(name, 0.0),
            Goal::Check(name) => (name, name.to_string(), Claim::Check(name)),
            Goal::Operation(_) => at_most("ops.unknown", run.metric("ops.unknown").unwrap_or(1.0) - 1.0),
        };
        (name, Expectation { name: name.to_string(), text, claim })
    }
}

/// If the live nodes of `run` are blocked: the name of an expectation that says so, that expectation, and the evidence.
pub(super) fn find(run: &RunReport<'_>, down: &NodeSet) -> Result<Option<(&'static str, Expectation, Blocking)>, RunFailure> {
    let plan = run.plan;
    for goal in Goal::open_in(run, down) {
        let wanted = WantedMetrics::for_verdicts(plan);
        let timer = longest_timer(plan, &plan.job(&plan.setup(plan.seed), &plan.options), &run.outcome);
        let durations = FACTORS.map(|factor| plan.duration.max(timer).saturating_mul(factor).min(Nanos::MAX / 2));
        let is_reached_within = |duration: Nanos, restarts: bool| {
            let mut longer = Plan { duration, ..plan.clone() };
            longer.timeline.extend(restarts.then(|| ScheduledFault::new(Time(plan.duration), Fault::Restart(down.clone()))));
            run_seed_with_detail(&longer, plan.seed, Verify::IfExpected, ReportDetail::Metrics, &wanted)
                .map(|run| goal.is_reached(&run))
        };
        if is_reached_within(durations[0], false)? {
            continue;
        }
        let ends_with_restart = !down.is_empty() && is_reached_within(durations[0], true)?;
        // A lost request or a broken assumption also leaves a goal open. Only the restart shows that the nodes were waiting.
        if (ends_with_restart || matches!(goal, Goal::Metric(_))) && !is_reached_within(durations[1], false)? {
            let (name, expectation) = goal.expectation(run);
            return Ok(Some((name, expectation, Blocking { down: down.clone(), waited: durations[1], ends_with_restart })));
        }
    }
    Ok(None)
}
