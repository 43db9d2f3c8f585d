//! The true conditions of a run, from the engine's records. Checks compare the nodes' answers and states with them.

mod timeline;

use quorate::judge::not_promised;
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::ledger::DropCause;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::time::format_duration;
use quorate_engine::topology::Topology;
pub(crate) use timeline::{FaultTimeline, Period};

/// The engine records no single service time. An exponential one exceeds this many means with probability 2e-9.
const SERVICE_MEANS_MAX: f64 = 20.0;

pub(crate) struct Conditions {
    pub(crate) faults: FaultTimeline,
    pub(crate) ended: Time,
    /// An upper bound on the time from sending a message to handling it, at a node that is neither paused nor slowed.
    pub(crate) delay_max: Nanos,
    /// Whether messages were lost for other reasons than faults.
    is_lossy: bool,
    has_unrecorded_crashes: bool,
    has_byzantine_nodes: bool,
}

/// A node's conclusion that a silent peer has failed.
pub(crate) struct Suspicion {
    pub(crate) at: Time,
    pub(crate) node: NodeId,
    pub(crate) peer: NodeId,
}

impl Conditions {
    pub(crate) fn new(setup: &Setup, outcome: &Outcome) -> Conditions {
        let drops = DropCause::ALL.into_iter().zip(outcome.ledger.between_replicas().dropped);
        let losses = drops.filter(|(cause, _)| !matches!(cause, DropCause::Down | DropCause::Partition));
        let degradations = outcome.strikes.iter().filter(|record| matches!(record.planned.fault, Fault::Degrade(..)));
        Conditions {
            faults: FaultTimeline::new(setup, outcome),
            ended: outcome.ended,
            delay_max: delay_max(setup, outcome),
            is_lossy: losses.map(|(_, count)| count).sum::<u64>() > degradations.map(|record| record.messages_lost).sum(),
            has_unrecorded_crashes: outcome.overflows > 0,
            has_byzantine_nodes: !outcome.faulty.is_empty(),
        }
    }

    /// The end of the last fault: 0 without faults, and `None` if one is still in effect.
    pub(crate) fn quiet_since(&self) -> Option<Time> {
        Some(self.faults.last_fault_end(self.ended).unwrap_or(Time::ZERO)).filter(|end| *end <= self.ended)
    }

    /// The reason why a live node may fail to answer within `timeout` although no fault is in effect.
    pub(crate) fn unreliability(&self, timeout: Nanos) -> Option<String> {
        if self.is_lossy {
            return Some("the network loses messages".to_string());
        }
        (2 * self.delay_max >= timeout).then(|| format!("a round trip can take {}", format_duration(2 * self.delay_max)))
    }

    pub(crate) fn is_false(&self, suspicion: &Suspicion, timeout: Nanos) -> bool {
        self.faults.is_up_throughout(suspicion.peer, Period::before(suspicion.at, timeout))
    }

    /// The time of the last false suspicion that the network can explain.
    pub(crate) fn last_false_suspicion(&self, suspicions: &[Suspicion], timeout: Nanos) -> Option<Time> {
        self.unreliability(timeout)?;
        suspicions.iter().rfind(|suspicion| self.is_false(suspicion, timeout)).map(|suspicion| suspicion.at)
    }

    /// Judges a property that must hold `repair_time` after the last fault or false suspicion. `flaw` describes the final state
    /// if that lacks the property.
    pub(crate) fn judge_final_state(&self, flaw: Option<String>, false_suspicion: Option<Time>, repair_time: Nanos) -> Verdict {
        let Some(flaw) = flaw else { return Verdict::Ok };
        let Some(quiet_since) = self.quiet_since() else {
            return Verdict::NotJudged(format!("{flaw}, but a fault is still in effect"));
        };
        let is_recent = |at: &Time| self.ended.since(*at) < repair_time;
        if is_recent(&quiet_since) {
            let allowed = format_duration(repair_time);
            Verdict::NotJudged(format!("{flaw}, but the run ended within the {allowed} allowed to settle after {quiet_since}"))
        } else if let Some(at) = false_suspicion.filter(is_recent) {
            Verdict::NotJudged(format!("{flaw}, but at {at} lost or late messages made a live node count as failed"))
        } else {
            Verdict::Violation(format!("{flaw}, although there has been no fault since {quiet_since}"))
        }
    }

    /// Completes a check. Its verdict stands only if all crashes are known and all nodes were honest.
    pub(crate) fn check(&self, info: CheckInfo, verdict: Verdict) -> Check {
        let verdict = if self.has_unrecorded_crashes {
            Verdict::Unknown("a full inbox crashed a host at an unrecorded time; write overflow = \"shed\"".to_string())
        } else {
            excuse(verdict, || self.has_byzantine_nodes.then(|| "a node was byzantine".to_string()))
        };
        Check { name: info.name, verdict }
    }
}

/// Turns a violation into "not judged" if the run broke an assumption of the protocol.
pub(crate) fn excuse(verdict: Verdict, broken_assumption: impl FnOnce() -> Option<String>) -> Verdict {
    match matches!(verdict, Verdict::Violation(_)).then(broken_assumption).flatten() {
        Some(reason) => not_promised(&verdict, &reason),
        None => verdict,
    }
}

fn delay_max(setup: &Setup, outcome: &Outcome) -> Nanos {
    let by_kind = setup.settings().services_by_kind.iter().map(|kind| &kind.service);
    let services = setup.hosts.iter().map(|hosts| &hosts.service).chain(by_kind).flatten();
    let service = services.map(|service| (SERVICE_MEANS_MAX * service.distribution().mean()) as Nanos).max().unwrap_or(0);
    let waits = outcome.host_waits.longest + outcome.link_waits.longest + service.min(outcome.ended.0);
    let is_direct = setup.network.topology == Topology::Mesh && setup.network.changes.is_empty();
    let hop_count = if is_direct { 1 } else { u64::from(setup.nodes) };
    (outcome.ledger.delays().quantile(1.0).unwrap_or(0) + waits).saturating_mul(hop_count).min(outcome.ended.0)
}

/// An operation that got a response.
pub(crate) struct Answered<'a, A: Actor> {
    pub(crate) request: &'a A::Request,
    pub(crate) response: &'a A::Response,
    pub(crate) period: Period,
    pub(crate) operation: &'a OperationOutcome,
}

/// The answered operations, in the order of their invocation.
pub(crate) fn answered<'a, A: Actor>(run: &RunView<'a, A>, outcome: &'a Outcome) -> Vec<Answered<'a, A>> {
    let answers = run.client_calls.iter().zip(&outcome.operations).filter_map(|((request, response), operation)| {
        let period = Period { from: operation.invoked()?, until: operation.completed()? };
        Some(Answered { request, response: response.as_ref()?, period, operation })
    });
    let mut answers: Vec<_> = answers.collect();
    answers.compact_sort_by_key(|answer| answer.period.from);
    answers
}

/// The mean, or `None` without values.
pub(crate) fn mean(values: impl IntoIterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.into_iter().fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    (count > 0.0).then(|| sum / count)
}

/// Keeps the metrics that have a value.
pub(crate) fn measured(metrics: &[(MetricInfo, Option<f64>)]) -> Vec<(&'static str, f64)> {
    metrics.iter().filter_map(|(info, value)| Some((info.name, value.filter(|value| value.is_finite())?))).collect()
}
