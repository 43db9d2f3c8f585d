//! Expands the short forms of the key of an override. `mode` and `protocol.mode` are an option of the protocol that runs, `f` is a
//! parameter, `net` chooses a case of that axis, `faults.0.at` is `faults[0].at`, and a list with one entry needs no index.
//!
//! The expansion needs only the scenario, and no registry. So any unknown first word becomes an option, which `check_keys` refuses.

use super::Override;
use super::axes::{choice_path, chosen_axis};
use super::protocol::{CHOICE_KEY, protocol_name};
use super::schema::SCENARIO;
use super::tree::{Content, SyntaxNode};
use super::with_empty_context;
use crate::document::{Step, format_path, parse_path};

/// The protocol that a scenario names.
pub(super) fn chosen_protocol(root: &SyntaxNode) -> Option<String> {
    with_empty_context(root, |root| protocol_name(&root.get("protocol")?).map(String::from))
}

/// Returns the overrides with their full keys. They have been applied to `root`.
pub fn with_full_keys(root: &SyntaxNode, overrides: &[Override]) -> Vec<Override> {
    let protocol = chosen_protocol(root);
    overrides.iter().map(|set| Override { key: full_key(root, protocol.as_deref(), set), value: set.value.clone() }).collect()
}

/// A malformed key stays malformed.
pub(super) fn full_key(root: &SyntaxNode, protocol: Option<&str>, set: &Override) -> String {
    if let Some(axis) = chosen_axis(root, set) {
        return choice_path(axis);
    }
    let key = set.key.trim();
    let first = key.split(['.', '[']).next().unwrap_or_default();
    let is_option_of_chosen = |name: &&str| {
        // `protocol.raft={…}` gives the options of raft.
        let is_protocol = set.value.trim_start().starts_with('{') || Some(*name) == protocol;
        !is_protocol && *name != CHOICE_KEY && !name.contains(['.', '['])
    };
    let key = match (protocol, key.strip_prefix("protocol.").filter(is_option_of_chosen)) {
        (Some(protocol), Some(option)) => format!("protocol.{protocol}.{option}"),
        _ if is_top_level(first) => key.to_string(),
        _ if root.get("parameters").is_some_and(|parameters| parameters.get(key).is_some()) => format!("parameters.{key}"),
        (Some(protocol), None) if first == protocol && key != protocol => format!("protocol.{key}"),
        (Some(protocol), None) => format!("protocol.{protocol}.{key}"),
        (None, _) => key.to_string(),
    };
    with_indices(root, &key)
}

pub(super) fn is_top_level(name: &str) -> bool {
    SCENARIO.iter().any(|key| key.name == name)
}

fn with_indices(root: &SyntaxNode, key: &str) -> String {
    let (mut path, mut node, mut is_changed) = (Vec::new(), Some(root), false);
    for mut step in parse_path(key) {
        if let (Some(Content::List(items)), Step::Key(name)) = (node.map(|node| &node.content), &step) {
            if let Ok(index) = name.parse() {
                (step, is_changed) = (Step::Index(index), true);
            } else if let [only] = &items[..] {
                path.push(Step::Index(0));
                (node, is_changed) = (Some(only), true);
            }
        }
        node = node.and_then(|node| match (&step, &node.content) {
            (Step::Key(name), _) => node.get(name),
            (Step::Index(index), Content::List(items)) => items.get(*index),
            (Step::Index(_), _) => None,
        });
        path.push(step);
    }
    if is_changed { format_path(&path) } else { key.to_string() }
}

/// Whether the key of an override is `key`, or is a short form of it in a scenario that has `key`.
pub fn stands_for(typed: &str, key: &str) -> bool {
    let words = |key: &str| -> Vec<String> {
        key.trim().split(['.', '[', ']']).filter(|word| !["", "0"].contains(word)).map(String::from).collect()
    };
    let (typed, key) = (words(typed), words(key));
    let is_bare = typed.first().is_some_and(|first| !is_top_level(first));
    match &key[..] {
        _ if typed == key => true,
        [section, name @ ..] if section == "parameters" => is_bare && typed == name,
        [section, _, option @ ..] if section == "protocol" && is_bare => typed == option || typed == key[1..],
        [section, _, option] if section == "protocol" => {
            matches!(&typed[..], [first, name] if first == section && name == option)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::tree::parse_document;

    #[test]
    fn short_keys_stand_for_their_full_keys() {
        let text = "protocol = 'gossip'\nparameters.f = 1\nfaults = [{}, {}]\nworkload.clients = [{}]";
        let root = parse_document(text).unwrap();
        for (typed, full) in [
            ("mode", "protocol.gossip.mode"),
            ("protocol.mode", "protocol.gossip.mode"),
            ("gossip.mode", "protocol.gossip.mode"),
            ("interval.uniform", "protocol.gossip.interval.uniform"),
            ("f", "parameters.f"),
            ("faults.1.at", "faults[1].at"),
            ("workload.clients.rate", "workload.clients[0].rate"),
            ("protocol.use", "protocol.use"),
            ("protocol.raft.batch", "protocol.raft.batch"),
            ("window", "window"),
            ("faults.at", "faults.at"),
        ] {
            let set = Override { key: typed.to_string(), value: "1".to_string() };
            assert_eq!(with_full_keys(&root, &[set])[0].key, full);
            assert!(stands_for(typed, full), "{typed}");
        }
        for (typed, other) in [
            ("window", "protocol.gossip.window"),
            ("protocol.raft.batch", "protocol.paxos.batch"),
            ("faults.0.at", "faults[1].at"),
            ("loss", "network.loss"),
        ] {
            assert!(!stands_for(typed, other), "{typed}");
        }
    }
}
