//! Builds the report of a Multi-Paxos run: consistency checks on the client history, metrics, and a JSON summary (`evidence`).

use super::monitor::Fact;
use super::monitor::Rule;
use super::server::MultiPaxos;
use crate::paxos::monitor::{AGREEMENT, ONE_VALUE_PER_BALLOT, VALIDITY};
use quorate::endings::{counted, describe_leftovers, report_ending, with_exception};
use quorate::job::Report;
use quorate::judge;
use quorate::liveness::{self, UNANSWERED_OPERATIONS};
use quorate::measurements::Measurements;
use quorate::prelude::ClosedForm;
use quorate::run_view::RunView;
use quorate_derive::metrics;
use serde_json::{Map, Value, json};

/// Maximum number of ballots that the JSON summary lists.
const BALLOTS_LISTED_MAX: usize = 100;

pub(super) fn report(run: &RunView<'_, MultiPaxos>, report: &mut Report) {
    report_ending(run, report, || describe_slots(run));
    let object = run.options.object;
    report.judge_all(judge::consistency_findings(object, run, report));
    let count_facts = |is_counted: fn(&Fact) -> bool| run.facts.iter().filter(|(_, _, fact)| is_counted(fact)).count();
    let election_count = count_facts(|fact| matches!(fact, Fact::Elected(_)));
    let chosen_count = run.live().map(|(_, server)| server.commit_index).max().unwrap_or(0);
    for check in [AGREEMENT, VALIDITY, ONE_VALUE_PER_BALLOT, Rule::StateMachineSafety.name()] {
        report.revise(check, |finding| finding.with_cases(run.monitor.applied_count()));
    }
    report.metrics.extend(measure(run, report, election_count, chosen_count));
    let closed_form = ClosedForm::new("command", 2.0 * f64::from(run.job.setup.nodes - 1), chosen_count);
    report.set_closed_form(closed_form.without(&[
        "prepare",
        "promise",
        "refuse",
        "keeps",
        "chosen",
        "install-snapshot",
        "catch-up",
        "caught-up",
    ]));
    report.evidence = run.details_if_requested(|| {
        let follower_count = run.job.setup.nodes - 1;
        let ledger = &report.outcome.ledger;
        let sent_count = |name: &str| ledger.by_kind().find(|(kind, _)| kind.name == name).map_or(0, |(_, counts)| counts.sent);
        let phase_2_messages = sent_count("accept") + sent_count("accepted");
        let won_ballots = run.facts.iter().filter_map(|(time, node, fact)| {
            let Fact::Elected(ballot) = fact else { return None };
            Some(json!({ "ballot": ballot.to_string(), "leader": node.to_string(), "elected_at": time.seconds() }))
        });
        json!({
            "servers": run.job.setup.nodes,
            "ballots": won_ballots.take(BALLOTS_LISTED_MAX).collect::<Vec<Value>>(),
            "elections": election_count,
            "candidacies": count_facts(|fact| matches!(fact, Fact::Candidate(_))), // elections started
            "depositions": count_facts(|fact| matches!(fact, Fact::Deposed(_))), // leaders that stepped down
            "snapshots": count_facts(|fact| matches!(fact, Fact::Snapshot { .. })),
            "snapshots_installed": count_facts(|fact| matches!(fact, Fact::Installed { .. })),
            "chosen_slots": chosen_count,
            "servers_at_end": run.live().map(|(node, server)| (format!("n{node}"), server.describe())).collect::<Map<_, _>>(),
            // The theoretical cost of one command without concurrency or failures, in messages and message delays, excluding
            // client messages. The commit index is piggybacked on the next message.
            "closed_form": {
                "messages_per_command": 2 * follower_count,
                "delays_before_answer": if follower_count > 0 { 2 } else { 0 },
            },
            "measured": {
                "messages_per_command": (chosen_count > 0).then(|| phase_2_messages as f64 / chosen_count as f64),
                "prepare": sent_count("prepare"),
                "promise": sent_count("promise"),
                "accept": sent_count("accept"),
                "accept_again": sent_count("accept-again"), // retransmissions
                "accepted": sent_count("accepted"),
                "heartbeat": sent_count("heartbeat"),
                "heard": sent_count("heard"), // heartbeat responses
                "chosen": sent_count("chosen"), // catch-up messages
                "install_snapshot": sent_count("install-snapshot"),
                "forced_writes": ledger.forced_writes, // fsyncs
            },
        })
    });
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, MultiPaxos>, report: &Report, election_count: usize, chosen_count: u64) -> Measurements {
    /// Elections won
    count!("multi-paxos.elections", election_count);
    /// Slots whose chosen value is known to a live server
    count!("multi-paxos.chosen", chosen_count);
    /// Length of the longest log at the end of the run, excluding compacted slots
    number!("multi-paxos.log_held", run.live().map(|(_, server)| server.commit_index - server.compacted_upto).max().unwrap_or(0));
    shared!(UNANSWERED_OPERATIONS, liveness::unanswered_metric(run, report).1);
}

fn describe_slots(run: &RunView<'_, MultiPaxos>) -> Option<String> {
    let learned = run.live().map(|(_, server)| server.commit_index).max()?;
    let count_open = |server: &MultiPaxos| server.acceptor.accepted_in_range(learned + 1.., None).count();
    let counts = run.live().map(|(id, server)| (quorate_engine::NodeId(id), count_open(server)));
    let accepted = describe_leftovers(counts, ["has accepted", "have accepted"], ["further value", "further values"]);
    let knowers =
        if run.live().all(|(_, server)| server.commit_index == learned) { "all live nodes know" } else { "some live node knows" };
    Some(with_exception(format!("{knowers} {}", counted(learned as usize, ["chosen slot", "chosen slots"])), accepted))
}
