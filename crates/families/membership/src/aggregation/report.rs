//! Compares the nodes' answers with the true aggregates.

use super::groups::BETWEEN_REGIONS;
use super::options::{Function, Method};
use super::{AggregationNode, FIRST_EPOCH, Fact, Options, Request, Response};
use crate::conditions::{Conditions, Suspicion, answered};
use quorate::judge::overdue;
use quorate::measurements::limits::since_last_fault;
use quorate::measurements::{mean, ratio};
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;

pub(super) const ACCURATE: CheckInfo = CheckInfo::new(
    "aggregate-accurate",
    "after faults and updates have ended, every node answers with the aggregate over the live nodes of its group",
);

/// Below this share of the initial variance, rounding errors dominate.
const VARIANCE_SHARE_MIN: f64 = 1e-24;
const GROUPS_SHOWN_MAX: usize = 10;

type Run<'a> = RunView<'a, AggregationNode>;

/// The true aggregate of a group.
struct Truth {
    value: f64,
    /// The magnitude to which errors are relative. Unlike the value, it stays positive if the nodes' values cancel.
    scale: f64,
    live_count: usize,
}

impl Truth {
    fn of(function: Function, values: &[f64]) -> Truth {
        let aggregate = |sum| function.evaluate(sum, values.len() as f64);
        let scale = aggregate(values.iter().map(|value| value.abs()).sum::<f64>().max(1.0));
        Truth { value: aggregate(values.iter().sum()), scale, live_count: values.len() }
    }
}

struct Judge<'a> {
    run: &'a Run<'a>,
    outcome: &'a Outcome,
    conditions: Conditions,
    /// By group.
    truths: Vec<Truth>,
    last_update: Option<Time>,
}

pub(super) fn report(run: &Run<'_>, report: &mut Report) {
    let outcome = &report.outcome;
    let values = final_values(run, outcome);
    let truth = |members: &Vec<NodeId>| {
        Truth::of(run.options.function, &members.iter().filter_map(|node| values[node.index()]).collect::<Vec<_>>())
    };
    let updates = run.client_calls.iter().zip(&outcome.operations).filter(|((request, _), _)| *request != Request::Read);
    let judge = Judge {
        run,
        outcome,
        conditions: Conditions::new(run.job.setup, outcome),
        truths: run.options.groups.members.iter().map(truth).collect(),
        last_update: updates.filter_map(|(_, operation)| operation.completed().or(operation.invoked())).max(),
    };
    let finding = judge.verdict().with_cases(run.live().count());
    let metrics = measure(&judge);
    report.evidence = run.details_if_requested(|| judge.evidence());
    let Judge { conditions, .. } = judge;
    report.add_metrics(metrics);
    conditions.add_to(report, [(ACCURATE, finding)]);
}

/// The value of each live node, from the additions that clients saw acknowledged. The node's own value counts only where clients
/// cannot know: after an unanswered or retried addition, or the loss of a disk.
fn final_values(run: &Run<'_>, outcome: &Outcome) -> Vec<Option<f64>> {
    let initial = |node| Some(i128::from(run.options.initial_value(NodeId(node))));
    let mut known: Vec<Option<i128>> = (0..run.job.setup.nodes).map(initial).collect();
    for ((request, _), operation) in run.client_calls.iter().zip(&outcome.operations) {
        let Request::Add(amount) = *request else { continue };
        if operation.attempts > 1 {
            known.fill(None);
            break;
        }
        let value = &mut known[operation.to.index()];
        match operation.status {
            OperationStatus::Ok => *value = value.map(|value| value + i128::from(amount)),
            OperationStatus::Unknown => *value = None,
            OperationStatus::Refused | OperationStatus::Unsent => {}
        }
    }
    for (_, fault) in outcome.faults().changes() {
        if let Fault::Join(nodes) | Fault::Wipe(nodes) | Fault::Corrupt(nodes, _) = fault {
            nodes.iter().for_each(|node| known[node.index()] = None);
        }
    }
    run.replicas.iter().zip(known).map(|(node, known)| Some(known.unwrap_or(node.as_ref()?.value) as f64)).collect()
}

