//! Reads what a scenario says about its runs as a whole: its cases, the keys that it varies, and the columns of its table.

use super::cases::{CASE, CASES, EXPERIMENT, case_names};
use super::error::{Errors, ParseResult};
use super::spanned_value::SpannedValue;
use super::tree::{Content, SyntaxNode};
use super::written::to_json;
use super::{Override, Source, parse_tree, with_empty_context};

/// The parts of an experiment that a file declares, in the form of flags.
#[derive(Clone, Default, Debug)]
pub struct Design {
    /// Empty if a case is chosen.
    pub cases: Vec<String>,
    /// Each key with the values of its `--vary`.
    pub vary: Vec<(String, String)>,
    /// The arguments of `--columns`.
    pub columns: Vec<String>,
    /// The keys to which some case gives a value.
    pub keys_of_cases: Vec<String>,
    /// The names of the entries of `[expect]`, also in cases.
    pub expectations: Vec<String>,
    /// Whether `[ci]` sets `skip`.
    pub is_skipped: bool,
}

impl Design {
    /// # Errors
    /// Fails if the syntax, a case or `[experiment]` is invalid.
    pub fn of(source: &Source<'_>, overrides: &[Override]) -> Result<Design, Errors> {
        // Any other override may need the keys of a case.
        let is_relevant = |set: &&Override| matches!(set.key.trim().split('.').next(), Some(CASE | CASES | EXPERIMENT | "ci"));
        let root = parse_tree(source, &overrides.iter().filter(is_relevant).cloned().collect::<Vec<_>>())?;
        with_empty_context(&root, Design::parse).map_err(|problem| Errors::new(&source.name, vec![*problem]))
    }

    pub(super) fn parse(root: &SpannedValue<'_>) -> ParseResult<Design> {
        let (section, mut design) = (root.table_or_empty(EXPERIMENT), Design::default());
        if root.get(CASE).is_none() {
            design.cases = case_names(root.node).into_iter().map(str::to_string).collect();
        }
        for (_, case) in root.table_or_empty(CASES).entries() {
            design.keys_of_cases.extend(leaves(&case).into_iter().map(|(key, _)| key));
            design.expectations.extend(case.table_or_empty("expect").entries().map(|(name, _)| name.to_string()));
        }
        design.expectations.extend(root.table_or_empty("expect").entries().map(|(name, _)| name.to_string()));
        for (key, values) in leaves(&section.table_or_empty("vary")) {
            design.vary.push((key, parse_values(&values)?));
        }
        for column in section.get("columns").iter().flat_map(SpannedValue::items) {
            design.columns.push(column.text()?.to_string());
        }
        let ci = root.table_or_empty("ci");
        design.is_skipped = ci.get("skip").is_some_and(|skip| skip.boolean().unwrap_or(false));
        Ok(design)
    }
}

/// The values below a table that are no tables, with their paths.
fn leaves<'a>(table: &SpannedValue<'a>) -> Vec<(String, SpannedValue<'a>)> {
    let below = |(key, value): (&str, SpannedValue<'a>)| match value.is_table() {
        true => leaves(&value).into_iter().map(|(path, leaf)| (format!("{key}.{path}"), leaf)).collect(),
        false => vec![(key.to_string(), value)],
    };
    table.entries().flat_map(below).collect()
}

fn parse_values(values: &SpannedValue<'_>) -> ParseResult<String> {
    let as_typed = |item: &SyntaxNode| match &item.content {
        Content::Text(text) if !text.is_empty() && !text.contains([',', '[', '{', '"', '\'']) => text.clone(),
        _ => inline_toml(item),
    };
    match &values.node.content {
        Content::Text(range) => Ok(range.clone()),
        Content::List(items) if !items.is_empty() => Ok(items.iter().map(as_typed).collect::<Vec<_>>().join(",")),
        _ => Err(values.problem("expected values, such as [3, 5, 9], or a range, such as \"0..0.4 step 0.1\"")),
    }
}

fn inline_toml(node: &SyntaxNode) -> String {
    match &node.content {
        Content::List(items) => format!("[{}]", items.iter().map(inline_toml).collect::<Vec<_>>().join(", ")),
        Content::Table(entries) => {
            let key =
                |key: &str| if super::is_plain_name(key) { key.to_string() } else { serde_json::Value::from(key).to_string() };
            let entries = entries.iter().map(|entry| format!("{} = {}", key(&entry.key), inline_toml(&entry.node)));
            format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
        }
        _ => to_json(node).to_string(),
    }
}
