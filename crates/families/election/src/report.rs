//! The checks and metrics that all election protocols share. They are computed from a [`Timeline`] of the nodes' role changes,
//! which the nodes report as facts. An *overlap* is a period with more than one leader.

use super::role::Fact;
use super::synchrony::find_synchrony_violation;
use super::timeline::{self, Election, Overlap, Status, Timeline};
use quorate::job::{Job, ReportDetail};
use quorate::judge::overdue;
use quorate::measurements::limits::since_last_fault;
use quorate::measurements::measured::noting;
use quorate::measurements::{ratio, sent_counts_as_json};
use quorate::prelude::*;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;
use serde_json::{Value, json};

pub(super) const ONE_LEADER: CheckInfo = CheckInfo::new("one-leader", "no two running nodes lead at the same time");
pub(super) const ONE_LEADER_IF_SYNCHRONOUS: CheckInfo = CheckInfo::new(
    ONE_LEADER.name,
    "no two running nodes lead at the same time; an overlap after a partition, a pause, or a lost or late message is reported but not judged",
);
pub(super) const LEADER_AGREED: CheckInfo =
    CheckInfo::new("leader-agreed", "after the network has settled, all running nodes agree on a running leader");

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
    let mut timeline = Timeline::new(&timeline::merge_events(facts, outcome.faults()), job.setup.nodes, outcome.end());
    timeline.add_answers(&outcome.contested_answers);
    if !matches!(guarantees.unique_leader, UniqueLeader::PerEpoch) {
        report.judge(ONE_LEADER, check_one_leader(job, &report.outcome, &timeline, guarantees));
    }
    report.judge(LEADER_AGREED, check_agreement(&report.outcome, &timeline, guarantees));
    report.add_metrics(measure(&report.outcome, &timeline));
    if job.keep >= ReportDetail::Evidence {
        report.evidence = build_evidence(&report.outcome, &timeline);
    }
}

/// Fails on the first period with two leaders, unless the protocol assumes synchrony and the run broke that assumption.
fn check_one_leader(job: &Job<'_>, outcome: &Outcome, timeline: &Timeline, guarantees: &Guarantees) -> Finding {
    let Some(first_overlap) = timeline.overlaps.first() else { return Finding::default() };
    let Overlap { leaders, from, until } = first_overlap;
    let evidence = match outcome.contested_answers.iter().find(|answer| answer.at == *from && *until == *from + 1) {
        Some(answer) => format!("{} answered a client as leader at {from}, while {} led", answer.leader, answer.rival),
        None => format!("{} led together from {from} to {until}", format_nodes(leaders)),
    };
    let finding = leaders.iter().copied().fold(Finding::violated(evidence).at(*from), Finding::on);
    let UniqueLeader::IfSynchronous { round_trip_max } = guarantees.unique_leader else { return finding };
    let cause = find_synchrony_violation(job.setup, outcome, round_trip_max, *from);
    finding.unless(cause.map(|cause| format!("the algorithm assumes that live nodes answer in time, but {cause}")))
}

/// Fails if the running nodes disagree on the leader at the end, although they had enough voters and enough time without faults.
fn check_agreement(outcome: &Outcome, timeline: &Timeline, guarantees: &Guarantees) -> Finding {
    if timeline.has_agreed_leader {
        return Finding::default();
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
        return Finding::not_judged(reason);
    }
    let describe = |(leader, nodes): (&Option<NodeId>, &Vec<NodeId>)| {
        format!("{} according to {}", leader.map_or("none".to_string(), |leader| leader.to_string()), format_nodes(nodes))
    };
    let leader_list = nodes_by_leader.iter().take(ITEMS_SHOWN_MAX).map(describe).collect::<Vec<_>>().join("; ");
    let since = outcome.faults().timely_since().max(timeline.agreement_changed_at);
    let evidence =
        format!("at the end the leader is {leader_list}; the nodes have disagreed since {since} without any new fault");
    overdue(evidence, since, ATTEMPTS_MAX.saturating_mul(guarantees.attempt_duration_max), outcome.ended)
        .unless(outcome.faults().obstacle_among(&[Impairment::Byzantine]))
}

#[metrics(pub(super) METRICS)]
fn measure(outcome: &Outcome, timeline: &Timeline) -> MetricSet {
    let (overlaps, won_count) = (&timeline.overlaps, timeline.won_elections.len());
    let election_time = seconds(timeline.won_elections.iter().map(|election| election.duration).sum());
    let time_to_agreement = seconds(timeline.agreement_changed_at.since(outcome.faults().calm_since()));
    let kinds = outcome.ledger.by_kind().filter(|(kind, _)| kind.role == MessagePurpose::Protocol && kind.name != "ack");
    let message_count = kinds.map(|(_, counts)| counts.sent).sum();
    // The general gaps also count the time in which a leader runs, but is cut off.
    let was_cut_off = outcome.leaderless.total > timeline.leaderless_time + timeline.leaderless_time / 100;
    /// Total time with two or more running leaders; an instant in which one of them answers counts as 1 ns
    #[harm]
    #[total]
    seconds!("election.overlap", seconds(overlaps.iter().map(|overlap| overlap.until - overlap.from).sum()));
    /// Total time without a running leader, including startup
    #[total]
    seconds!(
        "election.leaderless",
        noting(seconds(timeline.leaderless_time), was_cut_off.then_some(Note::of(NoteKind::CutOffLeader)))
    );
    /// Messages per successful election, excluding heartbeats and acknowledgements
    number!("election.messages", ratio(message_count, won_count as u64));
    /// Mean time from the first candidacy until a node wins
    seconds!("election.time", (won_count > 0).then(|| election_time / won_count as f64));
    /// Time from the last fault or heal until all running nodes reach lasting agreement on a leader
    seconds!("election.settled", since_last_fault(timeline.has_agreed_leader.then_some(time_to_agreement), outcome));
    /// Elections that produced a leader
    fact_count!("election.won", outcome, "elected");
    /// Largest number of running leaders at one time
    number!("election.leaders_max", overlaps.iter().map(|overlap| overlap.leaders.len()).max().unwrap_or(won_count.min(1)));
}

fn build_evidence(outcome: &Outcome, timeline: &Timeline) -> Value {
    let elections = timeline.won_elections.iter().take(ITEMS_SHOWN_MAX).map(|Election { winner, won_at, duration }| {
        json!({ "winner": winner.to_string(), "at_sec": won_at.seconds(), "took_sec": seconds(*duration) })
    });
    let overlaps = timeline.overlaps.iter().take(ITEMS_SHOWN_MAX).map(|Overlap { leaders, from, until }| {
        json!({ "leaders": format_nodes(leaders), "from_sec": from.seconds(), "until_sec": until.seconds() })
    });
    json!({
        "first_elections": elections.collect::<Vec<_>>(),
        "first_overlaps": overlaps.collect::<Vec<_>>(),
        "messages": sent_counts_as_json(&outcome.ledger),
    })
}

fn format_nodes(nodes: &[NodeId]) -> String {
    let names = nodes.iter().take(ITEMS_SHOWN_MAX).map(NodeId::to_string).collect::<Vec<_>>().join(", ");
    match nodes.len().saturating_sub(ITEMS_SHOWN_MAX) {
        0 => names,
        count => format!("{names} and {count} more"),
    }
}
