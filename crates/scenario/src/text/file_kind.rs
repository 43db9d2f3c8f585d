//! Recognises a file that was given in place of a scenario, so that the error can name its kind instead of a fault of syntax.

use super::Source;
use super::tree::SyntaxNode;
use serde::de::IgnoredAny;
use std::collections::BTreeMap;
use std::path::Path;

/// Says what the file is and what to do, unless it may be a scenario.
pub(super) fn describe_other_kind(Source { name, bytes }: &Source<'_>) -> Option<String> {
    let (kind, remedy) = json_kind(bytes).or_else(|| binary_kind(bytes)).or_else(|| kind_by_extension(Path::new(name)))?;
    Some(format!("this is {kind}, not a scenario; {remedy}"))
}

/// Looks at the first value, since histories and traces have one on each line.
fn json_kind(bytes: &[u8]) -> Option<(&'static str, &'static str)> {
    if serde_json::from_slice::<Vec<IgnoredAny>>(bytes).is_ok() {
        return Some(("a list", "a scenario in JSON is an object, such as {\"name\": \"test\", …}"));
    }
    let keys: BTreeMap<String, IgnoredAny> = serde_json::Deserializer::from_slice(bytes).into_iter().next()?.ok()?;
    let has = |key: &str| keys.contains_key(key);
    Some(match () {
        () if has("certificate") => ("a certificate", "use quorate verify"),
        () if has("proof") => ("the proof of an event", "use quorate verify --proof"),
        () if has("history") => ("a history", "use quorate history check"),
        () if has("trace") && has("events") => ("a trace", "name the scenario that it came from"),
        () if has("verdict") && has("digest") => ("a result", "name the scenario that it came from"),
        () => return None,
    })
}

fn binary_kind(bytes: &[u8]) -> Option<(&'static str, &'static str)> {
    Some(match bytes {
        [b'P', b'A', b'R', b'1', ..] => ("a Parquet file", "for a sweep, name its folder to plot or report"),
        [0x1f, 0x8b, ..] | [b'P', b'K', 3, 4, ..] => ("a compressed file", "unpack it first"),
        [0x7f, b'E', b'L', b'F', ..] => ("a program", "use quorate test"),
        _ => return None,
    })
}

fn kind_by_extension(path: &Path) -> Option<(&'static str, &'static str)> {
    let formats = "scenarios are TOML or JSON";
    Some(match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
        "yaml" | "yml" => ("YAML", formats),
        "svg" | "png" | "html" | "pdf" => ("a picture or a page", formats),
        "csv" | "tsv" => ("a table of data", "a scenario can include it, for example as network.matrix.file"),
        "gml" | "dot" | "gv" => ("a graph", "a scenario can include it as network.topology.edge-list.file"),
        "edn" => ("a history", "use quorate history check"),
        "py" | "js" | "sh" | "rb" => ("a program", "use quorate test"),
        _ => return None,
    })
}

/// Recognises a table file: it has `rows`, `columns` or `bugs`, and lacks the `duration` that every scenario has.
pub fn is_table_syntax(root: &SyntaxNode) -> bool {
    let has_key = |name: &str| root.entries().iter().any(|entry| entry.key == name);
    (has_key("rows") || has_key("columns") || has_key("bugs") || is_comparison(root))
        && !["duration", "cases", "axes"].into_iter().any(has_key)
}

/// Whether the file is valid TOML or JSON without any of the main keys of a scenario or a table, like `pyproject.toml`.
pub fn belongs_to_other_tool(source: &Source<'_>) -> bool {
    let is_ours = |root: &SyntaxNode| {
        is_table_syntax(root)
            || root.entries().iter().any(|entry| ["schema", "protocol", "duration", "nodes"].contains(&&*entry.key))
    };
    super::parse_tree(source, &[]).is_ok_and(|root| !root.entries().is_empty() && !is_ours(&root))
}

pub fn is_comparison(root: &SyntaxNode) -> bool {
    root.entries().iter().any(|entry| ["quantities", "mechanisms", "compare"].contains(&entry.key.as_str()))
}
