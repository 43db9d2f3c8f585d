//! The checks. The monitor sees attempts and replies on the network, and keeps its own counts. From a caller it takes only the
//! times at which an attempt or a call ended, and at which a breaker changed or a replica was ejected.

mod answers;
mod attempts;
mod recovery;
mod traffic;

use super::Replica;
use super::messages::{Access, Event, Msg, Request, Status};
use super::metrics::Tallies;
use super::options::Settings;
use crate::timing::{DRIFT_TOLERATED_PERCENT, excuse_drift};
use quorate::judge::require;
use quorate::prelude::*;
use traffic::Traffic;

const AT_MOST_ONCE: &str = "effect-at-most-once";
const WAS_SERVED: &str = "success-was-served";
const RETRIES_BOUNDED: &str = "retries-bounded";
const BREAKER_HOLDS: &str = "breaker-holds";
const LESS_LOADED: &str = "prefers-less-loaded";
const NO_HERD: &str = "no-herd";
const NOT_NEGATIVE: &str = "durations-not-negative";
const HEDGES_AT_ONCE: &str = "hedges-at-once";
const EJECTIONS_HOLD: &str = "ejections-hold";
const RECOVERS: &str = "recovers";

pub(super) const CHECKS: &[CheckInfo] = &[
    CheckInfo::new(
        RECOVERS,
        "within recovery-time of the last fault or burst of load, operations succeed about as often as before; chance accuses fewer than one in a million runs",
    ),
    CheckInfo::new(AT_MOST_ONCE, "at most one attempt of a call that is not idempotent is processed"),
    CheckInfo::new(WAS_SERVED, "a call succeeds only if a replica has served one of its attempts"),
    CheckInfo::new(
        RETRIES_BOUNDED,
        "no call exceeds its attempts, and no caller exceeds max-requests, or retries more often than its tokens can pay for",
    ),
    CheckInfo::new(
        BREAKER_HOLDS,
        "a circuit breaker follows the results of attempts; once open it waits, and then lets only its probes through",
    ),
    CheckInfo::new(LESS_LOADED, "a balancer that compares connections takes the lowest of its choices, counting recent errors"),
    CheckInfo::new(
        NO_HERD,
        "two-choices does not take the same replica more often in a row than chance explains once in 10^14 calls",
    ),
    CheckInfo::new(NOT_NEGATIVE, "no balancer measures a negative response time"),
    CheckInfo::new(HEDGES_AT_ONCE, "with hedge-on-failure, a call whose attempts have all failed hedges or ends at once"),
    CheckInfo::new(EJECTIONS_HOLD, "a caller ejects a replica only after failures and within its limits, and then avoids it"),
];

pub(super) const INVARIANTS: &[ActionCheck<Replica>] = &[answers::CHECK, attempts::CHECK];

pub(super) fn report(run: &RunView<'_, Replica>, report: &mut Report) {
    if run.monitor.has_byzantine_node {
        report.revise_all(|finding, _| {
            finding.or_else(|| Finding::not_judged("services promise nothing once a node is byzantine"))
        });
    }
    let count = run.monitor.failed_hedged_count;
    report.revise(HEDGES_AT_ONCE, |finding| match count {
        0 => Finding::nothing_seen("no attempt of a call with hedge-on-failure failed"),
        _ => finding.with_cases(count),
    });
    excuse_drift(&[attempts::ATTEMPTS_JUSTIFIED], DRIFT_TOLERATED_PERCENT, run.job, report);
    excuse_drift(&[BREAKER_HOLDS, LESS_LOADED, EJECTIONS_HOLD], traffic::SLACK_DRIFT_PERCENT, run.job, report);
    recovery::report_recovery(run, report);
}

type Judgement = Result<(), PropertyViolation>;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Observer {
    pub(super) tallies: Tallies,
    /// The monitor does not see the messages of such a node, so its counts are incomplete.
    has_byzantine_node: bool,
    /// Only a fact comes with the options and can fail, so messages wait here for the next one.
    unjudged: Vec<(Time, NodeId, NodeId, Msg)>,
    /// By caller and edge.
    traffic: ChunkMap<(NodeId, usize), Traffic>,
    /// By caller and id: the calls in progress, and all that are not idempotent.
    calls: ChunkMap<(NodeId, u64), SeenCall>,
    /// The replicas that have begun to drain, and have not restarted since.
    draining: ChunkSet<NodeId>,
    /// The failed attempts of calls with `hedge-on-failure`.
    failed_hedged_count: usize,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct SeenCall {
    is_idempotent: bool,
    attempt_count: u32,
    failure_count: u32,
    /// With `hedge-on-failure`: when the last unanswered attempt failed, until the next one is sent.
    idle_since: Option<Time>,
    is_served: bool,
    /// By attempt, if the call is not idempotent: the replica that processed it, or `None` once it was refused. A replica does
    /// both only if it restarts between two copies that the network made, which is not the caller's fault.
    processed: ChunkMap<u32, Option<NodeId>>,
}

impl SeenCall {
    /// Judges the time at which the call makes its next attempt or ends.
    fn judge_idle_time(&mut self, id: u64, now: Time) -> Judgement {
        let since = self.idle_since.take().unwrap_or(now);
        require(since == now, HEDGES_AT_ONCE, || {
            format!("all attempts of call {id} had failed at {since}, but it neither hedged nor ended until {now}")
        })
    }
}

impl Monitor<Replica> for Observer {
    const PROPERTIES: &'static [&'static str] = &[
        AT_MOST_ONCE,
        WAS_SERVED,
        RETRIES_BOUNDED,
        BREAKER_HOLDS,
        LESS_LOADED,
        NO_HERD,
        NOT_NEGATIVE,
        HEDGES_AT_ONCE,
        EJECTIONS_HOLD,
    ];
    const SEES_MESSAGES: bool = true;

    fn message_sent(&mut self, at: Time, from: NodeId, to: NodeId, message: &Msg) {
        let message = match *message {
            Msg::Call(Request { access: Access::Plain | Access::Read, .. }) | Msg::Resend(_) | Msg::Reply { .. } => *message,
            Msg::ConnectionRefused { call, attempt } | Msg::Declined { call, attempt } => {
                Msg::Reply { call, attempt, status: Status::Refused }
            }
            _ => return,
        };
        self.unjudged.push((at, from, to, message));
    }

    fn byzantine(&mut self, _: NodeId) {
        self.has_byzantine_node = true;
    }

    fn fact_at(&mut self, settings: &Settings, now: Time, node: NodeId, event: &Event) -> Judgement {
        self.tallies.record(settings, now, node, event);
        let mut judgement = Ok(());
        for index in 0..self.unjudged.len() {
            judgement = judgement.and(match self.unjudged[index] {
                (at, from, to, Msg::Call(request)) => self.judge_attempt(settings, at, from, to, request.call),
                (_, from, to, Msg::Reply { call, attempt, status }) => self.judge_reply(from, (to, call), attempt, status),
                (_, from, _, Msg::Resend(request)) => {
                    // The declined attempt may still take effect, at its new replica.
                    self.calls.get_mut(&(from, request.call)).map(|call| call.processed.remove(&request.attempt));
                    Ok(())
                }
                _ => Ok(()),
            });
        }
        self.unjudged.clear();
        judgement = judgement.and(self.judge_event(settings, now, node, *event));
        if self.has_byzantine_node { Ok(()) } else { judgement }
    }
}

