//! Chooses the fields that the label of a message shows. Its tooltip has all of them.

use super::Diagram;
use crate::arrows::Arrow;
use crate::describe::describe_content;
use crate::node_name;
use crate::program::has_programs;
use crate::words::{decisive_field, describe_each_field, fields_of};
use quorate_engine::collections::{ChunkSet, CompactSort};
use quorate_engine::trace::Trace;

/// The number of characters in the fields of a label.
const CONTENT_LENGTH_MAX: usize = 26;

/// The fields that a label shows in preference to others.
const MAIN_FIELDS: [&str; 2] = ["value", "token"];

impl Diagram<'_> {
    /// The labels' fields that name an operation by its number, which its bar must then show too.
    pub(super) fn operation_fields(&self) -> ChunkSet<String> {
        let fields = self.arrow_lines.iter().flat_map(|(index, _)| label_fields(self.trace, &self.arrows[*index], false));
        fields.filter(|field| field_name(field) == "operation").collect()
    }
}

/// Whether the messages mention more than one key.
pub(crate) fn has_several_keys(trace: &Trace, sends: impl Iterator<Item = usize>) -> bool {
    let fields = sends.flat_map(|send| describe_each_field(&fields_of(trace, &trace.events[send])));
    fields.filter(|field| field_name(field) == "key").collect::<ChunkSet<String>>().len() > 1
}

/// Returns the fields for the label of a message. Leaves out what the picture already says: the kind, the only key, the sender
/// and the receiver.
pub(crate) fn label_fields(trace: &Trace, arrow: &Arrow, shows_keys: bool) -> Vec<String> {
    let send = &trace.events[arrow.event];
    if has_programs(trace) {
        let content = describe_content(trace, send, CONTENT_LENGTH_MAX);
        return Vec::from_iter((!content.is_empty()).then_some(content));
    }
    if let Some(lie) = trace.lie(send) {
        let is_short = lie.chars().count() <= 2 * CONTENT_LENGTH_MAX;
        return [super::labels::FALSIFIED].into_iter().chain(is_short.then_some(lie)).map(String::from).collect();
    }
    let kind = trace.kinds[arrow.kind].name.replace('-', " ");
    let ends = [arrow.from, arrow.to].map(|node| node_name(trace, node));
    let is_redundant = |field: &str| match field.split(' ').collect::<Vec<_>>()[..] {
        _ if field.contains(char::is_alphabetic) && kind.contains(field) => true,
        ["key", _] => !shows_keys,
        ["origin" | "from" | "sender", node] | ["attempt", _, "of", node] => ends.iter().any(|end| end == node),
        _ => false,
    };
    let content = fields_of(trace, send);
    let mut fields = describe_each_field(&content);
    fields.retain(|field| !is_redundant(field));
    let decisive = decisive_field(&content).filter(|field| !is_redundant(field));
    fields.retain(|field| Some(field) != decisive.as_ref());
    fields.splice(..0, decisive);
    let mut chosen: Vec<usize> = (0..fields.len()).collect();
    chosen.compact_sort_by_key(|index| (!MAIN_FIELDS.contains(&field_name(&fields[*index])), *index));
    let mut length_left = CONTENT_LENGTH_MAX + ", ".len();
    chosen.retain(|index| {
        let rest = length_left.checked_sub(fields[*index].chars().count() + ", ".len());
        length_left = rest.unwrap_or(length_left);
        rest.is_some()
    });
    chosen.compact_sort();
    // Write `value: 3`, not `value: value 3`.
    let prefix = format!("{kind} ");
    chosen.iter().map(|index| fields[*index].strip_prefix(&prefix).unwrap_or(&fields[*index]).to_string()).collect()
}

fn field_name(field: &str) -> &str {
    field.split_once(' ').map_or(field, |(name, _)| name)
}
