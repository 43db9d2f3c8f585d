//! The report of a state synchronisation run: messages caused by updates, periodic messages, and how long replicas stayed stale.

use super::monitor::Fact;
use super::node::Node;
use super::options::{AnnounceTo, OnUpdate};
use quorate::measurements::{count_sent, mean, metrics_as_json, ratio, sent_counts_as_json};
use quorate::objects::register::Request;
use quorate::prelude::*;
use quorate::run::CONVERGES;
use quorate_engine::outcome::{OperationStatus, Outcome};
use quorate_engine::time::seconds;
use serde_json::{Value, json};

/// Maximum number of updates listed in the report's JSON details.
const UPDATES_SHOWN_MAX: usize = 10;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    if run.options.announce_to == AnnounceTo::Nobody {
        let verdict = Verdict::NotJudged("versions are not announced, so lost messages stay lost".to_string());
        report.judge(CONVERGES, verdict);
    }
    let outcome = &report.outcome;
    let sent =
        run.client_calls.iter().zip(&outcome.operations).filter(|(_, operation)| operation.status != OperationStatus::Unsent);
    let update_count = sent.filter(|((request, _), _)| matches!(request, Request::Write(..))).count() as u64;
    let staleness_by_update = measure_staleness(run, report);
    let mut metrics = measure(outcome, update_count, &staleness_by_update);
    // The JSON details list the figures per update first.
    metrics.compact_sort_by_key(|(name, _)| ["sync.versions_per_sec", "sync.staleness"].contains(name));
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
            "updates_asked": update_count as f64,
            "updates_that_all_had": staleness_by_update.len(),
            "sent": sent_counts_as_json(&outcome.ledger),
            "measured": metrics_as_json(&metrics),
            "stale": staleness_by_update.iter().take(UPDATES_SHOWN_MAX).map(describe_delay).collect::<Vec<Value>>(),
        })
    });
    report.metrics.extend(metrics);
    report.set_closed_form(ClosedForm::new("update", transfers_per_update as f64, update_count).idle(&["version"]));
}

#[metrics(pub(super) METRICS)]
fn measure(outcome: &Outcome, update_count: u64, staleness_by_update: &[(UpdateId, f64)]) -> Measurements {
    let (ledger, run_seconds) = (&outcome.ledger, seconds(outcome.ended.0));
    // A transfer is a full state or a delta that a node pushes after an update.
    let transfers = || ledger.by_kind().filter(|(kind, _)| matches!(kind.name, "state" | "delta")).map(|(_, counts)| counts);
    let announcement_count = ledger.by_kind().find(|(kind, _)| kind.name == "version").map_or(0, |(_, counts)| counts.sent);
    /// Full states and deltas pushed per update
    number!("sync.transfers", ratio(transfers().map(|counts| counts.sent).sum(), update_count));
    /// Bytes of full states and deltas pushed per update
    bytes!("sync.transfer_bytes", ratio(transfers().map(|counts| counts.bytes).sum(), update_count));
    /// Version announcements per second
    number!("sync.versions_per_sec", (run_seconds > 0.0).then(|| announcement_count as f64 / run_seconds));
    /// Anti-entropy messages (comparison and repair) per update
    number!("sync.repairs", ratio(count_sent(ledger, MessagePurpose::Recovery), update_count));
    /// Mean time from the request until the last live node has an update, over updates that reached all live nodes
    seconds!("sync.staleness", mean(staleness_by_update.iter().map(|(_, time)| *time)));
}

/// For each update, the seconds from the request until every node that is up at the end had stored the update. Omits updates
/// that were overwritten before reaching all nodes.
fn measure_staleness(run: &RunView<'_, Node>, report: &Report) -> Vec<(UpdateId, f64)> {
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
    let operation_by_update: ChunkMap<UpdateId, OpId> =
        report.outcome.convergence.updates.iter().map(|coverage| (coverage.update, coverage.operation)).collect();
    let staleness = |(update, received_at_by_node): (UpdateId, ChunkMap<NodeId, Time>)| {
        let requested_at = report.outcome.operations.get(operation_by_update.get(&update)?.index())?.invoked()?;
        let receive_times: Option<Vec<Time>> = live_nodes.iter().map(|node| received_at_by_node.get(node).copied()).collect();
        Some((update, seconds(receive_times?.into_iter().max()?.0.saturating_sub(requested_at.0))))
    };
    received_at.into_iter().filter_map(staleness).collect()
}
