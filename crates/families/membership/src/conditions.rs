//! The true conditions of a run, from the engine's records. Checks compare the nodes' answers and states with them.

use quorate::judge::{byzantine_node, overdue};
use quorate::liveness::{baseline_loss, is_hindered_until_end, unless_delayed};
use quorate::prelude::*;
pub(crate) use quorate_engine::fault::timeline::Period;
use quorate_engine::fault::timeline::{FaultTimeline, Impairment, Periods};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;
use quorate_engine::time::format_duration;
use quorate_engine::topology::Topology;

/// The engine records no single service time. An exponential one exceeds this many means with probability 2e-9.
const SERVICE_MEANS_MAX: f64 = 20.0;

pub(crate) struct Conditions {
    pub(crate) faults: FaultTimeline,
    /// Faults that keep running nodes from hearing each other count while they last. All other faults count as instants.
    pub(crate) disturbances: Periods,
    /// The periods in which messages may have waited at a paused or slow node.
    pub(crate) stalls: Periods,
    pub(crate) ended: Time,
    /// An upper bound on the time from sending a message to handling it, at a node that is neither paused nor slowed.
    pub(crate) delay_max: Nanos,
    /// Whether messages were lost for other reasons than faults.
    is_lossy: bool,
    is_hindered_until_end: bool,
    byzantine_node: Option<&'static str>,
}

/// A node's conclusion that a silent peer has failed.
pub(crate) struct Suspicion {
    pub(crate) at: Time,
    pub(crate) node: NodeId,
    pub(crate) peer: NodeId,
}

impl Conditions {
    pub(crate) fn new(setup: &Setup, outcome: &Outcome) -> Conditions {
        let faults = outcome.faults();
        Conditions {
            faults: faults.clone(),
            disturbances: faults.disturbances(Impairment::DISTURBANCES),
            stalls: faults.periods(&[Impairment::Paused, Impairment::SlowHost]),
            ended: outcome.ended,
            delay_max: delay_max(setup, outcome),
            is_lossy: baseline_loss(outcome) > 0.0,
            is_hindered_until_end: is_hindered_until_end(outcome),
            byzantine_node: byzantine_node(outcome),
        }
    }

    /// The end of the last fault: 0 without faults, and `None` if one is still in effect.
    pub(crate) fn quiet_since(&self) -> Option<Time> {
        Some(self.disturbances.last_end(self.ended).unwrap_or(Time::ZERO)).filter(|end| *end <= self.ended)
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
    pub(crate) fn judge_final_state(&self, flaw: Option<String>, false_suspicion: Option<Time>, repair_time: Nanos) -> Finding {
        let Some(flaw) = flaw else { return Finding::default() };
        let (since, recent) = (self.faults.timely_since(), false_suspicion.filter(|at| self.ended.since(*at) < repair_time));
        let finding =
            overdue(format!("{flaw}, although no fault has begun or ended since {since}"), since, repair_time, self.ended);
        let suspicion = recent.map(|at| format!("at {at} lost or late messages made a live node count as failed"));
        unless_delayed(finding, self.is_hindered_until_end, suspicion)
    }

    /// Adds the findings to a report. A violation stands only if all nodes were honest.
    pub(crate) fn add_to(&self, report: &mut Report, findings: impl IntoIterator<Item = (CheckInfo, Finding)>) {
        report.judge_all(findings.into_iter().map(|(check, finding)| (check, finding.unless(self.byzantine_node))));
    }
}

fn delay_max(setup: &Setup, outcome: &Outcome) -> Nanos {
    // The outcome knows neither the waits in outboxes nor the times for bytes.
    if setup.hosts.iter().any(|hosts| hosts.has_transfer_time()) {
        return outcome.ended.0;
    }
    let by_kind = setup.hosts.iter().flat_map(|hosts| &hosts.services_by_kind).map(|kind| &kind.service);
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
    /// The node that answered.
    pub(crate) node: NodeId,
}

/// The answered operations, in the order of their invocation.
pub(crate) fn answered<'a, A: Actor>(run: &RunView<'a, A>, outcome: &'a Outcome) -> Vec<Answered<'a, A>> {
    let answers =
        run.client_calls.iter().zip(&outcome.operations).zip(0..).filter_map(|(((request, response), operation), id)| {
            let period = Period { from: operation.invoked()?, until: operation.completed()? };
            Some(Answered { request, response: response.as_ref()?, period, node: outcome.responder(OpId(id)) })
        });
    let mut answers: Vec<_> = answers.collect();
    answers.compact_sort_by_key(|answer| answer.period.from);
    answers
}
