//! Matches the values of Jepsen events against patterns, and builds such values. A pattern is JSON with placeholder strings:
//!
//! | placeholder | part |
//! |---|---|
//! | `$key` | the key of the operation |
//! | `$argument` | its argument |
//! | `$0`, `$1`, … | an element of its argument |
//! | `$answer` | its answer |

use serde_json::{Map, Value as Json};

/// The parts of an operation that placeholders stand for.
#[derive(Clone, Default, Debug)]
pub(super) struct Parts {
    pub(super) key: Json,
    pub(super) argument: Json,
    pub(super) answer: Json,
}

impl Parts {
    /// Returns the slot that the placeholder `name` stands for, or `None` if `name` is not a placeholder.
    fn part(&mut self, name: &str) -> Option<&mut Json> {
        match name.strip_prefix('$')? {
            "key" => Some(&mut self.key),
            "argument" => Some(&mut self.argument),
            "answer" => Some(&mut self.answer),
            index => {
                let index: usize = index.parse().ok()?;
                if !self.argument.is_array() {
                    self.argument = Json::Array(Vec::new());
                }
                let elements = self.argument.as_array_mut()?;
                elements.resize(elements.len().max(index + 1), Json::Null);
                elements.get_mut(index)
            }
        }
    }

    /// Fills the parts by matching `value` against `pattern`. Returns `false` if the value does not match.
    pub(super) fn extract(&mut self, pattern: &Json, value: Json) -> bool {
        match (pattern, value) {
            (Json::String(name), value) if self.part(name).is_some() => {
                *self.part(name).expect("the guard found the placeholder") = value;
                true
            }
            (Json::Array(patterns), Json::Array(values)) => {
                patterns.len() == values.len() && patterns.iter().zip(values).all(|(pattern, value)| self.extract(pattern, value))
            }
            (Json::Object(patterns), Json::Object(mut values)) => {
                patterns.iter().all(|(name, pattern)| values.remove(name).is_some_and(|value| self.extract(pattern, value)))
            }
            (pattern, value) => *pattern == value,
        }
    }

    /// Substitutes the parts for the placeholders of `pattern`.
    pub(super) fn fill(&mut self, pattern: &Json) -> Json {
        match pattern {
            Json::String(name) => self.part(name).map_or(pattern.clone(), |part| part.clone()),
            Json::Array(patterns) => patterns.iter().map(|pattern| self.fill(pattern)).collect(),
            Json::Object(patterns) => {
                patterns.iter().map(|(name, pattern)| (name.clone(), self.fill(pattern))).collect::<Map<_, _>>().into()
            }
            _ => pattern.clone(),
        }
    }
}

/// Parses a pattern from the table of operations in `workloads.rs`.
pub(super) fn parse_pattern(pattern: &str) -> Json {
    serde_json::from_str(pattern).expect("the built-in patterns are valid JSON")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn parts_are_extracted_and_filled_in() {
        let pattern = json!([["send", "$key", ["$answer", "$0", "$1"]]]);
        let value = json!([["send", "k", [7, "a", "b"]]]);
        let mut parts = Parts::default();
        assert!(parts.extract(&pattern, value.clone()));
        assert_eq!((&parts.key, &parts.argument, &parts.answer), (&json!("k"), &json!(["a", "b"]), &json!(7)));
        assert_eq!(parts.fill(&pattern), value);
        assert!(!parts.extract(&pattern, json!([["poll", "k", [7, "a", "b"]]])));
        assert!(!parts.extract(&pattern, json!([["send", "k"]])));
    }
}
