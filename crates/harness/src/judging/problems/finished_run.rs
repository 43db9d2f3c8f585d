//! The steps and the requests of a run, and what all problems ask of them.

use super::{AsStep, Request, Response, Step};
use crate::jobs::check_info::CheckInfo;
use crate::judging::measurements::{MetricSet, Waits};
use crate::judging::run_view::RunView;
use quorate_engine::collections::ChunkMap;
use quorate_engine::finding::Finding;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::{Actor, NodeId, OpId, Time};

pub(super) type Judgement = (Vec<(CheckInfo, Finding)>, MetricSet);

/// When each node first took a step, by the key, transaction or message.
pub(super) type FirstTimes = ChunkMap<u64, ChunkMap<NodeId, Time>>;

pub(super) struct ClientCall {
    pub(super) operation: OpId,
    pub(super) request: Request,
    pub(super) start: Time,
    pub(super) end: Option<Time>,
    pub(super) answer: Option<Response>,
    pub(super) is_refused: bool,
}

pub(super) struct FinishedRun<'a> {
    /// Those of the nodes that were never byzantine.
    pub(super) steps: Vec<(Time, NodeId, Step)>,
    /// The operations that have started. Only a scenario that gives values can repeat one.
    pub(super) calls: Vec<ClientCall>,
    pub(super) live: Vec<NodeId>,
    pub(super) outcome: &'a Outcome,
}

impl<'a> FinishedRun<'a> {
    pub(super) fn of<A: Actor<Fact: AsStep>>(
        run: &RunView<'_, A>,
        calls: &[(Request, Option<Response>)],
        outcome: &'a Outcome,
    ) -> FinishedRun<'a> {
        let honest = run.facts.iter().filter(|(_, node, _)| !run.byzantine_nodes.contains(node));
        let calls = calls.iter().zip(&outcome.operations).zip(0..).filter_map(|((&(request, answer), result), id)| {
            let is_refused = result.status == OperationStatus::Refused;
            Some(ClientCall {
                operation: OpId(id),
                request,
                start: result.invoked()?,
                end: result.completed(),
                answer,
                is_refused,
            })
        });
        FinishedRun {
            steps: honest.filter_map(|(at, node, fact)| Some((*at, *node, fact.as_step()?))).collect(),
            calls: calls.collect(),
            live: run.live().map(|(node, _)| NodeId(node)).collect(),
            outcome,
        }
    }

    pub(super) fn first_times(&self, subject_of: impl Fn(Step) -> Option<u64>) -> FirstTimes {
        let mut times = FirstTimes::new();
        for (at, node, step) in &self.steps {
            if let Some(subject) = subject_of(*step) {
                times.entry(subject).or_default().entry(*node).or_insert(*at);
            }
        }
        times
    }

    /// When clients first asked for each subject. A refused request asks for nothing.
    pub(super) fn first_requests<S: Ord + Clone>(&self, subject_of: impl Fn(Request) -> S) -> ChunkMap<S, Time> {
        let mut starts = ChunkMap::new();
        for call in self.calls.iter().filter(|call| !call.is_refused) {
            let start = starts.entry(subject_of(call.request)).or_insert(call.start);
            *start = call.start.min(*start);
        }
        starts
    }

    /// A live node that has not taken the step.
    pub(super) fn find_lacking(&self, times: &FirstTimes, subject: u64) -> Option<NodeId> {
        self.live.iter().copied().find(|node| times.get(&subject).is_none_or(|times| !times.contains_key(node)))
    }

    /// From each start until the last live node has taken the step.
    pub(super) fn waits_for_all(&self, starts: &ChunkMap<u64, Time>, times: &FirstTimes) -> Waits {
        let finish = |subject: &u64, start: Time| {
            let times = times.get(subject).filter(|_| !self.live.is_empty())?;
            self.live.iter().try_fold(start, |last, node| Some(last.max(*times.get(node)?)))
        };
        Waits::of(self.outcome, starts.iter().map(|(subject, start)| (*start, finish(subject, *start))))
    }
}

/// Held, unless `refute` finds fault with a case.
pub(super) fn judge_each<T>(cases: impl IntoIterator<Item = T>, refute: impl Fn(T) -> Option<Finding>) -> Finding {
    let cases: Vec<T> = cases.into_iter().collect();
    let count = cases.len();
    cases.into_iter().find_map(refute).unwrap_or_default().with_cases(count)
}
