//! Finds the overrides that change a scenario's runs, for the clause `unchanged` of its expectations.

use super::Override;
use super::axes::{AXES, CASE, axes_of, choice_path, table_path};
use super::proviso::split_proviso;
use super::short_keys::is_top_level;
use super::tree::{Content, SyntaxNode};
use crate::expect::Unchanged;
use crate::plan::Plan;
use quorate_harness::hosted::{FOLDER, INVARIANTS};

/// Keys that describe, sample or judge the runs. A bound must also survive an upgrade of its file, and must catch a planted mistake.
const NEUTRAL_KEYS: [&str; 15] = [
    "name",
    "summary",
    "teaches",
    "seed",
    "branches",
    "ties",
    "ci",
    "explore",
    "figures",
    "monitoring",
    "measures",
    "expect",
    "judge-histories",
    "schema",
    "variant",
];

/// Whether an override of this key never counts as a change. A certificate overrides the way to a program's folder, and
/// grading the way to the invariants.
pub(crate) fn is_neutral(key: &str) -> bool {
    let path: Vec<&str> = key.split(['.', '[']).collect();
    NEUTRAL_KEYS.contains(&path[0]) || matches!(path[..], ["protocol", _, FOLDER | INVARIANTS])
}

/// The keys of the overrides that matter to an expectation in `root`, and without which the resolved scenario would differ.
/// `plan_with` parses the scenario without its expectations.
pub(super) fn changed_keys(
    root: &SyntaxNode,
    overrides: &[Override],
    plan_with: &dyn Fn(&[Override]) -> Option<Plan>,
) -> Vec<String> {
    let entries = root.get("expect").map_or(&[][..], SyntaxNode::entries);
    let clause_of = |node: &SyntaxNode| match &node.content {
        Content::Text(text) => split_proviso(text)?.1.ok()?.unchanged,
        _ => None,
    };
    let clauses: Vec<Unchanged> = entries.iter().filter_map(|entry| clause_of(&entry.node)).collect();
    let mut keys: Vec<String> = overrides.iter().map(|change| change.key.trim().to_string()).collect();
    keys.retain(|key| !is_neutral(key) && clauses.iter().any(|clause| !clause.allows(key)));
    if keys.is_empty() {
        return keys;
    }
    let resolve = |overrides: &[Override]| {
        // A parameter counts through the keys that use it. One that only a bound uses is the user's way to set that bound.
        Some(Plan { parameters: Vec::new(), ..plan_with(overrides)? }.to_json())
    };
    let (resolved, mut needed) = (resolve(overrides), overrides.to_vec());
    keys.retain(|key| {
        let others: Vec<Override> = needed.iter().filter(|change| change.key.trim() != key).cloned().collect();
        let has_effect = resolve(&others) != resolved;
        // Of two overrides that make the same change, one must count.
        if !has_effect {
            needed = others;
        }
        has_effect
    });
    let axes = axes_of(root);
    let shorten = |key: String| axes.iter().find(|axis| choice_path(axis.key) == key).map_or(key, |axis| changed_key(axis.key));
    keys.into_iter().map(shorten).collect()
}

/// The key that counts as changed if an override chooses a case of this axis.
pub(super) fn changed_key(axis: &str) -> String {
    if axis == CASE { CASE.to_string() } else { table_path(axis) }
}

/// Gives the exceptions that name an axis their full keys, which are valid also in a copy without that axis.
pub(super) fn spell_out_axes(unchanged: &mut Unchanged, root: &SyntaxNode) {
    let is_axis = |key: &String| root.get(AXES).is_some_and(|axes| axes.get(key).is_some());
    let full_keys = Vec::from_iter(unchanged.except.iter().filter(|key| is_axis(key)).map(|key| changed_key(key)));
    unchanged.except.retain(|key| !is_axis(key) || is_top_level(key));
    unchanged.except.extend(full_keys);
}
