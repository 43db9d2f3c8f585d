//! Shortens a JSON Schema by moving its repeated parts into `$defs`. Many protocols have the same options, and many options the same
//! values.

use quorate_engine::collections::ChunkMap;
use serde_json::{Map, Value, json};

/// Shorter schemas are easier to read in place.
const SHARED_BYTES_MIN: usize = 80;

/// Returns an equivalent schema in which no long subschema occurs twice. A definition is named after the path of its first use.
pub(super) fn share_repeated(mut schema: Value) -> Value {
    let mut sharing = Sharing::default();
    sharing.count_uses(&mut schema);
    sharing.replace_repeated(&mut schema, "");
    schema["$defs"].as_object_mut().expect("the schema has definitions").extend(sharing.definitions);
    schema
}

/// Subschemas are identified by their text.
#[derive(Default)]
struct Sharing {
    use_counts: ChunkMap<String, usize>,
    names: ChunkMap<String, String>,
    definitions: Map<String, Value>,
}

impl Sharing {
    /// The parts of a repeated subschema count once, because only its definition will remain.
    fn count_uses(&mut self, schema: &mut Value) {
        for (_, subschema) in subschemas(schema) {
            let count = self.use_counts.entry(subschema.to_string()).or_default();
            *count += 1;
            if *count == 1 {
                self.count_uses(subschema);
            }
        }
    }

    fn replace_repeated(&mut self, schema: &mut Value, path: &str) {
        for (property, subschema) in subschemas(schema) {
            let path = property.map_or(path.to_string(), |property| super::keys::child_path(path, property));
            let text = subschema.to_string();
            if text.len() < SHARED_BYTES_MIN || self.use_counts[&text] == 1 {
                self.replace_repeated(subschema, &path);
                continue;
            }
            if !self.names.contains_key(&text) {
                let name = self.unused_name(&path);
                self.names.insert(text.clone(), name.clone());
                self.replace_repeated(subschema, &path);
                self.definitions.insert(name, subschema.take());
            }
            *subschema = json!({ "$ref": format!("#/$defs/{}", self.names[&text]) });
        }
    }

    /// The prefix keeps the names apart from existing definitions. Other characters would need escaping in a reference.
    fn unused_name(&self, path: &str) -> String {
        let name = format!("as.{}", path.replace(|letter: char| !letter.is_ascii_alphanumeric() && letter != '.', "-"));
        let mut candidates = std::iter::once(name.clone()).chain((2..).map(|number| format!("{name}-{number}")));
        candidates.find(|candidate| self.names.values().all(|used| used != candidate)).unwrap_or_default()
    }
}

/// The schemas directly inside `schema`, each with its name if it describes a property or is a definition.
fn subschemas(schema: &mut Value) -> Vec<(Option<&str>, &mut Value)> {
    let mut found = Vec::new();
    for (keyword, argument) in schema.as_object_mut().into_iter().flatten() {
        match (keyword.as_str(), argument) {
            ("properties" | "$defs", Value::Object(named)) => {
                found.extend(named.iter_mut().map(|(name, subschema)| (Some(name.as_str()), subschema)));
            }
            ("anyOf" | "oneOf" | "allOf", Value::Array(listed)) => {
                found.extend(listed.iter_mut().map(|subschema| (None, subschema)))
            }
            ("items" | "additionalProperties", subschema) => found.push((None, subschema)),
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_repeated_subschemas_are_defined_once() {
        let (short, long) = (json!({ "type": "string" }), json!({ "enum": ["x".repeat(SHARED_BYTES_MIN)] }));
        let list = json!({ "type": "array", "items": long });
        let schema = json!({ "properties": { "a": list, "b": { "anyOf": [list, short] }, "c": short }, "$defs": {} });
        let shared = json!({ "$ref": "#/$defs/as.a" });
        let properties = json!({ "a": shared, "b": { "anyOf": [shared, short] }, "c": short });
        assert_eq!(share_repeated(schema), json!({ "properties": properties, "$defs": { "as.a": list } }));
    }
}
