//! Warns about settings that overrides leave without effect: options of a protocol that does not run, values that a later override
//! replaces, and parameters on which no run depends.

use crate::escape::one_line;
use crate::plan::Plan;
use crate::text::cases::split_overrides;
use crate::text::protocol::CHOICE_KEY;
use crate::text::short_keys::with_full_keys;
use crate::text::tree::{Content, Position, SyntaxNode};
use crate::text::{Override, Source, parse_tree_of_case};
use quorate_harness::hosted::{FOLDER, PYTHON};

/// A warning lists at most this many options.
const OPTIONS_LISTED_MAX: usize = 4;

/// Returns one line for each setting without effect. `other_protocols` are those that run with the same overrides at other points
/// of a sweep.
pub fn unused_settings(plan: &Plan, source: &Source<'_>, overrides: &[Override], other_protocols: &[&str]) -> Vec<String> {
    if overrides.is_empty() {
        return Vec::new();
    }
    let Ok(changed) = parse_tree_of_case(source, overrides) else { return Vec::new() };
    let full_overrides = with_full_keys(&changed, overrides);
    let Ok(written) = parse_tree_of_case(source, &split_overrides(&full_overrides).0) else { return Vec::new() };
    let running = [other_protocols, &[plan.protocol.name]].concat();
    let mut warnings = dropped_options(&written, &changed, plan.protocol.name);
    warnings.extend((0..overrides.len()).filter_map(|index| ineffective_override(&full_overrides[index..], &running)));
    warnings.extend(idle_parameters(&changed, &running));
    warnings.iter().map(|warning| format!("{}: warning: {}", source.name, one_line(warning))).collect()
}

/// Reports the options in the file that do not reach the protocol `chosen`. A file with a table for `chosen` was written for
/// several protocols, so the tables of the others need no warning.
fn dropped_options(written: &SyntaxNode, changed: &SyntaxNode, chosen: &str) -> Vec<String> {
    let Some(section) = written.get("protocol") else { return Vec::new() };
    if let Some(options) = section.get(chosen) {
        let kept = changed.get("protocol").and_then(|section| section.get(chosen));
        let dropped = list_options(options, |name| kept.and_then(|kept| kept.get(name)).is_none());
        let warning = |dropped| {
            format!(
                "protocol.{chosen}: an override replaces this table, and resets {dropped}; \
                 to keep the other options, write --set protocol.{chosen}.OPTION=VALUE"
            )
        };
        return dropped.map(warning).into_iter().collect();
    }
    let new_options = changed.get("protocol").and_then(|section| section.get(chosen));
    let has_new_options = new_options.is_some_and(|new| !new.entries().is_empty());
    let is_replaced = has_new_options && changed.get("protocol").is_some_and(|section| section.entries().len() == 1);
    if is_replaced
        || section.get(CHOICE_KEY).is_some_and(|choice| matches!(&choice.content, Content::Text(name) if name == chosen))
    {
        return Vec::new();
    }
    let dropped = section.entries().iter().filter_map(|table| {
        let locates_class = |option: &str| table.node.get(PYTHON).is_some() && [PYTHON, FOLDER].contains(&option);
        let is_dropped = |option: &str| !locates_class(option) && new_options.and_then(|new| new.get(option)).is_none();
        Some((format!("protocol.{}", table.key), list_options(&table.node, is_dropped)?))
    });
    let (tables, options): (Vec<String>, Vec<String>) = dropped.unzip();
    let options = match &options[..] {
        [] => return Vec::new(),
        [only] => format!(" ({only})"),
        _ => String::new(),
    };
    vec![format!("{}: {chosen} does not use these options{options}; its own go under [protocol.{chosen}]", tables.join(", "))]
}

/// Names the selected options of a table, or returns `None` if there are none.
fn list_options(table: &SyntaxNode, is_selected: impl Fn(&str) -> bool) -> Option<String> {
    let names: Vec<&str> = table.entries().iter().map(|entry| entry.key.as_str()).filter(|name| is_selected(name)).collect();
    match names.len() {
        0 => None,
        count if count > OPTIONS_LISTED_MAX => {
            Some(format!("{} and {} more", names[..OPTIONS_LISTED_MAX].join(", "), count - OPTIONS_LISTED_MAX))
        }
        _ => Some(names.join(", ")),
    }
}

/// Reports the first of `overrides` if a later one replaces it, or if it belongs to a protocol that does not run.
fn ineffective_override(overrides: &[Override], running: &[&str]) -> Option<String> {
    let key = overrides[0].key.trim();
    let replaces = |later: &&Override| {
        let only_chooses = later.key.trim() == "protocol" && !later.value.trim_start().starts_with('{');
        !only_chooses && key.strip_prefix(later.key.trim()).is_some_and(|rest| rest.starts_with(['.', '[']))
    };
    if let Some(later) = overrides[1..].iter().find(replaces) {
        return Some(format!("{key}: this value has no effect, because a later override replaces all of {}", later.key.trim()));
    }
    let protocol = key.strip_prefix("protocol.")?.split('.').next()?;
    (protocol != CHOICE_KEY && !running.contains(&protocol))
        .then(|| format!("{key}: this value has no effect, because {protocol} does not run"))
}

/// Reports the overridden parameters on which no run depends. The parser rejects those that nothing uses at all.
fn idle_parameters(root: &SyntaxNode, running: &[&str]) -> Vec<String> {
    let Some(parameters) = root.get("parameters").map(SyntaxNode::entries) else { return Vec::new() };
    let is_for_runs = |key: &str| !["parameters", "protocol", "measures", "expect", "name", "summary", "teaches"].contains(&key);
    let sections = root.entries().iter().filter(|entry| is_for_runs(&entry.key)).map(|entry| &entry.node);
    let mut for_runs: Vec<&SyntaxNode> =
        sections.chain(running.iter().filter_map(|name| root.get("protocol")?.get(name))).collect();
    let mut for_expectations: Vec<&SyntaxNode> = root.get("expect").into_iter().chain(root.get("measures")).collect();
    let mut warnings = Vec::new();
    // A parameter can use only earlier ones, so one pass from the end finds all indirect uses.
    for parameter in parameters.iter().rev() {
        let is_used_by = |values: &[&SyntaxNode]| values.iter().any(|value| value.mentions(&parameter.key));
        let effect = if is_used_by(&for_runs) {
            for_runs.push(&parameter.node);
            continue;
        } else if is_used_by(&for_expectations) {
            for_expectations.push(&parameter.node);
            "only expectations use this parameter, so it changes no run"
        } else {
            "neither the runs nor the expectations depend on this parameter"
        };
        if matches!(parameter.node.position, Position::Override(_)) {
            warnings.insert(0, format!("parameters.{}: {effect}", parameter.key));
        }
    }
    warnings
}