impl Judge<'_> {
    fn truth(&self, node: NodeId) -> &Truth {
        &self.truths[self.run.options.groups.index_of(node)]
    }

    fn error(&self, node: NodeId, answer: Option<f64>) -> f64 {
        answer.map_or(f64::INFINITY, |answer| (answer - self.truth(node).value).abs() / self.truth(node).scale)
    }

    fn final_answers(&self) -> impl Iterator<Item = (NodeId, Option<f64>)> {
        self.run.live().map(|(node, state)| (NodeId(node), state.answer(self.run.options)))
    }

    fn describe_if_wrong(&self, node: NodeId, answer: Option<f64>) -> Option<String> {
        (self.error(node, answer) > self.run.options.tolerance()).then(|| {
            let answer = answer.map_or("nothing".to_string(), |answer| (answer as f32).to_string());
            format!("{node} answers {answer} instead of {}", self.truth(node).value as f32)
        })
    }

    /// The time until a silent peer counts as failed, and the time within which all answers must follow a change.
    fn time_limits(&self) -> (Nanos, Nanos) {
        let (options, delay) = (self.run.options, self.conditions.delay_max);
        let Options { interval, groups, .. } = options;
        if options.method != Method::Tree {
            // The change spoils the current epoch, and may reach into the next.
            return (options.rpc().failure_time(), 3 * u64::from(options.epoch_rounds) * interval + 2 * delay);
        }
        let is_dead = |node: &NodeId| self.run.replicas[node.index()].is_none();
        let largest =
            |count: &dyn Fn(NodeId) -> usize| self.run.live().map(|(node, _)| count(NodeId(node))).max().unwrap_or(0) as u64;
        let depth = 1 + largest(&|node| groups.ancestors(node).count());
        let failover_count = largest(&|node| groups.parent_candidates(node).take_while(is_dead).count());
        let timeout = u64::from(options.silent_rounds) * interval;
        (
            timeout - interval,
            (failover_count + 3).saturating_mul(timeout).saturating_add((2 * depth).saturating_mul(interval + delay)),
        )
    }

    fn verdict(&self) -> Finding {
        let (timeout, settle_time) = self.time_limits();
        let suspicions = self.run.facts.iter().filter_map(|&(at, node, ref fact)| match *fact {
            Fact::Suspected { peer } => Some(Suspicion { at, node, peer }),
            Fact::Estimated { .. } => None,
        });
        let false_suspicion = self.conditions.last_false_suspicion(&suspicions.collect::<Vec<_>>(), timeout);
        let last_change =
            self.last_update.max(false_suspicion).unwrap_or(Time::ZERO).max(self.conditions.quiet_since().unwrap_or(Time::NEVER));
        let mut late =
            answered(self.run, self.outcome).into_iter().filter(|read| read.period.from.since(last_change) >= settle_time);
        let wrong_read = late.find_map(|read| {
            let Response::Estimate(answer) = read.response else { return None };
            Some(format!("at {} {}", read.period.until, self.describe_if_wrong(read.node, Some(answer.get()))?))
        });
        let flaw = wrong_read.or_else(|| self.final_answers().find_map(|(node, answer)| self.describe_if_wrong(node, answer)));
        match (flaw, self.last_update) {
            (Some(flaw), Some(at)) if self.outcome.ended.since(at) < settle_time => {
                overdue(flaw, at, settle_time, self.outcome.ended)
            }
            (flaw, _) => self.conditions.judge_final_state(flaw, false_suspicion, settle_time),
        }
    }

    fn variance_factor(&self) -> Option<f64> {
        let Run { options, .. } = self.run;
        let round_count = mean(self.run.live().map(|(_, node)| node.gossip.round_count.into()))?;
        let is_first_epoch = self.run.live().all(|(_, node)| node.gossip.epoch == FIRST_EPOCH);
        let squared_error = |node, answer| self.error(node, answer) * self.error(node, answer);
        let before = mean(self.final_answers().map(|(node, _)| squared_error(node, Some(options.initial_value(node) as f64))))?;
        let share = mean(self.final_answers().map(|(node, answer)| squared_error(node, answer)))? / before;
        let applies = options.function == Function::Mean && is_first_epoch && round_count > 0.0 && share > VARIANCE_SHARE_MIN;
        applies.then(|| libm::pow(share, 1.0 / round_count))
    }

    fn evidence(&self) -> serde_json::Value {
        let Run { options, replicas, .. } = self.run;
        let groups = options.groups.members.iter().zip(&self.truths).take(GROUPS_SHOWN_MAX).map(|(members, truth)| {
            let answers = members.iter().filter_map(|node| replicas[node.index()].as_ref()?.answer(options));
            json!({
                "first_node": members[0].to_string(),
                "live_nodes": truth.live_count,
                "true_value": truth.value,
                "lowest_answer": answers.clone().reduce(f64::min),
                "highest_answer": answers.reduce(f64::max),
            })
        });
        json!({ "groups": groups.collect::<Vec<_>>() })
    }
}

#[metrics(pub(super) METRICS)]
fn measure(judge: &Judge<'_>) -> MetricSet {
    let error = judge.final_answers().map(|(node, answer)| judge.error(node, answer)).reduce(f64::max);
    let is_accurate = error.is_some_and(|error| error <= judge.run.options.tolerance());
    let last_change = judge.conditions.quiet_since().map(|since| since.max(judge.last_update.unwrap_or(since)));
    let last_move = judge.run.facts.iter().rfind(|(_, _, fact)| matches!(fact, Fact::Estimated { .. })).filter(|_| is_accurate);
    let ledger = &judge.outcome.ledger;
    // Named links come last, and the ledger does not know whether they join regions.
    let crossing = ledger.classes().last().filter(|class| ledger.name(*class) == BETWEEN_REGIONS);
    /// Largest error of a node's answer at the end, relative to the aggregate of the absolute values
    number!("aggregate.error", error);
    /// Time from the last fault or update until no answer moves by more than the accepted error, if all end up accurate
    seconds!(
        "aggregate.settled",
        since_last_fault(last_move.zip(last_change).map(|((at, ..), since)| seconds(at.since(since))), judge.outcome)
    );
    /// Factor by which a round of gossip shrinks the variance of the estimated means, if the run ends undisturbed in its first
    /// epoch
    number!("aggregate.variance_factor", judge.variance_factor().filter(|_| last_change == Some(Time::ZERO)));
    /// Share of the messages that travel between regions
    share!("aggregate.cross_region", crossing.and_then(|class| ratio(ledger.over(class).sent, ledger.between_replicas().sent)));
}
