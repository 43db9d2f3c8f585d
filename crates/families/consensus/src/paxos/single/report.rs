//! Builds the report of a single-decree Paxos run: checks on the client history, metrics, and a JSON summary (`evidence`).

use super::node::{Fact, Paxos};
use quorate::internal::unless_measuring;
use quorate::judge;
use quorate::liveness::{self, UNANSWERED_OPERATIONS};
use quorate::machine::Object;
use quorate::measurements::Measurements;
use quorate::prelude::ClosedForm;
use quorate::registry::Report;
use quorate::run::RunView;
use quorate_derive::metrics;
use quorate_engine::collections::ChunkSet;
use quorate_engine::internal::Writes;
use quorate_engine::workload::ClientOperation;
use quorate_harness::registry::Job;
use serde_json::{Value, json};

pub(super) fn report(run: &RunView<'_, Paxos>, report: &mut Report) {
    let history = judge::history(Object::Kv, run, report);
    report.judge(judge::LINEARIZABLE, unless_measuring(run.job, || judge::judge_linearizable(&history)));
    report.judge(judge::READS_WERE_WRITTEN, judge::judge_written(Object::Kv, &history));
    let count_facts = |is_counted: fn(&Fact) -> bool| run.facts.iter().filter(|(_, _, fact)| is_counted(fact)).count();
    let ballot_count = count_facts(|fact| matches!(fact, Fact::BallotStarted(_)));
    let preempted_count = count_facts(|fact| matches!(fact, Fact::Preempted(_)));
    let decided_count = run.live().map(|(_, node)| node.chosen_values.len()).max().unwrap_or(0);
    report.metrics.extend(measure(run, report, decided_count));
    report.set_closed_form(closed_form(run, ballot_count, decided_count));
    report.evidence = run.details_if_requested(|| {
        let peer_count = run.job.setup.nodes - 1;
        let ledger = &report.outcome.ledger;
        let sent_count = |name: &str| ledger.by_kind().find(|(kind, _)| kind.name == name).map_or(0, |(_, counts)| counts.sent);
        let message_kinds = ["prepare", "promise", "accept", "accepted", "refuse", "chosen"];
        let message_count: u64 = message_kinds.into_iter().map(sent_count).sum();
        let learned_counts = run.live().map(|(id, node)| (format!("n{id}"), json!(node.chosen_values.len())));
        json!({
            "nodes": run.job.setup.nodes,
            "decided": decided_count,
            "ballots": ballot_count,
            "preempted": preempted_count,
            "learned_at_end": Value::Object(learned_counts.collect()), // the number of chosen values that each node knows
            // The theoretical cost of one decision without contention or failures, in messages and message delays: two round
            // trips, plus the announcement of the chosen value.
            "closed_form": { "messages_per_decision": 5 * peer_count, "delays_before_answer": if peer_count > 0 { 4 } else { 0 } },
            "measured": {
                "messages_per_decision": (decided_count > 0).then(|| message_count as f64 / decided_count as f64),
                "prepare": sent_count("prepare"),
                "promise": sent_count("promise"),
                "accept": sent_count("accept"),
                "accepted": sent_count("accepted"),
                "refuse": sent_count("refuse"),
                "chosen": sent_count("chosen"),
                "forced_writes": ledger.forced_writes, // fsyncs
            },
        })
    });
}

/// Two round trips, and the announcement of the chosen value.
fn closed_form(run: &RunView<'_, Paxos>, ballot_count: usize, decided_count: usize) -> ClosedForm {
    let form =
        ClosedForm::new("decision", 5.0 * f64::from(run.job.setup.nodes - 1), decided_count as u64).idle(&["ask", "learned"]);
    if ballot_count * 10 > decided_count * 11 {
        return form.exceeded_because("many ballots choose no new value: proposers compete for a key, clients read keys without a value, or `catch-up` is below a round trip; see `keys` and `mix` of the clients");
    }
    form
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Paxos>, report: &Report, decided_count: usize) -> Measurements {
    /// Ballots that proposers started
    fact_count!("paxos.rounds", &report.outcome, "began");
    /// Ballots that were abandoned because of a higher ballot
    fact_count!("paxos.preempted", &report.outcome, "preempted");
    /// Keys whose chosen value is known to a live node
    count!("paxos.decided", decided_count);
    shared!(UNANSWERED_OPERATIONS, liveness::unanswered_metric(run, report).1);
}

/// Says so if the workload writes a key more than once.
pub(super) fn narrower_updates(job: &Job<'_>) -> Option<String> {
    let mut keys = ChunkSet::new();
    let repeats_key =
        |operation: &ClientOperation| matches!(operation, ClientOperation::Update { key, .. } if !keys.insert(*key));
    let fresh = &Writes::of(job.setup.settings()).fresh_populations;
    let mut reusing = job.setup.populations.iter().filter(|population| !fresh.contains(&population.number));
    let key = if job.workload.iter().map(|scheduled| &scheduled.ask).any(repeats_key) {
        "workload.updates.key"
    } else {
        reusing.find(|population| population.mix.updates > 0).map(|_| "workload.clients.keys")?
    };
    Some(format!("only the first update of a key is decided; set {key} = \"fresh\""))
}
