//! Merges the overrides of a case into the syntax tree of a scenario.

use super::axes::overrides_of;
use super::error::ParseResult;
use super::overrides::set_path;
use super::protocol::CHOICE_KEY;
use super::schema::{LATENCY, TOPOLOGY};
use super::tree::{Content, Entry, SyntaxNode};

/// The entries of these tables divide a whole, so a case replaces them together.
pub(super) const WHOLE_TABLES: [&str; 3] = ["mix", "regions", "roles"];

pub(super) fn merge_case(root: &mut SyntaxNode, mut case: SyntaxNode) -> ParseResult<()> {
    spell_out_protocol(root);
    spell_out_protocol(&mut case);
    for entry in overrides_of(&case) {
        if entry.key.contains(['.', '[']) {
            set_path(root, entry)?;
        } else {
            merge_entry(root, entry)?;
        }
    }
    Ok(())
}

/// The name of the protocol that a `protocol` without `use` chooses.
pub(super) fn protocol_choice(section: &SyntaxNode) -> Option<SyntaxNode> {
    match (&section.content, section.entries()) {
        (Content::Text(_), _) => Some(section.clone()),
        (_, [only]) if only.key != CHOICE_KEY => {
            Some(SyntaxNode { content: Content::Text(only.key.clone()), position: only.key_position.clone() })
        }
        _ => None,
    }
}

/// Writes the choice of a protocol as `use = "NAME"`, so that a case's choice replaces the file's, and keeps the file's options.
fn spell_out_protocol(table: &mut SyntaxNode) {
    let Some(section) = table.get_mut("protocol") else { return };
    let Some(name) = protocol_choice(section) else { return };
    let choice = Entry { key: CHOICE_KEY.to_string(), key_position: name.position.clone(), node: name };
    section.content = Content::Table(section.entries().iter().cloned().chain([choice]).collect());
}

/// Tables merge key by key, and any other value replaces the file's.
fn merge_entry(table: &mut SyntaxNode, entry: &Entry) -> ParseResult<()> {
    let Content::Table(entries) = &mut table.content else { unreachable!("only tables are merged") };
    let Some(written) = entries.iter_mut().find(|written| written.key == entry.key) else {
        entries.push(entry.clone());
        return Ok(());
    };
    let is_table = |node: &SyntaxNode| matches!(node.content, Content::Table(_));
    let is_merged = is_table(&entry.node) && !WHOLE_TABLES.contains(&&*entry.key);
    let merge_into = |target: &mut SyntaxNode| entry.node.entries().iter().try_for_each(|inner| merge_entry(target, inner));
    if is_merged && is_table(&written.node) && !are_alternatives(&written.node, &entry.node) {
        return merge_into(&mut written.node);
    }
    match &mut written.node.content {
        Content::List(items) if is_merged && items.first().is_some_and(is_table) => match &mut items[..] {
            [only] => merge_into(only),
            _ => {
                let advice = "write the whole list, or a path in quotes, such as \"workload.clients[0].rate\" = \"5/s\"";
                Err(entry.key_position.problem(&entry.key, format!("the file has {} of these; {advice}", items.len())))
            }
        },
        _ => {
            *written = entry.clone();
            Ok(())
        }
    }
}

/// Whether the key names a distribution or a topology.
pub(super) fn is_kind(key: &str) -> bool {
    key == "any" || LATENCY.iter().chain(TOPOLOGY).any(|kind| kind.name == key)
}

/// Whether the tables name different distributions or topologies.
fn are_alternatives(one: &SyntaxNode, other: &SyntaxNode) -> bool {
    matches!((one.entries(), other.entries()), ([one], [other]) if one.key != other.key && is_kind(&one.key) && is_kind(&other.key))
}
