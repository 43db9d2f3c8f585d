//! Checks the history of a finished run, and measures what Maelstrom reports.

mod convergence;
mod durability;
mod echo;
mod evidence;
mod final_reads;
mod leases;
mod locks;
mod observation;
mod queue;
mod stability;
mod watches;

use crate::cluster::{Shared, State};
use crate::options::Options;
use crate::own::{CONVERGES, OWN};
use crate::workloads::{Request, Response, Tally};
pub(crate) use evidence::format_time;
pub(crate) use observation::Observation;
use quorate_check::Verdict;
use quorate_check::budget::Budget;
use quorate_check::checks::{Check as HistoryCheck, Judgement, find_check};
use quorate_check::history::{Call, History, Operation};
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkMap;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::time::SECOND;
use quorate_harness::check_info::{CheckInfo, CheckKind, concat_arrays};
use quorate_harness::hosted::PROBE_MESSAGES;
use quorate_harness::judge::{Cases, CasesOfChecks, Finding, IntoFinding, Status};
use quorate_harness::metric_info::MetricInfo;
use std::cell::OnceCell;

const SUCCEEDS: CheckInfo = CheckInfo::new("succeeds", "each kind of request succeeds at least once");
const ECHO: CheckInfo = CheckInfo::new("echo", "for echo: each reply repeats its request");
const UNIQUE: CheckInfo = CheckInfo::new("unique", "for unique-ids: no id is generated twice");
const NOTHING_LOST: CheckInfo = CheckInfo::new(
    "nothing-lost",
    "for broadcast and g-set: each final read has all acknowledged values, and none that was never sent",
);
const FINAL_READS: CheckInfo = CheckInfo::new(
    "final-reads",
    "for counters: each final read is the acknowledged sum, plus some additions with an unknown outcome",
);
const LINEARIZABLE: CheckInfo = CheckInfo::new("linearizable", "for lin-kv: each key is linearizable").of_kind(CheckKind::Safety);
const ISOLATION: CheckInfo = CheckInfo::new("isolation", "for transactions: the history has each of the consistency-models");
const LOG: CheckInfo =
    CheckInfo::new("log", "for kafka: no acknowledged message is lost, and consumers neither skip nor go back");
const TOTAL_QUEUE: CheckInfo =
    CheckInfo::new("total-queue", "for queue: each acknowledged element is dequeued at least once, and none is made up");
const EXCLUSION: CheckInfo = CheckInfo::new("mutual-exclusion", "for lock: no two clients hold a lock at the same time");
const FENCING: CheckInfo = CheckInfo::new("fencing", "for fenced-lock: a lock's tokens grow, and no two clients get the same");
const LEASE_KEPT: CheckInfo = CheckInfo::new("lease-kept", "for lease: a key keeps its lease for lease-ttl after each renewal");
const RELIABLE_WATCH: CheckInfo =
    CheckInfo::new("reliable-watch", "for watch: each watcher gets every acknowledged write once, in the order of revisions");

pub(crate) const CHECKS: [CheckInfo; 14] = concat_arrays(
    [SUCCEEDS, ECHO, UNIQUE, NOTHING_LOST, FINAL_READS, LINEARIZABLE, ISOLATION, LOG, CONVERGES],
    [TOTAL_QUEUE, EXCLUSION, FENCING, LEASE_KEPT, RELIABLE_WATCH],
);

const SERVER_MESSAGES: MetricInfo = MetricInfo::count(
    "per_op.server_messages",
    "Messages between nodes and to and from services, per requested operation: Maelstrom's msgs-per-op of servers",
);
const ALL_MESSAGES: MetricInfo =
    MetricInfo::count("per_op.all_messages", "The same with the messages of clients: Maelstrom's msgs-per-op of all");

const PROBE_TRAFFIC: MetricInfo =
    MetricInfo::count(PROBE_MESSAGES, "Messages that nodes sent because of probes. They count in the other metrics too");

pub(crate) const METRICS: [MetricInfo; 13] = concat_arrays(EARLIER_METRICS, [durability::UNREAD_CRASHES, PROBE_TRAFFIC]);
const EARLIER_METRICS: [MetricInfo; 11] = concat_arrays(METRICS_OF_MAELSTROM, FURTHER_METRICS);
const FURTHER_METRICS: [MetricInfo; 5] = concat_arrays(crate::operator::METRICS, queue::METRICS);
const METRICS_OF_MAELSTROM: [MetricInfo; 6] = concat_arrays([SERVER_MESSAGES, ALL_MESSAGES], stability::METRICS);

/// After a restart, a server has at least this long to get ready, and twice the time of the start-up.
const RESTART_TIME_MIN: u64 = 5 * SECOND;

/// A kind of request that failed this often is broken. Fewer attempts may all have met a fault.
const ATTEMPTS_FOR_VIOLATION: usize = 10;
const SEARCH_STEPS_MAX: u64 = 200_000_000;
const MEMORY_BYTES_MAX: u64 = 1 << 30;

