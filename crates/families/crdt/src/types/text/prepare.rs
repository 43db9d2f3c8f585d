//! Converts text edits to CRDT operations. An edit refers to positions in the visible text, which concurrent edits can shift. An
//! operation refers to character ids, which never change.

use super::content::{CharacterId, Insertion, Run, Span};
use super::{Change, Text};
use crate::types::{CrdtConfig, PrepareContext, PrepareResult, TextEdit};
use std::borrow::Cow;

/// Converts a sequence of edits to one operation. Each edit applies to the text that the previous edit produced.
pub(super) fn prepare_edits(
    text: &Text,
    config: &CrdtConfig,
    edits: &[TextEdit],
    context: &mut PrepareContext<'_>,
) -> PrepareResult<Change> {
    let timestamp = text.latest_timestamp + 1;
    let mut order = Cow::Borrowed(&text.order);
    let mut next_id = CharacterId { dot: context.dot, offset: 0 };
    let (mut runs, mut deleted): (Vec<Run>, Vec<Span>) = Default::default();
    for (edit_index, edit) in edits.iter().enumerate() {
        let (position, deleted_count) = resolve_edit_range(order.visible_count(), edit, context)?;
        let deleted_spans = order.visible_spans(position, deleted_count);
        let run = (!edit.inserted.is_empty()).then(|| {
            let (parent, side) = order.parent_at(config, position);
            Run { parent, side, text: edit.inserted.as_str().into() }
        });
        // Later edits must see this edit, so apply it to a copy of the character order. The last edit needs no copy.
        if edit_index + 1 < edits.len() {
            let order = order.to_mut();
            deleted_spans.iter().for_each(|span| order.mark_deleted(*span));
            run.iter().for_each(|run| order.insert(config, timestamp, next_id, run));
        }
        next_id = next_id.offset_by(edit.inserted.chars().count() as u32);
        deleted.extend(deleted_spans);
        runs.extend(run);
    }
    let inserted = (!runs.is_empty()).then(|| Insertion { timestamp, runs: runs.into() });
    Ok(Change { inserted, deleted })
}

/// Validates an edit against a text of `length` characters, and returns `(position, number of characters to delete)`. If the edit
/// has no position (`place`), picks one at random and clamps the deletion to the length of the text.
fn resolve_edit_range(length: u32, edit: &TextEdit, context: &mut PrepareContext<'_>) -> PrepareResult<(u32, u32)> {
    match edit.place {
        Some(position) if position > length => Err("the position is beyond the end of the text"),
        Some(position) if edit.deleted > length - position => Err("the deletion extends beyond the end of the text"),
        Some(position) => Ok((position, edit.deleted)),
        None => {
            let deleted = edit.deleted.min(length);
            Ok(((context.random_below)(u64::from(length - deleted) + 1) as u32, deleted))
        }
    }
}
