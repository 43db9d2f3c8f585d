//! Builds the report of a Raft run: consistency checks on the client history, metrics, and a JSON summary (`evidence`).

use super::admin_check;
use super::leader::SendState;
use super::monitor::Fact;
use super::monitor::Rule;
use super::server::{Raft, Role};
use quorate::endings::{counted, describe_leftovers, report_ending, with_exception};
use quorate::job::Report;
use quorate::judge;
use quorate::liveness::{self, UNANSWERED_OPERATIONS};
use quorate::machine::Request;
use quorate::measurements::limits::after_last_fault;
use quorate::measurements::{MetricSet, ratio};
use quorate::prelude::ClosedForm;
use quorate::run::CONVERGES;
use quorate::run_view::RunView;
use quorate_derive::metrics;
use quorate_engine::collections::ChunkSet;
use quorate_engine::cuts::as_cut;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::{Actor, NodeId, Time};
use serde_json::{Map, Value, json};

/// Maximum number of terms that the JSON summary lists.
const TERMS_LISTED_MAX: usize = 100;

struct Election {
    time: Time,
    leader: NodeId,
    term: u64,
}

pub(super) fn report(run: &RunView<'_, Raft>, report: &mut Report) {
    let object = run.options.object;
    report.judge_all(judge::consistency_findings(object, run, report));
    report.judge(Rule::AdminCommandsEffective, admin_check::check(run, report));
    if let Some(server) = uninformed_removed_server(run) {
        let reason = format!("{server} was removed and has not learned of it, but the members agree");
        report.revise(CONVERGES, |finding| judge::unless_held(finding, Some(&reason)));
    }
    if let Some(transfer) = describe_snapshot_transfer(run) {
        report.revise(CONVERGES, |mut finding| {
            if finding.is_refuted() && finding.is_liveness {
                finding.evidence = format!("{transfer}; {}", finding.evidence);
            }
            finding
        });
    }
    let to_election = |&(time, leader, ref fact): &(Time, NodeId, Fact)| match *fact {
        Fact::Elected(term) => Some(Election { time, leader, term }),
        _ => None,
    };
    let elections: Vec<Election> = run.facts.iter().filter_map(to_election).collect();
    let committed_count = run.monitor.committed_count();
    report.add_metrics(measure(run, report, &elections, committed_count));
    report.set_closed_form(closed_form(run, committed_count));
    report.evidence = run.details_if_requested(|| evidence(run, report, &elections, committed_count));
    report_ending(run, report, || describe_logs(run, committed_count));
}

fn describe_logs(run: &RunView<'_, Raft>, committed_count: u64) -> Option<String> {
    let (_, furthest) = run.live().max_by_key(|(_, server)| server.commit_index)?;
    let count_uncommitted = |server: &Raft| {
        let is_replaced = |index| {
            index <= furthest.commit_index && furthest.log.term(index).is_some_and(|term| Some(term) != server.log.term(index))
        };
        (server.commit_index.max(server.log.base().index) + 1..=server.log.last_index())
            .filter(|index| *index > committed_count || is_replaced(*index))
            .count()
    };
    let counts = run.live().map(|(id, server)| (NodeId(id), count_uncommitted(server)));
    let stored = describe_leftovers(counts, ["stores", "store"], ["entry that is not", "entries that are not"]);
    let mut committed = counted(committed_count as usize, ["log entry is committed", "log entries are committed"]);
    if committed_count > 0 && run.live().all(|(_, server)| server.last_applied == committed_count) {
        committed += " and applied on all live nodes";
    }
    Some(with_exception(committed, stored))
}

