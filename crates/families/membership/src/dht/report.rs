//! Compares the answers of lookups with the nodes that were really up.

use super::{Contact, Find, IdSpace, Key, Owner};
use crate::conditions::{Answered, Conditions, Period, Suspicion, answered};
use quorate::measurements::limits::since_last_fault;
use quorate::measurements::mean_of;
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;

pub(crate) const LOOKUPS_CORRECT: CheckInfo = CheckInfo::new(
    "lookups-correct",
    "a lookup returns the live node that owns its key, unless it met a silent node or a routing table that was not yet repaired",
);

/// Ids are random, so the first nodes are a fair sample.
const TABLES_COUNTED_MAX: usize = 10_000;

/// Finds the owner of a key among those of the sorted contacts that satisfy a predicate.
type FindOwner = fn(&[Contact], Key, &dyn Fn(NodeId) -> bool) -> Option<Contact>;

pub(crate) struct LookupJudge<'a> {
    pub(crate) conditions: &'a Conditions,
    pub(crate) ids: &'a IdSpace,
    /// Ascending: all nodes that may own keys, whether up or down.
    pub(crate) members: &'a [Contact],
    pub(crate) suspicions: &'a [Suspicion],
    /// The time until a silent peer counts as failed.
    pub(crate) failure_time: Nanos,
    pub(crate) find_owner: FindOwner,
    /// Whether an outdated routing table explains that a lookup of the key returned this node.
    pub(crate) was_outdated: &'a dyn Fn(Key, Contact, Period) -> bool,
}

impl LookupJudge<'_> {
    /// Adds [`METRICS`] to the report, and returns the verdict on [`LOOKUPS_CORRECT`].
    pub(crate) fn judge<A: Actor<Request = Find, Response = Owner>>(
        &self,
        run: &RunView<'_, A>,
        report: &mut Report,
        entry_count: impl Fn(&A) -> usize,
    ) -> Finding {
        let answers = answered(run, &report.outcome);
        let wrong: Vec<_> = answers.iter().filter(|answer| self.true_owner(answer) != Some(answer.response.0)).collect();
        let last_failure = wrong.last().map(|answer| answer.period.from).max(self.last_unanswered(&report.outcome));
        // Without a right answer after the last fault and the last failure, the recovery was not observed.
        let has_recovered = |since: &Time| answers.last().map(|answer| answer.period.from) > last_failure.max(Some(*since));
        let recovery =
            self.conditions.quiet_since().filter(has_recovered).map(|since| last_failure.map_or(0, |at| at.since(since)));
        let entry_counts = run.live().take(TABLES_COUNTED_MAX).map(|(_, node)| entry_count(node));
        let metrics = measure(answers.len(), wrong.len(), since_last_fault(recovery.map(seconds), &report.outcome), entry_counts);
        let finding = match wrong.into_iter().find(|answer| !self.is_excused(answer)) {
            Some(answer) => Finding::violated(format!(
                "at {} {} answered that {} owns key {}, but {} does",
                answer.period.until,
                answer.node,
                answer.response.0,
                answer.request.key,
                self.true_owner(answer).map_or("no node".to_string(), |node| node.to_string()),
            ))
            .on(answer.node)
            .at(answer.period.until),
            None => Finding::default(),
        };
        report.add_metrics(metrics);
        finding
    }

    /// Nodes that start or stop during the lookup count in favour of the answer.
    fn true_owner<A: Actor<Request = Find, Response = Owner>>(&self, answer: &Answered<'_, A>) -> Option<NodeId> {
        let (faults, period) = (&self.conditions.faults, answer.period);
        let is_live = |node| {
            faults.is_up_throughout(node, period) || node == answer.response.0 && faults.down_since(node, period).is_none()
        };
        (self.find_owner)(self.members, self.ids.key(answer.request.key), &is_live).map(Contact::node)
    }

    fn is_excused<A: Actor<Request = Find, Response = Owner>>(&self, answer: &Answered<'_, A>) -> bool {
        let Answered { period, node, .. } = *answer;
        let earlier = &self.suspicions[..self.suspicions.partition_point(|suspicion| suspicion.at <= period.until)];
        let was_disturbed = self.conditions.disturbances.last_end(period.until).is_some()
            || !earlier.is_empty() && self.conditions.unreliability(self.failure_time).is_some();
        let mut concurrent = earlier.iter().rev().take_while(|suspicion| suspicion.at >= period.from);
        let met_silence = concurrent.any(|suspicion| suspicion.node == node);
        let (key, owner) = (self.ids.key(answer.request.key), self.ids.contact(answer.response.0));
        was_disturbed && (met_silence || (self.was_outdated)(key, owner, period))
    }

    fn last_unanswered(&self, outcome: &Outcome) -> Option<Time> {
        let is_live = |node| self.conditions.faults.is_up_throughout(node, Period::instant(outcome.ended));
        let failed =
            outcome.operations.iter().filter(|operation| operation.status != OperationStatus::Ok && is_live(operation.to));
        // A lookup that began shortly before the end may still be under way.
        let latencies =
            outcome.operations.iter().filter_map(|operation| Some(operation.completed()?.since(operation.invoked()?)));
        let patience = latencies.max().unwrap_or(0) + self.failure_time;
        failed.filter_map(|operation| operation.invoked()).filter(|at| outcome.ended.since(*at) > patience).max()
    }
}

#[metrics(pub(crate) METRICS)]
fn measure(answer_count: usize, wrong_count: usize, recovery: Measured, entries: impl Iterator<Item = usize>) -> MetricSet {
    /// Share of the answers that name the live owner of the key
    share!("lookup.correct", (answer_count > 0).then(|| 1.0 - wrong_count as f64 / answer_count as f64));
    /// Time from the last fault to the start of the last lookup at a live node that got a wrong answer or none
    seconds!("lookup.recovery", recovery);
    /// Mean number of fingers and successors, or of contacts, of up to 10,000 live nodes at the end
    number!("dht.routing_entries", mean_of(entries));
}
