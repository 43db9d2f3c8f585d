//! Spreads the contents of messages and facts over typed columns.

use super::table::{Cell, Column, ColumnType, EventTable};
use quorate_engine::collections::ChunkMap;
use quorate_engine::datum::Datum;
use quorate_scenario::escape;
use serde_json::{Value, json};

/// A message whose keys are data could otherwise make a column for each row.
const COLUMNS_MAX: usize = 1_000;
const ROOT: &str = "field";
const OPAQUE: &str = "…";

/// Appends the column `variant`, and then the fields in the order of their names. `contents` has one item for each row.
pub(super) fn add_fields(table: &mut EventTable, rows: &str, contents: impl Iterator<Item = Datum>) -> Result<(), String> {
    let mut variants = Column::new("variant".to_string(), ColumnType::Text);
    let mut fields = Fields { columns: ChunkMap::new(), row: 0 };
    for content in contents {
        let (variant, content) = split_variant(content);
        variants.push(fields.row, variant.into());
        match content {
            Datum::Map(entries) if entries.iter().all(|(key, _)| matches!(key, Datum::Text(_))) => {
                entries.into_iter().for_each(|(key, value)| fields.add(format!("{ROOT}.{}", key_text(key)), value));
            }
            content => fields.add_content(ROOT, content),
        }
        if fields.columns.len() > COLUMNS_MAX {
            return Err(format!("the {rows} have more than {COLUMNS_MAX} different fields; leave them out with --no-fields"));
        }
        fields.row += 1;
    }
    table.columns.push(variants);
    table.columns.extend(fields.columns.into_iter().map(|(_, column)| column));
    Ok(())
}

struct Fields {
    columns: ChunkMap<String, Column>,
    row: usize,
}

impl Fields {
    fn add(&mut self, mut path: String, datum: Datum) {
        let cell = match split_variant(datum) {
            (Some(variant), content) => {
                self.add_content(&path, content);
                variant.into()
            }
            (_, record @ Datum::Record(_)) => return self.add_content(&path, record),
            (_, Datum::Null) => Cell::Missing,
            (_, Datum::Opaque) => OPAQUE.into(),
            (_, Datum::Bool(flag)) => flag.into(),
            (_, Datum::Integer(number)) => number.into(),
            (_, Datum::Float(number)) => Cell::Float(number),
            (_, Datum::Text(text)) => text.into(),
            (_, collection) => escape::json(&to_json(collection).to_string()).into_owned().into(),
        };
        // The key "a.b" of a dict may meet the field `b` of its entry "a".
        while self.columns.get(&path).is_some_and(|column| column.has_row(self.row)) {
            path.push('_');
        }
        self.columns.entry(path.clone()).or_insert_with(|| Column::new(path, ColumnType::Integer)).push(self.row, cell);
    }

    fn add_content(&mut self, path: &str, content: Datum) {
        match content {
            Datum::Null => {}
            Datum::Record(fields) => fields.into_iter().for_each(|(name, value)| self.add(format!("{path}.{name}"), value)),
            value => self.add(format!("{path}.value"), value),
        }
    }
}

/// The names of the variants that wrap a content, from the outermost, and that content.
fn split_variant(datum: Datum) -> (Option<String>, Datum) {
    let Datum::Variant(outer, content) = datum else { return (None, datum) };
    let (inner, content) = split_variant(*content);
    (Some(inner.map_or_else(|| outer.to_string(), |inner| format!("{outer}.{inner}"))), content)
}

fn key_text(key: Datum) -> String {
    if let Datum::Text(text) = key { text } else { to_json(key).to_string() }
}

fn to_json(datum: Datum) -> Value {
    match datum {
        Datum::Null => Value::Null,
        Datum::Bool(flag) => flag.into(),
        Datum::Integer(number) => serde_json::Number::from_i128(number).map_or_else(|| number.to_string().into(), Value::Number),
        Datum::Float(number) if number.is_finite() => number.into(),
        Datum::Float(number) => number.to_string().into(),
        Datum::Text(text) => text.into(),
        Datum::List(items) => items.into_iter().map(to_json).collect(),
        Datum::Map(entries) if entries.iter().all(|(key, _)| matches!(key, Datum::Text(_))) => {
            entries.into_iter().map(|(key, value)| (key_text(key), to_json(value))).collect()
        }
        Datum::Map(entries) => entries.into_iter().map(|(key, value)| json!([to_json(key), to_json(value)])).collect(),
        Datum::Record(fields) if matches!(fields[..], [("0", _), ..]) => {
            fields.into_iter().map(|(_, value)| to_json(value)).collect()
        }
        Datum::Record(fields) => fields.into_iter().map(|(name, value)| (name, to_json(value))).collect(),
        Datum::Variant(name, content) if *content == Datum::Null => name.into(),
        Datum::Variant(name, content) => json!({ name: to_json(*content) }),
        _ => OPAQUE.into(),
    }
}
