//! The checks and metrics that all election protocols share. They are computed from a [`Timeline`] of the nodes' role changes,
//! which the nodes report as facts. An *overlap* is a period with more than one leader.

use super::lasting_faults::find_lasting_fault;
use super::role::Fact;
use super::synchrony::find_synchrony_violation;
use super::timeline::{self, Election, Overlap, Status, Timeline};
use quorate::prelude::*;
use quorate::registry::{Job, ReportDetail};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{format_duration, seconds};
use serde_json::{Map, Value, json};

pub(super) const ONE_LEADER: CheckInfo = CheckInfo::new("one-leader", "no two running nodes lead at the same time");
pub(super) const ONE_LEADER_IF_SYNCHRONOUS: CheckInfo = CheckInfo::new(
    ONE_LEADER.name,
    "no two running nodes lead at the same time; an overlap after a partition, a pause, or a lost or late message is reported but not judged",
);
pub(super) const LEADER_AGREED: CheckInfo =
    CheckInfo::new("leader-agreed", "after the network has settled, all running nodes agree on a running leader");

const OVERLAP_TIME: MetricInfo = MetricInfo::seconds(
    "election.overlap",
    "Total time with two or more running leaders; an instant in which one of them answers counts as 1 ns",
);
const LEADERLESS_TIME: MetricInfo =
    MetricInfo::seconds("election.leaderless", "Total time without a running leader, including startup");
const MESSAGES_PER_ELECTION: MetricInfo =
    MetricInfo::count("election.messages", "Messages per successful election, excluding heartbeats and acknowledgements");
const MEAN_ELECTION_TIME: MetricInfo =
    MetricInfo::seconds("election.time", "Mean time from the first candidacy until a node wins");
const TIME_TO_AGREEMENT: MetricInfo = MetricInfo::seconds(
    "election.settled",
    "Time from the last fault or heal until all running nodes reach lasting agreement on a leader",
);
const ELECTIONS_WON: MetricInfo = MetricInfo::count("election.won", "Elections that produced a leader");
const LEADERS_MAX: MetricInfo = MetricInfo::count("election.leaders_max", "Largest number of running leaders at one time");
pub(super) const METRICS: &[MetricInfo] =
    &[OVERLAP_TIME, LEADERLESS_TIME, MESSAGES_PER_ELECTION, MEAN_ELECTION_TIME, TIME_TO_AGREEMENT, ELECTIONS_WON, LEADERS_MAX];

/// Once faults have ended, a leader must be elected within this many election attempts.
const ATTEMPTS_MAX: u64 = 6;
/// The maximum number of nodes, elections or overlaps that a verdict or the JSON evidence lists.
const ITEMS_SHOWN_MAX: usize = 10;

/// What a protocol guarantees with the options of a run.
pub(super) struct Guarantees {
    pub(super) unique_leader: UniqueLeader,
    pub(super) needs_majority: bool,
    /// The number of running nodes that cannot vote, for example because they have lost their disks.
    pub(super) non_voter_count: usize,
    /// Upper bound on the time to detect a failure and hold one election.
    pub(super) attempt_duration_max: Nanos,
}

/// The condition under which a protocol guarantees at most one leader.
pub(super) enum UniqueLeader {
    /// Under any message delays.
    Always,
    /// Only while every live node answers within `round_trip_max`.
    IfSynchronous { round_trip_max: Nanos },
    /// Only within each epoch. The protocol's own monitor checks this guarantee.
    PerEpoch,
}

