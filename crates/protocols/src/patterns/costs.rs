//! Cost measurements shared by the reports of all patterns. They come from the [`Ledger`], which counts a run's messages by kind.

use quorate_engine::MessagePurpose;
use quorate_engine::ledger::Ledger;
use serde_json::{Map, Value, json};

/// The number of messages that nodes sent for this purpose.
pub(super) fn count_sent(ledger: &Ledger, purpose: MessagePurpose) -> f64 {
    ledger.by_kind().filter(|(kind, _)| kind.role == purpose).map(|(_, counts)| counts.sent).sum::<u64>() as f64
}

/// Counts the messages between nodes by kind, for the report's JSON details.
pub(super) fn sent_counts_as_json(ledger: &Ledger) -> Map<String, Value> {
    let between_nodes = ledger.by_kind().filter(|(kind, counts)| kind.role != MessagePurpose::Client && counts.sent > 0);
    between_nodes.map(|(kind, counts)| (kind.name.to_string(), json!(counts.sent))).collect()
}

pub(super) fn metrics_as_json(metrics: &[(&str, f64)]) -> Map<String, Value> {
    metrics.iter().map(|(name, value)| ((*name).to_string(), json!(value))).collect()
}