/// A finished run. Operations have the same index in `calls` and in the outcome, which is their id in the history.
pub(crate) struct Run<'a> {
    pub(crate) options: &'a Options,
    pub(crate) outcome: &'a Outcome,
    pub(crate) calls: &'a [(Request, Option<Response>)],
    pub(crate) history: &'a History,
    /// Starts empty; see [`Run::history_with_drains`].
    pub(crate) drained_history: OnceCell<History>,
    /// Whether each node is up at the end, and can answer requests.
    pub(crate) is_up: &'a [bool],
    pub(crate) state: &'a State,
    pub(crate) setup: &'a Setup,
    pub(crate) is_faultless: bool,
}

/// The check of a workload.
pub(crate) fn check_of(workload: &str) -> Option<CheckInfo> {
    Some(match workload {
        OWN => return None,
        "echo" => ECHO,
        "unique-ids" => UNIQUE,
        "broadcast" | "g-set" => NOTHING_LOST,
        "g-counter" | "pn-counter" => FINAL_READS,
        "lin-kv" => LINEARIZABLE,
        "kafka" => LOG,
        "queue" => TOTAL_QUEUE,
        "lock" => EXCLUSION,
        "fenced-lock" => FENCING,
        "lease" => LEASE_KEPT,
        "watch" => RELIABLE_WATCH,
        _ => ISOLATION,
    })
}

/// The checks of a run that the program's misconduct has ended.
pub(crate) fn unjudged_checks(workload: &str) -> Vec<(CheckInfo, Finding)> {
    [SUCCEEDS].into_iter().chain(check_of(workload)).map(|check| (check, Finding::not_judged("the run ended early"))).collect()
}

/// What the checks of a workload judge.
pub(crate) const CASES: &[CasesOfChecks] = &[
    (Cases::Requests, &[SUCCEEDS.name]),
    (Cases::Answers, &[ECHO.name, UNIQUE.name, NOTHING_LOST.name, FINAL_READS.name, LINEARIZABLE.name, ISOLATION.name, LOG.name]),
];

/// Gives each session of a consumer of `kafka` a process of its own, because only its polls continue each other.
pub(crate) fn separate_sessions(history: &mut History, calls: &[(Request, Option<Response>)]) {
    let first_free = history.operations.iter().map(|operation| operation.process + 1).max().unwrap_or(0);
    let mut processes = ChunkMap::new();
    for operation in history.operations.iter_mut().filter(|operation| operation.call == Call::Poll) {
        let session = calls[operation.id as usize].0.poll.as_ref().and_then(|poll| poll.session).ok_or(operation.id);
        let next = first_free + processes.len() as i64;
        operation.process = *processes.entry(session).or_insert(next);
    }
}

fn run_check(check: &HistoryCheck, history: &History) -> Judgement {
    (check.judge)(history, &mut Budget::new(SEARCH_STEPS_MAX, MEMORY_BYTES_MAX))
}

