//! Applies the chosen case of each axis to the syntax tree of a scenario. A case overrides the file, and `--set` overrides the case.

use super::Override;
use super::axes::{AXES, AxisSyntax, CASE, all_cases, axes_of, check_axes, chosen_axis, is_key_of_axes};
use super::error::{ParseResult, Problem};
use super::merge::merge_case;
use super::overlap::check_overlap;
use super::overrides::apply_overrides;
use super::tree::SyntaxNode;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::collections::ChunkSet;
use quorate_harness::hosted::PYTHON;

/// Separates the overrides that choose or define a case from the others. They must have their full keys.
pub fn split_overrides(overrides: &[Override]) -> (Vec<Override>, Vec<Override>) {
    overrides.iter().cloned().partition(|set| is_key_of_axes(&set.key))
}

pub(super) fn apply_cases_and_overrides(root: &mut SyntaxNode, overrides: &[Override]) -> Vec<Problem> {
    let own_names = |axis: AxisSyntax<'_>| (axis.key.to_string(), axis.names().into_iter().map(String::from).collect());
    let written: Vec<(String, Vec<String>)> = axes_of(root).into_iter().map(own_names).collect();
    // The definitions come first, because they decide which short keys name an axis.
    let (definitions, others) = split_overrides(overrides);
    let mut problems = apply_overrides(root, &definitions);
    let (choices, mut others): (Vec<Override>, Vec<Override>) =
        others.into_iter().partition(|set| chosen_axis(root, set).is_some());
    let checked = refuse_additions(root, &written).and_then(|()| check_axes(root)).and_then(|()| check_overlap(root));
    if let Err(problem) = checked {
        problems.push(*problem);
        return problems;
    }
    problems.extend(apply_overrides(root, &choices));
    problems.extend(apply_cases(root).err().map(|problem| *problem));
    let protocol_choices = Vec::from_iter(others.iter().filter(|set| is_choice_of_protocol(set)).cloned());
    others.retain(|set| !is_for_class_of_other_case(root, set, &protocol_choices));
    problems.extend(apply_overrides(root, &others));
    problems
}

fn is_choice_of_protocol(set: &Override) -> bool {
    ["protocol", "protocol.use"].contains(&set.key.trim())
}

/// The protocols to which a file or a case gives a class.
pub(super) fn declared_classes(table: &SyntaxNode) -> impl Iterator<Item = &str> {
    let tables = table.get("protocol").into_iter().flat_map(SyntaxNode::entries);
    let nested = tables.filter(|entry| entry.node.get(PYTHON).is_some()).map(|entry| entry.key.as_str());
    let paths = table.entries().iter().filter_map(|entry| entry.key.strip_prefix("protocol.")?.split_once('.'));
    nested.chain(paths.filter(|(_, option)| *option == PYTHON).map(|(name, _)| name))
}

/// Whether `set` gives an option to a class that only other cases declare. In this case, its table would name no protocol.
fn is_for_class_of_other_case(root: &SyntaxNode, set: &Override, protocol_choices: &[Override]) -> bool {
    let Some((name, _)) = set.key.trim().strip_prefix("protocol.").and_then(|path| path.split_once('.')) else { return false };
    let declares = |table: &SyntaxNode| declared_classes(table).any(|class| class == name);
    let is_chosen = protocol_choices.iter().any(|choice| choice.value.contains(name));
    !declares(root) && !is_chosen && all_cases(root).any(|case| declares(&case.node))
}

