//! Finds the keys that the cases of an axis set, and refuses two axes that set the same one. Otherwise one axis would undo the other,
//! and a row would have the name of a case that did not run.

use super::axes::{AxisSyntax, axes_of, overrides_of, text_of};
use super::error::ParseResult;
use super::merge::{WHOLE_TABLES, is_kind, protocol_choice};
use super::short_keys::stands_for;
use super::tree::{Content, Entry, Position, SyntaxNode};
use crate::document::{Step, parse_path};
use quorate_engine::collections::ChunkSet;

/// The key under which a case sets the protocol, in whatever form it is written.
pub(super) const PROTOCOL_CHOICE: &str = "protocol.use";
pub(super) const OPTION_ALONE: &str = "a case that has options for one protocol also runs it; \
    to set only an option, write its path in quotes, such as \"protocol.raft.batch\" = 8";

/// A key that a case sets, with all keys inside it.
#[derive(Clone, Debug)]
pub(super) struct CaseKey {
    pub(super) key: String,
    /// The path of the case.
    pub(super) case: String,
    /// The chosen protocol, if the key is [`PROTOCOL_CHOICE`].
    protocol: Option<String>,
    position: Position,
}

/// Lists each key once, and each choice of a protocol.
pub(super) fn keys_of_axis(axis: AxisSyntax<'_>) -> Vec<CaseKey> {
    let mut known = ChunkSet::new();
    let keys = axis.cases().flat_map(|case| keys_of_case(axis, case));
    keys.filter(|own| known.insert((own.key.clone(), own.protocol.clone()))).collect()
}

fn keys_of_case(axis: AxisSyntax<'_>, case: &Entry) -> Vec<CaseKey> {
    let mut keys = Vec::new();
    let mut add = |key: &str, node: &SyntaxNode| {
        let protocol = text_of(node).filter(|_| ["protocol", PROTOCOL_CHOICE].contains(&key)).map(String::from);
        let key = if protocol.is_some() { PROTOCOL_CHOICE } else { key }.to_string();
        keys.push(CaseKey { key, case: format!("{}.{}", axis.path(), case.key), protocol, position: node.position.clone() });
    };
    if let Some(choice) = case.node.get("protocol").and_then(protocol_choice) {
        add(PROTOCOL_CHOICE, &choice);
    }
    for entry in overrides_of(&case.node) {
        match entry.key.contains(['.', '[']) {
            true => add(&entry.key, &entry.node),
            false => visit_replaced(&entry.key, entry, &mut add),
        }
    }
    keys
}

/// Visits the values within an entry that replace the file's, and do not merge with them.
fn visit_replaced(path: &str, entry: &Entry, visit: &mut dyn FnMut(&str, &SyntaxNode)) {
    let is_merged = matches!(entry.node.content, Content::Table(_)) && !WHOLE_TABLES.contains(&&*entry.key);
    // An empty table sets nothing, unless it names a kind, as in `topology.ring = {}`.
    if !is_merged || entry.node.entries().is_empty() && is_kind(&entry.key) {
        return visit(path, &entry.node);
    }
    for inner in entry.node.entries() {
        visit_replaced(&format!("{path}.{}", inner.key), inner, visit);
    }
}

/// Whether the paths are the same, one is inside the other, or they name different distributions or topologies.
fn overlap(one: &[Step], other: &[Step]) -> bool {
    match (one, other) {
        ([], _) | (_, []) => true,
        ([first, one @ ..], [second, other @ ..]) if first == second => overlap(one, other),
        // A list with one entry needs no index.
        ([Step::Index(0), rest @ ..], keyed @ [Step::Key(_), ..]) | (keyed @ [Step::Key(_), ..], [Step::Index(0), rest @ ..]) => {
            overlap(rest, keyed)
        }
        ([Step::Key(first), ..], [Step::Key(second), ..]) => is_kind(first) && is_kind(second),
        _ => false,
    }
}

/// The key, and the tables that contain it.
fn with_parents(key: &str) -> impl Iterator<Item = &str> {
    key.match_indices(['.', '[']).map(|(end, _)| &key[..end]).chain([key])
}

impl CaseKey {
    pub(super) fn chooses_protocol(&self) -> bool {
        self.protocol.is_some()
    }

    /// Whether an override changes what the case sets here. Its key may be a short form.
    pub(super) fn is_changed_by(&self, typed: &str) -> bool {
        // The name of a protocol leaves the options as they are.
        let typed = if typed.trim() == "protocol" { PROTOCOL_CHOICE } else { typed.trim() };
        overlap(&parse_path(typed), &parse_path(&self.key))
            || with_parents(&self.key).any(|parent| stands_for(typed, parent))
            || with_parents(typed).any(|parent| stands_for(parent, &self.key))
    }

    /// Two axes may set different options of one protocol, although each thereby chooses it.
    fn conflicts_with(&self, other: &CaseKey) -> bool {
        let has_same_protocol = self.protocol.is_some() && self.protocol == other.protocol;
        !has_same_protocol && overlap(&parse_path(&self.key), &parse_path(&other.key))
    }

    fn describe(&self) -> String {
        match &self.protocol {
            Some(protocol) => format!("{} runs {protocol}", self.case),
            None => format!("{} sets {}", self.case, self.key),
        }
    }
}

pub(super) fn check_overlap(root: &SyntaxNode) -> ParseResult<()> {
    let axes = axes_of(root);
    axes.iter().copied().filter(|axis| axis.key == "protocol").try_for_each(require_protocols)?;
    if axes.len() < 2 {
        return Ok(());
    }
    let mut earlier: Vec<CaseKey> = Vec::new();
    for keys in axes.into_iter().map(keys_of_axis) {
        for own in &keys {
            let Some(other) = earlier.iter().find(|other| own.conflicts_with(other)) else { continue };
            let message = format!("{}, and {}; let only one axis set it", own.describe(), other.describe());
            let problem = own.position.problem("", message);
            return Err(if own.chooses_protocol() { problem.with_help(OPTION_ALONE) } else { problem });
        }
        earlier.extend(keys);
    }
    Ok(())
}

/// A row with `protocol=paxos` must not run the protocol of the file by mistake.
fn require_protocols(axis: AxisSyntax<'_>) -> ParseResult<()> {
    let lacks_protocol = |case: &&Entry| !keys_of_case(axis, case).iter().any(CaseKey::chooses_protocol);
    let Some(Entry { key: name, key_position, .. }) = axis.cases().find(lacks_protocol) else { return Ok(()) };
    let message = format!("each value of this axis must name its protocol; write {name}.protocol = \"NAME\"");
    Err(key_position.problem(&format!("{}.{name}", axis.path()), message))
}
