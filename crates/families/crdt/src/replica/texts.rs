//! Reports text edits and the resulting texts to the monitor, which later checks them against the list specification (Attiya et
//! al. 2016). The checker sees a text as a list of character ids, and an edit as a change at a position in that list.

use super::super::data::{AnyCrdt, AnyOperation};
use super::super::types::text::{CharacterId, Text};
use super::super::types::{Crdt, CrdtConfig, Dot, Request, TextEdit};
use super::message::{Envelope, Fact};
use super::node::{Ctx, Replica};
use quorate_check::list::Change;
use quorate_engine::Wire;
use std::rc::Rc;

/// Texts with more characters than this are not checked against the list specification.
pub(crate) const CHECKED_TEXT_LENGTH_MAX: u32 = 500;

/// The event after which a replica reports its text.
#[derive(PartialEq)]
pub(super) enum TextReportCause {
    StateChange,
    Restart,
}

impl Replica {
    /// The replica's text, or `None` if the replica holds another data type.
    pub(crate) fn text(&self) -> Option<&Text> {
        if let AnyCrdt::Text(text) = &self.state { Some(text) } else { None }
    }

    /// Reports the positional changes that a request is about to make to the text.
    pub(super) fn report_edit(&self, ctx: &mut Ctx<'_>, envelope: &Rc<Envelope>, request: &Request) {
        let AnyCrdt::Text(text) = self.state_for_next_write() else { return };
        let is_checked = text.length() <= CHECKED_TEXT_LENGTH_MAX;
        let changes = is_checked.then(|| Rc::new(positional_changes(&ctx.options().config, text, envelope, request)));
        ctx.fact(Fact::EditPrepared(envelope.dot, changes));
    }

    /// Reports the current text. Does nothing for other data types.
    pub(super) fn report_visible_text(&self, ctx: &mut Ctx<'_>, cause: TextReportCause) {
        let Some(text) = self.text() else { return };
        let character_ids = (text.length() <= CHECKED_TEXT_LENGTH_MAX).then(|| Rc::new(character_ids(text)));
        let has_restarted = cause == TextReportCause::Restart;
        ctx.fact(Fact::TextShown { version_vector: self.shared_version_vector(), character_ids, has_restarted });
    }
}

/// The positional changes that a request makes. Without a position in the request, compares the texts before and after.
fn positional_changes(config: &CrdtConfig, text: &Text, envelope: &Envelope, request: &Request) -> Vec<Change> {
    let mut ids_before = character_ids(text);
    if let Request::Edit(edits) = request
        && edits.iter().all(|edit| edit.place.is_some())
    {
        return apply_edits(&mut ids_before, envelope.dot, edits);
    }
    let AnyOperation::Text(change) = &envelope.operation else { unreachable!("a text replica prepares only text operations") };
    let mut edited_text = text.clone();
    edited_text.apply(config, envelope.dot, change);
    vec![diff_lists(&ids_before, &character_ids(&edited_text))]
}

/// The hashed ids of the visible characters, in document order.
pub(crate) fn character_ids(text: &Text) -> Vec<u64> {
    let mut ids = Vec::with_capacity(text.length() as usize);
    // `collect` would resume the nested iterators for every character.
    text.characters().for_each(|(id, _)| ids.push(id.wire_digest()));
    ids
}

/// Applies `edits` to `ids`, the character ids of a text, and returns the positional changes. All edits must have explicit
/// positions. `dot` is the id of the operation that inserts the new characters.
pub(crate) fn apply_edits(ids: &mut Vec<u64>, dot: Dot, edits: &[TextEdit]) -> Vec<Change> {
    let mut inserted_count = 0;
    let mut changes = Vec::new();
    for TextEdit { place: position, deleted, inserted } in edits {
        let index = position.unwrap_or(0);
        let (start, end) = (index as usize, (index + deleted) as usize);
        let inserted_length = inserted.chars().count() as u32;
        let inserted: Vec<u64> =
            (inserted_count..inserted_count + inserted_length).map(|offset| CharacterId { dot, offset }.wire_digest()).collect();
        inserted_count += inserted_length;
        let (previous, next) = (start.checked_sub(1).map(|previous| ids[previous]), ids.get(start).copied());
        let deleted = ids.splice(start..end, inserted.iter().copied()).collect();
        changes.push(Change { index, previous, next, deleted, inserted });
    }
    changes
}

/// Finds the single change between two texts by stripping their common prefix and suffix.
fn diff_lists(before: &[u64], after: &[u64]) -> Change {
    let prefix_length = before.iter().zip(after).take_while(|(a, b)| a == b).count();
    // The prefix and the suffix must not overlap.
    let remaining_length = before.len().min(after.len()) - prefix_length;
    let suffix_length = before.iter().rev().zip(after.iter().rev()).take(remaining_length).take_while(|(a, b)| a == b).count();
    Change {
        index: prefix_length as u32,
        previous: prefix_length.checked_sub(1).map(|index| before[index]),
        next: before.get(prefix_length).copied(),
        deleted: before[prefix_length..before.len() - suffix_length].to_vec(),
        inserted: after[prefix_length..after.len() - suffix_length].to_vec(),
    }
}
