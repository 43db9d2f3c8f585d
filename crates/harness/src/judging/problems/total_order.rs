//! Uniform total-order broadcast.

use super::Step;
use super::finished_run::{FinishedRun, FirstTimes, Judgement, judge_each};
use super::kind::ensure;
use crate::jobs::check_info::CheckInfo;
use crate::judging::measurements::MetricSet;
use quorate_derive::metrics;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::finding::Finding;
use quorate_engine::{NodeId, PropertyViolation, Time};

const ORDERED: CheckInfo = CheckInfo::new("ordered", "all nodes deliver the same message at each position, and skip none");
const NO_DUPLICATION: CheckInfo = CheckInfo::new("no-duplication", "no message is delivered at two positions");
const NO_CREATION: CheckInfo = CheckInfo::new("no-creation", "only messages that were broadcast, and not refused, are delivered");
const TERMINATION: CheckInfo =
    CheckInfo::new("termination", "every live node delivers each message that was acknowledged, or that any node has delivered");

pub(super) const CHECKS: &[CheckInfo] = &[ORDERED, NO_DUPLICATION, NO_CREATION, TERMINATION];
pub(super) const MONITORED: &[&str] = &[ORDERED.name, NO_DUPLICATION.name];

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Deliveries {
    /// For each position, its first node and message.
    sequence: ChunkMap<u64, (NodeId, u64)>,
    positions: ChunkMap<u64, u64>,
    next_positions: ChunkMap<NodeId, u64>,
}

impl Deliveries {
    pub(super) fn add(&mut self, node: NodeId, position: u64, message: u64) -> Result<(), PropertyViolation> {
        let step = || format!("{node} delivers {message} at position {position}");
        let next = self.next_positions.get(&node).copied().unwrap_or(0);
        self.next_positions.insert(node, next.max(position.saturating_add(1)));
        ensure(ORDERED, position <= next, || format!("{}, but nothing at position {next}", step()))?;
        let (first, expected) = *self.sequence.entry(position).or_insert((node, message));
        ensure(ORDERED, message == expected, || format!("{}, where {first} delivered {expected}", step()))?;
        let earlier = *self.positions.entry(message).or_insert(position);
        ensure(NO_DUPLICATION, position == earlier, || format!("{}, although it has position {earlier}", step()))
    }
}

pub(super) fn judge(run: &FinishedRun<'_>) -> Judgement {
    let delivered = run.first_times(|step| if let Step::Delivered { message, .. } = step { Some(message) } else { None });
    let starts = run.first_requests(|request| request.value);
    let no_creation = judge_each(&delivered, |(message, times)| {
        let (node, at) = times.iter().find(|(_, at)| starts.get(message).is_none_or(|start| start > *at))?;
        let evidence = format!("{node} delivers {message}, but that was not broadcast until then, or was refused");
        Some(Finding::violated(evidence).on(*node).at(*at))
    });
    let acknowledged = run.calls.iter().filter(|call| call.answer.is_some()).map(|call| call.request.value);
    let due: ChunkSet<u64> = acknowledged.chain(delivered.keys().copied()).collect();
    let termination = judge_each(due.iter().filter(|_| !run.live.is_empty()), |message| {
        let node = run.find_lacking(&delivered, *message)?;
        let reason = if delivered.contains_key(message) { "another node has" } else { "it was acknowledged" };
        Some(Finding::stalled(format!("{node} has not delivered {message}, although {reason}")).on(node))
    });
    (vec![(NO_CREATION, no_creation), (TERMINATION, termination)], measure(run, &starts, &delivered))
}

#[metrics(pub(super) METRICS)]
fn measure(run: &FinishedRun<'_>, starts: &ChunkMap<u64, Time>, delivered: &FirstTimes) -> MetricSet {
    /// Number of deliveries, summed over all processes
    count!("broadcast.deliveries", delivered.values().map(ChunkMap::len).sum::<usize>());
    /// Mean time from a broadcast until the last process delivers it
    latency!("broadcast.latency", run.waits_for_all(starts, delivered).mean());
}
