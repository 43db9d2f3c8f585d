//! Applies one of the `[cases]` of a scenario to its syntax tree. A case overrides the file, and `--set` overrides the case.

use super::error::{ParseResult, Problem};
use super::overrides::{apply_overrides, set_path};
use super::protocol::CHOICE_KEY;
use super::schema::{LATENCY, TOPOLOGY};
use super::tree::{Content, Entry, SyntaxNode};
use super::{Override, is_plain_name};
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::collections::ChunkSet;
use quorate_harness::hosted::PYTHON;

/// The key that chooses a case.
pub const CASE: &str = "case";
pub(crate) const CASES: &str = "cases";
pub(crate) const EXPERIMENT: &str = "experiment";

/// All cases run the same seeds, under one name.
const SHARED_KEYS: [&str; 6] = [CASE, CASES, EXPERIMENT, "name", "seed", "ci"];
/// The entries of these tables divide a whole, so a case replaces them together.
const WHOLE_TABLES: [&str; 3] = ["mix", "regions", "roles"];

pub(crate) fn case_names(root: &SyntaxNode) -> Vec<&str> {
    root.get(CASES).into_iter().flat_map(SyntaxNode::entries).map(|case| case.key.as_str()).collect()
}

/// Separates the overrides that choose or define a case from the others.
pub fn split_overrides(overrides: &[Override]) -> (Vec<Override>, Vec<Override>) {
    overrides.iter().cloned().partition(|set| matches!(set.key.trim().split('.').next(), Some(CASE | CASES)))
}

pub(super) fn apply_case_and_overrides(root: &mut SyntaxNode, overrides: &[Override]) -> Vec<Problem> {
    let (of_cases, mut others) = split_overrides(overrides);
    let written: Vec<String> = case_names(root).into_iter().map(str::to_string).collect();
    let mut problems = apply_overrides(root, &of_cases);
    problems.extend(refuse_added_case(root, &written).err().map(|problem| *problem));
    problems.extend(apply_case(root).err().map(|problem| *problem));
    others.retain(|set| !is_for_class_of_other_case(root, set, overrides));
    problems.extend(apply_overrides(root, &others));
    problems
}

/// The protocols to which a file or a case gives a class.
pub(super) fn declared_classes(table: &SyntaxNode) -> impl Iterator<Item = &str> {
    let tables = table.get("protocol").into_iter().flat_map(SyntaxNode::entries);
    let nested = tables.filter(|entry| entry.node.get(PYTHON).is_some()).map(|entry| entry.key.as_str());
    let paths = table.entries().iter().filter_map(|entry| entry.key.strip_prefix("protocol.")?.split_once('.'));
    nested.chain(paths.filter(|(_, option)| *option == PYTHON).map(|(name, _)| name))
}

/// Whether `set` gives an option to a class that only other cases declare. In this case, its table would name no protocol.
fn is_for_class_of_other_case(root: &SyntaxNode, set: &Override, overrides: &[Override]) -> bool {
    let Some((name, _)) = set.key.trim().strip_prefix("protocol.").and_then(|path| path.split_once('.')) else { return false };
    let declares = |table: &SyntaxNode| declared_classes(table).any(|class| class == name);
    let is_chosen = |other: &Override| other.value.contains(name) && ["protocol", "protocol.use"].contains(&other.key.trim());
    let mut cases = root.get(CASES).into_iter().flat_map(SyntaxNode::entries);
    !declares(root) && !overrides.iter().any(is_chosen) && cases.any(|case| declares(&case.node))
}

/// A mistyped name in `--set` would add a case, and leave the intended one as it was. `written` are the cases of the file.
fn refuse_added_case(root: &SyntaxNode, written: &[String]) -> ParseResult<()> {
    let known: ChunkSet<&String> = written.iter().collect();
    let mut cases = root.get(CASES).into_iter().flat_map(SyntaxNode::entries);
    let Some(added) = cases.find(|case| !written.is_empty() && !known.contains(&&case.key)) else { return Ok(()) };
    let advice = did_you_mean(&added.key, written.iter().map(String::as_str));
    Err(added
        .key_position
        .problem(CASES, format!("there is no case {} among {}{advice}", quoted(&added.key), written.join(", "))))
}

