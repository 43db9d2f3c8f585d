//! The report of a state synchronisation run: messages caused by updates, periodic messages, and how long replicas stayed stale.

use super::monitor::Fact;
use super::node::Node;
use super::options::{AnnounceTo, OnUpdate};
use super::{MEAN_STALENESS, REPAIRS_PER_UPDATE, TRANSFER_BYTES_PER_UPDATE, TRANSFERS_PER_UPDATE, VERSIONS_PER_SEC};
use crate::harness::{CONVERGES, RunView};
use crate::patterns::costs::{count_sent, metrics_as_json, sent_counts_as_json};
use crate::registers::Request;
use crate::registry::{Check, Report};
use quorate_check::Verdict;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::time::seconds;
use quorate_engine::{MessagePurpose, NodeId, OpId, Time, Update};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of updates listed in the report's JSON details.
const UPDATES_SHOWN_MAX: usize = 10;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    if run.options.announce_to == AnnounceTo::Nothing {
        let verdict = Verdict::NotJudged("versions are not announced, so lost messages stay lost".to_string());
        report.checks.push(Check { name: CONVERGES.name, verdict });
    }
    let outcome = &report.outcome;
    let ledger = &outcome.ledger;
    let (mut transfer_count, mut transfer_bytes, mut announcement_count) = (0, 0, 0);
    for (kind, counts) in ledger.by_kind() {
        match kind.name {
            "state" | "delta" => {
                transfer_count += counts.sent;
                transfer_bytes += counts.bytes;
            }
            "version" => announcement_count = counts.sent,
            _ => {}
        }
    }
    let is_update = |((request, _), operation): &(&(Request, _), &quorate_engine::outcome::OperationOutcome)| {
        matches!(request, Request::Write(..)) && operation.status != OperationStatus::Unsent
    };
    let update_count = run.exchanges.iter().zip(&outcome.operations).filter(is_update).count() as f64;
    let run_seconds = seconds(outcome.ended.0);
    let propagation_times = measure_staleness(run, report);
    let mut metrics = Vec::new();
    if update_count > 0.0 {
        metrics.push((TRANSFERS_PER_UPDATE, transfer_count as f64 / update_count));
        metrics.push((TRANSFER_BYTES_PER_UPDATE, transfer_bytes as f64 / update_count));
        metrics.push((REPAIRS_PER_UPDATE, count_sent(ledger, MessagePurpose::Recovery) / update_count));
    }
    if run_seconds > 0.0 {
        metrics.push((VERSIONS_PER_SEC, announcement_count as f64 / run_seconds));
    }
    if !propagation_times.is_empty() {
        metrics
            .push((MEAN_STALENESS, propagation_times.iter().map(|(_, time)| time).sum::<f64>() / propagation_times.len() as f64));
    }
    let peer_count = u64::from(run.job.setup.nodes) - 1;
    report.evidence = run.with_evidence(|| {
        json!({
            "pattern": match (run.options.on_update, run.options.announce_to) {
                (OnUpdate::FullState, _) => "accidental N²",
                (OnUpdate::Nothing, AnnounceTo::All) => "paranoid sync",
                (OnUpdate::Nothing, AnnounceTo::One) => "gossip of versions",
                (OnUpdate::Nothing, AnnounceTo::Nothing) => "no coordination",
                (OnUpdate::Delta, _) => "on change",
                (OnUpdate::Tree, _) => "on change, along a tree",
            },
            "transfers_an_update_closed_form": match run.options.on_update {
                OnUpdate::Nothing => 0,
                OnUpdate::FullState => (peer_count + 1) * peer_count,
                OnUpdate::Delta | OnUpdate::Tree => peer_count,
            },
            "versions_per_sec_closed_form": match run.options.announce_to {
                AnnounceTo::Nothing => 0.0,
                AnnounceTo::All => ((peer_count + 1) * peer_count) as f64 / seconds(run.options.announce_interval),
                AnnounceTo::One => (peer_count + 1) as f64 / seconds(run.options.announce_interval),
            },
            "updates_asked": update_count,
            "updates_that_all_had": propagation_times.len(),
            "sent": sent_counts_as_json(ledger),
            "measured": metrics_as_json(&metrics),
            "stale": propagation_times
                .iter()
                .take(UPDATES_SHOWN_MAX)
                .map(|(update, delay)| json!({ "update": update.to_string(), "all_had_it_after_sec": delay }))
                .collect::<Vec<Value>>(),
        })
    });
    report.metrics.extend(metrics);
}

/// For each update, the seconds from the request until every node that is up at the end had stored it. Omits updates that were
/// superseded before reaching all nodes.
fn measure_staleness(run: &RunView<'_, Node>, report: &Report) -> Vec<(Update, f64)> {
    let mut received_at: BTreeMap<Update, BTreeMap<NodeId, Time>> = BTreeMap::new();
    for (time, node, fact) in run.facts {
        match fact {
            Fact::Stored(entry) => _ = received_at.entry(entry.update).or_default().entry(*node).or_insert(*time),
            Fact::Restarted { entries, .. } => {
                for entry in entries {
                    received_at.entry(entry.update).or_default().entry(*node).or_insert(*time);
                }
            }
        }
    }
    let live_nodes: BTreeSet<NodeId> = run.live().map(|(node, _)| NodeId(node)).collect();
    let operation_by_update: BTreeMap<Update, OpId> =
        report.outcome.convergence.updates.iter().map(|coverage| (coverage.update, coverage.operation)).collect();
    received_at
        .into_iter()
        .filter_map(|(update, received_at_by_node)| {
            let requested_at = report.outcome.operations.get(operation_by_update.get(&update)?.index())?.invoked()?;
            let receive_times: Option<Vec<Time>> = live_nodes.iter().map(|node| received_at_by_node.get(node).copied()).collect();
            Some((update, seconds(receive_times?.into_iter().max()?.0.saturating_sub(requested_at.0))))
        })
        .collect()
}
