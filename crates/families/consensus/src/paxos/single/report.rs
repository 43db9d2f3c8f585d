//! Builds the report of a single-decree Paxos run: checks on the client history, metrics, and a JSON summary (`evidence`).

use super::node::{Fact, Paxos};
use crate::paxos::state::value_of;
use quorate::endings::{counted, describe_leftovers, nodes_with_verb, report_ending, with_exception};
use quorate::job::{Report, ReportDetail};
use quorate::judge;
use quorate::judge::measuring::unless_measuring;
use quorate::liveness::{self, UNANSWERED_OPERATIONS};
use quorate::machine::{Object, Request};
use quorate::measurements::Measurements;
use quorate::prelude::ClosedForm;
use quorate::run_view::RunView;
use quorate_derive::metrics;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::state::Datum;
use quorate_engine::workload::ClientOperation;
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::job::Job;
use serde_json::{Value, json};

pub(super) fn report(run: &RunView<'_, Paxos>, report: &mut Report) {
    let is_read = run.job.keep >= ReportDetail::Evidence;
    let adoption = is_read.then(|| describe_adoption(run, report)).flatten();
    report_ending(run, report, || Some(describe_choices(run) + &adoption.unwrap_or_default()));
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

fn describe_choices(run: &RunView<'_, Paxos>) -> String {
    let chosen =
        ChunkMap::from_iter(run.live().flat_map(|(_, node)| node.chosen_values.iter().map(|(key, command)| (*key, command))));
    let learned = match chosen.values().next() {
        None => "no live node knows of a chosen value".to_string(),
        Some(command) if chosen.len() == 1 => format!("{} is chosen", value_of(command)),
        Some(_) => format!("{} a chosen value", counted(chosen.len(), ["key has", "keys have"])),
    };
    let unaware = run.live().filter(|(_, node)| node.chosen_values.len() < chosen.len());
    let unaware = NodeSet::from_iter(unaware.map(|(id, _)| NodeId(id)));
    if !unaware.is_empty() {
        let object = if chosen.len() == 1 { "it" } else { "them all" };
        return format!("{learned}, but {} not learned {object}", nodes_with_verb(&unaware, ["has", "have"]));
    }
    let count_open = |node: &Paxos| {
        let accepted = node.acceptors.iter().filter(|(_, acceptor)| acceptor.accepted_proposal(()).is_some());
        accepted.filter(|(key, _)| !chosen.contains_key(*key)).count()
    };
    let counts = run.live().map(|(id, node)| (NodeId(id), count_open(node)));
    let things = if chosen.is_empty() { ["value", "values"] } else { ["further value", "further values"] };
    let learned = if chosen.is_empty() { learned } else { learned + ", as all live nodes know" };
    with_exception(learned, describe_leftovers(counts, ["has accepted", "have accepted"], things))
}

/// With a single key, names a proposer whose ballot chose a value although its client had asked for another.
fn describe_adoption(run: &RunView<'_, Paxos>, report: &Report) -> Option<String> {
    let is_decision = |(_, _, fact): &&(Time, NodeId, Fact)| matches!(fact, Fact::Decided { .. });
    let &(decided, proposer, _) = run.facts.iter().rfind(is_decision)?;
    let values = &run.replicas[proposer.index()].as_ref()?.chosen_values;
    let (key, chosen) = values.iter().next().filter(|_| values.len() == 1)?;
    let is_start =
        |(at, node, fact): &&(Time, NodeId, Fact)| *at <= decided && *node == proposer && matches!(fact, Fact::BallotStarted(_));
    let &(started, ..) = run.facts.iter().rfind(is_start)?;
    let waiting = report.outcome.operations.iter().zip(run.client_calls).filter(|(operation, _)| {
        operation.to == proposer && operation.invoked() <= Some(started) && operation.completed() >= Some(decided)
    });
    let mut wanted = waiting.filter_map(|(_, (request, _))| match *request {
        Request::Cas { key: other, value, .. } | Request::Write(other, value) if other == *key => Some(Datum::from(value)),
        _ => None,
    });
    let (own, chosen) = (wanted.next()?, value_of(chosen));
    let is_adopted = own != chosen && wanted.all(|value| value != chosen);
    is_adopted.then(|| format!("; {proposer} proposed {chosen} in place of its own {own}"))
}

/// Two round trips, and the announcement of the chosen value.
fn closed_form(run: &RunView<'_, Paxos>, ballot_count: usize, decided_count: usize) -> ClosedForm {
    let form = ClosedForm::new("decision", 5.0 * f64::from(run.job.setup.nodes - 1), decided_count as u64);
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
    let mut reusing = job.setup.populations.iter().filter(|population| !population.has_fresh_keys);
    let key = if job.workload.iter().map(|scheduled| &scheduled.ask).any(repeats_key) {
        "workload.updates.key"
    } else {
        reusing.find(|population| population.mix.updates > 0).map(|_| "workload.clients.keys")?
    };
    Some(format!("only the first update of a key is decided; set {key} = \"fresh\""))
}