impl Run<'_> {
    pub(crate) fn checks(&self, readiness: &Verdict) -> Vec<(CheckInfo, Finding)> {
        let judge = |name: &str| match find_check(name) {
            _ if name == FENCING.name => self.judge_fencing(),
            _ if name == LEASE_KEPT.name => self.judge_leases(),
            _ if name == RELIABLE_WATCH.name => self.judge_watches(),
            None => self.judge_isolation(),
            Some(check) if name == TOTAL_QUEUE.name => self.judge_queue(check),
            Some(check) if name == EXCLUSION.name => self.judge_exclusion(check),
            Some(check) if name == ECHO.name => self.judge(check, self.history).or_else(|| self.judge_failed_echoes()),
            Some(check) if name == LOG.name => self.judge_logs(check),
            Some(check) if [NOTHING_LOST.name, FINAL_READS.name].contains(&name) => self.judge_final_reads(check),
            Some(check) => self.judge(check, self.history),
        };
        // Requests that wait for a node to become ready say nothing about their kinds.
        let successes =
            if *readiness == Verdict::Ok { self.judge_successes() } else { Verdict::NotJudged("a node is not ready".into()) };
        let of_workload = check_of(self.options.workload).map(|check| (check, judge(check.name)));
        [(SUCCEEDS, successes.into_finding())].into_iter().chain(of_workload).collect()
    }

    /// `client_messages` is the number of requests and replies.
    pub(crate) fn metrics(&self, client_messages: u64) -> Vec<(&'static str, f64)> {
        let operations = self.outcome.operations.iter().filter(|operation| operation.invoked().is_some()).count();
        let servers = self.outcome.ledger.between_replicas().sent;
        let per_operation = [(SERVER_MESSAGES.name, servers), (ALL_MESSAGES.name, servers + client_messages)];
        let per_operation = per_operation.into_iter().filter(|_| operations > 0);
        // A value that never arrives has no latency, and leaving it out would make the loss look like a fast delivery.
        let has_lost_values = self.convergence().is_some_and(|convergence| convergence.missing > 0);
        per_operation
            .map(|(name, count)| (name, count as f64 / operations as f64))
            .chain(if has_lost_values { Vec::new() } else { stability::metrics(self.history) })
            .chain(self.queue_metrics())
            .chain(self.durability_metric())
            .chain(self.has_probes().then_some((PROBE_MESSAGES, self.state.probing.message_count as f64)))
            .collect()
    }

    pub(crate) fn has_probes(&self) -> bool {
        !self.options.operations.probes.is_empty()
    }

    fn outcome_of(&self, operation: &Operation) -> &OperationOutcome {
        &self.outcome.operations[operation.id as usize]
    }

    fn judge(&self, check: &HistoryCheck, history: &History) -> Finding {
        self.in_terms_of_nodes(check, run_check(check, history))
    }

    fn in_terms_of_nodes(&self, check: &HistoryCheck, mut judgement: Judgement) -> Finding {
        if matches!(judgement.verdict, Verdict::Violation(_)) {
            judgement.verdict = Verdict::Violation(self.name_nodes(check.name, &judgement));
        }
        let mut finding = judgement.into_finding();
        finding.operations.retain(|operation| operation.index() < self.calls.len());
        finding.nodes = finding.operations.iter().map(|operation| self.outcome.responder(*operation)).collect();
        finding
    }

    fn judge_isolation(&self) -> Finding {
        let mut worst = Finding::default();
        for check in &self.options.isolation_checks {
            let finding = self.judge(check, self.history);
            match finding.status {
                Status::Violated => return finding,
                Status::Undecided => worst = Finding::undecided(format!("{}: {}", check.name, finding.reason)),
                _ => {}
            }
        }
        worst
    }

    fn judge_successes(&self) -> Verdict {
        let tallies = &self.state.clients.tallies.by_kind;
        // A compare-and-set may fail because of a write whose outcome is unknown.
        let is_failing =
            |(kind, tally): &(&String, &Tally)| !tally.has_succeeded && tally.attempts > if *kind == "cas" { 4 } else { 0 };
        let Some((kind, tally)) = tallies.iter().filter(is_failing).max_by_key(|(_, tally)| tally.attempts) else {
            return Verdict::Ok;
        };
        let reason = match (tally.answer_count, &tally.last_error) {
            (1.., _) => format!("no {kind}_ok reached its client before the timeout, of {} that nodes wrote", tally.answer_count),
            (0, Some(error)) => format!("the last error was {error}"),
            (0, None) => self.silence_remedy(kind, tally.last_node),
        };
        let evidence = format!("no {kind} succeeded, of {} that reached a node; {reason}", tally.attempts);
        let has_no_excuse = self.is_faultless && self.has_failed_early();
        if tally.attempts >= ATTEMPTS_FOR_VIOLATION || has_no_excuse {
            Verdict::Violation(evidence)
        } else if self.options.operations.has_listed() && (!self.is_faultless || tally.last_error.is_some()) {
            // A short list, as shrinking writes it, may have only the request that a right program has to refuse.
            Verdict::NotJudged(evidence)
        } else {
            Verdict::Unknown(evidence)
        }
    }

    /// Advice for a node that has not answered a request of this kind.
    fn silence_remedy(&self, kind: &str, node: Option<NodeId>) -> String {
        let life = node.and_then(|node| Some((self.state.lives[node.index()].as_ref()?, &self.options.node_names[node.index()])));
        let remedy = life.and_then(|(life, name)| {
            life.stray_remedy()
                .or_else(|| life.waits_for_server().then(|| format!("{name} had not got ready again when the run ended")))
        });
        let errors = life.map(|(life, name)| life.quote_errors(name)).unwrap_or_default();
        remedy.unwrap_or_else(|| format!("reply with {kind}_ok, and flush standard output")) + &errors
    }

    /// Whether all operations failed, and the first had a second to succeed.
    fn has_failed_early(&self) -> bool {
        let operations = &self.history.operations;
        let first = operations.first().and_then(|operation| self.outcome_of(operation).invoked());
        first.is_some_and(|first| first + SECOND <= self.outcome.ended) && !operations.iter().any(Operation::is_ok)
    }

    /// The verdict on `initialises` in a run that no deadline has ended.
    pub(crate) fn judge_readiness(&self, shared: &Shared) -> Verdict {
        let limit = self.outcome.ended.0.saturating_sub(RESTART_TIME_MIN.max(2 * self.state.start_up.head_start));
        let evidence = (0..).map(NodeId).zip(&self.state.lives).find_map(|(node, life)| {
            let (life, name) = (life.as_ref()?, shared.name(node));
            let words = life.describe_unready().or_else(|| life.describe_waiting(limit))?;
            let evidence = format!("{name} {words}{}", life.quote_errors(name));
            Some(format!("{evidence}{}", life.diagnose(shared, node, &evidence)))
        });
        evidence.map_or(Verdict::Ok, Verdict::Unknown)
    }
}
