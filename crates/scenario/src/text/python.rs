//! Finds the protocols in Python that a scenario declares. The caller imports them, and adds them to the registry before it parses
//! the scenario.

use super::error::ParseResult;
use super::files::PathBase;
use super::many_cases::narrow_tree;
use super::protocol::{CHOICE_KEY, protocol_name};
use super::spanned_value::SpannedValue;
use super::tree::Position;
use super::{Errors, Override, Source, is_plain_name, parse_tree, with_empty_context};
use crate::units::quoted;
use quorate_harness::hosted::{FOLDER, INVARIANTS, PYTHON};
use quorate_harness::registry::Registry;

/// A table `[protocol.NAME]` with the key `python`.
pub struct PythonTable {
    /// The name of the table.
    pub name: String,
    /// `FILE:CLASS`.
    pub class: String,
    /// The folder of the file, relative to `base`.
    pub folder: String,
    /// The working directory if an override gives the folder, or gives the class of a table without a folder.
    pub base: PathBase,
    /// Whether the scenario runs this protocol, and not another.
    pub is_chosen: bool,
    /// The file with the scenario's invariants, in the table's folder.
    pub invariants: Option<String>,
}

/// Whether a table of `[protocol]` names a class. A compiled protocol that has an option `python` keeps its table.
fn is_python_table(registry: &Registry, name: &str, table: &SpannedValue<'_>) -> bool {
    let compiled = || registry.find_ref(name).filter(|protocol| !protocol.has_outside_code);
    table.get(PYTHON).is_some() && compiled().is_none_or(|protocol| protocol.options.iter().all(|field| field.name != PYTHON))
}

/// The tables of classes that the scenario does not run. Nothing imports those, so their options are unknown.
pub(super) fn idle_python_tables<'a>(section: &SpannedValue<'a>) -> Vec<&'a str> {
    let is_idle =
        |name, table: &_| is_python_table(section.context.registry, name, table) && protocol_name(section) != Some(name);
    section.entries().filter(|(name, table)| is_idle(name, table)).map(|(name, _)| name).collect()
}

/// # Errors
/// Fails if the syntax, an override, or the name or class of such a table is invalid.
pub fn python_tables(registry: &Registry, source: &Source<'_>, overrides: &[Override]) -> Result<Vec<PythonTable>, Errors> {
    let tree = match narrow_tree(source, overrides) {
        Some(tree) => tree,
        // Most scenarios are spared a second parse.
        None if !mentions_python(source, overrides) => return Ok(Vec::new()),
        None => parse_tree(source, overrides)?,
    };
    let tables = with_empty_context(&tree, |root| {
        let Some(section) = root.get("protocol") else { return Ok(Vec::new()) };
        let tables = section.entries().filter(|(name, table)| is_python_table(registry, name, table));
        tables.map(|(name, table)| parse_table(name, &table, protocol_name(&section) == Some(name))).collect::<ParseResult<_>>()
    });
    tables.map_err(|problem| Errors::new(&source.name, vec![*problem]))
}

fn mentions_python(source: &Source<'_>, overrides: &[Override]) -> bool {
    source.bytes.windows(PYTHON.len()).any(|window| window == PYTHON.as_bytes())
        || overrides.iter().any(|set| set.key.contains(PYTHON) || set.value.contains(PYTHON))
}

fn parse_table(name: &str, table: &SpannedValue<'_>, is_chosen: bool) -> ParseResult<PythonTable> {
    if !is_plain_name(name) || name == CHOICE_KEY {
        return Err(table.problem(format!("a protocol cannot be called {}; use only a-z, 0-9 and -", quoted(name))));
    }
    let (class, folder) = (table.require(PYTHON)?, table.get(FOLDER));
    let is_overridden = matches!(folder.as_ref().unwrap_or(&class).node.position, Position::Override(_));
    let invariants = table.optional(INVARIANTS, |file| file.text().map(String::from))?;
    Ok(PythonTable {
        name: name.to_string(),
        class: class.text()?.to_string(),
        folder: folder.map_or(Ok("."), |folder| folder.text_as_typed())?.to_string(),
        base: if is_overridden { PathBase::Working } else { PathBase::Scenario },
        is_chosen,
        invariants,
    })
}