/// A plan describes the runs of one case.
pub(super) fn require_choice(root: &SyntaxNode) -> ParseResult<()> {
    let names = case_names(root);
    match (root.get(CASE), names.first()) {
        (None, Some(first)) => Err(Problem::without_position(format!(
            "the scenario has the cases {}; choose one, as with --case {first}",
            names.join(", ")
        ))),
        _ => Ok(()),
    }
}

fn check_case(Entry { key: name, key_position, node }: &Entry) -> ParseResult<()> {
    let path = format!("{CASES}.{name}");
    if !is_plain_name(name) || !name.starts_with(char::is_alphabetic) || ["true", "false", "inf", "nan", "of"].contains(&&**name)
    {
        let rule = "start with a letter, use only a-z, 0-9 and -, and avoid true, false, inf, nan and of";
        return Err(key_position.problem(&path, format!("invalid name {}; {rule}", quoted(name))));
    }
    if !matches!(node.content, Content::Table(_)) {
        return Err(node.position.problem(&path, format!("expected a table of overrides, [{path}], found {}", node.kind())));
    }
    let is_shared = |entry: &&Entry| entry.key.split('.').next().is_some_and(|key| SHARED_KEYS.contains(&key));
    node.entries().iter().find(is_shared).map_or(Ok(()), |Entry { key, key_position, .. }| {
        Err(key_position.problem(&format!("{path}.{key}"), "all cases share this key; move it to the top of the file"))
    })
}

fn apply_case(root: &mut SyntaxNode) -> ParseResult<()> {
    root.get(CASES).into_iter().flat_map(SyntaxNode::entries).try_for_each(check_case)?;
    let Some(SyntaxNode { content, position }) = root.get(CASE) else { return Ok(()) };
    let Content::Text(name) = content else {
        return Err(position.problem(CASE, "expected the name of a case; define cases as [cases.NAME]"));
    };
    let Some(mut case) = root.get(CASES).and_then(|cases| cases.get(name)).cloned() else {
        let names = case_names(root);
        let advice = match names.is_empty() {
            true => "; the scenario has no [cases.NAME]".to_string(),
            false => format!(" among {}{}", names.join(", "), did_you_mean(name, names.iter().copied())),
        };
        return Err(position.problem(CASE, format!("there is no case {}{advice}", quoted(name))));
    };
    spell_out_protocol(root);
    spell_out_protocol(&mut case);
    for entry in case.entries() {
        if entry.key.contains(['.', '[']) {
            set_path(root, entry)?;
        } else {
            merge_entry(root, entry)?;
        }
    }
    Ok(())
}

/// Writes the choice of a protocol as `use = "NAME"`, so that a case's choice replaces the file's, and keeps the file's options.
fn spell_out_protocol(table: &mut SyntaxNode) {
    let Content::Table(entries) = &mut table.content else { return };
    let Some(section) = entries.iter_mut().find(|entry| entry.key == "protocol").map(|entry| &mut entry.node) else { return };
    let name = match (&section.content, section.entries()) {
        (Content::Text(_), _) => section.clone(),
        (_, [only]) if only.key != CHOICE_KEY => {
            SyntaxNode { content: Content::Text(only.key.clone()), position: only.key_position.clone() }
        }
        _ => return,
    };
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

/// Whether the tables name different distributions or topologies.
fn are_alternatives(one: &SyntaxNode, other: &SyntaxNode) -> bool {
    let is_kind = |entry: &Entry| entry.key == "any" || LATENCY.iter().chain(TOPOLOGY).any(|kind| kind.name == entry.key);
    matches!((one.entries(), other.entries()), ([one], [other]) if one.key != other.key && is_kind(one) && is_kind(other))
}
