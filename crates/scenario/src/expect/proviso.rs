//! A *proviso* is the part of an expectation after `if`. It says with which settings the expectation applies.

use crate::escape::one_line;
use serde_json::{Value, json};
use std::fmt;

/// Clauses that must all be true.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Proviso {
    /// Conditions such as `nodes <= 256`.
    pub conditions: Vec<String>,
    pub unchanged: Option<Unchanged>,
}

/// The clause `unchanged except KEYS but KEYS changed`.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Unchanged {
    pub(crate) except: Vec<String>,
    /// The keys that make the clause false. A copy of the scenario must write them down, because it has no overrides.
    pub(crate) changed: Vec<String>,
}

impl Proviso {
    /// The text of an expectation with this proviso.
    pub(crate) fn after(&self, claim: &str) -> String {
        let clauses: Vec<String> = self.conditions.iter().cloned().chain(self.unchanged.iter().map(Unchanged::text)).collect();
        if clauses.is_empty() { claim.to_string() } else { format!("{claim} if {}", clauses.join(" and ")) }
    }
}

impl Unchanged {
    /// Whether an exception names this key of an override, or a table that contains it.
    pub(crate) fn allows(&self, key: &str) -> bool {
        let path: Vec<&str> = key.split('.').map(|part| part.split_once('[').map_or(part, |(name, _)| name)).collect();
        let short = match &path[..] {
            ["parameters", rest @ ..] | ["protocol", _, rest @ ..] => rest,
            _ => &[],
        };
        self.except.iter().any(|exception| {
            let start: Vec<&str> = exception.split('.').collect();
            path.starts_with(&start) || short.starts_with(&start)
        })
    }

    pub(crate) fn excepts_axis(&self) -> bool {
        self.except.iter().any(|key| key.starts_with("axes."))
    }

    pub fn add_changes(&mut self, keys: &[String]) {
        for key in keys {
            if !self.allows(key) && !self.changed.contains(key) {
                self.changed.push(key.clone());
            }
        }
    }

    /// Why the clause is false, if it is.
    pub(crate) fn reason(&self) -> Option<String> {
        (!self.changed.is_empty()).then(|| format!("{} changed", self.changed.join(", ")))
    }

    fn text(&self) -> String {
        let mut text = "unchanged".to_string();
        text.extend((!self.except.is_empty()).then(|| format!(" except {}", self.except.join(", "))));
        text.extend(self.reason().map(|reason| format!(" but {reason}")));
        text
    }
}

/// An expectation whose proviso is false, as reports list it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NotApplied {
    pub name: String,
    /// The expectation without its proviso.
    pub text: String,
    pub reason: String,
}

impl NotApplied {
    /// Stands in the place of a verdict.
    pub const LABEL: &str = "not applied";

    pub fn to_json(&self) -> Value {
        json!({ "name": self.name, "text": self.text, "reason": self.reason })
    }

    pub fn from_json(stored: &Value) -> Option<NotApplied> {
        let field = |key: &str| stored[key].as_str().map(str::to_string);
        Some(NotApplied { name: field("name")?, text: field("text")?, reason: field("reason")? })
    }

    /// Adds the field `not_applied` to an object, unless the list is empty.
    pub fn add_to_json(list: &[NotApplied], object: &mut Value) {
        if !list.is_empty() {
            object["not_applied"] = list.iter().map(NotApplied::to_json).collect();
        }
    }
}

impl fmt::Display for NotApplied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", one_line(&self.text), one_line(&self.reason))
    }
}
