//! Builds the report of a Multi-Paxos run: consistency checks on the client history, metrics, and a JSON summary (`evidence`).

use super::monitor::Fact;
use super::server::MultiPaxos;
use super::{CHOSEN_SLOTS, ELECTIONS, RETAINED_LOG_LENGTH};
use crate::consensus::liveness;
use crate::harness::RunView;
use crate::registry::Report;
use crate::replication::judge;
use quorate_engine::Time;
use serde_json::{Map, Value, json};

/// Maximum number of ballots that the JSON summary lists.
const BALLOTS_LISTED_MAX: usize = 100;

pub(super) fn report(run: &RunView<'_, MultiPaxos>, report: &mut Report) {
    let object = run.options.object;
    let history = judge::history(object, run, report);
    let lock_holds = judge::lock_holds(run, report, Time::NEVER);
    report.checks.extend(judge::order_and_written_checks(object, &history, &lock_holds));
    let count_facts = |is_counted: fn(&Fact) -> bool| run.facts.iter().filter(|(_, _, fact)| is_counted(fact)).count();
    let elections = count_facts(|fact| matches!(fact, Fact::Elected(_)));
    let chosen_slots = run.live().map(|(_, server)| server.chosen_upto).max().unwrap_or(0);
    let longest_log = run.live().map(|(_, server)| server.chosen_upto - server.snapshot_end()).max().unwrap_or(0);
    report.metrics.extend([(ELECTIONS, elections as f64), (CHOSEN_SLOTS, chosen_slots as f64)]);
    report.metrics.extend([(RETAINED_LOG_LENGTH, longest_log as f64), liveness::unserved_metric(run, report)]);
    report.evidence = run.with_evidence(|| {
        let follower_count = run.job.setup.nodes - 1;
        let ledger = &report.outcome.ledger;
        let sent = |name: &str| ledger.by_kind().find(|(kind, _)| kind.name == name).map_or(0, |(_, tally)| tally.sent);
        let phase_2_messages = sent("accept") + sent("accepted");
        let elected = run.facts.iter().filter_map(|(time, node, fact)| {
            let Fact::Elected(ballot) = fact else { return None };
            Some(json!({ "ballot": ballot.to_string(), "leader": node.to_string(), "elected_at": time.seconds() }))
        });
        json!({
            "servers": run.job.setup.nodes,
            "ballots": elected.take(BALLOTS_LISTED_MAX).collect::<Vec<Value>>(),
            "elections": elections,
            "candidacies": count_facts(|fact| matches!(fact, Fact::Candidate(_))),
            "depositions": count_facts(|fact| matches!(fact, Fact::Deposed(_))),
            "snapshots": count_facts(|fact| matches!(fact, Fact::Snapshot { .. })),
            "snapshots_installed": count_facts(|fact| matches!(fact, Fact::Installed { .. })),
            "chosen_slots": chosen_slots,
            "servers_at_end": run.live().map(|(number, server)| (format!("n{number}"), server.describe())).collect::<Map<_, _>>(),
            // The theoretical cost of one command without concurrency or failures, excluding client messages. The commit index is
            // piggybacked on the next message.
            "closed_form": {
                "messages_per_command": 2 * follower_count,
                "delays_before_answer": if follower_count > 0 { 2 } else { 0 },
            },
            "measured": {
                "messages_per_command": (chosen_slots > 0).then(|| phase_2_messages as f64 / chosen_slots as f64),
                "prepare": sent("prepare"),
                "promise": sent("promise"),
                "accept": sent("accept"),
                "accept_again": sent("accept-again"),
                "accepted": sent("accepted"),
                "heartbeat": sent("heartbeat"),
                "heard": sent("heard"),
                "chosen": sent("chosen"),
                "install_snapshot": sent("install-snapshot"),
                "forced_writes": ledger.forced_writes,
            },
        })
    });
}
