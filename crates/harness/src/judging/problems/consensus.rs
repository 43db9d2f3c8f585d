//! Uniform consensus on a value for each key.

use super::finished_run::{FinishedRun, FirstTimes, Judgement, judge_each};
use super::kind::ensure;
use super::{Response, Step};
use crate::jobs::check_info::CheckInfo;
use crate::judging::measurements::MetricSet;
use quorate_derive::metrics;
use quorate_engine::collections::ChunkMap;
use quorate_engine::finding::Finding;
use quorate_engine::{NodeId, PropertyViolation};

const AGREEMENT: CheckInfo =
    CheckInfo::new("agreement", "all decisions for a key have the same value, also those of nodes that crash");
const VALIDITY: CheckInfo = CheckInfo::new("validity", "a decided value was proposed for its key, and not refused");
const ANSWERS: CheckInfo = CheckInfo::new("answers-true", "a client is told the value that the nodes decide");
const TERMINATION: CheckInfo = CheckInfo::new("termination", "if any node decides a key, every live node does");

pub(super) const CHECKS: &[CheckInfo] = &[AGREEMENT, VALIDITY, ANSWERS, TERMINATION];
pub(super) const MONITORED: &[&str] = &[AGREEMENT.name];

/// The first decision for each key.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Decisions(ChunkMap<u32, (NodeId, u64)>);

impl Decisions {
    pub(super) fn add(&mut self, node: NodeId, key: u32, value: u64) -> Result<(), PropertyViolation> {
        let (first, chosen) = *self.0.entry(key).or_insert((node, value));
        ensure(AGREEMENT, value == chosen, || format!("{node} decides {value} for key {key}, but {first} decided {chosen}"))
    }
}

pub(super) fn judge(run: &FinishedRun<'_>) -> Judgement {
    let mut chosen = ChunkMap::new();
    for (at, node, step) in &run.steps {
        if let Step::Decided { key, value } = step {
            chosen.entry(*key).or_insert((*at, *node, *value));
        }
    }
    let proposals = run.first_requests(|request| (request.key, request.value));
    let validity = judge_each(&chosen, |(key, &(at, node, value))| {
        let evidence = || format!("{node} decides {value} for key {key}, but that was not proposed until then, or was refused");
        proposals.get(&(*key, value)).is_none_or(|start| *start > at).then(|| Finding::violated(evidence()).on(node).at(at))
    });
    let answers = judge_each(run.calls.iter().filter_map(|call| Some((call, call.answer?))), |(call, answer)| {
        let told = || format!("operation {} on key {} got the answer {answer:?}", call.operation.0, call.request.key);
        let finding = match chosen.get(&call.request.key) {
            Some((.., value)) if answer == Response::Chosen(*value) => return None,
            Some((_, node, value)) => Finding::violated(format!("{}, but {node} decided {value}", told())),
            None => Finding::stalled(format!("{}, but no node has decided", told())),
        };
        Some(finding.about(call.operation))
    });
    let decided = run.first_times(|step| if let Step::Decided { key, .. } = step { Some(key.into()) } else { None });
    let termination = judge_each(chosen.iter().filter(|_| !run.live.is_empty()), |(key, (at, first, _))| {
        let node = run.find_lacking(&decided, (*key).into())?;
        Some(Finding::stalled(format!("{node} has not decided key {key}, which {first} decided at {at}")).on(node))
    });
    (vec![(VALIDITY, validity), (ANSWERS, answers), (TERMINATION, termination)], measure(run, &decided))
}

#[metrics(pub(super) METRICS)]
fn measure(run: &FinishedRun<'_>, decided: &FirstTimes) -> MetricSet {
    let waits = run.waits_for_all(&run.first_requests(|request| request.key.into()), decided);
    /// Keys that a node has decided
    count!("consensus.decided", decided.len());
    /// Mean time from the first proposal for a key until the last live node decides
    latency!("consensus.latency", waits.mean());
}
