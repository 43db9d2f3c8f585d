//! [`OperationEntry`](crate::plan::OperationEntry) has one key for all its operations. In a plan whose planned updates take fresh
//! keys, the two highest keys therefore stand for the words `"fresh"` and `"added"`.

use quorate_engine::setup::Settings;
use quorate_harness::registry::{ClientOperation, ScheduledOperation};

pub(crate) const FRESH: u32 = u32::MAX;
pub(crate) const ADDED: u32 = u32::MAX - 1;

pub(crate) fn word_for(key: u32, settings: &Settings) -> Option<&'static str> {
    match key {
        _ if settings.planned_fresh_keys.is_empty() => None,
        FRESH => Some("fresh"),
        ADDED => Some("added"),
        _ => None,
    }
}

/// Replaces the words in operations that are sorted by time. A read takes the key that was added last. The n-th removal takes the
/// n-th key, or the last one if no more have been added yet.
pub(crate) fn assign(operations: &mut [ScheduledOperation], settings: &Settings) {
    let Some(first) = settings.planned_fresh_keys.clone().next() else { return };
    let (mut next_added, mut next_removed) = (first, first);
    for operation in operations {
        let latest = next_added.saturating_sub(1).max(first);
        match &mut operation.ask {
            ClientOperation::Update { key: key @ FRESH, .. } => {
                *key = next_added;
                next_added += 1;
            }
            ClientOperation::Remove { key: key @ ADDED, .. } | ClientOperation::Clear { key: key @ ADDED } => {
                *key = next_removed.min(latest);
                next_removed = next_added.min(next_removed + 1);
            }
            ClientOperation::Read { key: key @ ADDED } => *key = latest,
            _ => {}
        }
    }
}