/// A mistyped name in `--set` would add a case or an axis, and leave the intended one as it was. `written` has the axes of the
/// file, with the names of their cases.
fn refuse_additions(root: &SyntaxNode, written: &[(String, Vec<String>)]) -> ParseResult<()> {
    let written_keys = Vec::from_iter(written.iter().map(|(key, _)| key.as_str()).filter(|key| *key != CASE));
    let mut axes = root.get(AXES).into_iter().flat_map(SyntaxNode::entries);
    if let Some(added) = axes.find(|axis| !written_keys.is_empty() && axis.key != CASE && !written_keys.contains(&&*axis.key)) {
        let suggestion = did_you_mean(&added.key, written_keys.iter().copied());
        let message = format!("there is no axis {} among {}{suggestion}", quoted(&added.key), written_keys.join(", "));
        return Err(added.key_position.problem(AXES, message));
    }
    for axis in axes_of(root) {
        let Some((_, names)) = written.iter().find(|(key, names)| key == axis.key && !names.is_empty()) else { continue };
        let known: ChunkSet<&String> = names.iter().collect();
        if let Some(added) = axis.cases().find(|case| !known.contains(&&case.key)) {
            let names = Vec::from_iter(names.iter().map(String::as_str));
            return Err(added.key_position.problem(&axis.path(), describe_unknown_case(axis.key, &added.key, &names)));
        }
    }
    Ok(())
}

fn describe_unknown_case(axis: &str, name: &str, names: &[&str]) -> String {
    let (listed, suggestion) = (names.join(", "), did_you_mean(name, names.iter().copied()));
    match axis {
        CASE if names.is_empty() => format!("there is no case {}; the scenario has no [cases.NAME]", quoted(name)),
        CASE => format!("there is no case {} among {listed}{suggestion}", quoted(name)),
        _ => format!("the axis {axis} has no value {} among {listed}{suggestion}", quoted(name)),
    }
}

/// A plan describes the runs of one case of each axis.
pub(super) fn require_choices(root: &SyntaxNode) -> ParseResult<()> {
    let (mut lists, mut flags) = (Vec::new(), Vec::new());
    for axis in axes_of(root).into_iter().filter(|axis| axis.choice.is_none()) {
        let names = axis.names();
        let Some(first) = names.first() else { continue };
        let (list, flag) = match axis.key {
            CASE => (format!("the cases {}", names.join(", ")), format!("--case {first}")),
            key => (format!("the axis {key} with the values {}", names.join(", ")), format!("--set {key}={first}")),
        };
        lists.push(list);
        flags.push(flag);
    }
    let count = match lists.len() {
        0 => return Ok(()),
        1 => "one",
        _ => "one of each",
    };
    let (lists, flags) = (lists.join(", and "), flags.join(" "));
    Err(Problem::without_position(format!("the scenario has {lists}; choose {count}, as with {flags}")))
}

fn apply_cases(root: &mut SyntaxNode) -> ParseResult<()> {
    let chosen = axes_of(root).into_iter().filter_map(|axis| Some(chosen_case(axis, axis.choice?)));
    let chosen = chosen.collect::<ParseResult<Vec<SyntaxNode>>>()?;
    // No two axes set the same key, so the order does not matter.
    chosen.into_iter().try_for_each(|case| merge_case(root, case))
}

fn chosen_case(axis: AxisSyntax<'_>, choice: &SyntaxNode) -> ParseResult<SyntaxNode> {
    let message = match (axis.chosen_name(), axis.key) {
        (Some(name), _) => match axis.cases().find(|case| case.key == name) {
            Some(case) => return Ok(case.node.clone()),
            None => describe_unknown_case(axis.key, name, &axis.names()),
        },
        (None, CASE) => "expected the name of a case; define cases as [cases.NAME]".to_string(),
        (None, key) => format!("expected the name of a value of the axis {key}: {}", axis.names().join(", ")),
    };
    let problem = choice.position.problem(axis.key, message);
    Err(match axis.key {
        key if axis.chosen_name().is_some_and(|name| name.contains(',')) => {
            problem.with_help(format!("for several values, write --vary {key}=A,B"))
        }
        "protocol" => problem.with_help("to run a protocol that the axis lacks, choose a value and add --set protocol.use=NAME"),
        _ => problem,
    })
}