pub(super) fn report(job: &Job<'_>, facts: &[(Time, NodeId, Fact)], guarantees: &Guarantees, report: &mut Report) {
    let outcome = &report.outcome;
    let guarantees_one_leader = !matches!(guarantees.unique_leader, UniqueLeader::PerEpoch);
    if let Some(reason) = incompleteness_reason(outcome) {
        let names = guarantees_one_leader.then_some(ONE_LEADER.name).into_iter().chain([LEADER_AGREED.name]);
        return report.checks.extend(names.map(|name| Check { name, verdict: Verdict::Unknown(reason.to_string()) }));
    }
    let node_count = job.setup.nodes;
    let mut timeline = Timeline::new(&timeline::merge_events(facts, &outcome.strikes, node_count), node_count, outcome.ended);
    timeline.add_answers(outcome.ledger.contested_answers());
    if guarantees_one_leader {
        report.checks.push(Check { name: ONE_LEADER.name, verdict: check_one_leader(job, outcome, &timeline, guarantees) });
    }
    report.checks.push(Check { name: LEADER_AGREED.name, verdict: check_agreement(outcome, &timeline, guarantees) });
    report.metrics.extend(compute_metrics(outcome, &timeline));
    if job.keep >= ReportDetail::Evidence {
        report.evidence = build_evidence(outcome, &timeline);
    }
}

/// Returns the reason why the run's timeline is incomplete, or `None` if the timeline is complete.
fn incompleteness_reason(outcome: &Outcome) -> Option<&'static str> {
    (outcome.overflows > 0).then_some("a full inbox crashed a host at an unrecorded time; write overflow = \"shed\"")
}

/// Fails on the first period with two leaders, unless the protocol assumes synchrony and the run broke that assumption.
fn check_one_leader(job: &Job<'_>, outcome: &Outcome, timeline: &Timeline, guarantees: &Guarantees) -> Verdict {
    let Some(first_overlap) = timeline.overlaps.first() else { return Verdict::Ok };
    let Overlap { leaders, from, until } = first_overlap;
    let evidence = match outcome.ledger.contested_answers().iter().find(|answer| answer.at == *from && *until == *from + 1) {
        Some(answer) => format!("{} answered a client as leader at {from}, while {} led", answer.leader, answer.rival),
        None => format!("{} led together from {from} to {until}", format_nodes(leaders)),
    };
    if let UniqueLeader::IfSynchronous { round_trip_max } = guarantees.unique_leader
        && let Some(cause) = find_synchrony_violation(job.setup, outcome, round_trip_max, first_overlap.from)
    {
        let reason = format!("the algorithm assumes that live nodes answer in time, but {cause}");
        return quorate::judge::not_promised(&Verdict::Violation(evidence), &reason);
    }
    Verdict::Violation(evidence)
}

/// Fails if the running nodes disagree on the leader at the end, although they had enough voters and enough time without faults.
fn check_agreement(outcome: &Outcome, timeline: &Timeline, guarantees: &Guarantees) -> Verdict {
    if timeline.has_agreed_leader {
        return Verdict::Ok;
    }
    let mut nodes_by_leader: ChunkMap<Option<NodeId>, Vec<NodeId>> = ChunkMap::new();
    for (state, node) in timeline.nodes.iter().zip(0..).filter(|(state, _)| state.status == Status::Running) {
        nodes_by_leader.entry(state.leader).or_default().push(NodeId(node));
    }
    let running_count: usize = nodes_by_leader.values().map(Vec::len).sum();
    let needed_count = if guarantees.needs_majority { majority(timeline.nodes.len() as u32) as usize } else { 1 };
    let voter_count = running_count.saturating_sub(guarantees.non_voter_count);
    if voter_count < needed_count {
        let reason = format!("an election needs {needed_count} of the nodes, but only {voter_count} can take part");
        return Verdict::NotJudged(reason);
    }
    let describe = |(leader, nodes): (&Option<NodeId>, &Vec<NodeId>)| {
        format!("{} according to {}", leader.map_or("none".to_string(), |leader| leader.to_string()), format_nodes(nodes))
    };
    let leader_list = nodes_by_leader.iter().take(ITEMS_SHOWN_MAX).map(describe).collect::<Vec<_>>().join("; ");
    let evidence = format!("at the end the leader is {leader_list}");
    let undisturbed_since = last_fault_time(outcome).max(timeline.agreement_changed_at);
    let time_limit = ATTEMPTS_MAX.saturating_mul(guarantees.attempt_duration_max);
    if let Some(cause) = find_lasting_fault(outcome, timeline.nodes.len() as u32) {
        Verdict::NotJudged(format!("{evidence}; {cause}"))
    } else if outcome.ended.since(undisturbed_since) < time_limit {
        let time_limit = format_duration(time_limit);
        Verdict::NotJudged(format!(
            "{evidence}; the run ended within the {time_limit} allowed for agreement after {undisturbed_since}"
        ))
    } else {
        Verdict::Violation(format!("{evidence}; the nodes have disagreed since {undisturbed_since} without any new fault"))
    }
}

