//! A change that a draw makes to a scenario, and the search for those changes that go together.

use super::DrawnValue;
use crate::document::{self, Step};
use quorate_harness::options::{OptionValue, Values};
use serde_json::Value;

/// A path in the document, and its new value. Null removes a key.
pub(super) type Edit = (Vec<Step>, Value);

/// A drawn value, with the places in the document that it changes.
pub(super) struct Change {
    pub(super) drawn: DrawnValue,
    pub(super) edits: Vec<Edit>,
    /// For an option of the protocol, its path and its value.
    pub(super) option: Option<(&'static str, OptionValue)>,
}

pub(super) fn with_options(values: &Values, changes: &[&Change]) -> Values {
    let mut values = values.clone();
    changes.iter().filter_map(|change| change.option.clone()).for_each(|(path, value)| values.set_value(path, value));
    values
}

/// The changes that were admitted together, and what the last trial made of them.
pub(super) struct Selection<'c, T> {
    pub(super) kept: Vec<&'c Change>,
    pub(super) result: Option<T>,
}

impl<T> Default for Selection<'_, T> {
    fn default() -> Self {
        Selection { kept: Vec::new(), result: None }
    }
}

impl<'c, T> Selection<'c, T> {
    /// Adds all candidates, or else what it can of each half.
    pub(super) fn extend(&mut self, candidates: &[&'c Change], admit: &dyn Fn(&[&Change]) -> Option<T>) {
        if candidates.is_empty() {
            return;
        }
        let together = [&self.kept, candidates].concat();
        if let Some(result) = admit(&together) {
            *self = Selection { kept: together, result: Some(result) };
        } else if candidates.len() > 1 {
            let (first, second) = candidates.split_at(candidates.len() / 2);
            self.extend(first, admit);
            self.extend(second, admit);
        }
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.kept.iter().any(|change| change.drawn.key == key)
    }
}

impl Change {
    pub(super) fn new(key: &str, value: Value, instead_of: Value) -> Change {
        let edits = vec![(document::parse_path(key), value.clone())];
        Change { drawn: DrawnValue::new(key, value, instead_of), edits, option: None }
    }

    /// The change of a key whose values the scenario lists.
    pub(super) fn listed(document: &Value, key: &str, value: &Value) -> Change {
        let path = document::adapt_path(document, &document::parse_path(key));
        let instead_of = document::get(document, &path).cloned().unwrap_or_default();
        Change { edits: vec![(path, value.clone())], ..Change::new(key, value.clone(), instead_of) }
    }
}
