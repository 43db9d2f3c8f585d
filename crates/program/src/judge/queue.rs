//! The check of the workload `queue`: `total-queue`, once the queue is known to be empty.

use super::final_reads::EMPTY;
use super::{Run, TOTAL_QUEUE, run_check};
use crate::envelope::excerpt;
use crate::workloads::intern;
use quorate_check::Verdict;
use quorate_check::checks::{Check, find_check};
use quorate_check::history::{Answer, Call, History, Operation, Outcome};
use quorate_engine::OpId;
use quorate_harness::judge::{Finding, IntoFinding};
use quorate_harness::metric_info::MetricInfo;

pub(super) const METRICS: [MetricInfo; 2] = [
    MetricInfo::count(
        "queue.excused",
        "For queue: acknowledged elements that are missing, but that unanswered dequeues may have taken",
    ),
    MetricInfo::count("queue.duplicates", "For queue: dequeues of an element that had been dequeued before"),
];

impl Run<'_> {
    /// The history with a further operation for each element that a drain has got. Each has a process of its own, and an id that is
    /// the drain's plus a multiple of the number of operations.
    pub(crate) fn history_with_drains(&self) -> &History {
        self.drained_history.get_or_init(|| self.add_drains())
    }

    fn add_drains(&self) -> History {
        let History { model, init, source, time, operations: asked, names } = self.history;
        let (mut operations, mut names) = (Vec::new(), names.clone());
        let mut process = asked.iter().map(|operation| operation.process).max().unwrap_or(0);
        for operation in asked {
            let elements = self.state.clients.drains.elements_of(&self.calls[operation.id as usize].0);
            for (element, round) in elements.iter().zip(1..) {
                process += 1;
                operations.push(Operation {
                    id: operation.id + round * self.calls.len() as i64,
                    process,
                    outcome: Outcome::Ok(Answer::Value(intern(element, &mut names))),
                    response: operation.response.or(Some(quorate_harness::history::picoseconds(self.outcome.ended))),
                    ..operation.clone()
                });
            }
            operations.push(operation.clone());
        }
        History { model: *model, init: init.clone(), source: source.clone(), time: *time, operations, names }
    }

    /// What `total-queue` tolerates.
    pub(super) fn queue_metrics(&self) -> Vec<(&'static str, f64)> {
        let Some(check) = find_check(TOTAL_QUEUE.name).filter(|_| self.options.workload == "queue") else { return Vec::new() };
        let judgement = run_check(check, self.history_with_drains());
        let count = |fact: &str| judgement.facts.get(fact).and_then(|count| count.as_f64()).unwrap_or(0.0);
        let excused = if judgement.verdict == Verdict::Ok { count("lost") } else { 0.0 };
        METRICS.iter().map(|metric| metric.name).zip([excused, count("duplicated")]).collect()
    }

    pub(super) fn judge_queue(&self, check: &Check) -> Finding {
        let history = self.history_with_drains();
        let judgement = run_check(check, history);
        let culprit = judgement.operations().first().and_then(|id| history.operations.iter().find(|other| other.id == *id));
        let (Verdict::Violation(_), Some(culprit)) = (&judgement.verdict, culprit) else {
            let has_element = |operation: &&Operation| operation.answer().is_some_and(|answer| *answer != EMPTY);
            return judgement.into_finding().with_cases(history.operations.iter().filter(has_element).count());
        };
        let operation = OpId((culprit.id % self.calls.len() as i64) as u32);
        let (node, when) = (self.node_of(operation), self.when_answered(operation));
        let element = match (&culprit.call, culprit.answer()) {
            (Call::Insert(element), _) => history.names.describe(*element),
            (_, Some(Answer::Value(element))) => {
                let element = excerpt(&history.names.describe(*element));
                return self.blame(format!("{node} dequeued {element} {when}, which no client had enqueued"), &[operation]);
            }
            _ => unreachable!("total-queue names an enqueue, or a dequeue with an element"),
        };
        let missing = format!("{node} acknowledged the enqueue of {element} {when}, but no dequeue returned it");
        let (reads, doubt) = self.final_reads().unwrap_or_else(|reason| (Vec::new(), Some(reason)));
        if let Some(doubt) = doubt {
            return Finding::undecided(format!("{missing}; {doubt}"));
        }
        let is_unknown = |operation: &&Operation| operation.call == Call::Take && operation.outcome == Outcome::Unknown;
        // Sweeps group failures by their first line.
        let totals = match (judgement.facts["lost"].as_u64(), history.operations.iter().filter(is_unknown).count()) {
            (Some(lost @ 2..), 0) => format!("\n{lost} elements are lost"),
            (Some(lost @ 2..), unknown) => {
                format!("\n{lost} elements are missing, and dequeues without an answer explain only {unknown}")
            }
            _ => String::new(),
        };
        let drain = OpId(reads[0].id as u32);
        let empty = format!("{} found the queue empty {}", self.node_of(drain), self.when(drain));
        self.blame(format!("{missing}, and {empty}{totals}"), &[operation, drain])
    }
}