/// An append and its response for each follower. If the membership changes, any node may be one.
fn closed_form(run: &RunView<'_, Raft>, committed_count: u64) -> ClosedForm {
    let has_changed = run.facts.iter().any(|(_, _, fact)| matches!(fact, Fact::Reconfigured(_)));
    let member_count = if has_changed { run.job.setup.nodes } else { run.options.initial_members.members().count() as u32 };
    ClosedForm::new("commit", 2.0 * f64::from(member_count - 1), committed_count).without(&[
        "pre-vote",
        "request-vote",
        "vote",
        "timeout-now",
        "removed",
        "install-snapshot",
        "installed",
    ])
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Raft>, report: &Report, elections: &[Election], committed_count: u64) -> MetricSet {
    /// elections won
    count!("raft.elections", elections.len());
    shared!(UNANSWERED_OPERATIONS, liveness::unanswered_metric(run, report).1);
    // A refused admin command counts as answered, even if an earlier attempt of the same command timed out.
    let is_unrefused_admin_command =
        |request: &Request, operation: &OperationOutcome| matches!(request, Request::Change(_)) && !operation.ended_by_refusal();
    /// membership changes and leadership transfers requested after the last fault that were neither confirmed nor refused
    count!(
        "raft.unanswered_orders",
        after_last_fault(liveness::count_unanswered(run, report, is_unrefused_admin_command), &report.outcome)
    );
    /// voters in the last leader's configuration that are down at the end or have lost their disk
    count!("raft.absent_voters", count_absent_voters(run));
    let facts = || run.facts.iter().map(|(_, _, fact)| fact);
    /// the highest term that any server started
    number!("raft.terms", facts().filter_map(campaign_term).max().unwrap_or(0));
    /// committed log entries
    count!("raft.committed", committed_count);
    let log_lengths = run.live().map(|(_, server)| server.log.last_index() - server.log.base().index);
    /// length of the longest log at the end of the run, excluding compacted entries
    number!("raft.log_held", log_lengths.max().unwrap_or(0));
    let (snapshots, value_size) =
        (run.live().filter_map(|(_, server)| server.snapshot.as_ref()), &run.job.setup.settings.value_size);
    /// size of the largest snapshot at the end
    bytes!("raft.snapshot_bytes", snapshots.map(|snapshot| value_size.wire_len(snapshot)).max().unwrap_or(0));
    // The message kinds of new appends, retransmissions and append responses.
    let append_traffic = ["append", "append-again", "appended"].map(|kind| messages_and_bytes(report, kind));
    /// append messages per committed entry, including retries and responses
    number!("raft.messages_per_commit", ratio(append_traffic.iter().map(|(sent, _)| sent).sum(), committed_count));
    /// bytes of append messages per committed entry, including retries and responses
    bytes!("raft.bytes_per_commit", ratio(append_traffic.iter().map(|(_, bytes)| bytes).sum(), committed_count));
    /// forced writes (fsyncs) per committed entry, summed over all servers
    number!("raft.forced_per_commit", ratio(report.outcome.ledger.forced_writes, committed_count));
    // A long run stops recording facts at some point, but always keeps those of the first election.
    let until_elected = facts().take_while(|fact| !matches!(fact, Fact::Elected(_)));
    let started_terms: ChunkSet<u64> = until_elected.filter_map(campaign_term).collect();
    /// time from the start of the run until the first leader was elected
    seconds!("raft.election_time", elections.first().map(|election| election.time.seconds()));
    /// terms needed to elect the first leader, including the successful term
    number!("raft.first_election_terms", elections.first().map(|_| started_terms.len()));
    /// 1 if the first term ended without a leader, else 0; the mean over many runs is the split-vote rate
    share!("raft.split_votes", started_terms.first().map(|first| elections.iter().all(|election| election.term != *first)));
    /// elections that replaced a healthy leader: since its election, no fault had hit it and no link had been cut. A transfer
    /// of leadership counts too
    count!("raft.needless_elections", count_needless_elections(elections, &report.outcome));
}

/// Counts the elections after the first for which no fault of the previous leader's time in office gives a reason.
fn count_needless_elections(elections: &[Election], outcome: &Outcome) -> usize {
    let is_justified = |previous: &Election, next: &Election| {
        outcome.faults().changes().iter().filter(|(at, _)| (previous.time..=next.time).contains(at)).any(|(_, fault)| {
            matches!(as_cut(fault), Some(Fault::Partition(..)))
                || fault.affected_nodes().is_some_and(|hit| hit.contains(previous.leader))
        })
    };
    elections.windows(2).filter(|pair| !is_justified(&pair[0], &pair[1])).count()
}

fn campaign_term(fact: &Fact) -> Option<u64> {
    if let Fact::Candidate(term) = fact { Some(*term) } else { None }
}

/// Returns (message count, total bytes) for the sent messages of one kind.
fn messages_and_bytes(report: &Report, kind_name: &str) -> (u64, u64) {
    let counts = report.outcome.ledger.by_kind().find(|(kind, _)| kind.name == kind_name);
    counts.map_or((0, 0), |(_, counts)| (counts.sent, counts.bytes))
}

