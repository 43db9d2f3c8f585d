//! Converts a scenario to JSON as it was written: expressions are not evaluated, and no default is filled in.

use super::tree::{Content, SyntaxNode};
use super::{Override, Source, parse_tree};
use serde_json::Value;

/// Returns `None` if the syntax or an override is invalid.
pub fn scenario_as_written(source: &Source<'_>, overrides: &[Override]) -> Option<Value> {
    parse_tree(source, overrides).ok().as_ref().map(to_json)
}

pub(super) fn to_json(node: &SyntaxNode) -> Value {
    match &node.content {
        Content::Text(text) | Content::Date(text) => text.as_str().into(),
        Content::Integer(number) => number.and_then(serde_json::Number::from_i128).map_or(Value::Null, Value::Number),
        Content::Float(number) => (*number).into(),
        Content::Boolean(flag) => (*flag).into(),
        Content::List(items) => items.iter().map(to_json).collect(),
        Content::Table(entries) => entries.iter().map(|entry| (entry.key.clone(), to_json(&entry.node))).collect(),
    }
}
