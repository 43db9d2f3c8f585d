//! The report of a state synchronisation run: messages caused by updates, periodic messages, and how long replicas stayed stale.

use super::monitor::Fact;
use super::node::Node;
use super::options::{AnnounceTo, OnUpdate};
use quorate::measurements::limits::until_last_event;
use quorate::measurements::{count_sent, metrics_as_json, sent_counts_as_json};
use quorate::objects::register::Request;
use quorate::prelude::*;
use quorate::run::CONVERGES;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;
use serde_json::{Value, json};

/// Maximum number of updates listed in the report's JSON details.
const UPDATES_SHOWN_MAX: usize = 10;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    if run.options.announce_to == AnnounceTo::Nobody {
        let verdict = Verdict::NotJudged("versions are not announced, so lost messages stay lost".to_string());
        report.overrule(CONVERGES, verdict);
    }
    let outcome = &report.outcome;
    let sent =
        run.client_calls.iter().zip(&outcome.operations).filter(|(_, operation)| operation.status != OperationStatus::Unsent);
    let writes = sent.filter(|((request, _), _)| matches!(request, Request::Write(..)));
    let requested_count = writes.clone().count();
    let update_count = writes.filter(|(_, write)| write.status != OperationStatus::Refused).count() as u64;
    let spans = propagation_spans(run, report);
    let staleness = Waits::of(outcome, spans.iter().map(|(_, span)| *span));
    let staleness_by_update =
        Vec::from_iter(spans.iter().filter_map(|(update, (start, end))| Some((*update, seconds((*end)?.since(*start))))));
    let mut metrics = measure(outcome, update_count, &staleness);
    // The JSON details list the figures per update first.
    metrics.values.compact_sort_by_key(|(name, _)| ["sync.versions_per_sec", "sync.staleness"].contains(name));
    let describe_delay =
        |(update, delay): &(UpdateId, f64)| json!({ "update": update.to_string(), "all_had_it_after_sec": delay });
    let peer_count = u64::from(run.job.setup.nodes) - 1;
    let transfers_per_update = match run.options.on_update {
        OnUpdate::Nothing => 0,
        OnUpdate::FullState => (peer_count + 1) * peer_count,
        OnUpdate::Delta | OnUpdate::Tree => peer_count,
    };
    report.evidence = run.details_if_requested(|| {
        json!({
            "pattern": match (run.options.on_update, run.options.announce_to) {
                (OnUpdate::FullState, _) => "accidental N²",
                (OnUpdate::Nothing, AnnounceTo::All) => "paranoid sync",
                (OnUpdate::Nothing, AnnounceTo::One) => "gossip of versions",
                (OnUpdate::Nothing, AnnounceTo::Nobody) => "no coordination",
                (OnUpdate::Delta, _) => "on change",
                (OnUpdate::Tree, _) => "on change, along a tree",
            },
            // The `closed_form` keys hold the expected counts. `updates_asked` counts the clients' writes, `updates_that_all_had`
            // counts the writes that reached every live node, and `stale` lists how long the first few of those took.
            "transfers_an_update_closed_form": transfers_per_update,
            "versions_per_sec_closed_form": match run.options.announce_to {
                AnnounceTo::Nobody => 0.0,
                AnnounceTo::All => ((peer_count + 1) * peer_count) as f64 / seconds(run.options.announce_interval),
                AnnounceTo::One => (peer_count + 1) as f64 / seconds(run.options.announce_interval),
            },
            "updates_asked": requested_count as f64,
            "updates_that_all_had": staleness_by_update.len(),
            "sent": sent_counts_as_json(&outcome.ledger),
            "measured": metrics_as_json(&metrics.values),
            "stale": staleness_by_update.iter().take(UPDATES_SHOWN_MAX).map(describe_delay).collect::<Vec<Value>>(),
        })
    });
    report.add_metrics(metrics);
    report.set_closed_form(ClosedForm::new("update", transfers_per_update as f64, update_count).idle(&["version"]));
}

#[metrics(pub(super) METRICS)]
fn measure(outcome: &Outcome, update_count: u64, staleness: &Waits) -> MetricSet {
    let unfinished_count = (staleness.units().count() - staleness.finished().len() as u64).min(update_count);
    let updates = Units::completed(update_count - unfinished_count).and_undone(unfinished_count);
    let (ledger, run_seconds) = (&outcome.ledger, seconds(outcome.ended.0));
    // A transfer is a full state or a delta that a node pushes after an update.
    let transfers = || ledger.by_kind().filter(|(kind, _)| matches!(kind.name, "state" | "delta")).map(|(_, counts)| counts);
    let announcement_count = ledger.by_kind().find(|(kind, _)| kind.name == "version").map_or(0, |(_, counts)| counts.sent);
    /// Full states and deltas pushed per update
    number!("sync.transfers", updates.per_unit(transfers().map(|counts| counts.sent).sum()));
    /// Bytes of full states and deltas pushed per update
    bytes!("sync.transfer_bytes", updates.per_unit(transfers().map(|counts| counts.bytes).sum()));
    /// Version announcements per second
    number!(
        "sync.versions_per_sec",
        until_last_event((run_seconds > 0.0).then(|| announcement_count as f64 / run_seconds), outcome)
    );
    /// Anti-entropy messages (comparison and repair) per update
    number!("sync.repairs", updates.per_unit(count_sent(ledger, MessagePurpose::Recovery)));
    /// Mean time from the request until the last live node has an update, over updates that reached all live nodes
    seconds!("sync.staleness", staleness.mean());
}

/// For each update, the time of its request, and that at which every node that is up at the end had stored it. Omits updates
/// that were overwritten before reaching all nodes.
fn propagation_spans(run: &RunView<'_, Node>, report: &Report) -> Vec<(UpdateId, (Time, Option<Time>))> {
    let mut received_at: ChunkMap<UpdateId, ChunkMap<NodeId, Time>> = ChunkMap::new();
    for (time, node, fact) in run.facts {
        let entries = match fact {
            Fact::Stored(entry) => std::slice::from_ref(entry),
            Fact::Restarted { entries, .. } => entries.as_slice(),
        };
        for entry in entries {
            received_at.entry(entry.write_id).or_default().entry(*node).or_insert(*time);
        }
    }
    let live_nodes: ChunkSet<NodeId> = run.live().map(|(node, _)| NodeId(node)).collect();
    let updates: ChunkMap<UpdateId, _> =
        report.outcome.convergence.updates.iter().map(|coverage| (coverage.update, coverage)).collect();
    let span = |(update, received_at_by_node): (UpdateId, ChunkMap<NodeId, Time>)| {
        let coverage = updates.get(&update)?;
        let requested_at = report.outcome.operations.get(coverage.operation.index())?.invoked()?;
        let receive_times: Option<Vec<Time>> = live_nodes.iter().map(|node| received_at_by_node.get(node).copied()).collect();
        let end = receive_times.and_then(|times| times.into_iter().max());
        (end.is_some() || !coverage.superseded).then_some((update, (requested_at, end)))
    };
    received_at.into_iter().filter_map(span).collect()
}