/// The last time at which a fault began or ended.
fn last_fault_time(outcome: &Outcome) -> Time {
    outcome.strikes.iter().filter_map(|record| record.instants.last()).map(|(at, _)| *at).max().unwrap_or(Time::ZERO)
}

fn compute_metrics(outcome: &Outcome, timeline: &Timeline) -> Vec<(&'static str, f64)> {
    let won_count = timeline.won_elections.len();
    let overlap_time = timeline.overlaps.iter().map(|overlap| overlap.until - overlap.from).sum();
    let leaders_max = timeline.overlaps.iter().map(|overlap| overlap.leaders.len()).max().unwrap_or(won_count.min(1));
    let mut metrics = vec![
        (OVERLAP_TIME.name, seconds(overlap_time)),
        (LEADERLESS_TIME.name, seconds(timeline.leaderless_time)),
        (ELECTIONS_WON.name, won_count as f64),
        (LEADERS_MAX.name, leaders_max as f64),
    ];
    if won_count > 0 {
        let election_kinds = outcome.ledger.by_kind().filter(|(kind, _)| kind.role == MessagePurpose::Protocol);
        let message_count: u64 = election_kinds.map(|(_, counts)| counts.sent).sum();
        let total_time = timeline.won_elections.iter().map(|election| election.duration).sum();
        metrics.push((MESSAGES_PER_ELECTION.name, message_count as f64 / won_count as f64));
        metrics.push((MEAN_ELECTION_TIME.name, seconds(total_time) / won_count as f64));
    }
    if timeline.has_agreed_leader {
        metrics.push((TIME_TO_AGREEMENT.name, seconds(timeline.agreement_changed_at.since(last_fault_time(outcome)))));
    }
    metrics
}

fn build_evidence(outcome: &Outcome, timeline: &Timeline) -> Value {
    let elections = timeline.won_elections.iter().take(ITEMS_SHOWN_MAX).map(|Election { winner, won_at, duration }| {
        json!({ "winner": winner.to_string(), "at_sec": won_at.seconds(), "took_sec": seconds(*duration) })
    });
    let overlaps = timeline.overlaps.iter().take(ITEMS_SHOWN_MAX).map(|Overlap { leaders, from, until }| {
        json!({ "leaders": format_nodes(leaders), "from_sec": from.seconds(), "until_sec": until.seconds() })
    });
    let sent_kinds = outcome.ledger.by_kind().filter(|(kind, counts)| kind.role != MessagePurpose::Client && counts.sent > 0);
    json!({
        "first_elections": elections.collect::<Vec<_>>(),
        "first_overlaps": overlaps.collect::<Vec<_>>(),
        "messages": sent_kinds.map(|(kind, counts)| (kind.name.to_string(), json!(counts.sent))).collect::<Map<_, _>>(),
    })
}

fn format_nodes(nodes: &[NodeId]) -> String {
    let names = nodes.iter().take(ITEMS_SHOWN_MAX).map(NodeId::to_string).collect::<Vec<_>>().join(", ");
    match nodes.len().saturating_sub(ITEMS_SHOWN_MAX) {
        0 => names,
        count => format!("{names} and {count} more"),
    }
}
