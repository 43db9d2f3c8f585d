//! The keys of planned operations that a scenario writes as `"fresh"` or `"added"`.

use quorate_harness::job::{ClientOperation, ScheduledOperation};

/// The highest key that a scenario may give beside fresh ones. Higher keys do not move the start of fresh keys, or of those of a
/// trace.
pub(crate) const GIVEN_KEY_MAX: u32 = u32::MAX - 2;

/// How the operations of an [`OperationEntry`](super::OperationEntry) get their keys.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum KeyChoice {
    /// All have the key of the entry's operation, if that has one.
    Given,
    /// A read takes the fresh key that was added last. The n-th removal takes the n-th, or the last one if no more have been added
    /// yet.
    Added,
    /// Each update takes a key that no update has had.
    Fresh,
}

impl KeyChoice {
    /// What a scenario writes instead of a number.
    pub(crate) fn word(self) -> Option<&'static str> {
        match self {
            KeyChoice::Given => None,
            KeyChoice::Added => Some("added"),
            KeyChoice::Fresh => Some("fresh"),
        }
    }
}

/// Chooses the keys of operations that are sorted by time. Fresh keys begin at `first`.
pub(crate) fn assign(mut operations: Vec<(ScheduledOperation, KeyChoice)>, first: u32) -> Vec<ScheduledOperation> {
    let (mut next_added, mut next_removed) = (first, first);
    for (operation, choice) in &mut operations {
        let latest = next_added.saturating_sub(1).max(first);
        match (*choice, &mut operation.ask) {
            (KeyChoice::Fresh, ClientOperation::Update { key, .. }) => {
                *key = next_added;
                next_added += 1;
            }
            (KeyChoice::Added, ClientOperation::Remove { key, .. } | ClientOperation::Clear { key }) => {
                *key = next_removed.min(latest);
                next_removed = next_added.min(next_removed + 1);
            }
            (KeyChoice::Added, ClientOperation::Read { key }) => *key = latest,
            _ => {}
        }
    }
    operations.into_iter().map(|(operation, _)| operation).collect()
}
