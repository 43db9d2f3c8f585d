//! Detects, without a search, that an element was removed from a queue or stack more often than it was inserted.

use super::refute::Contradiction;
use crate::describe;
use crate::history::{Answer, Call, History, Model, Value};
use quorate_collections::ChunkMap;

/// Finds the first removal, in order of response, for which no insertion is left.
pub(super) fn find_excess_removal(history: &History) -> Option<Contradiction> {
    if !matches!(history.model, Model::Queue | Model::Stack) {
        return None;
    }
    // Maps (key, element) to the number of insertions not yet matched by a removal.
    let mut remaining: ChunkMap<(Value, Value), usize> = ChunkMap::new();
    for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
        if let Call::Insert(value) = operation.call {
            *remaining.entry((operation.key, value)).or_default() += 1;
        }
    }
    // Successful removals as (response, index of the operation, key, element).
    let mut removals: Vec<(i64, u32, Value, Value)> = Vec::new();
    for (operation, index) in history.operations.iter().zip(0u32..) {
        if let (Call::Take, Some(Answer::Value(value)), Some(response)) =
            (&operation.call, operation.answer(), operation.response)
            && *value != Value::NULL
        {
            removals.push((response, index, operation.key, *value));
        }
    }
    removals.sort_unstable();
    let initial_count = |value: Value| history.initial_elements().iter().filter(|element| **element == value).count();
    for (_, index, key, value) in removals {
        let remaining_count = remaining.entry((key, value)).or_default();
        // The initial elements are present under every key.
        if *remaining_count == 0 && initial_count(value) == 0 {
            let removal = describe::describe_operation(history, &history.operations[index as usize], true);
            let value = history.names.describe(value);
            return Some(Contradiction {
                operation: index,
                reason: format!("{removal} is impossible: {value} was removed more often than it was inserted"),
            });
        }
        *remaining_count = remaining_count.saturating_sub(1);
    }
    None
}