impl Observer {
    fn traffic(&mut self, settings: &Settings, caller: NodeId, edge: usize) -> &mut Traffic {
        self.traffic.entry((caller, edge)).or_insert_with(|| Traffic::new(&settings.service_of(caller).edges[edge]))
    }

    fn judge_attempt(&mut self, settings: &Settings, at: Time, from: NodeId, to: NodeId, id: u64) -> Judgement {
        self.tallies.record_attempt(settings, at, to);
        let index = settings.edge_between(from, to);
        let edge = &settings.service_of(from).edges[index];
        let call = self.calls.entry((from, id)).or_default();
        call.is_idempotent = edge.options.idempotent;
        call.attempt_count += 1;
        let (count, limit) = (call.attempt_count, edge.options.attempts);
        let idle_time = call.judge_idle_time(id, at);
        self.traffic(settings, from, index).judge_attempt(settings, edge, at, to, count == 1).and(idle_time)?;
        require(count <= limit, RETRIES_BOUNDED, || format!("call {id} makes {count} attempts, but may make {limit}"))
    }

    fn judge_reply(&mut self, from: NodeId, (caller, id): (NodeId, u64), attempt: u32, status: Status) -> Judgement {
        let Some(call) = self.calls.get_mut(&(caller, id)) else { return Ok(()) };
        call.is_served |= status == Status::Served;
        if call.is_idempotent || matches!(status, Status::Version(_)) {
            return Ok(());
        }
        call.processed.entry(attempt).or_insert(Some(from)).take_if(|_| status == Status::Refused);
        let replicas: Vec<&NodeId> = call.processed.values().flatten().collect();
        require(replicas.len() <= 1, AT_MOST_ONCE, || {
            format!("call {id} of {caller} is not idempotent, but took effect at {} and again at {}", replicas[0], replicas[1])
        })
    }

    fn judge_event(&mut self, settings: &Settings, now: Time, node: NodeId, event: Event) -> Judgement {
        let edges = &settings.service_of(node).edges;
        match event {
            Event::Booted => {
                self.draining.remove(&node);
                (0..edges.len()).for_each(|edge| drop(self.traffic.remove(&(node, edge))));
            }
            Event::Draining => _ = self.draining.insert(node),
            Event::BreakerOpened { edge, .. } => {
                return self.traffic(settings, node, edge).judge_transition(&edges[edge].options, Some(now));
            }
            Event::BreakerClosed { edge, .. } => {
                return self.traffic(settings, node, edge).judge_transition(&edges[edge].options, None);
            }
            Event::Ejected { callee } => {
                let edge = settings.edge_between(node, callee);
                return self.traffic(settings, node, edge).judge_ejection(settings, &edges[edge], now, callee);
            }
            Event::HedgeDue { call } => {
                if let Some(call) = self.calls.get_mut(&(node, call)) {
                    self.failed_hedged_count += 1;
                    call.failure_count += 1;
                    call.idle_since = (call.failure_count == call.attempt_count).then_some(now);
                }
            }
            Event::AttemptEnded { callee, is_success, response_time } => {
                let edge = settings.edge_between(node, callee);
                self.traffic(settings, node, edge).end_attempt(&edges[edge], now, callee, is_success);
                let evidence = || format!("the response time of {callee} is measured as -{}", Time(response_time.unsigned_abs()));
                return require(response_time >= 0, NOT_NEGATIVE, evidence);
            }
            Event::CallEnded { edge, call, is_success } => {
                let is_served = self.calls.get(&(node, call)).map(|call| call.is_served);
                let idle_time = self.calls.get_mut(&(node, call)).map_or(Ok(()), |seen| seen.judge_idle_time(call, now));
                if is_served.is_none() {
                    self.traffic(settings, node, edge).count_unsent_call();
                } else if edges[edge].options.idempotent {
                    self.calls.remove(&(node, call));
                }
                let evidence = || format!("call {call} succeeds, but no replica has served it");
                return require(!is_success || is_served == Some(true), WAS_SERVED, evidence).and(idle_time);
            }
            _ => {}
        }
        Ok(())
    }
}