fn last_leader<'r>(run: &'r RunView<'_, Raft>) -> Option<&'r Raft> {
    run.live()
        .filter_map(|(_, server)| Some((server.leading_term()?, server)))
        .max_by_key(|(term, _)| *term)
        .map(|(_, server)| server)
}

/// The first snapshot that the last leader is still sending when the run ends.
fn describe_snapshot_transfer(run: &RunView<'_, Raft>) -> Option<String> {
    let Role::Leader(leader) = &last_leader(run)?.role else { return None };
    let mut live_followers = leader.followers.iter().filter(|(follower, _)| run.live().any(|(node, _)| node == follower.0));
    live_followers.find_map(|(follower, progress)| {
        let SendState::Snapshot { snapshot, acked_bytes, .. } = &progress.send_state else { return None };
        let (total_bytes, chunk_bytes) = (run.job.setup.settings.value_size.wire_len(snapshot), run.options.chunk_bytes);
        Some(format!(
            "a snapshot is under way to {follower}, which has {acked_bytes} of its {total_bytes} bytes, and gets {chunk_bytes} in each \
             round trip (snapshot-chunk)"
        ))
    })
}

/// A leader sends nothing to a removed server, which may therefore still count as a replica. `None` if a member differs too.
fn uninformed_removed_server(run: &RunView<'_, Raft>) -> Option<NodeId> {
    let leader = last_leader(run)?;
    let is_member = |server: &Raft| leader.configuration.members().any(|member| member == server.me);
    let (_, removed) = run.live().find(|(_, server)| server.is_member && !is_member(server))?;
    let mut members = run.live().filter(|(_, server)| is_member(server));
    members.all(|(_, server)| server.replica_digest() == leader.replica_digest()).then_some(removed.me.node)
}

/// Counts the voters in the last leader's configuration that are down or have lost their disks.
fn count_absent_voters(run: &RunView<'_, Raft>) -> usize {
    let Some(leader) = last_leader(run) else { return 0 };
    leader.configuration.voters.iter().filter(|voter| run.live().all(|(_, server)| server.me != **voter)).count()
}

/// Builds the JSON summary, which is Raft's own section of the report.
fn evidence(run: &RunView<'_, Raft>, report: &Report, elections: &[Election], committed_count: u64) -> Value {
    let count_facts = |is_counted: fn(&Fact) -> bool| run.facts.iter().filter(|(_, _, fact)| is_counted(fact)).count();
    let follower_count = run.job.setup.nodes - 1;
    let sent_count = |kind_name| messages_and_bytes(report, kind_name).0;
    let describe_election =
        |won: &Election| json!({ "term": won.term, "leader": won.leader.to_string(), "elected_at": won.time.seconds() });
    json!({
        "servers": run.job.setup.nodes,
        "terms": elections.iter().take(TERMS_LISTED_MAX).map(describe_election).collect::<Vec<Value>>(),
        "elections": elections.len(),
        "candidacies": count_facts(|fact| matches!(fact, Fact::Candidate(_))), // elections started
        "depositions": count_facts(|fact| matches!(fact, Fact::Deposed(_))), // leaders that stepped down
        "reconfigurations": count_facts(|fact| matches!(fact, Fact::Reconfigured(_))),
        "transfers": count_facts(|fact| matches!(fact, Fact::TimeoutNowSent(_))),
        "replaced_disks": count_facts(|fact| matches!(fact, Fact::NewGeneration)),
        "snapshots": count_facts(|fact| matches!(fact, Fact::Snapshot { .. })),
        "snapshots_installed": count_facts(|fact| matches!(fact, Fact::Installed { .. })),
        "committed_entries": committed_count,
        "servers_at_end": run.live().map(|(node, server)| (format!("n{node}"), server.describe())).collect::<Map<_, _>>(),
        // The theoretical cost of one command without concurrency or failures, in server messages and message delays.
        "closed_form": { "messages_per_commit": 2 * follower_count, "delays_before_answer": if follower_count > 0 { 2 } else { 0 } },
        "measured": {
            "append": sent_count("append"),
            "appended": sent_count("appended"), // append responses
            "append_again": sent_count("append-again"), // retransmissions and probes
            "heartbeat": sent_count("heartbeat"),
            "heartbeat_answer": sent_count("heartbeat-answer"),
            "request_vote": sent_count("request-vote"),
            "install_snapshot": sent_count("install-snapshot"),
            "forced_writes": report.outcome.ledger.forced_writes, // fsyncs
        },
    })
}
