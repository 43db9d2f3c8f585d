//! Plots each operation of one run, as a row of a timeline or as a point with its latency. This suits runs that have too few
//! operations for availability to mean anything.

use super::fault_lane;
use super::run_data::RunData;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;
use quorate_figure::{Axis, Chart, Curve, Mark, NEUTRAL, Plot, Point, Scale, Unit};
use quorate_scenario::plan::Plan;

/// With this many operations, each time slice of the figure of availability has enough.
const OPERATIONS_MAX: usize = 300;
/// Up to this many operations get a row each.
const ROWS_MAX: usize = 12;
const OUTCOMES: [&str; 3] = ["succeeded", "refused", "unanswered"];
/// The style of each outcome. The legend draws points without a value in the neutral one.
const STYLES: [usize; 3] = [0, 1, NEUTRAL];

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Operation {
    sent_s: f64,
    /// `None` without an answer.
    latency_s: Option<f64>,
    is_refused: bool,
}

/// Returns the operations that were sent, or none if there are too many to draw.
pub(super) fn few_operations(outcome: &Outcome) -> Vec<Operation> {
    let sent = outcome.operations.iter().filter_map(|operation| {
        let sent = operation.invoked()?;
        let answered = operation.completed().filter(|_| operation.status != OperationStatus::Unknown);
        let latency_s = answered.map(|at| seconds(at.0.saturating_sub(sent.0)));
        Some(Operation { sent_s: sent.seconds(), latency_s, is_refused: operation.status == OperationStatus::Refused })
    });
    let sent: Vec<Operation> = sent.take(OPERATIONS_MAX).collect();
    if sent.len() < OPERATIONS_MAX { sent } else { Vec::new() }
}

impl Operation {
    /// An index into [`OUTCOMES`].
    fn outcome(&self) -> usize {
        if self.latency_s.is_none() { 2 } else { usize::from(self.is_refused) }
    }
}

pub(super) fn draw(plan: &Plan, run: &RunData, names: &dyn Fn(u64) -> Vec<String>) -> Chart {
    let (title, mut plot) = match run.operations.len() {
        ..=ROWS_MAX => ("Each operation from request to answer", timeline(run, names(run.seed))),
        _ => ("Latency of each operation", latencies(&run.operations)),
    };
    plot.lanes = run.faults.iter().map(fault_lane).collect();
    let count = |(outcome, name): (usize, &str)| {
        let count = run.operations.iter().filter(|operation| operation.outcome() == outcome).count();
        (count > 0).then(|| format!("{count} {name}"))
    };
    let counts: Vec<String> = OUTCOMES.into_iter().enumerate().filter_map(count).collect();
    let note = format!("Scenario {}, 1 seed. Operations: {}.", plan.name, counts.join(", "));
    let mut chart = Chart::new(title.to_string(), note, vec![plot]);
    let has_unanswered = run.operations.iter().any(|operation| operation.latency_s.is_none());
    chart.renamed.extend(has_unanswered.then(|| (Chart::NO_VALUE.to_string(), OUTCOMES[2].to_string())));
    chart
}

/// An operation without an answer is a dotted line to the end of the run.
fn timeline(run: &RunData, mut names: Vec<String>) -> Plot {
    let row = |(row, operation): (usize, &Operation)| {
        let (end, mark) = match operation.latency_s {
            Some(latency) => (operation.sent_s + latency, Mark::Line),
            None => (run.ended.seconds(), Mark::Formula),
        };
        let (outcome, ends) = (operation.outcome(), [operation.sent_s, end].map(|at| Point::new(at, row as f64)));
        Curve::new(OUTCOMES[outcome].to_string(), STYLES[outcome], mark, ends.to_vec()).with_dashes(Some(0))
    };
    if names.len() != run.operations.len() {
        names = (0..run.operations.len()).map(|number| format!("operation {number}")).collect();
    }
    let x = Axis::new("time since the start", Unit::Seconds, Scale::Linear).including([0.0]);
    let y = Axis::new("", Unit::Count, Scale::Names(names));
    Plot::new(x, y, run.operations.iter().enumerate().map(row).collect())
}

fn latencies(operations: &[Operation]) -> Plot {
    let curve = |(outcome, name): (usize, &str)| {
        let chosen = || operations.iter().filter(|operation| operation.outcome() == outcome);
        let samples: Vec<Point> = chosen().filter_map(|one| Some(Point::new(one.sent_s, one.latency_s?))).collect();
        let legend = (!samples.is_empty()).then(|| name.to_string());
        let mut curve = Curve::new(name.to_string(), STYLES[outcome], Mark::Dots, samples).with_legend(legend);
        curve.missing = chosen().filter(|one| one.latency_s.is_none()).map(|one| one.sent_s).collect();
        curve
    };
    let x = Axis::new("time at which the operation was sent", Unit::Seconds, Scale::Linear).including([0.0]);
    // An axis of latencies that are all 0 would count nanoseconds.
    let is_instant = operations.iter().all(|operation| operation.latency_s.is_none_or(|latency| latency == 0.0));
    let y = Axis::new("latency", Unit::Seconds, Scale::Linear).including([0.0, if is_instant { 0.005 } else { 0.0 }]);
    Plot::new(x, y, OUTCOMES.into_iter().enumerate().map(curve).collect())
}
